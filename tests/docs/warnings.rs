//! Checks that the table of warnings is complete.

use flamestore_model::marks::Mark;

use super::read;

const PAGE: &str = "docs/reference/quantities.md";

#[test]
fn the_table_of_warnings_has_every_caveat() {
    let page = read(PAGE);
    for mark in Mark::ALL {
        let cell = format!("| {}, `{}` |", mark.title, mark.id);
        assert!(page.contains(&cell), "{PAGE} lacks the row {cell}");
    }
}
