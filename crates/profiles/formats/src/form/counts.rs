//! Converts the counts of samples that the Python SDK 0.8.5 and others on its library send.

use flamestore_model::Unit;
use flamestore_pprof::{Profile, ValueType};

use crate::ingest::Upload;

/// Makes CPU time of a profile that has only samples, and a period of time without a name. Returns whether it has that form.
///
/// The SDK rounds its period down to milliseconds, and writes its duration in microseconds. Its request has both right.
pub(super) fn to_cpu_time(upload: &Upload<'_>, profile: &mut Profile) -> bool {
    let [only] = profile.sample_types[..] else { return false };
    let is_counts = (profile.str(only.kind), profile.str(only.unit)) == ("samples", "count");
    if !is_counts || profile.period_type.kind.len > 0 || profile.period <= 0 {
        return false;
    }
    let Unit::Time(unit_nanos) = Unit::parse(profile.str(profile.period_type.unit)) else { return false };
    let period_nanos = upload.requested_period_nanos.unwrap_or(profile.period.saturating_mul(unit_nanos));
    for value in &mut profile.values {
        *value = value.saturating_mul(period_nanos);
    }
    let cpu = ValueType { kind: profile.add_text("cpu"), unit: profile.add_text("nanoseconds") };
    profile.sample_types = vec![cpu];
    profile.default_sample_type = cpu.kind;
    profile.period_type = cpu;
    profile.period = period_nanos;
    profile.duration_nanos = upload.duration_nanos;
    true
}

#[cfg(test)]
mod tests {
    use flamestore_pprof::encode::PprofWriter;

    use crate::ingest::read;
    use crate::testing::{NOW, duration, folded};
    use crate::{DecodeLimits, IngestParams, IngestRequest};

    #[test]
    fn counts_with_a_period_of_milliseconds_are_cpu_time() {
        for (rate, nanos) in [("", 1_800_000_000), ("160", 1_875_000_000)] {
            let mut pprof = PprofWriter::new();
            pprof.sample_type("samples", "count");
            pprof.period("", "milliseconds", 6);
            pprof.duration_nanos(10_000_000);
            let work = pprof.frame("work");
            pprof.sample(&[work], &[300], &[]);
            let pairs =
                [("name", "a"), ("from", "now-10s"), ("until", "now"), ("spyName", "pyspy"), ("sampleRate", rate)];
            let request = IngestRequest {
                params: &IngestParams::from_pairs(pairs),
                content_type: "",
                content_encoding: "",
                body: pprof.finish().into(),
                now_nanos: NOW,
                caps: DecodeLimits::default(),
            };
            let profile = read(&request).unwrap().profiles.remove(0);
            assert_eq!(folded(&profile), format!("a process_cpu:cpu:nanoseconds:cpu:nanoseconds work {nanos}"));
            assert_eq!(duration(&profile), 10_000_000_000);
        }
    }
}
