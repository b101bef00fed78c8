//! Configures the ports of the process.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::time::Duration;

use flamestore_config::sections::AdminMode;
use flamestore_config::{Config, Role};
use flamestore_memory::Limit;
use flamestore_model::Fault;

use crate::listeners::{AdminPort, ExtraPort, ListenerConfig};
use crate::trust::Trust;

/// Returns the configuration of the public port, the gRPC port, and the enabled ports for OTLP and for operators.
pub(crate) fn config(config: &Config, trust: &Trust) -> Result<ListenerConfig, Fault> {
    let server = &config.server;
    let mut extra = Vec::new();
    for (endpoint, config_key) in [
        (&config.distributor.otlp_grpc, "distributor.receivers.otlp.protocols.grpc.endpoint"),
        (&config.distributor.otlp_http, "distributor.receivers.otlp.protocols.http.endpoint"),
    ] {
        if let Some(endpoint) = endpoint
            && config.target.runs(Role::Distributor)
        {
            extra.push(ExtraPort { address: address(&endpoint.host, endpoint.port, config_key)?, config_key });
        }
    }
    Ok(ListenerConfig {
        http: address(&server.http_listen_address, server.http_listen_port, "server.http-listen-address")?,
        grpc: Some(address(&server.grpc_listen_address, server.grpc_listen_port, "server.grpc-listen-address")?),
        extra,
        admin: admin(config)?,
        http_tls: trust.http.clone(),
        grpc_tls: trust.grpc.clone(),
        header_read: match server.http_read_header_timeout {
            Duration::ZERO => ListenerConfig::default().header_read,
            timeout => timeout,
        },
        body_idle: server.http_read_timeout,
        write_timeout: server.http_write_timeout,
        keep_alive: server.http_idle_timeout,
        max_age: server.max_connection_age,
        drain: server.graceful_shutdown_timeout,
        ..limits(config)
    })
}

/// Returns the default ports with the limits of this process for connections.
pub(crate) fn limits(config: &Config) -> ListenerConfig {
    ListenerConfig {
        max_connections: match config.server.http_listen_conn_limit {
            0 => ListenerConfig::default().max_connections,
            n => usize::try_from(n).unwrap_or(usize::MAX),
        },
        max_open_files: crate::system::open_file_limit(),
        memory_limit_bytes: Limit::find(config.memory_limit).bytes,
        ..ListenerConfig::default()
    }
}

fn admin(config: &Config) -> Result<Option<AdminPort>, Fault> {
    let admin = &config.admin_server;
    let host = match admin.http_listen_address.as_str() {
        _ if admin.mode == AdminMode::Disabled => return Ok(None),
        // The name may resolve to `::1` first, but most clients try this address.
        "localhost" => "127.0.0.1",
        host => host,
    };
    Ok(Some(AdminPort {
        address: address(host, admin.http_listen_port, "admin-server.http-listen-address")?,
        // Several processes on one machine may share a configuration that names no port.
        is_optional: !config.values.is_given("admin_server.http_listen_port"),
    }))
}

fn address(host: &str, port: u16, key: &str) -> Result<SocketAddr, Fault> {
    if host.is_empty() {
        return Ok(SocketAddr::new(all_addresses(), port));
    }
    let refuse = || Fault::invalid(format!("{key}: {host:?} is not an address of this machine"));
    let mut found = (host, port).to_socket_addrs().map_err(|e| refuse().caused_by(e))?;
    found.next().ok_or_else(refuse)
}

/// Returns the address that stands for all addresses of the machine. `::` includes IPv4, but needs a kernel with IPv6.
fn all_addresses() -> IpAddr {
    match UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)) {
        Ok(_) => IpAddr::V6(Ipv6Addr::UNSPECIFIED),
        Err(_) => IpAddr::V4(Ipv4Addr::UNSPECIFIED),
    }
}
