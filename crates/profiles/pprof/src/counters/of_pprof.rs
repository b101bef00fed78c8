//! Finds the counters and the process of a pprof.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::CumulativeProfile;
use crate::profile::{Location, Profile};

/// Longer names are hashed by their start.
const HASHED_NAME_BYTES: usize = 256;

/// Linux maps its vDSO at a random address, which tells processes apart.
pub fn vdso_address(profile: &Profile) -> Option<u64> {
    let vdso = profile.mappings.iter().find(|mapping| profile.bytes_of(mapping.filename) == b"[vdso]");
    vdso.map(|vdso| vdso.memory_start)
}

impl CumulativeProfile for Profile {
    fn sample_types(&self) -> impl Iterator<Item = &str> {
        self.sample_types.iter().map(|column| self.str(column.kind))
    }

    fn rows_mut(&mut self) -> Vec<(u64, &mut [i64])> {
        let locations = Vec::from_iter(self.locations.iter().map(|location| hash_location(self, location)));
        let rows = Vec::from_iter(self.samples.iter().map(|sample| {
            hash(Vec::from_iter(self.locations_of(sample).iter().map(|at| locations.get(*at as usize))))
        }));
        rows.into_iter().zip(self.values.chunks_exact_mut(self.sample_types.len().max(1))).collect()
    }
}

fn hash_location(profile: &Profile, location: &Location) -> u64 {
    let lines = profile.lines.get(location.first_line as usize..location.end_line as usize).unwrap_or_default();
    if lines.is_empty() {
        return location.address;
    }
    hash(Vec::from_iter(lines.iter().map(|line| {
        let name = profile.functions.get(line.function as usize).map(|function| profile.bytes_of(function.name));
        (name.map(|name| &name[..name.len().min(HASHED_NAME_BYTES)]), line.line)
    })))
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
