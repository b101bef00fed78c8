//! The names that runtimes, standard libraries and common dependencies have.

use serde::{Deserialize, Serialize};

use super::position::{with_binary, without_position};

pub(super) const GO_STANDARD: &str = "archive bufio bytes cmp compress container context crypto database debug embed \
    encoding errors expvar flag fmt go hash html image index internal io iter log maps math mime net os path plugin \
    reflect regexp slices sort strconv strings sync syscall testing text time unicode unique unsafe vendor weak";

pub(super) const PYTHON_STANDARD: &str = "_collections_abc _strptime _weakrefset abc argparse ast asyncio base64 bisect \
    calendar codecs collections concurrent configparser contextlib contextvars copy copyreg csv ctypes dataclasses \
    datetime decimal difflib email encodings enum fnmatch fractions functools genericpath gettext glob gzip hashlib \
    heapq hmac html http importlib inspect io ipaddress json linecache locale logging mimetypes multiprocessing \
    numbers operator os pathlib pickle posixpath pprint queue random re runpy secrets selectors shutil signal socket \
    socketserver sqlite3 sre_compile sre_parse ssl statistics string subprocess tarfile tempfile textwrap threading \
    tokenize traceback typing urllib uuid warnings weakref wsgiref xml zipfile zoneinfo";

/// These lists are used only if a frame has no path that shows where its code was installed.
pub(super) const PYTHON_COMMON: &str = "aiohttp anyio asgiref attr boto3 botocore celery click cryptography dateutil \
    django fastapi flask gevent google grpc gunicorn h11 httpcore httpx jinja2 jsonschema jwt kombu markdown markupsafe \
    marshmallow numpy opentelemetry pandas prometheus_client psycopg psycopg2 pydantic pymongo redis requests \
    rest_framework scipy sentry_sdk sklearn sqlalchemy starlette torch tornado urllib3 uvicorn werkzeug yaml";

pub(super) const JVM_STANDARD: &str = "clojure com.sun groovy java javax jdk kotlin scala sun";

pub(super) const JVM_COMMON: &str = "akka ch.qos com.amazonaws com.fasterxml com.github com.google com.mongodb com.mysql \
    com.squareup com.zaxxer io.grpc io.ktor io.lettuce io.micrometer io.micronaut io.netty io.opentelemetry \
    io.prometheus io.pyroscope io.quarkus io.undertow io.vertx jakarta kotlinx net.bytebuddy okhttp3 okio one.profiler \
    org.apache org.bouncycastle org.eclipse org.glassfish org.hibernate org.jboss org.jsoup org.postgresql \
    org.slf4j org.springframework org.yaml reactor redis.clients software.amazon";

/// These organisations have many libraries.
pub(super) const JVM_GROUPS: &str = "com.fasterxml com.github com.google com.squareup org.apache org.eclipse";

pub(super) const DOTNET_COMMON: &str =
    "AutoMapper Azure Dapper Google Grpc MediatR Microsoft MongoDB Newtonsoft Npgsql Polly Serilog StackExchange";

/// Crates of Rust, and namespaces of C++.
pub(super) const NATIVE_STANDARD: &str = "__cxxabiv1 __gnu_cxx alloc core std";

pub(super) const NATIVE_COMMON: &str = "Eigen absl actix_http actix_web axum boost bytes crossbeam fmt folly futures \
    futures_util google grpc grpc_core h2 hashbrown http hyper mio nlohmann parking_lot prost rayon rayon_core regex \
    regex_automata reqwest rocksdb rustls serde serde_json spdlog sqlx tokio tonic tower tracing";

/// Binaries, without their version and extension.
pub(super) const STANDARD_BINARIES: &str = "ld ld-linux-aarch ld-linux-x ld-musl-aarch ld-musl-x libc libc++ libdl \
    libgcc_s libm libpthread librt libstdc++";

pub(super) const RUNTIME_BINARIES: &str =
    "[vdso] java libclrjit libcoreclr libjava libjvm libnode libpython libruby linux-vdso node python ruby";

pub(super) fn has(list: &str, name: &str) -> bool {
    list.split(' ').any(|known| known == name)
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
const ENTRIES: [(RuntimeWork, &str); 3] = [
    (
        RuntimeWork::GarbageCollection,
        "runtime.gc,runtime.bgsweep,runtime.bgscavenge,runtime.deduct,runtime.sweepone,runtime._GC,runtime.wbBufFlush,\
         gcWriteBarrier,(garbage collector),Garbage Collection,\
         v8::internal::Heap::Collect,gc_collect_main,ConcurrentGCThread::,GangWorker::,G1Evacuate,G1CM,G1Batched,G1FullGC,VM_G1Collect,\
         VM_GenCollect,VM_ParallelGC,VM_SerialCollect,WKS::gc_heap,SVR::gc_heap",
    ),
    (RuntimeWork::Preemption, "runtime.asyncPreempt,runtime.gopreempt_m,runtime.preemptPark,runtime.sysmon"),
    (
        RuntimeWork::Compilation,
        "CompileBroker::,Deoptimization::,itable stub,vtable stub,v8::internal::Compiler::,v8::internal::compiler::",
    ),
];

impl RuntimeWork {
    /// Returns the work that a frame and all its callees do.
    pub fn of(frame: &str) -> Option<RuntimeWork> {
        let (binary, name) = with_binary(frame).unwrap_or_else(|| ("", without_position(frame)));
        // Other programs have such a class too.
        if binary.ends_with("libjvm.so") && name.starts_with("WorkerThread::run") {
            return Some(RuntimeWork::GarbageCollection);
        }
        ENTRIES
            .into_iter()
            .find(|(_, starts)| starts.split(',').any(|start| name.starts_with(start)))
            .map(|(work, _)| work)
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
        for name in ["libjvm.so.CompileBroker::compiler_thread_loop", ".itable stub", "itable stub"] {
            assert_eq!(RuntimeWork::of(name), Some(RuntimeWork::Compilation), "{name}");
        }
        assert_eq!(["WorkerThread::run()", "runtime.mallocgc"].map(RuntimeWork::of), [None; 2]);
    }
}
