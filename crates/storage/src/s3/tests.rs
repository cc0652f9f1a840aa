//! Endpoints and request headers; `tests/s3` tests against real servers.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

use super::*;
use crate::{Location, now};

/// A bucket with fixed credentials, independent of the environment.
fn open(url: &str) -> S3 {
    S3::open_with(
        &Settings::of("ACCESS_KEY_ID=id SECRET_ACCESS_KEY=secret", ""),
        url.parse::<Location>().unwrap().bucket().unwrap(),
    )
    .unwrap()
}

#[test]
fn endpoints_are_in_the_partition_of_the_region() {
    let sts = |more, region| {
        let settings = Settings::of(&format!("WEB_IDENTITY_TOKEN_FILE=token ROLE_ARN=role {more}"), "");
        settings.builder(region).unwrap().get_config_value(&AmazonS3ConfigKey::StsEndpoint)
    };
    for (region, domain) in [
        ("eu-central-1", "amazonaws.com"),
        ("us-gov-west-1", "amazonaws.com"),
        ("cn-northwest-1", "amazonaws.com.cn"),
        ("eusc-de-east-1", "amazonaws.eu"),
        ("us-isob-east-1", "sc2s.sgov.gov"),
    ] {
        let url = |name: &str| open(&format!("s3://{name}?region={region}")).bucket_url;
        assert_eq!(url("books"), format!("https://books.s3.{region}.{domain}"));
        assert_eq!(url("my.books"), format!("https://s3.{region}.{domain}/my.books"));
        assert_eq!(sts("", region), Some(format!("https://sts.{region}.{domain}")));
    }
    assert_eq!(sts("ENDPOINT_URL_STS=https://sts.example", "cn-north-1").as_deref(), Some("https://sts.example"));
}

#[test]
fn a_multipart_upload_is_created_with_its_lock() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let s3 = open(&format!("s3://books/x?endpoint=http://{}", listener.local_addr().unwrap()));
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        let lines = BufReader::new(&stream).lines().map(|line| line.unwrap());
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        stream.write_all(b"HTTP/1.1 400 Bad Request\r\ncontent-length: 0\r\n\r\n").unwrap();
        head
    });
    let lock = Lock { legal_hold: true, ..Lock::new(Mode::Compliance, now(), 86_400) };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(s3.create("pack-0", &vec![0; PART_BYTES + 1].into(), Some(lock))).unwrap_err();
    let head = server.join().unwrap();
    assert!(head[0].starts_with("POST /books/x/pack-0?uploads"), "{head:?}");
    for (name, value) in lock.headers() {
        assert!(head.contains(&format!("{name}: {value}")), "{name}: {head:?}");
    }
}
