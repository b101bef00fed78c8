//! Converts programs that `cc` builds.

mod bad_files;
mod format;
mod names;
mod program;
