//! Reads the frames of .NET: those of Pyroscope's SDK, and those of the runtime's perf map.

use super::known::{self, has};
use super::languages::{first, listed};
use super::origin::{CodeKind, CodeOrigin, origin};

/// The SDK's files for frames that it could not resolve, or has made up.
const NO_ASSEMBLY: &str = "FakeModule NotResolvedModule Unknown-Assembly";

/// A method of the perf map, such as ``instance void [shop] Shop.Cart`1[System.__Canon]::Add(int32)[OptimizedTier1]``.
pub(super) struct MappedMethod<'a> {
    pub(super) assembly: &'a str,
    /// With its namespace and its outer classes.
    class: &'a str,
    method: &'a str,
}

impl<'a> MappedMethod<'a> {
    pub(super) fn parse(name: &'a str) -> Option<Self> {
        if !name.ends_with([']', ')']) {
            return None;
        }
        let (head, signature) = name.split_once("::")?;
        let (head, class) = head.rsplit_once("] ")?;
        let (_return_type, assembly) = head.rsplit_once(" [")?;
        let (method, _) = signature.split_once('(')?;
        let is_class = class.starts_with(|c: char| c.is_alphabetic() || c == '<' || c == '_');
        is_class.then(|| MappedMethod { assembly, class: first(class, &['[']), method })
    }

    /// Returns the name as the SDK writes it, `Shop!Cart.Add`. It is the same in each tier of the compiler.
    pub(super) fn short_name(&self) -> String {
        let classes = Vec::from_iter(self.class.split('+').map(|class| first(class, &['`'])));
        let outermost = classes[0].rsplit_once('.').map(|(namespace, class)| format!("{namespace}!{class}"));
        let outermost = outermost.as_deref().unwrap_or(classes[0]);
        [&[outermost], &classes[1..], &[self.method]].concat().join(".")
    }
}

/// Returns whether a frame is no function, but the class of the objects that its caller has allocated.
pub fn is_allocated_class(frame: &str) -> bool {
    frame.strip_prefix("cls:").is_some_and(|class| !class.starts_with(':'))
}

/// Returns the origin of a namespace or an assembly.
pub(super) fn dotnet(namespace: &str) -> CodeOrigin {
    let parts: Vec<&str> = namespace.split('.').take(2).collect();
    origin(parts.join("."), listed(parts[0], "Interop System", known::DOTNET_COMMON))
}

/// Returns the origin of a method. A class of top-level statements has no namespace, so its assembly decides. That of
/// generated methods has a name with spaces.
pub(super) fn of_method(name: &str, assembly: &str) -> CodeOrigin {
    match namespace_of(name) {
        Some(namespace) => dotnet(namespace),
        None if has(NO_ASSEMBLY, assembly) || assembly.contains(' ') => origin("", CodeKind::Unknown),
        None => dotnet(assembly),
    }
}

/// Reads a name such as `Shop.Orders!Cart.Add`.
pub(super) fn namespace_of(name: &str) -> Option<&str> {
    name.split_once('!').map(|(namespace, _)| namespace).filter(|namespace| !namespace.contains([':', ' ']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_method_of_the_perf_map_gets_the_name_of_the_sdk() {
        for (mapped, short) in [
            ("void [shop] Shop.Pricing::Total()[OptimizedTier1]", "Shop!Pricing.Total"),
            ("void [shop] Shop.Pricing::Total()", "Shop!Pricing.Total"),
            ("instance uint8[] [shop] Shop.Cart::.ctor(int32[])[QuickJitted]", "Shop!Cart..ctor"),
            ("instance void [shop] Shop.Api.Orders+<Pay>d__3::MoveNext()[Tier0]", "Shop.Api!Orders.<Pay>d__3.MoveNext"),
            ("instance void [shop] Program+<>c::<<Main>$>b__0_0()[Tier0]", "Program.<>c.<<Main>$>b__0_0"),
            (
                "instance !1& [System.Private.CoreLib] System.Collections.Generic.Dictionary`2+Enumerator[System.__Canon,System.Int32]::get_Current(!0)[PreJIT]",
                "System.Collections.Generic!Dictionary.Enumerator.get_Current",
            ),
        ] {
            assert_eq!(MappedMethod::parse(mapped).map(|it| it.short_name()).as_deref(), Some(short), "{mapped}");
        }
        for other in
            ["std::array<int [3] >::at(int)", "Cart::operator[](int)", "byte[] a.B.c(int[])", "f(int) [clone .cold]"]
        {
            assert!(MappedMethod::parse(other).is_none(), "{other}");
        }
    }
}
