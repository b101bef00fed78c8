//! Adds up the functions of the rules of advice in summaries.
//!
//! Only the functions of a few libraries can have a rule, and services share them. So the rule of each id is decided once,
//! and few names are read.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_contract::{CodeDecoder, TotalDecoder};
use flamestore_flamegraph::summary::{CodeAmount, FunctionTotal};
use flamestore_model::Fault;
use flamestore_plan::{Interrupt, add_fetched};
use foldhash::{HashMap, HashSet};
use futures::future::join_all;

use super::batches::{Batch, PARALLEL_READS};
use super::table::{Table, wrong_id};
use crate::advice::{has_rules, rule_of};

/// Above this number of functions, their rules are forgotten and decided again.
const MAX_KNOWN_FUNCTIONS: usize = 200_000;

struct WasteSum {
    table: Table,
    /// The rule of each function id whose names were read.
    rules: HashMap<u64, Option<&'static str>>,
    /// The functions of the current batch that wait for their names.
    unknown: Vec<FunctionTotal>,
}

pub(super) async fn add_waste(table: Table, batches: Vec<Arc<Batch>>) -> Result<Table, Interrupt> {
    let read =
        |batch: Arc<Batch>| async move { (batch.piece.files.function_totals(batch.to_read(), has_rules).await, batch) };
    let mut sum = WasteSum { table, rules: HashMap::default(), unknown: Vec::new() };
    // A fetch that is not polled could hold the permits of the bucket that a read of names waits for.
    for some in batches.chunks(PARALLEL_READS) {
        for (decode, batch) in join_all(some.iter().cloned().map(read)).await {
            sum = sum.add_batch(batch, decode).await?;
        }
    }
    Ok(sum.table)
}

impl WasteSum {
    async fn add_batch(mut self, batch: Arc<Batch>, totals: Result<TotalDecoder, Fault>) -> Result<Self, Interrupt> {
        if self.rules.len() > MAX_KNOWN_FUNCTIONS {
            self.rules.clear();
        }
        let window = batch.piece.window;
        let add = move |decode: TotalDecoder| self.add(&batch, decode()?).map(|()| (self, batch));
        let (mut sum, batch) = add_fetched(window, totals, add).await?;
        if sum.unknown.is_empty() {
            return Ok(sum);
        }
        let mut ids = HashSet::default();
        let rows = Vec::from_iter(sum.unknown.iter().filter(|it| ids.insert(it.id)).map(|it| it.row));
        let names = batch.names(&rows).await;
        add_fetched(window, names, move |names| sum.add_unknown(&batch, names).map(|()| sum)).await
    }

    /// Adds the functions whose rule is known, and keeps the others.
    fn add(&mut self, batch: &Batch, functions: Vec<FunctionTotal>) -> Result<(), Fault> {
        let mut functions = functions.into_iter().peekable();
        for stored in &batch.sections {
            let mut amounts = BTreeMap::<&str, CodeAmount>::new();
            while let Some(function) = functions.next_if(|it| it.row < stored.section.functions.end) {
                match self.rules.get(&function.id) {
                    Some(Some(rule)) => {
                        let sum = amounts.entry(rule).or_default();
                        sum.own += function.amount.own;
                        sum.total += function.amount.total;
                    }
                    Some(None) => {}
                    None => self.unknown.push(function),
                }
            }
            for (rule, amount) in amounts {
                self.table.add_waste(rule, amount, stored.part(), stored.scales)?;
            }
        }
        Ok(())
    }

    fn add_unknown(&mut self, batch: &Batch, names: CodeDecoder) -> Result<(), Fault> {
        names(&mut |_, rows| {
            self.rules.extend(rows.iter().map(|row| (row.id(), rule_of(row.function, row.library, row.file))));
            Ok(())
        })?;
        let functions = std::mem::take(&mut self.unknown);
        self.add(batch, functions)?;
        match self.unknown.first() {
            Some(function) => Err(wrong_id(batch.section_of(function.row).part())),
            None => Ok(()),
        }
    }
}
