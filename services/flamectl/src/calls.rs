//! `flamectl calls`: lists the callers and the callees of a function.

use std::cmp::Reverse;
use std::io::Write;

use clap::Args;
use flamestore_model::frame::function_of;
use flamestore_model::measure::percent;
use flamestore_proto::querier::v1::SandwichNode;

use crate::client::Client;
use crate::columns::{self, plain};
use crate::failure::{Exit, Failure};
use crate::function_args::FunctionArgs;
use crate::local::{Loaded, Subject, TakesFiles};
use crate::merged::{Naming, Selection};
use crate::output::Output;
use crate::query;
use crate::sample_filter::SampleFilter;

/// List the direct callers and callees of a function.
///
/// Shares are those of the function. A recursive stack counts once for each call. Needs a Flamestore server.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  flamectl calls checkout json.Marshal")]
pub(crate) struct Calls {
    #[command(flatten)]
    subject: FunctionArgs,

    #[command(flatten)]
    samples: SampleFilter,

    /// Show the sums of the profiles instead of rates and gauges.
    #[arg(long)]
    sums: bool,
}

impl TakesFiles for Calls {
    fn subject(&self) -> Subject<'_> {
        self.subject.subject()
    }

    fn select(&mut self, loaded: &[Loaded]) {
        self.subject.select(loaded);
    }
}

pub(crate) fn run(client: &Client, args: &Calls) -> Result<Exit, Failure> {
    let (wanted, range) = args.subject.read()?;
    let selection = Selection { samples: args.samples.clone(), ..Selection::of(client, wanted, range)? };
    let wanted = selection.weights(args.sums);
    let functions = query::functions(client, &selection, wanted, Naming::Labels)?.with_summary(client)?;
    let function = function_of(&functions.whole_name(&args.subject.function)?).into_owned();
    let values = functions.values();
    let weights = if functions.quantity.is_some() { wanted } else { wanted.unweighted() };
    let sandwich = selection.sandwich(client, &function, weights)?;

    let mut out = Output::open(None)?;
    writeln!(out, "{}{}", selection.heading(), values.summary())?;
    let [total, own] = [sandwich.total, sandwich.self_].map(|value| values.show(value));
    writeln!(out, "{}: {total} with callees, {own} self", plain(&function))?;
    if sandwich.callers.as_ref().is_some_and(|callers| callers.total > sandwich.total) {
        writeln!(
            out,
            "It is recursive, and these tables count a stack once for each call. So they can exceed its total."
        )?;
    }
    for (title, half) in [("CALLER", sandwich.callers), ("CALLEE", sandwich.callees)] {
        let SandwichNode { total, mut children, .. } = half.unwrap_or_default();
        children.sort_by_key(|node| (node.truncated, Reverse(node.total)));
        let show = values.column(children.iter().map(|node| node.total));
        let row = |node: &SandwichNode| {
            let name = sandwich.names.get(node.name_index as usize).cloned().unwrap_or_default();
            [show(node.total), format!("{:.1}%", percent(node.total, total)), name]
        };
        writeln!(out)?;
        columns::write(&mut out, ["TOTAL", "SHARE", title], &children.iter().map(row).collect::<Vec<_>>())?;
    }
    out.finish()?;
    Ok(Exit::Done)
}
