//! Finds the addresses of the members to join, from the configuration and DNS.

use std::fmt;
use std::io;
use std::net::SocketAddr;

use hickory_resolver::TokioResolver;
use hickory_resolver::proto::rr::RData;
use tokio::sync::OnceCell;

/// One entry of `memberlist.join_members`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Seed {
    /// All addresses of a host.
    Host { host: String, port: u16 },
    /// All targets of an SRV record.
    Service(String),
}

impl Seed {
    /// Parses `host:port`, `host`, `dns+host:port`, `dnssrv+name` or `dnssrvnoa+name`.
    pub(crate) fn parse(text: &str, default_port: u16) -> Result<Self, String> {
        let (kind, name) = text.split_once('+').unwrap_or(("dns", text));
        if name.is_empty() {
            return Err("the name is missing".into());
        }
        match kind {
            "dns" => {
                // More than one colon without brackets is an IPv6 address.
                let (host, port) = match name.rsplit_once(':') {
                    Some((host, port)) if !host.contains(':') || host.ends_with(']') => {
                        (host, port.parse().map_err(|_| format!("{port:?} is not a port"))?)
                    }
                    _ => (name, default_port),
                };
                let host = host.trim_start_matches('[').trim_end_matches(']');
                if host.is_empty() {
                    return Err("the host is missing".into());
                }
                Ok(Seed::Host { host: host.into(), port })
            }
            // `dnssrvnoa` asks not to resolve the targets by separate A queries. The targets are always resolved here.
            "dnssrv" | "dnssrvnoa" => Ok(Seed::Service(name.into())),
            other => Err(format!("unknown prefix {other:?}: use dns, dnssrv or dnssrvnoa")),
        }
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Seed::Host { host, port } => write!(f, "{host}:{port}"),
            Seed::Service(name) => write!(f, "dnssrv+{name}"),
        }
    }
}

/// Resolves names with the resolver configuration of the system.
#[derive(Default)]
pub(crate) struct Lookup {
    resolver: OnceCell<TokioResolver>,
}

impl Lookup {
    pub(crate) async fn addresses(&self, seed: &Seed) -> io::Result<Vec<SocketAddr>> {
        match seed {
            Seed::Host { host, port } => Ok(tokio::net::lookup_host((host.as_str(), *port)).await?.collect()),
            Seed::Service(name) => self.service(name).await,
        }
    }

    async fn service(&self, name: &str) -> io::Result<Vec<SocketAddr>> {
        let make = || async { TokioResolver::builder_tokio()?.build() };
        let resolver = self.resolver.get_or_try_init(make).await.map_err(io::Error::other)?;
        let found = resolver.srv_lookup(name).await.map_err(io::Error::other)?;
        let mut addresses = Vec::new();
        for record in found.answers() {
            if let RData::SRV(target) = &record.data {
                let ips = resolver.lookup_ip(target.target.clone()).await.map_err(io::Error::other)?;
                addresses.extend(ips.iter().map(|ip| SocketAddr::new(ip, target.port)));
            }
        }
        Ok(addresses)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hickory_resolver::config::{ConnectionConfig, NameServerConfig, ResolverConfig};
    use hickory_resolver::net::runtime::TokioRuntimeProvider;
    use hickory_resolver::proto::op::{Message, OpCode};
    use hickory_resolver::proto::rr::rdata::SRV;
    use hickory_resolver::proto::rr::{Name, Record, RecordType};
    use std::net::Ipv4Addr;
    use tokio::net::UdpSocket;

    #[test]
    fn all_documented_forms_of_join_members_are_parsed() {
        let host = |host: &str, port| Ok(Seed::Host { host: host.into(), port });
        for (text, expected) in [
            ("a.example:7000", host("a.example", 7000)),
            ("a.example", host("a.example", 7946)),
            ("dns+gossip.ns.svc:7946", host("gossip.ns.svc", 7946)),
            ("::1", host("::1", 7946)),
            ("[::1]:7000", host("::1", 7000)),
            ("[::1]", host("::1", 7946)),
            ("dnssrv+_gossip._tcp.x", Ok(Seed::Service("_gossip._tcp.x".into()))),
            ("dnssrvnoa+_gossip._tcp.x", Ok(Seed::Service("_gossip._tcp.x".into()))),
        ] {
            assert_eq!(Seed::parse(text, 7946), expected, "{text}");
        }
        for bad in ["", "dns+", "srv+x", "host:port", "host:70000", ":7946"] {
            assert!(Seed::parse(bad, 7946).is_err(), "{bad}");
        }
    }

    /// A DNS server that answers SRV queries with two targets and A queries with an address.
    async fn name_server(socket: UdpSocket) {
        let mut buffer = [0; 4096];
        while let Ok((len, from)) = socket.recv_from(&mut buffer).await {
            let query = Message::from_vec(&buffer[..len]).unwrap();
            let question = query.queries[0].clone();
            let mut response = Message::response(query.metadata.id, OpCode::Query);
            response.add_query(question.clone());
            let mut add = |data| {
                response.add_answer(Record::from_rdata(question.name().clone(), 60, data));
            };
            match question.query_type() {
                RecordType::SRV => {
                    for (port, host) in [(7946, "a.test."), (7947, "b.test.")] {
                        add(RData::SRV(SRV::new(0, 0, port, Name::from_ascii(host).unwrap())));
                    }
                }
                RecordType::A if question.name().to_ascii() == "b.test." => {
                    add(RData::A(Ipv4Addr::new(10, 0, 0, 2).into()))
                }
                RecordType::A => add(RData::A(Ipv4Addr::new(10, 0, 0, 1).into())),
                _ => {}
            }
            socket.send_to(&response.to_vec().unwrap(), from).await.unwrap();
        }
    }

    #[tokio::test]
    async fn each_target_of_an_srv_record_is_resolved() {
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let mut connection = ConnectionConfig::udp();
        connection.port = socket.local_addr().unwrap().port();
        let server = tokio::spawn(name_server(socket));
        let config = NameServerConfig::new(Ipv4Addr::LOCALHOST.into(), true, vec![connection]);
        let config = ResolverConfig::from_name_servers(vec![config]);
        let resolver = TokioResolver::builder_with_config(config, TokioRuntimeProvider::default()).build().unwrap();
        let lookup = Lookup { resolver: OnceCell::new_with(Some(resolver)) };

        let seed = Seed::parse("dnssrv+_gossip._tcp.flamestore.test.", 7946).unwrap();
        let mut found = lookup.addresses(&seed).await.unwrap();
        found.sort();
        assert_eq!(found, ["10.0.0.1:7946".parse().unwrap(), "10.0.0.2:7947".parse().unwrap()]);
        server.abort();
    }
}
