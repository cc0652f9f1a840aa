//! Reading a `TimeStampResp` (RFC 3161, section 2.4.2) and the `SignedData` in it (RFC 5652, section 5).

use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;
use sha2::{Digest, Sha256, Sha384, Sha512};
use yasna::{ASN1Result, BERReader};

use crate::{SHA_256, Timestamp, TimestampError};

const SHA_384: &[u64] = &[2, 16, 840, 1, 101, 3, 4, 2, 2];
const SHA_512: &[u64] = &[2, 16, 840, 1, 101, 3, 4, 2, 3];
const CONTENT_TYPE: &[u64] = &[1, 2, 840, 113_549, 1, 9, 3];
const MESSAGE_DIGEST: &[u64] = &[1, 2, 840, 113_549, 1, 9, 4];
const TST_INFO: &[u64] = &[1, 2, 840, 113_549, 1, 9, 16, 1, 4];
/// First bytes of values.
const SET: u8 = 0x31;
const FIELD_0: u8 = 0xa0;

impl Timestamp {
    /// Reads a response; any bytes are safe.
    pub fn parse(bytes: &[u8]) -> Result<Timestamp, TimestampError> {
        let status = || read(&part(&part(bytes, 0)?, 0)?, |r| r.read_u8());
        match status().ok_or(TimestampError::Malformed)? {
            // Granted, or granted with modifications.
            0 | 1 => token(bytes).ok_or(TimestampError::Malformed),
            status => Err(TimestampError::Refused(status)),
        }
    }
}

fn token(response: &[u8]) -> Option<Timestamp> {
    let signed_data = parts(&part(&part(&part(response, 1)?, 1)?, 0)?)?;
    let [_version, _algorithms, content, optional @ .., signers] = signed_data.as_slice() else { return None };
    let info = octets(&part(&part(content, 1)?, 0)?)?;
    let certificates = optional.iter().filter(|field| field.starts_with(&[FIELD_0])).filter_map(|field| parts(field));
    let signer = parts(&part(signers, 0)?)?;
    let [_version, _id, algorithm, attributes, _with, signature, ..] = signer.as_slice() else { return None };
    let digest = match oid(&part(algorithm, 0)?)?.as_slice() {
        SHA_256 => Sha256::digest(&info).to_vec(),
        SHA_384 => Sha384::digest(&info).to_vec(),
        SHA_512 => Sha512::digest(&info).to_vec(),
        _ => return None,
    };
    let imprint = part(&info, 2)?;
    let fits = oid(&attribute(attributes, CONTENT_TYPE)?)? == TST_INFO
        && octets(&attribute(attributes, MESSAGE_DIGEST)?)? == digest
        && oid(&part(&part(&imprint, 0)?, 0)?)? == SHA_256;
    fits.then_some(Timestamp {
        digest: Hash(octets(&part(&imprint, 1)?)?.try_into().ok()?),
        time: time(&part(&info, 4)?)?,
        certificates: certificates.flatten().map(Into::into).collect(),
        // The attributes are signed as a set, not under the tag that they travel with.
        signed: [&[SET], attributes.strip_prefix(&[FIELD_0])?].concat(),
        signature: octets(signature)?,
    })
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

/// The values in a sequence, a set or a tagged field, each as it is encoded.
fn parts(value: &[u8]) -> Option<Vec<Vec<u8>>> {
    read(value, |r| {
        let tag = r.lookahead_tag()?;
        r.read_tagged_implicit(tag, |r| r.collect_sequence_of(|r| r.read_der()))
    })
}

fn part(value: &[u8], index: usize) -> Option<Vec<u8>> {
    parts(value)?.into_iter().nth(index)
}

fn oid(value: &[u8]) -> Option<Vec<u64>> {
    read(value, |r| r.read_oid()).map(|id| id.components().clone())
}

fn octets(value: &[u8]) -> Option<Vec<u8>> {
    read(value, |r| r.read_bytes())
}

fn read<'a, T>(value: &'a [u8], with: impl for<'b> FnOnce(BERReader<'a, 'b>) -> ASN1Result<T>) -> Option<T> {
    yasna::parse_ber(value, with).ok()
}
