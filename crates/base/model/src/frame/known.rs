//! The names that runtimes, standard libraries and common dependencies have.

use serde::{Deserialize, Serialize};

use super::position::{with_binary, without_position};
use super::synthetic;

pub(super) const GO_STANDARD: &str = "archive bufio bytes cmp compress container context crypto database debug embed \
    encoding errors expvar flag fmt go hash html image index internal io iter log maps math mime net os path plugin \
    reflect regexp slices sort strconv strings sync syscall testing text time unicode unique unsafe vendor weak";

/// The assembly of Go's runtime that has no package.
pub(super) const GO_ASSEMBLY: &str = "aeshashbody callRet cmpbody countbody gogo gosave_systemstack_switch indexbody \
    indexbytebody memeqbody setg_gcc";

/// The starts of the names of native and generated code in Node.js.
pub(super) const V8_STARTS: &str = "Builtin: Builtins_ BytecodeHandler: V8:: js-to-wasm uv__ uv_run v8:: wasm-to-js";

pub(super) const PYTHON_STANDARD: &str = "_collections_abc _compression _markupbase _py_abc _pydatetime _pydecimal _pyio \
    _strptime _threading_local _weakrefset abc argparse ast asyncio base64 bdb bisect bz2 cProfile calendar cgi codecs \
    collections colorsys compression concurrent configparser contextlib contextvars copy copyreg csv ctypes dataclasses \
    datetime dbm decimal difflib dis doctest email encodings enum filecmp fileinput fnmatch fractions ftplib functools \
    genericpath getopt getpass gettext glob graphlib gzip hashlib heapq hmac html http imaplib importlib inspect io \
    ipaddress json keyword linecache locale logging lzma mailbox mimetypes multiprocessing netrc ntpath numbers opcode \
    operator optparse os pathlib pdb pickle pkgutil platform plistlib posixpath pprint pstats pydoc queue quopri random \
    re reprlib runpy sched secrets selectors shelve shlex shutil signal site smtplib socket socketserver sqlite3 \
    sre_compile sre_parse ssl stat statistics string struct subprocess sysconfig tarfile tempfile textwrap threading \
    timeit tokenize tomllib traceback tracemalloc types typing unittest urllib uuid warnings weakref wsgiref xml xmlrpc \
    zipfile zipimport zoneinfo";

/// These lists are used only if a frame has no path that shows where its code was installed.
pub(super) const PYTHON_COMMON: &str = "PIL aiobotocore aiofiles aiohttp aiokafka aiosqlite airflow alembic amqp \
    anyio apscheduler arrow asgiref asyncpg attr attrs authlib azure babel billiard bleach boto3 botocore bs4 bson \
    cachetools cattrs celery cffi chardet charset_normalizer click codeguru_profiler_agent confluent_kafka \
    cryptography cv2 dask datadog dateutil ddtrace django dns docutils docx dramatiq elasticsearch et_xmlfile \
    eventlet falcon fastapi flask fsspec gevent google googlecloudprofiler graphene graphql greenlet grpc gunicorn \
    h11 h2 html5lib httpcore httptools httpx hypercorn idna itsdangerous jax jinja2 jmespath joblib jsonschema jwt \
    kafka keras kombu kubernetes langchain langchain_core loguru lxml mako markdown markupsafe marshmallow matplotlib \
    more_itertools msgpack networkx newrelic nltk numba numpy openai openpyxl opentelemetry packaging pandas paramiko \
    peewee pendulum pika pkg_resources pluggy polars prometheus_client psutil psycopg psycopg2 pyarrow pydantic \
    pydantic_core pygments pymongo pymysql pyparsing pypdf pyroscope pyspark pytz redis regex reportlab requests \
    rest_framework rich rq ruamel s3transfer sanic scipy scrapy sentry_sdk shapely simplejson six sklearn sniffio \
    soupsieve spacy sqlalchemy sqlparse starlette statsmodels strawberry structlog sympy tenacity tensorflow torch \
    tornado tqdm transformers trio twisted typer typing_extensions urllib3 uvicorn uvloop waitress weasyprint \
    websockets werkzeug wrapt xarray xgboost xlsxwriter yaml yarl";

/// The files and folders of Ruby's standard library. Its SDK removes the path before them.
pub(super) const RUBY_STANDARD_FILES: &str = "base64 benchmark bigdecimal bundled_gems bundler cgi csv date delegate \
    did_you_mean digest erb fileutils forwardable ipaddr json logger monitor net open-uri open3 openssl optparse ostruct \
    pathname pp psych random resolv ripper rubygems securerandom set shellwords singleton socket strscan tempfile time \
    timeout tmpdir tsort unicode_normalize uri weakref yaml";

/// The outermost constants of methods.
pub(super) const RUBY_STANDARD: &str = "Array BasicObject BigDecimal Class Comparable CSV Date Digest Dir Enumerable \
    Enumerator ERB File Float Gem Hash Integer IO JSON Kernel Logger Marshal Math Module Monitor Net Numeric OpenSSL Proc \
    Process Psych Range Regexp Set Socket String StringIO Struct Symbol Thread Time Timeout URI Zlib";

pub(super) const RUBY_COMMON: &str = "AbstractController ActionController ActionDispatch ActionView ActiveJob \
    ActiveModel ActiveRecord ActiveSupport Arel Bootsnap Bundler Concurrent Datadog Faraday GraphQL I18n Mysql2 \
    Nokogiri PG Puma Rack Rails Redis Sequel Sidekiq Sinatra Unicorn Warden Zeitwerk";

pub(super) const PHP_COMMON: &str = "Aws Cake Carbon Composer DDTrace Doctrine Drupal GuzzleHttp Illuminate Laminas \
    Laravel League Livewire Magento Monolog Nette PHPUnit Predis Psr Slim Swoole Symfony Twig yii";

pub(super) const JVM_STANDARD: &str = "clojure com.sun groovy java javax jdk kotlin scala sun";

/// Frameworks and template engines can have a larger total than own code, so the inference of own packages needs them here.
pub(super) const JVM_COMMON: &str = "akka cats ch.qos co.elastic com.amazonaws com.appdynamics com.datadog \
    com.datadoghq com.dynatrace com.fasterxml com.google com.hazelcast com.kenai com.lmax com.mongodb com.mysql \
    com.newrelic com.rabbitmq com.splunk com.squareup com.timgroup com.zaxxer datadog freemarker graphql \
    io.dropwizard io.grpc io.helidon io.javalin io.ktor io.lettuce io.micrometer io.micronaut io.netty \
    io.opentelemetry io.prometheus io.pyroscope io.quarkus io.reactivex io.sentry io.smallrye io.temporal io.undertow \
    io.vertx jakarta jnr kotlinx net.bytebuddy okhttp3 okio one.profiler org.HdrHistogram org.LatencyUtils org.apache \
    org.aspectj org.bouncycastle org.eclipse org.glassfish org.hibernate org.http4s org.jboss org.jctools org.jsoup \
    org.junit org.openjdk org.postgresql org.quartz org.slf4j org.springframework org.thymeleaf org.wildfly org.xnio \
    org.yaml picocli reactor redis.clients software.amazon zio";

/// The users of GitHub who publish common libraries. Others publish applications under `com.github` too.
pub(super) const JVM_GITHUB_USERS: &str = "benmanes dockerjava fge jknack jnr luben mustachejava";

/// The last parts of the prefixes under which a jar keeps its copies of libraries.
pub(super) const JVM_SHADING: &str = "relocated repackaged shade shaded shadow thirdparty";

/// These organisations have many libraries.
pub(super) const JVM_GROUPS: &str = "com.fasterxml com.google com.squareup org.apache org.eclipse";

pub(super) const DOTNET_COMMON: &str = "AutoMapper Azure Dapper Datadog Google Grpc MediatR Microsoft MongoDB \
    Newtonsoft Npgsql Polly Serilog StackExchange";

/// Crates of Rust, and namespaces of C++.
pub(super) const NATIVE_STANDARD: &str = "__cxxabiv1 __gnu_cxx alloc core std";

pub(super) const NATIVE_COMMON: &str = "Eigen absl actix_http actix_web addr2line ahash aho_corasick anyhow arrow \
    arrow_array async_io axum backtrace base64 bincode blake3 block_buffer boost brotli bytes chrono clap clap_builder \
    crc32fast crossbeam crossbeam_channel crossbeam_deque crossbeam_epoch crossbeam_utils csv dashmap diesel digest \
    flate2 fmt folly futures futures_channel futures_core futures_executor futures_util gimli google grpc grpc_core h2 \
    hashbrown hex http http_body_util httparse hyper hyper_util indexmap itertools itoa libflate lock_api log memchr \
    miniz_oxide mio nlohmann nom once_cell openssl opentelemetry opentelemetry_sdk parking_lot parking_lot_core \
    parquet pprof prost pyroscope rand rand_chacha rand_core rayon rayon_core rdkafka redis regex regex_automata \
    regex_syntax reqwest ring rocket rocksdb rustls ryu serde serde_core serde_json sha1 sha2 smallvec spdlog sqlx \
    sqlx_core sqlx_postgres tokio tokio_postgres tokio_rustls tokio_util tonic tower tower_http tracing tracing_core \
    tracing_subscriber url uuid warp zmij zstd";

/// Binaries, without their version and extension.
pub(super) const STANDARD_BINARIES: &str = "ld ld-linux ld-linux-aarch ld-linux-x ld-musl-aarch ld-musl-x libc libc++ \
    libc++abi libdl libgcc_s libm libmvec libnss_dns libnss_files libpthread libresolv librt libstdc++ libutil";

pub(super) const RUNTIME_BINARIES: &str = "[vdso] dotnet java libclrgc libclrjit libhostfxr libhostpolicy libjava libjimage libjli libnio libverify linux-vdso opcache";

/// The binaries that execute the code of another language.
const INTERPRETERS: &str = "beam bun deno libcoreclr libjvm libluajit libnode libperl libphp libpypy libpython libruby \
    luajit node nodejs perl php php-cgi php-fpm pypy python ruby";

/// Returns the name of a binary without its version and its extension.
pub(super) fn plain_binary(file: &str) -> &str {
    file.split(|c: char| c == '.' || c.is_ascii_digit()).next().unwrap_or_default().trim_end_matches('-')
}

pub(super) fn is_interpreter(file: &str) -> bool {
    has(INTERPRETERS, plain_binary(file))
}

/// The names, and their starts, that tell the C library if a frame has no binary.
pub(super) const LIBC_STARTS: &str = "_IO_ __GI_ __clone __futex_ __libc_ __lll_ __memchr __memcmp __memcpy __memmove \
    __memset __pthread_ __strchr __strcmp __strlen _dl_ _int_free _int_malloc pthread_";

pub(super) const LIBC_FUNCTIONS: &str =
    "_start calloc cfree clone3 epoll_wait malloc memcmp memcpy memmove memset realloc start_thread";

/// Parts of the paths of its source files.
pub(super) const LIBC_FILES: [&str; 4] = ["/sysdeps/", "./libio/", "./nptl/", "/malloc/malloc.c"];

pub(super) const RUST_PRIMITIVES: &str = "bool char f32 f64 i8 i16 i32 i64 i128 isize str u8 u16 u32 u64 u128 usize";

/// The packages of operators, which pass on the work of any code. Those of the JVM have dots here.
const OPERATORS: [&str; 14] = [
    "akka.stream.impl.",
    "cats.effect.",
    "io.reactivex.",
    "io.smallrye.mutiny.",
    "io.vertx.core.impl.future.",
    "java.util.concurrent.CompletableFuture",
    "java.util.stream.",
    "kotlinx.coroutines.",
    "org.apache.pekko.stream.impl.",
    "reactor.core.",
    "rx.internal.",
    "scala.concurrent.",
    "System.Reactive",
    "zio.internal.",
];

/// Returns whether a function is an operator of streams or futures, also in a shaded copy of its library.
pub fn is_operator(function: &str) -> bool {
    let name = function.replace('/', ".");
    let starts = std::iter::once(0).chain(name.match_indices(['.', ' ']).map(|(at, _)| at + 1));
    starts.map(|start| &name[start..]).any(|rest| OPERATORS.iter().any(|package| rest.starts_with(package)))
}

pub(super) fn has_start_of(list: &str, name: &str) -> bool {
    list.split(' ').any(|start| name.starts_with(start))
}

pub(super) fn has(list: &str, name: &str) -> bool {
    // The search rejects most names, and is much faster than the split.
    list.contains(name) && list.split(' ').any(|known| known == name)
}

/// Work that a runtime does because of other code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RuntimeWork {
    GarbageCollection,
    Preemption,
    Compilation,
}

/// The starts of the names through which stacks enter such work. The JVM has stubs where its compiler has not inlined a call.
const ENTRIES: [(RuntimeWork, &[&str]); 3] = [
    (
        RuntimeWork::GarbageCollection,
        &[
            "runtime.gc",
            "runtime.bgsweep",
            "runtime.bgscavenge",
            "runtime.deduct",
            "runtime.sweepone",
            "runtime._GC",
            "runtime.wbBufFlush",
            "gcWriteBarrier",
            "(garbage collector)",
            "Garbage Collect",
            "(garbage collection)",
            "(marking)",
            "(sweeping)",
            "v8::internal::Heap::Collect",
            "gc_collect_main",
            "ConcurrentGCThread::",
            "GangWorker::",
            "G1Evacuate",
            "G1CM",
            "G1Batched",
            "G1FullGC",
            "VM_G1Collect",
            "VM_GenCollect",
            "VM_ParallelGC",
            "VM_SerialCollect",
            "WKS::gc_heap",
            "SVR::gc_heap",
        ],
    ),
    (
        RuntimeWork::Preemption,
        &["runtime.asyncPreempt", "runtime.gopreempt_m", "runtime.preemptPark", "runtime.sysmon"],
    ),
    (
        RuntimeWork::Compilation,
        &[
            "CompileBroker::",
            // Datadog's profiler starts the stacks of the compilers here.
            "C2Compiler::compile_method",
            "Compiler::compile_method",
            "Deoptimization::",
            "itable stub",
            "vtable stub",
            "v8::internal::Compiler::",
            "v8::internal::compiler::",
        ],
    ),
];

impl RuntimeWork {
    /// Returns the work that a frame and all its callees do.
    pub fn of(frame: &str) -> Option<RuntimeWork> {
        match frame {
            synthetic::GARBAGE_COLLECTION => return Some(RuntimeWork::GarbageCollection),
            synthetic::COMPILATION => return Some(RuntimeWork::Compilation),
            _ => {}
        }
        let (binary, name) = with_binary(frame).unwrap_or_else(|| ("", without_position(frame)));
        // Other programs have such a class too.
        if binary.ends_with("libjvm.so") && name.starts_with("WorkerThread::run") {
            return Some(RuntimeWork::GarbageCollection);
        }
        ENTRIES.iter().find(|(_, starts)| starts.iter().any(|start| name.starts_with(start))).map(|(work, _)| *work)
    }

    pub fn words(self) -> &'static str {
        match self {
            RuntimeWork::GarbageCollection => "garbage collection",
            RuntimeWork::Preemption => "preemption",
            RuntimeWork::Compilation => "JIT compilation",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_of_the_runtime_is_recognised_in_the_names_of_the_sdks() {
        for name in
            [":Garbage Collection:0", ":(garbage collector):0", "libjvm.so.WorkerThread::run", "runtime.gcDrain"]
        {
            assert_eq!(RuntimeWork::of(name), Some(RuntimeWork::GarbageCollection), "{name}");
        }
        for name in [
            "libjvm.so.CompileBroker::compiler_thread_loop",
            ".C2Compiler::compile_method",
            ".itable stub",
            "itable stub",
        ] {
            assert_eq!(RuntimeWork::of(name), Some(RuntimeWork::Compilation), "{name}");
        }
        assert_eq!(["WorkerThread::run()", "runtime.mallocgc"].map(RuntimeWork::of), [None; 2]);
    }
}
