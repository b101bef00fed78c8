//! Encodes and decodes answers to queries.

use bytes::Bytes;
use flamestore_contract::{Answer, AnswerPart, QueryResult, pack, unpack};
use flamestore_flamegraph::columns::{ProfileColumns, TreeColumns};
use flamestore_flamegraph::heatmap::{Observation, ObservedSeries, OmittedSpans};
use flamestore_flamegraph::{ProfileMerge, SampleTable, Tree};
use flamestore_model::{
    Annotation, Completeness, Cost, Fault, LabelSet, Missing, Note, Point, ProfileId, QueryCost, Reads, SeriesPoints,
    TimeRange,
};
use flamestore_proto::flamestore::internal::v1 as wire;
use flamestore_stacks::tables::NO_MAPPING;
use flamestore_stacks::{Function, Line, Location, Mapping};
use wire::read_answer::Result as WireResult;

use crate::strings::{self, Table, fixed, malformed};

pub fn to_wire(part: AnswerPart) -> Result<wire::ReadAnswer, Fault> {
    let (result, rest) = part.answer.split();
    Ok(wire::ReadAnswer { result: result.map(result_to_wire).transpose()?, has_more: !part.is_last, ..envelope(rest) })
}

pub fn from_wire(message: wire::ReadAnswer) -> Result<AnswerPart, Fault> {
    let is_last = !message.has_more;
    let (result, rest) = open(message)?.split();
    let value = result.map(result_from_wire).transpose()?;
    Ok(AnswerPart { answer: rest.map(|()| value), is_last, memory: None })
}

pub(crate) fn response_to_wire(answer: Answer<Bytes>) -> wire::ReadAnswer {
    let (response, rest) = answer.split();
    wire::ReadAnswer { result: Some(WireResult::Response(response)), ..envelope(rest) }
}

pub(crate) fn response_from_wire(message: wire::ReadAnswer) -> Result<Answer<Bytes>, Fault> {
    match open(message)?.split() {
        (Some(WireResult::Response(response)), rest) => Ok(rest.map(|()| response)),
        _ => Err(malformed("a response")),
    }
}

fn envelope(Answer { mut completeness, reads, .. }: Answer<()>) -> wire::ReadAnswer {
    let unasked = completeness.take_unasked();
    let missing = completeness.iter().map(|missing| missing.name().to_owned()).collect();
    wire::ReadAnswer { missing, unasked, reads: reads_to_wire(&reads), ..Default::default() }
}

fn open(message: wire::ReadAnswer) -> Result<Answer<Option<WireResult>>, Fault> {
    let wire::ReadAnswer { fault, missing, unasked, reads, result, .. } = message;
    crate::fault::check(fault)?;
    let mut completeness = Completeness::parse(missing.iter().map(String::as_str));
    completeness.merge(&unasked.into_iter().map(Missing::Unasked).collect());
    Ok(Answer { value: result, completeness, reads: reads_from_wire(&reads) })
}

fn result_to_wire(result: QueryResult) -> Result<WireResult, Fault> {
    Ok(match result {
        QueryResult::Labels(sets) => WireResult::Labels(labels_to_wire(&sets)),
        QueryResult::Points(series) => WireResult::Points(points_to_wire(&series)),
        QueryResult::Spans(series) => WireResult::Spans(spans_to_wire(&series)),
        QueryResult::Tree(tree) => WireResult::Tree(tree_to_wire(tree)),
        QueryResult::Profile(merge) => WireResult::Profile(profile_to_wire(merge)),
        QueryResult::Cost(cost) => {
            WireResult::Cost(wire::CostResult { numbers: [cost.heads, cost.blocks].iter().flat_map(numbers).collect() })
        }
        QueryResult::Bounds(range) => {
            let TimeRange { from_nanos, to_nanos } = range.unwrap_or(TimeRange { from_nanos: 0, to_nanos: 0 });
            WireResult::Bounds(wire::BoundsResult { found: range.is_some(), from_nanos, to_nanos })
        }
        QueryResult::Series(sum) => WireResult::Series(pack(&sum)?.into()),
        QueryResult::Quantities(sum) => WireResult::Quantities(pack(&sum)?.into()),
        QueryResult::Samples(table) => WireResult::Samples(pack(&table)?.into()),
    })
}

fn result_from_wire(result: WireResult) -> Result<QueryResult, Fault> {
    Ok(match result {
        WireResult::Labels(sets) => QueryResult::Labels(labels_from_wire(sets)?),
        WireResult::Points(points) => QueryResult::Points(points_from_wire(points)?),
        WireResult::Spans(spans) => QueryResult::Spans(spans_from_wire(spans)?),
        WireResult::Tree(tree) => QueryResult::Tree(tree_from_wire(tree)?),
        WireResult::Profile(merge) => QueryResult::Profile(profile_from_wire(merge)?),
        WireResult::Cost(cost) => {
            let (heads, blocks) = cost.numbers.split_at_checked(COST_NUMBERS).ok_or_else(|| malformed("a cost"))?;
            QueryResult::Cost(QueryCost { heads: cost_of(heads)?, blocks: cost_of(blocks)? })
        }
        WireResult::Bounds(bounds) => {
            let range = TimeRange { from_nanos: bounds.from_nanos, to_nanos: bounds.to_nanos };
            QueryResult::Bounds(Some(range).filter(|_| bounds.found))
        }
        WireResult::Series(sum) => QueryResult::Series(unpack(&sum)?),
        WireResult::Quantities(sum) => QueryResult::Quantities(unpack(&sum)?),
        WireResult::Samples(table) => {
            let table = Some(unpack(&table)?).filter(SampleTable::is_consistent);
            QueryResult::Samples(table.ok_or_else(|| malformed("a table of samples"))?)
        }
        WireResult::Response(_) => return Err(malformed("an answer")),
    })
}

const COST_NUMBERS: usize = 7;

fn numbers(cost: &Cost) -> [u64; COST_NUMBERS] {
    let Cost { parts, series, profiles, samples, index_bytes, profile_bytes, symbol_bytes } = *cost;
    [parts, series, profiles, samples, index_bytes, profile_bytes, symbol_bytes]
}

fn cost_of(numbers: &[u64]) -> Result<Cost, Fault> {
    let [parts, series, profiles, samples, index_bytes, profile_bytes, symbol_bytes] =
        <[u64; COST_NUMBERS]>::try_from(numbers).map_err(|_| malformed("a cost"))?;
    Ok(Cost { parts, series, profiles, samples, index_bytes, profile_bytes, symbol_bytes })
}

fn reads_to_wire(reads: &Reads) -> Vec<u64> {
    let Reads {
        blocks,
        cached_blocks,
        tables,
        cached_tables,
        requests,
        bytes,
        pages,
        cached_pages,
        cached_page_bytes,
        damaged_pages,
    } = *reads;
    vec![
        blocks,
        cached_blocks,
        tables,
        cached_tables,
        requests,
        bytes,
        pages,
        cached_pages,
        cached_page_bytes,
        damaged_pages,
    ]
}

/// Counters that the sender does not know are 0. Counters that this version does not know are ignored.
fn reads_from_wire(numbers: &[u64]) -> Reads {
    let number = |at: usize| numbers.get(at).copied().unwrap_or(0);
    Reads {
        blocks: number(0),
        cached_blocks: number(1),
        tables: number(2),
        cached_tables: number(3),
        requests: number(4),
        bytes: number(5),
        pages: number(6),
        cached_pages: number(7),
        cached_page_bytes: number(8),
        damaged_pages: number(9),
    }
}

fn labels_to_wire(sets: &[LabelSet]) -> wire::LabelsResult {
    let mut table = Table::default();
    let labels = sets.iter().map(|set| table.labels(set)).collect();
    wire::LabelsResult { labels, strings: table.finish() }
}

fn labels_from_wire(result: wire::LabelsResult) -> Result<Vec<LabelSet>, Fault> {
    let strings = strings::from_wire(result.strings)?;
    result.labels.into_iter().map(|set| strings::label_set(&strings, set)).collect()
}

pub(crate) fn points_to_wire(series: &[SeriesPoints]) -> wire::PointsResult {
    let mut table = Table::default();
    let series = series.iter().map(|one| wire::PointSeries {
        labels: Some(table.labels(&one.labels)),
        times: one.points.iter().map(|p| p.time_nanos).collect(),
        durations: match one.points.iter().any(|p| p.duration_nanos != 0) {
            true => one.points.iter().map(|p| p.duration_nanos).collect(),
            false => Vec::new(),
        },
        totals: one.points.iter().map(|p| p.total).collect(),
        profile_ids: one.points.iter().flat_map(|p| p.profile_id.0).collect::<Vec<u8>>().into(),
        note_times: one.notes.iter().map(|note| note.time_nanos).collect(),
        notes: one
            .notes
            .iter()
            .flat_map(|note| [&note.annotation.key, &note.annotation.value])
            .map(|text| table.id(text))
            .collect(),
    });
    let series = series.collect();
    wire::PointsResult { series, strings: table.finish() }
}

pub(crate) fn points_from_wire(result: wire::PointsResult) -> Result<Vec<SeriesPoints>, Fault> {
    let strings = strings::from_wire(result.strings)?;
    let series = result.series.into_iter().map(|one| {
        let ids = profile_ids(&one.profile_ids)?;
        equal_lengths(&[one.times.len(), one.totals.len(), ids.len()])?;
        equal_lengths(&[one.note_times.len() * 2, one.notes.len()])?;
        if !one.durations.is_empty() {
            equal_lengths(&[one.times.len(), one.durations.len()])?;
        }
        let point = |(at, profile_id): (usize, ProfileId)| Point {
            time_nanos: one.times[at],
            duration_nanos: one.durations.get(at).copied().unwrap_or(0),
            total: one.totals[at],
            profile_id,
        };
        let note = |(time_nanos, texts): (&i64, &[u32])| {
            let [key, value] = [texts[0], texts[1]].map(|id| strings::get(&strings, id));
            Ok(Note { time_nanos: *time_nanos, annotation: Annotation::new(key?, value?) })
        };
        Ok(SeriesPoints {
            labels: strings::labels(&strings, one.labels)?,
            points: ids.into_iter().enumerate().map(point).collect(),
            notes: one.note_times.iter().zip(one.notes.chunks_exact(2)).map(note).collect::<Result<_, Fault>>()?,
        })
    });
    series.collect()
}

fn spans_to_wire(series: &[ObservedSeries]) -> wire::SpansResult {
    let mut table = Table::default();
    let series = series.iter().map(|one| wire::SpanSeries {
        labels: Some(table.labels(&one.labels)),
        times: one.observed.iter().map(|o| o.time_nanos).collect(),
        values: one.observed.iter().map(|o| o.value).collect(),
        profile_ids: one.observed.iter().flat_map(|o| o.profile_id.0).collect::<Vec<u8>>().into(),
        span_ids: one.observed.iter().map(|o| o.span_id).collect(),
        trace_ids: one.observed.iter().flat_map(|o| o.trace_id.to_be_bytes()).collect::<Vec<u8>>().into(),
        omitted_count: one.omitted.count,
        omitted_total: one.omitted.total,
    });
    let series = series.collect();
    wire::SpansResult { series, strings: table.finish() }
}

fn spans_from_wire(result: wire::SpansResult) -> Result<Vec<ObservedSeries>, Fault> {
    let strings = strings::from_wire(result.strings)?;
    let series = result.series.into_iter().map(|one| {
        let ids = profile_ids(&one.profile_ids)?;
        let traces = one.trace_ids.chunks(16);
        equal_lengths(&[one.times.len(), one.values.len(), ids.len(), one.span_ids.len(), traces.len()])?;
        let rows = one.times.iter().zip(&one.values).zip(ids).zip(&one.span_ids).zip(traces);
        let observed = rows.map(|((((time_nanos, value), profile_id), span_id), trace_id)| {
            let trace_id = u128::from_be_bytes(fixed(trace_id, "a trace id")?);
            Ok(Observation { time_nanos: *time_nanos, value: *value, profile_id, span_id: *span_id, trace_id })
        });
        Ok(ObservedSeries {
            labels: strings::labels(&strings, one.labels)?,
            observed: observed.collect::<Result<_, Fault>>()?,
            omitted: OmittedSpans { count: one.omitted_count, total: one.omitted_total },
        })
    });
    series.collect()
}

fn tree_to_wire(tree: Tree) -> wire::TreeResult {
    let TreeColumns { strings, parents, names, self_values } = tree.into_columns();
    let self_values = self_values.into_iter().map(i64::cast_unsigned).collect();
    wire::TreeResult { strings: Some(strings::to_wire(&strings)), parents, names, self_values }
}

fn tree_from_wire(result: wire::TreeResult) -> Result<Tree, Fault> {
    let wire::TreeResult { strings, parents, names, self_values } = result;
    let self_values = self_values.into_iter().map(u64::cast_signed).collect();
    Tree::from_columns(TreeColumns { strings: strings::from_wire(strings)?, parents, names, self_values })
}

fn profile_to_wire(merge: ProfileMerge) -> wire::ProfileResult {
    let columns = merge.into_columns();
    wire::ProfileResult {
        functions: columns.functions.iter().flat_map(|f| [f.name, f.system_name, f.filename]).collect(),
        start_lines: columns.functions.iter().map(|f| f.start_line).collect(),
        mapping_addresses: columns
            .mappings
            .iter()
            .flat_map(|m| [m.memory_start, m.memory_limit, m.file_offset])
            .collect(),
        mappings: columns.mappings.iter().flat_map(|m| [m.filename, m.build_id, m.flags.into()]).collect(),
        addresses: columns.locations.iter().map(|l| l.address).collect(),
        locations: columns
            .locations
            .iter()
            .flat_map(|l| [l.mapping.wrapping_add(1), l.end_line - l.first_line, l.is_folded.into()])
            .collect(),
        // Lines are sent in the order of their locations, so the number of lines of each location is enough to assign
        // them.
        line_functions: lines(&columns).map(|line| line.function).collect(),
        lines: lines(&columns).map(|line| line.line).collect(),
        strings: Some(strings::to_wire(&columns.strings)),
        stack_parents: columns.stack_parents,
        stack_locations: columns.stack_locations.iter().map(|location| location.wrapping_add(1)).collect(),
        values: columns.values.into_iter().map(i64::cast_unsigned).collect(),
    }
}

fn lines(columns: &ProfileColumns) -> impl Iterator<Item = &Line> {
    columns.locations.iter().flat_map(|l| &columns.lines[l.first_line as usize..l.end_line as usize])
}

fn profile_from_wire(result: wire::ProfileResult) -> Result<ProfileMerge, Fault> {
    let wire::ProfileResult {
        strings,
        functions,
        start_lines,
        mapping_addresses,
        mappings,
        addresses,
        locations,
        line_functions,
        lines,
        stack_parents,
        stack_locations,
        values,
    } = result;
    equal_lengths(&[functions.len(), start_lines.len() * 3])?;
    equal_lengths(&[mappings.len(), mapping_addresses.len()])?;
    equal_lengths(&[locations.len(), addresses.len() * 3])?;
    equal_lengths(&[line_functions.len(), lines.len()])?;
    let function =
        |(row, start_line): (&[u32], i64)| Function { name: row[0], system_name: row[1], filename: row[2], start_line };
    let mapping = |(row, addresses): (&[u32], &[u64])| Mapping {
        memory_start: addresses[0],
        memory_limit: addresses[1],
        file_offset: addresses[2],
        filename: row[0],
        build_id: row[1],
        flags: row[2] as u8,
    };
    let mut next_line = 0u32;
    let location = |(row, address): (&[u32], u64)| {
        let first_line = next_line;
        next_line = next_line.saturating_add(row[1]);
        let mapping = if row[0] == 0 { NO_MAPPING } else { row[0] - 1 };
        Location { mapping, address, is_folded: row[2] != 0, first_line, end_line: next_line }
    };
    ProfileMerge::from_columns(ProfileColumns {
        strings: strings::from_wire(strings)?,
        functions: functions.chunks_exact(3).zip(start_lines).map(function).collect(),
        mappings: mappings.chunks_exact(3).zip(mapping_addresses.chunks_exact(3)).map(mapping).collect(),
        locations: locations.chunks_exact(3).zip(addresses).map(location).collect(),
        lines: line_functions.into_iter().zip(lines).map(|(function, line)| Line { function, line }).collect(),
        stack_parents,
        stack_locations: stack_locations.into_iter().map(|location| location.wrapping_sub(1)).collect(),
        values: values.into_iter().map(u64::cast_signed).collect(),
    })
}

fn profile_ids(bytes: &[u8]) -> Result<Vec<ProfileId>, Fault> {
    bytes.chunks(16).map(|id| fixed(id, "a profile id").map(ProfileId)).collect()
}

fn equal_lengths(lengths: &[usize]) -> Result<(), Fault> {
    match lengths.windows(2).all(|pair| pair[0] == pair[1]) {
        true => Ok(()),
        false => Err(malformed("the columns of an answer")),
    }
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;
    use flamestore_model::Labels;

    use super::*;

    fn round_trip(value: QueryResult) -> String {
        let reads = Reads { blocks: 1, damaged_pages: 9, ..Reads::default() };
        let answer = Answer { value, completeness: Missing::ingester("x").into(), reads };
        let back = from_wire(to_wire(AnswerPart::last(answer)).unwrap()).unwrap().answer;
        assert_eq!((back.completeness, back.reads), (Missing::ingester("x").into(), reads));
        format!("{:?}", back.value.unwrap())
    }

    #[test]
    fn answers_round_trip() {
        let labels = Labels::from_pairs([("a", "b"), ("c", ""), ("service_name", "b")]);
        let id = ProfileId([9; 16]);
        let range = TimeRange { from_nanos: -1, to_nanos: i64::MAX };
        let points = [0, 15]
            .map(|duration_nanos| Point { time_nanos: -3, duration_nanos, total: i64::MAX, profile_id: id })
            .to_vec();
        let notes = vec![Note { time_nanos: 4, annotation: Annotation::new("k", "v") }];
        let observed = vec![Observation { time_nanos: 1, value: 2, profile_id: id, span_id: u64::MAX, trace_id: 1 }];
        let cost = Cost { parts: 1, symbol_bytes: 7, ..Cost::default() };
        for result in [
            QueryResult::Labels(vec![labels.iter().cloned().collect(), Vec::new()]),
            QueryResult::Points(vec![SeriesPoints { labels: labels.clone(), points, notes }]),
            QueryResult::Spans(vec![ObservedSeries { labels, observed, omitted: OmittedSpans { count: 4, total: 5 } }]),
            QueryResult::Cost(QueryCost { heads: Cost::default(), blocks: cost }),
            QueryResult::Bounds(None),
            QueryResult::Bounds(Some(range)),
            QueryResult::Profile(ProfileMerge::default()),
        ] {
            assert_eq!(round_trip(result.clone()), format!("{result:?}"));
        }
        let mut merger = TreeMerger::default();
        let main = merger.add_child(0, "main", 1);
        merger.add_child(main, "ü", i64::MAX - 1);
        let tree = QueryResult::Tree(merger.finish());
        assert_eq!(round_trip(tree.clone()), format!("{tree:?}"));
    }

    #[test]
    fn malformed_columns_are_refused() {
        let series = wire::PointSeries { times: vec![1], ..Default::default() };
        let result = WireResult::Points(wire::PointsResult { strings: None, series: vec![series] });
        assert!(from_wire(wire::ReadAnswer { result: Some(result), ..Default::default() }).is_err());
    }
}
