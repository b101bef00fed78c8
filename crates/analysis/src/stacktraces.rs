//! Queries for merged stacks: as flame graphs, trees, function tables, sandwiches, DOT and pprof.

use flamestore_api::Query;
use flamestore_flamegraph::{Flamegraph, FunctionTable, GoPgo, PprofMeta, ProfileMerge, Sandwich, Tree};
use flamestore_limits::Limits;
use flamestore_model::labels::names;
use flamestore_model::{Fault, FaultId, MatchOp, Matcher, Select, TimeRange};
use flamestore_query::blocking;

use crate::frontend::{Analyzer, Caller};
use crate::quantities::{TreeQuantity, WeightedTree};
use crate::range;
use crate::select::CheckedSelect;

/// Default number of nodes in a DOT graph.
pub const DEFAULT_DOT_NODES: usize = 100;

/// Maximum size of a pprof in an RPC message. [`Analyzer::export`] has no such limit.
pub const MAX_PPROF_MESSAGE_BYTES: usize = 128 << 20;

/// The requested format of a merge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MergeForm {
    Flamegraph,
    Tree,
    /// A table of all functions with exact values. `max_nodes` limits the rows.
    Functions,
    /// The callers and callees of a function. `max_nodes` limits each of the two trees.
    Sandwich(String),
    Dot,
    Pprof,
}

/// The merged stacks in the requested format. `None` if no profile matches and the format cannot express that.
#[derive(Debug)]
pub enum MergeAnswer {
    Flamegraph(Flamegraph),
    Tree(Vec<u8>),
    Functions(FunctionTable),
    Sandwich(Sandwich),
    Dot(Option<String>),
    /// The encoded pprof. Empty if no profile matches.
    Pprof(Vec<u8>),
}

/// A request for merged stacks, not validated yet.
#[derive(Debug, Clone)]
pub struct MergeRequest {
    pub wanted: CheckedSelect,
    pub start_ms: i64,
    pub end_ms: i64,
    /// Offset into the past in milliseconds. The limits apply to the range before it is moved back.
    pub offset_ms: i64,
    pub max_nodes: Option<i64>,
    pub form: MergeForm,
    pub go_pgo: Option<GoPgo>,
}

impl MergeRequest {
    /// Returns the range to read. Returns `None` if it is older than the maximum lookback.
    pub fn range(&self, limits: &Limits, now_ms: i64) -> Result<Option<TimeRange>, Fault> {
        let range = range::checked(self.start_ms, self.end_ms, limits, now_ms)?;
        Ok(range.and_then(|range| range::moved_back(range, self.offset_ms, limits, now_ms)))
    }
}

impl Analyzer {
    /// Handles `SelectMergeStacktraces`: validates the request, merges the stacks of all readers, truncates the result,
    /// and converts it to the requested format.
    pub async fn select_merge_stacktraces(&self, caller: &Caller, request: MergeRequest) -> Result<MergeAnswer, Fault> {
        let limits = self.limits(caller);
        let max_nodes = range::max_nodes(request.max_nodes, &limits)?;
        let range = request.range(&limits, self.now_ms())?;
        match &request.form {
            MergeForm::Flamegraph | MergeForm::Tree | MergeForm::Functions | MergeForm::Sandwich(_) => {
                let tree = self.tree(caller, &request.wanted, range).await?;
                blocking(move || convert(tree, &request.form, max_nodes)).await
            }
            MergeForm::Dot => {
                let nodes = request.max_nodes.map_or(DEFAULT_DOT_NODES, |_| max_nodes);
                let profile = self.profile(caller, &request.wanted, range).await?;
                let meta = pprof_meta(&request, range);
                blocking(move || MergeAnswer::Dot((!profile.is_empty()).then(|| profile.dot(&meta, nodes)))).await
            }
            MergeForm::Pprof => {
                let mut profile = self.profile(caller, &request.wanted, range).await?;
                let meta = pprof_meta(&request, range);
                blocking(move || {
                    if request.max_nodes.is_some_and(|n| n != 0) {
                        profile.truncate(max_nodes);
                    }
                    encode_for_message(profile, meta).map(MergeAnswer::Pprof)
                })
                .await?
            }
        }
    }

    /// Handles `SelectMergeStacktraces` with `weighted`.
    pub async fn select_weighted_stacktraces(
        &self,
        caller: &Caller,
        request: MergeRequest,
    ) -> Result<(MergeAnswer, TreeQuantity), Fault> {
        if matches!(request.form, MergeForm::Dot | MergeForm::Pprof) {
            return Err(Fault::invalid("DOT and pprof cannot be weighted: use another format, or omit weighted"));
        }
        let limits = self.limits(caller);
        let max_nodes = range::max_nodes(request.max_nodes, &limits)?;
        let range = request.range(&limits, self.now_ms())?;
        let WeightedTree { tree, quantity } = self.weighted_tree(caller, &request.wanted, range).await?;
        blocking(move || (convert(tree, &request.form, max_nodes), quantity)).await
    }

    /// Handles `SelectMergeProfile`. Truncates the profile only if the request has a limit.
    pub async fn select_merge_profile(&self, caller: &Caller, request: MergeRequest) -> Result<Vec<u8>, Fault> {
        let (profile, meta) = self.merged_profile(caller, &request).await?;
        if profile.is_empty() {
            let range = request.range(&self.limits(caller), self.now_ms())?;
            let has_other_types = self.has_other_types(caller, &request.wanted, range).await?;
            return Ok(if has_other_types { UNNAMED_TYPE_PPROF.to_vec() } else { Vec::new() });
        }
        blocking(move || encode_for_message(profile, meta)).await?
    }

    /// Returns a merged profile and the metadata of its pprof. Truncates the profile only if the request has a limit.
    pub async fn merged_profile(
        &self,
        caller: &Caller,
        request: &MergeRequest,
    ) -> Result<(ProfileMerge, PprofMeta), Fault> {
        let limits = self.limits(caller);
        let range = request.range(&limits, self.now_ms())?;
        let max_nodes = match request.max_nodes {
            asked if limits.max_flamegraph_nodes_on_select_merge_profile => range::max_nodes(asked, &limits)?,
            asked => asked.and_then(|n| usize::try_from(n).ok()).unwrap_or(0),
        };
        let mut profile = self.profile(caller, &request.wanted, range).await?;
        let meta = pprof_meta(request, range);
        blocking(move || {
            profile.truncate(max_nodes);
            (profile, meta)
        })
        .await
    }

    /// Merges all matching samples without truncation. The tree is empty if `range` is `None`.
    pub async fn tree(&self, caller: &Caller, wanted: &CheckedSelect, range: Option<TimeRange>) -> Result<Tree, Fault> {
        let Some(range) = range else { return Ok(Tree::default()) };
        Ok(self.read(caller, Query::Tree(wanted.over(range))).await?.tree()?.value)
    }

    /// Whether a selected service has profiles of other types. Clients then get a pprof with a sample type. For an
    /// unknown service, they get an empty one.
    async fn has_other_types(
        &self,
        caller: &Caller,
        wanted: &CheckedSelect,
        range: Option<TimeRange>,
    ) -> Result<bool, Fault> {
        let by_name = |m: &Matcher| m.name == names::SERVICE_NAME && m.op == MatchOp::Equal;
        let (Some(range), true) = (range, wanted.selector.matchers.iter().any(by_name)) else { return Ok(false) };
        let select = Select { selector: wanted.selector.clone(), ..Select::everything(range) };
        Ok(!self.profile_types(caller, select).await?.is_empty())
    }

    async fn profile(
        &self,
        caller: &Caller,
        wanted: &CheckedSelect,
        range: Option<TimeRange>,
    ) -> Result<ProfileMerge, Fault> {
        let Some(range) = range else { return Ok(ProfileMerge::default()) };
        Ok(self.read(caller, Query::Profile(wanted.over(range))).await?.profile()?.value)
    }
}

/// Truncates a tree and converts it. The formats that need locations instead of a tree get a flame graph.
fn convert(mut tree: Tree, form: &MergeForm, max_nodes: usize) -> MergeAnswer {
    match form {
        MergeForm::Functions => {
            let mut table = FunctionTable::of(&tree);
            table.truncate(max_nodes);
            MergeAnswer::Functions(table)
        }
        MergeForm::Sandwich(function) => MergeAnswer::Sandwich(Sandwich::of(&tree, function, max_nodes)),
        MergeForm::Tree => {
            tree.truncate(max_nodes);
            MergeAnswer::Tree(tree.to_bytes())
        }
        MergeForm::Flamegraph | MergeForm::Dot | MergeForm::Pprof => {
            tree.truncate(max_nodes);
            MergeAnswer::Flamegraph(tree.flamegraph())
        }
    }
}

/// Encodes a pprof for an RPC message. Its size is limited because several copies of a message are in memory.
fn encode_for_message(profile: ProfileMerge, meta: PprofMeta) -> Result<Vec<u8>, Fault> {
    let mut out = Vec::new();
    for chunk in profile.into_chunks(meta) {
        if out.len() + chunk.len() > MAX_PPROF_MESSAGE_BYTES {
            let found = "the merged profile is too large for one message";
            return Err(Fault::over(FaultId::AnswerTooLarge, found, format_args!("{MAX_PPROF_MESSAGE_BYTES} bytes")));
        }
        out.extend_from_slice(&chunk);
    }
    Ok(out)
}

/// A pprof without samples and with one unnamed sample type.
const UNNAMED_TYPE_PPROF: [u8; 4] = [0x0a, 0, 0x32, 0];

fn pprof_meta(request: &MergeRequest, range: Option<TimeRange>) -> PprofMeta {
    PprofMeta {
        profile_type: request.wanted.profile_type.clone(),
        end_nanos: range.map_or(0, |r| r.to_nanos),
        go_pgo: request.go_pgo,
    }
}
