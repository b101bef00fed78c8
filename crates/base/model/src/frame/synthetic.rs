//! The frames that Flamestore itself adds to stacks. `docs/reference/recording.md` explains them.

pub const COMPILATION: &str = "[compilation]";
pub const GARBAGE_COLLECTION: &str = "[garbage collection]";
pub const GENERATED_CODE: &str = "[generated code]";
pub const JAVA_CODE: &str = "[Java code]";
pub const JVM: &str = "[JVM]";
pub const JVM_THREADS: &str = "[runtime]";
pub const KERNEL: &str = "[kernel]";
pub const NATIVE_CODE: &str = "[native code]";
pub const NO_STACK: &str = "[no stack]";
pub const NOT_SAMPLED: &str = "[not sampled]";
pub const START_UP: &str = "[start-up]";
pub const STRIPPED: &str = "[stripped]";
pub const TRUNCATED: &str = "[truncated]";
pub const UNKNOWN: &str = "[unknown]";

/// Returns the library of a frame that is part of the runtime. The others can stand for any code.
pub(super) fn runtime_of(name: &str) -> Option<&'static str> {
    match name {
        KERNEL => Some("kernel"),
        COMPILATION | GARBAGE_COLLECTION | JVM | JVM_THREADS => Some("libjvm.so"),
        NATIVE_CODE | START_UP => Some("runtime"),
        _ => None,
    }
}
