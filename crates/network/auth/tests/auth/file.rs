//! Reading and reloading of the credentials file.

use flamestore_auth::{AccessRole, AuthSettings, Authenticator, REVOKE_AFTER, RefusalReason, TenantScope};

use crate::support::{FILE, Site, bcrypt, bearer, brief, one_writer, sha256};

const SECRET: &str = "hunter2-9f3b1c";

#[test]
fn errors_name_their_place_and_show_no_secret() {
    let token = sha256("t");
    let entry = |keys: &str| format!("credentials:\n  - {{ name: a, {keys} }}\n");
    let valid = |keys: &str| entry(&format!("secrets: [{{{token}}}], {keys}"));
    let second = |keys: &str| format!("{}  - {{ roles: [monitor], {keys} }}\n", one_writer(&format!("{{{token}}}")));
    let issuer = |keys: &str| format!("issuers:\n  - {{ issuer: i, {keys} }}\n");
    let grants = "grants: [{claim: c, has: h, roles: [monitor]}]";
    for (text, expected) in [
        ("# nothing\n".into(), "the file has no credentials"),
        (
            "users: []".into(),
            "line 1, column 1: unknown key `users`: the keys here are credentials, issuers, anonymous",
        ),
        (format!("credentials: {SECRET}"), "line 1, column 14: expected a list"),
        (format!("credentials:\n  - name: \"{SECRET}\n"), "invalid YAML"),
        (valid("roles: [writer], tenant: a"), "unknown key `tenant`"),
        (valid("tenants: [a]"), "the key `roles` is missing"),
        (valid("roles: [monitor], roles: [admin]"), "the key `roles` is repeated"),
        (valid("roles: []"), "line 2: credential a: `roles` is empty"),
        (valid("roles: [viewer]"), "unknown role `viewer`: the roles are writer, uploader, reader,"),
        (valid("roles: [admin]"), "needs `tenants` or `all_tenants: true`"),
        (valid("roles: [reader], tenants: [], all_tenants: false"), "needs `tenants` or `all_tenants: true`"),
        (valid("roles: [reader], tenants: [a], all_tenants: true"), "exclude each other"),
        (valid("roles: [reader], tenants: [a|b]"), "each of `tenants`"),
        (valid(&format!("roles: [reader], all_tenants: {SECRET}")), "expected a boolean"),
        (entry("roles: [monitor]"), "it needs `secrets` or `certificates`"),
        (entry("roles: [monitor], certificates: [CN=a]"), "DNS names or URIs"),
        (format!("credentials:\n  - {{ name: 'a:{SECRET}', roles: [monitor] }}"), "line 2: the name of a credential"),
        (one_writer(SECRET), "line 5, column 15: expected keys with values"),
        (one_writer("{huntertwo}"), "unknown key: the keys here are sha256, file, bcrypt, expires"),
        (one_writer(&format!("{{token: {SECRET}}}")), "unknown key `token`"),
        (one_writer(&format!("{{sha256: {SECRET}}}")), "line 2: credential a: secret 1 in line 5: `sha256` must be"),
        (one_writer(&format!("{{{}}}", sha256(""))), "the hash of an empty token"),
        (one_writer(&format!("{{bcrypt: {SECRET}}}")), "`bcrypt` must be a hash"),
        (one_writer(&format!("{{{}}}", bcrypt("p").replace("$04$", "$31$"))), "must be 4 to 16"),
        (one_writer(&format!("{{file: {SECRET}}}")), "secret 1 in line 5: the file cannot be read"),
        (one_writer("{file: ./absent}"), "absent: the file cannot be read"),
        (one_writer("{file: empty}"), "empty: the file is empty"),
        (one_writer("{file: lines}"), "lines: the file must have only the token"),
        (one_writer(&format!("{{{token}, file: lines}}")), "exactly one of"),
        (one_writer("{expires: 2027-01-01}"), "exactly one of"),
        (one_writer(&format!("{{{token}, expires: {SECRET}}}")), "`expires` must be a date"),
        (second("name: a, certificates: [x]"), "line 6: credential a: another entry has the same name"),
        (second(&format!("name: b, secrets: [{{{token}}}]")), "the credential a has the same token"),
        (second("name: b, certificates: [x, X]"), "already has the certificate name X"),
        ("anonymous: { roles: [reader] }".into(), "line 1: anonymous: multi-tenancy is enabled"),
        (issuer(&format!("keys: 'https://i/keys', {grants}")), "the key `audiences` is missing"),
        (issuer(&format!("audiences: [], keys: 'https://i/keys', {grants}")), "line 2: issuer: `audiences` must"),
        (issuer(&format!("audiences: [a], keys: 'ftp://u:{SECRET}@i', {grants}")), "`keys` must be an https"),
        (issuer(&format!("audiences: [a], keys: lines, {grants}")), "lines: this is not a JWK set"),
        (issuer("audiences: [a], keys: 'https://i/keys', grants: []"), "`grants` is empty"),
    ] {
        let site = Site::new(&text);
        site.write("empty", "\r\n");
        site.write("lines", format!("{SECRET}\n{SECRET}\n"));
        let error = Authenticator::load(site.settings()).expect_err(&text).to_string();
        assert!(error.contains(FILE) && error.contains(expected), "{text}\n{error}");
        assert!(!error.contains("hunter"), "{error}");
    }
}

#[tokio::test]
async fn files_give_the_same_result_however_they_were_saved() {
    let variants: [fn(&str) -> Vec<u8>; 5] = [
        |text| text.trim_end().into(),
        |text| text.replace('\n', "\r\n").into(),
        |text| format!("\u{feff}{text}\n").into(),
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ];
    for saved in variants {
        let site = Site::new("");
        site.write(FILE, saved(&one_writer("{file: token}")));
        site.write("token", saved("the-token\n"));
        assert_eq!(brief(bearer("the-token").to(&site.start()).await), Ok("a/token/1".into()));
    }
}

#[tokio::test]
async fn names_that_resemble_numbers_and_keywords_stay_text() {
    let text = format!(
        "credentials: [{{name: 007, roles: [reader], tenants: [no, 1e3, '*'], secrets: [{{{}}}]}}]",
        sha256("t")
    );
    let principal = bearer("t").to(&Site::new(&text).start()).await.unwrap();
    assert_eq!(principal.name(), "007");
    assert_eq!(principal.tenants(AccessRole::Reader), TenantScope::Only(crate::support::tenants(&["*", "1e3", "no"])));
}

#[tokio::test]
async fn without_multitenancy_a_list_of_tenants_is_refused() {
    let load = |keys: &str| {
        let site =
            Site::new(&format!("credentials: [{{name: a, roles: [admin], secrets: [{{{}}}], {keys}}}]", sha256("t")));
        Authenticator::load(AuthSettings { multitenancy: false, ..site.settings() })
    };
    for keys in ["", "all_tenants: true", "tenants: [anonymous]"] {
        assert_eq!(bearer("t").to(&load(keys).unwrap()).await.unwrap().tenants(AccessRole::Writer), TenantScope::All);
    }
    assert!(load("tenants: [a]").unwrap_err().to_string().contains("set multitenancy_enabled"));
}

#[tokio::test]
async fn a_reload_takes_all_changes_or_none() {
    let site = Site::new(&one_writer("{file: token}"));
    site.write("token", "first");
    let authenticator = site.start();
    assert_eq!(authenticator.reload(), Ok(false));

    site.write("token", "second");
    for broken in [one_writer("{file: token}, {file: ./absent}"), String::new()] {
        site.write(FILE, broken);
        assert!(authenticator.reload().is_err());
        assert!(bearer("first").to(&authenticator).await.is_ok());
        assert_eq!(brief(bearer("second").to(&authenticator).await), Err(RefusalReason::UnknownToken));
    }

    site.write(FILE, one_writer("{file: token}"));
    assert_eq!((authenticator.reload(), authenticator.reload()), (Ok(true), Ok(false)));
    assert!(bearer("first").to(&authenticator).await.is_err());
    assert!(bearer("second").to(&authenticator).await.is_ok());
}

#[tokio::test]
async fn a_secret_whose_file_stays_empty_or_absent_is_revoked() {
    for blank in [None, Some(""), Some("\u{feff}\r\n")] {
        let site = Site::new(&one_writer(&format!("{{file: token}}, {{{}}}", sha256("other"))));
        let path = site.write("token", "first");
        let authenticator = site.start();
        let accepts = async |token| bearer(token).to(&authenticator).await.is_ok();
        for is_replaced in [true, false] {
            blank.map_or_else(|| std::fs::remove_file(&path), |text| std::fs::write(&path, text)).unwrap();
            assert!(authenticator.reload().is_err() && accepts("first").await, "{blank:?}");
            if is_replaced {
                site.write("token", "first");
            }
            site.clock.advance(REVOKE_AFTER);
            assert_eq!((authenticator.reload(), accepts("first").await), (Ok(!is_replaced), is_replaced), "{blank:?}");
        }
        assert_eq!(brief(bearer("other").to(&authenticator).await).unwrap(), "a/token/2");
        assert!(authenticator.lacks_secrets() && Authenticator::load(site.settings()).is_err());
        site.write("token", "second");
        assert!(authenticator.reload() == Ok(true) && accepts("second").await && !authenticator.lacks_secrets());
    }
}

#[test]
fn doubtful_entries_are_warnings() {
    let issuer = |name: &str, url: &str| {
        format!(
            "  - {{issuer: {name}, audiences: [a], keys: '{url}', grants: [{{claim: c, has: h, roles: [monitor]}}]}}\n"
        )
    };
    let credentials = one_writer(&format!("{{{}, expires: 2027-01-01}}, {{file: token}}", sha256("t")));
    let issuers = [issuer("plain", "http://i/k"), issuer("local", "http://[::1]:1/k"), issuer("tls", "https://i/k")];
    let site = Site::new(&format!("{credentials}issuers:\n{}", issuers.concat()));
    site.write("token", "short");
    assert_eq!(
        site.start().warnings(),
        [
            "secret 1 of the credential a has expired",
            "secret 2 of the credential a is short enough to be guessed",
            "the keys of the issuer plain are fetched without TLS: use https or a file",
        ]
    );
}
