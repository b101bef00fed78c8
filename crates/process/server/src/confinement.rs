//! Keeps everything that has no secret on loopback: the routes without `auth.file`, and the cluster without
//! `cluster.secret_file`. `auth.open` lifts both.
//!
//! SDKs drop a refused push in silence. So a process does not start if it would cut off the members that it is told to
//! join, or the senders that an earlier release has served.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use flamestore_config::Config;
use flamestore_config::sections::MemberlistSection;
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::{Bucket, is_disk_full};
use flamestore_recovery::{FOLDER, WriterRecord};
use futures::TryStreamExt;

use crate::context::Context;
use crate::version;

const ROUTE_REMEDIES: &str = "set -auth.file=FILE to require credentials, or -auth.open=true to let every machine push, \
                              read and delete profiles. If only this machine uses the server, set \
                              -server.http-listen-address=127.0.0.1, and give no other port an address beyond loopback";
const CLUSTER_REMEDIES: &str = "give all members the same -cluster.secret-file, or set -auth.open=true to let every \
                                process that reaches them join, and so read and delete all profiles";

pub(crate) fn confines_routes(config: &Config) -> bool {
    config.auth.file.is_none() && !config.auth.open
}

pub(crate) fn confines_cluster(config: &Config) -> bool {
    !config.is_standalone() && config.cluster.secret_file.is_none() && !config.auth.open
}

/// Returns the settings of gossip, which listens only on loopback in a confined cluster.
///
/// # Errors
/// `Invalid` if a confined cluster has an address that is not loopback.
pub(crate) fn gossip_settings(config: &Config) -> Result<MemberlistSection, Fault> {
    let mut settings = config.memberlist.clone();
    if !confines_cluster(config) {
        return Ok(settings);
    }
    settings.bind_addr.retain(|address| !address.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified()));
    let named = [
        ("memberlist.join_members", settings.join_members.as_slice()),
        ("memberlist.bind_addr", settings.bind_addr.as_slice()),
        ("memberlist.advertise_addr", std::slice::from_ref(&settings.advertise_addr)),
        ("ingester.lifecycler.address", std::slice::from_ref(&config.ingester.address)),
    ];
    for (key, addresses) in named {
        if let Some(address) = addresses.iter().find(|address| !address.is_empty() && !is_loopback(address)) {
            return Err(Fault::invalid(format!(
                "{key}: {address:?} is not a loopback address, and the cluster has no secret: {CLUSTER_REMEDIES}"
            )));
        }
    }
    if settings.bind_addr.is_empty() {
        settings.bind_addr.push(Ipv4Addr::LOCALHOST.to_string());
    }
    Ok(settings)
}

/// Takes an address with or without a port. Other names than `localhost` can lead anywhere later.
pub(crate) fn is_loopback(address: &str) -> bool {
    let address = address.strip_prefix("dns+").unwrap_or(address);
    let with_port = address.parse().map(|address: SocketAddr| address.ip());
    match with_port.or_else(|_| address.trim_matches(['[', ']']).parse()) {
        Ok(ip) => ip.to_canonical().is_loopback(),
        Err(_) => address.split(':').next() == Some("localhost"),
    }
}

/// Fails if the process would refuse machines that have probably been served so far. `ports` are the addresses that take
/// pushes.
pub(crate) async fn check_upgrade(context: &Context, ports: &[SocketAddr]) -> Result<(), Fault> {
    let config = &context.config;
    let remedies = unserved_machines(config, ports);
    let evidence = match context.opened_bucket.get() {
        Some(bucket) if is_of_earlier_release(config, bucket).await? => {
            "its data may be from a release before 0.8, which served every machine"
        }
        // A distributor has no data, so only its cluster can tell.
        None if !config.is_standalone() && !confines_cluster(config) => "its cluster can span machines",
        None if remedies.is_some() && joins_earlier_release(context).await => {
            "its cluster runs 0.7, which serves every machine"
        }
        _ => return Ok(()),
    };
    let Some(remedies) = remedies else { return Ok(()) };
    Err(Fault::invalid(format!("this process would serve only its own machine, but {evidence}: {remedies}")))
}

/// Returns the remedies, if the settings invite other machines that the process will refuse.
fn unserved_machines(config: &Config, ports: &[SocketAddr]) -> Option<String> {
    if confines_routes(config) && ports.iter().any(|port| !port.ip().to_canonical().is_loopback()) {
        return Some(ROUTE_REMEDIES.to_owned());
    }
    let bound = &config.memberlist.bind_addr;
    let is_bound_to_loopback = !bound.is_empty() && bound.iter().all(|address| is_loopback(address));
    (confines_cluster(config) && !is_bound_to_loopback)
        .then(|| format!("{CLUSTER_REMEDIES}. If all members are on this machine, set -memberlist.bind-addr=127.0.0.1"))
}

async fn joins_earlier_release(context: &Context) -> bool {
    context.await_members().await;
    context.cluster.members().iter().any(|member| member.version.starts_with("0.7."))
}

/// Every process marks an empty bucket before it stores a profile. So the mark is read after the profiles, which
/// another process of a new cluster may have stored a moment ago.
async fn is_of_earlier_release(config: &Config, bucket: &Bucket) -> Result<bool, Fault> {
    let mark = format!("{FOLDER}/created-by");
    // A process that was killed before its first flush may have left nothing in the bucket.
    let has_log = config.pyroscopedb.data_path.join("wal").exists();
    if has_log || has_profiles(bucket).await? {
        return Ok(bucket.head(&mark).await?.is_none());
    }
    match bucket.put_create(&mark, version::NUMBER.into()).await {
        Err(fault) if !is_disk_full(&fault) => Err(fault),
        _ => Ok(false),
    }
}

/// The record of an ingester stands for the profiles that it has not flushed yet.
async fn has_profiles(bucket: &Bucket) -> Result<bool, Fault> {
    for tenant in bucket.list_dirs("").await?.iter().filter(|name| TenantId::parse(name).is_ok()) {
        // The index follows the first blocks later, and is all that is left of expired ones.
        for folder in ["index", "blocks"] {
            if bucket.list(&format!("{tenant}/{folder}")).try_next().await?.is_some() {
                return Ok(true);
            }
        }
    }
    Ok(!WriterRecord::names(bucket).await?.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_that_cannot_leave_the_machine_are_loopback() {
        for address in ["127.0.0.1", "127.0.0.2:7946", "::1", "[::1]", "[::1]:1", "localhost", "dns+localhost:7946"] {
            assert!(is_loopback(address), "{address}");
        }
        for address in ["192.0.2.1:7946", "0.0.0.0", "::", "gossip", "localhost.example:1", "dnssrv+localhost"] {
            assert!(!is_loopback(address), "{address}");
        }
    }
}
