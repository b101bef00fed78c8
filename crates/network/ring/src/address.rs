//! Determines the name and the address of this machine.

use std::net::{IpAddr, Ipv4Addr};

/// The name of the host, or `localhost`.
pub fn host_name() -> String {
    let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    if name.is_empty() { "localhost".into() } else { name }
}

/// Returns the address at which other machines reach this one. Prefers an address of the named `interfaces`, then that
/// of the default route, then any other. Returns the loopback address if there is none.
pub(crate) fn local_ip(interfaces: &[String], prefer_ipv6: bool) -> IpAddr {
    let named = interfaces.iter().filter_map(|name| getifs::interface_by_name(name).ok().flatten());
    let named = named.flat_map(|interface| interface.addrs().into_iter().flatten()).map(|net| net.addr());
    let best = getifs::best_local_addrs().into_iter().flatten().map(|net| net.addr());
    let any = getifs::local_addrs().into_iter().flatten().map(|net| net.addr());
    let usable = |ip: &IpAddr| !ip.is_loopback() && !ip.is_unspecified();
    choose(named.collect(), prefer_ipv6)
        .or_else(|| choose(best.chain(any).filter(usable).collect(), prefer_ipv6))
        .unwrap_or(Ipv4Addr::LOCALHOST.into())
}

/// Returns the first address of the preferred family, or the first address if there is none.
fn choose(found: Vec<IpAddr>, prefer_ipv6: bool) -> Option<IpAddr> {
    found.iter().find(|ip| ip.is_ipv6() == prefer_ipv6).or(found.first()).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn there_is_always_an_address_and_a_host_name() {
        assert!(!host_name().is_empty());
        assert!(!local_ip(&[], false).is_unspecified());
        assert!(!local_ip(&["no-such-interface".into()], true).is_unspecified());
        let both: Vec<IpAddr> = vec!["fd00::1".parse().unwrap(), "10.0.0.1".parse().unwrap()];
        assert_eq!(choose(both.clone(), false), Some(both[1]));
        assert_eq!(choose(both[..1].to_vec(), false), Some(both[0]));
    }
}
