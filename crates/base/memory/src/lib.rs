//! One memory budget for the process, divided among its components.
//!
//! [`limit`] finds the memory limit of the process: the lowest of the configured limit, the cgroup limit and the
//! physical memory. [`split`] divides it among the components. Each of them has a [`Budget`], which is a part of the
//! budget of the process. Memory is reserved before it is allocated, and a reservation counts in the part and in the
//! whole. Data that does not fit can be written to a [`Scratch`] file. [`TenantSlots`] limits work that clients
//! keep open, and [`DecodeBudget`] the uploads that are being decoded.

pub mod budget;
pub mod cache;
pub mod decode_budget;
pub mod limit;
pub mod overdraft;
pub mod scratch;
pub mod slots;
pub mod split;
mod system;
pub mod tenant_queues;

pub use budget::{Budget, Reservation, Usage};
pub use cache::{CacheMemory, Release};
pub use decode_budget::{DecodeBudget, DecodeReservation, ReadAttempt, RequestBudget, UploadSize};
pub use limit::{Limit, LimitSource};
pub use scratch::{Scratch, ScratchFile};
pub use slots::{TenantSlot, TenantSlots};
pub use split::{MemorySplit, MemoryUse};
pub use tenant_queues::TenantQueues;
