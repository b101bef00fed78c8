//! A read that fails must show in the result, whichever it is.

use std::sync::atomic::{AtomicUsize, Ordering};

use flamestore_detect::{History, HistoryScope, InstanceSpan, VersionSeries, detect};
use flamestore_flamegraph::Tree;

use crate::generator::HOUR;
use crate::service::{Service, ms, now};
use crate::situations::plan;

/// A service of which one read fails.
struct Failing<'a> {
    service: &'a Service,
    failing_read: usize,
    reads: AtomicUsize,
}

impl Failing<'_> {
    fn read(&self) -> Result<&Service, ()> {
        let has_failed = self.reads.fetch_add(1, Ordering::Relaxed) == self.failing_read;
        if has_failed { Err(()) } else { Ok(self.service) }
    }
}

impl History for Failing<'_> {
    type Error = ();

    async fn timeline(&self, scope: &HistoryScope, step_ms: i64) -> Result<Vec<VersionSeries>, ()> {
        self.read()?.timeline(scope, step_ms).await.map_err(drop)
    }

    async fn instances(&self, scopes: &[HistoryScope]) -> Result<Vec<Vec<InstanceSpan>>, ()> {
        self.read()?.instances(scopes).await.map_err(drop)
    }

    async fn trees(&self, scopes: &[HistoryScope], each: impl FnMut(Tree) + Send) -> Result<(), ()> {
        self.read()?.trees(scopes, each).await.map_err(drop)
    }
}

#[test]
fn no_failed_read_is_an_all_clear() {
    let (mut plan, function) = plan(3 * HOUR);
    plan.add_work(function, 3, 0.8).1.times[0] = 2 * HOUR..2 * HOUR + 12;
    let service = plan.finish();
    let mut failed_for_notices = 0;
    for failing_read in 0.. {
        let history = Failing { service: &service, failing_read, reads: AtomicUsize::new(0) };
        let result = now(async { Ok(detect(&history, service.measure(), ms(0), ms(3 * HOUR), 32 << 20).await) });
        if history.reads.into_inner() <= failing_read {
            assert_eq!(result.unwrap().notices.len(), 1);
            break;
        }
        if let Ok(detection) = result {
            assert_eq!(detection.notices_error, Some(()), "read {failing_read}");
            failed_for_notices += 1;
        }
    }
    assert!(failed_for_notices > 0);
}
