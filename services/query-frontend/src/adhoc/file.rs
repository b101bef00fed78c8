//! Reads an uploaded file: a rendered flame graph in JSON, or any format that can be pushed.

use bytes::Bytes;
use flamestore_flamegraph::{ListedOrigin, ProfileMerge, Tree, TreeLabels, TreeMerger};
use flamestore_formats::Format;
use flamestore_model::frame::OwnCode;
use flamestore_model::{Fault, StackFilter};
use flamestore_pprof::{NormalizeOptions, Profile, normalize};
use flamestore_stacks::{Interner, Symbols};

use crate::adhoc::rendered::{self, Shown};

/// Maximum size of an inflated file, in bytes.
pub(crate) const MAX_INFLATED_BYTES: usize = 64 << 20;

/// Estimated memory for reading a file, per inflated byte.
pub(crate) const MEMORY_PER_BYTE: usize = 16;

/// Returns the inflated size that a file declares.
pub(crate) fn declared_bytes(file: &[u8]) -> usize {
    flamestore_pprof::declared_bytes(file)
}

/// The parts of a file that a request needs.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Wanted<'a> {
    /// One of its types. The default is the most useful.
    pub(crate) profile_type: Option<&'a str>,
    /// The rules of the tenant, if the origins of the frames are needed.
    pub(crate) own_code: Option<OwnCode<'a>>,
    /// With origins, these tell namesakes apart.
    pub(crate) labels: Option<&'a TreeLabels>,
    pub(crate) has_lines: bool,
}

/// An uploaded file, with the merged stacks of one of its value types.
#[derive(Debug)]
pub(crate) struct Opened {
    /// Value types of the file.
    pub(crate) types: Vec<String>,
    /// Index of the value type in `tree`.
    pub(crate) chosen: usize,
    pub(crate) tree: Tree,
    pub(crate) unit: DeclaredUnit,
    /// These two are empty unless they are [`Wanted`].
    pub(crate) origins: Vec<ListedOrigin>,
    pub(crate) with_lines: ProfileMerge,
}

/// The unit of the values, as far as the file declares it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DeclaredUnit {
    /// The file declares no value type. Its name is used instead.
    Nothing,
    Unit(String),
    /// The display settings of a saved flame graph.
    Shown {
        units: String,
        sample_rate: u64,
    },
}

/// Opens a file that inflates to at most `max_bytes`.
///
/// # Errors
/// `Invalid` or `Unprocessable` if the format is unknown or the file is malformed.
pub(crate) fn open(name: &str, file: &Bytes, wanted: Wanted<'_>, max_bytes: usize) -> Result<Opened, Fault> {
    let text = flamestore_formats::to_utf8(file, max_bytes)?;
    if let Ok(text) = std::str::from_utf8(&text)
        && rendered::is_rendered(text)
    {
        return of_rendered(name, text, wanted).map_err(|fault| fault.at(name));
    }
    let contents = flamestore_formats::file::open(name, file, max_bytes).map_err(|fault| fault.at(name))?;
    let types: Vec<String> = contents
        .values
        .iter()
        .map(|value| if value.name.is_empty() { name.to_owned() } else { value.name.clone() })
        .collect();
    let chosen =
        types.iter().position(|one| Some(&**one) == wanted.profile_type).unwrap_or_else(|| contents.default_value());
    let value = contents.values.get(chosen).cloned().unwrap_or_default();
    let unit = match (value.name.is_empty(), value.unit) {
        (true, _) => DeclaredUnit::Nothing,
        // `perf script` prints no unit: the values are numbers of samples.
        (false, unit) if unit == "count" && contents.format == Format::PerfScript => {
            DeclaredUnit::Unit("samples".to_owned())
        }
        (false, unit) => DeclaredUnit::Unit(unit),
    };
    let mut merger = TreeMerger::default();
    let mut with_lines = ProfileMerge::default();
    let all = StackFilter::default();
    for (index, profile) in contents.profiles.into_iter().enumerate() {
        let columns: Vec<usize> =
            value.columns.iter().filter(|(of, _)| *of == index).map(|(_, column)| *column).collect();
        if !columns.is_empty() {
            sum_by_stack(profile, &columns, |symbols, sums| {
                if wanted.has_lines {
                    with_lines.add(symbols, sums.clone(), &all);
                }
                match wanted.own_code {
                    Some(own) => merger.find_origins_and_add(symbols, own.service, &sums, &all),
                    None => merger.add_stacks(symbols, sums, &all),
                }
            })?;
        }
    }
    let (tree, origins) = take_origins(merger.finish(), wanted);
    Ok(Opened { types, chosen, tree: tree.into_shown(), unit, origins, with_lines })
}

fn take_origins(tree: Tree, wanted: Wanted<'_>) -> (Tree, Vec<ListedOrigin>) {
    let tree = match wanted.labels {
        Some(labels) => tree.labelled(labels),
        None => tree,
    };
    match wanted.own_code {
        Some(own) => tree.with_listed_origins(own),
        None => (tree, Vec::new()),
    }
}

fn of_rendered(name: &str, text: &str, wanted: Wanted<'_>) -> Result<Opened, Fault> {
    let Shown { tree, name: of_values, units, sample_rate } = rendered::read(text)?;
    let types = vec![if of_values.is_empty() { name.to_owned() } else { of_values }];
    let (tree, origins) = take_origins(tree, wanted);
    let unit = DeclaredUnit::Shown { units, sample_rate };
    Ok(Opened { types, chosen: 0, tree, unit, origins, with_lines: ProfileMerge::default() })
}

/// Calls `add` with the symbols of a profile, and with the sum of the selected columns for each stack.
fn sum_by_stack(mut profile: Profile, columns: &[usize], add: impl FnOnce(&Symbols, Vec<i64>)) -> Result<(), Fault> {
    // The repaired file is not needed, because it is not written to the log.
    flamestore_pprof::repair(&mut profile, 0);
    let normalized = normalize(profile, &NormalizeOptions::default());
    let (mut interner, mut stacks) = (Interner::new(), Vec::new());
    interner.intern(&normalized, &mut stacks)?;
    let symbols = interner.symbols();
    let mut sums = vec![0i64; symbols.stacks.parent.len()];
    let rows = normalized.groups.iter().flat_map(|g| g.rows.iter());
    for (row, stack) in rows.zip(&stacks) {
        let values = normalized.profile.values_of(*row as usize);
        if let Some(sum) = sums.get_mut(*stack as usize) {
            for value in columns.iter().filter_map(|column| values.get(*column)) {
                *sum = sum.saturating_add(*value);
            }
        }
    }
    add(symbols, sums);
    Ok(())
}

#[cfg(test)]
mod tests {
    use flamestore_pprof::encode::PprofWriter;

    use super::*;

    fn open(name: &str, file: &[u8], wanted: Option<&str>, max_bytes: usize) -> Result<Opened, Fault> {
        super::open(
            name,
            &Bytes::copy_from_slice(file),
            Wanted { profile_type: wanted, ..Wanted::default() },
            max_bytes,
        )
    }

    #[test]
    fn the_type_of_collapsed_stacks_is_the_file_name() {
        let opened = open("x.folded", b"a;b 3\na;c 4\n\n", None, MAX_INFLATED_BYTES).unwrap();
        assert_eq!((opened.types, opened.tree.total()), (vec!["x.folded".to_owned()], 7));
    }

    #[test]
    fn a_pprof_shows_the_requested_type_or_the_most_useful_one() {
        let mut w = PprofWriter::new();
        w.sample_type("samples", "count");
        w.sample_type("cpu", "nanoseconds");
        w.period("cpu", "nanoseconds", 1);
        let main = w.frame("main");
        w.sample(&[main], &[2, 20], &[]);
        let file = w.finish();
        let total = |wanted| open("x", &file, wanted, MAX_INFLATED_BYTES).unwrap().tree.total();
        assert_eq!((total(None), total(Some("samples")), total(Some("nope"))), (20, 2, 20));
    }

    #[test]
    fn unknown_formats_are_rejected() {
        for bad in [&b"\xff\xff\xff"[..], b"", b"hello", b"a;b -3\n", b"{", b"{}"] {
            assert!(open("x", bad, None, MAX_INFLATED_BYTES).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn a_perf_script_shows_the_requested_event() {
        let text =
            b"x 1 1.5: cycles:\n\t1 main (x)\n\nx 1 2.5: faults:\n\t1 main (x)\n\t2 start (x)\n\nx 1 3.5: cycles:\n\n";
        let opened = open("x.txt", text, None, MAX_INFLATED_BYTES).unwrap();
        assert_eq!(
            (opened.types.as_slice(), opened.tree.total()),
            (["cycles", "faults"].map(str::to_owned).as_slice(), 2)
        );
        assert_eq!(open("x.txt", text, Some("faults"), MAX_INFLATED_BYTES).unwrap().tree.total(), 1);
    }

    #[test]
    fn a_saved_flame_graph_keeps_its_type_and_unit() {
        let file = br#"{"flamebearer":{"names":["total","a"],"levels":[[0,3,0,0],[0,3,3,1]]},
            "metadata":{"units":"bytes","sampleRate":1}}"#;
        let opened = open("x.json", file, None, MAX_INFLATED_BYTES).unwrap();
        assert_eq!((opened.types, opened.tree.total()), (vec!["x.json".to_owned()], 3));
        assert_eq!(opened.unit, DeclaredUnit::Shown { units: "bytes".into(), sample_rate: 1 });
    }
}
