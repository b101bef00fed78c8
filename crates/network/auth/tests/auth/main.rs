//! Tests the authenticator with real files, hashes, signatures and certificates.

mod edit;
mod file;
mod jwt;
mod login;
mod secrets;
mod sessions;
mod support;
