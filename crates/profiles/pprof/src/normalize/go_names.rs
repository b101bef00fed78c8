//! Removes Go's shape type arguments from function names.
//!
//! Go compiles one function body for all type arguments with the same memory layout and names it `f[go.shape.int]`. The
//! shape that a profile shows is arbitrary (golang/go#64528), so one function appears under several names. Without the
//! shapes, these are one function. The text `[...]` that Go itself writes is kept. So is the system name, by which the
//! compiler finds a function in a profile.

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use memchr::memmem::Finder;
use memchr::{memchr, memchr2_iter};

use super::text;
use crate::profile::{Profile, StrRef};
use crate::triple;

const SHAPE: &[u8] = b"[go.shape.";

pub(super) fn strip(profile: &mut Profile) {
    // Most profiles have no shapes. One search in the whole text is faster than checking each name.
    if !triple::contains(&profile.text, [SHAPE[0], SHAPE[1], SHAPE[2]]) {
        return;
    }
    // Each string is processed once, regardless of the number of functions that use it.
    let mut short_names: HashMap<StrRef, Option<StrRef>, RandomState> = HashMap::default();
    for function in &mut profile.functions {
        let short = short_names.entry(function.name).or_insert_with(|| {
            let (short, start) = (without_shapes(text::bytes(&profile.text, function.name))?, profile.text.len());
            profile.text.extend_from_slice(&short);
            text::appended(&mut profile.text, start)
        });
        if let Some(short) = *short {
            if function.system_name.len == 0 {
                function.system_name = function.name;
            }
            function.name = short;
        }
    }
}

/// Returns the name without its shape arguments, which may contain nested brackets. Returns `None` if there are none.
/// Arguments without an end, which occur in truncated names, are kept.
fn without_shapes(name: &[u8]) -> Option<Vec<u8>> {
    // This is faster than searching the whole word, and most names end the search here.
    memchr(SHAPE[0], name)?;
    let mut kept = Vec::new();
    let mut rest = name;
    let shape = Finder::new(SHAPE);
    while let Some(start) = shape.find(rest) {
        let Some(len) = bracketed(&rest[start..]) else { break };
        kept.extend_from_slice(&rest[..start]);
        rest = &rest[start + len..];
    }
    if rest.len() == name.len() {
        return None;
    }
    kept.extend_from_slice(rest);
    Some(kept)
}

/// Returns the length of the bracketed text at the start of `s`. Shapes of structs can have hundreds of bytes, so only
/// brackets are examined.
fn bracketed(s: &[u8]) -> Option<usize> {
    let mut depth = 0usize;
    for at in memchr2_iter(b'[', b']', s) {
        depth = if s[at] == b'[' { depth + 1 } else { depth.checked_sub(1)? };
        if depth == 0 {
            return Some(at + 1);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::without_shapes;

    fn stripped(name: &str) -> String {
        let bytes = without_shapes(name.as_bytes()).unwrap_or_else(|| name.as_bytes().to_vec());
        String::from_utf8(bytes).unwrap()
    }

    #[test]
    fn only_shape_arguments_are_removed() {
        assert_eq!(stripped("slices.SortFunc[go.shape.[]int,go.shape.int]"), "slices.SortFunc");
        assert_eq!(stripped("main.(*T[go.shape.int]).Do.func1"), "main.(*T).Do.func1");
        assert_eq!(stripped("a[go.shape.int].b[go.shape.struct { x [4]int }].c"), "a.b.c");
        assert_eq!(stripped("a[...].b"), "a[...].b");
        assert_eq!(stripped("a[int].b[go.shape.int]"), "a[int].b");
        assert_eq!(stripped("[go.shape.int]"), "");
        assert_eq!(stripped("runtime.main"), "runtime.main");
    }

    #[test]
    fn an_argument_without_an_end_is_kept() {
        assert_eq!(stripped("a[go.shape.[]int"), "a[go.shape.[]int");
        assert_eq!(stripped("a[go.shape.int]b[go.shape.int"), "ab[go.shape.int");
    }
}
