//! A timestamp that OpenSSL accepts is accepted or reported as unsupported, never as forged.

use assent_timestamp::{Authority, Timestamp, TimestampError};

fn file(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/../testdata/timestamps/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

fn check(response: &[u8], root: &str) -> Result<(), TimestampError> {
    Timestamp::parse(response)?.verify(&Authority::parse(&file(root)).unwrap())
}

#[test]
fn critical_certificate_policies_are_accepted_under_the_issuers_signature() {
    let mut response = file("unusual/policies.tsr");
    assert_eq!(check(&response, "unusual/root.pem"), Ok(()));
    assert!(matches!(check(&response, "root.pem"), Err(TimestampError::Untrusted(_))));
    let critical = [6, 3, 0x55, 0x1d, 0x20, 1, 1, 0xff];
    let at = response.windows(critical.len()).position(|window| window == critical).unwrap();
    // A byte of the policy's identifier.
    response[at + critical.len() + 9] ^= 1;
    assert!(matches!(check(&response, "unusual/root.pem"), Err(TimestampError::Untrusted(_))));
}

#[test]
fn other_algorithms_are_named_as_unsupported() {
    for (name, cause) in [
        ("brainpool", "1.3.36.3.3.2.8.1.1.7"),
        ("rsa-1024", "1024 bits"),
        ("sha1", "digest algorithm"),
        ("sha224-certificate", "certificate signature algorithm"),
        ("ca", "also a CA certificate"),
    ] {
        let checked = check(&file(&format!("unusual/{name}.tsr")), "unusual/root.pem");
        assert!(
            matches!(&checked, Err(TimestampError::Unsupported(text)) if text.contains(cause)),
            "{name}: {checked:?}"
        );
    }
}

#[test]
fn ordinary_timestamps_keep_their_results() {
    let mut response = file("rsa.tsr");
    assert_eq!(check(&response, "root.pem"), Ok(()));
    assert!(matches!(check(&file("no-purpose.tsr"), "root.pem"), Err(TimestampError::Untrusted(_))));
    *response.last_mut().unwrap() ^= 1;
    assert_eq!(check(&response, "root.pem"), Err(TimestampError::Signature));
}
