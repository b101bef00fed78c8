//! `flamectl blocks verify`: reads blocks and summaries completely and reports damage.

mod summaries;

use std::io::Write;

use clap::Args;
use flamestore_block::read::BlockDamage;
use flamestore_model::measure::Measure;
use flamestore_model::{Kind, TenantId};
use indicatif::ProgressBar;
use serde_json::json;

use crate::blocks::find::{self, FilterArgs, Found};
use crate::blocks::list::{Form, signed};
use crate::blocks::store::{Store, told};
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::progress;
use crate::series::write_json;

/// Read blocks and summaries completely and report all damage.
///
/// Checks all checksums and footers, and that the tables of a block, its meta.json and the index are consistent. Reports
/// each damaged object, with the byte range if it is known. Exits with 8 if an object is damaged, and with 4 if an object
/// could not be read.
#[derive(Debug, Args)]
pub(crate) struct Verify {
    /// Ids of blocks. Default: all live blocks, the summaries and the indexes.
    #[arg(value_name = "ULID")]
    blocks: Vec<String>,

    #[command(flatten)]
    filter: FilterArgs,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,
}

/// The output and the problems found so far.
struct Report {
    out: Output,
    form: Form,
    bar: ProgressBar,
    damages: Vec<BlockDamage>,
    summaries: usize,
    /// Objects that could not be read, with the reason.
    unchecked: Vec<(String, String)>,
}

impl Report {
    fn damage(&mut self, damage: BlockDamage) -> Result<(), Failure> {
        let place = match &damage.bytes {
            Some(bytes) => format!("{} bytes {} to {}", damage.object, bytes.start, bytes.end),
            None => damage.object.clone(),
        };
        let line = format!("{place}: {}", damage.what);
        self.damages.push(damage);
        self.say(&line)
    }

    fn unchecked(&mut self, object: String, why: String) -> Result<(), Failure> {
        let line = format!("{object}: cannot be checked: {why}");
        self.unchecked.push((object, why));
        self.say(&line)
    }

    /// Prints a line above the progress bar.
    fn say(&mut self, line: &str) -> Result<(), Failure> {
        if self.form == Form::Table {
            let bar = &self.bar;
            let out = &mut self.out;
            bar.suspend(|| writeln!(out, "{line}").and_then(|()| out.flush()))?;
        }
        Ok(())
    }
}

pub(crate) fn run(store: &Store, args: &Verify) -> Result<Exit, Failure> {
    let out = Output::open(None)?;
    let damages = Vec::new();
    let unchecked = Vec::new();
    let mut report = Report { out, form: args.output, bar: ProgressBar::hidden(), damages, summaries: 0, unchecked };
    let found = match args.blocks.as_slice() {
        [] => {
            let filter = args.filter.read()?;
            let mut found = Vec::new();
            for tenant in store.tenants()? {
                indexed(store, &tenant, &mut report)?;
                let mut damages = Vec::new();
                match store.try_wait(summaries::verify(store, &tenant, filter.range(), &mut damages)) {
                    Ok(count) => report.summaries += count,
                    Err(fault) => report.unchecked(format!("{tenant}/summaries"), told(&fault))?,
                }
                damages.into_iter().try_for_each(|damage| report.damage(damage))?;
                match find::counting_of(store, &tenant, &filter) {
                    Ok(blocks) => found.extend(blocks),
                    Err(failure) => report.unchecked(format!("{tenant}/blocks"), failure.message)?,
                }
            }
            found
        }
        ids => find::named(store, &find::ids(ids)?)?,
    };
    report.bar = progress::bytes(found.iter().map(|f| f.meta.stats.bytes).sum());
    let mut damaged = 0;
    for found in &found {
        let known = report.damages.len();
        one(store, found, &mut report)?;
        damaged += usize::from(report.damages.len() > known);
    }
    report.bar.finish_and_clear();
    finish(report, &found, damaged)
}

fn finish(mut report: Report, found: &[Found], damaged: usize) -> Result<Exit, Failure> {
    let bytes: u64 = found.iter().map(|f| f.meta.stats.bytes).sum();
    match report.form {
        Form::Json => {
            let damages = report.damages.iter().map(|d| {
                json!({ "object": d.object, "what": d.what,
                        "fromByte": d.bytes.as_ref().map(|b| b.start), "toByte": d.bytes.as_ref().map(|b| b.end) })
            });
            let unchecked = report.unchecked.iter().map(|(object, why)| json!({ "object": object, "why": why }));
            let page = json!({ "blocks": found.len(), "bytes": bytes, "damagedBlocks": damaged, "summaries": report.summaries,
                               "damages": damages.collect::<Vec<_>>(), "unchecked": unchecked.collect::<Vec<_>>() });
            write_json(&mut report.out, &page)?;
        }
        Form::Table => {
            let blocks = found.len();
            let bytes = Measure::BYTES.show(signed(bytes));
            let places = report.damages.len();
            let unchecked = report.unchecked.len();
            let summaries =
                if report.summaries > 0 { format!(", and {} summaries", report.summaries) } else { String::new() };
            write!(report.out, "{blocks} blocks, {bytes}{summaries}: ")?;
            match (places, unchecked) {
                (0, 0) => writeln!(report.out, "all is what was written")?,
                (_, 0) if damaged == 0 => writeln!(report.out, "summaries or indexes are damaged, in {places} places")?,
                (_, 0) => writeln!(report.out, "{damaged} damaged, in {places} places")?,
                _ => writeln!(report.out, "{damaged} damaged, in {places} places; {unchecked} could not be checked")?,
            }
        }
    }
    let exit = match (report.damages.is_empty(), report.unchecked.is_empty()) {
        (false, _) => Exit::Damaged,
        (true, false) => Exit::Unreachable,
        (true, true) => Exit::Done,
    };
    report.out.finish()?;
    Ok(exit)
}

/// Checks the index, and that its blocks exist and can be read.
fn indexed(store: &Store, tenant: &TenantId, report: &mut Report) -> Result<(), Failure> {
    let folder = format!("{tenant}/index");
    let damage = |object: String, what: String| BlockDamage { object, bytes: None, what };
    let latest = match store.try_wait(store.index(tenant).latest()) {
        Ok(latest) => latest,
        Err(fault) => return report.unchecked(folder, told(&fault)),
    };
    let listed = match latest.snapshot {
        Ok(snapshot) => snapshot.blocks,
        Err(fault) => {
            report.damage(damage(folder, told(&fault)))?;
            Vec::new()
        }
    };
    let view = match store.try_wait(store.index(tenant).view(find::MAX_PARALLEL_METAS)) {
        Ok(view) => view,
        Err(fault) => return report.unchecked(format!("{tenant}/blocks"), told(&fault)),
    };
    for (ulid, fault) in &view.unreadable {
        report.damage(damage(format!("{tenant}/blocks/{ulid}/meta.json"), told(fault)))?;
    }
    let counted = |ulid| view.live.iter().any(|m| m.ulid == ulid) || view.snapshot.is_dead(ulid);
    for meta in listed.iter().filter(|meta| !counted(meta.ulid)) {
        report.damage(damage(meta.key(""), "the index lists it, and it is gone".into()))?;
    }
    Ok(())
}

fn one(store: &Store, found: &Found, report: &mut Report) -> Result<(), Failure> {
    let tenant = &found.tenant;
    let mut meta = found.meta.clone();
    let folder = meta.key("");
    let key = meta.key("meta.json");
    let mut damages = Vec::new();
    match store.try_wait(find::now(store, tenant, meta.ulid)) {
        Ok(Some(there)) if there == meta || there.without_trees() == meta => meta = there,
        Ok(Some(_)) => damages.push(BlockDamage {
            object: key.clone(),
            bytes: None,
            what: "it is not what the index says of the block".into(),
        }),
        Ok(None) => {}
        Err(fault) if fault.kind == Kind::Corrupt => {
            damages.push(BlockDamage { object: key.clone(), bytes: None, what: told(&fault) });
        }
        Err(fault) => report.unchecked(key, told(&fault))?,
    }
    report.bar.set_message(meta.ulid.to_string());
    let block = store.open(tenant, meta.clone())?;
    let bar = report.bar.clone();
    let verified = store.try_wait(block.verify(&mut damages, &|bytes| bar.inc(bytes)));
    if !damages.is_empty() && matches!(store.try_wait(find::now(store, tenant, meta.ulid)), Ok(None)) {
        // Compaction or retention deleted the block in the meantime.
        return report.say(&format!("{folder}: was deleted while it was read"));
    }
    for damage in damages {
        report.damage(damage)?;
    }
    match verified {
        Ok(()) => Ok(()),
        Err(fault) => report.unchecked(folder, told(&fault)),
    }
}
