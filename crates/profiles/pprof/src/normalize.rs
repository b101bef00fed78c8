//! Normalising: repairs a profile, drops bad samples, merges equal stacks of each label group and removes unused
//! objects.
//!
//! This code is performance-critical, because it processes every upload. `benches/decode.rs` measures it.
//!
//! Each step has its own file. They run in this order:
//!
//! | step | file | what it does |
//! |---|---|---|
//! | repair | `spy` | repairs function names and sample types of certain clients |
//! | truncate | `cut` | truncates stacks to their root side and strings to their end |
//! | validate | `dangling` | finds stacks with references to missing objects |
//! | Go names | `go_names` | removes shape type arguments from names |
//! | Go stacks | `go_stacks` | restores the roots of stacks that the Go runtime truncated |
//! | group | `groups` | converts string labels to groups, and span and trace ids to columns |
//! | merge | `merge` | drops samples without information, sums equal ones and compacts the columns |
//! | prune | `prune` | removes unused objects, and addresses of mappings with symbols |
//!
//! The order matters. Go stacks are repaired with the help of all stacks, including those with zero values, and equal
//! stacks are summed after this repair. Steps without repairs only read the profile.

mod cut;
mod dangling;
mod go_names;
mod go_stacks;
mod groups;
mod merge;
mod prune;
mod spy;
mod text;

use crate::profile::{NormalizeOptions, Normalized, Profile};

/// Version of the order of [`Normalized::groups`]. The write-ahead log refers to groups by index. If you change the
/// order, increase this version and keep the old order for existing log records.
pub const GROUP_ORDER: u8 = 1;

/// Normalises a decoded pprof. This never fails, and the result depends only on the profile and the options.
///
/// Dropped samples are counted in [`Normalized::dropped`]. If no samples are left, the result has no groups. All
/// references in the result are valid. Sums saturate. Rows are in the order in which their stacks first appear in the
/// file.
pub fn normalize(mut profile: Profile, options: &NormalizeOptions) -> Normalized {
    spy::repair(&mut profile, options);
    cut::stacks(&mut profile, options.max_depth);
    cut::strings(&mut profile, options.max_symbol_bytes);
    let dangling = dangling::rows(&profile);
    if options.go {
        go_names::strip(&mut profile);
        go_stacks::restore_roots(&mut profile, &dangling);
    }
    let labelled = groups::by_labels(&profile);
    let (groups, dropped) = merge::merge(&mut profile, &dangling, labelled);
    prune::prune(&mut profile);
    Normalized { profile, groups, dropped }
}
