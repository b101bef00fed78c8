//! Explains the difference between two files of the same work, for a command that has measured their cost itself.

use std::io::{self, Write};

use flamestore_report::Report;
use flamestore_report::condition::GateCondition;
use flamestore_report::gate::ConditionResult;
use serde_json::Value;

use super::{Compared, explained, json, markdown, table, verdict};
use crate::failure::Failure;
use crate::local::{self, Layout, Loaded, PrivateServer, WorkOptions};
use crate::merged::{Selection, Weights};
use crate::paint::Paint;
use crate::push::FileOptions;
use crate::{links, selector};

pub(crate) struct SameWork {
    pub(crate) sides: [Selection; 2],
    pub(crate) report: Report,
    pub(crate) verdicts: Vec<ConditionResult>,
    compared: Compared,
}

/// Loads two files into `server`, and compares them as amounts, whatever their frames say. With `is_measured`, the
/// difference of their totals is a proven change of the code.
pub(crate) fn of_same_work(
    server: &PrivateServer,
    files: [&str; 2],
    is_measured: bool,
    conditions: &[GateCondition],
    limit: usize,
) -> Result<SameWork, Failure> {
    let loaded =
        local::load(server, &files, Layout::Sides, None, &FileOptions::default(), WorkOptions::same_work(is_measured))?;
    let mut client = server.client()?;
    client.files.extend(loaded.iter().map(|one| (one.selector.clone(), one.clone())));
    let select = |one: &Loaded| {
        Selection::of(&client, selector::read(Some(&one.selector), one.profile_type.as_deref())?, one.range)
    };
    let sides = [select(&loaded[0])?, select(&loaded[1])?];
    let report = explained::fetch(&client, sides.each_ref(), limit, conditions)?;
    let compared = Compared::for_conditions(&client, sides.each_ref(), Weights::Equal, conditions, true)?;
    let verdicts = verdict::collect(conditions, &compared.changes, Ok(&report), compared.measure())?;
    Ok(SameWork { sides, report, verdicts, compared })
}

impl SameWork {
    /// Writes only the functions, without the total and the conditions.
    pub(crate) fn write_table(&self, out: &mut dyn Write, limit: usize, paint: Paint) -> io::Result<()> {
        table::write_functions(out, &self.sides[1], &self.report, limit, paint)
    }

    /// Writes only the functions, without the total and the conditions.
    pub(crate) fn write_markdown(&self, out: &mut dyn Write) -> io::Result<()> {
        markdown::write_functions(out, &self.sides[1], &self.report)
    }

    pub(crate) fn json(&self, verdicts: &[ConditionResult]) -> io::Result<Value> {
        json::object(&self.compared, Some(&self.report), verdicts, false)
    }

    /// Returns the address of the page of `flamectl open`.
    pub(crate) fn link(&self, server: &PrivateServer, names: [&str; 2]) -> String {
        let side = |side: &Selection| (links::query(&side.labels, Some(&side.type_id())), side.range);
        links::to_comparison(&server.url, names, self.sides.each_ref().map(side))
    }
}
