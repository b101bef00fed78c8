//! Reads source positions from the names of frames. Text formats and JFR have no other place for them.

use std::borrow::Cow;

use super::dotnet::MappedMethod;
use super::identity::split_label;
use super::known::is_interpreter;

/// The extensions that mark a file in a name without a line.
const SOURCES: [&str; 12] = ["py", "pyx", "rb", "erb", "rake", "php", "js", "mjs", "cjs", "jsx", "ts", "tsx"];
/// Newer SDKs for Node.js write the line and the column after this.
const ANONYMOUS: &str = ":(anonymous:L#";
const V8_TIERS: [char; 4] = ['*', '~', '^', '+'];

/// A frame whose name has its file or its line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NamedPosition<'a> {
    pub function: &'a str,
    /// Empty if the name has none.
    pub file: &'a str,
    /// 0 if the name has none.
    pub line: i64,
    /// The part of the name that has the line.
    line_text: &'a str,
}

impl<'a> NamedPosition<'a> {
    /// Reads one of these forms. All but the last can also lack the line.
    ///
    /// | form | written by |
    /// |---|---|
    /// | `work (app.py:12)` | py-spy |
    /// | `work - app.rb:12` | rbspy |
    /// | `app.py:12 - work` | older SDKs of Pyroscope |
    /// | `app.py:work:12` | Austin, the SDK for Node.js |
    /// | `JS:*work /app.js:12:3` | Node.js under perf |
    /// | `com/shop/Cart.add:12`, also with `_[j]` | async-profiler |
    pub fn parse(name: &'a str) -> Option<Self> {
        let name = name.trim();
        // Every form has one of these, and most names have neither.
        if !name.contains(':') && !name.contains(' ') {
            return None;
        }
        if let Some((file, rest)) = name.split_once(ANONYMOUS) {
            let line = with_number(rest).map_or(0, |(_, line)| line);
            return Some(NamedPosition { function: "(anonymous)", file, line, line_text: "" });
        }
        let of = |function: &'a str, position: &'a str| {
            let (file, line) = with_line(position).unwrap_or((position, 0));
            let line_text = &position[file.len()..];
            (is_file(file, line_text) && !function.is_empty()).then_some(NamedPosition {
                function,
                file,
                line,
                line_text,
            })
        };
        let in_brackets = || name.strip_suffix(')')?.split_once(" (").and_then(|(function, at)| of(function, at));
        let with_dash = || name.split_once(" - ").and_then(|(a, b)| of(a, b).or_else(|| of(b, a)));
        let of_perf_map = || {
            let (function, at) =
                name.strip_prefix("JS:").or_else(|| name.strip_prefix("LazyCompile:"))?.rsplit_once(' ')?;
            of(function.trim_start_matches(V8_TIERS), at)
        };
        let with_colons = || {
            let (rest, line) = with_line(name.rsplit_once("_[").map_or(name, |(name, _)| name)).unwrap_or((name, 0));
            let line_text = &name[rest.len()..];
            let (file, function) = rest.rsplit_once(':').unwrap_or(("", rest));
            let is_position = match file {
                // The built-in functions of V8 have no file.
                "" => rest.starts_with(':') || (!line_text.is_empty() && java_class(rest).is_some()),
                _ => is_file(file, line_text) && !file.ends_with(':'),
            };
            (is_position && !function.is_empty()).then_some(NamedPosition { function, file, line, line_text })
        };
        in_brackets().or_else(of_perf_map).or_else(with_dash).or_else(with_colons)
    }
}

/// Returns the name of a frame in a graph. It lacks what would split one call into several boxes: the tier of a compiler,
/// and the address of unnamed code in an interpreter.
pub fn shown_name(name: &str) -> Cow<'_, str> {
    if let Some(method) = MappedMethod::parse(name) {
        return method.short_name().into();
    }
    match unnamed_binary(name) {
        Some(binary) if is_interpreter(binary) => format!("[{binary}]").into(),
        _ => match name.strip_prefix("JS:").and_then(|rest| rest.strip_prefix(V8_TIERS)) {
            Some(rest) => format!("JS:{}", without_tier(rest)).into(),
            None => without_tier(name).into(),
        },
    }
}

/// Returns whether a [shown name](shown_name) stands for unnamed code in an interpreter. A run of these is one frame.
pub fn is_interpreter_frame(shown: &str) -> bool {
    shown.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).is_some_and(is_interpreter)
}

/// async-profiler marks a method as compiled, inlined, interpreted, or compiled by C1.
pub(super) fn without_tier(name: &str) -> &str {
    ["_[j]", "_[i]", "_[0]", "_[1]"].iter().find_map(|tier| name.strip_suffix(tier)).unwrap_or(name)
}

/// Returns the function of a frame: its [shown name](shown_name) without the line. The file stays, because it tells
/// functions apart.
pub fn function_of(name: &str) -> Cow<'_, str> {
    match without_line(name) {
        Cow::Borrowed(name) => shown_name(name),
        Cow::Owned(name) => shown_name(&name).into_owned().into(),
    }
}

pub(super) fn without_line(name: &str) -> Cow<'_, str> {
    if !name.contains(':') {
        return name.into();
    }
    if let Some((file, _)) = name.split_once(ANONYMOUS) {
        return format!("{file}:(anonymous)").into();
    }
    let has_line = name.split(':').skip(1).any(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    match has_line.then(|| NamedPosition::parse(name)).flatten().filter(|position| !position.line_text.is_empty()) {
        Some(NamedPosition { line_text, .. }) => {
            let start = line_text.as_ptr().addr() - name.as_ptr().addr();
            [&name[..start], &name[start + line_text.len()..]].concat().into()
        }
        None => name.into(),
    }
}

/// Returns the name of a frame without its file, its line and its tier.
pub fn without_position(name: &str) -> &str {
    match split_label(name) {
        // A bracket that only closes belongs to a path such as `C:\Program Files (x86)\a.py`.
        Some((function, file)) if file.contains('(') == file.contains(')') => function,
        _ => NamedPosition::parse(name).map_or(without_tier(name), |position| position.function),
    }
}

/// A column after the line is dropped.
fn with_line(text: &str) -> Option<(&str, i64)> {
    let (rest, line) = with_number(text)?;
    with_number(rest).or(Some((rest, line)))
}

pub(super) fn with_number(text: &str) -> Option<(&str, i64)> {
    let (rest, digits) = text.rsplit_once(':')?;
    let number = digits.parse::<u32>().ok().filter(|_| !digits.starts_with('+'))?;
    Some((rest, number.into()))
}

fn is_file(text: &str, line_text: &str) -> bool {
    let is_source = || text.rsplit_once('.').is_some_and(|(_, extension)| SOURCES.contains(&extension));
    let is_built_in = text.strip_prefix("node:").is_some_and(|module| !module.contains(':'))
        || (text.starts_with('<') && text.ends_with('>') && !text.contains(':'));
    is_built_in || if line_text.is_empty() { is_source() } else { text.contains(['.', '/', '\\', '<']) }
}

/// Returns the package and the outermost class of a method such as `com/shop/Cart$Item.add`.
fn java_class(method: &str) -> Option<(&str, &str)> {
    let (class, _) = method.split('(').next()?.rsplit_once('.')?;
    let class = class.split('$').next()?;
    let (package, class) = class.split_at(class.rfind(['/', '.']).map_or(0, |separator| separator + 1));
    let is_name = |text: &str| text.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '/' | '.'));
    (class.starts_with(char::is_uppercase) && is_name(package) && is_name(class)).then_some((package, class))
}

/// Returns the likely file of a method. Kotlin's top-level functions and Scala's objects and closures tell their language.
pub fn java_file(method: &str) -> Option<String> {
    let (package, class) = java_class(method)?;
    let (stem, extension) = match class.strip_suffix("Kt").filter(|stem| !stem.is_empty()) {
        Some(stem) => (stem, "kt"),
        None if method.contains("$.") || method.contains("$anonfun$") => (class, "scala"),
        None => (class, "java"),
    };
    Some(format!("{}{stem}.{extension}", package.replace('.', "/")))
}

/// Splits the name of native code in a flight recording, such as `libc.so.6.read`. Stubs of the JVM have only the dot.
pub(super) fn with_binary(name: &str) -> Option<(&str, &str)> {
    if let Some(stub) = name.strip_prefix('.').filter(|stub| stub.starts_with(|c: char| c.is_alphabetic() || c == '_'))
    {
        return Some(("libjvm.so", stub));
    }
    let end = name.find(".so.").filter(|at| !name[..*at].contains([' ', ':', '(']))? + ".so".len();
    Some((&name[..end], name[end..].trim_start_matches(|c: char| c == '.' || c.is_ascii_digit())))
}

/// Returns the binary of a frame that is named `binary+0xaddress`.
pub fn unnamed_binary(name: &str) -> Option<&str> {
    let rest = name.trim_end_matches(|c: char| c.is_ascii_hexdigit());
    if rest.len() == name.len() { None } else { rest.strip_suffix("+0x") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_read_from_the_names_of_each_profiler() {
        let parts = |name| NamedPosition::parse(name).map(|at| (at.function, at.file, at.line));
        for (name, function, file, line) in [
            ("State.parse (mypy/build.py:3259)", "State.parse", "mypy/build.py", 3259),
            ("_load (<frozen importlib._bootstrap>:11)", "_load", "<frozen importlib._bootstrap>", 11),
            (r"work (C:\Program Files (x86)\a.py:3)", "work", r"C:\Program Files (x86)\a.py", 3),
            ("block (2 levels) in run - /app/a.rb:7", "block (2 levels) in run", "/app/a.rb", 7),
            ("lib/a.py:12 - work", "work", "lib/a.py", 12),
            ("/app/a.py:Cart.add:4", "Cart.add", "/app/a.py", 4),
            ("./app.js:spin:9", "spin", "./app.js", 9),
            ("node:buffer:write:634", "write", "node:buffer", 634),
            (":(garbage collector):0", "(garbage collector)", "", 0),
            ("com/shop/Cart.add:12_[j]", "com/shop/Cart.add", "", 12),
            ("f (a.py)", "f", "a.py", 0),
        ] {
            assert_eq!(parts(name), Some((function, file, line)), "{name}");
            assert_eq!(without_position(name), function);
        }
        for name in
            ["main.work", "T0:9", "std::get<0>::at:3", "10.0.0.1:80", "thread (pool:3)", ":1", "", "node::Start"]
        {
            assert_eq!((parts(name), function_of(name)), (None, name.into()));
        }
    }

    #[test]
    fn a_function_keeps_its_file_and_loses_its_line() {
        for (name, function) in [
            ("price (shop.py:7)", "price (shop.py)"),
            ("macro (<template>:48)", "macro (<template>)"),
            ("price - /app/shop.rb:4", "price - /app/shop.rb"),
            ("lib/a.py:12 - work", "lib/a.py - work"),
            ("./app.js:(anonymous):9", "./app.js:(anonymous)"),
            ("./app.js:(anonymous:L#9:C#16):9", "./app.js:(anonymous)"),
            ("node:internal/timers:ref:643", "node:internal/timers:ref"),
            ("com/shop/Cart.add_[i]", "com/shop/Cart.add"),
            (":Zlib:0", ":Zlib"),
            ("price (/app/shop.js:12:20)", "price (/app/shop.js)"),
            ("JS:*price /app/shop.js:12:20", "JS:price /app/shop.js"),
            ("com/shop/Cart.add:12_[j]", "com/shop/Cart.add"),
        ] {
            assert_eq!((function_of(name), function_of(function)), (function.into(), function.into()));
            assert_eq!(without_position(function), without_position(name));
        }
    }

    #[test]
    fn a_java_method_is_in_the_file_of_its_outermost_class() {
        for name in ["com/shop/Cart.add", "com/shop/Cart$1.lambda$run$0", "com.shop.Cart.<init>(java.lang.String)"] {
            assert_eq!(java_file(name).as_deref(), Some("com/shop/Cart.java"), "{name}");
        }
        let others = ["a/CartKt.total", "a/CartKt$total$1.invoke", "a/Cart$.apply", "a/Cart.$anonfun$sum$1"];
        assert_eq!(
            others.map(|name| java_file(name).unwrap()),
            ["a/Cart.kt", "a/Cart.kt", "a/Cart.scala", "a/Cart.scala"]
        );
        assert_eq!(["main.work", "Parser::next", "net/http.(*conn).serve"].map(java_file), [None, None, None]);
    }
}
