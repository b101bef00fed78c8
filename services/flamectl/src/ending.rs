//! Tells the format of an output file from the ending of its name.

use std::path::Path;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    Pprof,
    Svg,
    Collapsed,
    Json,
    Dot,
    Arrow,
    Markdown,
    Text,
    /// A format that no command writes.
    Foreign,
}

impl Ending {
    /// Returns `None` if the ending names no format.
    pub(crate) fn of(path: &Path) -> Option<Ending> {
        Some(match &*path.extension()?.to_string_lossy().to_ascii_lowercase() {
            // Only a pprof is written with gzip.
            "gz" if Ending::of(&path.with_extension("")).is_some_and(|inner| inner != Ending::Pprof) => Ending::Foreign,
            "gz" | "pb" | "pprof" | "prof" | "pgo" => Ending::Pprof,
            "svg" => Ending::Svg,
            "folded" | "collapsed" => Ending::Collapsed,
            "json" => Ending::Json,
            "dot" | "gv" => Ending::Dot,
            "arrow" | "arrows" => Ending::Arrow,
            "txt" => Ending::Text,
            "md" => Ending::Markdown,
            "html" | "htm" | "png" | "jpg" | "jpeg" | "pdf" | "csv" | "jfr" | "cpuprofile" | "speedscope" => {
                Ending::Foreign
            }
            _ => return None,
        })
    }
}

/// Says that a file gets the default format of its command. `known` lists the endings that the command writes.
pub(crate) fn warn_of_default(path: &Path, default: &str, known: &str) {
    note!("flamectl: warning: {} gets {default}, because this command writes only {known}", path.display());
}
