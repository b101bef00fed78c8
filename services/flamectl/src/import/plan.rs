//! Selects the datasets of an import, and adds them up.

use std::collections::{BTreeMap, HashSet};
use std::io::{self, Write};

use flamestore_import::{Dataset, ObjectParts, Source, SourceObject};
use flamestore_model::measure::Measure;
use flamestore_model::{Fault, MillisRange, TimeRange};

use super::Pyroscope;
use super::unread::Unread;
use crate::failure::Failure;
use crate::{columns, times};

pub(super) struct Selection<'a> {
    /// Each with its new name. Empty for all.
    pub(super) tenants: BTreeMap<&'a str, Option<&'a str>>,
    services: &'a [String],
    pub(super) range: TimeRange,
}

impl<'a> Selection<'a> {
    pub(super) fn of(args: &'a Pyroscope) -> Result<Self, Failure> {
        let now = times::now_nanos();
        let time = |text: &Option<String>, option| {
            text.as_ref().map(|text| times::parse_time(text, now).map_err(|e| e.at(option))).transpose()
        };
        let from_nanos = time(&args.from, "--from")?.unwrap_or(i64::MIN);
        let to_nanos = time(&args.until, "--until")?.map_or(i64::MAX, |until| until.saturating_sub(1));
        if from_nanos > to_nanos {
            return Err(Failure::usage("--from must be before --until"));
        }
        let renamed =
            |text: &'a String| text.split_once('=').map_or((text.as_str(), None), |(old, new)| (old, Some(new)));
        Ok(Selection {
            tenants: args.tenants.iter().map(renamed).collect(),
            services: &args.services,
            range: TimeRange { from_nanos, to_nanos },
        })
    }

    pub(super) fn has_tenant(&self, tenant: &str) -> bool {
        self.tenants.is_empty() || self.tenants.contains_key(tenant)
    }

    pub(super) fn has_service(&self, service: &String) -> bool {
        self.services.is_empty() || self.services.contains(service)
    }

    pub(super) fn new_name(&self, tenant: &str) -> Option<&'a str> {
        self.tenants.get(tenant).copied().flatten()
    }

    /// Returns `None` if the object is gone.
    pub(super) fn parts(&self, source: &dyn Source, object: &SourceObject) -> Result<Option<ObjectParts>, Fault> {
        let is_wanted = |Dataset { tenant, service, range, .. }: &Dataset| {
            self.has_tenant(tenant)
                && service.iter().all(|service| self.has_service(service))
                && self.range.overlaps(*range)
        };
        let Some(mut parts) = object.parts(source)? else { return Ok(None) };
        parts.datasets.retain(is_wanted);
        parts.unknown.retain(|unknown| unknown.tenant.iter().all(|tenant| self.has_tenant(tenant)));
        Ok(Some(parts))
    }
}

#[derive(Default)]
pub(super) struct Plan {
    pub(super) objects: Vec<Planned>,
    pub(super) tenants: BTreeMap<String, Sum>,
    pub(super) listed: usize,
    /// The objects that are incomplete, marked for deletion or gone.
    pub(super) absent: HashSet<String>,
    pub(super) unread: Unread,
}

pub(super) struct Planned {
    pub(super) object: SourceObject,
    pub(super) from_nanos: i64,
    pub(super) bytes: u64,
}

pub(super) struct Sum {
    pub(super) range: TimeRange,
    profiles: Option<u64>,
    bytes: u64,
}

impl Plan {
    /// With a source, it also counts the profiles, which takes more requests.
    pub(super) fn add(
        &mut self,
        object: &SourceObject,
        datasets: &[Dataset],
        source: Option<&dyn Source>,
    ) -> Result<(), Fault> {
        let bytes = datasets.iter().map(|dataset| dataset.bytes).sum();
        let Some(from_nanos) = datasets.iter().map(|dataset| dataset.range.from_nanos).min() else { return Ok(()) };
        self.objects.push(Planned { object: object.clone(), from_nanos, bytes });
        for dataset @ Dataset { tenant, range, bytes, .. } in datasets {
            let sum = self.tenants.entry(tenant.clone()).or_insert(Sum { range: *range, profiles: None, bytes: 0 });
            sum.range.from_nanos = sum.range.from_nanos.min(range.from_nanos);
            sum.range.to_nanos = sum.range.to_nanos.max(range.to_nanos);
            sum.bytes = sum.bytes.saturating_add(*bytes);
            if let Some(source) = source {
                sum.profiles = Some(dataset.count_profiles(source)?.saturating_add(sum.profiles.unwrap_or(0)));
            }
        }
        Ok(())
    }

    pub(super) fn write(&self, out: &mut impl Write, new_name: impl Fn(&str) -> String) -> io::Result<()> {
        let row = |(tenant, Sum { range, profiles, bytes }): (&String, &Sum)| {
            let profiles = profiles.map_or("-".into(), |n| n.to_string());
            let bytes = i64::try_from(*bytes).unwrap_or(i64::MAX);
            [
                columns::plain(tenant),
                columns::plain(&new_name(tenant)),
                shown(*range),
                profiles,
                Measure::BYTES.show(bytes),
            ]
        };
        let rows: Vec<_> = self.tenants.iter().map(row).collect();
        columns::write(out, ["TENANT", "AS", "RANGE", "PROFILES WITH COPIES", "SIZE"], &rows)
    }
}

pub(super) fn shown(range: TimeRange) -> String {
    MillisRange { from_ms: range.from_nanos / 1_000_000, until_ms: range.to_nanos / 1_000_000 }.to_string()
}
