//! Reading a `TimeStampResp` (RFC 3161, section 2.4.2) and the `SignedData` in it (RFC 5652, section 5).

use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use sha2::{Digest, Sha256, Sha384, Sha512};

use crate::der::{octets, oid, part, parts, read};
use crate::{SHA_256, Timestamp, TimestampError};

const SHA_384: &[u64] = &[2, 16, 840, 1, 101, 3, 4, 2, 2];
const SHA_512: &[u64] = &[2, 16, 840, 1, 101, 3, 4, 2, 3];
const CONTENT_TYPE: &[u64] = &[1, 2, 840, 113_549, 1, 9, 3];
const MESSAGE_DIGEST: &[u64] = &[1, 2, 840, 113_549, 1, 9, 4];
const TST_INFO: &[u64] = &[1, 2, 840, 113_549, 1, 9, 16, 1, 4];
const RSA_PSS: &[u64] = &[1, 2, 840, 113_549, 1, 1, 10];
/// First bytes of values.
const SET: u8 = 0x31;
const FIELD_0: u8 = 0xa0;
const FIELD_2: u8 = 0xa2;

impl Timestamp {
    /// Reads a response; any bytes are safe.
    pub fn parse(bytes: &[u8]) -> Result<Timestamp, TimestampError> {
        let status = || read(&part(&part(bytes, 0)?, 0)?, |r| r.read_u8());
        match status().ok_or(TimestampError::Malformed)? {
            // Granted, or granted with modifications.
            0 | 1 => token(bytes).unwrap_or(Err(TimestampError::Malformed)),
            status => Err(TimestampError::Refused(status)),
        }
    }
}

/// Returns `None` for a malformed response.
fn token(response: &[u8]) -> Option<Result<Timestamp, TimestampError>> {
    let signed_data = parts(&part(&part(&part(response, 1)?, 1)?, 0)?)?;
    let [_version, _algorithms, content, optional @ .., signers] = signed_data.as_slice() else { return None };
    let info = octets(&part(&part(content, 1)?, 0)?)?;
    let certificates = optional.iter().filter(|field| field.starts_with(&[FIELD_0])).filter_map(|field| parts(field));
    let signer = parts(&part(signers, 0)?)?;
    let [_version, id, algorithm, attributes, with, signature, ..] = signer.as_slice() else { return None };
    let unsupported = |what: &str| Some(Err(TimestampError::Unsupported(what.to_owned())));
    let digest = match oid(&part(algorithm, 0)?)?.as_slice() {
        SHA_256 => Sha256::digest(&info).to_vec(),
        SHA_384 => Sha384::digest(&info).to_vec(),
        SHA_512 => Sha512::digest(&info).to_vec(),
        _ => return unsupported("digest algorithm; use SHA-256, SHA-384 or SHA-512"),
    };
    if pss_salt_length(with).is_some_and(|length| length != digest.len()) {
        return unsupported("RSA-PSS salt length; it must equal the digest's");
    }
    let imprint = part(&info, 2)?;
    let fits = oid(&attribute(attributes, CONTENT_TYPE)?)? == TST_INFO
        && octets(&attribute(attributes, MESSAGE_DIGEST)?)? == digest
        && oid(&part(&part(&imprint, 0)?, 0)?)? == SHA_256;
    fits.then_some(Ok(Timestamp {
        digest: Hash(octets(&part(&imprint, 1)?)?.try_into().ok()?),
        time: time(&part(&info, 4)?)?,
        certificates: certificates.flatten().map(Into::into).collect(),
        // The attributes are signed as a set, not under the tag that they travel with.
        signed: [&[SET], attributes.strip_prefix(&[FIELD_0])?].concat(),
        signature: octets(signature)?,
        signer_id: id.clone(),
    }))
}

/// The salt length of an RSA-PSS algorithm identifier; `None` for other algorithms.
fn pss_salt_length(algorithm: &[u8]) -> Option<usize> {
    let parameters = parts(&part(algorithm, 1)?)
        .filter(|_| part(algorithm, 0).and_then(|id| oid(&id)).is_some_and(|id| id == RSA_PSS))?;
    let Some(field) = parameters.iter().find(|field| field.starts_with(&[FIELD_2])) else { return Some(20) };
    read(&part(field, 0)?, |r| r.read_u16()).map(usize::from)
}

fn attribute(attributes: &[u8], name: &[u64]) -> Option<Vec<u8>> {
    let is_it = |attribute: &Vec<u8>| part(attribute, 0).and_then(|id| oid(&id)).is_some_and(|id| id == name);
    part(&part(&parts(attributes)?.into_iter().find(is_it)?, 1)?, 0)
}

/// `YYYYMMDDhhmmss[.fraction]Z`
fn time(value: &[u8]) -> Option<Time> {
    let value = read(value, |r| r.read_tagged_der())?;
    let mut digits = value.value().strip_suffix(b"Z")?.iter().copied();
    let fill = |place: u8| if place == b'#' { digits.next() } else { Some(place) };
    Time::parse(&"####-##-##T##:##:##.000000Z".bytes().map(fill).collect::<Option<Vec<u8>>>()?)
}
