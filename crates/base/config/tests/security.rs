//! Incomplete settings of TLS and of the cluster secret stop the start, and name the key that is missing.

use flamestore_config::sections::{AdminMode, TextPlace};
use flamestore_config::{Config, LoadContext, Loaded, dump, load};

const PAIR: &str = "cert_file: c, key_file: k";

fn config(yaml: &str) -> Result<Config, String> {
    let text = yaml.to_owned();
    let read_file = Box::new(move |_: &str| Ok(text.clone()));
    let world = LoadContext { env: Box::new(|_| None), read_file, version: String::new() };
    match load(&["-config.file=c.yaml".into()], &world).map_err(|fault| fault.to_string())? {
        Loaded::Run(config) => Ok(*config),
        Loaded::Print(text) => panic!("{text}"),
    }
}

#[track_caller]
fn assert_refused(yaml: &str, start: &str) {
    let message = config(yaml).map(drop).unwrap_err();
    let problems: Vec<_> = message.lines().skip(1).map(str::trim).collect();
    assert!(matches!(problems[..], [only] if only.starts_with(start)), "{yaml}: {message}");
}

#[test]
fn half_a_tls_configuration_of_a_port_names_the_missing_key() {
    for port in ["http", "grpc"] {
        for (keys, problem) in [
            ("cert_file: c", format!("key_file (flag -server.{port}-tls-key-path): must be set")),
            ("cert: c", "key_file".into()),
            ("key_file: k", format!("cert_file (flag -server.{port}-tls-cert-path): must be set")),
            ("key: k", "cert_file".into()),
            ("cert_file: c, cert: c, key: k", "cert_file: set either".into()),
            ("cert: c, key: k, client_ca_file: a", "client_auth_type".into()),
            ("cert: c, key: k, client_ca: a, client_auth_type: NoClientCert", "client_auth_type".into()),
            ("cert: c, key: k, client_auth_type: VerifyClientCertIfGiven", "client_ca_file".into()),
            ("client_ca_file: a, client_auth_type: RequireAndVerifyClientCert", "cert_file".into()),
            ("client_auth_type: RequestClientCert", "client_auth_type: \"RequestClientCert\" does not verify".into()),
            ("client_auth_type: RequireAnyClientCert", "client_auth_type: \"RequireAnyClientCert\" does not".into()),
            ("client_auth_type: always", "client_auth_type: \"always\" is unknown".into()),
        ] {
            let yaml = format!("server: {{{port}_tls_config: {{{keys}}}}}");
            assert_refused(&yaml, &format!("server.{port}_tls_config.{problem}"));
        }
    }
    assert_refused("server: {tls_min_version: 1.3, http_tls_config: {cert: c, key: k}}", "server.tls_min_version");
}

#[test]
fn tls_with_which_members_cannot_call_each_other_is_refused() {
    let member = |port: &str, client: &str| {
        format!(
            "target: querier\nserver: {{grpc_tls_config: {{{port}}}}}\ningester_client: {{grpc_client_config: {{{client}}}}}"
        )
    };
    let mutual = format!("{PAIR}, client_ca_file: a, client_auth_type: RequireAndVerifyClientCert");
    for (port, client, problem) in [
        (PAIR, "", "ingester_client.grpc_client_config.tls_enabled"),
        ("", "tls_enabled: true", "server.grpc_tls_config.cert_file"),
        (PAIR, "tls_enabled: true, tls_cert_path: c", "ingester_client.grpc_client_config.tls_key_path"),
        (PAIR, "tls_enabled: true, tls_key_path: k", "ingester_client.grpc_client_config.tls_cert_path"),
        (&mutual, "tls_enabled: true", "ingester_client.grpc_client_config.tls_cert_path"),
    ] {
        assert_refused(&member(port, client), problem);
    }
    config(&member(&format!("{PAIR}, allow_plaintext: true"), "tls_ca_path: a")).unwrap();
    config(&member(&mutual, "tls_enabled: true, tls_cert_path: c, tls_key_path: k")).unwrap();
    // A standalone process calls nobody.
    config(&format!("server: {{grpc_tls_config: {{{PAIR}}}}}")).unwrap();
    assert_refused("cluster: {secret_mode: send}", "cluster.secret_file");
}

#[test]
fn tls_versions_without_a_certificate_and_empty_admin_modes_are_accepted() {
    let loaded = config("server: {tls_min_version: any, tls_cipher_suites: 'A,B'}\nadmin_server: {mode: ''}").unwrap();
    assert!(loaded.tls.http.is_none() && loaded.admin_server.mode == AdminMode::Disabled);
    assert_refused("admin_server: {mode: exclusiv}", "admin_server.mode");
}

#[test]
fn an_inline_tls_key_is_never_shown() {
    let loaded = config("server: {http_tls_config: {cert: public, key: hush}}").unwrap();
    let tls = loaded.tls.http.as_ref().unwrap();
    assert!(matches!(&tls.key_pair.key.place, TextPlace::Inline(key) if key.expose() == "hush"));
    for shown in [dump::effective(&loaded.values), dump::diff(&loaded.values), format!("{tls:?}")] {
        assert!(!shown.contains("hush") && shown.contains("********"), "{shown}");
    }
}
