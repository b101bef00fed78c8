//! Operators and expressions. Only constants and addresses appear in the names of functions, so the others get a plain prefix form.

use super::Parser;

/// The code, the symbol and the operands of each operator: `e` is an expression and `t` a type; `E` is a list of expressions and `A`
/// one of template arguments; `o` is another operator, and `n` an identifier.
const OPERATORS: &[(&str, &str, &str)] = &[
    ("aN", "&=", "ee"),
    ("aS", "=", "ee"),
    ("aa", "&&", "ee"),
    ("ad", "&", "e"),
    ("an", "&", "ee"),
    ("at", " alignof", "t"),
    ("aw", " co_await", "e"),
    ("az", " alignof", "e"),
    ("cc", " const_cast", "te"),
    ("cl", "()", "E"),
    ("cm", ",", "ee"),
    ("co", "~", "e"),
    ("dV", "/=", "ee"),
    ("dX", "[...]=", "eee"),
    ("da", " delete[]", "e"),
    ("dc", " dynamic_cast", "te"),
    ("de", "*", "e"),
    ("di", ".=", "ne"),
    ("dl", " delete", "e"),
    ("ds", ".*", "ee"),
    ("dt", ".", "ee"),
    ("dv", "/", "ee"),
    ("dx", "[]=", "ee"),
    ("eO", "^=", "ee"),
    ("eo", "^", "ee"),
    ("eq", "==", "ee"),
    ("fL", "...", "oee"),
    ("fR", "...", "oee"),
    ("fl", "...", "oe"),
    ("fr", "...", "oe"),
    ("ge", ">=", "ee"),
    ("gs", "::", "e"),
    ("gt", ">", "ee"),
    ("il", "", "E"),
    ("ix", "[]", "ee"),
    ("lS", "<<=", "ee"),
    ("le", "<=", "ee"),
    ("ls", "<<", "ee"),
    ("lt", "<", "ee"),
    ("mI", "-=", "ee"),
    ("mL", "*=", "ee"),
    ("mi", "-", "ee"),
    ("ml", "*", "ee"),
    ("mm", "--", "e"),
    ("na", " new[]", ""),
    ("ne", "!=", "ee"),
    ("ng", "-", "e"),
    ("nt", "!", "e"),
    ("nw", " new", ""),
    ("nx", " noexcept", "e"),
    ("oR", "|=", "ee"),
    ("oo", "||", "ee"),
    ("or", "|", "ee"),
    ("pL", "+=", "ee"),
    ("pl", "+", "ee"),
    ("pm", "->*", "ee"),
    ("pp", "++", "e"),
    ("ps", "+", "e"),
    ("pt", "->", "ee"),
    ("qu", "?", "eee"),
    ("rM", "%=", "ee"),
    ("rS", ">>=", "ee"),
    ("rc", " reinterpret_cast", "te"),
    ("rm", "%", "ee"),
    ("rs", ">>", "ee"),
    ("sP", " sizeof...", "A"),
    ("sZ", " sizeof...", "e"),
    ("sc", " static_cast", "te"),
    ("sp", "...", "e"),
    ("ss", "<=>", "ee"),
    ("st", " sizeof", "t"),
    ("sz", " sizeof", "e"),
    ("te", " typeid", "e"),
    ("ti", " typeid", "t"),
    ("tl", "", "tE"),
    ("tr", " throw", ""),
    ("tw", " throw", "e"),
];
/// The suffixes of the literals that need no cast.
const SUFFIXES: &[(&str, &str)] = &[("i", ""), ("j", "u"), ("l", "l"), ("m", "ul"), ("x", "ll"), ("y", "ull")];

impl Parser<'_> {
    fn operator(&mut self) -> Option<(&'static str, &'static str, &'static str)> {
        let code = self.take(2)?;
        OPERATORS.binary_search_by_key(&code, |operator| operator.0).ok().map(|index| OPERATORS[index])
    }

    /// Returns the text after the word `operator`.
    pub(super) fn operator_name(&mut self) -> Option<String> {
        if self.eat("cv") {
            // Arguments after a template parameter belong to the operator.
            let target = if self.peek(0) == b'T' {
                self.template_parameter().and_then(|parameter| self.remember(parameter))?.left
            } else {
                self.whole_type()?
            };
            self.join(&[" ", &target])
        } else if self.eat("li") {
            self.identifier().and_then(|suffix| self.join(&["\"\" ", suffix]))
        } else {
            Some(self.operator()?.1.to_owned())
        }
    }

    pub(super) fn expression(&mut self) -> Option<String> {
        self.nested(|parser| match [parser.peek(0), parser.peek(1), parser.peek(2)] {
            [b'L', ..] => parser.literal(),
            [b'T', ..] => {
                parser.template_parameter().and_then(|name| parser.with_arguments(name)).map(|name| name.left)
            }
            [b'f', b'p', _] | [b'f', b'L', b'0'..=b'9'] => parser.function_parameter(),
            [b's', b'r', _] => parser.dependent_name(),
            [b'0'..=b'9', ..] | [b'o' | b'd', b'n', _] => parser.member_name(),
            [b'u', b'0'..=b'9', _] => {
                let name = parser.take(1).and_then(|_| parser.identifier())?;
                let arguments = parser.closed_list(Self::template_argument)?;
                parser.join(&[name, "(", &arguments, ")"])
            }
            [b'c', b'v', _] => {
                let target = parser.take(2).and_then(|_| parser.whole_type())?;
                let value = if parser.eat("_") { parser.closed_list(Self::expression) } else { parser.expression() }?;
                parser.join(&["(", &target, ")", &value])
            }
            [b'n', b'w' | b'a', _] => parser.new_expression(),
            _ => parser.operation(),
        })
    }

    fn operation(&mut self) -> Option<String> {
        let (code, symbol, kinds) = self.operator()?;
        // The mark of the prefix form.
        if matches!(code, "pp" | "mm") {
            self.eat("_");
        }
        let operand = |kind| match kind {
            b'e' => self.expression(),
            b't' => self.whole_type(),
            b'E' => self.closed_list(Self::expression),
            b'A' => self.closed_list(Self::template_argument),
            b'o' => self.operator_name(),
            _ => self.identifier().map(str::to_owned),
        };
        let operands = kinds.bytes().map(operand).collect::<Option<Vec<_>>>()?;
        match (code, &operands[..]) {
            ("tl", [target, values]) => self.join(&[target, "{", values, "}"]),
            ("ad", [name]) => self.join(&[symbol, name]),
            _ => self.join(&[symbol.trim_start(), "(", &operands.join(", "), ")"]),
        }
    }

    fn literal(&mut self) -> Option<String> {
        self.expect("L")?;
        if self.eat("_Z") || self.eat("Z") {
            return self.enclosed_name();
        }
        if let Some((_, word)) = [("b0E", "false"), ("b1E", "true")].iter().find(|(code, _)| self.eat(code)) {
            return self.join(&[word]);
        }
        let suffix = SUFFIXES.iter().find(|(code, _)| self.input.starts_with(code));
        let target = self.whole_type()?;
        let sign = if self.eat("n") { "-" } else { "" };
        let value = self.take_while(|byte| byte != b'E');
        self.expect("E")?;
        match suffix {
            Some((_, suffix)) => self.join(&[sign, value, suffix]),
            None if value.is_empty() => Some(target),
            None => self.join(&["(", &target, ")", sign, value]),
        }
    }

    fn function_parameter(&mut self) -> Option<String> {
        if self.eat("fpT") {
            return self.join(&["this"]);
        }
        // The level and the qualifiers, as in `fL0pK1_`.
        self.take_while(|byte| b"fL0123456789".contains(&byte));
        self.take_while(|byte| b"prVK".contains(&byte));
        let number = self.ordinal()?.to_string();
        self.join(&["{parm#", &number, "}"])
    }

    fn dependent_name(&mut self) -> Option<String> {
        self.take(2)?;
        let is_ambiguous = self.peek(0).is_ascii_digit();
        self.has_dependent_name |= is_ambiguous;
        let scope = if is_ambiguous && !self.has_old_dependent_names {
            let scope = self.prefix(false)?;
            self.expect("E").map(|()| scope.left)?
        } else {
            self.whole_type()?
        };
        let member = self.member_name()?;
        self.join(&[&scope, "::", &member])
    }

    fn member_name(&mut self) -> Option<String> {
        if self.eat("dn") {
            let class = if self.peek(0).is_ascii_digit() { self.member_name() } else { self.whole_type() }?;
            return self.join(&["~", &class]);
        }
        self.eat("on");
        let name = self.unqualified_name("")?;
        Some(self.with_arguments(name)?.left)
    }

    fn new_expression(&mut self) -> Option<String> {
        self.take(2)?;
        self.list(|parser| parser.peek(0) == b'_', Self::expression)?;
        let target = self.take(1).and_then(|_| self.whole_type())?;
        let arguments = if self.eat("pi") || self.eat("il") || self.peek(0) == b'E' {
            self.closed_list(Self::expression)?
        } else {
            return None;
        };
        self.join(&["new ", &target, "(", &arguments, ")"])
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn operators_are_sorted_for_the_search() {
        assert!(super::OPERATORS.is_sorted());
    }
}
