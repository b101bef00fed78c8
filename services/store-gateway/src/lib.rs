//! The store-gateway: answers queries from the blocks in the bucket. Its only state is caches.

mod read;
mod role;

pub use role::ROLE;
