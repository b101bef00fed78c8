//! Decides how the work of two files compares: the options first, and then what the files say.

use clap::Args;
use flamestore_report::runs::RunKind;

use crate::push::{FILES_HEADING, LocalFile, parse_requests};
use crate::run_note::RunNote;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Args)]
pub(crate) struct WorkOptions {
    /// Numbers of requests or iterations of two files, such as 1200,450. The comparison then gives the cost of each.
    #[arg(long, value_name = "LEFT,RIGHT", value_parser = parse_requests_of_sides, help_heading = FILES_HEADING)]
    requests: Option<[i64; 2]>,

    /// Two files of a benchmark tool have the same number of iterations, and no fixed time.
    #[arg(long, help_heading = FILES_HEADING)]
    same_work: bool,

    /// Two files are of a running service: compare what they need in a second, and not their amounts.
    #[arg(long, conflicts_with_all = ["requests", "same_work"], help_heading = FILES_HEADING)]
    rates: bool,

    /// `bench` has scaled two files to a change that it has proven.
    #[arg(skip)]
    is_measured: bool,
}

impl WorkOptions {
    pub(crate) fn same_work(is_measured: bool) -> WorkOptions {
        WorkOptions { same_work: true, is_measured, ..WorkOptions::default() }
    }

    pub(super) fn kind_of(self, file: &LocalFile) -> RunKind {
        if self.is_measured {
            RunKind::Measured
        } else if self.same_work {
            RunKind::FixedWork
        } else if self.rates {
            RunKind::Service
        } else {
            file.run_kind()
        }
    }

    /// Returns the counts of both files, unless they did the same work.
    pub(super) fn counts(self, before: &LocalFile, after: &LocalFile) -> Option<[i64; 2]> {
        if self != WorkOptions::default() {
            return self.requests;
        }
        let of_both = |count: fn(&RunNote) -> Option<i64>| {
            let [left, right] = [before, after].map(|file| file.note.as_ref().and_then(count));
            if left.is_some() != right.is_some() {
                note!("flamectl: warning: only one file has its number of iterations: state both with --requests");
            }
            Some([left?, right?]).filter(|counts| counts.iter().all(|count| *count > 0))
        };
        of_both(|note| note.requests).or_else(|| of_both(|note| note.iterations).filter(|[left, right]| left != right))
    }
}

fn parse_requests_of_sides(text: &str) -> Result<[i64; 2], String> {
    let (left, right) = text.split_once(',').ok_or("write a number for each file, such as 1200,450")?;
    let counts = [parse_requests(left)?, parse_requests(right)?];
    // `1,200` is more likely one number than a side with 200 times the requests. `500,600` is not.
    if left.len() <= 3 && right.len() == 3 && counts[1] >= 10 * counts[0] {
        return Err(format!("this may be one number: write two without separators of thousands, or '{left}, {right}'"));
    }
    Ok(counts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_number_with_a_separator_of_thousands_is_not_two() {
        for text in ["1,200", "25,000", "12,500", "1,200,450"] {
            assert!(parse_requests_of_sides(text).is_err(), "{text}");
        }
        for (text, counts) in [("1200,450", [1200, 450]), ("90,100", [90, 100]), ("1, 200", [1, 200])] {
            assert_eq!(parse_requests_of_sides(text), Ok(counts));
        }
    }
}
