//! The qualified name of a function in a symbol of the Itanium C++ ABI, spelled as by GNU c++filt.
//!
//! The crate `cpp_demangle` backtracks, so a short malformed symbol takes it exponential time, and it cannot be interrupted. This
//! parser never goes back. It stays small because names have no parameters, also not those of enclosing functions: it must parse
//! types that depend on template parameters, but need not substitute them.

mod expressions;
mod types;

use crate::demangle::cut;

/// Deep enough for the templates of real programs, and shallow enough for the stack of a thread.
const MAX_DEPTH: u32 = 192;
/// The most bytes of all intermediate names. With substitutions, a short symbol can have a name of any length.
const MAX_WORK_BYTES: usize = 2 << 20;

/// Functions that the compiler adds: their mark, their description, the bytes before their offsets, and the number of these.
const HELPERS: &[(&str, &str, usize, usize)] = &[
    ("Th", "non-virtual thunk to ", 1, 1),
    ("Tv", "virtual thunk to ", 1, 1),
    ("Tc", "covariant return thunk to ", 2, 2),
    ("TH", "TLS init function for ", 2, 0),
    ("TW", "TLS wrapper function for ", 2, 0),
    ("GTt", "transaction clone for ", 3, 0),
];

/// Returns the name, if the symbol is well-formed, and the bytes that were copied.
pub(super) fn name(symbol: &str) -> (Option<String>, usize) {
    let Some(input) = symbol.strip_prefix("_Z") else { return (None, 0) };
    let mut parser = Parser::new(input, false);
    let name = parser.function_name();
    // Only the rest of the symbol shows which of the two forms of a dependent name it has.
    if !parser.has_dependent_name || (name.is_some() && parser.parameters().is_some() && parser.input.is_empty()) {
        return (name, parser.work_bytes);
    }
    let mut old = Parser::new(input, true);
    (old.function_name().or(name), parser.work_bytes + old.work_bytes)
}

/// A name or a type.
#[derive(Clone, Default)]
struct Text<'a> {
    /// The parts before and after the place of a declarator, as in `void (*` and `)(int)`.
    left: String,
    right: String,
    /// Set for a function or an array, whose pointers need parentheses.
    needs_parentheses: bool,
    /// The last identifier, which names constructors.
    identifier: &'a str,
}

struct Parser<'a> {
    input: &'a str,
    substitutions: Vec<Text<'a>>,
    depth: u32,
    work_bytes: usize,
    /// GCC before version 11 writes `A::x` as `sr1A1x`, and other compilers as `sr1AE1x`.
    has_old_dependent_names: bool,
    has_dependent_name: bool,
}

impl<'a> Parser<'a> {
    fn new(input: &'a str, has_old_dependent_names: bool) -> Self {
        let substitutions = Vec::new();
        Parser { input, substitutions, depth: 0, work_bytes: 0, has_old_dependent_names, has_dependent_name: false }
    }

    /// Returns 0 beyond the end.
    fn peek(&self, at: usize) -> u8 {
        self.input.as_bytes().get(at).copied().unwrap_or(0)
    }

    fn eat(&mut self, prefix: &str) -> bool {
        self.input.strip_prefix(prefix).map(|rest| self.input = rest).is_some()
    }

    fn expect(&mut self, prefix: &str) -> Option<()> {
        self.eat(prefix).then_some(())
    }

    fn take(&mut self, bytes: usize) -> Option<&'a str> {
        let taken;
        (taken, self.input) = self.input.split_at_checked(bytes)?;
        Some(taken)
    }

    fn take_while(&mut self, is_taken: impl Fn(u8) -> bool) -> &'a str {
        self.take(self.input.bytes().take_while(|&byte| is_taken(byte)).count()).unwrap_or_default()
    }

    fn digits(&mut self) -> &'a str {
        self.take_while(|byte| byte.is_ascii_digit())
    }

    /// Parses `_` as 1, `0_` as 2, and so on.
    fn ordinal(&mut self) -> Option<u64> {
        let number = self.digits().parse::<u32>().map_or(1, |number| u64::from(number) + 2);
        self.expect("_").map(|()| number)
    }

    /// Every cycle of calls passes through here.
    fn nested<T>(&mut self, parse: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        self.depth += 1;
        let parsed = if self.depth <= MAX_DEPTH { parse(self) } else { None };
        self.depth -= 1;
        parsed
    }

    fn charge(&mut self, bytes: usize) -> Option<()> {
        self.work_bytes += bytes + size_of::<Text<'_>>();
        (self.work_bytes <= MAX_WORK_BYTES).then_some(())
    }

    fn join(&mut self, parts: &[&str]) -> Option<String> {
        let mut joined = parts.concat();
        self.charge(joined.len())?;
        joined.truncate(cut(&joined).len());
        Some(joined)
    }

    fn text(&mut self, parts: &[&str], identifier: &'a str) -> Option<Text<'a>> {
        Some(Text { left: self.join(parts)?, identifier, ..Text::default() })
    }

    /// Parses items until `is_end`, and joins those that are not empty with commas.
    fn list(&mut self, is_end: fn(&Self) -> bool, item: fn(&mut Self) -> Option<String>) -> Option<String> {
        let mut list = String::new();
        while !is_end(self) {
            let item = item(self)?;
            self.charge(item.len())?;
            list.push_str(if list.is_empty() || item.is_empty() { "" } else { ", " });
            list.push_str(&item);
        }
        Some(list)
    }

    /// Parses a list and its `E`.
    fn closed_list(&mut self, item: fn(&mut Self) -> Option<String>) -> Option<String> {
        let list = self.list(|parser| parser.peek(0) == b'E', item)?;
        self.expect("E").map(|()| list)
    }

    fn remember(&mut self, text: Text<'a>) -> Option<Text<'a>> {
        self.charge(text.left.len() + text.right.len())?;
        self.substitutions.push(text.clone());
        Some(text)
    }

    fn function_name(&mut self) -> Option<String> {
        let Some(&(_, kind, mark_bytes, offsets)) = HELPERS.iter().find(|(mark, ..)| self.input.starts_with(mark))
        else {
            return Some(self.name()?.left);
        };
        self.take(mark_bytes)?;
        for _ in 0..offsets {
            for _ in 0..if self.take(1)? == "v" { 2 } else { 1 } {
                self.eat("n");
                self.ordinal()?;
            }
        }
        let name = self.name()?;
        self.join(&[kind, &name.left])
    }

    /// Skips the return type, the parameters and the constraints of a function.
    fn parameters(&mut self) -> Option<()> {
        self.list(|parser| matches!(parser.peek(0), 0 | b'E' | b'Q'), Self::whole_type)?;
        if self.eat("Q") { self.expression().map(drop) } else { Some(()) }
    }

    /// Parses a function or a variable inside another name, and its `E`.
    fn enclosed_name(&mut self) -> Option<String> {
        let name = self.function_name()?;
        self.parameters()?;
        self.expect("E").map(|()| name)
    }

    fn name(&mut self) -> Option<Text<'a>> {
        self.nested(|parser| {
            if parser.eat("N") {
                // The qualifiers of `this`.
                parser.take_while(|byte| b"rVKROH".contains(&byte));
                let name = parser.prefix(true)?;
                return parser.expect("E").map(|()| name);
            }
            if parser.eat("Z") {
                return parser.local_name();
            }
            let is_substitution = parser.peek(0) == b'S' && parser.peek(1) != b't';
            let name = if is_substitution {
                parser.substitution()?
            } else {
                let scope = if parser.eat("St") { "std::" } else { "" };
                let name = parser.unqualified_name("")?;
                parser.text(&[scope, &name.left], name.identifier)?
            };
            let name = if parser.peek(0) == b'I' && !is_substitution { parser.remember(name)? } else { name };
            parser.with_arguments(name)
        })
    }

    /// Parses the parts of a nested name, up to its `E`.
    fn prefix(&mut self, is_remembered: bool) -> Option<Text<'a>> {
        let mut name = Text::default();
        while self.peek(0) != b'E' {
            name = match [self.peek(0), self.peek(1)] {
                [b'S', _] => {
                    name = self.substitution()?;
                    continue;
                }
                // A lambda in the initialiser of a member.
                [b'M', _] => {
                    self.take(1)?;
                    continue;
                }
                [b'I', _] => self.with_arguments(name)?,
                [b'T', _] => self.template_parameter()?,
                [b'D', b't' | b'T'] => self.decltype()?,
                _ => {
                    let part = self.unqualified_name(name.identifier)?;
                    self.text(&[&name.left, if name.left.is_empty() { "" } else { "::" }, &part.left], part.identifier)?
                }
            };
            if is_remembered && self.peek(0) != b'E' {
                name = self.remember(name)?;
            }
        }
        Some(name)
    }

    fn local_name(&mut self) -> Option<Text<'a>> {
        let function = self.enclosed_name()?;
        // The number of a default argument.
        if self.peek(0) == b'd' && matches!(self.peek(1), b'_' | b'0'..=b'9') {
            self.take(1)?;
            self.ordinal()?;
        }
        let name = if self.eat("s") { self.text(&["string literal"], "")? } else { self.name()? };
        self.skip_discriminator();
        self.text(&[&function, "::", &name.left], name.identifier)
    }

    fn skip_discriminator(&mut self) {
        if self.peek(0) == b'_' && self.peek(1).is_ascii_digit() {
            self.take(2);
        } else if self.peek(2).is_ascii_digit() && self.eat("__") {
            self.ordinal();
        }
    }

    fn identifier(&mut self) -> Option<&'a str> {
        let length = self.digits().parse().ok()?;
        let identifier = self.take(length)?;
        Some(if identifier.starts_with("_GLOBAL__N") { "(anonymous namespace)" } else { identifier })
    }

    /// `class` is the identifier of the enclosing scope.
    fn unqualified_name(&mut self, class: &'a str) -> Option<Text<'a>> {
        // The module of the name, and the marks of a friend and of internal linkage.
        while self.eat("WP") || self.eat("W") {
            let module = self.identifier()?;
            self.remember(Text { left: module.to_owned(), ..Text::default() })?;
        }
        self.eat("F");
        self.eat("L");
        let mut name = if self.peek(0).is_ascii_digit() {
            let identifier = self.identifier()?;
            self.text(&[identifier], identifier)?
        } else if self.eat("CI") {
            self.take(1)?;
            self.whole_type()?;
            self.text(&[class], class)?
        } else if matches!(self.peek(0), b'C' | b'D') && self.peek(1).is_ascii_digit() {
            let tilde = if self.take(2)?.starts_with('D') { "~" } else { "" };
            self.text(&[tilde, class], class)?
        } else if self.eat("Ut") {
            let number = self.ordinal()?.to_string();
            self.text(&["{unnamed type#", &number, "}"], "{unnamed type}")?
        } else if self.eat("Ul") {
            let parameters = self.closed_list(Self::parameter)?;
            let number = self.ordinal()?.to_string();
            self.text(&["{lambda(", &parameters, ")#", &number, "}"], "{lambda}")?
        } else {
            let operator = self.operator_name()?;
            self.text(&["operator", &operator], class)?
        };
        while self.eat("B") {
            let tag = self.identifier()?;
            name = self.text(&[&name.left, "[abi:", tag, "]"], name.identifier)?;
        }
        Some(name)
    }

    /// Appends the template arguments to a name, if it has any.
    fn with_arguments(&mut self, name: Text<'a>) -> Option<Text<'a>> {
        if !self.eat("I") {
            return Some(name);
        }
        let arguments = self.closed_list(Self::template_argument)?;
        let open = if name.left.ends_with('<') { " <" } else { "<" };
        let close = if arguments.ends_with('>') { " >" } else { ">" };
        self.text(&[&name.left, open, &arguments, close], name.identifier)
    }

    fn substitution(&mut self) -> Option<Text<'a>> {
        const CHAR: &str = "<char, std::char_traits<char> >";
        self.expect("S")?;
        if !self.peek(0).is_ascii_lowercase() {
            let digits = self.take_while(|byte| byte.is_ascii_digit() || byte.is_ascii_uppercase());
            let index = if digits.is_empty() { 0 } else { usize::from_str_radix(digits, 36).ok()?.checked_add(1)? };
            self.expect("_")?;
            let text = self.substitutions.get(index)?.clone();
            return self.charge(text.left.len() + text.right.len()).map(|()| text);
        }
        let (identifier, arguments) = match self.take(1)? {
            "t" => return self.text(&["std"], ""),
            "a" => ("allocator", ""),
            "b" => ("basic_string", ""),
            "s" => ("basic_string", "<char, std::char_traits<char>, std::allocator<char> >"),
            "i" => ("basic_istream", CHAR),
            "o" => ("basic_ostream", CHAR),
            "d" => ("basic_iostream", CHAR),
            _ => return None,
        };
        self.text(&["std::", identifier, arguments], identifier)
    }
}
