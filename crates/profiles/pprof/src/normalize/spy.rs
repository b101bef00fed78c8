//! Repairs known defects in the profiles of certain clients. This is the first step of normalising.
//!
//! The repairs are those of Pyroscope's endpoint `/ingest`. For scripting languages, they add the file name to function
//! names, so that flame graphs distinguish functions of different files.

use foldhash::fast::RandomState;
use hashbrown::HashMap;

use super::{cut, text};
use crate::profile::{MISSING, NormalizeOptions, Profile, Spy, StrRef};

/// Maximum total size of the new names, as a multiple of the size of the profile. Without a limit, a small profile
/// could need gigabytes, because many functions can refer to one long file name. Above the limit, functions keep their
/// old names.
const MAX_JOINED_FACTOR: usize = 4;
/// Total size of the new names that is allowed for any profile.
const MIN_JOINED_BYTES: usize = 1 << 20;

pub(super) fn repair(profile: &mut Profile, options: &NormalizeOptions) {
    underscore_types(profile);
    match options.spy {
        Spy::Other | Spy::Dotnet => {}
        Spy::Pyspy | Spy::Rbspy | Spy::Scripting => {
            prefix_names(profile, options.spy == Spy::Pyspy, options.max_symbol_bytes);
        }
    }
}

/// Renames each function to `«filename» «name»`. Functions that have the same name afterwards are merged.
fn prefix_names(profile: &mut Profile, keep_absolute: bool, max_symbol_bytes: u32) {
    let mut joiner = Joiner {
        remaining_bytes: profile.text.len().saturating_mul(MAX_JOINED_FACTOR).max(MIN_JOINED_BYTES),
        max_symbol_bytes,
        texts: text::Texts::default(),
        function_of: HashMap::default(),
    };
    // For each function, the index of the function that replaces it, once it is known.
    let mut replacements: Vec<Option<u32>> = vec![None; profile.functions.len()];
    for at in 0..profile.lines.len() {
        let index = profile.lines[at].function;
        if index == MISSING {
            continue;
        }
        let replacement = match replacements[index as usize] {
            Some(known) => known,
            None => {
                let absolute = profile.bytes_of(profile.functions[index as usize].filename).starts_with(b"/");
                if keep_absolute && absolute { index } else { joiner.rename(profile, index) }
            }
        };
        replacements[index as usize] = Some(replacement);
        profile.lines[at].function = replacement;
    }
}

struct Joiner {
    /// Remaining size for new names. Duplicates count, too.
    remaining_bytes: usize,
    max_symbol_bytes: u32,
    texts: text::Texts,
    /// The first function with each joined name.
    function_of: HashMap<StrRef, u32, RandomState>,
}

impl Joiner {
    /// Renames a function. Returns the first function with the new name, which replaces it.
    fn rename(&mut self, profile: &mut Profile, index: u32) -> u32 {
        let function = profile.functions[index as usize];
        let Some(name) = self.join(&mut profile.text, function.filename, function.name) else { return index };
        let known = self.texts.intern(&profile.text, name);
        if known != name {
            profile.text.truncate(name.offset as usize);
        }
        let first = *self.function_of.entry(known).or_insert(index);
        profile.functions[first as usize].name = known;
        first
    }

    /// Appends `«a» «b»` to `text`. If it exceeds the maximum length, only its end is returned. Returns `None` if there
    /// is no space for new names.
    fn join(&mut self, text: &mut Vec<u8>, a: StrRef, b: StrRef) -> Option<StrRef> {
        self.remaining_bytes = self.remaining_bytes.checked_sub(a.len as usize + 1 + b.len as usize)?;
        let start = text.len();
        text.extend_from_within(text::range(a));
        text.push(b' ');
        text.extend_from_within(text::range(b));
        let whole = text::appended(text, start)?;
        Some(if self.max_symbol_bytes != 0 { cut::tail(text, whole, self.max_symbol_bytes) } else { whole })
    }
}

/// Replaces `-` in sample types by `_`, because queries cannot express `-`.
fn underscore_types(profile: &mut Profile) {
    for at in 0..profile.sample_types.len() {
        let old = profile.sample_types[at].kind;
        if !profile.bytes_of(old).contains(&b'-') {
            continue;
        }
        let start = profile.text.len();
        profile.text.extend_from_within(text::range(old));
        let Some(new) = text::appended(&mut profile.text, start) else { return };
        profile.text[start..].iter_mut().filter(|b| **b == b'-').for_each(|b| *b = b'_');
        // Replaces the string everywhere, because the default sample type and the period type may refer to this sample
        // type.
        for t in profile.sample_types.iter_mut().chain([&mut profile.period_type]) {
            [&mut t.kind, &mut t.unit].into_iter().filter(|s| **s == old).for_each(|s| *s = new);
        }
        if profile.default_sample_type == old {
            profile.default_sample_type = new;
        }
    }
}
