//! Converts programs that `cc` builds.

mod bad_files;
mod distributions;
mod format;
mod names;
mod program;
