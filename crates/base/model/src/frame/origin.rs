//! Finds the library of a frame and its kind, from what its sender has stated, or the path of its source file, or its name.

use serde::{Deserialize, Serialize};

use super::dotnet::{MappedMethod, dotnet, is_allocated_class, namespace_of, of_method};
use super::known::{self, RuntimeWork, has, has_start_of};
use super::languages::{
    after, first, go, is_jvm_package, javascript, jvm, listed, of_binary, php, php_namespace, python, python_package,
    ruby, ruby_constant,
};
use super::own::{OwnCode, is_bare_domain};
use super::position::{NamedPosition, is_interpreter_frame, unnamed_binary, with_binary, without_tier};
use super::profiling::{NATIVE_PROFILER, is_profiler_in_jvm};
use super::program::ProfiledProgram;
use super::{synthetic, without_signature};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CodeKind {
    /// The runtime of a language, or the kernel.
    Runtime,
    StandardLibrary,
    Dependency,
    Own,
    /// The frame does not tell, or it is in a bundle, which mixes own code with its dependencies.
    Unknown,
}

use CodeKind::{Dependency, Own, Runtime, StandardLibrary, Unknown};

/// Follows the folder of a bundle in the name of its library.
const BUNDLE: &str = " (bundle)";

impl CodeKind {
    pub fn words(self) -> &'static str {
        match self {
            Runtime => "runtime",
            StandardLibrary => "standard library",
            Dependency => "dependency",
            Own => "own code",
            Unknown => "unknown origin",
        }
    }

    /// The format of summaries has no word for an unknown kind. The library tells it when the summary is read.
    pub fn stored_words(self) -> &'static str {
        if self == Unknown { Own.words() } else { self.words() }
    }

    /// The inverse of [`CodeKind::stored_words`].
    pub fn of_stored(words: &str, library: &str) -> Option<CodeKind> {
        let kind = [Runtime, StandardLibrary, Dependency, Own].into_iter().find(|kind| kind.words() == words)?;
        Some(if is_of_unknown_origin(library) { Unknown } else { kind })
    }
}

/// Returns whether the frames of a library have the kind [`CodeKind::Unknown`].
pub fn is_of_unknown_origin(library: &str) -> bool {
    library.is_empty() || library.ends_with(BUNDLE)
}

/// The name, source file and binary of a frame. The paths are empty if they are unknown.
#[derive(Debug, Clone, Copy, Default)]
pub struct Frame<'a> {
    pub name: &'a str,
    pub file: &'a str,
    /// The first line of the function, or 0.
    pub start_line: i64,
    /// For an interpreted frame from OTLP, its frame type in brackets.
    pub binary: &'a str,
    /// `None` if the other frames of its profile are not at hand.
    pub program: Option<&'a ProfiledProgram>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CodeOrigin {
    /// A package, module, crate or binary. Empty if the frame does not tell.
    pub library: String,
    pub kind: CodeKind,
}

pub(super) fn origin(library: impl Into<String>, kind: CodeKind) -> CodeOrigin {
    let library = library.into();
    CodeOrigin { kind: if is_of_unknown_origin(&library) { Unknown } else { kind }, library }
}

impl Frame<'_> {
    /// Returns what the frame alone tells. [`OwnCode::foreign`] can find that its library is not own code after all.
    pub fn origin(&self, own: OwnCode<'_>) -> CodeOrigin {
        // The eBPF profiler writes this for generated code.
        let file = if self.file == "<unknown>" { "" } else { self.file };
        let frame = Frame { name: without_tier(self.name), file, ..*self };
        let found = frame.as_stated().unwrap_or_else(|| frame.by_language());
        let is_in_jvm = self.binary == "[jvm]" || self.program.is_some_and(|program| program.is_jvm);
        let is_in_node = self.program.is_some_and(|program| program.is_node);
        let is_bare = file.is_empty()
            && self.binary.is_empty()
            && !self.name.starts_with('[')
            && unnamed_binary(self.name).is_none();
        let CodeOrigin { mut library, mut kind } = match found.kind {
            _ if is_in_jvm && found.library.is_empty() => without_package(frame.name),
            Own if is_in_jvm && is_bare && self.name.contains("::") && !is_of_java_perf_map(self.name) => {
                origin("libjvm.so", Runtime)
            }
            Own if is_in_node && is_bare && self.name.starts_with("node::") => of_binary("node"),
            // Every function of a script has a file.
            Unknown if is_in_node && is_bare && found.library.is_empty() => origin("v8", Runtime),
            // The standard library of C is not that of Java.
            StandardLibrary if is_in_jvm && found.library.ends_with(".so") => origin(found.library, Runtime),
            _ => found,
        };
        if library == "libjvm.so" && is_profiler_in_jvm(with_binary(frame.name).map_or(frame.name, |(_, name)| name)) {
            NATIVE_PROFILER.clone_into(&mut library);
        }
        if library.split_once('/').is_some_and(|(host, _)| host.contains('.')) {
            kind = frame.kind_of_go_module(&library, kind, own.service);
        }
        let is_installed = kind == Dependency && (file.contains("-packages") || file.contains("node_modules"));
        if is_installed && self.program.is_some_and(|program| program.is_installed_application(&library, own.service)) {
            kind = Own;
        }
        CodeOrigin { kind: own.configured(&library, kind), library }
    }

    /// Returns the origin if the sender has stated the binary or the type of the frame, and that decides.
    fn as_stated(&self) -> Option<CodeOrigin> {
        let Frame { name, file, binary, .. } = *self;
        let is_kernel = binary.starts_with("[kernel")
            || binary.ends_with("vmlinux")
            || binary.ends_with(".ko")
            || binary.contains("/lib/modules/");
        if name.ends_with("_[k]") || is_kernel {
            return Some(origin("kernel", Runtime));
        }
        if let Some(library) = synthetic::runtime_of(name) {
            return Some(origin(library, Runtime));
        }
        if is_allocated_class(name) {
            return Some(origin("allocated classes", Runtime));
        }
        if matches!(name, ".NET" | "Garbage Collector") || (name.starts_with("stub ") && name.ends_with('>')) {
            return Some(origin("libcoreclr.so", Runtime));
        }
        if let Some(method) = MappedMethod::parse(name) {
            return Some(of_method(&method.short_name(), method.assembly));
        }
        // V8 names a module of WebAssembly by its hash.
        if name.starts_with("wasm://") || file.starts_with("wasm://") {
            return Some(origin("wasm", Unknown));
        }
        if let Some(in_name) = unnamed_binary(name) {
            return Some(of_binary(if binary.is_empty() && in_name != "unknown" { in_name } else { binary }));
        }
        match binary {
            "[jvm]" => Some(jvm(&package_of(qualified_name(name)))),
            "[v8js]" if file.is_empty() => Some(origin("v8", Runtime)),
            "[v8js]" => Some(self.script(file)),
            "[cpython]" if !file.starts_with('<') && !name.starts_with("<module>") => Some(python(file)),
            "[ruby]" if file.contains('/') => Some(ruby(file)),
            "[php]" if file.contains('/') => Some(php(file)),
            "[dotnet]" if file.ends_with(".dll") => Some(dotnet(file.trim_end_matches(".dll"))),
            // The rules for names would take these languages for others.
            "[perl]" | "[beam]" | "[luajit]" => Some(origin("", Unknown)),
            _ => binary_in_name(name).map(of_binary),
        }
    }

    fn script(&self, file: &str) -> CodeOrigin {
        let found = javascript(file);
        let is_bundle = self.program.is_some_and(|program| program.is_bundle(file));
        if is_bundle { origin(found.library + BUNDLE, Unknown) } else { found }
    }

    fn by_language(&self) -> CodeOrigin {
        let position = NamedPosition::parse(self.name);
        let name = position.map_or(self.name, |position| position.function);
        let file = match position {
            _ if !self.file.is_empty() => self.file,
            Some(position) => position.file,
            None => file_in_name(name),
        };
        let file = &file.replace('\\', "/");
        match file.rsplit_once('.').map_or("", |(_, extension)| extension) {
            _ if file.starts_with("node:") => javascript(file),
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
            "js" | "mjs" | "cjs" | "jsx" | "ts" | "tsx" | "mts" | "cts" => self.script(file),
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
        if has(known::GO_ASSEMBLY, name) {
            return origin("runtime", Runtime);
        }
        if has_start_of(known::V8_STARTS, name) {
            return origin("v8", Runtime);
        }
        let has_assembly = !file.is_empty() && self.program.is_some_and(|program| program.is_dotnet);
        if has_assembly || namespace_of(name).is_some() {
            return of_method(name, file);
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
        let is_split = parts.get(1).is_some_and(|part| has("cold constprop isra llvm localalias lto_priv part", part));
        let is_native = (name.contains("::") && !is_of_java_perf_map(name)) || name.contains("@GLIBC");
        if is_native || parts.len() < 2 || is_split || name.contains(".<locals>") {
            self.native(name, file)
        } else if is_jvm {
            jvm(&package)
        } else if !is_type(path) {
            go(name, file)
        } else if parts.len() > 2 && !path.contains('$') {
            dotnet(&parts[..parts.len() - 2].join("."))
        } else {
            origin("", Unknown)
        }
    }

    /// A crate or a namespace is more exact than the program, but not than a shared library.
    fn native(&self, name: &str, file: &str) -> CodeOrigin {
        let binary = of_binary(if self.binary.is_empty() && is_of_libc(name, file) { "libc.so" } else { self.binary });
        if RuntimeWork::of(name).is_some() || name == "(program)" {
            return origin(if binary.library.is_empty() { "runtime".to_owned() } else { binary.library }, Runtime);
        }
        if self.binary.is_empty() && (name.starts_with("operator new") || name.starts_with("operator delete")) {
            return of_binary("libstdc++.so");
        }
        let before = name.split_once("::").map_or("", |(before, _)| before);
        if has(known::RUST_PRIMITIVES, before.trim_matches(['<', '>'])) {
            return origin("core", StandardLibrary);
        }
        let top = before.rsplit(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default();
        if !matches!(binary.kind, Own | Unknown) || top.is_empty() {
            return binary;
        }
        match listed(top, known::NATIVE_STANDARD, known::NATIVE_COMMON) {
            StandardLibrary => origin(top, StandardLibrary),
            _ if file.contains(".cargo/") || file.starts_with("/rustc/") || file.starts_with("/rust/deps/") => {
                origin(top, Dependency)
            }
            _ if file.ends_with(".rs") && file.contains('/') => origin(top, Own),
            // A class of C++ is no library.
            Own if top.starts_with(char::is_uppercase) => binary,
            kind => origin(top, kind),
        }
    }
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

/// Returns the parts of a name before its class. A package can have capitals too, as `org.HdrHistogram` has.
fn package_of(path: &str) -> Vec<&str> {
    let outer = first(path, &['$']);
    // In a name with slashes, the class is the last part. Only the address of a hidden class can follow it.
    let class = first(outer, &['.']);
    let class = class.split_once("/0x").map_or(class, |(class, _)| class);
    if let Some((package, _)) = class.rsplit_once('/') {
        return package.split('/').collect();
    }
    let mut parts: Vec<&str> = path.split(['/', '.']).collect();
    let length = match parts.iter().position(|part| is_type(part)) {
        // No class is directly in a top-level domain. It is the part before the method, or before a nested class.
        Some(1) if is_bare_domain(parts[0]) => outer.matches('.').count().saturating_sub(usize::from(outer == path)),
        first_type => first_type.unwrap_or(0),
    };
    parts.truncate(length);
    parts
}

fn is_shared_library(path: &str) -> bool {
    path.trim_end_matches(|c: char| c == '.' || c.is_ascii_digit()).ends_with(".so")
}

/// Returns the binary of a frame such as `libc.so.6.read`, `[libc.so.6]` or `/lib/libz.so`.
fn binary_in_name(name: &str) -> Option<&str> {
    if is_interpreter_frame(name) {
        return Some(name.trim_matches(['[', ']']));
    }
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

fn is_of_libc(name: &str, file: &str) -> bool {
    has(known::LIBC_FUNCTIONS, name.trim_end_matches("@plt"))
        || has_start_of(known::LIBC_STARTS, name)
        || name.contains("@GLIBC")
        || file == "malloc.c"
        || known::LIBC_FILES.iter().any(|part| file.contains(part))
}

/// Returns the origin of a frame of a JVM that has neither a package nor a binary.
fn without_package(name: &str) -> CodeOrigin {
    let path = qualified_name(name);
    if name.starts_with('[') || name.is_empty() {
        origin("", Unknown)
    } else if is_type(path) && path.contains('.') {
        // No package can have this name, because it is a keyword.
        origin("default", Own)
    } else {
        origin("libjvm.so", Runtime)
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
        org/HdrHistogram/ConcurrentHistogram$Counts.<init>|||org.HdrHistogram|dependency
        org.HdrHistogram.Histogram.recordValue|||org.HdrHistogram|dependency
        void org.HdrHistogram.Histogram$Counts.<init>(int)|||org.HdrHistogram|dependency
        de/Acme/Shop/Cart.add|||de.Acme.Shop|own code
        com.Acme.shop.Cart.add|||com.Acme.shop|own code
        com/acme/Cart/0x0800.run|||com.acme|own code
        wiremock/org/eclipse/jetty/server/Server.handle|||org.eclipse.jetty|dependency
        com/acme/libs/io/netty/channel/Pipeline.read|||io.netty|dependency
        com/acme/shaded/okhttp3/Call.execute|||okhttp3|dependency
        com/acme/shaded/org/rare/pdf/Page.draw|||org.rare.pdf|dependency
        wiremock/javax/servlet/http/HttpServlet.service|||javax.servlet|dependency
        com/acme/thirdparty/stripe/Client.pay|||com.acme.thirdparty|own code
        com/acme/graphql/Schema.build|||com.acme.graphql|own code
        com/acme/org/chart/Team.size|||com.acme.org|own code
        com/github/ann/shop/Cart.add|||com.github.ann|own code
        com/github/benmanes/caffeine/cache/Cache.get|||com.github.benmanes|dependency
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
        create.<locals>.Validator.validate||||unknown origin
        Template.render||||unknown origin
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
        cls:System.Byte[]|||allocated classes|runtime
        .NET|||libcoreclr.so|runtime
        void [shop] Shop.Pricing::Total()[OptimizedTier1]|||Shop|own code
        void [shop] Program::Main()[QuickJitted]|||shop|own code
        System.Private.CoreLib.dll+0x1f||/usr/lib/dotnet/System.Private.CoreLib.dll|System.Private|standard library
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
        java.lang.String Cart.name()|Cart.java|||unknown origin
        void com.acme.cart.Cart$$Lambda$7/0x0800.run()|||com.acme.cart|own code
        void okhttp3.Call.execute()|||okhttp3|dependency
        java.base@17/java.lang.Thread.run|||java.lang|standard library
        java.util.regex.Pattern$$Lambda$19/0x800000029.is|||java.util|standard library
        Ljava/util/HashMap;::get|||java.util|standard library
        Lio/netty/channel/Pipeline:::read|||io.netty|dependency
        Cart$$Lambda$14.0x00007f.run||||unknown origin
        :RegExp: [a-z]:[0-9]:0|||v8|runtime
        wasm://wasm/004fef76:wasm-function[722]|||wasm|unknown origin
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
        send|C:\shop\email\send.py||shop/email|own code
        clean|/app/lib/python_tools/text.py||python_tools|own code
        <module>|/venv/bin/uvicorn||uvicorn|dependency
        __init__|<attrs generated init shop.Cart>||attrs|dependency
        __init__|<string>|||unknown origin
        _Loader._load||||unknown origin
        require - /usr/lib/ruby/3.1.0/rubygems/core_ext/kernel_require.rb:85|||rubygems|standard library
        call|/usr/lib/ruby/vendor_ruby/rack/builder.rb||rack|dependency
        sleep [c function] - /app/jobs/mail.rb:3|||ruby|standard library
        tap - <internal:kernel>:90|||ruby|standard library
        block in <main> - /app/config.ru:4|||app|own code
        Array#each|||ruby|standard library
        block in ActiveRecord::Relation#load|||ActiveRecord|dependency
        ActiveRecord::Base.find|||ActiveRecord|dependency
        Shop::Cart#total||||unknown origin
        (sweeping)|||runtime|runtime
        Twig\Template::render|||Twig|dependency
        Symfony\Component\HttpKernel\Kernel->handle|||Symfony|dependency
        App\Shop\Cart\Item::total|||App\Shop|own code
        App\Shop\{closure}|||App\Shop|own code
        {closure:App\Shop\Cart::total():3}|||App\Shop|own code
        {closure:/app/src/Cart.php(3)}|||src|own code
        {closure:/app/vendor/rare/pipe/src/Pipe.php(9)}|||rare/pipe|dependency
        /app/vendor/autoload.php|||composer|dependency
        Twig\Template::render|/usr/share/php/Twig/Template.php||Twig|dependency
        /srv/shop/index.php|||shop|own code
        Rare\Pipe::run|/app/vendor/rare/pipe/src/Pipe.php||rare/pipe|dependency
        vendor/twig/twig/src/Template.php:12 - Twig\Template::render|||twig/twig|dependency
        generate|json/common.rb||json|standard library
        serde_json::ser::write|ser.rs||serde_json|dependency
        <u32>::swap_bytes|uint_macros.rs||core|standard library
        cfree@GLIBC_2.2.5||/usr/lib/libc.so.6|libc.so|standard library
        memeqbody|||runtime|runtime
        type:.eq.main.Item|<autogenerated>||runtime|runtime
        [kernel]|||kernel|runtime
        [garbage collection]|||libjvm.so|runtime
        [not sampled]||||unknown origin
        unknown+0x7f||||unknown origin
        [python3.11]|||python3.11|runtime
        ovl_read_iter||overlay.ko|kernel|runtime
        V8::BuiltinExitFrame|||v8|runtime
        stringify||[v8js]|v8|runtime
        serve|/app/bin/www|[v8js]|bin|own code
        SSL_read||/usr/bin/node|node runtime|runtime
        void com.acme.Cart$$Lambda_.run()|<unknown>||com.acme|own code
        StubRoutines (1) [call_stub_return_address]||[jvm]|libjvm.so|runtime
        strlen|<internal>||php|standard library";

    #[test]
    fn frames_of_each_language_have_their_library_and_kind() {
        let own = OwnCode { prefixes: &["github.com/named".to_owned()], service: "checkout" };
        let mut wrong = Vec::new();
        for line in FRAMES.lines().skip(1) {
            let [name, file, binary, library, kind] = line.trim().split('|').collect::<Vec<_>>()[..] else { panic!() };
            let found = Frame { name, file, binary, ..Frame::default() }.origin(own);
            wrong.extend(((&*found.library, found.kind.words()) != (library, kind)).then_some((name, found)));
        }
        assert_eq!(wrong, []);
    }

    #[test]
    fn an_installed_package_is_own_code_if_it_is_the_only_application() {
        let kind = |package: &str, other_file: &str, service: &str| {
            let file = format!("/venv/lib/python3.12/site-packages/{package}/auth.py");
            let frames = [file.as_str(), other_file].map(|file| Frame { name: "f", file, ..Frame::default() });
            let program = ProfiledProgram::of(frames.map(|frame| (frame, 0)));
            Frame { program: Some(&program), ..frames[0] }.origin(OwnCode { prefixes: &[], service }).kind
        };
        assert_eq!(kind("web_shop", "", "prod/web-shop"), Own);
        assert_eq!(kind("shop", "/venv/lib/python3.12/site-packages/shop/__main__.py", "api"), Own);
        assert_eq!(kind("shop", "", "api"), Dependency);
        assert_eq!(kind("shop", "/app/plugins/audit.py", "shop"), Dependency);
        assert_eq!(kind("shop", "/app/shop/auth.py", "shop"), Own);
        assert_eq!(kind("gunicorn", "", "gunicorn"), Dependency);
    }

    #[test]
    fn an_installed_tool_is_own_code_whatever_its_command_and_its_service_are_called() {
        let kind = |file: &str, others: &[(&str, &str)]| {
            let frame = Frame { name: "f", file, ..Frame::default() };
            let others = others.iter().map(|&(name, file)| Frame { name, file, ..Frame::default() });
            let program = ProfiledProgram::of(others.chain([frame]).map(|frame| (frame, 0)));
            Frame { program: Some(&program), ..frame }.origin(OwnCode { prefixes: &[], service: "build" }).kind
        };
        let compiler = "/app/node_modules/typescript/lib/_tsc.js";
        let tsc = ("(anonymous)", "/app/node_modules/typescript/bin/tsc");
        assert_eq!(kind(compiler, &[tsc]), Own);
        assert_eq!(kind("/app/node_modules/semver/index.js", &[tsc]), Dependency);
        assert_eq!(kind(compiler, &[tsc, ("visit", "/app/plugins/strip.js")]), Dependency);
        assert_eq!(kind(compiler, &[("f", "/app/node_modules/typescript/lib/bin/read.js")]), Dependency);
        let installed = |package: &str| format!("/venv/lib/python3.12/site-packages/{package}/run.py");
        assert_eq!(kind(&installed("mkdocs"), &[("<module>", "/venv/bin/mkdocs-serve")]), Own);
        assert_eq!(kind(&installed("gunicorn"), &[("<module>", "/venv/bin/gunicorn")]), Dependency);
    }

    fn jvm_program() -> ProfiledProgram {
        ProfiledProgram::of([(Frame { name: "java/lang/Thread.run", ..Frame::default() }, 0)])
    }

    #[test]
    fn a_bare_name_in_a_jvm_is_of_the_default_package_or_of_the_runtime() {
        for (name, expected) in [
            ("Billing.serve", origin("default", Own)),
            ("void Billing$Job.run()", origin("default", Own)),
            ("jbyte_disjoint_arraycopy", origin("libjvm.so", Runtime)),
            ("PhaseChaitin::Split", origin("libjvm.so", Runtime)),
            ("start_thread", origin("libc.so", Runtime)),
            ("[truncated]", origin("", Unknown)),
        ] {
            assert_eq!(
                Frame { name, program: Some(&jvm_program()), ..Frame::default() }.origin(OwnCode::default()),
                expected
            );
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
            let found = Frame { name: &text, file: &text, start_line: 0, binary: &text, program: Some(&jvm_program()) }
                .origin(OwnCode::default());
            assert!(found.library.len() <= text.len().max("libjvm.so".len()), "{text}");
            Frame { name: &text, ..Frame::default() }.origin(OwnCode::default());
            Frame::at(&text, &text).has_label(&format!("{text} ({})", Frame::at(&text, &text).stable_file()));
            assert_eq!(crate::frame::names_of(&text)[0], text);
        }
    }
}
