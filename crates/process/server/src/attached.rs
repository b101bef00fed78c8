//! Ties a server to the program that has started it, for `server.attached`.

use std::io::{self, Write};
use std::net::SocketAddr;

use flamestore_model::Fault;

/// The pipe also closes if that program is killed.
pub(crate) fn end_with_input() -> Result<(), Fault> {
    let watch = || {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        std::process::exit(0)
    };
    let started = std::thread::Builder::new().name("attached".to_owned()).spawn(watch);
    started.map(drop).map_err(|error| Fault::internal("cannot start a thread").caused_by(error))
}

pub(crate) fn report(address: SocketAddr) {
    // If the program has ended, the closed input ends this process.
    let _ = writeln!(io::stdout(), "{address}");
}
