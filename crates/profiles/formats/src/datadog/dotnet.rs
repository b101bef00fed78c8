//! Gives the methods of Datadog's profiler for .NET the names that they have from other senders.
//!
//! It writes `|lm:Shop.Api |ns:Shop.Orders |ct:Cart |cg:<T> |fn:Add |fg: |sg:(int id)` for `Shop.Orders!Cart.Add`.

use flamestore_pprof::{Profile, StrRef};
use hashbrown::HashMap;

const START: &str = "|lm:";

pub(super) fn has_methods(profile: &Profile) -> bool {
    profile.functions.iter().any(|function| profile.bytes_of(function.name).starts_with(START.as_bytes()))
}

/// A method without a source file gets its assembly as the file.
pub(super) fn rename_methods(profile: &mut Profile) {
    // Many functions can share a long name.
    let mut known: HashMap<StrRef, Option<[StrRef; 2]>, foldhash::fast::RandomState> = HashMap::default();
    for at in 0..profile.functions.len() {
        let sent = profile.functions[at].name;
        let texts = known.entry(sent).or_insert_with(|| {
            let texts = name_and_assembly(profile.str(sent))?;
            Some(texts.map(|text| profile.add_text(&text)))
        });
        let Some([name, assembly]) = *texts else { continue };
        let function = &mut profile.functions[at];
        function.name = name;
        function.system_name = name;
        if function.filename.len == 0 {
            function.filename = assembly;
        }
    }
}

fn name_and_assembly(frame: &str) -> Option<[String; 2]> {
    let (assembly, fields) = frame.strip_prefix(START)?.split_once(" |")?;
    // Older versions put the arguments of a generic type or method after its name, in braces.
    let field = |key: &str| fields.split(" |").find_map(|field| field.strip_prefix(key)?.split('{').next());
    let method = field("fn:")?;
    let name = match (field("ns:").unwrap_or_default(), field("ct:").unwrap_or_default()) {
        (_, "") => method.to_owned(),
        ("", class) => format!("{class}.{method}"),
        (namespace, class) => format!("{namespace}!{class}.{method}"),
    };
    Some([name, assembly.to_owned()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_method_gets_its_usual_name() {
        for (frame, name) in [
            ("|lm:Shop.Api |ns:Shop.Orders |ct:Cart |cg:<T> |fn:Add |fg: |sg:(int id)", Some("Shop.Orders!Cart.Add")),
            ("|lm:Shop |ns:Shop |ct:Cart{|ns:System |ct:Int32} |fn:Add", Some("Shop!Cart.Add")),
            ("|lm:Shop |ns: |ct:Program |cg: |fn:<Main>$ |fg: |sg:()", Some("Program.<Main>$")),
            ("|lm:[native] GC |ns: |ct: |cg: |fn:Garbage Collector |fg: |sg:", Some("Garbage Collector")),
            ("|lm:Shop |ns:Shop", None),
            ("main", None),
        ] {
            assert_eq!(name_and_assembly(frame).map(|[name, _]| name).as_deref(), name, "{frame}");
        }
    }
}
