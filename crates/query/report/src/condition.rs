//! Parses conditions such as `regression>5%`, for `/api/v1/compare` and for `--fail-if` of flamectl.

use std::fmt;

use flamestore_model::measure::is_written;

/// A condition for a change.
#[derive(Debug, Clone, PartialEq)]
pub struct GateCondition {
    /// The original text.
    text: String,
    pub what: What,
    pub is: Operator,
    pub number: f64,
    pub unit: LimitUnit,
}

/// The tested value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum What {
    Whole,
    /// The value of a function.
    Function(String, SumColumn),
    AnyFunction(SumColumn),
    /// A result of the comparison, which the server judges. All other values are plain sums.
    Finding(JudgedChange),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JudgedChange {
    Slower,
    Cost,
    Regression,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SumColumn {
    Own,
    Total,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operator {
    More,
    AtLeast,
    Less,
    AtMost,
}

/// The unit of the limit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LimitUnit {
    Percent,
    Points,
    /// A unit of time or bytes. Empty for the unit of the profile.
    Amount(String),
}

/// A text is no condition. The message has examples of all kinds of conditions.
#[derive(Debug)]
pub struct SyntaxError {
    pub reason: String,
}

impl fmt::Display for SyntaxError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: write 'total>10%', 'regression>5%', 'main.work self>5pp' or '* total>=100ms'", self.reason)
    }
}

impl std::error::Error for SyntaxError {}

impl Operator {
    pub fn holds(self, value: f64, limit: f64) -> bool {
        match self {
            Operator::More => value > limit,
            Operator::AtLeast => value >= limit,
            Operator::Less => value < limit,
            Operator::AtMost => value <= limit,
        }
    }
}

impl GateCondition {
    /// Parses a condition. Function names can contain `<`, `>` and spaces, so the last comparison operator and the last
    /// word before it are used.
    pub fn parse(text: &str) -> Result<GateCondition, SyntaxError> {
        let wrong = |reason: &str| SyntaxError { reason: reason.to_owned() };
        let at = text.rfind(['<', '>']).ok_or_else(|| wrong("it has no < or >"))?;
        let (what, rest) = text.split_at(at);
        let (is, amount) = match (rest.strip_prefix(">="), rest.strip_prefix("<=")) {
            (Some(amount), _) => (Operator::AtLeast, amount),
            (_, Some(amount)) => (Operator::AtMost, amount),
            _ if rest.starts_with('>') => (Operator::More, &rest[1..]),
            _ => (Operator::Less, &rest[1..]),
        };
        let amount = amount.trim();
        let end = amount.rfind(|c: char| c.is_ascii_digit()).map_or(0, |last| last + 1);
        let (number, unit) = amount.split_at(end);
        let number = number.parse::<f64>().ok().filter(|number| number.is_finite());
        let number = number.ok_or_else(|| wrong(&format!("{amount:?} is not a number with a unit")))?;
        let unit = match unit.trim() {
            "%" => LimitUnit::Percent,
            "pp" => LimitUnit::Points,
            unit if unit.is_empty() || is_written(unit) => LimitUnit::Amount(unit.to_owned()),
            unit => return Err(wrong(&format!("{unit:?} is not a unit"))),
        };
        let what = What::parse(what.trim()).ok_or_else(|| wrong("it does not name a value to compare"))?;
        if what == What::Whole && unit == LimitUnit::Points {
            return Err(wrong("the share of the total is always 100 %"));
        }
        if matches!(what, What::Finding(_)) && unit != LimitUnit::Percent {
            return Err(wrong("its limit must be in %"));
        }
        Ok(GateCondition { text: text.trim().to_owned(), what, is, number, unit })
    }

    /// Tests a value that has the unit of `number`.
    pub fn holds(&self, value: f64) -> bool {
        self.is.holds(value, self.number)
    }

    /// Returns whether it is false without a change, and true for a large enough growth.
    pub fn is_upper_limit(&self) -> bool {
        !self.holds(0.0) && self.holds(f64::INFINITY)
    }

    pub fn compares_sums(&self) -> bool {
        !matches!(self.what, What::Finding(_))
    }
}

impl What {
    fn parse(text: &str) -> Option<What> {
        match text {
            "total" => return Some(What::Whole),
            "slower" => return Some(What::Finding(JudgedChange::Slower)),
            "cost" => return Some(What::Finding(JudgedChange::Cost)),
            "regression" => return Some(What::Finding(JudgedChange::Regression)),
            _ => {}
        }
        let (name, column) = text.rsplit_once(char::is_whitespace)?;
        let column = match column {
            "self" => SumColumn::Own,
            "total" => SumColumn::Total,
            _ => return None,
        };
        Some(match name.trim() {
            "" => return None,
            "*" => What::AnyFunction(column),
            name => What::Function(name.to_owned(), column),
        })
    }
}

impl fmt::Display for GateCondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> (What, Operator, f64, LimitUnit) {
        let c = GateCondition::parse(text).unwrap();
        (c.what, c.is, c.number, c.unit)
    }

    #[test]
    fn a_condition_says_what_how_and_how_much() {
        let function = |name: &str, column| What::Function(name.to_owned(), column);
        assert_eq!(read("total>10%"), (What::Whole, Operator::More, 10.0, LimitUnit::Percent));
        assert_eq!(
            read("main.work self >= 5.5pp"),
            (function("main.work", SumColumn::Own), Operator::AtLeast, 5.5, LimitUnit::Points)
        );
        assert_eq!(
            read("std::vec::Vec<T>::push total<-50 %"),
            (function("std::vec::Vec<T>::push", SumColumn::Total), Operator::Less, -50.0, LimitUnit::Percent)
        );
        assert_eq!(
            read("* total<=100ms"),
            (What::AnyFunction(SumColumn::Total), Operator::AtMost, 100.0, LimitUnit::Amount("ms".into()))
        );
        assert_eq!(read("regression>5%").0, What::Finding(JudgedChange::Regression));
        assert_eq!(read("cost self>5%").0, function("cost", SumColumn::Own));
        assert_eq!(read("a b self>7").0, function("a b", SumColumn::Own));
    }

    #[test]
    fn empty_conditions_are_refused() {
        for text in [
            "",
            "total",
            "total=5",
            "total>",
            "total>x%",
            "total>5parsecs",
            "main>5%",
            "main.work>5%",
            "total>5pp",
            " self>1",
            "regression>5",
            "cost>5pp",
        ] {
            assert!(GateCondition::parse(text).is_err(), "{text}");
        }
    }
}
