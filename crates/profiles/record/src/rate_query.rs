//! Refuses a query whose text shows that it gives no requests a second. Its values cannot show that.

use std::sync::LazyLock;

use regex::Regex;

const NO_RATE: &str = "query must give the requests a second: take the rate of a counter, as in rate(…[2m]). If a metric is such a \
    rate already, divide it by 1";
const NOT_DIVIDED: &str =
    "query must give the requests a second: use rate(…[2m]), or divide the increase by the seconds of its range";
const BY_MINUTE: &str = "query must give the requests a second: do not multiply the rate by 60 or 3600";

const RATES: [&str; 5] = ["rate", "irate", "deriv", "ideriv", "rollup_rate"];
/// Their results grow with their range.
const INCREASES: [&str; 6] = ["increase", "increase_pure", "delta", "idelta", "sum_over_time", "count_over_time"];
/// Words of metrics that have rates, such as the recorded `job:requests:rate2m`, without their digits and units.
const RATE_WORDS: [&str; 6] = ["rate", "irate", "rps", "qps", "second", "sec"];
const COUNTER_WORDS: [&str; 3] = ["total", "count", "sum"];
const KEYWORDS: [&str; 9] = ["and", "or", "unless", "bool", "offset", "group_left", "group_right", "inf", "nan"];

struct Patterns {
    /// Quoted text, comments, and lists of labels after a keyword.
    ignored: Regex,
    /// A selector, a range, a number, a call, a name, or an operator.
    token: Regex,
}

static PATTERNS: LazyLock<Option<Patterns>> = LazyLock::new(|| {
    let texts = r#""(\\.|[^"\\])*"|'(\\.|[^'\\])*'|`[^`]*`|#.*"#;
    let labels = r"\b(?i:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)";
    let token = r"\{[^}]*\}|\[[^\]]*\]|[\d.][\w.]*|[A-Za-z_:][\w:.]*(\s*\()?|\S";
    Some(Patterns { ignored: Regex::new(&format!("{texts}|{labels}")).ok()?, token: Regex::new(token).ok()? })
});

pub(crate) fn check(query: &str) -> Result<(), &'static str> {
    let Some(Patterns { ignored, token }) = &*PATTERNS else { return Ok(()) };
    let text = ignored.replace_all(query, " ");
    let tokens = Vec::from_iter(token.find_iter(&text).map(|found| found.as_str()));
    let calls =
        |names: &[&str]| tokens.iter().filter_map(|it| it.strip_suffix('(')).any(|it| names.contains(&it.trim()));
    let is_by_minute = |pair: &[&str]| matches!(pair, ["*", "60" | "3600"] | ["60" | "3600", "*"]);
    let divides = tokens.contains(&"/");
    if calls(&RATES) {
        return if !divides && tokens.windows(2).any(is_by_minute) { Err(BY_MINUTE) } else { Ok(()) };
    }
    if calls(&INCREASES) {
        return if divides && divides_by_range(&tokens) { Ok(()) } else { Err(NOT_DIVIDED) };
    }
    let metrics = Vec::from_iter(tokens.iter().copied().filter(|token| is_metric(token)));
    let is_difference = tokens.contains(&"offset") && tokens.contains(&"-");
    let is_rate = match metrics[..] {
        [] => divides || !tokens.iter().any(|token| token.starts_with('{')),
        _ if metrics.iter().any(|name| is_counter(name)) => divides && is_difference,
        _ => divides || metrics.iter().any(|name| is_recorded_rate(name)),
    };
    if is_rate { Ok(()) } else { Err(NO_RATE) }
}

/// Also true if a divisor or the range is too complex to tell.
fn divides_by_range(tokens: &[&str]) -> bool {
    let divisors = tokens.windows(2).filter(|pair| pair[0] == "/").map(|pair| pair[1].parse::<f64>().ok());
    let Some(divisors) = divisors.collect::<Option<Vec<_>>>() else { return true };
    let mut ranges = tokens.iter().filter_map(|token| token.strip_prefix('[')?.split([':', ']']).next());
    let is_divisor = |seconds: f64| divisors.contains(&seconds) || divisors.iter().product::<f64>() == seconds;
    ranges.any(|range| seconds_of(range.trim()).is_none_or(is_divisor))
}

fn seconds_of(range: &str) -> Option<f64> {
    let units = [('s', 1.0), ('m', 60.0), ('h', 3600.0)];
    units.iter().find_map(|(unit, seconds)| Some(range.strip_suffix(*unit)?.parse::<f64>().ok()? * seconds))
}

fn is_metric(token: &str) -> bool {
    let is_name = token.starts_with(|first: char| first.is_ascii_alphabetic() || "_:".contains(first));
    is_name && !token.ends_with('(') && !KEYWORDS.contains(&token.to_ascii_lowercase().as_str())
}

fn words(name: &str) -> impl Iterator<Item = &str> {
    name.split(['_', ':', '.']).filter_map(|word| word.split(|it: char| it.is_ascii_digit()).next())
}

/// `job:requests:rate2m:sum` is none, but `rate_limited_total` is.
fn is_counter(name: &str) -> bool {
    let operations = name.split_once(':').map_or("", |(_, rest)| rest);
    let has_rate = words(operations).any(|word| RATE_WORDS.contains(&word));
    !has_rate && words(name).last().is_some_and(|word| COUNTER_WORDS.contains(&word))
}

/// The name of a recording rule has a colon.
fn is_recorded_rate(name: &str) -> bool {
    let has_any = |known: &[&str]| words(name).any(|word| known.contains(&word));
    has_any(&RATE_WORDS) || (name.contains(':') && !has_any(&INCREASES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_accepted() {
        for query in [
            r#"sum by (service_name) (rate(calls_total{kind="a)"}[3m:1m])) * 10"#,
            "irate (a_total[2m]) * on (pod) group_left (version) build_info",
            "sum(increase(a_total[2m])) by (service_name) / 120",
            "increase(a[2m]) / 2 / 60",
            "increase(a[1m30s]) / 90",
            "increase(a[5m]) / (5 * 60)",
            "(a_total - a_total offset 1m) / 60",
            "job:a_total:per_second",
            "sum without (pod) (job:a:rate2m:sum)",
            "avg_over_time(job:requests[2m])",
            "nginx_requests_per_second",
            "throughput / 1",
            r#"label_replace(vector(2), "service_name", "shop", "", "")"#,
        ] {
            assert_eq!(check(query), Ok(()), "{query}");
        }
    }

    #[test]
    fn counters_and_increases_are_refused() {
        for (query, advice) in [
            ("sum(a_total)", NO_RATE),
            (r#"sum by (service_name) (a_total{instance="collector:8889"})"#, NO_RATE),
            (r#"a_total{route="/generate/rate(x)"} # rate("#, NO_RATE),
            ("generate_requests_total", NO_RATE),
            ("rate_limited_total", NO_RATE),
            ("nginx_http_requests", NO_RATE),
            (r#"{__name__="a_total"}"#, NO_RATE),
            ("a_total / 60", NO_RATE),
            ("max_over_time(a_total[3m:1m])", NO_RATE),
            ("job:a_total:sum", NO_RATE),
            ("job:a:increase5m", NO_RATE),
            (r#"sum by (service_name) (increase(a_total{route="/a"}[1m]))"#, NOT_DIVIDED),
            ("increase(a_total[5m]) / 5", NOT_DIVIDED),
            ("delta(a[2m])", NOT_DIVIDED),
            ("sum(rate(a_total[2m])) * 60", BY_MINUTE),
        ] {
            assert_eq!(check(query), Err(advice), "{query}");
        }
    }
}
