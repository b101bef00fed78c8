//! Reads source positions from the names of frames. Text formats and JFR have no other place for them.

/// A frame whose name has its line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NamedPosition<'a> {
    pub function: &'a str,
    /// Empty if the name has none.
    pub file: &'a str,
    pub line: i64,
}

impl<'a> NamedPosition<'a> {
    /// Reads one of these forms:
    ///
    /// | form | written by |
    /// |---|---|
    /// | `work (app.py:12)` | py-spy |
    /// | `work - app.rb:12` | rbspy |
    /// | `app.py:12 - work` | older SDKs of Pyroscope |
    /// | `app.py:work:12` | Austin, the SDK for Node.js |
    /// | `com/shop/Cart.add:12`, also with `_[j]` | async-profiler |
    pub fn parse(name: &'a str) -> Option<Self> {
        let name = name.trim();
        let of = |function: &'a str, position: &'a str| {
            let (file, line) = with_line(position)?;
            (is_file(file) && !function.is_empty()).then_some(NamedPosition { function, file, line })
        };
        let in_brackets = || name.strip_suffix(')')?.split_once(" (").and_then(|(function, at)| of(function, at));
        let with_dash = || name.split_once(" - ").and_then(|(a, b)| of(a, b).or_else(|| of(b, a)));
        let with_colons = || {
            let (rest, line) = with_line(name.rsplit_once("_[").map_or(name, |(name, _)| name))?;
            match rest.rsplit_once(':') {
                Some((file, function)) => (is_file(file) && !file.ends_with(':') && !function.is_empty())
                    .then_some(NamedPosition { function, file, line }),
                None => java_class(rest).map(|_| NamedPosition { function: rest, file: "", line }),
            }
        };
        in_brackets().or_else(with_dash).or_else(with_colons)
    }
}

/// Returns the name of a frame without its position.
pub fn function_of(name: &str) -> &str {
    NamedPosition::parse(name).map_or(name, |position| position.function)
}

fn with_line(text: &str) -> Option<(&str, i64)> {
    let (rest, digits) = text.rsplit_once(':')?;
    let line = digits.parse::<u32>().ok().filter(|_| !digits.starts_with('+'))?;
    Some((rest, line.into()))
}

fn is_file(text: &str) -> bool {
    text.contains(['.', '/', '\\', '<'])
}

/// Returns the package and the outermost class of a method such as `com/shop/Cart$Item.add`.
fn java_class(method: &str) -> Option<(&str, &str)> {
    let (class, _) = method.split('(').next()?.rsplit_once('.')?;
    let class = class.split('$').next()?;
    let (package, class) = class.split_at(class.rfind(['/', '.']).map_or(0, |separator| separator + 1));
    let is_name = |text: &str| text.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '/' | '.'));
    (class.starts_with(char::is_uppercase) && is_name(package) && is_name(class)).then_some((package, class))
}

/// Returns the file that the rules of Java give a method.
pub(crate) fn java_file(method: &str) -> Option<String> {
    java_class(method).map(|(package, class)| format!("{}{class}.java", package.replace('.', "/")))
}

/// Returns the binary of a frame that is named `binary+0xaddress`.
pub fn unnamed_binary(name: &str) -> Option<&str> {
    let (binary, address) = name.rsplit_once("+0x")?;
    (!address.is_empty() && address.bytes().all(|c| c.is_ascii_hexdigit())).then_some(binary)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_read_from_the_names_of_each_profiler() {
        for (name, function, file, line) in [
            ("State.parse (mypy/build.py:3259)", "State.parse", "mypy/build.py", 3259),
            ("_load (<frozen importlib._bootstrap>:11)", "_load", "<frozen importlib._bootstrap>", 11),
            (r"work (C:\Program Files (x86)\a.py:3)", "work", r"C:\Program Files (x86)\a.py", 3),
            ("block (2 levels) in run - /app/a.rb:7", "block (2 levels) in run", "/app/a.rb", 7),
            ("lib/a.py:12 - work", "work", "lib/a.py", 12),
            ("/app/a.py:Cart.add:4", "Cart.add", "/app/a.py", 4),
            ("./app.js:spin:9", "spin", "./app.js", 9),
            ("com/shop/Cart.add:12_[j]", "com/shop/Cart.add", "", 12),
        ] {
            assert_eq!(NamedPosition::parse(name), Some(NamedPosition { function, file, line }), "{name}");
        }
        for name in ["main.work", "T0:9", "f (a.py)", "std::get<0>::at:3", "10.0.0.1:80", "thread (pool:3)", ":1", ""] {
            assert_eq!(NamedPosition::parse(name), None, "{name}");
        }
    }

    #[test]
    fn a_java_method_is_in_the_file_of_its_outermost_class() {
        for name in ["com/shop/Cart.add", "com/shop/Cart$1.lambda$run$0", "com.shop.Cart.<init>(java.lang.String)"] {
            assert_eq!(java_file(name).as_deref(), Some("com/shop/Cart.java"), "{name}");
        }
        assert_eq!(["main.work", "Parser::next", "net/http.(*conn).serve"].map(java_file), [None, None, None]);
    }
}
