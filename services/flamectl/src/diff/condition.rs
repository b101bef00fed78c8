//! Parses the conditions of `--fail-if`.

use std::fmt;

use flamestore_model::measure::is_written;

/// Help text with the grammar.
pub(crate) const HELP: &str = "\
Conditions of --fail-if:

  --fail-if 'regression>5%'  suits canaries, services and runs that end. It does not depend on the number of instances,
                             and ignores noise and code that was renamed or inlined. It is one of three:

    slower>N%      the slower functions together add more than N % to the cost of the baseline. Load does not count.
    cost>N%        the cost of an instance grew by more than N % and beyond noise, also if load is the reason
    regression>N%  slower>N% is true, or the sides ran at the same time and cost>N% is true

With counts of requests, a busier endpoint is not slower, and regression>N% includes a growth of all requests from 20 %.
If the traffic differs too, and is no likely reason for that growth, the exit code is 9.

Two files or finished commands did the same work, so their measured total decides. regression>N% is true if it grew by
more than N %, and either the slower functions add that much too, or it grew by 20 %, which a machine seldom causes.
A benchmark of fixed time is judged by the time of an iteration that its tool has printed. Without that, the exit code is 9.
It is also 9 if the verdict may come from a compiler in the runs, or rests only on Go's scheduler and the kernel.
If the server has refused profiles of a side, every condition is undecided, and the exit code is 9.

The other conditions compare plain sums, or the means of a gauge, including noise. If the sides were not profiled
equally long, use only pp.
For a benchmark on a steady machine, add 'total>N%': it also fails on a small growth of all functions alike.

  CONDITION = VALUE (> | >= | < | <=) NUMBER [UNIT]
  VALUE     = total              the complete profile
            | FUNCTION self      the function without its callees
            | FUNCTION total     the function with its callees
            | * self | * total   any function

  NUMBER is the change from left to right; of sides that differ only in time, the earlier one is left.
  It is negative if the value decreased. UNIT is one of:
    %                       percent of the left value; infinite if that is 0
    pp                      percentage points of the share of the profile, which does not depend on load
    ns us ms s min h        time, for profiles of time
    B kB MB GB KiB MiB GiB  bytes, for profiles of bytes
    none                    the unit of the profile

  --fail-if 'total>10%'             the profile grew by more than 10 %
  --fail-if 'main.work self>5pp'    the share of main.work itself grew by more than 5 percentage points
  --fail-if '* total>2pp'           the share of any function with its callees grew by more than 2 percentage points
  --fail-if 'cache.Get total<-50%'  cache.Get and its callees lost more than half of their value

A function that is on neither side has not changed. A warning names it.";

/// A condition for a change.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Condition {
    /// The original text.
    text: String,
    pub(crate) what: What,
    pub(crate) is: Comparison,
    pub(crate) number: f64,
    pub(crate) unit: Unit,
}

/// The tested value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum What {
    Whole,
    /// The value of a function.
    Function(String, Column),
    AnyFunction(Column),
    /// A result of the explained comparison. All other values are plain sums.
    Finding(Finding),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Finding {
    Slower,
    Cost,
    Regression,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Column {
    Own,
    Total,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Comparison {
    More,
    AtLeast,
    Less,
    AtMost,
}

/// The unit of the limit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Unit {
    Percent,
    Points,
    /// A unit of time or bytes. Empty for the unit of the profile.
    Amount(String),
}

impl Comparison {
    pub(crate) fn holds(self, value: f64, limit: f64) -> bool {
        match self {
            Comparison::More => value > limit,
            Comparison::AtLeast => value >= limit,
            Comparison::Less => value < limit,
            Comparison::AtMost => value <= limit,
        }
    }
}

impl Condition {
    /// Parses a condition. Function names can contain `<`, `>` and spaces, so the last comparison operator and the last
    /// word before it are used.
    pub(crate) fn parse(text: &str) -> Result<Condition, String> {
        let wrong =
            |why: &str| format!("{why}: write 'total>10%', 'regression>5%', 'main.work self>5pp' or '* total>=100ms'");
        let at = text.rfind(['<', '>']).ok_or_else(|| wrong("it has no < or >"))?;
        let (what, rest) = text.split_at(at);
        let (is, amount) = match (rest.strip_prefix(">="), rest.strip_prefix("<=")) {
            (Some(amount), _) => (Comparison::AtLeast, amount),
            (_, Some(amount)) => (Comparison::AtMost, amount),
            _ if rest.starts_with('>') => (Comparison::More, &rest[1..]),
            _ => (Comparison::Less, &rest[1..]),
        };
        let amount = amount.trim();
        let end = amount.rfind(|c: char| c.is_ascii_digit()).map_or(0, |last| last + 1);
        let (number, unit) = amount.split_at(end);
        let number = number.parse::<f64>().map_err(|_| wrong(&format!("{amount:?} is not a number with a unit")))?;
        let unit = match unit.trim() {
            "%" => Unit::Percent,
            "pp" => Unit::Points,
            unit if unit.is_empty() || is_written(unit) => Unit::Amount(unit.to_owned()),
            unit => return Err(wrong(&format!("{unit:?} is not a unit"))),
        };
        let what = What::parse(what.trim()).ok_or_else(|| wrong("it does not name a value to compare"))?;
        if what == What::Whole && unit == Unit::Points {
            return Err(wrong("the share of the total is always 100 %"));
        }
        if matches!(what, What::Finding(_)) && unit != Unit::Percent {
            return Err(wrong("its limit must be in %"));
        }
        Ok(Condition { text: text.trim().to_owned(), what, is, number, unit })
    }

    /// Returns whether it is false without a change, and true for a large enough growth.
    pub(crate) fn is_upper_limit(&self) -> bool {
        !self.is.holds(0.0, self.number) && self.is.holds(f64::INFINITY, self.number)
    }

    pub(crate) fn compares_sums(&self) -> bool {
        !matches!(self.what, What::Finding(_))
    }
}

impl What {
    fn parse(text: &str) -> Option<What> {
        match text {
            "total" => return Some(What::Whole),
            "slower" => return Some(What::Finding(Finding::Slower)),
            "cost" => return Some(What::Finding(Finding::Cost)),
            "regression" => return Some(What::Finding(Finding::Regression)),
            _ => {}
        }
        let (name, column) = text.rsplit_once(char::is_whitespace)?;
        let column = match column {
            "self" => Column::Own,
            "total" => Column::Total,
            _ => return None,
        };
        Some(match name.trim() {
            "" => return None,
            "*" => What::AnyFunction(column),
            name => What::Function(name.to_owned(), column),
        })
    }
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> (What, Comparison, f64, Unit) {
        let c = Condition::parse(text).unwrap();
        (c.what, c.is, c.number, c.unit)
    }

    #[test]
    fn a_condition_says_what_how_and_how_much() {
        let function = |name: &str, column| What::Function(name.to_owned(), column);
        assert_eq!(read("total>10%"), (What::Whole, Comparison::More, 10.0, Unit::Percent));
        assert_eq!(
            read("main.work self >= 5.5pp"),
            (function("main.work", Column::Own), Comparison::AtLeast, 5.5, Unit::Points)
        );
        assert_eq!(
            read("std::vec::Vec<T>::push total<-50 %"),
            (function("std::vec::Vec<T>::push", Column::Total), Comparison::Less, -50.0, Unit::Percent)
        );
        assert_eq!(
            read("* total<=100ms"),
            (What::AnyFunction(Column::Total), Comparison::AtMost, 100.0, Unit::Amount("ms".into()))
        );
        assert_eq!(read("regression>5%").0, What::Finding(Finding::Regression));
        assert_eq!(read("cost self>5%").0, function("cost", Column::Own));
        assert_eq!(read("a b self>7").0, function("a b", Column::Own));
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
            assert!(Condition::parse(text).is_err(), "{text}");
        }
    }
}
