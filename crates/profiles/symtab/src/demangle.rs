//! The names of functions as flame graphs show them.

mod cpp;

use std::fmt::{self, Write};

use crate::span::MAX_NAME_BYTES;

/// Compilers append these, with or without a number, to the parts and copies of a function.
const CLONE_SUFFIXES: &[&str] =
    &["cold", "part", "isra", "constprop", "lto_priv", "localalias", "llvm", "__uniq", "specialized", "abi0"];
const GO_SHAPE: &str = "[go.shape.";

/// Returns the name of a symbol without the parts that differ between builds of the same source, or that only make it longer: the
/// hash of Rust, the parameters and the return type of C++, the shapes of Go, the suffix of a clone, and the version of a symbol.
pub fn demangle(symbol: &str) -> String {
    demangle_with_cost(symbol).0
}

/// Also returns the number of bytes that it processed.
pub fn demangle_with_cost(symbol: &str) -> (String, usize) {
    let symbol = without_suffixes(symbol);
    let (name, cost) = match is_mangled(symbol).then(|| rustc_demangle::try_demangle(symbol)) {
        None => (None, 0),
        Some(Ok(rust)) => {
            let mut name = Bounded(String::new());
            // An error means that the name was cut.
            let _ = write!(name, "{rust:#}");
            let cost = name.0.len();
            (Some(name.0), cost)
        }
        Some(Err(_)) => cpp::name(symbol),
    };
    let name = name.filter(|name| !name.is_empty()).unwrap_or_else(|| cut(&without_shapes(symbol)).to_owned());
    (name, cost + symbol.len())
}

pub(crate) fn cut(name: &str) -> &str {
    &name[..name.floor_char_boundary(MAX_NAME_BYTES)]
}

fn is_mangled(symbol: &str) -> bool {
    symbol.starts_with("_Z") || symbol.starts_with("_R")
}

/// Removes the shapes of Go's type arguments. Profiles from Go's SDK lose them too, so both have the same names.
pub(crate) fn without_shapes(name: &str) -> String {
    let mut short = String::new();
    let mut rest = name;
    while let Some((before, arguments)) = rest.split_once(GO_SHAPE) {
        let mut depth = 1;
        let end = arguments.bytes().position(|byte| {
            depth += i32::from(byte == b'[') - i32::from(byte == b']');
            depth == 0
        });
        short.push_str(before);
        rest = end.map_or("", |end| &arguments[end + 1..]);
    }
    short + rest
}

fn without_suffixes(symbol: &str) -> &str {
    // The names of Go's packages can contain an @, too.
    let mut name = symbol.split_once('@').filter(|_| !symbol.contains('/')).map_or(symbol, |(name, _)| name);
    loop {
        let unnumbered = match name.rsplit_once('.') {
            Some((rest, number)) if number.bytes().all(|byte| byte.is_ascii_digit()) => rest,
            _ => name,
        };
        match unnumbered.rsplit_once('.') {
            Some((rest, suffix)) if !rest.is_empty() && CLONE_SUFFIXES.contains(&suffix) => name = rest,
            // In Go, a number alone is a part of the name.
            _ if is_mangled(name) && unnumbered.len() < name.len() => name = unnumbered,
            _ => return name,
        }
    }
}

/// Stops a demangler at the limit. With back references, a short symbol can have a name of any length.
struct Bounded(String);

impl Write for Bounded {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let fitting = text.floor_char_boundary(MAX_NAME_BYTES - self.0.len());
        self.0.push_str(&text[..fitting]);
        if fitting == text.len() { Ok(()) } else { Err(fmt::Error) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_have_no_hashes_parameters_or_suffixes() {
        for (symbol, name) in [
            ("_ZN4shop4Cart3addERKNS_4ItemEi", "shop::Cart::add"),
            ("_ZNK4shop4Cart5totalEv.cold", "shop::Cart::total"),
            ("_Z3maxIiET_S0_S0_.isra.0.constprop.1", "max<int>"),
            ("_ZNSt6vectorIiSaIiEE9push_backERKi", "std::vector<int, std::allocator<int> >::push_back"),
            ("_ZN12_GLOBAL__N_14hashEm", "(anonymous namespace)::hash"),
            ("_ZN4core3fmt5write17h0123456789abcdefE", "core::fmt::write"),
            ("_ZN4core3fmt5write17h0123456789abcdefE.llvm.1234", "core::fmt::write"),
            ("_ZN4core3fmt5write17h0123456789abcdefE.71", "core::fmt::write"),
            ("_RNvNtCs1234_4shop4cart5total", "shop::cart::total"),
            ("parse.part.0", "parse"),
            ("memcpy@@GLIBC_2.14", "memcpy"),
            ("main.init.0", "main.init.0"),
            ("_Zbroken", "_Zbroken"),
        ] {
            assert_eq!(demangle(symbol), name);
        }
    }

    #[test]
    fn only_shapes_are_removed_from_go_names() {
        for (symbol, name) in [
            ("a.(*Tree[go.shape.map[string]int,go.shape.é]).Get.Each[go.shape.int].func1", "a.(*Tree).Get.Each.func1"),
            ("type:.eq.[2]a.Pair[int]", "type:.eq.[2]a.Pair[int]"),
            ("a.part[go.shape.int]", "a.part"),
            ("a.Cut[go.shape.struct { b [", "a.Cut"),
        ] {
            assert_eq!(demangle(symbol), name);
        }
    }

    #[test]
    fn cpp_names_are_spelled_as_by_cxxfilt() {
        for (symbol, name) in [
            ("_ZN1A1BIiEC2Ev", "A::B<int>::B"),
            ("_ZNSdD0Ev", "std::basic_iostream<char, std::char_traits<char> >::~basic_iostream"),
            ("_ZN1A4nameB5cxx11Ev", "A::name[abi:cxx11]"),
            ("_ZNK1AcvPKcEv", "A::operator char const*"),
            ("_ZStlsIcEvv", "std::operator<< <char>"),
            ("_Znwm", "operator new"),
            ("_ZThn16_N1A3runEv", "non-virtual thunk to A::run"),
            ("_ZTv0_n24_N1AD1Ev", "virtual thunk to A::~A"),
            ("_Z1fIPFviEM1AKFivERA3_KcEvv", "f<void (*)(int), int (A::*)() const, char const (&) [3]>"),
            ("_Z1fILi5ELin2ELm7ELb1EL1E3EJEEvv", "f<5, -2, 7ul, true, (E)3>"),
            ("_Z1fIXadL_Z1gvEEEvv", "f<&g>"),
            ("_Z1fIJN1A1BEPS1_S0_EEvDpT_", "f<A::B, A::B*, A>"),
            // Unlike c++filt, without the parameters of the enclosing function.
            ("_ZZ4workiENKUlRKiE0_clES0_", "work::{lambda(int const&)#2}::operator()"),
            ("_ZZ4mainENUlvE_D2Ev", "main::{lambda()#1}::~{lambda}"),
            ("_ZZ1fIiENSt9enable_ifIXsr1AIT_E5valueEvE4typeEvEN1L3runEv", "f<int>::L::run"),
            ("_ZZ1fIiENSt9enable_ifIXsr1AIT_EE5valueEvE4typeEvEN1L3runEv", "f<int>::L::run"),
            ("_ZZ1fIiEDTplcl1gfp_EstT_ES0_ENKUlT_E_clIcEEDaS0_", "f<int>::{lambda(auto)#1}::operator()<char>"),
        ] {
            assert_eq!(demangle(symbol), name);
            for end in 0..symbol.len() {
                assert!(demangle_with_cost(&symbol[..end]).1 < 1 << 16);
            }
        }
    }

    #[test]
    fn a_malformed_nested_symbol_takes_linear_work() {
        let symbol = format!("_Z1fI{}?", "S_I".repeat(40));
        let (name, cost) = demangle_with_cost(&symbol);
        assert!(name == symbol && cost < 1 << 16, "{name} {cost}");
    }

    #[test]
    fn long_and_deep_names_are_bounded() {
        // Each argument is a pair of the one before it, so the whole name has 2^30 parts.
        let pairs: String = "123456789ABCDEFGHIJKLMNOPQRSTU".chars().map(|n| format!("S0_IS{n}_S{n}_E")).collect();
        let name = demangle(&format!("_Z1fI1PIiiE{pairs}Evv"));
        assert!(
            name.starts_with("f<P<int, int>, P<P<int, int>, P<int, int> >") && name.len() == MAX_NAME_BYTES,
            "{name}"
        );

        let deep = format!("_Z1fI{}iEvv", "P".repeat(10_000));
        assert_eq!(demangle(&deep), deep[..MAX_NAME_BYTES]);
        assert_eq!(demangle(&"ä".repeat(MAX_NAME_BYTES)).len(), MAX_NAME_BYTES);
    }
}
