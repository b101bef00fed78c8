//! Queries merged profiles, either complete or truncated by the server to a number of nodes.

use std::io::{Cursor, Read};

use flamestore_flamegraph::{FrameOrigin, FunctionTable, FunctionTableRow, Tree, TreeLabels, TreeMerger};
use flamestore_model::frame::Frame;
use flamestore_model::marks::{Mark, Marks};
use flamestore_model::meaning::most_useful;
use flamestore_model::measure::Measure;
use flamestore_model::senders::LONGEST_PROFILE_NANOS;
use flamestore_model::short_types::UncountedServices;
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{MillisRange, ProfileType, Selector};
use flamestore_pprof::{Location, Profile};
use flamestore_proto::querier::v1 as wire;
use flamestore_proto::querier::v1::{
    ProfileFormat, QuantitySummary, SelectMergeProfileRequest, SelectMergeStacktracesRequest,
    SelectMergeStacktracesResponse, SelectQuantitiesRequest, SelectQuantitiesResponse,
};
use flamestore_proto::types::v1::{GoPgo, StackTraceSelector, TimeSeriesAggregationType};
use prost::Message;

use crate::answer::{Functions, Stacks};
use crate::client::Client;
use crate::columns::plain;
use crate::failure::{Exit, Failure};
use crate::profile_type::{self, ResolvedType};
use crate::progress;
use crate::quantity::{Quantity, marks_of};
use crate::sample_filter::SampleFilter;
use crate::selector::Wanted;
use crate::shown;

const STACKTRACES: &str = "querier.v1.QuerierService/SelectMergeStacktraces";
const PROFILE: &str = "querier.v1.QuerierService/SelectMergeProfile";
const QUANTITIES: &str = "querier.v1.QuerierService/SelectQuantities";

/// How profiles are merged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Weights {
    /// By the time that each stands for, which gives rates and levels.
    Time,
    /// Each counts whole. The server sums a rate, and gives the mean of a gauge.
    Equal,
    /// As plain sums, also of the snapshots of a gauge.
    Sums,
}

impl Weights {
    /// Returns the weights to ask for if the server cannot weight by time.
    pub(crate) fn unweighted(self) -> Weights {
        if self == Weights::Time { Weights::Sums } else { self }
    }

    fn aggregation(self) -> Option<i32> {
        (self == Weights::Sums).then_some(TimeSeriesAggregationType::Sum.into())
    }
}

/// How functions of one name are listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Naming {
    /// Apart, by labels such as `load (orders.py)`.
    Labels,
    /// As one function, which is what scripts expect.
    Names,
}

/// The selection to merge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Selection {
    pub(crate) profile_type: ProfileType,
    /// The word that selects the profiles, if the server adds up several types for it.
    pub(crate) short_type: Option<String>,
    /// A selector in braces.
    pub(crate) labels: String,
    pub(crate) range: MillisRange,
    pub(crate) samples: SampleFilter,
    /// The name of its file. The labels and the range are then those in a private server, and mean nothing to the user.
    pub(crate) file: Option<String>,
}

impl Selection {
    /// Creates a selection. Queries the server to resolve a short profile type, and warns if it means several.
    pub(crate) fn of(client: &Client, wanted: Wanted, range: MillisRange) -> Result<Selection, Failure> {
        let (selection, left_out) = Selection::without_warning(client, wanted, range)?;
        profile_type::note_left_out(&left_out);
        Ok(selection)
    }

    /// One request has an amount, and no rate.
    pub(crate) fn weights(&self, wants_sums: bool) -> Weights {
        let names_ids = Selector::parse(&self.labels).is_ok_and(|selector| selector.names_ids());
        if wants_sums {
            Weights::Sums
        } else if names_ids || self.samples.id.is_some() {
            Weights::Equal
        } else {
            Weights::Time
        }
    }

    /// Like [`Selection::of`], but returns the profile types that the selection lacks.
    pub(crate) fn without_warning(
        client: &Client,
        wanted: Wanted,
        range: MillisRange,
    ) -> Result<(Selection, Vec<UncountedServices>), Failure> {
        let word = wanted.type_word.as_deref();
        let ResolvedType { profile_type, short_type, left_out } =
            profile_type::resolve(client, word, &wanted.labels, range)?;
        let file = client.files.get(&wanted.labels).map(|file| file.name.clone());
        let samples = SampleFilter::default();
        Ok((Selection { profile_type, short_type, labels: wanted.labels, range, samples, file }, left_out))
    }

    /// Returns a line with the type and the selector, and the start of a second one with the range.
    pub(crate) fn heading(&self) -> String {
        let Selection { labels, range, samples, file, .. } = self;
        let first = plain(&format!("{} {}{samples}", self.type_id(), file.as_ref().unwrap_or(labels))).to_string();
        if file.is_some() { format!("{first}\n") } else { format!("{first}\n{range}, ") }
    }

    /// Returns the explanations of some marks, without those that ask a sender for what a file lacks.
    pub(crate) fn notes(&self, marks: Marks) -> impl Iterator<Item = String> {
        let is_for_senders = |mark: &Mark| [Mark::GUESSED_DURATION.id, Mark::ASSUMED_RATE.id].contains(&mark.id);
        Marks::from_iter(marks.iter().filter(|mark| self.file.is_none() || !is_for_senders(mark))).notes()
    }

    /// Returns the quantity of a weighted answer, and its marks.
    fn quantity_in(&self, client: &Client, answer: &SelectMergeStacktracesResponse) -> (Option<Quantity>, Marks) {
        let Some(wire) = &answer.quantity else { return (None, Marks::default()) };
        let mut quantity = Quantity::of(wire);
        let mut marks = wire.summary.as_ref().map(marks_of).unwrap_or_default();
        if let Some(file) = client.files.get(&self.labels) {
            // The range of a file is not the user's, so its coverage says nothing.
            quantity.coverage = 1.0;
            // The server divides a long profile, such as the export of a day, by only a part of its duration.
            if file.duration_ms > LONGEST_PROFILE_NANOS / MILLISECOND_NANOS && quantity.is_rate {
                quantity.mean = quantity.amount * 1e3 / file.duration_ms as f64;
                quantity.per_instance = quantity.mean / quantity.instances.max(1.0);
                marks = marks.iter().filter(|mark| *mark != Mark::LONG_PROFILE).collect();
            }
        }
        (Some(quantity), marks)
    }

    /// The type as requests name it.
    pub(crate) fn type_id(&self) -> String {
        self.short_type.clone().unwrap_or_else(|| self.profile_type.to_string())
    }

    pub(crate) fn measure(&self) -> Measure {
        Measure::of(&self.profile_type.sample_unit)
    }

    /// Returns all functions with their values.
    ///
    /// If the server does not support function tables or limits their size, computes the table from the complete stacks.
    pub(crate) fn functions(&self, client: &Client, wanted: Weights, naming: Naming) -> Result<Functions, Failure> {
        let with_files = naming == Naming::Labels;
        let mut max_nodes = None;
        let mut quantity = None;
        let mut marks = Marks::default();
        // The first response says how many functions there are.
        for _ in 0..2 {
            let request =
                SelectMergeStacktracesRequest { max_nodes, with_files, ..self.request(ProfileFormat::Functions) };
            let answer = match weighted(client, request, wanted) {
                Ok(answer) => answer,
                // The server may reject only the format. If it rejects the query itself, the next request fails too.
                Err(failure) if failure.exit == Exit::Refused => break,
                Err(failure) => return Err(failure),
            };
            (quantity, marks) = self.quantity_in(client, &answer);
            let Some(table) = answer.functions.map(table_of) else { break };
            if table.functions == 0
                && wanted == Weights::Time
                && let Some(at_zero) = self.gauge_at_zero(client)
            {
                return Ok(at_zero);
            }
            if table.rows.len() >= table.functions {
                return Ok(Functions { selection: self.clone(), table, quantity, marks });
            }
            max_nodes = i64::try_from(table.functions.saturating_mul(2)).ok();
        }
        let tree = self.whole(client, with_files.then(TreeLabels::default).as_ref(), wanted.unweighted())?;
        Ok(Functions { selection: self.clone(), table: FunctionTable::of(&tree.into_shown()), quantity, marks })
    }

    /// Returns the empty table of a gauge whose snapshots are all 0, and `None` for any other selection.
    pub(crate) fn gauge_at_zero(&self, client: &Client) -> Option<Functions> {
        let has_all_samples = self.samples == SampleFilter::default() && self.weights(false) == Weights::Time;
        if !self.profile_type.is_gauge() || !has_all_samples {
            return None;
        }
        let request = SelectMergeStacktracesRequest { weighted: true, ..self.request(ProfileFormat::Functions) };
        let answer: SelectMergeStacktracesResponse = client.call(STACKTRACES, &request).ok()?;
        let (quantity, marks) = self.quantity_in(client, &answer);
        let table = table_of(answer.functions?);
        let is_zero = quantity.is_some_and(|quantity| quantity.instances > 0.0 && quantity.mean == 0.0);
        is_zero.then(|| Functions { selection: self.clone(), table, quantity, marks })
    }

    /// Returns all stacks. The server truncates them only if it is configured to truncate merged profiles. Without `labels`,
    /// functions of one name are merged.
    pub(crate) fn whole(
        &self,
        client: &Client,
        labels: Option<&TreeLabels>,
        weights: Weights,
    ) -> Result<Tree, Failure> {
        let mut bytes = Vec::new();
        let waiting = progress::waiting("asking");
        let mut stream = waiting.wrap_read(self.pprof(client, None, weights)?);
        stream.read_to_end(&mut bytes).map_err(|e| client.broken_off(&e))?;
        waiting.finish_and_clear();
        tree_of(&bytes, labels)
    }

    /// Returns a tree with at most `max_nodes` nodes. The default is that of the server. Truncated nodes are merged
    /// into `other`.
    pub(crate) fn cut(&self, client: &Client, max_nodes: Option<i64>, wanted: Weights) -> Result<Stacks, Failure> {
        let request =
            SelectMergeStacktracesRequest { max_nodes, with_files: true, ..self.request(ProfileFormat::Tree) };
        let answer = weighted(client, request, wanted)?;
        let tree = Tree::from_bytes(&answer.tree).map_err(Failure::bad_answer)?;
        let (quantity, marks) = self.quantity_in(client, &answer);
        Ok(Stacks { selection: self.clone(), tree, quantity, marks })
    }

    /// Like [`Selection::cut`], for other programs: it has plain sums, and the names of the profiles instead of labels.
    pub(crate) fn sums_by_name(&self, client: &Client, max_nodes: Option<i64>) -> Result<Tree, Failure> {
        if max_nodes.is_none() {
            return self.whole(client, None, Weights::Sums);
        }
        let answer = self.stacktraces(client, max_nodes, ProfileFormat::Tree, Weights::Sums)?;
        Tree::from_bytes(&answer.tree).map_err(Failure::bad_answer)
    }

    /// Returns the call graph of the server in DOT.
    pub(crate) fn dot(&self, client: &Client, max_nodes: Option<i64>) -> Result<String, Failure> {
        Ok(self.stacktraces(client, max_nodes, ProfileFormat::Dot, Weights::Sums)?.dot)
    }

    /// Streams an uncompressed pprof.
    pub(crate) fn pprof(
        &self,
        client: &Client,
        max_nodes: Option<i64>,
        weights: Weights,
    ) -> Result<Box<dyn Read>, Failure> {
        // The call that streams cannot select spans.
        if !self.samples.ids("span").is_empty() {
            let profile = self.stacktraces(client, max_nodes, ProfileFormat::Pprof, weights)?.pprof;
            let bytes = profile.and_then(|pprof| pprof.profile).unwrap_or_default().encode_to_vec();
            return Ok(Box::new(Cursor::new(bytes)));
        }
        let request =
            SelectMergeProfileRequest { max_nodes, aggregation: weights.aggregation(), ..self.profile_request() };
        Ok(Box::new(client.call_for_stream(PROFILE, &request)?))
    }

    /// Returns the callers and the callees of a function.
    pub(crate) fn sandwich(
        &self,
        client: &Client,
        function: &str,
        weights: Weights,
    ) -> Result<wire::Sandwich, Failure> {
        let request = SelectMergeStacktracesRequest {
            sandwich_function: Some(function.to_owned()),
            weighted: weights == Weights::Time,
            aggregation: weights.aggregation(),
            with_files: true,
            ..self.request(ProfileFormat::Sandwich)
        };
        let response: SelectMergeStacktracesResponse = client.call(STACKTRACES, &request)?;
        response
            .sandwich
            .ok_or_else(|| Failure::bad_answer("it has no callers and callees: they need a Flamestore server"))
    }

    /// Returns an uncompressed pprof whose stacks are shortened for the Go compiler.
    pub(crate) fn for_go_pgo(&self, client: &Client, options: GoPgo) -> Result<Vec<u8>, Failure> {
        let stack_trace_selector = Some(StackTraceSelector { go_pgo: Some(options), ..StackTraceSelector::default() });
        client.call_for_bytes(PROFILE, &SelectMergeProfileRequest { stack_trace_selector, ..self.profile_request() })
    }

    /// Asks for the figures of the whole range, without points.
    pub(crate) fn quantities_request(&self) -> SelectQuantitiesRequest {
        SelectQuantitiesRequest {
            profile_type_id: self.type_id(),
            label_selector: self.labels.clone(),
            start: self.range.from_ms,
            end: self.range.until_ms,
            stack_trace_selector: self.samples.stacks(),
            profile_id_selector: self.samples.ids("profile"),
            trace_id_selector: self.samples.ids("trace"),
            span_selector: self.samples.ids("span"),
            ..SelectQuantitiesRequest::default()
        }
    }

    /// Returns the figures and the marks of the whole range. They are empty if the server cannot tell.
    pub(crate) fn summary(&self, client: &Client) -> Result<QuantitySummary, Failure> {
        let answer = quantities(client, &self.quantities_request())?;
        Ok(answer.and_then(|answer| answer.total?.summary).unwrap_or_default())
    }

    /// Streams all samples as Arrow IPC.
    pub(crate) fn samples(&self, client: &Client) -> Result<impl Read, Failure> {
        let parameters = form_urlencoded::Serializer::new(String::new())
            .append_pair("query", &format!("{}{}", self.type_id(), self.labels))
            .append_pair("from", &self.range.from_ms.to_string())
            .append_pair("until", &self.range.until_ms.to_string())
            .finish();
        client.download(&format!("/api/v1/query?format=arrow&{parameters}"))
    }

    fn profile_request(&self) -> SelectMergeProfileRequest {
        SelectMergeProfileRequest {
            profile_type_id: self.type_id(),
            label_selector: self.labels.clone(),
            start: self.range.from_ms,
            end: self.range.until_ms,
            stack_trace_selector: self.samples.stacks(),
            profile_id_selector: self.samples.ids("profile"),
            trace_id_selector: self.samples.ids("trace"),
            ..SelectMergeProfileRequest::default()
        }
    }

    /// Returns the selection as requests in JSON have it.
    pub(crate) fn json(&self) -> serde_json::Value {
        serde_json::json!({
            "profileTypeID": self.type_id(), "labelSelector": self.labels,
            "start": self.range.from_ms, "end": self.range.until_ms,
        })
    }

    /// Returns the failure for a selection without stacks.
    pub(crate) fn nothing(&self, client: &Client) -> Failure {
        let what = format!("{}{}{}", self.profile_type, self.labels, self.samples);
        if self.gauge_at_zero(client).is_some() {
            return Failure::nothing(format!("{what} is 0 from {}, so it has no stacks", self.range));
        }
        shown::nothing(client, &what, self.range)
    }

    fn stacktraces(
        &self,
        client: &Client,
        max_nodes: Option<i64>,
        format: ProfileFormat,
        weights: Weights,
    ) -> Result<SelectMergeStacktracesResponse, Failure> {
        let aggregation = weights.aggregation();
        client.call(STACKTRACES, &SelectMergeStacktracesRequest { max_nodes, aggregation, ..self.request(format) })
    }

    fn request(&self, format: ProfileFormat) -> SelectMergeStacktracesRequest {
        SelectMergeStacktracesRequest {
            profile_type_id: self.type_id(),
            label_selector: self.labels.clone(),
            start: self.range.from_ms,
            end: self.range.until_ms,
            format: format.into(),
            stack_trace_selector: self.samples.stacks(),
            profile_id_selector: self.samples.ids("profile"),
            trace_id_selector: self.samples.ids("trace"),
            span_selector: self.samples.ids("span"),
            ..SelectMergeStacktracesRequest::default()
        }
    }
}

/// Asks for the wanted values, and for plain sums if the server cannot weight the profiles.
fn weighted(
    client: &Client,
    request: SelectMergeStacktracesRequest,
    wanted: Weights,
) -> Result<SelectMergeStacktracesResponse, Failure> {
    if wanted == Weights::Time {
        let by_time = SelectMergeStacktracesRequest { weighted: true, ..request.clone() };
        let answer: Result<SelectMergeStacktracesResponse, Failure> = client.call(STACKTRACES, &by_time);
        match answer {
            // A weighted range excludes its end, which may have the only profile.
            Ok(answer) if answer.quantity.as_ref().is_some_and(|quantity| Quantity::of(quantity).mean == 0.0) => {}
            Err(failure) if failure.is_answer() => {}
            answer => return answer,
        }
    }
    let aggregation = wanted.unweighted().aggregation();
    client.call(STACKTRACES, &SelectMergeStacktracesRequest { aggregation, ..request })
}

/// Returns `None` if the server refuses the request, as Pyroscope does.
pub(crate) fn quantities(
    client: &Client,
    request: &SelectQuantitiesRequest,
) -> Result<Option<SelectQuantitiesResponse>, Failure> {
    match client.call(QUANTITIES, request) {
        Err(failure) if failure.is_answer() => Ok(None),
        answer => answer.map(Some),
    }
}

fn table_of(wire: wire::FunctionTable) -> FunctionTable {
    let row = |r: wire::FunctionRow| FunctionTableRow { name: r.name, self_value: r.self_, total: r.total };
    FunctionTable {
        rows: wire.functions.into_iter().map(row).collect(),
        total: wire.total,
        functions: usize::try_from(wire.total_functions).unwrap_or(0),
    }
}

/// Merges the stacks of a pprof by function name. The pprof must have one sample type.
fn tree_of(pprof: &[u8], labels: Option<&TreeLabels>) -> Result<Tree, Failure> {
    if pprof.is_empty() {
        return Ok(TreeMerger::default().finish());
    }
    Ok(tree_of_column(&flamestore_pprof::decode(pprof, 0).map_err(Failure::bad_answer)?, 0, labels))
}

/// Like [`tree_of`], for the most useful of several sample types. `name` is the first part of their profile types.
pub(crate) fn most_useful_stacks(
    name: &str,
    pprof: &[u8],
    labels: Option<&TreeLabels>,
) -> Result<(ProfileType, Tree), Failure> {
    let profile = flamestore_pprof::decode(pprof, 0).map_err(Failure::usage)?;
    let text = |text| profile.str(text).to_owned();
    let types = Vec::from_iter(profile.sample_types.iter().map(|of_samples| ProfileType {
        name: name.to_owned(),
        sample_type: text(of_samples.kind),
        sample_unit: text(of_samples.unit),
        period_type: text(profile.period_type.kind),
        period_unit: text(profile.period_type.unit),
    }));
    let best = most_useful(&types);
    let column = types.iter().position(|one| Some(one) == best).unwrap_or(0);
    Ok((types.get(column).cloned().unwrap_or_default(), tree_of_column(&profile, column, labels)))
}

fn tree_of_column(profile: &Profile, column: usize, labels: Option<&TreeLabels>) -> Tree {
    let mut merger = TreeMerger::default();
    // The functions of each location, innermost first.
    let frames: Vec<Vec<String>> = profile.locations.iter().map(|l| frames_of(profile, l, labels.is_some())).collect();
    for (row, sample) in profile.samples.iter().enumerate() {
        let value = profile.values_of(row).get(column).copied().unwrap_or(0);
        if value <= 0 {
            continue;
        }
        let stack = profile.locations_of(sample).iter().rev().filter_map(|l| frames.get(*l as usize));
        let mut names = stack.flat_map(|frames| frames.iter().rev()).peekable();
        let mut node = 0;
        while let Some(name) = names.next() {
            let own = if names.peek().is_none() { value } else { 0 };
            node = merger.add_child(node, name, own);
        }
    }
    match labels {
        Some(labels) => merger.finish().into_labels(labels),
        None => merger.finish(),
    }
}

/// Returns the names of the functions of a location, or its address if it has none.
fn frames_of(profile: &Profile, location: &Location, with_origins: bool) -> Vec<String> {
    let lines = profile.lines.get(location.first_line as usize..location.end_line as usize).unwrap_or_default();
    let mut named = Vec::new();
    for function in lines.iter().filter_map(|line| profile.functions.get(line.function as usize)) {
        let name = [function.name, function.system_name].map(|s| profile.str(s)).into_iter().find(|s| !s.is_empty());
        let name = name.map_or_else(|| address(profile, location), str::to_owned);
        let frame =
            Frame { file: profile.str(function.filename), start_line: function.start_line, ..Frame::named(&name) };
        named.push(if with_origins { FrameOrigin::from_frame(frame, "").appended_to(&name) } else { name });
    }
    if named.is_empty() { vec![address(profile, location)] } else { named }
}

/// Formats an address as `binary+0xaddress`.
fn address(profile: &Profile, location: &Location) -> String {
    let mapping = profile.mappings.get(location.mapping as usize);
    let path = mapping.map_or("", |m| profile.str(m.filename));
    let binary = path.rsplit('/').next().filter(|b| !b.is_empty()).unwrap_or("unknown");
    format!("{binary}+{:#x}", location.address)
}

#[cfg(test)]
mod tests {
    use flamestore_pprof::encode::PprofWriter;

    use super::*;
    use crate::answer::tests::folded;

    #[test]
    fn stacks_are_merged_by_function_with_what_was_inlined() {
        let mut pprof = PprofWriter::new();
        pprof.sample_type("cpu", "nanoseconds");
        let names = ["main", "work", "inlined"].map(|name| pprof.string(name));
        let [main, work, inlined] = names.map(|name| pprof.function(name, name, 0, 0));
        let main = pprof.location(0, 0x10, &[(main, 1)], false);
        let both = pprof.location(0, 0x20, &[(inlined, 7), (work, 5)], false);
        let bare = pprof.location(0, 0x30, &[], false);
        pprof.sample(&[both, main], &[30], &[]);
        pprof.sample(&[main], &[5], &[]);
        pprof.sample(&[bare, main], &[7], &[]);
        let tree = tree_of(&pprof.finish(), None).unwrap();
        assert_eq!(folded(&tree), ["main 5", "main;unknown+0x30 7", "main;work;inlined 30"]);
    }

    #[test]
    fn no_bytes_are_no_stacks_and_others_must_be_a_pprof() {
        assert!(tree_of(b"", None).unwrap().is_empty());
        assert_eq!(tree_of(b"\xff\xff", None).unwrap_err().exit, Exit::ServerFailed);
    }
}
