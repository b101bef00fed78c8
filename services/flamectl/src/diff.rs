//! `flamectl diff`: compares the functions of two selections. Conditions on the changes can fail a build.

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, ColorChoice, ValueEnum};
use flamestore_model::frame::may_be_label;
use flamestore_model::measure::Measure;
use flamestore_model::query_text::sides;
use flamestore_model::{MillisRange, Missing, Selector};
use flamestore_report::Warning;
use flamestore_report::answer::ComparisonAnswer;
use flamestore_report::condition::{GateCondition, LimitUnit};

use crate::answer::Functions;
use crate::client::Client;
use crate::columns::plain;
use crate::ending::{self, Ending};
use crate::failure::{Exit, Failure, OLDER_SERVER};
use crate::local::{Loaded, Subject, TakesFiles, WorkOptions};
use crate::merged::{Naming, Selection, Weights};
use crate::output::Output;
use crate::paint::Paint;
use crate::push::FileOptions;
use crate::selector::Wanted;
use crate::series::write_json;
use crate::times::{self, RangeArgs};
use crate::{profile_type, query, selector};

mod changes;
mod explained;
mod help;
pub(crate) mod json;
pub(crate) mod markdown;
mod same_work;
mod sum_conditions;
mod sums;
mod table;
pub(crate) mod verdict;

use changes::{Change, Changes};
pub(crate) use same_work::{SameWork, of_same_work};

const EXAMPLES: &str = "Examples:
  flamectl diff checkout --offset 7d
  flamectl diff before.pb.gz after.pb.gz --fail-if 'regression>5%' -o markdown";

/// Compare two selections, two files, or a selection with its past.
///
/// LEFT is the baseline. RIGHT is compared with it, and defaults to the same selector. Alternatively, LEFT contains both, as
/// in 'checkout vs {service="checkout",version="1.5"}'. The selectors or the time ranges must differ (--offset, or
/// --left-from and --left-until). If the sides differ only in time, the earlier one is the baseline.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, after_long_help = format!("{EXAMPLES}\n\n{}", help::CONDITIONS))]
pub(crate) struct Diff {
    /// Selector or file of the baseline as for `query`, or `LEFT vs RIGHT`.
    left: String,

    /// Selector or file to compare with the baseline. Default: LEFT.
    right: Option<String>,

    #[arg(long = "type", value_name = "TYPE", help = profile_type::HELP)]
    profile_type: Option<String>,

    #[command(flatten)]
    range: RangeArgs,

    #[command(flatten)]
    file_options: FileOptions,

    /// Moves the time range of the baseline back: `7d`, `1h30m`.
    #[arg(long, value_name = "DURATION", value_parser = times::parse_duration, conflicts_with_all = ["left_from", "left_until"])]
    offset: Option<Duration>,

    /// Start of the baseline. Default: --from.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    left_from: Option<String>,

    /// End of the baseline. Default: --until.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    left_until: Option<String>,

    /// Start of the right side. Default: --from.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    right_from: Option<String>,

    /// End of the right side. Default: --until.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    right_until: Option<String>,

    #[command(flatten)]
    work: WorkOptions,

    /// Exit with 1 if this condition is true, such as 'regression>5%' or 'main.work self>5pp'. Can be repeated.
    ///
    /// The grammar is at the end of this help.
    #[arg(long, value_name = "CONDITION", value_parser = GateCondition::parse)]
    fail_if: Vec<GateCondition>,

    /// Output format. Default: that of the ending of --file, or else table.
    #[arg(long, short, value_enum, value_name = "FORM")]
    output: Option<Form>,

    /// Rows of the table, with the largest changes first. 0 shows all functions, also those below 1 %.
    #[arg(long, value_name = "ROWS", default_value_t = 30)]
    limit: usize,

    /// Write to a file instead of standard output.
    #[arg(long, short, value_name = "FILE")]
    file: Option<PathBuf>,
}

/// The forms of a comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Form {
    /// The functions that explain the difference, with their cost per instance before and after.
    Table,
    /// The plain sums of each function on both sides, and their change.
    Sums,
    /// Both for scripts, with the result of each condition.
    Json,
    /// The result, the ten largest causes and the conditions, for a pull request or the summary of a job.
    Markdown,
}

impl Form {
    pub(crate) fn of_file(path: Option<&Path>) -> Form {
        let Some(path) = path else { return Form::Table };
        match Ending::of(path) {
            None | Some(Ending::Text) => Form::Table,
            Some(Ending::Json) => Form::Json,
            Some(Ending::Markdown) => Form::Markdown,
            Some(_) => {
                ending::warn_of_default(path, "a table", ".txt, .md and .json");
                Form::Table
            }
        }
    }
}

/// The functions of both sides, and their changes.
#[derive(Debug)]
pub(crate) struct Compared {
    left: Selection,
    right: Selection,
    changes: Changes,
    /// The rows for scripts: functions of one name are merged, and the lines in names stay.
    by_name: Vec<Change>,
}

impl Compared {
    fn of(left: Functions, right: Functions) -> Compared {
        let changes = Changes::of(&left.table, &right.table);
        Compared { left: left.selection, right: right.selection, by_name: changes.rows.clone(), changes }
    }

    fn fetch(
        client: &Client,
        [left, right]: [&Selection; 2],
        weights: Weights,
        naming: Naming,
    ) -> Result<Compared, Failure> {
        let sums = |side: &Selection| query::functions(client, side, weights, naming);
        Ok(Compared::of(sums(left).map_err(|e| e.at("left"))?, sums(right).map_err(|e| e.at("right"))?))
    }

    /// Also has the functions that the conditions name, and the rows for scripts if they are wanted.
    fn for_conditions(
        client: &Client,
        sides: [&Selection; 2],
        weights: Weights,
        conditions: &[GateCondition],
        is_for_scripts: bool,
    ) -> Result<Compared, Failure> {
        let mut compared = Compared::fetch(client, sides, weights, Naming::Labels)?;
        if is_for_scripts && compared.by_name.iter().any(|row| may_be_label(&row.name)) {
            compared.by_name = Compared::fetch(client, sides, weights, Naming::Names)?.by_name;
        }
        compared.changes.join_by_function(client, [&compared.left, &compared.right], weights, conditions)?;
        Ok(compared)
    }

    fn measure(&self) -> Measure {
        self.right.measure()
    }
}

pub(crate) fn run(client: &Client, args: &Diff, color: ColorChoice) -> Result<Exit, Failure> {
    let form = args.form();
    if args.work != WorkOptions::default() && client.files.is_empty() {
        return Err(Failure::usage(
            "--requests is for two files, like --same-work and --rates: give it to `push` or `record` for profiles in a server",
        ));
    }
    let (wanted_left, mut wanted_right) = args.sides()?;
    // If only one side has a profile type, it applies to both.
    wanted_right.type_word = wanted_right.type_word.or_else(|| wanted_left.type_word.clone());
    let (left, right) = args.ranges(times::now_nanos())?;
    let left = left.back_by(wanted_left.back);
    let right = right.back_by(wanted_right.back);
    if (&wanted_left.labels, left) == (&wanted_right.labels, right) {
        return Err(Failure::usage(
            "both sides are the same: name a second selector or file, or give --offset or --left-from",
        ));
    }
    let mut out = Output::open_painted(args.file.as_deref())?;
    let mut right = Selection::of(client, wanted_right, right).map_err(|e| e.at("right"))?;
    let file = client.files.get(&wanted_left.labels).map(|file| file.name.clone());
    let mut left = Selection { range: left, labels: wanted_left.labels.clone(), file, ..right.clone() };
    if wanted_left.type_word.is_some() {
        left = Selection::of(client, wanted_left, left.range).map_err(|e| e.at("left"))?;
    }
    if !left.profile_type.is_comparable_with(&right.profile_type) {
        return Err(Failure::usage(format!("{} cannot be compared with {}", left.profile_type, right.profile_type)));
    }
    let is_swapped = is_same_but_earlier(&right, &left);
    if is_swapped {
        std::mem::swap(&mut left, &mut right);
        note!("flamectl: the sides differ only in time, so the earlier one is the baseline");
    }
    let report = match explained::fetch(client, [&left, &right], args.limit, &args.fail_if) {
        // Such a server has no doubts either, so a condition could pass wrongly.
        Ok(report) if report.answer == ComparisonAnswer::default() => {
            return Err(Failure::new(Exit::Refused, OLDER_SERVER));
        }
        Ok(report) if report.change.is_none() => {
            Err(Failure::nothing("a side has no profiles before the end of its range"))
        }
        Err(failure) if !failure.is_answer() => return Err(failure),
        report => report,
    };
    // The requests for sums also report an empty side or an invalid query.
    let needs_sums = report.is_err()
        || matches!(form, Form::Sums | Form::Json)
        || args.fail_if.iter().any(GateCondition::compares_sums);
    let weights = if form == Form::Sums || report.is_err() { Weights::Sums } else { Weights::Equal };
    let compared = if needs_sums {
        // Sums include the end of their range, and a profile at that time belongs to the side that starts there.
        let is_adjacent = left.range.until_ms == right.range.from_ms && left.range.from_ms < left.range.until_ms;
        let range = MillisRange { until_ms: left.range.until_ms - i64::from(is_adjacent), ..left.range };
        let sides = [&Selection { range, ..left.clone() }, &right];
        let mut compared = Compared::for_conditions(client, sides, weights, &args.fail_if, form == Form::Json)?;
        compared.left.range = left.range;
        compared
    } else {
        Compared { left, right, changes: Changes::default(), by_name: Vec::new() }
    };
    let verdicts = verdict::collect(&args.fail_if, &compared.changes, report.as_ref(), compared.measure())?;
    let has_sums = weights == Weights::Sums || !report.as_ref().is_ok_and(|report| report.has_means);
    match &report {
        Ok(report) if has_sums && report.warnings.contains(&Warning::UnequalSides) && !report.is_of_runs() => {
            args.warn_of_unequal_sums()
        }
        Err(failure) if matches!(form, Form::Table | Form::Json) => {
            note!("flamectl: the server does not explain this comparison, so the values are plain sums: {failure}");
        }
        _ => {}
    }
    if let (Form::Sums, Ok(report)) = (form, &report) {
        query::note_marks(&compared.right, (report.left.marks | report.right.marks).of_sums());
    }
    if let (Form::Sums | Form::Json, Ok(report)) = (form, &report) {
        for doubt in report.doubts.iter().filter(|doubt| doubt.lacks_profiles) {
            note!("flamectl: warning: {}", plain(&doubt.reason));
        }
    }
    let paint = if args.file.is_some() { Paint::OFF } else { Paint::for_stdout(color) };
    match (form, &report) {
        (Form::Json, report) => {
            let object = json::object(&compared, report.as_ref().ok(), &verdicts, is_swapped)?;
            write_json(&mut out, &client.marked(object))?;
        }
        (Form::Table, Ok(report)) => {
            table::write(&mut out, [&compared.left, &compared.right], report, args.limit, paint)?
        }
        (Form::Markdown, Ok(report)) => markdown::write(&mut out, &compared.right, report, &verdicts)?,
        (Form::Markdown, Err(failure)) => {
            return Err(Failure::new(failure.exit, format!("-o markdown needs /api/v1/compare: {failure}")));
        }
        (Form::Table | Form::Sums, _) => sums::write(&mut out, &compared, args.limit, paint)?,
    }
    if matches!(form, Form::Table | Form::Sums) {
        verdict::write(&mut out, &verdicts, paint)?;
    }
    if form != Form::Json {
        client.write_mark(&mut out)?;
    }
    out.finish()?;
    // The log of a job must say why it has failed, wherever the output goes.
    let shows_verdicts = io::stdout().is_terminal() && matches!(form, Form::Table | Form::Sums);
    if args.file.is_some() || (!shows_verdicts && verdicts.iter().any(verdict::holds)) {
        // A closed standard error must not change the exit code.
        let _ = verdict::write(&mut io::stderr(), &verdicts, Paint::OFF);
    }
    let exit = verdict::exit(&verdicts)?;
    if exit == Exit::Done && client.completeness().lacks(&Missing::Stacks) && !args.fail_if.is_empty() {
        return Err(Failure::new(Exit::Partial, "the conditions cannot be judged, because the stacks are truncated"));
    }
    Ok(exit)
}

fn is_same_but_earlier(side: &Selection, other: &Selection) -> bool {
    let selectors = Selector::parse(&side.labels).ok().zip(Selector::parse(&other.labels).ok());
    side.range.from_ms < other.range.from_ms
        && side.range.until_ms < other.range.until_ms
        && selectors.is_some_and(|(own, others)| own.has_conditions_of(&others))
}

impl TakesFiles for Diff {
    fn subject(&self) -> Subject<'_> {
        let of_sides = [&self.left_from, &self.left_until, &self.right_from, &self.right_until];
        Subject {
            arguments: [&self.left].into_iter().chain(&self.right).map(String::as_str).collect(),
            profile_type: self.profile_type.as_deref(),
            options: &self.file_options,
            has_times: self.range.is_given() || self.offset.is_some() || of_sides.iter().any(|time| time.is_some()),
        }
    }

    fn work(&self) -> WorkOptions {
        self.work
    }

    fn select(&mut self, loaded: &[Loaded]) {
        let (before, after) = (&loaded[0], &loaded[loaded.len() - 1]);
        self.left.clone_from(&before.selector);
        self.right = Some(after.selector.clone());
        self.profile_type.clone_from(&after.profile_type);
        self.range = after.range_args();
        let RangeArgs { from, until } = before.range_args();
        self.left_from = Some(from);
        self.left_until = Some(until);
    }
}

impl Diff {
    fn form(&self) -> Form {
        self.output.unwrap_or_else(|| Form::of_file(self.file.as_deref()))
    }

    /// Names the conditions and the output that compare sums of sides that were not profiled equally long.
    fn warn_of_unequal_sums(&self) {
        const WHY: &str = "compares sums, but the sides differ in instances or profiled time";
        for condition in self.fail_if.iter().filter(|c| c.compares_sums() && c.unit != LimitUnit::Points) {
            note!(
                "flamectl: warning: '{condition}' {WHY}: that suits a benchmark with a fixed amount of work; for a service, \
                 use 'regression>5%', 'cost>5%' or shares (pp)"
            );
        }
        if self.output == Some(Form::Sums) {
            note!("flamectl: warning: -o sums {WHY}");
        }
    }

    /// Parses the selectors of both sides.
    fn sides(&self) -> Result<(Wanted, Wanted), Failure> {
        let read = |text: &str| selector::read(Some(text), self.profile_type.as_deref());
        match (sides(&self.left).as_slice(), &self.right) {
            ([left, right], None) if left.is_empty() || right.is_empty() => {
                Err(Failure::usage("a comparison needs a selection on both sides of \"vs\""))
            }
            ([left, right], None) => Ok((read(left)?, read(right)?)),
            ([_, _, ..], _) => Err(Failure::usage("there are more than two selections")),
            (_, Some(right)) => Ok((read(&self.left)?, read(right)?)),
            (_, None) => read(&self.left).map(|both| (both.clone(), both)),
        }
    }

    /// Parses the time ranges of both sides.
    fn ranges(&self, now_nanos: i64) -> Result<(MillisRange, MillisRange), Failure> {
        let pick = |own: &Option<String>, option: &'static str, shared: &str, shared_option: &'static str| match own {
            Some(text) => (option, text.clone()),
            None => (shared_option, shared.to_owned()),
        };
        let read = |from: (&str, String), until: (&str, String)| {
            times::parse_range((from.0, &from.1), (until.0, &until.1), now_nanos)
        };
        let RangeArgs { from, until } = &self.range;
        let right = read(
            pick(&self.right_from, "--right-from", from, "--from"),
            pick(&self.right_until, "--right-until", until, "--until"),
        )?;
        let left = match self.offset {
            Some(offset) => right.back_by(offset),
            None => read(
                pick(&self.left_from, "--left-from", from, "--from"),
                pick(&self.left_until, "--left-until", until, "--until"),
            )?,
        };
        Ok((left, right))
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use clap::Parser;
    use flamestore_compare::{Comparer, Setting, Side};
    use flamestore_flamegraph::FunctionTable;
    use flamestore_model::QuantityKind;
    use flamestore_report::{Amount, Report, SideSummary};

    use super::*;
    use crate::answer::tests::{functions, tree};
    use crate::cli::{Cli, Command};

    const NOW: i64 = 1_795_000_000_000_000_000;

    /// Sample data for the golden files.
    pub(crate) fn compared() -> Compared {
        let left = functions();
        let mut right = functions();
        right.table = FunctionTable::of(&tree(&[
            "main.main;main.work;encoding/json.(*Decoder).Decode 900000000",
            "main.main;main.work 150000000",
            "main.main;main.recurse;main.recurse 90000000",
            "main.main;main.fresh 20000000",
            "runtime.gcBgMarkWorker;a<b>&\"c\" 100000000",
        ]));
        right.selection.range = MillisRange { from_ms: 1_795_010_000_000, until_ms: 1_795_013_600_000 };
        Compared::of(left, right)
    }

    /// A report in which a function is slower, and another one was renamed. Each side has one core for 100 s.
    pub(crate) fn report() -> Report {
        let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
        for (side, price, name) in [(Side::Left, 10, "shop.Old"), (Side::Right, 20, "shop.New")] {
            let seconds = [
                ("main;shop.Price;malloc", price),
                ("main;shop.Price;copy", price),
                (&format!("main;{name}"), 10),
                ("main;shop.Serve;malloc", 70),
            ];
            let lines = seconds.map(|(stack, seconds)| format!("{stack} {seconds}000000000"));
            comparer.add_slice(side, &tree(&lines.each_ref().map(String::as_str)), 100.0);
        }
        let setting =
            Setting { profiled: [100.0; 2], instances: [1.0; 2], unit_seconds: Some(1e-9), ..Setting::default() };
        let comparison = comparer.finish(setting);
        let side = |Amount { sum, cost, .. }| SideSummary {
            sum,
            value: cost,
            cost,
            instances: 1.0,
            coverage: 1.0,
            time: None,
            run_seconds: None,
            estimated: false,
            sparse: false,
            marks: Default::default(),
        };
        let (rows, matched) = comparison.rows(None, 100);
        let mut report = Report {
            profile_type: functions().selection.profile_type.to_string(),
            unit: "nanoseconds".to_owned(),
            quantity: QuantityKind::Rate,
            left: side(comparison.whole().left),
            right: side(comparison.whole().right),
            requests: None,
            change: comparison.change,
            total_change: comparison.change,
            noise: comparison.noise,
            total_noise: Some(comparison.total_noise),
            common: comparison.common,
            concurrent: false,
            verdict: comparison.verdict(),
            warnings: Vec::new(),
            functions: comparison.functions(),
            matched,
            rows,
            breakdown: comparison.breakdown(100),
            benchmark_advice: None,
            iterations: Vec::new(),
            doubts: Vec::new(),
            conditions: Vec::new(),
            answer: Default::default(),
            swapped: false,
            are_endpoints: false,
            graph: None,
            has_means: false,
            evidence: None,
        };
        flamestore_verdict::complete(&mut report, &Default::default());
        report
    }

    fn ranges(words: &[&str]) -> Result<(MillisRange, MillisRange), Failure> {
        let words = ["flamectl", "diff", "a"].iter().chain(words);
        match Cli::try_parse_from(words).unwrap().command {
            Command::Diff(args) => args.ranges(NOW),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn both_sides_may_stand_in_one_text() {
        let labels =
            |words: &[&str]| match Cli::try_parse_from([&["flamectl", "diff"][..], words].concat()).unwrap().command {
                Command::Diff(args) => args.sides().map(|(left, right)| [left.labels, right.labels]),
                other => panic!("{other:?}"),
            };
        let both = [r#"{service_name="a"}"#, r#"{pod="b"}"#].map(str::to_owned);
        assert_eq!(labels(&[r#"a vs {pod="b"}"#]), Ok(both.clone()));
        assert_eq!(labels(&["a", r#"{pod="b"}"#]), Ok(both));
        for wrong in [&["a vs "][..], &["a vs b vs c"], &["a vs b", "c"]] {
            assert_eq!(labels(wrong).unwrap_err().exit, Exit::Usage, "{wrong:?}");
        }
    }

    #[test]
    fn an_offset_moves_the_baseline_and_own_times_replace_the_shared_ones() {
        let (left, right) = ranges(&["--offset", "7d"]).unwrap();
        assert_eq!(right.until_ms, NOW / 1_000_000);
        assert_eq!(left.until_ms, right.until_ms - 7 * 86_400_000);
        assert_eq!(left.seconds(), right.seconds());
        let (left, right) = ranges(&["--left-from", "now-2h", "--left-until", "now-1h"]).unwrap();
        assert_eq!(left.until_ms, right.from_ms);
        assert!(
            ranges(&["--right-until", "now-2h"]).unwrap_err().message.contains("--from now-1h is after --right-until")
        );
    }
}
