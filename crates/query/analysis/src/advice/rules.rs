//! The table of well-known waste. docs/using/advice.md lists it, and tests/advice has a recording for each rule.

use flamestore_model::frame::{NamedPosition, RuntimeWork, is_of_unknown_origin, names_of};

pub(super) struct Rule {
    pub(super) id: &'static str,
    pub(super) title: &'static str,
    pub(super) remedy: &'static str,
    /// A smaller part of the CPU time of a service gives no advice.
    min_share: f64,
    signs: &'static [Sign],
}

/// Functions that do such work with all their callees, and nothing else.
struct Sign {
    /// A [library](flamestore_model::frame::CodeOrigin), or its first parts.
    library: &'static str,
    /// The ends of their names, between spaces. `file:name` also needs that file.
    functions: &'static str,
}

const fn sign(library: &'static str, functions: &'static str) -> Sign {
    Sign { library, functions }
}

pub const GARBAGE_COLLECTION: &str = "garbage-collection";
pub(super) const STACK_TRACE: &str = "stack-trace";
pub(super) const WITHOUT_CODE: &str = "(without code)";
pub(super) const UNKNOWN_CODE: &str = "(unknown code)";
const MIN_SHARE: f64 = 0.03;

/// Returns whether a library has a garbage collector, or frames without code.
fn is_runtime(library: &str) -> bool {
    matches!(library, "v8" | "libjvm.so" | "runtime") || library.trim_start_matches("lib").starts_with("python")
}

/// A stack counts for the first rule that it matches, so a rule comes before those that are a part of its work.
pub(super) const RULES: [Rule; 10] = [
    Rule {
        id: "client-creation",
        title: "Creates a client again and again",
        remedy: "Create the client once and share it. It loads its certificates and its model of the API each time.",
        min_share: MIN_SHARE,
        signs: &[
            sign("botocore", "create_client"),
            sign("httpx", "create_ssl_context"),
            sign("ssl", "create_default_context"),
        ],
    },
    Rule {
        id: "tls-handshake",
        title: "Opens TLS connections again and again",
        remedy: "Keep connections open: share one client or session, read each response to its end, and enlarge its pool.",
        min_share: MIN_SHARE,
        signs: &[
            sign("crypto/tls", "clientHandshake"),
            sign("urllib3", "_ssl_wrap_socket_and_match_hostname ssl_wrap_socket"),
            sign("sun.security", "SSLSocketImpl.startHandshake"),
            sign("node", "node:_tls_wrap:TLSSocket._start node:_tls_wrap:connect"),
        ],
    },
    Rule {
        id: "template-compile",
        title: "Compiles a template again and again",
        remedy: "Compile the template once and keep it, or switch on the cache of the engine.",
        min_share: MIN_SHARE,
        signs: &[
            sign("html/template", "Parse ParseFiles ParseFS ParseGlob escapeTemplate"),
            sign("text/template", "Parse ParseFiles ParseFS ParseGlob"),
            sign("jinja2", "environment.py:compile"),
            sign("django", "compile_nodelist"),
            sign("freemarker", "Template.<init>"),
            sign("handlebars", "compileInput"),
            sign("ejs", "compile"),
            sign("pug", "compileBody"),
        ],
    },
    Rule {
        id: "schema-compile",
        title: "Compiles or checks a schema again and again",
        remedy: "Create the validator once and keep it.",
        min_share: MIN_SHARE,
        signs: &[sign("jsonschema", "check_schema"), sign("ajv", "compileSchema")],
    },
    Rule {
        id: "serializer-creation",
        title: "Builds a serializer again and again",
        remedy: "Create one ObjectMapper and share it. It is thread-safe, and keeps what it has learnt about classes.",
        min_share: MIN_SHARE,
        signs: &[sign(
            "com.fasterxml",
            "ObjectMapper.<init> _createAndCacheUntypedSerializer DeserializerCache._createAndCacheValueDeserializer",
        )],
    },
    Rule {
        id: "key-parse",
        title: "Parses a key again and again",
        remedy: "Parse the key once, and pass the key object instead of its text.",
        min_share: MIN_SHARE,
        signs: &[
            sign("crypto/x509", "ParsePKCS1PrivateKey ParsePKCS8PrivateKey ParseECPrivateKey"),
            sign("jwt", "prepare_key"),
            sign("cryptography", "load_pem_private_key load_pem_public_key"),
            sign("java.security", "KeyStore.load"),
            sign("node", "createPrivateKey createPublicKey"),
        ],
    },
    Rule {
        id: "regex-compile",
        title: "Compiles a regular expression again and again",
        remedy: "Compile it once and keep it, for example in a global variable. A function that takes the pattern as text compiles it in each call.",
        min_share: MIN_SHARE,
        signs: &[
            sign("regexp", "compile Compile MustCompile"),
            sign("re", "_compiler.py:compile"),
            sign("sre_compile", "compile"),
            sign("java.util", "Pattern.compile"),
        ],
    },
    Rule {
        id: STACK_TRACE,
        title: "Builds many stack traces",
        remedy: "Report expected outcomes without a stack trace: return a value, or use an error that records none.",
        min_share: MIN_SHARE,
        signs: &[
            sign("runtime", "debug.Stack"),
            sign("github.com/pkg/errors", "callers"),
            sign("traceback", "format_exc format_exception format_stack print_exc print_exception extract_stack"),
            sign("java.lang", "Throwable.fillInStackTrace Throwable.printStackTrace Throwable.getStackTrace"),
        ],
    },
    Rule {
        id: "logging",
        title: "Logs heavily",
        remedy: "Raise the log level, log a sample, or move the message out of the loop.",
        min_share: 0.1,
        signs: &[
            sign("log", "(*Logger).output (*Logger).Output (*Logger).log (*Logger).logAttrs"),
            sign("go.uber.org/zap", "(*CheckedEntry).Write"),
            sign("github.com/sirupsen/logrus", "(*Entry).log"),
            sign("logging", "_log"),
            sign("ch.qos", "Logger.buildLoggingEventAndAppend"),
            sign("org.apache", "LoggerConfig.log"),
            sign("pino", "LOG"),
            sign("winston", "logger.js:log"),
        ],
    },
    Rule {
        id: GARBAGE_COLLECTION,
        title: "Collects garbage for more than a fifth of its time",
        remedy: "Allocate less, or give the heap more room (GOGC, -Xmx, --max-semi-space-size).",
        min_share: 0.2,
        // Those of other runtimes are known to `RuntimeWork`.
        signs: &[sign("runtime", "gcBgMarkWorker gcAssistAlloc bgsweep")],
    },
];

/// The functions below which a program loads its code.
const START_UP: [Sign; 4] = [
    sign("runtime", "doInit doInit1"),
    sign("importlib", "_find_and_load _load_unlocked import_module"),
    sign("node", "require"),
    sign("org.springframework", "AbstractApplicationContext.refresh"),
];

impl Sign {
    fn has_library(&self, library: &str) -> bool {
        has_first_parts(library, self.library)
    }

    /// `file` is that [beside the name](flamestore_model::frame::Frame::file_beside_name).
    fn matches(&self, function: &str, library: &str, file: &str) -> bool {
        if !self.has_library(library) {
            return false;
        }
        let file = NamedPosition::parse(function).map_or(file, |position| position.file);
        let [.., name] = names_of(function);
        self.functions.split(' ').any(|wanted| {
            let (wanted_file, wanted_name) = wanted.rsplit_once(':').unwrap_or(("", wanted));
            has_last_parts(&name, wanted_name) && (wanted_file.is_empty() || has_last_parts(file, wanted_file))
        })
    }
}

fn has_first_parts(text: &str, start: &str) -> bool {
    text.strip_prefix(start).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '/']))
}

fn has_last_parts(text: &str, end: &str) -> bool {
    text.strip_suffix(end).is_some_and(|rest| rest.is_empty() || rest.ends_with(['.', '/', '\\']))
}

/// Returns the index of the rule whose work a function does.
pub(super) fn number_of_rule(function: &str, library: &str, file: &str) -> Option<usize> {
    let is_collector = || {
        // Go's collector has many nested entries, which summaries would count several times.
        is_runtime(library)
            && !function.starts_with("runtime.")
            && RuntimeWork::of(function) == Some(RuntimeWork::GarbageCollection)
    };
    RULES.iter().position(|rule| {
        rule.signs.iter().any(|sign| sign.matches(function, library, file))
            || (rule.id == GARBAGE_COLLECTION && is_collector())
    })
}

/// Returns whether [`rule_of`] can find a rule for any function of a library.
pub(crate) fn has_rules(library: &str) -> bool {
    is_runtime(library)
        || is_of_unknown_origin(library)
        || RULES.iter().flat_map(|rule| rule.signs).any(|sign| sign.has_library(library))
}

/// Returns the id of the rule whose work a function does, or [`WITHOUT_CODE`], or [`UNKNOWN_CODE`].
pub(crate) fn rule_of(function: &str, library: &str, file: &str) -> Option<&'static str> {
    match number_of_rule(function, library, file) {
        Some(number) => Some(RULES[number].id),
        None if is_without_code(function, library) => Some(WITHOUT_CODE),
        None => is_of_unknown_origin(library).then_some(UNKNOWN_CODE),
    }
}

pub(crate) struct Remedy {
    /// The title of the rule, which says what the code does.
    pub(crate) title: &'static str,
    pub(crate) text: &'static str,
}

/// Returns the remedy of the first rule whose id is chosen.
pub(crate) fn remedy_of(is_chosen: impl Fn(&str) -> bool) -> Option<Remedy> {
    RULES.iter().find(|rule| is_chosen(rule.id)).map(|rule| Remedy { title: rule.title, text: rule.remedy })
}

/// The SDK for Node.js has such frames for the CPU time whose code it has not seen. That is most of it in a quiet service.
pub(super) fn is_without_code(function: &str, library: &str) -> bool {
    library == "v8" && matches!(function, ":(idle)" | ":Non JS threads activity")
}

impl Rule {
    /// Returns the value from which waste gives advice, for the value of a service and its part without code.
    pub(super) fn min_value(&self, total: f64, without_code: f64) -> f64 {
        self.min_share * if self.id == GARBAGE_COLLECTION { total } else { total - without_code }
    }
}

pub(super) fn is_start_up(function: &str, library: &str, file: &str) -> bool {
    function.contains(".<clinit>") || START_UP.iter().any(|sign| sign.matches(function, library, file))
}

#[cfg(test)]
mod tests {
    use flamestore_model::frame::{Frame, OwnCode, function_of};

    use super::*;

    fn rule(name: &str, file: &str) -> Option<&'static str> {
        let frame = Frame { name, file, ..Frame::default() };
        rule_of(&function_of(name), &frame.origin(OwnCode::default()).library, frame.file_beside_name())
    }

    #[test]
    fn a_function_matches_in_the_names_of_each_profiler() {
        for (name, file) in [
            ("compile", "/usr/lib/python3.11/re/_compiler.py"),
            ("compile (re/_compiler.py:743)", ""),
            ("java/util/regex/Pattern.compile:1069_[j]", ""),
            ("java/util/regex/Pattern.compile_[i]", ""),
            ("java.util.regex.Pattern java.util.regex.Pattern.compile(java.lang.String)", ""),
            ("regexp.MustCompile", ""),
        ] {
            assert_eq!(rule(name, file), Some("regex-compile"), "{name}");
        }
    }

    #[test]
    fn namesakes_and_lookups_in_a_cache_do_not_match() {
        for (name, file) in [
            ("compile", "/usr/lib/python3.11/re/__init__.py"),
            ("compile", "/app/shop/_compiler.py"),
            ("compile (redis/_compiler.py:7)", ""),
            ("regexp.(*Regexp).MatchString", ""),
            ("regexp.precompile", ""),
            ("com/acme/Pattern.compile", ""),
        ] {
            assert_eq!(rule(name, file), None, "{name}");
        }
    }
}
