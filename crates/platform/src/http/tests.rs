//! The client's rules, as pure functions and against servers on loopback.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::thread::JoinHandle;

use reqwest::Url;

use super::*;

fn url(text: &str) -> Url {
    Url::parse(text).unwrap()
}

fn proxy(variables: &[(&str, &str)]) -> Proxy {
    Proxy::from_variables(|name| variables.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()))
}

fn client(proxy: Proxy) -> Client {
    ClientBuilder::new(Duration::from_secs(60)).proxy(proxy).build().unwrap()
}

/// Serves one request, and returns its head in lower case.
fn serve(status: &'static str, body: &'static str) -> (String, JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let lines = BufReader::new(&stream).lines().map(Result::unwrap);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let response = format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        stream.write_all(response.as_bytes()).unwrap();
        head.join("\n").to_lowercase()
    });
    (address, server)
}

#[test]
fn only_loopback_is_secure_without_tls() {
    for good in ["https://a.example", "http://127.0.0.1:1", "http://127.9.9.9", "http://[::1]:1", "HTTP://LocalHost"] {
        assert!(is_secure(&url(good)), "{good}");
    }
    for bad in ["http://a.example", "http://127.0.0.1.example", "http://localhost.example", "ftp://localhost"] {
        assert!(!is_secure(&url(bad)), "{bad}");
    }
}

#[test]
fn the_scheme_selects_the_proxy_and_loopback_has_none() {
    let proxy = proxy(&[("HTTP_PROXY", ""), ("https_proxy", "tls:1"), ("ALL_PROXY", "http://all:2")]);
    assert_eq!(proxy.for_url(&url("https://a.example")), Some("http://tls:1"));
    assert_eq!(proxy.for_url(&url("http://a.example")), Some("http://all:2"));
    for local in ["http://localhost:1", "https://127.0.0.2", "http://[::1]"] {
        assert_eq!(proxy.for_url(&url(local)), None, "{local}");
    }
}

#[test]
fn a_malformed_proxy_is_ignored() {
    for value in ["http://bob:p#ss@proxy:1", "htp://proxy:1"] {
        assert_eq!(proxy(&[("HTTPS_PROXY", value)]).for_url(&url("https://a.example")), None, "{value}");
    }
}

#[tokio::test]
async fn the_failure_of_a_proxy_is_not_blamed_on_the_destination() {
    let (address, server) = serve("502 Bad Gateway", "");
    let client = client(Proxy::fixed(&url(&address)));
    let cause = async || root_cause(&client.get("https://localhost:1").send().await.unwrap_err());
    assert!(cause().await.starts_with("the proxy did not connect"));
    server.join().unwrap();
    assert!(cause().await.starts_with("cannot reach the proxy"));
}

#[test]
fn no_proxy_lists_domains_networks_and_ports() {
    let is_direct = |list, to| proxy(&[("ALL_PROXY", "p"), ("no_proxy", list)]).for_url(&url(to)).is_none();
    let list = "a.example, *.b.example,c.example:8200,192.0.2.0/24,[2001:db8::1]:443";
    for direct in ["a.example", "x.a.example", "x.b.example", "c.example:8200", "192.0.2.7", "[2001:db8::1]"] {
        assert!(proxy(&[("ALL_PROXY", "p"), ("NO_PROXY", list)]).for_url(&url(&format!("https://{direct}"))).is_none());
    }
    for proxied in ["https://xa.example", "https://c.example", "https://198.51.100.1"] {
        assert!(!is_direct(list, proxied) && !is_direct("", proxied) && is_direct("*", proxied), "{proxied}");
    }
}

#[tokio::test]
async fn a_request_to_loopback_is_direct_named_and_not_redirected() {
    let (address, server) = serve("307 Temporary Redirect\r\nlocation: /other", "");
    let response = client(proxy(&[("HTTP_PROXY", &address)])).get(format!("{address}/a")).send().await.unwrap();
    assert_eq!(response.status(), 307);
    let head = server.join().unwrap();
    assert!(head.starts_with("get /a ") && head.contains("\nuser-agent: assent/"), "{head}");
}

#[tokio::test]
async fn a_fixed_proxy_takes_every_request_with_its_password() {
    let (address, server) = serve("200 OK", "");
    let proxy = Proxy::fixed(&url(&address.replace("//", "//u:p@")));
    client(proxy).get(format!("{address}/a")).send().await.unwrap();
    let head = server.join().unwrap();
    assert!(head.starts_with("get http://") && head.contains("proxy-authorization: basic dtpw"), "{head}");
}

#[tokio::test]
async fn bodies_are_bounded_and_errors_omit_the_url() {
    let client = client(Proxy::none());
    let get = async |status| client.get(format!("{}/s3cret", serve(status, "12345").0)).send().await.unwrap();
    assert_eq!(read_body(&mut get("200 OK").await, 5).await.unwrap(), b"12345");
    assert!(matches!(read_body(&mut get("200 OK").await, 4).await, Err(BodyError::TooLong(4))));
    assert_eq!(read_prefix(&mut get("200 OK").await, 2).await.unwrap(), b"12");
    let cause = root_cause(&get("404 Not Found").await.error_for_status().unwrap_err());
    assert!(cause.contains("404") && !cause.contains("s3cret"), "{cause}");
}

#[test]
fn a_ca_or_identity_without_pem_is_refused() {
    assert!(matches!(ClientBuilder::without_timeout().ca_pem(b"text"), Err(SetupError::NoCertificate)));
    assert!(matches!(ClientBuilder::without_timeout().identity_pem(b"text"), Err(SetupError::NoIdentity)));
}

#[test]
fn retry_after_is_seconds_or_a_date() {
    let now = httpdate::parse_http_date("Sun, 27 Dec 2026 10:00:00 GMT").unwrap();
    let seconds = |text: &str| {
        retry_after(&HeaderMap::from_iter([(RETRY_AFTER, text.parse().unwrap())]), now).map(|pause| pause.as_secs())
    };
    assert_eq!(["7", "Sun, 27 Dec 2026 10:01:30 GMT"].map(seconds), [Some(7), Some(90)]);
    assert_eq!(["soon", "-1", "Sun, 27 Dec 2026 09:00:00 GMT"].map(seconds), [None; 3]);
}
