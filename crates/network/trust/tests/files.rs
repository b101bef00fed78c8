//! Certificates, keys and secrets in files as people save them, and files that cannot be used.

use std::fs;
use std::path::Path;

use flamestore_config::{Config, LoadContext, Loaded, load};
use flamestore_trust::{ClusterSecret, MemberTls, PortTls};

const OLD: &str = "the old secret of the cluster";
const NEW: &str = "the new secret of the cluster";

fn config(flags: &[String]) -> Config {
    match load(flags, &LoadContext::of_process("test")) {
        Ok(Loaded::Run(config)) => *config,
        other => panic!("{other:?}"),
    }
}

/// Returns a certificate for `localhost` and its key.
fn key_pair() -> (String, String) {
    let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    (pair.cert.pem(), pair.signing_key.serialize_pem())
}

fn file(dir: &Path, flag: &str, content: impl AsRef<[u8]>) -> String {
    fs::write(dir.join(flag), content).unwrap();
    format!("-{flag}={}", dir.join(flag).display())
}

fn port(dir: &Path, certificate: impl AsRef<[u8]>, key: impl AsRef<[u8]>, more: &[&str]) -> Result<PortTls, String> {
    let mut flags =
        vec![file(dir, "server.http-tls-cert-path", certificate), file(dir, "server.http-tls-key-path", key)];
    flags.extend(more.iter().map(|flag| (*flag).to_owned()));
    PortTls::load(&config(&flags).tls.http.unwrap()).map_err(|fault| fault.to_string())
}

/// Does a handshake in memory with a client that trusts `ca`.
async fn handshake(port: &PortTls, ca: &str, flags: &[&str]) -> Result<(), String> {
    let dir = tempfile::tempdir().unwrap();
    let mut all = vec![file(dir.path(), "ingester.client.tls-ca-path", ca), "-ingester.client.tls-enabled".into()];
    all.extend(flags.iter().map(|flag| (*flag).to_owned()));
    let client = MemberTls::load(&config(&all).tls.client.unwrap()).unwrap();
    let (near, far) = tokio::io::duplex(1 << 16);
    let (connected, _) = tokio::join!(client.connect("localhost", near), port.accept(far));
    connected.map(drop).map_err(|e| e.to_string())
}

fn secret(dir: &Path, content: impl AsRef<[u8]>) -> Result<ClusterSecret, String> {
    let loaded = ClusterSecret::load(&config(&[file(dir, "cluster.secret-file", content)]).cluster);
    loaded.map(Option::unwrap).map_err(|fault| fault.to_string())
}

fn as_people_save(text: &str) -> Vec<Vec<u8>> {
    let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    vec![
        text.trim_end().into(),
        text.replace('\n', "\r").into(),
        format!("# Schlüssel\n\n  {}", text.replace('\n', " \n\t")).into(),
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        marked.into(),
    ]
}

#[tokio::test]
async fn pem_is_read_as_people_save_it() {
    let (dir, (certificate, key)) = (tempfile::tempdir().unwrap(), key_pair());
    let mut files: Vec<_> = as_people_save(&certificate).into_iter().zip(as_people_save(&key)).collect();
    for both in [format!("{}{key}", certificate.trim_end()), format!("\u{feff}{key}\u{feff}{certificate}")] {
        files.push((both.clone().into(), both.into()));
    }
    for (saved_certificate, saved_key) in files {
        handshake(&port(dir.path(), saved_certificate, saved_key, &[]).unwrap(), &certificate, &[]).await.unwrap();
    }
}

#[test]
fn unusable_pem_names_the_key_and_the_cause() {
    let (dir, (certificate, key)) = (tempfile::tempdir().unwrap(), key_pair());
    let (encrypted, other_key) = (key.replace("PRIVATE", "ENCRYPTED PRIVATE"), key_pair().1);
    for (certificate, key, config_key, cause) in [
        ("", &*key, "cert_file", "has no certificate"),
        (&key, &certificate, "cert_file", "has no certificate"),
        (&certificate.replace("", "\0"), &key, "cert_file", "save it as UTF-8"),
        (&certificate[..200], &key, "cert_file", "incomplete"),
        (&certificate, &certificate, "key_file", "has no private key"),
        (&certificate, &encrypted, "key_file", "has an encrypted key"),
        (&certificate, &other_key, "key_file", "is not the key of the first certificate"),
    ] {
        let message = port(dir.path(), certificate, key, &[]).unwrap_err();
        assert!(message.starts_with(&format!("server.http_tls_config.{config_key}: /")), "{message}");
        assert!(message.contains(cause), "{message}");
    }
    let message = port(dir.path(), certificate, key, &["-server.tls-cipher-suites=TLS_RSA_WITH_RC4_128_SHA"]);
    assert!(message.unwrap_err().starts_with("server.tls_cipher_suites: needs at least one of TLS_ECDHE_"));
}

#[tokio::test]
async fn a_member_is_verified_by_its_ca_and_its_name() {
    let (dir, (certificate, key), other) = (tempfile::tempdir().unwrap(), key_pair(), key_pair().0);
    let port = port(dir.path(), &certificate, key, &[]).unwrap();
    assert!(handshake(&port, &other, &[]).await.unwrap_err().contains("invalid peer certificate"));
    let renamed = handshake(&port, &certificate, &["-ingester.client.tls-server-name=flamestore"]).await;
    assert!(renamed.unwrap_err().contains("not valid for name"));
    handshake(&port, &other, &["-ingester.client.tls-insecure-skip-verify"]).await.unwrap();
}

/// Returns a certificate for `localhost` as `openssl req -x509` makes it, and its key.
fn own_ca(years: std::ops::Range<i32>) -> (String, String) {
    let mut params = rcgen::CertificateParams::new(["localhost".to_owned()]).unwrap();
    params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    [params.not_before, params.not_after] = [years.start, years.end].map(|year| rcgen::date_time_ymd(year, 1, 1));
    let key = rcgen::KeyPair::generate().unwrap();
    (params.self_signed(&key).unwrap().pem(), key.serialize_pem())
}

#[tokio::test]
async fn a_server_may_be_its_own_ca_with_its_name_and_within_its_validity() {
    let dir = tempfile::tempdir().unwrap();
    let (certificate, key) = own_ca(2000..3000);
    let valid = port(dir.path(), &certificate, key, &[]).unwrap();
    handshake(&valid, &certificate, &[]).await.unwrap();
    let renamed = handshake(&valid, &certificate, &["-ingester.client.tls-server-name=flamestore"]).await;
    assert!(renamed.unwrap_err().contains("not valid for name"));
    assert!(handshake(&valid, &own_ca(2000..3000).0, &[]).await.unwrap_err().contains("UnknownIssuer"));
    for (years, says) in [(2000..2001, "expired"), (2999..3000, "not valid yet")] {
        let (certificate, key) = own_ca(years);
        let refused = handshake(&port(dir.path(), &certificate, key, &[]).unwrap(), &certificate, &[]).await;
        assert!(refused.as_ref().unwrap_err().contains(says), "{refused:?}");
    }
}

#[tokio::test]
async fn a_client_may_be_its_own_ca_within_its_validity() {
    let (dir, (certificate, key)) = (tempfile::tempdir().unwrap(), key_pair());
    let (valid, expired, unknown) = (own_ca(2000..3000), own_ca(2000..2001), own_ca(2000..3000));
    let ca = file(dir.path(), "server.http-tls-ca-path", format!("{}{}", valid.0, expired.0));
    let port = port(dir.path(), &certificate, key, &[&ca, "-server.http-tls-client-auth=RequireAndVerifyClientCert"]);
    let port = port.unwrap();
    for ((shown, key), says) in [(valid, "Ok(true)"), (expired, "Expired"), (unknown, "UnknownIssuer")] {
        let files = [("ca", &certificate), ("cert", &shown), ("key", &key)];
        let files = files.map(|(name, pem)| file(dir.path(), &format!("ingester.client.tls-{name}-path"), pem));
        let flags = [&files[..], &["-ingester.client.tls-enabled".into()]].concat();
        let client = MemberTls::load(&config(&flags).tls.client.unwrap()).unwrap();
        let (near, far) = tokio::io::duplex(1 << 16);
        let (_connected, accepted) = tokio::join!(client.connect("localhost", near), port.accept(far));
        let accepted = format!("{:?}", accepted.map(|(_, certificate)| certificate.is_some()));
        assert!(accepted.contains(says), "{accepted}");
    }
}

#[test]
fn secrets_are_read_as_people_save_them() {
    let dir = tempfile::tempdir().unwrap();
    let token = secret(dir.path(), NEW).unwrap().token(b"ingester-0");
    for saved in as_people_save(&format!("{NEW}\n{OLD}\n")) {
        assert_eq!(secret(dir.path(), saved).unwrap().token(b"ingester-0").as_ref(), token.as_ref());
    }
    for (content, cause) in [
        ("# none yet\n".into(), "has no secret"),
        (format!("{NEW}\nhush\n").into(), "in secret 2"),
        (vec![0x9c; 32], "ASCII"),
        (format!("{NEW}\n").repeat(9).into(), "more than 8"),
    ] {
        let message = secret(dir.path(), content).map(drop).unwrap_err();
        assert!(message.contains(cause) && !message.contains("hush") && !message.contains(NEW), "{message}");
    }
}

#[test]
fn the_first_secret_is_used_and_all_are_accepted() {
    let dir = tempfile::tempdir().unwrap();
    let [old, new, both] = [OLD, NEW, &format!("{OLD}\n{NEW}")].map(|text| secret(dir.path(), text).unwrap());
    for (sender, recipient, is_accepted) in
        [(&both, &old, true), (&new, &both, true), (&both, &new, false), (&old, &new, false)]
    {
        assert_eq!(recipient.is_token(b"a", sender.token(b"a").as_ref()), is_accepted);
        assert!(!recipient.is_token(b"b", sender.token(b"a").as_ref()));
        assert_eq!(recipient.decrypt(&sender.encrypt(b"ping").unwrap()), is_accepted.then(|| b"ping".to_vec()));
    }
    let encrypted = old.encrypt(b"ping").unwrap();
    assert_eq!(encrypted.len(), 4 + ClusterSecret::OVERHEAD_BYTES);
    assert_ne!(encrypted, old.encrypt(b"ping").unwrap());
    for at in 0..encrypted.len() {
        let mut changed = encrypted.clone();
        changed[at] ^= 1;
        assert_eq!((old.decrypt(&changed), old.decrypt(&encrypted[..at])), (None, None), "{at}");
    }
}

#[test]
fn a_failed_reload_keeps_the_last_good_secret() {
    let dir = tempfile::tempdir().unwrap();
    let secret = secret(dir.path(), OLD).unwrap();
    let token = secret.token(b"a");
    assert!(!secret.reload().unwrap());
    file(dir.path(), "cluster.secret-file", "");
    assert!(secret.reload().is_err() && secret.reload().is_err() && secret.is_token(b"a", token.as_ref()));
    file(dir.path(), "cluster.secret-file", NEW);
    assert!(secret.reload().unwrap() && !secret.is_token(b"a", token.as_ref()));
}
