//! `offset=7d` among the matchers of a selector.

use std::borrow::Cow;

use super::scan::outside_quotes;
use crate::fault::Fault;
use crate::time_text::parse_duration_without_months;

/// The furthest that a text may move the time, in milliseconds: a hundred years.
pub const MAX_OFFSET_MS: i64 = 100 * 365 * 86_400_000;

/// Takes `offset=7d` out of selectors in braces. Returns what is left, and the offset in milliseconds (0: none).
pub(super) fn taken_from(text: &str) -> Result<(Cow<'_, str>, i64), Fault> {
    let mut found: Option<i64> = None;
    let mut left = String::new();
    // Start of the current matcher, and start of the text that is not copied yet.
    let mut start = 0;
    let mut copied = 0;
    for (at, _) in outside_quotes(text).filter(|(_, c)| matches!(c, '{' | ',' | '}')) {
        if let Some(duration) = offset_of(&text[start..at]) {
            let ms = parse_offset_ms(duration)?;
            if found.replace(ms).is_some() {
                return Err(Fault::invalid("a selection has one offset, and this one names two"));
            }
            left.push_str(&text[copied..start]);
            // With the comma behind it, or the one before it.
            copied = at;
            if text[at..].starts_with(',') {
                copied += 1;
            } else if left.ends_with(',') {
                left.pop();
            }
        }
        start = at + 1;
    }
    let Some(ms) = found else { return Ok((text.into(), 0)) };
    left.push_str(&text[copied..]);
    Ok((left.into(), ms))
}

/// Reads a distance in time, such as `7d`.
pub fn parse_offset_ms(text: &str) -> Result<i64, Fault> {
    let whole = parse_duration_without_months(text).filter(|duration| duration.subsec_nanos() % 1_000_000 == 0);
    let ms = whole.and_then(|duration| i64::try_from(duration.as_millis()).ok());
    ms.filter(|ms| *ms <= MAX_OFFSET_MS).ok_or_else(|| {
        Fault::invalid(format!("offset {text:?} is no time such as 30m, 12h or 7d, of at most 100 years"))
    })
}

/// The text behind `offset=`, unless it is quoted: then it is the value of a label.
fn offset_of(matcher: &str) -> Option<&str> {
    let value = matcher.trim().strip_prefix("offset")?.trim_start().strip_prefix('=')?.trim_start();
    (!value.starts_with(['"', '\'', '`', '~'])).then_some(value)
}
