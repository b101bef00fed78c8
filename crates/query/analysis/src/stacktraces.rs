//! Queries for merged stacks: as flame graphs, trees, function tables, sandwiches, DOT and pprof.

use std::collections::HashSet;

use bytes::Bytes;
use flamestore_contract::{Answer, Query, QueryResult};
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_flamegraph::{
    Flamegraph, FunctionTable, GoPgo, ListedOrigin, PprofMeta, ProfileMerge, Sandwich, Tree, TreeLabels,
};
use flamestore_model::frame::{OwnCode, may_be_label};
use flamestore_model::marks::Marks;
use flamestore_model::{Fault, FaultId, TimeRange, TreeQuery};
use flamestore_plan::{QueryLimits, Session, TreeDetails};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::nearly_idle::mark_nearly_idle_total;
use crate::overlap::with_overlapping;
use crate::quantities::{TreeQuantity, WeightedTree, weighted_merge};
use crate::select::CheckedSelect;
use crate::values::{Merged, client_merge};

/// Default number of nodes in a DOT graph.
pub const DEFAULT_DOT_NODES: usize = 100;

/// Maximum size of a pprof in an RPC message. A downloaded file has no such limit.
pub const MAX_PPROF_MESSAGE_BYTES: usize = 128 << 20;

/// The requested format of a merge.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum MergeForm {
    Flamegraph,
    Tree,
    /// A table of all functions. `max_nodes` limits the rows, but changes no value.
    Functions,
    /// The callers and callees of a function. `max_nodes` limits each of the two trees.
    Sandwich(String),
    Dot,
    Pprof,
}

/// The merged stacks in the requested format. `None` if no profile matches and the format cannot express that.
#[derive(Debug, Serialize, Deserialize)]
pub enum MergeAnswer {
    Flamegraph(Flamegraph),
    FlamegraphAndFunctions(Flamegraph, FunctionTable),
    /// Also has the origins of their names.
    WithOrigins(Flamegraph, FunctionTable, Vec<ListedOrigin>),
    Tree(Bytes),
    Functions(FunctionTable),
    Sandwich(Sandwich),
    SandwichWithOrigins(Sandwich, Vec<ListedOrigin>),
    Dot(Option<String>),
    /// The encoded pprof. Empty if no profile matches.
    Pprof(Bytes),
}

impl MergeAnswer {
    /// Multiplies the values by a factor, and rounds each on its own. Encoded formats must be scaled before they are encoded.
    pub fn scale(&mut self, factor: f64) {
        let scale_origins = |origins: &mut Vec<ListedOrigin>| {
            origins.iter_mut().for_each(|origin| origin.total = (origin.total as f64 * factor).round() as i64);
        };
        match self {
            MergeAnswer::Flamegraph(graph) => graph.scale(factor),
            MergeAnswer::FlamegraphAndFunctions(graph, table) => {
                graph.scale(factor);
                table.scale(factor);
            }
            MergeAnswer::WithOrigins(graph, table, origins) => {
                graph.scale(factor);
                table.scale(factor);
                scale_origins(origins);
            }
            MergeAnswer::Functions(table) => table.scale(factor),
            MergeAnswer::Sandwich(sandwich) => sandwich.scale(factor),
            MergeAnswer::SandwichWithOrigins(sandwich, origins) => {
                sandwich.scale(factor);
                scale_origins(origins);
            }
            MergeAnswer::Tree(_) | MergeAnswer::Dot(_) | MergeAnswer::Pprof(_) => {}
        }
    }
}

/// A request for merged stacks, not validated yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MergeRequest {
    pub wanted: CheckedSelect,
    pub start_ms: i64,
    pub end_ms: i64,
    /// Offset into the past in milliseconds. The limits apply to the range before it is moved back.
    pub offset_ms: i64,
    pub max_nodes: Option<i64>,
    /// Adds a function table with this limit of rows to a flame graph.
    pub max_functions: Option<i64>,
    /// Adds the origins of the names to a flame graph with a table, or to a sandwich.
    pub origins: bool,
    /// Tells functions of one name apart by their files.
    pub with_files: bool,
    /// Adds groups to the quantity of a weighted merge.
    pub groups: Option<QuantityOptions>,
    pub form: MergeForm,
    pub go_pgo: Option<GoPgo>,
}

/// Asks for merged stacks in which each profile is weighted by the time that it stands for.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WeightedRequest(pub MergeRequest);

/// Also asks for the caveats of a mean or an amount.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MarkedRequest(pub MergeRequest);

/// Asks for a pprof that is truncated only if the request has a limit.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PprofRequest(pub MergeRequest);

impl MergeRequest {
    /// Asks for a flame graph with the default number of nodes.
    pub fn new(wanted: CheckedSelect, start_ms: i64, end_ms: i64) -> Self {
        MergeRequest {
            wanted,
            start_ms,
            end_ms,
            offset_ms: 0,
            max_nodes: None,
            max_functions: None,
            origins: false,
            with_files: false,
            groups: None,
            form: MergeForm::Flamegraph,
            go_pgo: None,
        }
    }

    /// Returns the limit of the table that comes with a flame graph, if the request asks for one.
    fn table_rows(&self, limits: &QueryLimits) -> Result<Option<usize>, Fault> {
        if self.max_functions.is_none() && self.origins && !matches!(self.form, MergeForm::Sandwich(_)) {
            return Err(Fault::invalid(
                "origins are those of a sandwich, or of a flame graph and its table: also set max_functions",
            ));
        }
        if self.max_functions.is_none() {
            return Ok(None);
        }
        if self.form != MergeForm::Flamegraph {
            return Err(Fault::invalid("max_functions adds a table to a flame graph: omit it, or the format"));
        }
        limits.max_nodes(self.max_functions).map(Some).map_err(|fault| fault.at("max_functions"))
    }

    /// Returns the labels for its trees in some form, unless functions of one name are to be merged.
    pub(crate) fn labels(&self, form: &MergeForm) -> Option<TreeLabels> {
        match form {
            MergeForm::Sandwich(function) if self.with_files || may_be_label(function) => {
                Some(TreeLabels::keeping([function.as_str()]))
            }
            _ => self.with_files.then(TreeLabels::default),
        }
    }

    fn details(&self) -> TreeDetails {
        TreeDetails { origins: self.origins, files: self.labels(&self.form).is_some() }
    }

    /// Returns the range to read. Returns `None` if it is older than the maximum lookback.
    pub fn range(&self, limits: &QueryLimits) -> Result<Option<TimeRange>, Fault> {
        Ok(limits.checked(self.start_ms, self.end_ms)?.and_then(|range| limits.moved_back(range, self.offset_ms)))
    }
}

/// Handles `SelectMergeStacktraces`: validates the request, merges the stacks of all readers, truncates the result,
/// and converts it to the requested format.
pub async fn answer_stacks(session: &Session, request: MergeRequest) -> Result<MergeAnswer, Fault> {
    Ok(marked_stacks(session, MarkedRequest(request)).await?.0)
}

pub(crate) async fn marked_stacks(
    session: &Session,
    MarkedRequest(request): MarkedRequest,
) -> Result<(MergeAnswer, Marks), Fault> {
    let max_nodes = session.limits.max_nodes(request.max_nodes)?;
    let table_rows = request.table_rows(&session.limits)?;
    let range = request.range(&session.limits)?;
    if matches!(request.form, MergeForm::Dot | MergeForm::Pprof) {
        let profile = client_profile(session, &request, range).await?;
        let answer = blocking(move || answer_of_profile(profile, &request, range, max_nodes)).await??;
        return Ok((answer, Marks::default()));
    }
    let Merged { stacks, factor, marks } =
        client_merge(session, &request.wanted, range, request.details(), Query::Tree).await?;
    let mut tree = stacks.tree()?.value;
    let limits = session.limits.clone();
    blocking(move || {
        // The rounding errors of stacks would add up in a table, so only the encoded tree is scaled first.
        if let (Some(factor), MergeForm::Tree) = (factor, &request.form) {
            tree.scale(factor);
        }
        let mut answer = answer(tree, &request, &limits, max_nodes, table_rows);
        if let Some(factor) = factor {
            answer.scale(factor);
        }
        (answer, marks)
    })
    .await
}

pub(crate) async fn weighted_stacks(
    session: &Session,
    WeightedRequest(request): WeightedRequest,
) -> Result<(MergeAnswer, TreeQuantity), Fault> {
    if matches!(request.form, MergeForm::Dot | MergeForm::Pprof) {
        return Err(Fault::invalid("DOT and pprof cannot be weighted: use another format, or omit weighted"));
    }
    let max_nodes = session.limits.max_nodes(request.max_nodes)?;
    let table_rows = request.table_rows(&session.limits)?;
    let range = request.range(&session.limits)?;
    let WeightedTree { tree, mut quantity } =
        weighted_merge(session, &request.wanted, range, request.details(), request.groups.clone()).await?;
    mark_nearly_idle_total(session, &request.wanted, &mut quantity.summary).await;
    let limits = session.limits.clone();
    blocking(move || (answer(tree, &request, &limits, max_nodes, table_rows), quantity)).await
}

/// Handles `SelectMergeProfile`.
pub(crate) async fn answer_pprof(session: &Session, PprofRequest(request): PprofRequest) -> Result<Bytes, Fault> {
    let (profile, meta) = whole_profile(session, &request).await?;
    blocking(move || encode_for_message(profile, meta)).await?
}

/// Returns a merged profile and the metadata of its pprof. Truncates the profile only if the request has a limit.
pub async fn whole_profile(session: &Session, request: &MergeRequest) -> Result<(ProfileMerge, PprofMeta), Fault> {
    let range = request.range(&session.limits)?;
    let max_nodes = match request.max_nodes {
        asked if session.limits.limits_files => session.limits.max_nodes(asked)?,
        asked => asked.and_then(|n| usize::try_from(n).ok()).unwrap_or(0),
    };
    let mut profile = client_profile(session, request, range).await?;
    let meta = pprof_meta(request, range);
    blocking(move || {
        profile.truncate(max_nodes);
        (profile, meta)
    })
    .await
}

/// Merges the stacks of a request. Like a pprof, they are truncated only if the request has a limit.
pub async fn whole_tree(session: &Session, request: &MergeRequest) -> Result<Tree, Fault> {
    let max_nodes = match request.max_nodes {
        None | Some(0) if !session.limits.limits_files => 0,
        asked => session.limits.max_nodes(asked)?,
    };
    let range = request.range(&session.limits)?;
    let merged = client_merge(session, &request.wanted, range, TreeDetails::default(), Query::Tree).await?;
    let mut tree = merged.into_tree().await?;
    blocking(move || {
        tree.truncate(max_nodes);
        tree
    })
    .await
}

async fn client_profile(
    session: &Session,
    request: &MergeRequest,
    range: Option<TimeRange>,
) -> Result<ProfileMerge, Fault> {
    client_merge(session, &request.wanted, range, TreeDetails::default(), Query::Profile).await?.into_profile().await
}

/// Adds up all matching samples without truncation, also those of a gauge.
pub(crate) async fn read_tree(session: &Session, query: TreeQuery) -> Result<Tree, Fault> {
    Ok(read_merge(session, query, Query::Tree).await?.tree()?.value)
}

pub(crate) async fn read_profile(
    session: &Session,
    wanted: &CheckedSelect,
    range: Option<TimeRange>,
) -> Result<ProfileMerge, Fault> {
    Ok(read_merge(session, wanted.within(range), Query::Profile).await?.profile()?.value)
}

pub(crate) async fn read_merge(
    session: &Session,
    query: TreeQuery,
    kind: fn(TreeQuery) -> Query,
) -> Result<Answer<QueryResult>, Fault> {
    let read = |select| session.read(kind(TreeQuery { select, ..query.clone() }));
    with_overlapping(session, query.select.clone(), read).await
}

/// Makes the formats that need locations.
fn answer_of_profile(
    mut profile: ProfileMerge,
    request: &MergeRequest,
    range: Option<TimeRange>,
    max_nodes: usize,
) -> Result<MergeAnswer, Fault> {
    let meta = pprof_meta(request, range);
    if request.form == MergeForm::Dot {
        let nodes = request.max_nodes.map_or(DEFAULT_DOT_NODES, |_| max_nodes);
        return Ok(MergeAnswer::Dot((!profile.is_empty()).then(|| profile.dot(&meta, nodes))));
    }
    if request.max_nodes.is_some_and(|n| n != 0) {
        profile.truncate(max_nodes);
    }
    encode_for_message(profile, meta).map(MergeAnswer::Pprof)
}

/// Takes a tree with its stored names. The answer has no origins if some names lack theirs, because their symbols
/// did not fit into memory.
fn answer(
    tree: Tree,
    request: &MergeRequest,
    limits: &QueryLimits,
    max_nodes: usize,
    table_rows: Option<usize>,
) -> MergeAnswer {
    let labels = request.labels(&request.form);
    if !request.origins {
        return convert(shown(tree, labels.as_ref()), &request.form, max_nodes, table_rows);
    }
    let tree = match &labels {
        Some(labels) => tree.labelled(labels),
        None => tree,
    };
    let has_all_origins = !tree.lacks_origins();
    let service = request.wanted.selector.service().unwrap_or_default();
    let (tree, mut origins) = tree.with_listed_origins(OwnCode { prefixes: &limits.own_code, service });
    match convert(tree.into_shown(), &request.form, max_nodes, table_rows) {
        MergeAnswer::FlamegraphAndFunctions(graph, table) if has_all_origins => {
            let of_table = table.rows.iter().map(|row| &row.name);
            let shown: HashSet<&String> = graph.names.iter().chain(of_table).collect();
            origins.retain(|origin| shown.contains(&origin.name));
            MergeAnswer::WithOrigins(graph, table, origins)
        }
        MergeAnswer::Sandwich(sandwich) if has_all_origins => {
            let shown: HashSet<&String> = sandwich.names.iter().collect();
            origins.retain(|origin| shown.contains(&origin.name));
            MergeAnswer::SandwichWithOrigins(sandwich, origins)
        }
        answer => answer,
    }
}

/// Gives a tree the names of a graph. With `labels`, it was read with files.
pub(crate) fn shown(tree: Tree, labels: Option<&TreeLabels>) -> Tree {
    match labels {
        Some(labels) => tree.into_labels(labels).into_shown(),
        None => tree.into_shown(),
    }
}

/// Truncates a tree and converts it. The formats that need locations instead of a tree get a flame graph.
fn convert(mut tree: Tree, form: &MergeForm, max_nodes: usize, table_rows: Option<usize>) -> MergeAnswer {
    match form {
        MergeForm::Functions => MergeAnswer::Functions(function_table(&tree, max_nodes)),
        MergeForm::Sandwich(function) => MergeAnswer::Sandwich(Sandwich::of(&tree, function, max_nodes)),
        MergeForm::Tree => {
            tree.truncate(max_nodes);
            MergeAnswer::Tree(tree.to_bytes().into())
        }
        MergeForm::Flamegraph | MergeForm::Dot | MergeForm::Pprof => {
            // The table is made first, so that it has the functions that the graph merges into `other`.
            let table = table_rows.map(|max_rows| function_table(&tree, max_rows));
            tree.truncate(max_nodes);
            match table {
                Some(table) => MergeAnswer::FlamegraphAndFunctions(tree.flamegraph(), table),
                None => MergeAnswer::Flamegraph(tree.flamegraph()),
            }
        }
    }
}

fn function_table(tree: &Tree, max_rows: usize) -> FunctionTable {
    let mut table = FunctionTable::of(tree);
    table.truncate(max_rows);
    table
}

/// Encodes a pprof for an RPC message. Its size is limited because several copies of a message are in memory.
fn encode_for_message(profile: ProfileMerge, meta: PprofMeta) -> Result<Bytes, Fault> {
    let mut out = Vec::new();
    for chunk in profile.into_chunks(meta) {
        if out.len() + chunk.len() > MAX_PPROF_MESSAGE_BYTES {
            let found = "the merged profile is too large for one message";
            return Err(Fault::over(FaultId::AnswerTooLarge, found, format_args!("{MAX_PPROF_MESSAGE_BYTES} bytes")));
        }
        out.extend_from_slice(&chunk);
    }
    Ok(out.into())
}

pub(crate) fn pprof_meta(request: &MergeRequest, range: Option<TimeRange>) -> PprofMeta {
    PprofMeta {
        profile_type: request.wanted.profile_type.clone(),
        end_nanos: range.map_or(0, |r| r.to_nanos),
        go_pgo: request.go_pgo,
        ..PprofMeta::default()
    }
}
