//! Finds samples with references to missing objects.

use crate::profile::{Location, MISSING, Profile};

/// Returns for each row whether its stack contains a missing or useless location. Empty if no row does.
///
/// A location is useless if its mapping or one of its functions is missing, or if it has neither an address nor a line.
/// The whole stack is dropped then, because a stack with a gap is misleading.
pub(super) fn rows(profile: &Profile) -> Vec<bool> {
    let is_useless = |l: &Location| {
        let lines = profile.lines.get(l.first_line as usize..l.end_line as usize).unwrap_or_default();
        (lines.is_empty() && l.address == 0)
            || l.mapping == MISSING
            || lines.iter().any(|line| line.function == MISSING)
    };
    let useless: Vec<bool> = profile.locations.iter().map(is_useless).collect();
    if !useless.contains(&true) && !profile.sample_locations.contains(&MISSING) {
        return Vec::new();
    }
    let points_nowhere = |location: &u32| useless.get(*location as usize).copied().unwrap_or(true);
    profile.samples.iter().map(|s| profile.locations_of(s).iter().any(points_nowhere)).collect()
}
