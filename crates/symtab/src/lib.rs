//! Converts ELF files to lookup tables of functions and lines, and reads these tables.

mod span;
