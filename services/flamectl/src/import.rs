//! `flamectl import pyroscope`: copies the profiles in a bucket of Pyroscope to a server.
//!
//! It keeps no state. Before it reads the profiles of a service, it asks the server which ones that has. So copies in the
//! bucket, an earlier run and live pushes need no mechanisms of their own.

mod copy;
mod counts;
mod kept;
mod plan;
mod source;
mod stored;
mod target;
mod unread;

use std::collections::{BTreeMap, HashSet};
use std::io::{self, Write};
use std::time::Duration;

use clap::{Args, Subcommand};
use flamestore_import::{Listing, ObjectParts, Source, SourceObject, UnreadReason};
use flamestore_model::{Fault, FaultId, Kind, TenantId, TimeRange};
use indicatif::ProgressBar;

use crate::blocks::storage::StorageArgs;
use crate::blocks::store::{of_fault, told};
use crate::cli::Connection;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::{columns, progress, times};
use counts::Counts;
use kept::KeptContents;
use plan::{Plan, Selection};
use target::Target;

/// A running Pyroscope replaces objects by newer ones, which the next listing finds.
const MAX_LISTINGS: usize = 10;

/// Import the stored profiles of another server.
#[derive(Debug, Args)]
pub(crate) struct Import {
    #[command(subcommand)]
    command: ImportCommand,
}

#[derive(Debug, Subcommand)]
enum ImportCommand {
    Pyroscope(Pyroscope),
}

/// Import the profiles in a bucket of Pyroscope, from both of its storages.
///
/// Only reads the bucket, and needs the role admin on the server. Profiles that the server has are left out, so an import
/// can be repeated or continued. Damaged objects are skipped and listed. Large files pass through TMPDIR.
#[derive(Debug, Args)]
struct Pyroscope {
    /// s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, azure://CONTAINER/PREFIX or a directory. The storage flags give the endpoint and
    /// the credentials. Default: the bucket of --config.file.
    #[arg(value_name = "SOURCE")]
    source: Option<String>,

    /// List the tenants with their ranges, profiles and bytes, and import nothing. It counts whole objects, even if only a part
    /// of one is selected.
    #[arg(long)]
    dry_run: bool,

    /// Only this tenant of Pyroscope. With =NEW or --tenant, it gets another name. Can be repeated.
    #[arg(long = "source-tenant", value_name = "NAME[=NEW]")]
    tenants: Vec<String>,

    /// Only this service. Can be repeated.
    #[arg(long = "service", value_name = "NAME")]
    services: Vec<String>,

    /// Only profiles at or after this time: `now-30d`, 2026-02-28T10:00:00Z, or seconds or milliseconds since the epoch.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    from: Option<String>,

    /// Only profiles before this time.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    until: Option<String>,

    /// A label such as k8s.pod.name, whose dots Pyroscope has stored as underscores. Those that the server has received in
    /// the last hour are found without this. Can be repeated.
    #[arg(long = "dotted-label", value_name = "NAME")]
    dotted_labels: Vec<String>,

    /// The address for queries, if --url is that of the distributors.
    #[arg(long, value_name = "URL")]
    query_url: Option<String>,

    /// Time for retries of a request if the server is busy or away.
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = times::parse_duration)]
    retry_for: Duration,

    #[command(flatten)]
    storage: StorageArgs,
}

/// An object that was not read, or only in part.
struct Damage {
    key: String,
    range: Option<TimeRange>,
    fault: Fault,
}

struct Importer<'a> {
    source: &'a dyn Source,
    connection: &'a Connection,
    args: &'a Pyroscope,
    selection: Selection<'a>,
    /// By the tenant in the bucket.
    targets: BTreeMap<String, Target>,
    counts: Counts,
    kept: KeptContents,
    damage: Vec<Damage>,
    /// The messages about what is not read. Each listing finds most of them again.
    said: HashSet<String>,
}

pub(crate) fn run(
    connection: &Connection,
    Import { command: ImportCommand::Pyroscope(args) }: &Import,
) -> Result<Exit, Failure> {
    let is_own = |name: &&String| name.starts_with("__") || name.replace('.', "_") == "service_name";
    if let Some(name) = args.dotted_labels.iter().find(is_own) {
        return Err(Failure::usage(format!(
            "--dotted-label: {name} cannot be renamed, because the server needs that label"
        )));
    }
    let source = source::open(args.source.as_deref(), &args.storage)?;
    let selection = Selection::of(args)?;
    let (targets, counts, kept, damage, said) = Default::default();
    let mut importer = Importer { source: &source, connection, args, selection, targets, counts, kept, damage, said };
    let mut seen = HashSet::new();
    let plan = importer.plan(&mut seen)?;
    if plan.objects.is_empty() && importer.damage.is_empty() {
        return Err(Failure::nothing(match plan.listed == 0 {
            true => {
                "the source has no objects of Pyroscope: name the folder that has TENANT/phlaredb, TENANT/local, v2/shared, or segments and blocks"
            }
            false => "no profiles match the selection",
        }));
    }
    for tenant in importer.selection.tenants.keys().filter(|tenant| !plan.tenants.contains_key(**tenant)) {
        note!("flamectl: warning: no profiles of the tenant {tenant} match the selection");
    }
    print(|out| plan.write(out, |tenant| importer.target_name(tenant)))?;
    let connected = importer.connect(&plan);
    let ended = match connected {
        Err(failure) if args.dry_run && failure.exit == Exit::Unreachable => {
            note!("flamectl: the retention is not checked: {failure}");
            Ok(())
        }
        connected if args.dry_run => connected,
        connected => {
            connected?;
            let ended = importer.import(plan, &mut seen);
            print(|out| writeln!(out, "{}", importer.counts))?;
            importer.counts.warning().iter().for_each(|warning| note!("flamectl: warning: {warning}"));
            ended
        }
    };
    for Damage { key, range, fault } in &importer.damage {
        let range = range.map_or("time unknown".into(), plan::shown);
        print(|out| writeln!(out, "{}", columns::plain(&format!("damaged: {key} ({range}): {}", told(fault)))))?;
    }
    ended?;
    match importer.damage.is_empty() {
        false => Ok(Exit::Damaged),
        true if args.dry_run => Ok(Exit::Done),
        true => importer.counts.verdict().map(|()| Exit::Done),
    }
}

/// Other commands end with success if their output is closed. An import goes on, because its result is not its output.
fn print(write: impl FnOnce(&mut Output) -> io::Result<()>) -> Result<(), Failure> {
    let written = || {
        let mut out = Output::open(None)?;
        write(&mut out)?;
        out.finish()?;
        Ok(())
    };
    written().or_else(|failure: Failure| if failure.exit == Exit::Done { Ok(()) } else { Err(failure) })
}

impl Importer<'_> {
    /// Plans the objects that are not in `seen`, and says what it leaves out.
    fn plan(&mut self, seen: &mut HashSet<String>) -> Result<Plan, Failure> {
        let mut plan = Plan::default();
        let spinner = progress::waiting("listing the objects:");
        let Listing { objects, unread } = flamestore_import::find(self.source).map_err(|fault| of_fault(&fault))?;
        plan.unread.folders = unread;
        plan.unread.folders.retain(|folder| match &folder.reason {
            UnreadReason::DeletedTenant(tenant) => self.selection.has_tenant(tenant),
            _ => true,
        });
        for object in objects {
            plan.listed += 1;
            let is_wanted = object.tenant.as_ref().is_none_or(|tenant| self.selection.has_tenant(tenant));
            if seen.contains(&object.key) || !is_wanted {
                continue;
            }
            // An object that is still being uploaded may be complete at the next listing.
            let Some(parts) = self.selection.parts(self.source, &object).transpose() else {
                match object.is_marked_for_deletion(self.source).map_err(|fault| of_fault(&fault))? {
                    true => plan.unread.marked.add(&object.key),
                    false => plan.unread.incomplete.add(&object.key),
                }
                plan.absent.insert(object.key);
                continue;
            };
            let added = parts.and_then(|ObjectParts { datasets, unknown }| {
                unknown.iter().for_each(|it| plan.unread.unknown_kinds.entry(it.kind).or_default().add(&object.key));
                spinner.inc(datasets.iter().map(|dataset| dataset.bytes).sum());
                plan.add(&object, &datasets, self.args.dry_run.then_some(self.source))
            });
            added.or_else(|fault| self.note(&object, None, fault))?;
            seen.insert(object.key);
        }
        for message in plan.unread.messages().into_iter().filter(|message| self.said.insert(message.clone())) {
            spinner.suspend(|| note!("flamectl: {message}"));
        }
        plan.objects.sort_by_key(|planned| planned.from_nanos);
        Ok(plan)
    }

    /// Records damage. Other faults end the import.
    fn note(&mut self, object: &SourceObject, range: Option<TimeRange>, fault: Fault) -> Result<(), Failure> {
        if !matches!(fault.kind, Kind::Corrupt | Kind::NotFound) {
            return Err(of_fault(&fault));
        }
        self.damage.push(Damage { key: object.key.clone(), range, fault });
        Ok(())
    }

    fn target_name(&self, tenant: &str) -> String {
        self.selection.new_name(tenant).or(self.connection.tenant.as_deref()).unwrap_or(tenant).to_owned()
    }

    /// If the user has named no tenant of the server, the only imported one becomes its only one.
    fn target_of(&self, tenant: &str) -> Result<Target, Failure> {
        let is_named = self.selection.new_name(tenant).is_some() || self.connection.tenant.is_some();
        match Target::connect(self.connection, self.args, self.target_name(tenant)) {
            Err(failure) if !is_named && failure.message.contains(FaultId::SingleTenant.as_str()) => {
                note!("flamectl: the server has one tenant, so {} becomes anonymous", crate::columns::plain(tenant));
                Target::connect(self.connection, self.args, TenantId::anonymous().to_string())
            }
            connected => connected,
        }
    }

    /// Asks the server about each new tenant, and warns of its retention.
    fn connect(&mut self, plan: &Plan) -> Result<(), Failure> {
        for (tenant, sum) in &plan.tenants {
            if self.targets.contains_key(tenant) {
                continue;
            }
            let target = self.target_of(tenant)?;
            let is_merged = self.targets.values().any(|other| other.tenant == target.tenant);
            if is_merged && self.selection.new_name(tenant) != Some(&target.tenant) {
                return Err(Failure::usage(format!(
                    "several tenants would become the tenant {0}: select one with --source-tenant, enable multi-tenancy \
                     on the server, or merge them with --source-tenant NAME={0} for each",
                    target.tenant
                )));
            }
            if sum.range.from_nanos.max(self.selection.range.from_nanos) < target.oldest_nanos() {
                let tenant = &target.tenant;
                let time = times::shown(target.oldest_nanos() / 1_000_000);
                note!(
                    "flamectl: warning: the retention of {tenant} deletes profiles from before {time}, so these are left out: \
                     raise retention_period to keep them"
                );
            }
            self.targets.insert(tenant.clone(), target);
        }
        Ok(())
    }

    fn import(&mut self, mut plan: Plan, seen: &mut HashSet<String>) -> Result<(), Failure> {
        let bar = progress::with_remaining_time();
        let mut absent = HashSet::new();
        for _ in 0..MAX_LISTINGS {
            bar.inc_length(plan.objects.iter().map(|planned| planned.bytes).sum());
            let mut has_lost_objects = false;
            for planned in &plan.objects {
                self.kept.forget_before(planned.from_nanos);
                let end = bar.position() + planned.bytes;
                has_lost_objects |= !self.import_object(&planned.object, &bar)?;
                bar.set_position(end);
            }
            // A listing can miss the replacement of an object that was removed just after it.
            has_lost_objects |= !plan.absent.is_subset(&absent);
            if !has_lost_objects {
                return Ok(());
            }
            absent = plan.absent;
            plan = bar.suspend(|| self.plan(seen).and_then(|plan| self.connect(&plan).map(|()| plan)))?;
        }
        Err(Failure::new(
            Exit::Unreachable,
            "Pyroscope replaces its objects faster than they are read: run the import again",
        ))
    }

    /// Returns false if the object has been replaced.
    fn import_object(&mut self, object: &SourceObject, bar: &ProgressBar) -> Result<bool, Failure> {
        let datasets = match self.selection.parts(self.source, object) {
            Ok(Some(parts)) => parts.datasets,
            Ok(None) => return Ok(false),
            Err(fault) => return self.note(object, None, fault).map(|()| true),
        };
        for dataset in &datasets {
            let Some(target) = self.targets.get_mut(&dataset.tenant) else { continue };
            let Err(fault) =
                copy::dataset(self.source, dataset, &self.selection, target, &mut self.counts, &mut self.kept, bar)?
            else {
                continue;
            };
            if matches!(object.datasets(self.source), Ok(None)) {
                return Ok(false);
            }
            let of_service = |fault: Fault| dataset.service.iter().fold(fault, Fault::at);
            self.note(object, Some(dataset.range), of_service(fault))?;
        }
        Ok(true)
    }
}
