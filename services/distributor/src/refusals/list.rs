//! Keeps a row for each service and reason, and logs it once.

use std::sync::Arc;

use flamestore_clock::Clock;
use flamestore_remote::FairTable;
use flamestore_report::targets::RefusalRow;
use parking_lot::Mutex;

use super::{Cause, cut};

/// A row ends after this time without a refusal.
const KEEP_MS: i64 = 86_400_000;
const MAX_ROWS: usize = 4096;
const MAX_ROWS_WITHOUT_TENANT: usize = 256;
const MAX_MESSAGE_BYTES: usize = 600;
/// A sender can have a new service in each request. A row that exceeds this is logged with a later refusal.
const MAX_LINES_PER_MINUTE: u32 = 100;

pub(super) struct RefusalList {
    clock: Arc<dyn Clock>,
    of_tenants: Table,
    /// Anybody can add to these rows, so they must not displace the others.
    without_tenant: Table,
}

/// By tenant, and by service and reason.
type Rows = FairTable<String, (String, &'static str), Entry>;

struct Table {
    rows: Mutex<Rows>,
    log: Mutex<LoggedLines>,
}

#[derive(Default)]
struct Entry {
    message: String,
    remedy: String,
    profiles: u64,
    last_ms: i64,
    is_logged: bool,
}

#[derive(Default)]
struct LoggedLines {
    minute: i64,
    lines: u32,
}

impl Table {
    fn new(max_rows: usize) -> Self {
        Table { rows: Mutex::new(FairTable::new(max_rows)), log: Mutex::default() }
    }

    fn may_log(&self, now_ms: i64) -> bool {
        let mut log = self.log.lock();
        let minute = now_ms / 60_000;
        if log.minute != minute {
            *log = LoggedLines { minute, lines: 0 };
        }
        log.lines = log.lines.saturating_add(1);
        log.lines <= MAX_LINES_PER_MINUTE
    }
}

impl RefusalList {
    pub(super) fn new(clock: Arc<dyn Clock>) -> Self {
        RefusalList { clock, of_tenants: Table::new(MAX_ROWS), without_tenant: Table::new(MAX_ROWS_WITHOUT_TENANT) }
    }

    pub(super) fn add(&self, tenant: &str, service: &str, cause: Cause<'_>, profiles: u64) {
        let table = if tenant.is_empty() { &self.without_tenant } else { &self.of_tenants };
        let mut rows = table.rows.lock();
        let entry = rows.entry(tenant.to_owned(), (service.to_owned(), cause.reason()));
        let now_ms = self.clock.now_millis();
        if now_ms - entry.last_ms > KEEP_MS {
            *entry = Entry::default();
        }
        entry.message = cut(&cause.message(), MAX_MESSAGE_BYTES).to_owned();
        entry.remedy = cause.remedy();
        entry.profiles += profiles;
        entry.last_ms = now_ms;
        if !entry.is_logged && table.may_log(now_ms) {
            entry.is_logged = true;
            log(tenant, service, cause, entry);
        }
    }

    /// Returns the time of the latest refusal in a row of a tenant.
    pub(super) fn last_ms(&self, tenant: &str, service: &str, cause: Cause<'_>) -> Option<i64> {
        let tenant = tenant.to_owned();
        let key = (service.to_owned(), cause.reason());
        let rows = self.of_tenants.rows.lock();
        rows.get(&tenant, &key).map(|entry| entry.last_ms)
    }

    pub(super) fn rows(&self) -> Vec<RefusalRow> {
        let now_ms = self.clock.now_millis();
        let mut rows = Vec::new();
        let of_tenants = self.of_tenants.rows.lock();
        let without_tenant = self.without_tenant.rows.lock();
        for (tenant, (service, reason), entry) in of_tenants.all().into_iter().chain(without_tenant.all()) {
            if now_ms - entry.last_ms <= KEEP_MS {
                rows.push(RefusalRow {
                    tenant: tenant.clone(),
                    service: service.clone(),
                    reason: (*reason).to_owned(),
                    message: entry.message.clone(),
                    remedy: entry.remedy.clone(),
                    profiles: entry.profiles,
                    last_ms: entry.last_ms,
                });
            }
        }
        rows
    }
}

fn log(tenant: &str, service: &str, cause: Cause<'_>, Entry { message: fault, remedy, .. }: &Entry) {
    let reason = cause.reason();
    match cause {
        Cause::Refused(_) => {
            tracing::warn!(tenant, service, reason, fault, remedy, "profiles of a service are refused");
        }
        Cause::DroppedTypes(_) | Cause::DroppedSamples(_) => {
            tracing::warn!(tenant, service, reason, fault, remedy, "data of a service is dropped");
        }
        Cause::DroppedByRules(_) => tracing::info!(tenant, service, reason, fault, "data of a service is dropped"),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use flamestore_clock::ManualClock;
    use flamestore_model::{Fault, FaultId};

    use super::*;

    #[test]
    fn a_row_has_the_latest_error_and_ends_after_a_quiet_day() {
        let clock = ManualClock::at_nanos(1_795_000_000_000_000_000);
        let list = RefusalList::new(clock.clone());
        for message in ["first", "second"] {
            clock.advance(Duration::from_secs(86_400));
            list.add("a", "shop", Cause::Refused(&Fault::of(FaultId::TooManyLabels, message)), 2);
        }
        let expected = RefusalRow {
            tenant: "a".into(),
            service: "shop".into(),
            reason: "too-many-labels".into(),
            message: "second".into(),
            remedy: "send fewer labels; see limits.max_label_names_per_series".into(),
            profiles: 4,
            last_ms: clock.now_millis(),
        };
        assert_eq!(list.rows(), [expected]);
        clock.advance(Duration::from_secs(86_401));
        assert_eq!(list.rows(), []);
    }

    #[test]
    fn a_flood_of_names_is_bounded_and_displaces_no_row_of_another_tenant() {
        let list = RefusalList::new(ManualClock::at_nanos(0));
        let fault = Fault::invalid("ü".repeat(1000));
        let flood = |tenant| (0..10_000).for_each(|n| list.add(tenant, &n.to_string(), Cause::Refused(&fault), 1));
        list.add("a", "shop", Cause::Refused(&fault), 1);
        flood("");
        assert!(list.rows().iter().any(|row| row.service == "shop"));
        flood("b");
        list.add("a", "cart", Cause::Refused(&fault), 1);
        flood("c");
        let rows = list.rows();
        assert_eq!(rows.iter().filter(|row| row.tenant == "a").count(), 2);
        assert!(rows.len() <= MAX_ROWS + MAX_ROWS_WITHOUT_TENANT, "{}", rows.len());
        assert!(rows.iter().all(|row| row.message.len() == MAX_MESSAGE_BYTES));
        assert!(!list.of_tenants.may_log(0) && list.of_tenants.may_log(60_000));
    }
}
