//! Finds the library of a frame and its kind, from the path of its source file or else from its name.

use serde::{Deserialize, Serialize};

use super::known::{self, RuntimeWork, has, has_start_of};
use super::own::OwnCode;
use super::position::{NamedPosition, unnamed_binary, with_binary};
use super::without_signature;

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

/// The name, source file and binary of a frame. The paths are empty if they are unknown.
#[derive(Debug, Clone, Copy, Default)]
pub struct Frame<'a> {
    pub name: &'a str,
    pub file: &'a str,
    pub binary: &'a str,
    /// Whether its profile has [frames of a JVM](Frame::reveals_jvm).
    pub is_in_jvm: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CodeOrigin {
    /// A package, module, crate or binary. Empty if the frame does not tell; it then counts as own code.
    pub library: String,
    pub kind: CodeKind,
}

fn origin(library: impl Into<String>, kind: CodeKind) -> CodeOrigin {
    CodeOrigin { library: library.into(), kind }
}

/// Returns the kind of a library that only its name shows.
fn listed(name: &str, standard: &str, common: &str) -> CodeKind {
    [(standard, StandardLibrary), (common, Dependency)]
        .into_iter()
        .find(|(list, _)| has(list, name))
        .map_or(Own, |it| it.1)
}

/// The hosts whose Go modules have an owner and a name.
const CODE_HOSTS: &str = "bitbucket.org codeberg.org github.com gitlab.com";

impl Frame<'_> {
    /// Returns whether a name is in the package that every Java program uses.
    pub fn reveals_jvm(name: &str) -> bool {
        name.starts_with("java/lang/") || name.starts_with("java.lang.") || name.contains(" java.lang.")
    }

    /// Returns the name of the file if only that tells the function from its namesakes, and otherwise the empty string.
    pub fn file_beside_name(&self) -> &str {
        let file = self.file.rsplit(['/', '\\']).next().unwrap_or_default();
        let has_bare_names = [".py", ".rb"].iter().any(|extension| file.ends_with(extension));
        if has_bare_names && !self.name.contains(file) { file } else { "" }
    }

    /// Returns what the frame alone tells. [`OwnCode::foreign`] can find that its library is not own code after all.
    pub fn origin(&self, own: OwnCode<'_>) -> CodeOrigin {
        let found = self.by_language();
        let CodeOrigin { library, kind } = match found.kind {
            _ if self.is_in_jvm && found.library.is_empty() => without_package(self.name),
            // The standard library of C is not that of Java.
            StandardLibrary if self.is_in_jvm && found.library.ends_with(".so") => origin(found.library, Runtime),
            _ => found,
        };
        // The main module of a Go program looks like a dependency if it has no files, or was built by `go install`.
        let mut parts = library.split('/').skip(1);
        let is_service = match self.file {
            "" => parts.any(|part| part == own.service),
            // Well-known libraries with a domain of their own have names such as `k8s.io/api`.
            file => file.ends_with(".go") && has(CODE_HOSTS, leading(&library, 1)) && parts.last() == Some(own.service),
        };
        let kind = own.configured(&library, if is_service && kind == Dependency { Own } else { kind });
        CodeOrigin { library, kind }
    }

    fn by_language(&self) -> CodeOrigin {
        let is_kernel = self.binary.starts_with("[kernel")
            || self.binary.ends_with("vmlinux")
            || self.binary.contains("/lib/modules/");
        if self.name.ends_with("_[k]") || is_kernel {
            return origin("kernel", Runtime);
        }
        if let Some(binary) = unnamed_binary(self.name) {
            return of_binary(if self.binary.is_empty() { binary } else { self.binary });
        }
        if let Some(binary) = binary_in_name(self.name) {
            return of_binary(binary);
        }
        let position = NamedPosition::parse(self.name);
        let name = position.map_or(self.name, |position| position.function);
        let file = match position {
            _ if !self.file.is_empty() => self.file,
            Some(position) => position.file,
            None => file_in_name(name),
        };
        let file = &file.replace('\\', "/");
        match file.rsplit_once('.').map_or("", |(_, extension)| extension) {
            _ if file.starts_with("node:") => origin("node", StandardLibrary),
            _ if file.starts_with("<frozen ") => python(file.trim_start_matches("<frozen ").trim_end_matches('>')),
            _ if position.is_some() && self.name.starts_with(':') => origin("v8", Runtime),
            _ if self.name.trim_start_matches(':').starts_with("RegExp: ") => origin("v8", Runtime),
            _ if name.contains("[c function]") || file == "<cfunc>" || file.starts_with("<internal:") => {
                origin("ruby", StandardLibrary)
            }
            _ if file == "<internal>" || name.starts_with("php::") => origin("php", StandardLibrary),
            "py" | "pyx" | "pxd" | "pxi" => python(file),
            "rb" | "erb" | "rake" | "ru" | "haml" | "slim" | "jbuilder" => ruby(file),
            "php" | "phtml" => php(file),
            "js" | "mjs" | "cjs" | "jsx" | "ts" | "tsx" => javascript(file),
            "java" | "kt" | "scala" | "groovy" => jvm(&package_of(qualified_name(name))),
            "c" | "h" if ["/Python-3.", "/cpython", "/include/python3"].iter().any(|folder| file.contains(folder)) => {
                origin("python", Runtime)
            }
            "go" => go(name, file),
            "s" if name.contains('.') => go(name, file),
            // Only Go's runtime has assembly without a package.
            "s" if file.contains("runtime/") || file.contains("internal/") => origin("runtime", Runtime),
            // py-spy writes the binary of native code in place of the file.
            "so" if file.contains('/') && (file.contains(".cpython-") || file.contains(".abi3.")) => python(file),
            _ if is_shared_library(file) => of_binary(file),
            _ if file == "<autogenerated>" => go(name, ""),
            // Libraries name the code that they generate, as in `<attrs generated init Cart>`.
            _ if file.starts_with('<') => python_package(first(&file[1..], &[' ', '>'])),
            // The script that starts a server has no extension.
            _ if name.starts_with("<module>") => python_package(after(file, "/").unwrap_or(file)),
            _ if file.contains("node_modules/") => javascript(file),
            _ => self.by_name(name, file),
        }
    }

    fn by_name(&self, name: &str, file: &str) -> CodeOrigin {
        if let Some((module, _)) = name.split_once('!').filter(|(module, _)| !module.contains([':', ' '])) {
            return dotnet(module);
        }
        if let Some(found) = php_namespace(name).or_else(|| ruby_constant(name)) {
            return found;
        }
        let path = qualified_name(name);
        let parts: Vec<&str> = path.split(['/', '.']).collect();
        let package = package_of(path);
        let is_jvm = match first(path, &['$']).split_once('/') {
            Some((top, _)) => !top.contains('.') && path.split('/').any(is_type),
            None if package.len() == 1 => parts.len() > 2 && (is_jvm_package(parts[0]) || path.contains('$')),
            None => parts.len() > package.len() + 1 && !package.is_empty(),
        };
        // Compilers give the parts of a C function such names.
        let is_split = parts.get(1).is_some_and(|part| has("cold constprop isra part lto_priv", part));
        let is_native = name.contains("::") && !is_of_java_perf_map(name);
        if is_native || parts.len() < 2 || is_split || name.contains(".<locals>") {
            self.native(name, file)
        } else if is_jvm {
            jvm(&package)
        } else if !is_type(path) {
            go(name, file)
        } else if parts.len() > 2 && !path.contains('$') {
            dotnet(&parts[..parts.len() - 2].join("."))
        } else {
            origin("", Own)
        }
    }

    /// A crate or a namespace is more exact than the program, but not than a shared library.
    fn native(&self, name: &str, file: &str) -> CodeOrigin {
        let binary = of_binary(if self.binary.is_empty() && is_of_libc(name) { "libc.so" } else { self.binary });
        if RuntimeWork::of(name).is_some() || name == "(program)" {
            return origin(if binary.library.is_empty() { "runtime".to_owned() } else { binary.library }, Runtime);
        }
        let before = name.split_once("::").map_or("", |(before, _)| before);
        let top = before.rsplit(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default();
        if binary.kind != Own || top.is_empty() {
            return binary;
        }
        match listed(top, known::NATIVE_STANDARD, known::NATIVE_COMMON) {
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

fn is_type(part: &str) -> bool {
    part.trim_start_matches('_').starts_with(|c: char| c.is_uppercase() || c == '$')
}

/// Recognises `Ljava/lang/String;::length`, also with the semicolon replaced for folded text.
fn is_of_java_perf_map(name: &str) -> bool {
    name.contains('/') && (name.contains(";::") || name.contains(":::"))
}

/// Returns the name of a function without its signature, its generic arguments and its Java module.
fn qualified_name(name: &str) -> &str {
    if is_of_java_perf_map(name) {
        return first(name.strip_prefix('L').unwrap_or(name), &[';', ':']);
    }
    let path = first(without_signature(name), &['(', '[', '<', ' ']);
    let has_module = path.starts_with("java.") || path.starts_with("jdk.");
    path.split_once('/').filter(|(module, _)| has_module && !module.contains('$')).map_or(path, |(_, rest)| rest)
}

/// Returns the parts of a name before its first type.
fn package_of(path: &str) -> Vec<&str> {
    let mut parts: Vec<&str> = path.split(['/', '.']).collect();
    parts.truncate(parts.iter().position(|part| is_type(part)).unwrap_or(0));
    parts
}

fn is_shared_library(path: &str) -> bool {
    path.trim_end_matches(|c: char| c == '.' || c.is_ascii_digit()).ends_with(".so")
}

/// Returns the binary of a frame such as `libc.so.6.read`, `[libc.so.6]` or `/lib/libz.so`.
fn binary_in_name(name: &str) -> Option<&str> {
    // Flight recordings have a dot before code without a class.
    let plain = name.strip_prefix('.').filter(|rest| rest.starts_with(['/', '['])).unwrap_or(name);
    let plain = plain.strip_prefix('[').map_or(plain, |rest| first(rest, &[']']));
    if first(plain, &['.']) == "vdso" {
        return Some("[vdso]");
    }
    let is_whole = is_shared_library(plain) && !plain.contains(' ');
    if is_whole { Some(plain) } else { with_binary(plain).map(|(binary, _)| binary) }
}

/// Returns the file of a name without a position: a script or a closure of PHP, or a binary or a script of py-spy.
fn file_in_name(name: &str) -> &str {
    if let Some(closure) = name.strip_prefix("{closure:") {
        return closure.find(".php").map_or("", |at| &closure[..at + ".php".len()]);
    }
    match name.strip_suffix(')').and_then(|rest| rest.rsplit_once(" (")) {
        Some(("<module>", script)) => first(script, &[':']),
        Some((_, binary)) if is_shared_library(binary) => binary,
        _ if name.ends_with(".php") && name.contains(['/', '\\']) => name,
        _ => "",
    }
}

fn is_of_libc(name: &str) -> bool {
    has(known::LIBC_FUNCTIONS, name) || has_start_of(known::LIBC_STARTS, name)
}

/// Returns the origin of a frame of a JVM that has neither a package nor a binary.
fn without_package(name: &str) -> CodeOrigin {
    let path = qualified_name(name);
    if name.starts_with('[') || name.is_empty() {
        origin("", Own)
    } else if is_type(path) && path.contains('.') {
        // No package can have this name, because it is a keyword.
        origin("default", Own)
    } else {
        origin("libjvm.so", Runtime)
    }
}

/// The library of own code is the first part of a relative path, or the folder of an absolute one.
fn own_folder(file: &str) -> &str {
    match file.rsplit_once('/').filter(|_| file.starts_with('/') || file.contains(":/")) {
        Some((folder, _)) if !folder.is_empty() => after(folder, "/").unwrap_or(folder),
        _ => first(file.trim_start_matches(['.', '/']), &['/', '.']),
    }
}

fn python(file: &str) -> CodeOrigin {
    let top = |path| first(path, &['/', '.']);
    if let Some(path) = after(file, "-packages/") {
        origin(top(path), Dependency)
    } else if let Some(path) = in_python_library(file) {
        origin(top(path), StandardLibrary)
    } else if file.starts_with('/') || file.contains(":/") {
        origin(own_folder(file), Own)
    } else {
        origin(own_folder(file), listed(own_folder(file), known::PYTHON_STANDARD, known::PYTHON_COMMON))
    }
}

/// Returns the path of a file within the standard library of Python.
fn in_python_library(file: &str) -> Option<&str> {
    let folders = ["/lib/python", "/lib64/python", "/lib/pypy"].iter().filter_map(|folder| after(file, folder));
    let mut versions = folders.filter(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    let on_windows = || after(file, "/Lib/").filter(|_| file.contains(":/"));
    versions.find_map(|rest| Some(rest.split_once('/')?.1)).or_else(on_windows)
}

fn python_package(name: &str) -> CodeOrigin {
    if has(known::PYTHON_COMMON, name) { origin(name, Dependency) } else { origin("", Own) }
}

fn php(file: &str) -> CodeOrigin {
    match after(file, "/vendor/").or_else(|| file.strip_prefix("vendor/")) {
        Some(path) => origin(leading(path.rsplit_once('/').map_or("composer", |(folder, _)| folder), 2), Dependency),
        None => origin(own_folder(file), Own),
    }
}

/// Reads a name such as `App\Shop\Cart::total`.
fn php_namespace(name: &str) -> Option<CodeOrigin> {
    let name = name.strip_prefix("{closure:").unwrap_or(name).trim_start_matches('\\');
    let (namespace, _) = first(name, &[':', '-', '{', '@', '(']).rsplit_once('\\')?;
    let parts: Vec<&str> = namespace.split('\\').take(2).collect();
    if !namespace.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '\\')) {
        None
    } else if has(known::PHP_COMMON, parts[0]) {
        Some(origin(parts[0], Dependency))
    } else {
        Some(origin(parts.join("\\"), Own))
    }
}

/// Reads a name such as `Rack::Runtime#call`, if its outermost constant is a known one.
fn ruby_constant(name: &str) -> Option<CodeOrigin> {
    let name = name.rsplit_once(" in ").map_or(name, |(_, method)| method);
    let top = first(name, &[':', '#', '.']);
    // `Array.map` can be of any language.
    let is_method = name.contains('#') || (name.contains("::") && name.contains('.'));
    match is_method.then(|| listed(top, known::RUBY_STANDARD, known::RUBY_COMMON))? {
        _ if name.contains(['(', '{']) => None,
        StandardLibrary => Some(origin("ruby", StandardLibrary)),
        Dependency => Some(origin(top, Dependency)),
        _ => None,
    }
}

fn ruby(file: &str) -> CodeOrigin {
    if let Some(path) = after(file, "/gems/").or_else(|| file.strip_prefix("gems/")) {
        let folder = first(path, &['/']);
        let version =
            folder.match_indices('-').find(|(at, _)| folder[at + 1..].starts_with(|c: char| c.is_ascii_digit()));
        origin(&folder[..version.map_or(folder.len(), |(at, _)| at)], Dependency)
    } else if let Some(path) = after(file, "lib/ruby/").and_then(|rest| Some(rest.split_once('/')?.1)) {
        origin(first(path, &['/', '.']), if file.contains("/vendor_ruby/") { Dependency } else { StandardLibrary })
    } else {
        origin(own_folder(file), Own)
    }
}

fn javascript(file: &str) -> CodeOrigin {
    match after(file, "node_modules/") {
        Some(path) => origin(leading(path, if path.starts_with('@') { 2 } else { 1 }), Dependency),
        None => origin(own_folder(file.trim_start_matches("file://")), Own),
    }
}

/// Returns the first parts of a path.
fn leading(path: &str, count: usize) -> &str {
    path.match_indices('/').nth(count - 1).map_or(path, |(end, _)| &path[..end])
}

fn go(name: &str, file: &str) -> CodeOrigin {
    let path = first(name, &['(', '[']);
    let last = path.rfind('/').map_or(0, |slash| slash + 1);
    let package = path[..last + first(&path[last..], &['.']).len()].replace("%2e", ".");
    let top = leading(&package, 1);
    if top == "runtime" || package.starts_with("internal/runtime") {
        origin("runtime", Runtime)
    } else if has(known::GO_STANDARD, top) {
        origin(&package, StandardLibrary)
    } else if top.contains('.') {
        let count = if has(CODE_HOSTS, top) || top == "golang.org" { 3 } else { 2 };
        let is_installed = file.is_empty() || file.contains("@v") || file.contains("vendor/");
        origin(leading(&package, count), if is_installed { Dependency } else { Own })
    } else {
        origin(top, Own)
    }
}

fn is_jvm_package(top: &str) -> bool {
    listed(top, known::JVM_STANDARD, known::JVM_COMMON) != Own
}

pub(super) fn jvm(package: &[&str]) -> CodeOrigin {
    let leading = |count: usize| package[..count.min(package.len())].join(".");
    let kind = |count| listed(&leading(count), known::JVM_STANDARD, known::JVM_COMMON);
    match kind(1).min(kind(2)) {
        Dependency if kind(1) == Dependency => origin(leading(1), Dependency),
        kind if kind == Own || has(known::JVM_GROUPS, &leading(2)) => origin(leading(3), kind),
        kind => origin(leading(2), kind),
    }
}

fn dotnet(namespace: &str) -> CodeOrigin {
    let parts: Vec<&str> = namespace.split('.').take(2).collect();
    origin(parts.join("."), listed(parts[0], "Interop System", known::DOTNET_COMMON))
}

fn of_binary(path: &str) -> CodeOrigin {
    let file = path.rsplit(['/', '\\']).next().unwrap_or_default();
    let plain = file.split(|c: char| c == '.' || c.is_ascii_digit()).next().unwrap_or_default().trim_end_matches('-');
    let library = file.find(".so").map_or(file, |at| &file[..at + 3]);
    let is_installed = path == file || ["/lib", "/usr/lib"].iter().any(|folder| path.starts_with(folder));
    match listed(plain, known::STANDARD_BINARIES, known::RUNTIME_BINARIES) {
        Dependency => origin(library, Runtime),
        Own if path.contains("/lib-dynload/") => origin(library, StandardLibrary),
        Own if library.ends_with(".so") && (is_installed || path.contains("-packages/")) => origin(library, Dependency),
        kind => origin(library, kind),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each line has a name, a file, a binary, and the expected library and kind.
    const FRAMES: &str = r"
        runtime.mallocgc|||runtime|runtime
        crypto/internal/fips140/sha256.blockSHANI|crypto/internal/fips140/sha256/sha256block_amd64.s||crypto/internal/fips140/sha256|standard library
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
        CompileBroker::compiler_thread_loop|||runtime|runtime
        Compile::Optimize||/opt/jdk/lib/server/libjvm.so|libjvm.so|runtime
        libjvm.so.thread_native_entry|||libjvm.so|runtime
        libc.so.6.start_thread|||libc.so|standard library
        .itable stub|||libjvm.so|runtime
        github.com/yuin/goldmark/ast.(*List).Dump|<autogenerated>||github.com/yuin/goldmark|dependency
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
        _PyEval_EvalFrameDefault||/usr/bin/python3.11|python3.11|runtime
        k8s.io/checkout/v1.Get|/go/pkg/mod/k8s.io/checkout@v0.31.0/v1/get.go||k8s.io/checkout|dependency
        github.com/acme/checkout/db.Get|/go/pkg/mod/github.com/acme/checkout@v1.2.0/db/db.go||github.com/acme/checkout|own code
        int java.lang.String.hashCode()|String.java||java.lang|standard library
        byte[] java.util.Arrays.copyOf(byte[], int)|||java.util|standard library
        void java.lang.String.<init>(char[])|||java.lang|standard library
        java.lang.String com.fasterxml.jackson.core.Parser.text(int)|||com.fasterxml.jackson|dependency
        java.util.List com.acme.cart.Cart.items(int, long)|Cart.java||com.acme.cart|own code
        void shop.Cart.add(int)|Cart.java||shop|own code
        java.lang.String Cart.name()|Cart.java|||own code
        void com.acme.cart.Cart$$Lambda$7/0x0800.run()|||com.acme.cart|own code
        void okhttp3.Call.execute()|||okhttp3|dependency
        java.base@17/java.lang.Thread.run|||java.lang|standard library
        java.util.regex.Pattern$$Lambda$19/0x800000029.is|||java.util|standard library
        Ljava/util/HashMap;::get|||java.util|standard library
        Lio/netty/channel/Pipeline:::read|||io.netty|dependency
        Cart$$Lambda$14.0x00007f.run||||own code
        :RegExp: [a-z]:[0-9]:0|||v8|runtime
        sock_send|/tmp/build/Python-3.11.7/Modules/socketmodule.c||python|runtime
        <module> (uvicorn:8)|||uvicorn|dependency
        ./usr/lib/x86_64-linux-gnu/libz.so.1.2.13|||libz.so|dependency
        ./opt/shop/libprice.so|||libprice.so|own code
        /lib/ld-musl-x86_64.so.1|||ld-musl-x86_64.so|standard library
        [libc-2.31.so]|||libc-2.31.so|standard library
        vdso.clock_gettime|||[vdso]|runtime
        __memmove_evex_unaligned_erms|||libc.so|standard library
        ext4_map_blocks||/lib/modules/6.1.0/kernel/fs/ext4/ext4.ko|kernel|runtime
        read (libc.so.6)|||libc.so|standard library
        deflate|/usr/lib/libz.so.1.3||libz.so|dependency
        0x7f2a (numpy/core/_umath.cpython-311-x86_64-linux-gnu.so)|||numpy|dependency
        scan||/usr/lib/python3.11/lib-dynload/_json.cpython-311.so|_json.cpython-311.so|standard library
        loads|C:\Python312\Lib\json\decoder.py||json|standard library
        send|C:\shop\email\send.py||email|own code
        clean|/app/lib/python_tools/text.py||python_tools|own code
        <module>|/venv/bin/uvicorn||uvicorn|dependency
        __init__|<attrs generated init shop.Cart>||attrs|dependency
        __init__|<string>|||own code
        _Loader._load||||own code
        require - /usr/lib/ruby/3.1.0/rubygems/core_ext/kernel_require.rb:85|||rubygems|standard library
        call|/usr/lib/ruby/vendor_ruby/rack/builder.rb||rack|dependency
        sleep [c function] - /app/jobs/mail.rb:3|||ruby|standard library
        tap - <internal:kernel>:90|||ruby|standard library
        block in <main> - /app/config.ru:4|||app|own code
        Array#each|||ruby|standard library
        block in ActiveRecord::Relation#load|||ActiveRecord|dependency
        ActiveRecord::Base.find|||ActiveRecord|dependency
        Shop::Cart#total||||own code
        (sweeping)|||runtime|runtime
        Twig\Template::render|||Twig|dependency
        Symfony\Component\HttpKernel\Kernel->handle|||Symfony|dependency
        App\Shop\Cart\Item::total|||App\Shop|own code
        App\Shop\{closure}|||App\Shop|own code
        {closure:App\Shop\Cart::total():3}|||App\Shop|own code
        {closure:/app/src/Cart.php(3)}|||src|own code
        {closure:/app/vendor/rare/pipe/src/Pipe.php(9)}|||rare/pipe|dependency
        /app/vendor/autoload.php|||composer|dependency
        /srv/shop/index.php|||shop|own code
        Rare\Pipe::run|/app/vendor/rare/pipe/src/Pipe.php||rare/pipe|dependency
        vendor/twig/twig/src/Template.php:12 - Twig\Template::render|||twig/twig|dependency
        strlen|<internal>||php|standard library";

    #[test]
    fn frames_of_each_language_have_their_library_and_kind() {
        let own = OwnCode { prefixes: &["github.com/named".to_owned()], service: "checkout" };
        let mut wrong = Vec::new();
        for line in FRAMES.lines().skip(1) {
            let [name, file, binary, library, kind] = line.trim().split('|').collect::<Vec<_>>()[..] else { panic!() };
            let found = Frame { name, file, binary, is_in_jvm: false }.origin(own);
            wrong.extend(((&*found.library, found.kind.words()) != (library, kind)).then_some((name, found)));
        }
        assert_eq!(wrong, []);
    }

    #[test]
    fn a_bare_name_in_a_jvm_is_of_the_default_package_or_of_the_runtime() {
        for (name, expected) in [
            ("Billing.serve", origin("default", Own)),
            ("void Billing$Job.run()", origin("default", Own)),
            ("jbyte_disjoint_arraycopy", origin("libjvm.so", Runtime)),
            ("PhaseChaitin::Split", origin("libjvm.so", Runtime)),
            ("start_thread", origin("libc.so", Runtime)),
            ("[truncated]", origin("", Own)),
        ] {
            assert_eq!(Frame { name, is_in_jvm: true, ..Frame::default() }.origin(OwnCode::default()), expected);
        }
    }

    #[test]
    fn no_text_causes_a_panic() {
        let pieces = [
            "",
            ".",
            "/",
            ":",
            "::",
            "!",
            "(",
            "<",
            "é",
            "A",
            "a.go",
            "b.py",
            "gems/",
            "-",
            " - ",
            ":1",
            "+0x1",
            ")",
            "\\",
            "[",
            ".so",
            "{closure:",
            "#",
        ];
        for n in 0..pieces.len().pow(3) {
            let text: String = (0..3).map(|place| pieces[n / pieces.len().pow(place) % pieces.len()]).collect();
            let found = Frame { name: &text, file: &text, binary: &text, is_in_jvm: true }.origin(OwnCode::default());
            assert!(found.library.len() <= text.len().max("libjvm.so".len()), "{text}");
            Frame { name: &text, ..Frame::default() }.origin(OwnCode::default());
            assert_eq!(crate::frame::names_of(&text)[0], text);
        }
    }
}
