use std::net::SocketAddr;

use axum::response::{IntoResponse, Redirect};
use flamestore_config::{LoadContext, Loaded, load};
use flamestore_model::Kind;
use http::{HeaderMap, StatusCode, Uri};

use super::*;

const TIMEOUT: Duration = Duration::from_secs(30);

fn outbound(flags: &[String]) -> Result<Outbound, Fault> {
    let Ok(Loaded::Run(config)) = load(flags, &LoadContext::of_process("test")) else { panic!("{flags:?}") };
    Outbound::new(&config.outbound)
}

/// Starts a server that answers with the credentials and the tenants of the request. A query is the target of a redirect.
async fn echo() -> SocketAddr {
    let answer = |uri: Uri, headers: HeaderMap| async move {
        let sent = ["authorization", "x-scope-orgid"].iter().flat_map(|name| headers.get_all(*name));
        let sent = sent.map(|value| value.to_str().unwrap()).collect::<Vec<_>>().join(", ");
        match (uri.path(), uri.query()) {
            (_, Some(target)) => Redirect::temporary(target).into_response(),
            ("/loop", _) => Redirect::temporary("/loop").into_response(),
            ("/down", _) => StatusCode::SERVICE_UNAVAILABLE.into_response(),
            ("/silent", _) => std::future::pending().await,
            _ => sent.into_response(),
        }
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move { axum::serve(listener, axum::Router::new().fallback(answer)).await });
    address
}

async fn posted(destination: &Destination, headers: &[(&str, &str)]) -> String {
    destination.post(headers, "").await.unwrap().text().await.unwrap()
}

async fn fetched(outbound: &Outbound, url: &str) -> String {
    String::from_utf8(outbound.fetch(url, TIMEOUT, 100).await.unwrap()).unwrap()
}

#[tokio::test]
async fn credentials_of_a_url_are_sent_and_not_shown() {
    let (outbound, at) = (outbound(&[]).unwrap(), echo().await);
    for url in [format!("http://u:p%2F@{at}/am/"), format!("http://u:p%2F@{at}/am/alerts")] {
        let destination = outbound.destination(&url, None, TIMEOUT).unwrap().ending_with("/alerts");
        assert_eq!(destination.to_string(), format!("http://{at}/am/alerts"));
        assert_eq!(posted(&destination, &[]).await, "Basic dTpwLw==");
    }
    for url in ["localhost:9093", "ftp://localhost", "", "http://u:12/hush@localhost", "http://u:hush#@localhost"] {
        let refused = outbound.destination(url, None, TIMEOUT).err().unwrap().to_string();
        assert!(refused.contains("a URL is invalid") && !refused.contains("hush"), "{refused}");
    }
}

#[tokio::test]
async fn the_credentials_file_is_read_for_each_request_in_any_encoding() {
    let (outbound, at, file) = (outbound(&[]).unwrap(), echo().await, tempfile::NamedTempFile::new().unwrap());
    let open = |user| outbound.destination(&format!("http://{user}{at}"), Some(file.path()), TIMEOUT);
    assert!(open("").err().unwrap().to_string().contains("one line"));
    std::fs::write(&file, "token\n").unwrap();
    assert!(open("u:p@").err().unwrap().to_string().contains("remove one"));
    let destination = open("").unwrap();
    assert_eq!(posted(&destination, &[]).await, "Bearer token");
    for saved in [&b"\xef\xbb\xbfu:p\r\n"[..], b"\xff\xfeu\0:\0p\0\r\0\n\0"] {
        std::fs::write(&file, saved).unwrap();
        assert_eq!(posted(&destination, &[]).await, "Basic dTpw");
    }
}

#[tokio::test]
async fn configured_credentials_and_headers_go_only_below_their_url() {
    let (at, other, file) = (echo().await, echo().await, tempfile::NamedTempFile::new().unwrap());
    std::fs::write(&file, "token").unwrap();
    let outbound = outbound(&[
        format!("-outbound.credentials-files=http://{at}/a/ {}", file.path().display()),
        format!("-outbound.headers=http://{at}/a/b X-Scope-OrgID=near,http://{at} X-Scope-OrgID=far"),
    ]);
    let outbound = outbound.unwrap();
    for (url, sent) in [
        (format!("http://{at}/a"), "Bearer token, far"),
        (format!("http://{at}/a/b/name@project"), "Bearer token, near"),
        (format!("http://u:p@{at}/a"), "Basic dTpw, far"),
        (format!("http://{at}/a%2Fshop"), "Bearer token, far"),
        (format!("http://{at}/ab"), "far"),
        (format!("http://{other}/a"), ""),
    ] {
        assert_eq!(fetched(&outbound, &url).await, sent, "{url}");
    }
    let destination = outbound.destination(&format!("http://{at}"), None, TIMEOUT).unwrap();
    assert_eq!(posted(&destination, &[("X-Scope-OrgID", "anonymous")]).await, "far");
}

#[tokio::test]
async fn a_missing_file_of_credentials_fails_only_its_own_requests() {
    let at = echo().await;
    let outbound = outbound(&[format!("-outbound.credentials-files=http://{at}/a /no/such/file")]).unwrap();
    assert_eq!(fetched(&outbound, &format!("http://{at}/b")).await, "");
    let fault = outbound.fetch(&format!("http://{at}/a"), TIMEOUT, 100).await.unwrap_err();
    assert!(fault.message.contains("cannot use /no/such/file"), "{fault}");
}

#[test]
fn a_wrong_entry_names_its_key_and_not_its_value() {
    for (flag, says) in [
        ("headers=X-Key=hush", "outbound.headers: write entry 1"),
        ("headers=http://a X=1,http://a X-Key: hush", "outbound.headers: write entry 2"),
        ("headers=http://u:hush@a X=1", "outbound.headers: write entry 1"),
        ("credentials-files=hush", "outbound.credentials_files: write entry 1"),
        ("ca-files=/no/such/file", "outbound.ca_files: /no/such/file cannot be read"),
    ] {
        let refused = outbound(&[format!("-outbound.{flag}")]).err().unwrap().to_string();
        assert!(refused.contains(says) && !refused.contains("hush"), "{refused}");
    }
}

#[tokio::test]
async fn a_redirect_takes_no_credentials_or_headers_to_another_origin() {
    let (at, other) = (echo().await, echo().await);
    let headers = format!("-outbound.headers=http://{at} X-Scope-OrgID=a,http://{other} X-Scope-OrgID=b");
    let outbound = outbound(&[headers]).unwrap();
    for (target, sent) in [
        ("/file".to_owned(), "Basic dTpwLw==, a"),
        (format!("http://{at}/file"), "Basic dTpwLw==, a"),
        (format!("http://{other}/file"), ""),
        (format!("//{other}/file"), ""),
        (format!("http://{other}/?http://{at}/file"), ""),
    ] {
        assert_eq!(fetched(&outbound, &format!("http://u:p%2F@{at}/?{target}")).await, sent, "{target}");
    }
}

#[tokio::test]
async fn a_fetch_is_bounded_in_time_size_and_redirects() {
    let (outbound, at, short) = (outbound(&[]).unwrap(), echo().await, Duration::from_millis(50));
    for (path, timeout, kind, says) in [
        ("/loop", TIMEOUT, Kind::Invalid, "follows 10 others"),
        ("/?file:///a", TIMEOUT, Kind::Invalid, "a redirect is invalid"),
        ("/down", TIMEOUT, Kind::Unavailable, "503"),
        ("/", TIMEOUT, Kind::Invalid, "longer than 5 bytes"),
        ("/silent", short, Kind::Unavailable, "timed out"),
    ] {
        let fault = outbound.fetch(&format!("http://u:hush@{at}{path}"), timeout, 5).await.unwrap_err();
        assert!(
            fault.kind == kind && fault.message.contains(says) && !fault.message.contains("hush"),
            "{path}: {fault}"
        );
    }
}
