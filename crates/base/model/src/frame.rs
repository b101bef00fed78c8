//! The one definition of a frame: its function, its library and its kind. See docs/reference/frames.md.
//!
//! Stored names stay as the profiler wrote them. Everything here is derived from them.

mod known;
mod origin;
mod position;

use std::borrow::Cow;

pub use known::RuntimeWork;
pub use origin::{CodeKind, CodeOrigin, Frame, OwnCode};
pub use position::{NamedPosition, function_of, java_file, unnamed_binary, without_position};

/// Returns the names that select a frame: its own, that of its function with and without the file, and that without
/// generic arguments.
pub fn names_of(frame: &str) -> [Cow<'_, str>; 4] {
    let short = without_position(frame);
    [frame.into(), function_of(frame), short.into(), without_generics(short)]
}

/// Returns whether a function is defined within another one. Its name then says little, as that of a decorator's wrapper.
pub fn is_closure(frame: &str) -> bool {
    let marks = ["<locals>", "<lambda>", "(anonymous)", "(anonymous:", "{{closure}}", "lambda$", "$$Lambda"];
    marks.iter().any(|mark| frame.contains(mark))
}

/// Removes `[…]` and `<…>` after a name. Those at its start, as in `<T as Trait>::f` and `f.<locals>.g`, are no arguments.
fn without_generics(name: &str) -> Cow<'_, str> {
    if !name.contains(['<', '[']) || name.contains("operator") {
        return name.into();
    }
    let (mut plain, mut depth, mut last) = (String::new(), 0_usize, ' ');
    for c in name.chars() {
        let follows_name = || last.is_alphanumeric() || (last == ':' && c == '<');
        match c {
            '<' | '[' if depth > 0 || follows_name() => {
                plain.truncate(plain.trim_end_matches("::").len());
                depth += 1;
            }
            '>' | ']' if depth > 0 && last != '-' => depth -= 1,
            _ if depth == 0 => plain.push(c),
            _ => {}
        }
        last = c;
    }
    plain.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_is_selected_at_all_its_lines_and_in_all_its_generic_forms() {
        for (frame, name) in [
            ("price (shop.py:7)", "price"),
            ("price (shop.py:7)", "price (shop.py)"),
            ("price (shop.py:7)", "price (shop.py:7)"),
            ("main.Map[go.shape.[]int,go.shape.string]", "main.Map"),
            ("main.(*List[...]).Push", "main.(*List).Push"),
            ("core::ptr::drop_in_place::<Box<dyn Fn() -> u8>>", "core::ptr::drop_in_place"),
            ("std::vector<std::pair<int, int> >::push_back", "std::vector::push_back"),
            ("<Cart<T> as Debug>::fmt", "<Cart as Debug>::fmt"),
        ] {
            assert!(names_of(frame).contains(&name.into()), "{frame}: {:?}", names_of(frame));
        }
        for frame in ["Cart.<init>", "f.<locals>.g", "Cart::operator<<", "read_[k]", "price_all"] {
            assert!(names_of(frame).iter().all(|name| name == frame), "{frame}");
        }
    }
}
