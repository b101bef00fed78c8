//! Handles `/api/v1/lines`: the cost of each source line of a function, for each build. See docs/using/lines.md.

mod builds;
pub(crate) mod files;

use std::cmp::Reverse;

use flamestore_flamegraph::{BinaryLines, CodeCost, FileLines, ProfileMerge};
use flamestore_limits::source_hosts::SourceHosts;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Labels, TimeRange};
use flamestore_plan::Session;
use flamestore_report::lines::{Build, LineReport, SourceFile, SourceLine, Sums};
use flamestore_source::{FileOrigin, Repository};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::overlap::overlapping_range;
use crate::select::CheckedSelect;
use crate::values::mean_factor;
pub use files::NamesFileRequest;

pub(crate) const REPOSITORY: &str = "service_repository";
pub(crate) const GIT_REF: &str = "service_git_ref";
const ROOT_PATH: &str = "service_root_path";

/// Maximum number of builds that are read, and that are listed.
const MAX_BUILDS: usize = 8;
/// Maximum numbers of files and of lines of a build.
const MAX_FILES: usize = 20;
const MAX_LINES: usize = 500;
/// Longer paths and build ids are cut in a response, and longer links are omitted.
const MAX_TEXT_BYTES: usize = 1024;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LinesRequest {
    pub wanted: CheckedSelect,
    /// With `None`, the report has no builds.
    pub range: Option<TimeRange>,
    pub function: String,
    /// Reads the lines of one version, and only the totals of the others.
    pub only_largest: bool,
}

pub(crate) async fn answer_lines(session: &Session, request: LinesRequest) -> Result<LineReport, Fault> {
    let LinesRequest { wanted, range, function, only_largest } = request;
    let unit = wanted.profile_type.sample_unit.clone();
    let mut report = LineReport { function: function.clone(), unit, ..LineReport::default() };
    let Some(range) = range else { return Ok(report) };
    let range = Box::pin(overlapping_range(session, &wanted.over(range).select)).await?;
    let plan = builds::plan(session, wanted.over(range), &function, only_largest).await?;
    report.total = plan.unread_total;
    report.omitted_builds = plan.omitted;
    report.unread_versions = plan.unread_versions;
    report.version_label = plan.version_label;
    let mut found = Vec::new();
    let (labels, queries): (Vec<_>, Vec<_>) = plan.reads.into_iter().unzip();
    let mut profiles = session.read_all(&queries);
    for labels in labels {
        let profile = profiles.next().await?.profile()?.value;
        let name = function.clone();
        let (total, functions_only, binaries) =
            blocking(move || (profile.total(), profile.has_functions_only(), profile.lines(&name))).await?;
        report.total = report.total.saturating_add(total);
        report.functions_only |= functions_only;
        found.extend(binaries.into_iter().map(|binary| (labels.clone(), binary)));
        found.sort_by_key(|(_, binary)| Reverse(binary.cost.total));
        report.omitted_builds += found.len().saturating_sub(MAX_BUILDS);
        found.truncate(MAX_BUILDS);
    }
    for (labels, binary) in found {
        add_build(&mut report, &labels, binary, &session.limits.source_hosts);
    }
    if session.limits.values.averages(&wanted.profile_type) {
        let factor = Box::pin(mean_factor(session, &wanted, range, report.total)).await?;
        scale(&mut report, factor);
    }
    Ok(report)
}

fn scale(report: &mut LineReport, factor: f64) {
    let mut values = vec![&mut report.total];
    values.extend(report.unread_versions.iter_mut().map(|version| &mut version.total));
    for build in &mut report.builds {
        values.extend([&mut build.sums.own, &mut build.sums.total]);
        for file in &mut build.files {
            values.extend([&mut file.sums.own, &mut file.sums.total]);
            values.extend(file.lines.iter_mut().flat_map(|line| [&mut line.sums.own, &mut line.sums.total]));
        }
    }
    for value in values {
        *value = (*value as f64 * factor).round() as i64;
    }
}

/// Returns the report of a profile without labels, such as an uploaded file.
pub fn report_of_profile(profile: &ProfileMerge, function: &str, unit: &str) -> LineReport {
    let binaries = profile.lines(function);
    let mut report = LineReport {
        function: function.to_owned(),
        unit: unit.to_owned(),
        total: profile.total(),
        omitted_builds: binaries.len().saturating_sub(MAX_BUILDS),
        ..LineReport::default()
    };
    for binary in binaries.into_iter().take(MAX_BUILDS) {
        add_build(&mut report, &Labels::default(), binary, &SourceHosts::default());
    }
    report
}

fn add_build(report: &mut LineReport, labels: &Labels, binary: BinaryLines, hosts: &SourceHosts) {
    report.has_lines |= binary.has_line_numbers();
    let build = build_of(report, labels, binary, hosts);
    report.builds.push(build);
}

fn build_of(report: &LineReport, labels: &Labels, mut binary: BinaryLines, hosts: &SourceHosts) -> Build {
    let label = |name: &str| labels.get(name).unwrap_or_default();
    let repository = Repository::parse(label(REPOSITORY));
    let link = repository.as_ref().and_then(|repository| repository.links(label(GIT_REF), hosts));
    if !binary.has_line_numbers() {
        binary.files.iter_mut().for_each(|file| file.lines.clear());
    }
    let omitted_lines = binary.truncate(MAX_FILES, MAX_LINES);
    let function = report.function.as_str();
    let root_path = label(ROOT_PATH);
    let origin = FileOrigin { function, binary: &binary.binary, root_path };
    let source_file = |FileLines { file, start_line, cost, lines }: &FileLines| {
        let external = origin.is_external(file);
        let is_wanted = !external && file.len() <= MAX_TEXT_BYTES;
        let path = repository.as_ref().filter(|_| is_wanted).and_then(|own| origin.path_in(own, file));
        let url = |line: i64| {
            let url = link.as_ref()?.to(path.as_deref()?, line);
            (line > 0 && url.len() <= MAX_TEXT_BYTES).then_some(url)
        };
        let start_line = Some(*start_line).filter(|line| *line > 0);
        let first_line = start_line.or(lines.iter().map(|(line, _)| *line).find(|line| *line > 0));
        let line = |&(line, cost): &(i64, CodeCost)| SourceLine { line, sums: sums(cost), url: url(line) };
        let url = url(first_line.unwrap_or(1));
        let lines = lines.iter().map(line).collect();
        SourceFile { file: clipped(file), path, external, start_line, url, sums: sums(*cost), lines }
    };
    Build {
        service: label(SERVICE_NAME).to_owned(),
        version: label(&report.version_label).to_owned(),
        build_ids: Some(clipped(&binary.build_id)).into_iter().filter(|id| !id.is_empty()).collect(),
        repository: repository.as_ref().map(Repository::to_string).unwrap_or_default(),
        git_ref: label(GIT_REF).to_owned(),
        root_path: root_path.to_owned(),
        sums: sums(binary.cost),
        files: binary.files.iter().map(source_file).collect(),
        omitted_lines,
    }
}

pub(crate) fn sums(cost: CodeCost) -> Sums {
    Sums { own: cost.self_value, total: cost.total }
}

/// Keeps the end of a long text, which is the more useful part of a path.
pub(crate) fn clipped(text: &str) -> String {
    text[text.ceil_char_boundary(text.len().saturating_sub(MAX_TEXT_BYTES))..].to_owned()
}
