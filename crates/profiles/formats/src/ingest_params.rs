//! Reads the query parameters of `/ingest`.

use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::parameter;
use flamestore_model::time::SECOND_NANOS;

use crate::app_name::AppName;
use crate::suffix;

/// The supported query parameters of `/ingest`. Others that clients send (`aggregationType`, `spyVersion`) are ignored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IngestParams {
    /// `app{key=value}`.
    pub name: String,
    /// Times in the client's notation. If `until` is empty, the current time is used, and if `from` is empty, `until`.
    pub from: String,
    pub until: String,
    /// Sample period in nanoseconds, from `sampleRate`. `None` if it is missing, 0 or invalid.
    pub period_nanos: Option<i64>,
    /// Whether `sampleRate` is not a number from 0 up, so that the default is used.
    pub has_invalid_rate: bool,
    /// `markAssumed=true`: the client may not know the rate and the clock, although it knows the start and the end.
    pub marks_assumed: bool,
    /// `ignoreSuffix=true`: the last part of the name is dropped. It only keeps a dot in the service from looking like a type.
    pub ignores_suffix: bool,
    pub spy_name: String,
    pub format: String,
    /// The quantity that is counted, for names without a profile type.
    pub units: String,
    /// The first parameter that has another name here, and the right name.
    pub misnamed: Option<(String, &'static str)>,
}

/// Parameters of other endpoints and tools that people send, and the ones that `/ingest` has instead. If they were
/// ignored, profiles would be stored at another time or as another type.
const MISNAMED: [(&str, &str); 12] = [
    ("start", "from"),
    ("starttime", "from"),
    ("time", "from"),
    ("timestamp", "from"),
    ("end", "until"),
    ("endtime", "until"),
    ("to", "until"),
    ("service", "name"),
    ("servicename", "name"),
    ("labels", "name=app{key=value}"),
    ("type", "name=app.cpu, whose last part is the type"),
    ("rate", "sampleRate"),
];

impl IngestParams {
    /// Reads decoded key-value pairs. If a key occurs several times, the first value is used. Keys may be written like the
    /// options of `flamectl`: `sample-rate`.
    pub fn from_pairs<K: AsRef<str>, V: AsRef<str>>(pairs: impl IntoIterator<Item = (K, V)>) -> Self {
        let (mut name, mut from, mut until, mut rate, mut spy, mut format) = (None, None, None, None, None, None);
        let (mut units, mut misnamed) = (None, None);
        let mut mark = None;
        let mut ignore = None;
        for (key, value) in pairs {
            let key = key.as_ref();
            let slot = match parameter::spelling(key).as_str() {
                "name" => &mut name,
                "from" => &mut from,
                "until" => &mut until,
                "samplerate" => &mut rate,
                "spyname" => &mut spy,
                "format" => &mut format,
                "units" => &mut units,
                "markassumed" => &mut mark,
                "ignoresuffix" => &mut ignore,
                word => {
                    if let Some((_, right)) = MISNAMED.iter().find(|(wrong, _)| *wrong == word) {
                        misnamed.get_or_insert_with(|| (key.to_owned(), *right));
                    }
                    continue;
                }
            };
            slot.get_or_insert_with(|| value.as_ref().to_owned());
        }
        let rate = rate.filter(|rate: &String| !rate.trim().is_empty()).map(|rate| rate_of(&rate));
        IngestParams {
            name: name.unwrap_or_default(),
            from: from.unwrap_or_default(),
            until: until.unwrap_or_default(),
            period_nanos: rate.flatten().filter(|rate| *rate > 0.0).map(period_of),
            has_invalid_rate: rate == Some(None),
            marks_assumed: mark.is_some_and(|text: String| text == "true"),
            ignores_suffix: ignore.is_some_and(|text: String| text == "true"),
            spy_name: spy.filter(|s: &String| !s.is_empty()).unwrap_or_else(|| "unknown".to_owned()),
            format: format.unwrap_or_default(),
            units: units.unwrap_or_default(),
            misnamed,
        }
    }

    /// Returns the labels of the name, with the service that it most likely means. They name an upload that cannot be decoded.
    pub fn likely_labels(&self) -> Vec<(String, String)> {
        let without_labels = || AppName::parse(self.name.split('{').next().unwrap_or_default());
        let Ok(AppName { app, mut labels, .. }) = AppName::parse(&self.name).or_else(|_| without_labels()) else {
            return Vec::new();
        };
        let service = match app.rsplit_once('.') {
            Some((service, last)) if self.ignores_suffix || suffix::tree_type(last, 1).is_some() => service,
            _ => &app,
        };
        // The first label of a name counts.
        labels.push((SERVICE_NAME.to_owned(), service.to_owned()));
        labels
    }
}

/// Parses a rate such as `100`, `50.0` or `99 Hz`. SDKs send 0 if they do not know the rate.
fn rate_of(text: &str) -> Option<f64> {
    let text = text.trim().to_ascii_lowercase();
    let rate: f64 = text.strip_suffix("hz").unwrap_or(&text).trim_end().parse().ok()?;
    (rate >= 0.0 && rate.is_finite()).then_some(rate)
}

fn period_of(rate: f64) -> i64 {
    ((SECOND_NANOS as f64 / rate) as i64).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ingest::DEFAULT_PERIOD_NANOS;

    #[test]
    fn a_name_tells_its_service_even_if_its_labels_are_broken() {
        for (name, service) in [
            ("shop.cpu{pod=a}", Some("shop")),
            ("shop.example.com", Some("shop.example.com")),
            ("app.cpu{service_name=shop}", Some("shop")),
            ("shop.alloc_space{=a}", Some("shop")),
            ("{pod=a}", None),
        ] {
            let labels = IngestParams::from_pairs([("name", name)]).likely_labels();
            let found = labels.iter().find(|(label, _)| label == SERVICE_NAME);
            assert_eq!(found.map(|(_, value)| value.as_str()), service, "{name}");
        }
    }

    #[test]
    fn parameters_have_defaults_and_the_first_value_of_a_key_is_used() {
        let params = IngestParams::from_pairs([("sampleRate", "abc"), ("name", "a"), ("name", "b"), ("units", "x")]);
        assert_eq!((params.name.as_str(), params.period_nanos, params.spy_name.as_str()), ("a", None, "unknown"));
        for (rate, period_nanos, is_invalid) in [
            ("0", 10_000_000, false),
            ("", 10_000_000, false),
            ("-1", 10_000_000, true),
            ("NaN", 10_000_000, true),
            ("50.0", 20_000_000, false),
            ("50 Hz", 20_000_000, false),
            ("0.5", 2_000_000_000, false),
            ("99", 10_101_010, false),
        ] {
            let params = IngestParams::from_pairs([("sample-rate", rate)]);
            let read = (params.period_nanos.unwrap_or(DEFAULT_PERIOD_NANOS), params.has_invalid_rate);
            assert_eq!(read, (period_nanos, is_invalid), "{rate}");
        }
    }
}
