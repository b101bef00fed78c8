//! Finds the end of a certificate's validity, which `rustls` checks but does not return.

use chrono::NaiveDateTime;

const VERSION: u8 = 0xa0;
const UTC_TIME: u8 = 0x17;

/// Returns `notAfter` (RFC 5280 §4.1) in seconds since the Unix epoch.
pub(crate) fn not_after(certificate: &[u8]) -> Option<i64> {
    let (_, signed) = elements(elements(certificate).next()?.1).next()?;
    // The serial number, the signature algorithm and the issuer come first.
    let (_, validity) = elements(signed).filter(|(tag, _)| *tag != VERSION).nth(3)?;
    let (tag, time) = elements(validity).nth(1)?;
    let time = std::str::from_utf8(time).ok()?;
    let century = match tag {
        UTC_TIME if time < "50" => "20",
        UTC_TIME => "19",
        _ => "",
    };
    Some(NaiveDateTime::parse_from_str(&format!("{century}{time}"), "%Y%m%d%H%M%SZ").ok()?.and_utc().timestamp())
}

/// Returns the tag and the content of each DER element.
fn elements(mut der: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || {
        let ([tag, first], rest) = der.split_first_chunk()?;
        let (length, rest) = match first.checked_sub(0x80) {
            None => (usize::from(*first), rest),
            Some(digits) => {
                let (digits, rest) = rest.split_at_checked(digits.into())?;
                (digits.iter().fold(0, |length, digit| length << 8 | usize::from(*digit)), rest)
            }
        };
        let (content, rest) = rest.split_at_checked(length)?;
        der = rest;
        Some((*tag, content))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_time_formats_are_read() {
        let key = rcgen::KeyPair::generate().unwrap();
        for (year, seconds) in [(1999, 915_148_800), (2030, 1_893_456_000), (2050, 2_524_608_000)] {
            let mut params = rcgen::CertificateParams::default();
            params.not_after = rcgen::date_time_ymd(year, 1, 1);
            let certificate = params.self_signed(&key).unwrap();
            assert_eq!(not_after(certificate.der()), Some(seconds), "{year}");
            assert_eq!(not_after(&certificate.der()[..100]), None);
        }
    }
}
