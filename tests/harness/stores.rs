//! Object stores for tests: third-party servers, and an emulator with configurable faults.

mod azurite;
pub mod emulator;
pub mod faulty_proxy;
pub mod process;
mod s3;

pub use azurite::Azurite;
pub use emulator::{Emulator, StoreFaults};
pub use faulty_proxy::FaultyProxy;
pub use s3::S3;

use std::path::{Path, PathBuf};

/// Name of the bucket or container in each store.
pub const BUCKET: &str = "flamestore";

/// Returns the folder of a third-party server below the target directory. If it does not exist, calls `install` with an
/// empty directory.
fn installed(name: &str, install: impl FnOnce(&Path)) -> PathBuf {
    let all = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/tmp/stores");
    std::fs::create_dir_all(&all).expect("a directory below target");
    // Tests in other processes can need the same server concurrently.
    let lock = std::fs::File::create(all.join(format!("{name}.lock"))).expect("a lock file");
    lock.lock().expect("a lock");
    let home = all.join(name);
    if !home.exists() {
        let new = tempfile::tempdir_in(&all).expect("a directory below target");
        install(new.path());
        // Renaming is atomic, so the folder is always complete.
        std::fs::rename(new.keep(), &home).expect("the folder can be renamed");
    }
    home
}
