//! Encodes counts of requests as a profile.

use std::collections::BTreeMap;

use flamestore_model::labels::names::SPAN_NAME;
use flamestore_model::requests::NAME;

use crate::encode::{EncodedLabel, PprofWriter};

/// Returns the pprof with the counts of a time. The empty endpoint stands for requests without one.
pub fn encode_requests(time_nanos: i64, duration_nanos: i64, by_endpoint: &BTreeMap<String, i64>) -> Vec<u8> {
    let mut pprof = PprofWriter::new();
    pprof.sample_type(NAME, "count");
    pprof.period(NAME, "count", 1);
    pprof.time_nanos(time_nanos);
    pprof.duration_nanos(duration_nanos);
    let frame = pprof.frame(NAME);
    for (endpoint, count) in by_endpoint {
        let label = (!endpoint.is_empty()).then_some(EncodedLabel::Text { key: SPAN_NAME, text: endpoint });
        pprof.sample(&[frame], &[*count], label.as_slice());
    }
    pprof.finish()
}
