//! Pushes files to a private server.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;

use flamestore_model::MillisRange;
use flamestore_model::time::{MILLISECOND_NANOS, MINUTE_MS};
use flamestore_proto::types::v1::{GetProfileStatsRequest, GetProfileStatsResponse};
use flamestore_report::runs::RunKind;

use super::processes::{Placed, place};
use super::{PrivateServer, WorkOptions};
use crate::client::Client;
use crate::columns::plain;
use crate::failure::Failure;
use crate::push::{FileOptions, LocalFile};
use crate::{debuginfo, links, profile_type, times};

const SIDES: [&str; 2] = ["before", "after"];
const GAP_MS: i64 = 1000;

/// The meaning of several files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    /// They are the two sides of a comparison.
    Sides,
    /// They are of processes or threads that ran at the same time, and add up. Successive files of a Go process count once.
    Merged,
}

/// The profiles of a file, or of merged files, in a private server.
#[derive(Debug, Clone)]
pub(crate) struct Loaded {
    pub(crate) name: String,
    pub(crate) selector: String,
    pub(crate) range: MillisRange,
    /// That of the longest file.
    pub(crate) duration_ms: i64,
    /// The one that was asked for, or that suits the file. `None` is the default of services.
    pub(crate) profile_type: Option<String>,
    pub(crate) kind: RunKind,
    /// See [`crate::run_note::RunNote::iteration_nanos`].
    pub(crate) iteration_nanos: BTreeMap<String, f64>,
}

/// The sides get consecutive recent times. Their range is three times as long, so that short ones count as runs.
pub(crate) fn load(
    server: &PrivateServer,
    names: &[&str],
    layout: Layout,
    asked_type: Option<&str>,
    options: &FileOptions,
    work: WorkOptions,
) -> Result<Vec<Loaded>, Failure> {
    let mut files = Vec::new();
    for (at, name) in names.iter().enumerate() {
        let path = readable_twice(name, &server.folder.join(format!("input-{at}")))?;
        files.push(LocalFile::read(name, path, asked_type, options)?);
    }
    if let (Layout::Sides, [before, after]) = (layout, &mut files[..])
        && let Some([left, right]) = work.counts(before, after)
    {
        before.set_requests(left);
        after.set_requests(right);
    }
    check_same_unit(&files)?;
    let sides = Vec::from_iter(files.chunks(if layout == Layout::Merged { files.len() } else { 1 }));
    let length_of =
        |side: &[LocalFile]| place(side).iter().map(|it| it.offset_ms + it.file.duration_ms).fold(0, i64::max) + GAP_MS;
    let length_ms: i64 = sides.iter().map(|side| length_of(side)).sum();
    let now_ms = times::now_nanos() / MILLISECOND_NANOS;
    let range = MillisRange { from_ms: now_ms - 3 * length_ms, until_ms: now_ms };
    let service = service_of(names);
    let client = server.client()?;
    let mut start_ms = now_ms - 2 * length_ms;
    let mut loaded = Vec::new();
    for (at, side) in sides.iter().enumerate() {
        let version = (sides.len() > 1).then_some(SIDES[at]);
        if side.len() > 1 && side.iter().any(LocalFile::is_otlp) {
            return Err(Failure::usage("an OTLP file has its own times, and cannot be merged: push the files instead"));
        }
        let placed = place(side);
        for Placed { file, labels: own_labels, offset_ms } in &placed {
            let mut labels = Vec::from_iter(version.map(|side| ("version".to_owned(), side.to_owned())));
            labels.extend(version.map(|_| work.kind_of(file).label()));
            labels.extend_from_slice(own_labels);
            for note in file.push(&client, &service, labels, start_ms + offset_ms)? {
                note!("flamectl: {}", plain(&note));
            }
            debuginfo::upload_local(&client, &file.binaries);
        }
        start_ms += length_of(side);
        let file = &side[0];
        let (selector, range) = if file.is_otlp() {
            let others = version.map_or(String::new(), |_| format!("version!={:?}", SIDES[1 - at]));
            (format!("{{{others}}}"), own_range(file)?)
        } else {
            let labels = Vec::from_iter(version.map(|side| ("version".to_owned(), side.to_owned())));
            (links::selector(&service, &labels).to_string(), range)
        };
        let profile_type = match asked_type {
            Some(word) => Some(word.to_owned()),
            None => profile_type::of_file(&client, &file.default_sample_type, &selector, range)?,
        };
        if side.len() > 1 {
            check_same_type(&client, &service, &placed, profile_type.as_deref(), range)?;
        }
        let name = match side.len() {
            1 => file.name.clone(),
            count => format!("{count} files from {}", file.name),
        };
        loaded.push(Loaded {
            name,
            selector,
            range,
            duration_ms: length_of(side) - GAP_MS,
            profile_type,
            kind: work.kind_of(file),
            iteration_nanos: file.note.as_ref().map(|note| note.iteration_nanos.clone()).unwrap_or_default(),
        });
    }
    if let [before, after] = &loaded[..]
        && before.profile_type != after.profile_type
    {
        let names = names.join(" and ");
        return Err(Failure::usage(format!("{names} have different profile types: select a common one with --type")));
    }
    let of_otlp = loaded.iter_mut().zip(&files).filter(|(_, file)| file.is_otlp());
    extend_apart(of_otlp.map(|(one, _)| &mut one.range).collect())?;
    Ok(loaded)
}

/// Refuses files without a unit if their sizes make some of them events, and others samples. Either guess can be the wrong one.
fn check_same_unit(files: &[LocalFile]) -> Result<(), Failure> {
    let of_events = files.iter().find(|file| file.assumed.events);
    let of_samples = files.iter().find(|file| file.assumed.clock);
    let Some((large, small)) = of_events.zip(of_samples) else { return Ok(()) };
    Err(Failure::usage(format!(
        "the numbers of {} are too large for samples, and those of {} are not: name the unit of both, as in \
         --units cycles or --units nanoseconds",
        large.name, small.name
    )))
}

/// Refuses merged files of which a query would show only some.
fn check_same_type(
    client: &Client,
    service: &str,
    files: &[Placed<'_>],
    word: Option<&str>,
    range: MillisRange,
) -> Result<(), Failure> {
    let shown = |labels: &[(String, String)]| {
        profile_type::shown(client, word, &links::selector(service, labels).to_string(), range)
    };
    let Some(of_all) = shown(&[])? else { return Ok(()) };
    for Placed { file, labels, .. } in files {
        if !shown(labels.as_slice())?.is_some_and(|own| own.is_comparable_with(&of_all)) {
            let lacking = &of_all.sample_type;
            return Err(Failure::usage(format!("{} has no {lacking}, so the files cannot be added up", file.name)));
        }
    }
    Ok(())
}

/// Returns the path of a file. A pipe is first copied to `copy`.
fn readable_twice(name: &str, copy: &Path) -> Result<String, Failure> {
    if name != "-" && Path::new(name).is_file() {
        return Ok(name.to_owned());
    }
    let save = || {
        let mut input: Box<dyn io::Read> =
            if name == "-" { Box::new(io::stdin()) } else { Box::new(File::open(name)?) };
        io::copy(&mut input, &mut File::create(copy)?)
    };
    save().map_err(|error| Failure::file(name, &error))?;
    Ok(copy.display().to_string())
}

/// Returns the name that the files have in common, without their endings.
fn service_of(names: &[&str]) -> String {
    let stem = |name: &str| {
        let file = name.rsplit('/').next().unwrap_or_default();
        let is_plain = |c: &char| c.is_alphanumeric() || matches!(c, '-' | '_');
        String::from_iter(file.chars().take_while(is_plain))
    };
    let first = stem(names[0]);
    let is_common = names.iter().all(|name| stem(name) == first) && first.contains(char::is_alphanumeric);
    if is_common { first } else { "file".to_owned() }
}

/// An OTLP file keeps its services and its times. A server that has only this file tells when its profiles start.
fn own_range(file: &LocalFile) -> Result<MillisRange, Failure> {
    let server = PrivateServer::start(None)?;
    let client = server.client()?;
    file.push(&client, "", Vec::new(), 0)?;
    let stats: GetProfileStatsResponse =
        client.call("querier.v1.QuerierService/GetProfileStats", &GetProfileStatsRequest {})?;
    Ok(MillisRange { from_ms: stats.oldest_profile_time, until_ms: stats.newest_profile_time + 1 })
}

/// Gives the range of each OTLP file room for its last profile. Only their times tell two such files apart.
fn extend_apart(mut ranges: Vec<&mut MillisRange>) -> Result<(), Failure> {
    ranges.sort_by_key(|range| range.from_ms);
    let mut next_ms = i64::MAX;
    for range in ranges.into_iter().rev() {
        if range.until_ms > next_ms {
            return Err(Failure::usage("the times of the OTLP files overlap: push them, and compare them by a label"));
        }
        range.until_ms = next_ms.min(range.until_ms + MINUTE_MS);
        next_ms = range.from_ms;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_service_has_the_common_name_of_the_files() {
        assert_eq!(service_of(&["old/shop.pb.gz", "new/shop.cpu.pb.gz"]), "shop");
        for names in [&["before.jfr", "after.jfr"][..], &["-"], &["{a}.txt"]] {
            assert_eq!(service_of(names), "file");
        }
    }
}
