//! Demangles the names of Rust and C++ that perf has left mangled, each of them once.

use std::collections::HashMap;

/// The least cost of a name, which also bounds the number of attempts.
const NAME_BYTES: usize = 1024;

pub(super) struct Demangled {
    names: HashMap<String, String>,
    free_bytes: usize,
}

impl Demangled {
    /// Names beyond `max_bytes` stay mangled.
    pub(super) fn new(max_bytes: usize) -> Self {
        Demangled { names: HashMap::new(), free_bytes: max_bytes }
    }

    pub(super) fn of<'a>(&'a mut self, symbol: &'a str) -> &'a str {
        if !symbol.starts_with("_Z") && !symbol.starts_with("_R") {
            return symbol;
        }
        if self.free_bytes > 0 && !self.names.contains_key(symbol) {
            let (name, cost) = flamestore_symtab::demangle_with_cost(symbol);
            self.free_bytes = self.free_bytes.saturating_sub(NAME_BYTES.max(cost + name.len()));
            self.names.insert(symbol.to_owned(), name);
        }
        self.names.get(symbol).map_or(symbol, String::as_str)
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{folded, ingest_text};

    #[test]
    fn names_of_rust_and_cpp_are_demangled() {
        let text = "shop 7 1.000000: 5 cpu-clock:\n\t10 _ZN4cart3addEi+0x1 (/shop)\n\
                    \t20 _ZN4shop4main17h0123456789abcdefE+0x1 (/shop)\n\n";
        let stacks = folded(&ingest_text("a", "perf", text).unwrap().profiles[0]);
        assert!(stacks.ends_with(" shop;shop::main;cart::add 5"), "{stacks}");
    }
}
