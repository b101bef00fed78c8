//! The one definition of a frame: its function, its library and its kind. See docs/reference/frames.md.
//!
//! Stored names stay as the profiler wrote them. Everything here is derived from them.

mod dotnet;
mod generated;
mod identity;
mod known;
mod labels;
mod languages;
mod origin;
mod own;
mod position;
mod profiling;
mod program;
pub mod synthetic;

use std::borrow::Cow;

pub use dotnet::is_allocated_class;
pub use generated::fold_generated_name;
pub use identity::{file_name, label_of, may_be_label, reveals_qualified_names, split_label, split_line};
pub use known::{RuntimeWork, is_operator};
pub use labels::{FunctionInFile, FunctionLabels};
pub use origin::{CodeKind, CodeOrigin, Frame, is_of_unknown_origin};
pub use own::{OwnCode, library_may_lack_path, may_be_bundle, may_be_foreign, may_lack_path};
pub use position::{
    NamedPosition, function_of, is_interpreter_frame, java_file, shown_name, unnamed_binary, without_position,
};
pub use profiling::{AGENTS, PROFILERS, is_agent, is_profiler};
pub use program::ProfiledProgram;

/// Returns the names that select a frame: its own with and without a mark for inlining or a line, that in a graph, that of its
/// function with and without the file, that without generic arguments, and that without the signature too.
pub fn names_of(frame: &str) -> [Cow<'_, str>; 8] {
    let short = without_position(frame);
    let plain = without_generics(short);
    let bare = match &plain {
        Cow::Borrowed(plain) => Cow::Borrowed(without_signature(plain)),
        Cow::Owned(plain) => Cow::Owned(without_signature(plain).to_owned()),
    };
    [
        frame.into(),
        without_inline_mark(frame).into(),
        position::without_line(frame),
        shown_name(frame),
        function_of(frame),
        short.into(),
        plain,
        bare,
    ]
}

/// Converts a name that a user gives to one of the [names](names_of) of its frames.
///
/// `go tool pprof` prints marks for inlining, and the shapes of generic functions, which are removed from uploads. So
/// are the generated parts of names.
pub fn selecting_name(given: &str) -> Cow<'_, str> {
    let name = without_inline_mark(given);
    if is_go_generic(name) && NamedPosition::parse(name).is_none() {
        without_generics(name)
    } else {
        fold_generated_name(name)
    }
}

fn is_go_generic(name: &str) -> bool {
    name.contains("[go.shape.") || name.contains("[...]")
}

fn without_inline_mark(name: &str) -> &str {
    [" (inline)", " (partial-inline)"].iter().find_map(|mark| name.strip_suffix(mark)).unwrap_or(name)
}

/// Removes the parameters and the return type, as in `int java.lang.String.indexOf(int)` and `Cart::size() const`.
fn without_signature(name: &str) -> &str {
    let name = without_inline_mark(name);
    let Some(open) = name.strip_suffix(" const").unwrap_or(name).strip_suffix(')') else { return name };
    let Some(head) = last_outside_brackets(open, '(').map(|at| &open[..at]) else { return name };
    if head.is_empty() || head.ends_with([' ', '.', ':']) || head.ends_with("::operator") {
        return name;
    }
    // The name of a conversion or an allocator has a space.
    let end = head.find("operator ").unwrap_or(head.len());
    last_outside_brackets(&head[..end], ' ').map_or(head, |at| &head[at + 1..])
}

fn last_outside_brackets(text: &str, wanted: char) -> Option<usize> {
    let mut depth = 0_usize;
    for (at, c) in text.char_indices().rev() {
        match c {
            _ if depth == 0 && c == wanted => return Some(at),
            ')' | '>' => depth += 1,
            '(' | '<' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    None
}

/// Returns whether a function is defined within another one. Its name then says little, as that of a decorator's wrapper.
pub fn is_closure(frame: &str) -> bool {
    let marks = ["<locals>", "<lambda>", "(anonymous)", "(anonymous:", "{{closure}}", "lambda$", "$$Lambda"];
    marks.iter().any(|mark| frame.contains(mark))
}

/// Returns whether the name of a function tells neither what it does nor where it is defined.
pub fn is_anonymous(frame: &str) -> bool {
    let of_python = ["<lambda>", "<listcomp>", "<dictcomp>", "<setcomp>", "<genexpr>"];
    frame.contains("(anonymous)")
        || frame.contains("(anonymous:")
        || of_python.iter().any(|name| frame.starts_with(name))
}

/// Returns whether the compiler of Go has made a function for a deferred call, such as that which releases a lock.
pub fn is_defer_wrapper(frame: &str) -> bool {
    frame.contains(".deferwrap")
}

/// Returns whether a function is that in which the stacks of all waiting goroutines end.
pub fn is_parking(frame: &str) -> bool {
    frame == "runtime.gopark"
}

/// Removes `[…]` and `<…>` after a name. Those at its start, as in `<T as Trait>::f` and `f.<locals>.g`, are no arguments.
fn without_generics(name: &str) -> Cow<'_, str> {
    if !name.contains(['<', '[']) {
        return name.into();
    }
    let is_go = is_go_generic(name);
    if !is_go && name.contains("operator") {
        return name.into();
    }
    let mut plain = String::new();
    let mut depth = 0_usize;
    let mut last = ' ';
    for c in name.chars() {
        let follows_name = || last.is_alphanumeric() || (last == ':' && c == '<');
        match c {
            // The arrow of a channel type is no bracket.
            '<' if is_go && depth > 0 => {}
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
            ("shop/Cart.price_[j]", "shop/Cart.price"),
            ("shop/Cart.price:7_[1]", "shop/Cart.price:7"),
            ("python3.11+0x12c98c", "[python3.11]"),
            ("price (shop.py:7)", "price"),
            ("price (shop.py:7)", "price (shop.py)"),
            ("price (shop.py:7)", "price (shop.py:7)"),
            ("main.Map[go.shape.[]int,go.shape.string]", "main.Map"),
            ("main.(*List[...]).Push", "main.(*List).Push"),
            ("core::ptr::drop_in_place::<Box<dyn Fn() -> u8>>", "core::ptr::drop_in_place"),
            ("std::vector<std::pair<int, int> >::push_back", "std::vector::push_back"),
            ("<Cart<T> as Debug>::fmt", "<Cart as Debug>::fmt"),
            ("int java.lang.String.indexOf(int, int)", "java.lang.String.indexOf"),
            ("byte[] java.util.Arrays.copyOf(byte[], int)", "java.util.Arrays.copyOf"),
            ("void std::sort<int*>(int*, int*)", "std::sort"),
            ("(anonymous namespace)::Cart::each(void (*)(int)) const", "(anonymous namespace)::Cart::each"),
            ("Cart::operator()(int)", "Cart::operator()"),
            ("operator new(unsigned long)", "operator new"),
        ] {
            assert!(names_of(frame).contains(&name.into()), "{frame}: {:?}", names_of(frame));
        }
        for frame in [
            "Cart.<init>",
            "f.<locals>.g",
            "Cart::operator<<",
            "read_[k]",
            "price_all",
            "thread (0x7f)",
            "Cart::operator()",
            "(idle)",
        ] {
            assert!(names_of(frame).iter().all(|name| name == frame), "{frame}");
        }
    }

    #[test]
    fn a_function_is_selected_by_the_name_that_pprof_prints() {
        for (frame, given) in [
            ("main.Sum", "main.Sum[go.shape.int]"),
            ("main.Sum", "main.Sum[...]"),
            ("main.Sum[...]", "main.Sum[...]"),
            ("main.Sum[go.shape.int]", "main.Sum[go.shape.int]"),
            ("main.Sum", "main.Sum[go.shape.int] (inline)"),
            ("main.add", "main.add (partial-inline)"),
            ("main.add (inline)", "main.add (inline)"),
            ("a.io/operator.(*Queue).Run.func1", "a.io/operator.(*Queue[go.shape.<-chan []int]).Run.func1"),
            ("std::max<int>", "std::max<int>"),
        ] {
            assert!(names_of(frame).contains(&selecting_name(given)), "{given}");
        }
        assert!(!names_of("std::max<long>").contains(&selecting_name("std::max<int>")));
    }
}
