//! A fast search for three consecutive bytes, used before more expensive searches.

/// Returns whether `text` contains the three bytes. It does not stop early, so that the compiler can vectorise the
/// loop.
pub(crate) fn contains(text: &[u8], triple: [u8; 3]) -> bool {
    let (second, third) = (text.iter().skip(1), text.iter().skip(2));
    let is_it = |((a, b), c): ((&u8, &u8), &u8)| (*a == triple[0]) & (*b == triple[1]) & (*c == triple[2]);
    text.iter().zip(second).zip(third).fold(false, |found, at| found | is_it(at))
}

#[cfg(test)]
mod tests {
    use super::contains;

    #[test]
    fn a_triple_is_found_at_any_position() {
        let mut text = vec![b'a'; 300];
        assert!(!contains(&text, *b"bcd"));
        for at in [0, 1, 150, 297] {
            text[at..at + 3].copy_from_slice(b"bcd");
            assert!(contains(&text, *b"bcd"), "at {at}");
            text.fill(b'a');
        }
        assert!(!contains(b"bc", *b"bcd"));
        assert!(!contains(b"", *b"bcd"));
    }
}
