//! Compares the figures of the README with the pages that they come from.

use super::read;

const PERFORMANCE: &str = "docs/operations/performance.md";
const SIZING: &str = "docs/operations/cluster.md";
const BENCHMARK: &str = "## Beside Pyroscope";

/// The title of each row of the README's table, that of its row in the benchmark, and which figure of a cell it has.
const ROWS: [(&str, &str, usize); 4] = [
    ("CPU time of a profile, from its push to its compaction", "all", 0),
    ("storage of a compacted profile", "bytes of a profile in blocks: flushed, compacted", 1),
    ("peak memory during the pushes", "peak resident memory of the pushes, MiB", 0),
    (
        "CPU time of a flame graph, with empty caches",
        "CPU of a cold and of a warm query, ms: flame graph of one service",
        0,
    ),
];

/// The words with a figure in the text around the table, each with the page that has the same words.
const QUOTES: [(&str, &str); 5] = [
    ("version 0.7.0", PERFORMANCE),
    ("Pyroscope 1.18.2", PERFORMANCE),
    ("about 21 kB", PERFORMANCE),
    ("at 100 a second", PERFORMANCE),
    ("100 services with 300 pods need 2 cores, 2 GiB of memory and 8 GB of storage a day", SIZING),
];

/// Returns the text between a heading and the next one.
fn section(page: &str, heading: &str) -> String {
    let text = read(page);
    let (_, below) = text.split_once(&format!("\n{heading}\n")).unwrap_or_else(|| panic!("{page} lacks {heading}"));
    below.lines().take_while(|line| !line.starts_with('#')).collect::<Vec<_>>().join("\n")
}

/// Returns the cells of each row of a table, except its head.
fn rows(text: &str) -> Vec<Vec<&str>> {
    let lines = text.lines().filter(|line| line.starts_with('|')).skip(2);
    lines.map(|line| line.trim_matches('|').split('|').map(str::trim).collect()).collect()
}

/// Returns one of the figures of a cell, without its unit and its emphasis.
fn figure(cell: &str, index: usize) -> &str {
    let word = cell.split(' ').nth(index).unwrap_or_else(|| panic!("{cell:?} has too few figures"));
    word.trim_matches(['*', ','])
}

fn on_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_table_of_the_readme_has_the_figures_of_the_benchmark() {
    let readme = section("README.md", "## Figures");
    let benchmark = section(PERFORMANCE, BENCHMARK);
    let shown = rows(&readme);
    let measured = rows(&benchmark);
    assert_eq!(shown.len(), ROWS.len(), "each row of the README needs an entry in ROWS");
    for (row, (title, source_title, index)) in shown.iter().zip(ROWS) {
        assert_eq!(row[0], title);
        let source = measured.iter().find(|cells| cells[0] == source_title);
        let source = source.unwrap_or_else(|| panic!("{PERFORMANCE} lacks the row {source_title:?}"));
        for column in [1, 2] {
            assert_eq!(figure(row[column], 0), figure(source[column], index), "{title}");
        }
    }
}

#[test]
fn the_other_figures_of_the_readme_are_quoted_from_their_pages() {
    let readme = section("README.md", "## Figures");
    let lines: Vec<&str> = readme.lines().filter(|line| !line.starts_with('|')).collect();
    let mut rest = on_one_line(&lines.join(" "));
    for (quote, page) in QUOTES {
        assert!(on_one_line(&read(page)).contains(quote), "{page} no longer says {quote:?}");
        assert!(rest.contains(quote), "the README no longer says {quote:?}");
        rest = rest.replace(quote, "");
    }
    assert!(!rest.contains(char::is_numeric), "a figure of the README needs an entry in QUOTES: {rest}");
}
