//! Loopback ports that belong to one test, while other tests run in other processes.

use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::ops::Range;

/// These are below the ephemeral ports, which any connection could take before a server listens.
const PORTS: Range<u16> = 20_000..32_000;

/// A free TCP port that no other test gets while this value exists. It refuses connections until a server listens.
pub struct ReservedPort {
    /// The UDP port with the same number serves as a lock between processes.
    lock: UdpSocket,
}

impl ReservedPort {
    pub fn reserve() -> ReservedPort {
        let reserve = |port| {
            let lock = UdpSocket::bind(("127.0.0.1", port)).ok()?;
            TcpListener::bind(("127.0.0.1", port)).ok()?;
            Some(ReservedPort { lock })
        };
        // Starting at another port in each process avoids a port that a client of an earlier test still calls.
        let first = std::process::id() as usize % PORTS.len();
        PORTS.cycle().skip(first).take(PORTS.len()).find_map(reserve).expect("a free port")
    }

    pub fn addr(&self) -> SocketAddr {
        self.lock.local_addr().expect("the address of a bound socket")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unused_port_is_not_reserved_twice() {
        let (first, second) = (ReservedPort::reserve(), ReservedPort::reserve());
        assert_ne!(first.addr(), second.addr());
    }
}
