//! Saves the files of stacks that the server writes: pprof, collapsed stacks and DOT.

use std::io::Write;

use flamestore_flamegraph::collapsed::Lines;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::StatusCode;
use serde::Serialize;
use serde_json::json;

use super::{copy, note_marks, note_sums};
use crate::client::Client;
use crate::failure::Failure;
use crate::merged::{self, Selection, Weights};
use crate::output::Output;
use crate::quantity::{marks_of, marks_of_sums};

/// Minimum size of a pprof with samples, in bytes.
const EMPTY_PPROF_BYTES: usize = 5;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Format {
    Pprof,
    Collapsed,
    Dot,
}

pub(super) struct Export<'a> {
    pub(super) selection: &'a Selection,
    pub(super) format: Format,
    pub(super) max_nodes: Option<i64>,
    pub(super) weights: Weights,
}

impl Export<'_> {
    /// Writes the values that the table of the same command has.
    pub(super) fn write(&self, client: &Client, out: &mut Output) -> Result<(), Failure> {
        let quantities = merged::quantities(client, &self.selection.quantities_request())?;
        let summary = quantities.map(|answer| answer.total.and_then(|total| total.summary).unwrap_or_default());
        // A weighted range excludes its end, which may have the only profile.
        let lacks_weights = summary.as_ref().is_some_and(|summary| summary.mean == 0.0);
        let weights = if lacks_weights { self.weights.unweighted() } else { self.weights };
        let (has_samples, is_weighted) = match client.post_for_stream("/api/v1/export", &self.request(weights)) {
            Ok(file) => (copy(client, file, out)? > 0, weights == Weights::Time),
            Err(Failure { status: Some(StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED), .. }) => {
                (self.write_sums(client, out)?, false)
            }
            Err(failure) => return Err(failure),
        };
        if !has_samples {
            return Err(self.selection.nothing(client));
        }
        note_sums(self.weights, is_weighted);
        let summary = summary.unwrap_or_default();
        note_marks(self.selection, if is_weighted { marks_of(&summary) } else { marks_of_sums(&summary) });
        Ok(())
    }

    fn request(&self, weights: Weights) -> serde_json::Value {
        let mut selection = self.selection.json();
        self.selection.samples.add_to(&mut selection);
        if let Some(max_nodes) = self.max_nodes {
            selection["maxNodes"] = max_nodes.into();
        }
        match weights {
            Weights::Time => selection["weighted"] = true.into(),
            Weights::Equal => {}
            Weights::Sums => selection["aggregation"] = "TIME_SERIES_AGGREGATION_TYPE_SUM".into(),
        }
        json!({"selection": selection, "format": self.format})
    }

    /// For Pyroscope and Flamestore 0.7, which lack the route. Returns whether there are samples.
    fn write_sums(&self, client: &Client, out: &mut Output) -> Result<bool, Failure> {
        let selection = self.selection;
        let has_samples = match self.format {
            Format::Pprof => {
                let mut gzip = GzEncoder::new(out, Compression::default());
                let length = copy(client, selection.pprof(client, self.max_nodes, Weights::Sums)?, &mut gzip)?;
                gzip.finish()?;
                length >= EMPTY_PPROF_BYTES
            }
            Format::Collapsed => {
                let tree = selection.sums_by_name(client, self.max_nodes)?;
                Lines::of(&tree).try_for_each(|line| out.write_all(line.as_bytes()))?;
                !tree.is_empty()
            }
            Format::Dot => {
                let dot = selection.dot(client, self.max_nodes)?;
                out.write_all(dot.as_bytes())?;
                !dot.is_empty()
            }
        };
        // These files have no mark. `main` adds the reason, and the exit code for partial answers.
        if client.completeness().lacks_data() {
            return Err(Failure::nothing("the output is not saved"));
        }
        Ok(has_samples)
    }
}
