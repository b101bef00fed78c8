//! JSON objects with a checksum as the last field, so that damaged objects are detected instead of being parsed as
//! valid data.

use flamestore_model::Fault;
use serde::de::DeserializeOwned;

const FIELD: &[u8] = b",\"crc32c\":\"";
const END: &[u8] = b"\"}";
const DIGITS: usize = 8;

/// Adds the field `crc32c` to a JSON object: the CRC-32C of all bytes before the preceding comma, as eight hexadecimal
/// digits. Other values and empty objects are not changed.
pub fn seal(mut json: Vec<u8>) -> Vec<u8> {
    if json.len() > 2 && json.last() == Some(&b'}') {
        json.pop();
        let sum = crc32c::crc32c(&json);
        json.extend_from_slice(FIELD);
        json.extend_from_slice(format!("{sum:08x}").as_bytes());
        json.extend_from_slice(END);
    }
    json
}

/// Verifies the checksum. Objects without one pass, because old versions did not write it. So an object also passes if
/// only the name of the field is damaged; the other fields are intact then.
pub fn check(json: &[u8]) -> Result<(), Fault> {
    let Some(sealed) = json.strip_suffix(END) else { return Ok(()) };
    let Some((rest, digits)) = sealed.len().checked_sub(DIGITS).map(|at| sealed.split_at(at)) else { return Ok(()) };
    let Some(content) = rest.strip_suffix(FIELD) else { return Ok(()) };
    let stored = std::str::from_utf8(digits).ok().and_then(|d| u32::from_str_radix(d, 16).ok());
    let found = crc32c::crc32c(content);
    if stored == Some(found) {
        return Ok(());
    }
    let stored = String::from_utf8_lossy(digits);
    Err(Fault::corrupt(format!("its checksum is {found:08x}, but {stored:?} was written")))
}

/// Parses an object after verifying its checksum.
pub fn open<T: DeserializeOwned>(json: &[u8]) -> Result<T, Fault> {
    check(json)?;
    serde_json::from_slice(json).map_err(|e| Fault::corrupt("it is not valid JSON of the expected type").caused_by(e))
}

#[cfg(test)]
mod tests {
    use super::*;

    const JSON: &[u8] = br#"{"a":1,"b":[{"c":"d"}]}"#;

    #[test]
    fn every_bit_flip_of_the_content_is_detected() {
        let sealed = seal(JSON.to_vec());
        assert_eq!(sealed.len(), JSON.len() + FIELD.len() + DIGITS + 1);
        check(&sealed).unwrap();
        for at in 0..JSON.len() - 1 {
            let mut broken = sealed.clone();
            broken[at] ^= 1;
            assert!(check(&broken).is_err(), "byte {at}");
        }
    }

    #[test]
    fn damaged_and_mismatching_objects_are_refused() {
        #[derive(serde::Deserialize)]
        struct Small {
            a: u32,
        }
        let sealed = seal(JSON.to_vec());
        assert_eq!(open::<Small>(&sealed).unwrap().a, 1);
        let mut broken = sealed;
        broken[5] ^= 1;
        assert!(open::<Small>(&broken).is_err_and(|fault| fault.to_string().contains("checksum")));
        assert!(open::<Vec<u32>>(JSON).is_err());
    }

    #[test]
    fn objects_without_a_checksum_pass_and_other_values_get_none() {
        for plain in [JSON, b"{}", b"[]", b"", b"\"}"] {
            check(plain).unwrap();
        }
        assert_eq!(seal(b"[1]".to_vec()), b"[1]");
        assert_eq!(seal(b"{}".to_vec()), b"{}");
    }
}
