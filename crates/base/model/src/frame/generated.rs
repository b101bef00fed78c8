//! Folds names that a runtime generates anew in each process, so that the same code is the same frame in every pod.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::{Captures, Regex};

/// Generated classes and methods. The group of a pattern is kept, and the rest is replaced by `_`.
/// `LambdaForm$MH.0x…` and `GeneratedConstructorAccessor7` stay, because Pyroscope's responses to Java agents have them.
const CLASSES: [&str; 14] = [
    // A counter, an address and a hash code. Which of them a name has depends on the JDK and on the profiler.
    r"(\$\$Lambda)(?:\$[0-9]+|[/.+](?:0x[0-9a-f]+|[0-9]+|<hidden>))+",
    // Some JVMs put the name of the method before them.
    r"(\$\$Lambda\$[A-Za-z_][0-9A-Za-z_$]*)\$[0-9]+[/.+]0x[0-9a-f]+",
    r"(Generated(?:Method|SerializationConstructor)Accessor)[0-9]+",
    r"(jdk[./]proxy|\$Proxy)[0-9]+(?-u:\b)",
    r"(\$\$(?:Enhancer|FastClass)By[A-Za-z]+\$\$)[0-9a-f]+",
    r"(\$(?:ByteBuddy|HibernateProxy|auxiliary)\$)[0-9A-Za-z]{8}(?-u:\b)",
    r"(\$MockitoMock\$)[0-9A-Za-z]+",
    r"(_\$\$_(?:jvst|javassist))[0-9a-f_]+",
    r"(?-u:\b)(lambda_method)[0-9]+(?-u:\b)",
    // Ruby names a class without a name, and an object with methods of its own, by its address.
    r"(:0x)[0-9a-f]{12,16}(?-u:\b)",
    // Rails ends the method of a template with a hash and the id of an object.
    r"()__+[0-9]{12,}_[0-9]+(?-u:\b)",
    // So does Tilt, which compiles the templates of Sinatra.
    r"(__tilt_)[0-9]+(?-u:\b)",
    // PHP numbers the classes without a name in the order of their compilation.
    r"(\.php:[0-9]+\$)[0-9a-f]+(?-u:\b)",
    // PyTorch's profiler names a built-in method with its object.
    r"(object[ _]at[ _]0x)[0-9a-f]+",
];

/// Libraries that the JVM extracts to a temporary file, with the folded name of each.
const LIBRARIES: [(&str, &str); 10] = [
    (r"libzstd-jni-[^/]*?\.so(?-u:\b)", "libzstd-jni-_.so"),
    (r"libamazonCorrettoCryptoProvider[^/]*?\.so(?-u:\b)", "libamazonCorrettoCryptoProvider_.so"),
    // A SHA-1 in the name is a version and does not differ between processes.
    (r"libasyncProfiler-(?:[^/]*-)?[^/-]{1,39}\.so", "libasyncProfiler-_.so"),
    (r"snappy-[^/]*-libsnappyjava\.so", "snappy-_-libsnappyjava.so"),
    (r"sqlite-[^/]*-libsqlitejdbc\.so", "sqlite-_-libsqlitejdbc.so"),
    (r"liblz4-java-[0-9]+\.so", "liblz4-java-_.so"),
    (r"librocksdbjni[0-9]+\.so", "librocksdbjni_.so"),
    (r"libjavaProfiler[0-9]+\.so", "libjavaProfiler_.so"),
    (r"lib[a-z_]*netty_transport_native_epoll_[a-z0-9_]*[0-9]{8}\.so", "libnetty_transport_native_epoll_.so"),
    (r"jna[0-9]+\.tmp", "jna_.tmp"),
];

struct Patterns {
    classes: Regex,
    libraries: Regex,
}

/// `None` only if a pattern is invalid, which the tests would show.
static PATTERNS: LazyLock<Option<Patterns>> = LazyLock::new(|| {
    let libraries = LIBRARIES.map(|(pattern, _)| format!("({pattern})")).join("|");
    let libraries = Regex::new(&format!(r"^(?:[^ ]*/)?(?:{libraries})(?: \(deleted\))?")).ok()?;
    Some(Patterns { classes: Regex::new(&CLASSES.join("|")).ok()?, libraries })
});

/// Replaces the parts of a function name that differ between processes by `_`. A folded name stays as it is.
pub fn fold_generated_name(name: &str) -> Cow<'_, str> {
    let Some(Patterns { classes, libraries }) = &*PATTERNS else { return Cow::Borrowed(name) };
    let group = |found: &Captures<'_>| found.iter().skip(1).position(|group| group.is_some()).unwrap_or(0);
    let folded = if classes.is_match(name) {
        classes.replace_all(name, |found: &Captures<'_>| {
            format!("{}_", found.get(group(found) + 1).map_or("", |kept| kept.as_str()))
        })
    } else if libraries.is_match(name) {
        libraries.replace(name, |found: &Captures<'_>| LIBRARIES[group(found)].1)
    } else {
        return Cow::Borrowed(name);
    };
    if folded == name { Cow::Borrowed(name) } else { folded }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_names_are_folded_once() {
        for (name, folded) in [
            ("a/B$$Lambda$633/1724256292.run", "a/B$$Lambda_.run"),
            ("a/B$$Lambda$94.0x00007f479400f7b8.accept", "a/B$$Lambda_.accept"),
            ("a.B$$Lambda/0x00007ffa1c34eb40.add", "a.B$$Lambda_.add"),
            ("a.B$$Lambda$93+0x00007f479400ed90/446691317", "a.B$$Lambda_"),
            ("int B$$Lambda$1+<hidden>.compare(java.lang.Object)", "int B$$Lambda_.compare(java.lang.Object)"),
            ("sun.reflect.GeneratedMethodAccessor31.invoke", "sun.reflect.GeneratedMethodAccessor_.invoke"),
            ("a/B$$Lambda$lambda$total$2$987654321.0x00000000000200bb.call", "a/B$$Lambda$lambda$total$2_.call"),
            ("jdk/proxy2/$Proxy131.find", "jdk/proxy_/$Proxy_.find"),
            (
                "a.B$$EnhancerBySpringCGLIB$$ef996e77$$FastClassBySpringCGLIB$$2de19373.invoke",
                "a.B$$EnhancerBySpringCGLIB$$_$$FastClassBySpringCGLIB$$_.invoke",
            ),
            ("a.B$HibernateProxy$mFw53v4i.getId", "a.B$HibernateProxy$_.getId"),
            ("a.B$MockitoMock$SPaT7nTG$auxiliary$YqMOTZ7g.call", "a.B$MockitoMock$_$auxiliary$_.call"),
            ("a.B_$$_jvst9f0_0.get", "a.B_$$_jvst_.get"),
            ("lambda_method1200", "lambda_method_"),
            ("#<Class:0x00007f1e613ea7c0>#_row_html_erb__4467670543024670819_3840", "#<Class:0x_>#_row_html_erb_"),
            ("block in _row_html_erb___1296333978179118234_3860 - a.erb:1", "block in _row_html_erb_ - a.erb:1"),
            ("Tilt::CompiledTemplates#__tilt_4820", "Tilt::CompiledTemplates#__tilt__"),
            ("class@anonymous_/srv/Orders.php:15$1f::of", "class@anonymous_/srv/Orders.php:15$_::of"),
            ("#<Class:#<Shop::Cart:0x000055d0c1a2b3c8>>#total", "#<Class:#<Shop::Cart:0x_>>#total"),
            ("<built-in_method_conv2d_of_type_object_at_0x7f3a5c>", "<built-in_method_conv2d_of_type_object_at_0x_>"),
            ("/tmp/libzstd-jni-1.5.1-16931311898282279136.so.ZSTD_compress", "libzstd-jni-_.so.ZSTD_compress"),
            ("libzstd-jni-1.5.1-169.so.solve", "libzstd-jni-_.so.solve"),
            ("libamazonCorrettoCryptoProvider109b39cf33c563eb.so (deleted)", "libamazonCorrettoCryptoProvider_.so"),
            ("./tmp/libasyncProfiler-linux-x64-17b9a1d8.so", "libasyncProfiler-_.so"),
            ("libnetty_transport_native_epoll_x86_641234567890123.so+0x1f", "libnetty_transport_native_epoll_.so+0x1f"),
        ] {
            assert_eq!(fold_generated_name(name), folded);
            assert!(matches!(fold_generated_name(folded), Cow::Borrowed(_)), "{folded}");
        }
    }

    #[test]
    fn names_that_are_the_same_in_every_process_are_kept() {
        for name in [
            "",
            "java/util/HashMap.get",
            "a/B$$LambdaHelper.add",
            "a/B$$Lambda.add",
            "a/B.lambda$main$0",
            "a/B$1.run",
            "__pyx_pw_5numpy_6random__12_3",
            "a/B$Proxy2Handler.run",
            "app.my_lambda_method2",
            "net/bytebuddy/Agent$ByteBuddy$ModuleSupport.of",
            "libasyncProfiler-linux-x64-d73f214b50539537b06070b954cbc95c10a06024.so",
            "libnetty_transport_native_epoll_x86_64.so",
        ] {
            assert_eq!(fold_generated_name(name), name);
        }
    }

    #[test]
    fn names_that_pyroscope_returns_for_java_agents_are_kept() {
        for name in ["java/lang/invoke/LambdaForm$MH.0x00007f29ac0ca000.invoke", "GeneratedConstructorAccessor7.run"] {
            assert_eq!(fold_generated_name(name), name);
        }
    }
}
