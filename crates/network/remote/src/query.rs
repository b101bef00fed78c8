//! Encodes and decodes queries and their scopes.

use flamestore_contract::{
    BlockRef, DeletedProfiles, InstanceShare, QuantityQuery, Query, Scope, SeriesQuery, Unlisted, pack, unpack,
};
use flamestore_model::labels::names::SAMPLING_PERIOD;
use flamestore_model::{
    Fault, FrameFilter, FramePatterns, LabelQuery, LabelsWanted, LeafFrame, MatchOp, Matcher, ProfileId, ProfileType,
    Select, Selector, SpanQuery, StackFilter, TimeRange, TreeQuery,
};
use flamestore_proto::flamestore::internal::v1 as wire;
use wire::query::Kind;
use wire::read_request::Scope as WireScope;

use crate::answer::{points_from_wire, points_to_wire};
use crate::strings::{fixed, malformed};

const OPERATORS: [MatchOp; 4] = [MatchOp::Equal, MatchOp::NotEqual, MatchOp::Regex, MatchOp::NotRegex];

pub fn to_wire(query: &Query) -> Result<wire::Query, Fault> {
    let kind = match query {
        Query::Labels(_) => Kind::Labels,
        Query::Points(query) if query.timed => Kind::TimedPoints,
        Query::Points(_) => Kind::Points,
        Query::Spans(_) => Kind::Spans,
        Query::Tree(_) => Kind::Tree,
        Query::Profile(_) => Kind::Profile,
        Query::Cost { .. } => Kind::Cost,
        Query::Bounds { .. } => Kind::Bounds,
        Query::Series(_) => Kind::Series,
        Query::Quantities(_) => Kind::Quantities,
        Query::Samples(_) => Kind::Samples,
    };
    let mut message = wire::Query { kind: kind.into(), ..Default::default() };
    if let Some(select) = query.select() {
        message.profile_type = select.profile_type.as_ref().map(ToString::to_string).unwrap_or_default();
        message.matchers = select.selector.matchers.iter().map(matcher_to_wire).collect();
        message.from_nanos = select.range.from_nanos;
        message.to_nanos = select.range.to_nanos;
        message.profile_ids = select.profile_ids.iter().map(|id| id.0.to_vec().into()).collect();
        message.span_ids = select.span_ids.clone();
        message.trace_ids = select.trace_ids.iter().map(|id| id.to_be_bytes().to_vec().into()).collect();
    }
    match query {
        Query::Points(query) | Query::Tree(query) | Query::Profile(query) | Query::Samples(query) => {
            add_filter(query, &mut message)
        }
        Query::Series(SeriesQuery { points, grid, options }) => {
            add_filter(points, &mut message);
            message.steps = pack(&(grid, options))?.into();
        }
        Query::Quantities(QuantityQuery { points, steps, more, share }) => {
            add_filter(points, &mut message);
            message.steps = pack(steps)?.into();
            message.more_points = Some(points_to_wire(more));
            message.share_count = share.count;
            message.share_index = share.index;
        }
        Query::Cost { exact, .. } => message.exact = *exact,
        Query::Labels(query) => match &query.wanted {
            LabelsWanted::Names => message.only_label_names = true,
            LabelsWanted::Of(names) => {
                message.some_labels = true;
                message.label_names = names.clone();
            }
            LabelsWanted::All => {}
            // Without `some_labels`, the names are those of pseudo-labels that are returned beside all labels.
            LabelsWanted::AllAndPeriod => message.label_names = vec![SAMPLING_PERIOD.to_owned()],
        },
        Query::Bounds { from_nanos } => message.from_nanos = *from_nanos,
        Query::Spans(query) => message.largest_spans = query.largest.and_then(|it| it.try_into().ok()).unwrap_or(0),
    }
    Ok(message)
}

fn add_filter(query: &TreeQuery, message: &mut wire::Query) {
    let patterns = query.stacks.frames.patterns().clone();
    message.call_site = query.stacks.call_site.clone();
    message.uncached = query.uncached;
    message.origins = query.origins;
    message.files = query.files;
    message.joins_points = query.joins_points;
    message.only_loads_names = query.only_loads_names;
    message.some_labels = query.group_by.is_some();
    message.label_names = query.group_by.clone().unwrap_or_default();
    message.include = patterns.include;
    message.exclude = patterns.exclude;
    message.include_regex = patterns.include_regex;
    message.exclude_regex = patterns.exclude_regex;
    if !patterns.leaves.is_empty() {
        let frames = patterns.leaves.into_iter().map(|LeafFrame { name, file }| wire::leaves::Frame { name, file });
        message.leaves = Some(wire::Leaves { kind: message.kind, frames: frames.collect() });
        message.kind = Kind::WithLeaves.into();
    }
}

fn matcher_to_wire(matcher: &Matcher) -> wire::Matcher {
    wire::Matcher { name: matcher.name.clone(), operator: matcher.op.as_str().into(), value: matcher.value.clone() }
}

pub fn from_wire(mut query: wire::Query) -> Result<Query, Fault> {
    let steps = std::mem::take(&mut query.steps);
    let more_points = query.more_points.take();
    let kind = query.leaves.as_ref().map_or(query.kind(), wire::Leaves::kind);
    let leaves = query.leaves.take().unwrap_or_default().frames;
    let leaves = leaves.into_iter().map(|wire::leaves::Frame { name, file }| LeafFrame { name, file }).collect();
    let uncached = query.uncached;
    let origins = query.origins;
    let files = query.files;
    let joins_points = query.joins_points;
    let only_loads_names = query.only_loads_names;
    let select = select(&query)?;
    let tree = |query: wire::Query, select| {
        let wire::Query { call_site, include, exclude, include_regex, exclude_regex, some_labels, label_names, .. } =
            query;
        let frames = FrameFilter::new(FramePatterns { include, exclude, include_regex, exclude_regex, leaves })?;
        Ok::<_, Fault>(TreeQuery {
            select,
            stacks: StackFilter { call_site, frames },
            group_by: some_labels.then_some(label_names),
            timed: matches!(kind, Kind::TimedPoints | Kind::Quantities),
            uncached,
            origins,
            files,
            joins_points,
            only_loads_names,
        })
    };
    Ok(match kind {
        Kind::Labels => {
            let wanted = match (query.only_label_names, query.some_labels) {
                (true, _) => LabelsWanted::Names,
                (_, true) => LabelsWanted::Of(query.label_names),
                _ if query.label_names == [SAMPLING_PERIOD] => LabelsWanted::AllAndPeriod,
                _ => LabelsWanted::All,
            };
            Query::Labels(LabelQuery { select, wanted })
        }
        Kind::Points | Kind::TimedPoints => Query::Points(tree(query, select)?),
        Kind::Spans => Query::Spans(SpanQuery {
            select,
            largest: (query.largest_spans > 0).then_some(query.largest_spans as usize),
        }),
        Kind::Tree => Query::Tree(tree(query, select)?),
        Kind::Profile => Query::Profile(tree(query, select)?),
        Kind::Cost => Query::Cost { select, exact: query.exact },
        Kind::Bounds => Query::Bounds { from_nanos: query.from_nanos },
        Kind::Series => {
            let (grid, options) = unpack(&steps)?;
            Query::Series(SeriesQuery { points: tree(query, select)?, grid, options })
        }
        Kind::Quantities => {
            let more = points_from_wire(more_points.unwrap_or_default())?.into();
            let share = InstanceShare { index: query.share_index, count: query.share_count.max(1) };
            if share.index >= share.count {
                return Err(malformed("a share of instances"));
            }
            Query::Quantities(QuantityQuery { points: tree(query, select)?, steps: unpack(&steps)?, more, share })
        }
        Kind::Samples => Query::Samples(tree(query, select)?),
        Kind::Unspecified | Kind::WithLeaves => return Err(malformed("a kind of query")),
    })
}

fn select(query: &wire::Query) -> Result<Select, Fault> {
    let matcher = |m: &wire::Matcher| {
        let op = OPERATORS.into_iter().find(|op| op.as_str() == m.operator).ok_or_else(|| malformed("a matcher"))?;
        Matcher::new(m.name.clone(), op, m.value.clone())
    };
    Ok(Select {
        profile_type: match query.profile_type.as_str() {
            "" => None,
            id => Some(ProfileType::parse(id)?),
        },
        selector: Selector { matchers: query.matchers.iter().map(matcher).collect::<Result<_, _>>()? },
        range: TimeRange { from_nanos: query.from_nanos, to_nanos: query.to_nanos },
        profile_ids: query
            .profile_ids
            .iter()
            .map(|id| fixed(id, "a profile id").map(ProfileId))
            .collect::<Result<_, _>>()?,
        span_ids: query.span_ids.clone(),
        type_parts: Vec::new(),
        trace_ids: query
            .trace_ids
            .iter()
            .map(|id| fixed(id, "a trace id").map(u128::from_be_bytes))
            .collect::<Result<_, _>>()?,
    })
}

pub fn scope_to_wire(scope: &Scope) -> WireScope {
    match scope {
        Scope::Everything => WireScope::Everything(wire::Everything {}),
        Scope::Unlisted(unlisted) => WireScope::Unlisted(unlisted_to_wire(unlisted)),
        Scope::Copy { ingester, unlisted } => {
            WireScope::Copy(wire::LogCopy { ingester: ingester.clone(), unlisted: Some(unlisted_to_wire(unlisted)) })
        }
        Scope::Blocks(blocks) => {
            let mut deletions: Vec<wire::Deletion> = Vec::new();
            let mut index_of = |deleted: &DeletedProfiles| {
                let deletion = wire::Deletion {
                    selector: deleted.selector.to_string(),
                    from_nanos: deleted.range.from_nanos,
                    until_nanos: deleted.range.to_nanos,
                };
                let known = deletions.iter().position(|known| *known == deletion);
                known.unwrap_or_else(|| {
                    deletions.push(deletion);
                    deletions.len() - 1
                }) as u32
            };
            let blocks = blocks.iter().map(|block| wire::BlockRef {
                id: block.id.to_be_bytes().to_vec().into(),
                deletions: block.deleted.iter().map(&mut index_of).collect(),
                datasets: block.datasets.iter().flat_map(|range| [range.start as u32, range.end as u32]).collect(),
            });
            let blocks = blocks.collect();
            WireScope::Blocks(wire::Blocks { blocks, deletions })
        }
    }
}

pub fn scope_from_wire(scope: Option<WireScope>) -> Result<Scope, Fault> {
    Ok(match scope.ok_or_else(|| malformed("the scope of a query"))? {
        WireScope::Everything(_) => Scope::Everything,
        WireScope::Unlisted(unlisted) => Scope::Unlisted(unlisted_from_wire(unlisted)),
        WireScope::Copy(wire::LogCopy { ingester, unlisted }) => {
            let unlisted = unlisted.ok_or_else(|| malformed("the scope of a query"))?;
            Scope::Copy { ingester, unlisted: unlisted_from_wire(unlisted) }
        }
        WireScope::Blocks(wire::Blocks { blocks, deletions }) => {
            let deletion = |d: wire::Deletion| {
                let range = TimeRange { from_nanos: d.from_nanos, to_nanos: d.until_nanos };
                Ok(DeletedProfiles { selector: Selector::parse(&d.selector)?, range })
            };
            let deletions: Vec<DeletedProfiles> = deletions.into_iter().map(deletion).collect::<Result<_, Fault>>()?;
            let block = |block: wire::BlockRef| {
                let deleted = block.deletions.iter().map(|at| {
                    deletions.get(*at as usize).cloned().ok_or_else(|| malformed("a reference to a deletion"))
                });
                let id = u128::from_be_bytes(fixed(&block.id, "the id of a block")?);
                let datasets = block.datasets.chunks_exact(2).map(|pair| pair[0] as usize..pair[1] as usize).collect();
                Ok(BlockRef { id, deleted: deleted.collect::<Result<_, Fault>>()?, datasets })
            };
            Scope::Blocks(blocks.into_iter().map(block).collect::<Result<_, Fault>>()?)
        }
    })
}

fn unlisted_to_wire(Unlisted { snapshot, from_epoch, listed_epochs }: &Unlisted) -> wire::Unlisted {
    wire::Unlisted { snapshot: *snapshot, from_epoch: *from_epoch, listed_epochs: listed_epochs.clone() }
}

fn unlisted_from_wire(wire::Unlisted { snapshot, from_epoch, mut listed_epochs }: wire::Unlisted) -> Unlisted {
    listed_epochs.sort_unstable();
    Unlisted { snapshot, from_epoch, listed_epochs }
}

#[cfg(test)]
mod tests {
    use flamestore_contract::QuantitySteps;
    use flamestore_flamegraph::series::Grid;
    use flamestore_model::{Labels, Point, SeriesPoints};

    use super::*;

    fn query() -> TreeQuery {
        let select = Select {
            profile_type: Some(ProfileType::parse("a:b:c:d:e").unwrap()),
            selector: Selector::parse(r#"{service_name="x", env=~"a|b", q!~"\\d", r!="\""}"#).unwrap(),
            range: TimeRange { from_nanos: -5, to_nanos: i64::MAX },
            profile_ids: vec![ProfileId([7; 16])],
            span_ids: vec![u64::MAX, 1],
            trace_ids: vec![u128::MAX, 1],
            type_parts: Vec::new(),
        };
        let patterns =
            FramePatterns { include: vec!["f".into()], exclude_regex: vec!["g.*".into()], ..Default::default() };
        TreeQuery {
            group_by: Some(vec!["pod".into()]),
            timed: false,
            uncached: true,
            origins: true,
            files: true,
            joins_points: true,
            only_loads_names: true,
            select,
            stacks: StackFilter { call_site: vec!["main".into()], frames: FrameFilter::new(patterns).unwrap() },
        }
    }

    #[test]
    fn queries_round_trip() {
        let select = query().select;
        let steps =
            QuantitySteps { range: select.range, window: select.range, options: Default::default(), has_weights: true };
        let point = Point { time_nanos: 1, duration_nanos: 2, total: 3, profile_id: ProfileId([4; 16]) };
        let more = SeriesPoints { labels: Labels::from_pairs([("a", "b")]), points: vec![point], notes: Vec::new() };
        for asked in [
            Query::Labels(LabelQuery { select: select.clone(), wanted: LabelsWanted::Names }),
            Query::Labels(LabelQuery { select: select.clone(), wanted: LabelsWanted::Of(vec!["a".into()]) }),
            Query::Labels(LabelQuery { select: select.clone(), wanted: LabelsWanted::All }),
            Query::Labels(LabelQuery { select: select.clone(), wanted: LabelsWanted::AllAndPeriod }),
            Query::Points(query()),
            Query::Points(TreeQuery { timed: true, ..query() }),
            Query::Spans(SpanQuery { select: select.clone(), largest: Some(3) }),
            Query::Tree(query()),
            Query::Profile(query()),
            Query::Cost { select, exact: true },
            Query::Bounds { from_nanos: -4 },
            Query::Series(SeriesQuery::new(query(), Grid { start_ms: 1, end_ms: 9, step_ms: 2 }, Default::default())),
            Query::Quantities(QuantityQuery {
                more: [more].into(),
                share: InstanceShare { index: 1, count: 3 },
                ..QuantityQuery::new(query(), steps)
            }),
            Query::Samples(query()),
        ] {
            let back = from_wire(to_wire(&asked).unwrap()).unwrap();
            assert_eq!(format!("{back:?}"), format!("{asked:?}"));
        }
        assert!(from_wire(wire::Query::default()).is_err());
    }

    #[test]
    fn a_query_with_leaves_is_refused_by_a_process_that_does_not_know_them() {
        let leaf = |file: Option<&str>| LeafFrame { name: "load".into(), file: file.map(str::to_owned) };
        let mut points = TreeQuery { timed: true, ..query() };
        points.stacks.frames = points.stacks.frames.ending_in(vec![leaf(None), leaf(Some("")), leaf(Some("a.py"))]);
        let asked = Query::Points(points);
        let message = to_wire(&asked).unwrap();
        assert_eq!(format!("{:?}", from_wire(message.clone()).unwrap()), format!("{asked:?}"));
        assert!(from_wire(wire::Query { leaves: None, ..message }).is_err());
    }

    #[test]
    fn scopes_round_trip() {
        let deleted = |selector: &str| DeletedProfiles {
            selector: Selector::parse(selector).unwrap(),
            range: TimeRange { from_nanos: 1, to_nanos: 2 },
        };
        let blocks = vec![
            BlockRef {
                id: u128::MAX,
                datasets: vec![0..2, 5..6],
                deleted: vec![deleted("{a=\"b\"}"), deleted("{a=~\"c.*\"}")],
            },
            BlockRef { id: 1, datasets: Vec::new(), deleted: vec![deleted("{a=~\"c.*\"}")] },
        ];
        let unlisted = Unlisted { snapshot: 9, from_epoch: 3, listed_epochs: vec![4, 5] };
        for scope in [
            Scope::Everything,
            Scope::Unlisted(unlisted.clone()),
            Scope::Copy { ingester: "absent".into(), unlisted },
            Scope::Blocks(blocks),
        ] {
            let back = scope_from_wire(Some(scope_to_wire(&scope))).unwrap();
            assert_eq!(format!("{back:?}"), format!("{scope:?}"));
        }
    }
}
