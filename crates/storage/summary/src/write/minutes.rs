//! Writes minutes.parquet of a day.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_block::tables::{OpenGroup, TableWriter};
use flamestore_flamegraph::minutes::{HOURS_OF_DAY, MINUTES_OF_HOUR, MinuteRows};
use flamestore_flamegraph::quantity::DayMinutes;
use flamestore_memory::Scratch;
use flamestore_model::Fault;
use parquet::data_type::ByteArray;

use super::{next_row, without_noise};
use crate::layout::Table;

/// The groups of each service in their stored order. One without groups has one entry.
pub type MinutesByService = BTreeMap<Arc<str>, Vec<DayMinutes>>;

pub(super) struct MinuteWriter {
    pub(super) table: TableWriter,
    rows: u64,
}

impl MinuteWriter {
    pub(super) fn new(spill: &Scratch) -> Result<Self, Fault> {
        Ok(MinuteWriter { table: Table::MINUTES.writer(spill)?, rows: 0 })
    }

    /// Writes equal minutes of the hour of all these services together. Returns their rows.
    pub(super) fn add(
        &mut self,
        profile_type: &str,
        services: &MinutesByService,
    ) -> Result<BTreeMap<Arc<str>, MinuteRows>, Fault> {
        let stride = (services.values().map(Vec::len).sum::<usize>() * HOURS_OF_DAY) as u64;
        let mut places = BTreeMap::new();
        let mut first = self.rows;
        for (service, groups) in services {
            let rows = MinuteRows { first, stride, groups: groups.len() as u64 };
            places.insert(service.clone(), rows);
            first = rows.of_minute(0).end;
        }
        self.rows += stride * MINUTES_OF_HOUR as u64;

        self.table.dataset()?;
        for of_hour in 0..MINUTES_OF_HOUR {
            for (service, groups) in services {
                let key = [ByteArray::from(&**service), ByteArray::from(profile_type)];
                for group in groups {
                    for hour in 0..HOURS_OF_DAY {
                        add_row(next_row(&mut self.table, &key)?, group, hour * MINUTES_OF_HOUR + of_hour)?;
                    }
                }
            }
        }
        Ok(places)
    }
}

fn add_row(row: &mut OpenGroup, group: &DayMinutes, minute: usize) -> Result<(), Fault> {
    let before = group.before(minute);
    row.u32(2, minute as u32);
    row.i64(3, before.total);
    row.i64(4, before.profiles);
    row.f64(5, without_noise(before.amount));
    row.f64(6, without_noise(before.profiled_seconds));
    let profiles = group.profiles(minute);
    row.list(7..9, profiles.len());
    for profile in profiles {
        row.u32(7, profile.millis as u32);
        row.i64(8, profile.total);
    }
    let levels = group.levels(minute);
    row.list(9..12, levels.len());
    for level in levels {
        row.i64(9, level.from_nanos);
        row.f64(10, level.value);
        row.f64(11, level.instances);
    }
    row.rows(1)
}
