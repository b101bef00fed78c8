//! Finds the library of a frame and its kind, from the path of its source file or else from its name.

use serde::{Deserialize, Serialize};

use super::known::{self, RuntimeWork, has};
use super::position::{NamedPosition, unnamed_binary, with_binary};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CodeKind {
    /// The runtime of a language, or the kernel.
    Runtime,
    StandardLibrary,
    Dependency,
    Own,
}

use CodeKind::{Dependency, Own, Runtime, StandardLibrary};

impl CodeKind {
    pub fn words(self) -> &'static str {
        match self {
            Runtime => "runtime",
            StandardLibrary => "standard library",
            Dependency => "dependency",
            Own => "own code",
        }
    }
}

/// What a profile says about a frame. The paths are empty if they are unknown.
#[derive(Debug, Clone, Copy, Default)]
pub struct Frame<'a> {
    pub name: &'a str,
    pub file: &'a str,
    pub binary: &'a str,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    /// A package, module, crate or binary. Empty if the frame does not tell; it then counts as own code.
    pub library: String,
    pub kind: CodeKind,
}

/// What is known about own code beside the frames.
#[derive(Debug, Clone, Copy, Default)]
pub struct OwnCode<'a> {
    /// The limit `own_code`.
    pub prefixes: &'a [String],
    pub service: &'a str,
}

fn origin(library: impl Into<String>, kind: CodeKind) -> Origin {
    Origin { library: library.into(), kind }
}

/// Returns the kind of a library that only its name shows.
fn listed(name: &str, standard: &str, common: &str) -> CodeKind {
    [(standard, StandardLibrary), (common, Dependency)]
        .into_iter()
        .find(|(list, _)| has(list, name))
        .map_or(Own, |it| it.1)
}

impl Frame<'_> {
    pub fn origin(&self, own: OwnCode<'_>) -> Origin {
        let found = self.by_language();
        let is_named = own.prefixes.iter().any(|prefix| !prefix.is_empty() && found.library.starts_with(prefix));
        // Without a file, a Go module with a domain looks like a dependency.
        let is_service = self.file.is_empty() && found.library.split('/').skip(1).any(|part| part == own.service);
        if is_named || (is_service && found.kind == Dependency) { Origin { kind: Own, ..found } } else { found }
    }

    fn by_language(&self) -> Origin {
        if self.name.ends_with("_[k]") || self.binary.starts_with("[kernel") || self.binary.ends_with("vmlinux") {
            return origin("kernel", Runtime);
        }
        if let Some(binary) = unnamed_binary(self.name) {
            return of_binary(if self.binary.is_empty() { binary } else { self.binary });
        }
        if let Some((binary, _)) = with_binary(self.name) {
            return of_binary(binary);
        }
        let position = NamedPosition::parse(self.name);
        let name = position.map_or(self.name, |position| position.function);
        let file = position.filter(|_| self.file.is_empty()).map_or(self.file, |position| position.file);
        let file = &file.replace('\\', "/");
        match file.rsplit_once('.').map_or("", |(_, extension)| extension) {
            _ if file.starts_with("node:") => origin("node", StandardLibrary),
            _ if file.starts_with("<frozen ") => python(file.trim_start_matches("<frozen ").trim_end_matches('>')),
            _ if position.is_some() && self.name.starts_with(':') => origin("v8", Runtime),
            "py" | "pyx" => python(file),
            "rb" | "erb" | "rake" => ruby(file),
            "js" | "mjs" | "cjs" | "jsx" | "ts" | "tsx" => javascript(file),
            "go" => go(name, file),
            "s" if file.contains("runtime/") || file.contains("internal/") => origin("runtime", Runtime),
            _ if name.contains("[c function]") => origin("ruby", StandardLibrary),
            _ if file.starts_with('<') => origin("", Own),
            _ => self.by_name(name, file),
        }
    }

    fn by_name(&self, name: &str, file: &str) -> Origin {
        if let Some((module, _)) = name.split_once('!').filter(|(module, _)| !module.contains([':', ' '])) {
            return dotnet(module);
        }
        let path = first(name, &['(', '[', '<', ' ']);
        let is_type = |part: &str| part.starts_with(|c: char| c.is_uppercase() || c == '$');
        let parts: Vec<&str> = path.split(['/', '.']).collect();
        let package = &parts[..parts.iter().position(|part| is_type(part)).unwrap_or(0)];
        let is_jvm = match path.split_once('/') {
            Some((top, _)) => !top.contains('.') && path.split('/').any(is_type),
            None => parts.len() > package.len() + 1 && (package.len() > 1 || has(known::JVM_STANDARD, parts[0])),
        };
        // Compilers give the parts of a C function such names.
        let is_split = parts.get(1).is_some_and(|part| has("cold constprop isra part lto_priv", part));
        if name.contains("::") || parts.len() < 2 || is_split || name.contains(".<locals>") {
            self.native(name, file)
        } else if is_jvm {
            jvm(package)
        } else if !is_type(path) {
            go(name, file)
        } else if parts.len() > 2 {
            dotnet(&parts[..parts.len() - 2].join("."))
        } else {
            origin("", Own)
        }
    }

    /// A crate or a namespace is more exact than the program, but not than a shared library.
    fn native(&self, name: &str, file: &str) -> Origin {
        let binary = of_binary(self.binary);
        let before = name.split_once("::").map_or("", |(before, _)| before);
        let top = before.rsplit(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default();
        if binary.kind != Own || top.is_empty() {
            return if RuntimeWork::of(name).is_some() { Origin { kind: Runtime, ..binary } } else { binary };
        }
        match listed(top, known::NATIVE_STANDARD, known::NATIVE_COMMON) {
            _ if RuntimeWork::of(name).is_some() => origin(binary.library, Runtime),
            StandardLibrary => origin(top, StandardLibrary),
            _ if file.contains(".cargo/") || file.starts_with("/rustc/") || file.starts_with("/rust/deps/") => {
                origin(top, Dependency)
            }
            _ if file.ends_with(".rs") => origin(top, Own),
            // A class of C++ is no library.
            Own if top.starts_with(char::is_uppercase) => binary,
            kind => origin(top, kind),
        }
    }
}

fn first<'a>(text: &'a str, separators: &[char]) -> &'a str {
    text.split(separators).next().unwrap_or_default()
}

fn after<'a>(path: &'a str, folder: &str) -> Option<&'a str> {
    path.rsplit_once(folder).map(|(_, rest)| rest)
}

/// The library of own code is the first part of a relative path, or the folder of an absolute one.
fn own_folder(file: &str) -> &str {
    match file.rsplit_once('/').filter(|_| file.starts_with('/') || file.contains(":/")) {
        Some((folder, _)) if !folder.is_empty() => after(folder, "/").unwrap_or(folder),
        _ => first(file.trim_start_matches(['.', '/']), &['/', '.']),
    }
}

fn python(file: &str) -> Origin {
    let top = |path| first(path, &['/', '.']);
    if let Some(path) = after(file, "-packages/") {
        origin(top(path), Dependency)
    } else if let Some(path) = after(file, "/lib/python").and_then(|rest| Some(rest.split_once('/')?.1)) {
        origin(top(path), StandardLibrary)
    } else if file.starts_with('/') {
        origin(own_folder(file), Own)
    } else {
        origin(own_folder(file), listed(own_folder(file), known::PYTHON_STANDARD, known::PYTHON_COMMON))
    }
}

fn ruby(file: &str) -> Origin {
    if let Some(path) = after(file, "gems/") {
        let folder = first(path, &['/']);
        let version =
            folder.match_indices('-').find(|(at, _)| folder[at + 1..].starts_with(|c: char| c.is_ascii_digit()));
        origin(&folder[..version.map_or(folder.len(), |(at, _)| at)], Dependency)
    } else if let Some(path) = after(file, "lib/ruby/").and_then(|rest| Some(rest.split_once('/')?.1)) {
        origin(first(path, &['/', '.']), StandardLibrary)
    } else {
        origin(own_folder(file), Own)
    }
}

fn javascript(file: &str) -> Origin {
    match after(file, "node_modules/") {
        Some(path) => origin(leading(path, if path.starts_with('@') { 2 } else { 1 }), Dependency),
        None => origin(own_folder(file.trim_start_matches("file://")), Own),
    }
}

/// Returns the first parts of a path.
fn leading(path: &str, count: usize) -> &str {
    path.match_indices('/').nth(count - 1).map_or(path, |(end, _)| &path[..end])
}

fn go(name: &str, file: &str) -> Origin {
    let path = first(name, &['(', '[']);
    let last = path.rfind('/').map_or(0, |slash| slash + 1);
    let package = path[..last + first(&path[last..], &['.']).len()].replace("%2e", ".");
    let top = leading(&package, 1);
    if top == "runtime" || package.starts_with("internal/runtime") {
        origin("runtime", Runtime)
    } else if has(known::GO_STANDARD, top) {
        origin(&package, StandardLibrary)
    } else if top.contains('.') {
        let count = if has("bitbucket.org codeberg.org github.com gitlab.com golang.org", top) { 3 } else { 2 };
        let is_installed = file.is_empty() || file.contains("@v") || file.contains("vendor/");
        origin(leading(&package, count), if is_installed { Dependency } else { Own })
    } else {
        origin(top, Own)
    }
}

fn jvm(package: &[&str]) -> Origin {
    let leading = |count: usize| package[..count.min(package.len())].join(".");
    let kind = |count| listed(&leading(count), known::JVM_STANDARD, known::JVM_COMMON);
    match kind(1).min(kind(2)) {
        Dependency if kind(1) == Dependency => origin(leading(1), Dependency),
        kind if kind == Own || has(known::JVM_GROUPS, &leading(2)) => origin(leading(3), kind),
        kind => origin(leading(2), kind),
    }
}

fn dotnet(namespace: &str) -> Origin {
    let parts: Vec<&str> = namespace.split('.').take(2).collect();
    origin(parts.join("."), listed(parts[0], "Interop System", known::DOTNET_COMMON))
}

fn of_binary(path: &str) -> Origin {
    let file = path.rsplit(['/', '\\']).next().unwrap_or_default();
    let plain = file.split(|c: char| c == '.' || c.is_ascii_digit()).next().unwrap_or_default().trim_end_matches('-');
    let library = file.find(".so").map_or(file, |at| &file[..at + 3]);
    let is_installed = path == file || ["/lib", "/usr/lib"].iter().any(|folder| path.starts_with(folder));
    match listed(plain, known::STANDARD_BINARIES, known::RUNTIME_BINARIES) {
        Dependency => origin(library, Runtime),
        Own if library.ends_with(".so") && (is_installed || path.contains("-packages/")) => origin(library, Dependency),
        kind => origin(library, kind),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each line has a name, a file, a binary, and the expected library and kind.
    const FRAMES: &str = "
        runtime.mallocgc|||runtime|runtime
        aeshashbody|/usr/local/go/src/runtime/asm_amd64.s||runtime|runtime
        net/http.HandlerFunc.ServeHTTP|||net/http|standard library
        time.Time.Format|||time|standard library
        encoding/json.(*decodeState).object|||encoding/json|standard library
        slices.SortFunc[go.shape.[]github.com/a/b.T]|||slices|standard library
        gopkg.in/yaml%2ev2.Unmarshal|||gopkg.in/yaml.v2|dependency
        github.com/IBM/sarama.NewClient|||github.com/IBM/sarama|dependency
        go.uber.org/zap/zapcore.Write|/go/pkg/mod/go.uber.org/zap@v1.27.0/zapcore/a.go||go.uber.org/zap|dependency
        github.com/acme/shop/cart.Add|/src/cart/cart.go||github.com/acme/shop|own code
        github.com/acme/checkout/cart.Add|||github.com/acme/checkout|own code
        github.com/named/lib.F|||github.com/named/lib|own code
        main.main.func2|||main|own code
        java/util/regex/Pattern$$Lambda$19/0x800000029.is|||java.util|standard library
        java.lang.String.<init>|||java.lang|standard library
        scala.Option.map|||scala|standard library
        com/google/gson/internal/$Gson$Types.equals|||com.google.gson|dependency
        io.netty.channel.Pipeline.read(java.lang.Object)|||io.netty|dependency
        okhttp3/internal/Http.call|||okhttp3|dependency
        com/acme/shop/cart/Cart.add:12_[j]|||com.acme.shop|own code
        shop/Shop.main|||shop|own code
        CompileBroker::compiler_thread_loop||||runtime
        Compile::Optimize||/opt/jdk/lib/server/libjvm.so|libjvm.so|runtime
        libjvm.so.thread_native_entry|||libjvm.so|runtime
        libc.so.6.start_thread|||libc.so|standard library
        .itable stub|||libjvm.so|runtime
        ext4_file_open_[k]|||kernel|runtime
        dumps (json/__init__.py:238)|||json|standard library
        _load (<frozen importlib._bootstrap>:11)|||importlib|standard library
        loads|/usr/lib/python3.11/json/decoder.py||json|standard library
        Template.render (jinja2/environment.py)|||jinja2|dependency
        f|/venv/lib/python3.11/site-packages/rare/a/b.py||rare|dependency
        order (shop/views.py:4)|||shop|own code
        order|/app/shop/views.py||shop|own code
        main (service.py:94)|||service|own code
        create.<locals>.Validator.validate||||own code
        Template.render||||own code
        ./node_modules/luxon/build/luxon.js:fromFormat:6031|||luxon|dependency
        f|/app/node_modules/a/node_modules/@nestjs/core/b.js||@nestjs/core|dependency
        node:internal/timers:ref:643|||node|standard library
        :(garbage collector):0|||v8|runtime
        ./service.js:onRequest:31|||service|own code
        call - /usr/local/bundle/gems/rack-test-2.1.0/lib/rack.rb:3|||rack-test|dependency
        parse|/usr/lib/ruby/3.1.0/json/common.rb||json|standard library
        price - /app/models/cart.rb:4|||models|own code
        System.Text.Json!JsonSerializer.Serialize|||System.Text|standard library
        Newtonsoft.Json.JsonConvert.SerializeObject|||Newtonsoft.Json|dependency
        Acme.Shop.Api!Cart.Add|||Acme.Shop|own code
        <alloc::vec::Vec<T> as core::clone::Clone>::clone|||alloc|standard library
        tokio::runtime::park::Inner::park|||tokio|dependency
        rare::f|/root/.cargo/registry/src/x/rare-1.0.0/src/lib.rs|/app/shop|rare|dependency
        shop::cart::add|/src/cart.rs|/app/shop|shop|own code
        void std::sort<int*>(int*, int*)||/app/shop|std|standard library
        Cart::add(int)||/app/shop|shop|own code
        malloc||/lib/x86_64-linux-gnu/libc.so.6|libc.so|standard library
        parse.part.0||/usr/lib/libxml2.so.2.9|libxml2.so|dependency
        libz.so.1+0x1f2|||libz.so|dependency
        _PyEval_EvalFrameDefault||/usr/bin/python3.11|python3.11|runtime";

    #[test]
    fn frames_of_each_language_have_their_library_and_kind() {
        let own = OwnCode { prefixes: &["github.com/named".to_owned()], service: "checkout" };
        let mut wrong = Vec::new();
        for line in FRAMES.lines().skip(1) {
            let [name, file, binary, library, kind] = line.trim().split('|').collect::<Vec<_>>()[..] else { panic!() };
            let found = Frame { name, file, binary }.origin(own);
            wrong.extend(((&*found.library, found.kind.words()) != (library, kind)).then_some((name, found)));
        }
        assert_eq!(wrong, []);
    }

    #[test]
    fn no_text_causes_a_panic() {
        let pieces =
            ["", ".", "/", ":", "::", "!", "(", "<", "é", "A", "a.go", "b.py", "gems/", "-", " - ", ":1", "+0x1"];
        for n in 0..pieces.len().pow(3) {
            let text: String = (0..3).map(|place| pieces[n / pieces.len().pow(place) % pieces.len()]).collect();
            let found = Frame { name: &text, file: &text, binary: &text }.origin(OwnCode::default());
            assert!(found.library.len() <= text.len().max("libjvm.so".len()));
            Frame { name: &text, ..Frame::default() }.origin(OwnCode::default());
            assert_eq!(crate::frame::names_of(&text)[0], text);
        }
    }
}
