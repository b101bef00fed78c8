//! Configuration in Pyroscope's names: defaults, then a YAML file, then flags; strict, and clear about what has no effect.
//!
//! One registry of keys ([`keys`]) feeds the reading, the help texts, the dumps and the reference page.

pub mod key;
pub mod keys;

mod config;
mod endpoint;
mod expand;
mod flags;
mod kind;
mod load;
mod setting;
mod userinfo;
mod values;
mod volume;
mod yaml;

pub mod dump;
pub mod help;
pub mod reference;
pub mod runtime;
pub mod sections;
pub mod target;

pub use config::Config;
pub use endpoint::Endpoint;
pub use load::{Env, LoadContext, Loaded, ReadFile, load};
pub use reference::{ignored_markdown, reference_markdown};
pub use runtime::RuntimeFiles;
pub use target::{Role, Targets};
pub use userinfo::masked;
pub use values::ConfigValues;
