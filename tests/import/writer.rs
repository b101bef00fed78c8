//! Writes buckets in the formats of Pyroscope. Small pages, row groups and runs give small files the structure of large ones.

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::hash::Hash;
use std::path::Path;
use std::sync::Arc;

use flamestore_tests::protobuf::{field, number, varint};
use parquet::basic::Encoding;
use parquet::column::writer::ColumnWriter;
use parquet::file::properties::{WriterProperties, WriterVersion};
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::parser::parse_message_type;
use serde_json::json;

pub(super) const BUILD_ID: &str = "0123456789abcdef";

/// A function, its file and a line.
pub(super) type Frame = (String, String, i64);

#[derive(Clone)]
pub(super) struct Profile {
    pub(super) labels: BTreeMap<String, String>,
    pub(super) time_nanos: i64,
    /// Each has its frames from the root, its value and its span.
    pub(super) samples: Vec<(Arc<[Frame]>, i64, u64)>,
}

impl Profile {
    pub(super) fn cpu(labels: &[(&str, &str)], time_nanos: i64) -> Self {
        let kind = [("__name__", "process_cpu"), ("__type__", "cpu"), ("__unit__", "nanoseconds")];
        let period = [("__period_type__", "cpu"), ("__period_unit__", "nanoseconds")];
        let labels = [&kind[..], &period, labels].concat().into_iter().map(|(name, value)| (name.into(), value.into()));
        Profile { labels: labels.collect(), time_nanos, samples: Vec::new() }
    }

    /// Adds a stack such as `main;work`. The line of a function is the length of its name.
    pub(super) fn with(mut self, stack: &str, value: i64, span: u64) -> Self {
        let frames = stack.split(';').map(|name| (name.to_owned(), "shop.go".to_owned(), name.len() as i64));
        self.samples.push((frames.collect(), value, span));
        self
    }
}

struct Interned<T>(Vec<T>, HashMap<T, i64>);

impl<T: Clone + Eq + Hash> Interned<T> {
    fn starting_with(first: impl IntoIterator<Item = T>) -> Self {
        let mut all = Interned(Vec::new(), HashMap::new());
        first.into_iter().for_each(|item| _ = all.id(item));
        all
    }

    fn id(&mut self, item: T) -> i64 {
        *self.1.entry(item).or_insert_with_key(|item| {
            self.0.push(item.clone());
            self.0.len() as i64 - 1
        })
    }
}

/// The parts that both storages have. There is one partition, with one mapping.
struct Dataset {
    profiles: Vec<u8>,
    series: Vec<u8>,
    tree: Vec<u8>,
    nodes: usize,
    /// A function and a line.
    locations: Vec<[i64; 2]>,
    /// A name and a file.
    functions: Vec<[i64; 2]>,
    strings: Vec<String>,
    range_ms: [i64; 2],
    page_rows: usize,
}

impl Dataset {
    fn of(profiles: &[Profile]) -> Self {
        let mut sorted: Vec<&Profile> = profiles.iter().collect();
        sorted.sort_by_key(|profile| (&profile.labels, profile.time_nanos));
        let build_id = json!({"repository": "https://example.com/shop", "build_id": BUILD_ID}).to_string();
        let mut strings = Interned::starting_with(["", "/app/shop", &build_id].map(String::from));
        let mut functions = Interned::starting_with([]);
        let mut locations = Interned::starting_with([]);
        let mut nodes = Interned::starting_with([[-1, 0]]);
        let mut series = Interned::starting_with([]);
        let mut rows = Vec::new();
        let mut stacks = HashMap::new();
        for profile in sorted {
            let mut stack = |frames: &Arc<[Frame]>| {
                let node = |parent, (name, file, line): &Frame| {
                    let function = functions.id([strings.id(name.clone()), strings.id(file.clone())]);
                    nodes.id([parent, locations.id([function, *line])])
                };
                *stacks.entry(frames.as_ptr()).or_insert_with(|| frames.iter().fold(0, node))
            };
            let mut row = [series.id(&profile.labels), 0, profile.time_nanos, 10_000_000_000].map(|n| vec![n]).to_vec();
            row.push(profile.samples.iter().map(|sample| stack(&sample.0)).collect());
            row.push(profile.samples.iter().map(|sample| sample.1).collect());
            row.push(profile.samples.iter().map(|sample| sample.2.swap_bytes() as i64).collect());
            rows.push(row);
        }
        let mut tree = Vec::new();
        let mut last_parent = 0;
        for pair in nodes.0.chunks(2) {
            tree.push(0xff);
            for [parent, location] in pair {
                tree.extend([zigzag(parent - last_parent) as u32, *location as u32].map(u32::to_le_bytes).concat());
                last_parent = *parent;
            }
        }
        let schema = "required int32 SeriesIndex; required int64 StacktracePartition; required int64 TimeNanos;
            optional int64 DurationNanos; required group Samples (LIST) { repeated group list { required group element {
            required int64 StacktraceID; required int64 Value; optional int64 SpanID; } } }";
        let page_rows = if profiles.len() < 100 { 2 } else { 256 };
        let times = || profiles.iter().map(|profile| profile.time_nanos / 1_000_000);
        Dataset {
            profiles: table(schema, &rows, &[], page_rows),
            series: series_index(&series.0),
            tree,
            nodes: nodes.0.len(),
            locations: locations.0,
            functions: functions.0,
            strings: strings.0,
            range_ms: [times().min().unwrap(), times().max().unwrap()],
            page_rows,
        }
    }

    /// `counts` is between the head of the partition and its tree, and `places` after it.
    fn directory(&self, version: u32, counts: &[u8], places: &[u8]) -> Vec<u8> {
        let tree = [&be64(&[0, self.tree.len()])[..], &[0; 20], &be32(&[self.nodes, 0, 0, 0, 0, 0]), &crc(&self.tree)];
        let list = [&be32(&[1, 0, 0, 1]), counts, &tree.concat(), places].concat();
        sealed([b"sym1", &version.to_be_bytes()[..], &be64(&[0, list.len(), 32]), &list].concat())
    }
}

/// Writes a block of the first storage, and returns its folder.
pub(super) fn v1_block(bucket: &Path, tenant: &str, id: u32, profiles: &[Profile]) -> std::path::PathBuf {
    let folder = bucket.join(format!("{tenant}/phlaredb/{id:026}"));
    let set = Dataset::of(profiles);
    let flat = |names: &str| names.split(' ').map(|name| format!("required int64 {name};")).collect::<String>();
    let rows = |rows: Vec<Vec<i64>>| {
        rows.into_iter().map(|row| row.into_iter().map(|n| vec![n]).collect()).collect::<Vec<_>>()
    };
    let lines = "repeated group Line { required int64 FunctionId; required int64 Line; }";
    let mapping =
        "Filename BuildId MemoryStart MemoryLimit FileOffset HasFunctions HasFilenames HasLineNumbers HasInlineFrames";
    let tables = [
        (
            "locations",
            flat("MappingId Address") + lines,
            rows(set.locations.iter().map(|[f, line]| vec![0, 0, *f, *line]).collect()),
        ),
        ("mappings", flat(mapping), rows(vec![vec![1, 2, 0, 0, 0, 1, 1, 1, 1]])),
        (
            "functions",
            flat("Name SystemName Filename StartLine"),
            rows(set.functions.iter().map(|[n, f]| vec![*n, *n, *f, 1]).collect()),
        ),
        ("strings", "required binary String;".into(), rows((0..set.strings.len() as i64).map(|at| vec![at]).collect())),
    ];
    let mut files = Vec::new();
    let mut counts = Vec::new();
    let mut ranges = Vec::new();
    for (name, schema, rows) in tables {
        let groups = rows.chunks(PAGES_PER_GROUP * set.page_rows);
        counts.push(groups.len());
        ranges.extend(groups.enumerate().flat_map(|(group, rows)| [group, 0, rows.len()]));
        files.push((format!("symbols/{name}.parquet"), table(&schema, &rows, &set.strings, set.page_rows)));
    }
    let directory = set.directory(2, &be32(&counts), &be32(&ranges));
    let rest = [
        ("symbols/index.symdb", directory),
        ("symbols/stacktraces.symdb", set.tree),
        ("index.tsdb", set.series),
        ("profiles.parquet", set.profiles),
    ];
    files.extend(rest.map(|(name, bytes)| (name.to_owned(), bytes)));
    let listed: Vec<_> = files.iter().map(|(name, bytes)| json!({"relPath": name, "sizeBytes": bytes.len()})).collect();
    let [first, last] = set.range_ms.map(|ms| ms as f64 / 1e3);
    files.push((
        "meta.json".into(),
        json!({"version": 3, "minTime": first, "maxTime": last, "files": listed}).to_string().into(),
    ));
    fs::create_dir_all(folder.join("symbols")).unwrap();
    files.iter().for_each(|(name, bytes)| fs::write(folder.join(name), bytes).unwrap());
    folder
}

/// Writes a segment of the second storage, with a dataset for each service, and returns its file.
pub(super) fn v2_segment(bucket: &Path, tenant: &str, id: u32, profiles: &[Profile]) -> std::path::PathBuf {
    v2_segment_with_kinds(bucket, tenant, id, profiles, &[])
}

/// The segment also has an empty dataset of each of these kinds.
pub(super) fn v2_segment_with_kinds(
    bucket: &Path,
    tenant: &str,
    id: u32,
    profiles: &[Profile],
    kinds: &[u64],
) -> std::path::PathBuf {
    let mut by_service: BTreeMap<&str, Vec<Profile>> = BTreeMap::new();
    profiles
        .iter()
        .for_each(|profile| by_service.entry(&profile.labels["service_name"]).or_default().push(profile.clone()));
    let mut object = Vec::new();
    let mut metadata = [number(1, 1), field(11, b""), field(11, tenant.as_bytes())].concat();
    metadata.extend(kinds.iter().flat_map(|kind| field(10, &[number(1, 1), number(9, *kind)].concat())));
    for (name, (service, profiles)) in (2..).zip(by_service) {
        let set = Dataset::of(&profiles);
        let start = object.len();
        let mut dataset = [(1, 1), (2, name), (3, set.range_ms[0] as u64), (4, set.range_ms[1] as u64)]
            .map(|(id, n)| number(id, n))
            .concat();
        for part in [&set.profiles, &set.series, &runs(&set)] {
            dataset.extend(field(5, &varint(object.len() as u64)));
            object.extend(part);
        }
        dataset.extend(number(6, (object.len() - start) as u64));
        metadata.extend([field(10, &dataset), field(11, service.as_bytes())].concat());
    }
    object.extend(sealed([metadata.clone(), be32(&[metadata.len()])].concat()));
    let file = bucket.join(format!("segments/1/anonymous/{id:026}/block.bin"));
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(&file, object).unwrap();
    file
}

/// The symbols of the second storage.
fn runs(set: &Dataset) -> Vec<u8> {
    let run = |header: &[usize], columns: &[Vec<u8>]| (sealed(be32(header)), columns.concat());
    let locations = set.locations.chunks(set.page_rows).map(|items| {
        let lines = packed(items.as_flattened());
        run(&[items.len(), 0, items.len(), lines.len(), 0, 0], &[vec![1; items.len()], lines])
    });
    let columns = [[1], [2], [15]].map(|column| packed(&column));
    let mappings = run(&[1, columns[0].len(), columns[1].len(), columns[2].len(), 0, 0, 0], &columns);
    let functions = set.functions.chunks(set.page_rows).map(|items| {
        let column = |value: fn(&[i64; 2]) -> i64| packed(&items.iter().map(value).collect::<Vec<_>>());
        let columns = [column(|f| f[0]), column(|f| f[0]), column(|f| f[1]), column(|_| 1)];
        run(&[&[items.len()], &columns.each_ref().map(Vec::len)[..]].concat(), &columns)
    });
    let strings = set.strings.chunks(set.page_rows).map(|items| {
        let lengths = items.iter().flat_map(|text| (text.len() as u16).to_be_bytes()).collect();
        run(&[items.len(), 16 << 16], &[lengths, items.concat().into()])
    });
    let tables: [(usize, Vec<_>); 4] = [
        (set.locations.len(), locations.collect()),
        (1, vec![mappings]),
        (set.functions.len(), functions.collect()),
        (set.strings.len(), strings.collect()),
    ];
    let mut symbols = set.tree.clone();
    let mut places = Vec::new();
    for (items, runs) in tables {
        let table: Vec<u8> = runs.iter().flat_map(|(header, columns)| [&header[..], columns].concat()).collect();
        places.extend(
            [
                be64(&[symbols.len()]),
                be32(&[table.len()]),
                crc(&table),
                be32(&[items, set.page_rows, runs[0].0.len() << 16, 0]),
            ]
            .concat(),
        );
        symbols.extend(table);
    }
    let footer = sealed([b"sym1".to_vec(), be32(&[3]), be64(&[symbols.len()]), be32(&[0])].concat());
    [symbols, set.directory(3, &[], &places), footer].concat()
}

/// `DELTA_BINARY_PACKED`, with 32 bits for each difference.
fn packed(numbers: &[i64]) -> Vec<u8> {
    let mut out = [128, 4, numbers.len() as u64, zigzag(numbers[0])].map(varint).concat();
    let differences: Vec<i64> = numbers.windows(2).map(|pair| pair[1] - pair[0]).collect();
    for block in differences.chunks(128) {
        let least = *block.iter().min().unwrap();
        out.extend([varint(zigzag(least)), vec![32; 4]].concat());
        let padded = (0..block.len().next_multiple_of(32)).map(|at| block.get(at).map_or(0, |n| n - least));
        out.extend(padded.flat_map(|n| (n as u32).to_le_bytes()));
    }
    out
}

fn series_index(series: &[&BTreeMap<String, String>]) -> Vec<u8> {
    let mut strings = Interned::starting_with([]);
    let mut entries = Vec::new();
    for (number, labels) in series.iter().enumerate() {
        let ids = labels.iter().flat_map(|(name, value)| [name, value]).map(|text| strings.id(text) as u64);
        let numbers = [labels.len() as u64].into_iter().chain(ids).chain([1, 0, 0, 0, number as u64]);
        let body = [vec![0; 8], numbers.flat_map(varint).collect(), vec![0; 4]].concat();
        entries.push([varint(body.len() as u64), sealed(body)].concat());
    }
    let texts = strings.0.iter().flat_map(|text| [varint(text.len() as u64), text.as_bytes().to_vec()].concat());
    let table = [be32(&[strings.0.len()]), texts.collect()].concat();
    let mut out = [b"\xba\xaa\xd7\x00\x02".to_vec(), be32(&[table.len()]), sealed(table)].concat();
    let start = out.len();
    for entry in entries {
        out.resize(out.len().next_multiple_of(16), 0);
        out.extend(entry);
    }
    out.extend(sealed(be64(&[5, start, out.len(), 0, 0, 0, 0, 0, 0])));
    out
}

const PAGES_PER_GROUP: usize = 3;

/// A row has the values of each column. In a column of bytes, they are indexes of `texts`. In an optional one, 0 is null.
fn table(fields: &str, rows: &[Vec<Vec<i64>>], texts: &[String], page_rows: usize) -> Vec<u8> {
    let schema = Arc::new(parse_message_type(&format!("message table {{ {fields} }}")).unwrap());
    let mut properties = WriterProperties::builder().set_writer_version(WriterVersion::PARQUET_2_0);
    properties = properties.set_data_page_row_count_limit(page_rows).set_write_batch_size(page_rows);
    for name in ["StacktraceID", "Value"] {
        let path =
            parquet::schema::types::ColumnPath::new(["Samples", "list", "element", name].map(String::from).into());
        properties = properties
            .set_column_dictionary_enabled(path.clone(), false)
            .set_column_encoding(path, Encoding::DELTA_BINARY_PACKED);
    }
    let mut writer = SerializedFileWriter::new(Vec::new(), schema, properties.build().into()).unwrap();
    let columns = writer.schema_descr().columns().to_vec();
    for rows in rows.chunks(PAGES_PER_GROUP * page_rows) {
        let mut group = writer.next_row_group().unwrap();
        for (at, description) in columns.iter().enumerate() {
            let mut values = Vec::new();
            let mut levels = Vec::new();
            let mut repeats = Vec::new();
            for (index, value) in rows.iter().flat_map(|row| row[at].iter().enumerate()) {
                let is_null = *value == 0 && description.self_type().is_optional();
                values.extend((!is_null).then_some(*value));
                levels.push(description.max_def_level() - i16::from(is_null));
                repeats.push(i16::from(index > 0));
            }
            let mut column = group.next_column().unwrap().unwrap();
            let levels = Some(&levels[..]);
            let repeats = Some(&repeats[..]);
            match column.untyped() {
                ColumnWriter::Int64ColumnWriter(to) => to.write_batch(&values, levels, repeats),
                ColumnWriter::Int32ColumnWriter(to) => {
                    to.write_batch(&Vec::from_iter(values.iter().map(|n| *n as i32)), levels, repeats)
                }
                ColumnWriter::ByteArrayColumnWriter(to) => to.write_batch(
                    &Vec::from_iter(values.iter().map(|at| texts[*at as usize].as_str().into())),
                    levels,
                    repeats,
                ),
                _ => panic!("{description:?}"),
            }
            .unwrap();
            column.close().unwrap();
        }
        group.close().unwrap();
    }
    writer.into_inner().unwrap()
}

fn zigzag(number: i64) -> u64 {
    (number << 1 ^ number >> 63) as u64
}

fn be32(numbers: &[usize]) -> Vec<u8> {
    numbers.iter().flat_map(|number| (*number as u32).to_be_bytes()).collect()
}

fn be64(numbers: &[usize]) -> Vec<u8> {
    numbers.iter().flat_map(|number| (*number as u64).to_be_bytes()).collect()
}

fn crc(bytes: &[u8]) -> Vec<u8> {
    crc32c::crc32c(bytes).to_be_bytes().into()
}

fn sealed(bytes: Vec<u8>) -> Vec<u8> {
    [bytes.clone(), crc(&bytes)].concat()
}
