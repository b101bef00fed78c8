//! Tests every kind of bucket with real object stores and with an emulator that simulates faults.

mod behind_the_server;
mod on_files;
mod private_folders;
mod promises;
mod refused;
