//! The one definition of the time in which a new process costs more than it will later.
//!
//! The search for causes, the size of a finding and the verdict on requests all leave this time out.

use crate::time::MINUTE_MS;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum WarmUp {
    /// The process loads its code and opens its connections, as one of Go, Python or Node.js does.
    #[default]
    Quick,
    /// A JVM and .NET also compile their code. If the labels do not tell the runtime, a busy JIT compiler does.
    Slow,
}

impl WarmUp {
    pub const fn ms(self) -> i64 {
        match self {
            WarmUp::Quick => MINUTE_MS,
            WarmUp::Slow => 15 * MINUTE_MS,
        }
    }

    /// Returns whether it is more than half of the first milliseconds of a process.
    pub fn dominates(self, age_ms: i64) -> bool {
        age_ms < 2 * self.ms()
    }
}
