//! Types and template arguments.

use super::{Parser, Text};

/// Types with a letter from `a` to `z`.
const BUILTINS: [&str; 26] = [
    "signed char",
    "bool",
    "char",
    "double",
    "long double",
    "float",
    "__float128",
    "unsigned char",
    "int",
    "unsigned int",
    "",
    "long",
    "unsigned long",
    "__int128",
    "unsigned __int128",
    "",
    "",
    "",
    "short",
    "unsigned short",
    "",
    "void",
    "wchar_t",
    "long long",
    "unsigned long long",
    "...",
];
const NEWER_BUILTINS: &[(&str, &str)] = &[
    ("Da", "auto"),
    ("Dc", "decltype(auto)"),
    ("Dd", "decimal64"),
    ("De", "decimal128"),
    ("Df", "decimal32"),
    ("Dh", "half"),
    ("Di", "char32_t"),
    ("Dn", "decltype(nullptr)"),
    ("Ds", "char16_t"),
    ("Du", "char8_t"),
    ("DF16b", "std::bfloat16_t"),
];

impl<'a> Parser<'a> {
    pub(super) fn whole_type(&mut self) -> Option<String> {
        let text = self.type_()?;
        let space = if text.needs_parentheses && !text.left.ends_with("(*") { " " } else { "" };
        if text.right.is_empty() { Some(text.left) } else { self.join(&[&text.left, space, &text.right]) }
    }

    fn type_(&mut self) -> Option<Text<'a>> {
        self.nested(|parser| {
            let [first, second] = [parser.peek(0), parser.peek(1)];
            let builtin = BUILTINS.get(usize::from(first.wrapping_sub(b'a'))).filter(|name| !name.is_empty());
            if let Some(name) = builtin {
                parser.take(1)?;
                return parser.text(&[name], "");
            }
            if first == b'D' {
                if let Some((_, name)) = NEWER_BUILTINS.iter().find(|(code, _)| parser.eat(code)) {
                    return parser.text(&[name], "");
                }
                if parser.eat("DF") {
                    let (bits, end) = (parser.digits(), parser.take(1)?);
                    return parser.text(&["_Float", bits, end.trim_end_matches('_')], "");
                }
            }
            let text = if first == b'S' && second != b't' {
                let text = parser.substitution()?;
                if parser.peek(0) != b'I' {
                    return Some(text);
                }
                parser.with_arguments(text)?
            } else {
                parser.compound_type(first, second)?
            };
            parser.remember(text)
        })
    }

    fn compound_type(&mut self, first: u8, second: u8) -> Option<Text<'a>> {
        match [first, second] {
            [b'r' | b'V' | b'K', _] => self.qualified_type(),
            [b'P' | b'R' | b'O', _] => {
                self.take(1)?;
                let target = self.type_()?;
                self.pointer(
                    target,
                    "",
                    if first == b'P' {
                        "*"
                    } else if first == b'R' {
                        "&"
                    } else {
                        "&&"
                    },
                )
            }
            [b'M', _] => {
                self.take(1)?;
                let (class, member) = (self.whole_type()?, self.type_()?);
                self.pointer(member, &class, "::*")
            }
            [b'F', _] | [b'D', b'o' | b'O' | b'w' | b'x'] => self.function_type(""),
            [b'A', _] => {
                self.take(1)?;
                let (length, element) = (self.length()?, self.type_()?);
                let right = self.join(&["[", &length, "]", &element.right])?;
                Some(Text { right, needs_parentheses: true, ..element })
            }
            [b'D', b'v'] => {
                self.take(2)?;
                let (length, element) = (self.length()?, self.whole_type()?);
                self.text(&[&element, " __vector(", &length, ")"], "")
            }
            [b'D', b'p'] => self.take(2).and_then(|_| self.with_suffix("...")),
            [b'C', _] => self.take(1).and_then(|_| self.with_suffix(" _Complex")),
            [b'D', b't' | b'T'] => self.decltype(),
            // The keyword `struct`, `union` or `enum`.
            [b'T', b's' | b'u' | b'e'] => self.take(2).and_then(|_| self.name()),
            [b'T', _] => {
                let parameter = self.template_parameter()?;
                let parameter = if self.peek(0) == b'I' { self.remember(parameter)? } else { parameter };
                self.with_arguments(parameter)
            }
            // A type or a qualifier of one compiler.
            [b'u' | b'U', b'0'..=b'9'] => {
                self.take(1)?;
                let name = self.identifier().and_then(|name| self.text(&[name], name))?;
                let name = self.with_arguments(name)?;
                if first == b'u' { Some(name) } else { self.with_suffix(&format!(" {}", name.left)) }
            }
            [b'N' | b'Z' | b'S' | b'L' | b'U' | b'W' | b'0'..=b'9', _] => self.name(),
            _ => None,
        }
    }

    fn with_suffix(&mut self, suffix: &str) -> Option<Text<'a>> {
        let text = self.type_()?;
        Some(Text { left: self.join(&[&text.left, suffix])?, ..text })
    }

    fn qualified_type(&mut self) -> Option<Text<'a>> {
        let [restrict, volatile, constant] = [("r", " restrict"), ("V", " volatile"), ("K", " const")]
            .map(|(code, word)| if self.eat(code) { word } else { "" });
        let qualifiers = [constant, volatile, restrict].concat();
        match [self.peek(0), self.peek(1)] {
            [b'F', _] | [b'D', b'o' | b'O' | b'w' | b'x'] => self.function_type(&qualifiers),
            _ => self.with_suffix(&qualifiers),
        }
    }

    fn pointer(&mut self, target: Text<'a>, class: &str, mark: &str) -> Option<Text<'a>> {
        let (open, close) = match target.needs_parentheses {
            false => (if class.is_empty() { "" } else { " " }, ""),
            true => (" (", if target.right.starts_with('[') { ") " } else { ")" }),
        };
        let (left, right) = (self.join(&[&target.left, open, class, mark])?, self.join(&[close, &target.right])?);
        Some(Text { left, right, ..Text::default() })
    }

    fn function_type(&mut self, qualifiers: &str) -> Option<Text<'a>> {
        let is_noexcept = self.eat("Do") || (self.eat("DO") && self.closed_list(Self::expression).is_some());
        if self.eat("Dw") {
            self.closed_list(Self::whole_type)?;
        }
        self.eat("Dx");
        self.expect("F")?;
        self.eat("Y");
        let result = self.type_()?;
        let is_end = |parser: &Self| ["E", "RE", "OE"].iter().any(|end| parser.input.starts_with(end));
        let parameters = self.list(is_end, Self::parameter)?;
        let reference =
            [("R", " &"), ("O", " &&")].iter().find(|(code, _)| self.eat(code)).map_or("", |(_, mark)| mark);
        self.expect("E")?;
        let noexcept = if is_noexcept { " noexcept" } else { "" };
        let right = self.join(&["(", &parameters, ")", qualifiers, reference, noexcept, &result.right])?;
        Some(Text { right, needs_parentheses: true, ..result })
    }

    /// Parses a parameter of a function type or a lambda. It is empty for `void` and for the declaration of a template parameter.
    pub(super) fn parameter(&mut self) -> Option<String> {
        if self.eat("v") || self.skip_declaration()? { Some(String::new()) } else { self.whole_type() }
    }

    /// Parses the length of an array or a vector, and its `_`.
    fn length(&mut self) -> Option<String> {
        let length =
            if matches!(self.peek(0), b'_' | b'0'..=b'9') { self.digits().to_owned() } else { self.expression()? };
        self.expect("_").map(|()| length)
    }

    /// In a name without parameters, a template parameter appears only in generic lambdas and conversion operators.
    pub(super) fn template_parameter(&mut self) -> Option<Text<'a>> {
        self.expect("T")?;
        if self.eat("L") {
            self.ordinal()?;
        }
        self.ordinal()?;
        self.text(&["auto"], "")
    }

    pub(super) fn decltype(&mut self) -> Option<Text<'a>> {
        self.take(2)?;
        let expression = self.closed_list(Self::expression)?;
        self.text(&["decltype (", &expression, ")"], "")
    }

    /// Skips the declaration of a template parameter or a constraint. Returns whether there was one.
    fn skip_declaration(&mut self) -> Option<bool> {
        let rest: fn(&mut Self) -> Option<()> = match [self.peek(0), self.peek(1)] {
            [b'Q', _] => return self.take(1).and_then(|_| self.expression()).map(|_| true),
            [b'T', b'y' | b'p'] => |_| Some(()),
            [b'T', b'n'] => |parser| parser.type_().map(drop),
            [b'T', b'k'] => |parser| parser.name().map(drop),
            [b'T', b't'] => |parser| parser.closed_list(Self::template_argument).map(drop),
            _ => return Some(false),
        };
        self.take(2).and_then(|_| rest(self)).map(|()| true)
    }

    pub(super) fn template_argument(&mut self) -> Option<String> {
        if self.peek(0) == b'L' {
            self.expression()
        } else if self.eat("X") {
            self.closed_list(Self::expression)
        } else if self.eat("J") || self.eat("I") {
            self.nested(|parser| parser.closed_list(Self::template_argument))
        } else if self.nested(Self::skip_declaration)? {
            Some(String::new())
        } else {
            self.whole_type()
        }
    }
}
