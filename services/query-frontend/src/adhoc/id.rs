//! Ids of uploaded files. They sort by time and contain the file name.

use ulid::{ULID_LEN, Ulid};

/// Maximum length of an id, in bytes.
pub(crate) const MAX_ID_BYTES: usize = 255;

/// Creates an id from a ULID and the file name, which is truncated if necessary.
pub(crate) fn make(time_ms: i64, random: u128, name: &str) -> String {
    let mut id = format!("{}-", Ulid::from_parts(time_ms.max(0) as u64, random));
    let safe = |c: char| if is_plain(c) { c } else { '_' };
    id.extend(name.chars().map(safe).take(MAX_ID_BYTES - ULID_LEN - 1));
    id
}

/// Returns the upload time and the file name in an id. Returns `None` if the id has another format.
pub(crate) fn read(id: &str) -> Option<(i64, &str)> {
    let (ulid, name) = id.split_at_checked(ULID_LEN)?;
    Some((Ulid::from_string(ulid).ok()?.timestamp_ms() as i64, name.strip_prefix('-')?))
}

/// Whether [`make`] may have replaced or cut a part of the name.
pub(crate) fn may_lack_letters(id: &str) -> bool {
    id.contains('_') || id.len() == MAX_ID_BYTES
}

/// Whether an id is safe to use in an object key. No file has any other id.
pub(crate) fn is_valid(id: &str) -> bool {
    (1..=MAX_ID_BYTES).contains(&id.len()) && id.chars().all(is_plain) && !matches!(id, "." | "..")
}

fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_sort_by_time_and_contain_the_name() {
        let (early, late) = (make(1_795_000_000_000, u128::MAX, "a b/ü.pprof"), make(1_795_000_000_001, 0, "x"));
        assert!(early < late);
        assert_eq!(read(&early), Some((1_795_000_000_000, "a_b__.pprof")));
        assert!(is_valid(&early) && is_valid(&make(0, 0, &"n".repeat(500))));
    }

    #[test]
    fn ids_cannot_refer_to_other_folders() {
        for bad in ["", ".", "..", "a/b", "../x", "ü", &"a".repeat(256)] {
            assert!(!is_valid(bad), "{bad}");
        }
        assert!(is_valid("nosuch"));
        assert_eq!(read("nosuch"), None);
    }
}
