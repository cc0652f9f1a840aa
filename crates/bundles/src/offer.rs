//! Offers a bundle to a ledger, and finds the entries that name bundles.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use assent_calls::kind;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::{Hash, sha256};
use assent_sdk::{ClientError, TenantReader, v1};

/// An entry that names a bundle.
#[derive(Debug)]
#[non_exhaustive]
pub struct BundleEntry {
    /// The bundle's hash.
    pub hash: Hash,
    /// The entry's position.
    pub seq: u64,
    /// The environment of an activation.
    environment: Option<String>,
    /// The commitment of an offer's source.
    source: Option<Hash>,
}

/// The hashes under which a source may have been offered, one for each way in which versions of the kernel read it.
pub fn hashes_of(source: &[u8]) -> [Hash; 2] {
    let first = sha256(&[b"assent bundle/1\n", source]);
    [first, sha256(&[b"assent bundle/2\n", first.as_bytes()])]
}

/// The bundle that an entry names.
fn parse(record: &v1::EntryRecord) -> Result<Option<BundleEntry>, ClientError> {
    let malformed = |cause: &dyn Display| ClientError::Protocol(format!("entry {} is malformed: {cause}", record.seq));
    let entry = EntryView::parse(&record.leaf).map_err(|error| malformed(&error))?;
    let (body, source) = (entry.body_value().map_err(|error| malformed(&error))?, entry.payloads().next());
    let environment = body.get("environment").and_then(|value| value.as_str()).map(str::to_owned);
    let hash = body.get("bundle").and_then(|value| value.as_hash());
    Ok(hash.map(|hash| BundleEntry {
        hash,
        seq: record.seq,
        environment,
        source: source.map(|source| source.commitment),
    }))
}

/// A tenant's entries of one type that name a bundle, in order.
async fn entries(tenant: &TenantReader, kind: &str) -> Result<Vec<BundleEntry>, ClientError> {
    let records = tenant.of_kind(kind).entries().await?.collect().await?;
    records.iter().filter_map(|record| parse(record).transpose()).collect()
}

/// The activations in an environment, in order.
pub async fn activations(tenant: &TenantReader, environment: &str) -> Result<Vec<BundleEntry>, ClientError> {
    let mut active = entries(tenant, kind::BUNDLE_ACTIVATED).await?;
    active.retain(|bundle| bundle.environment.as_deref() == Some(environment));
    Ok(active)
}

/// The sources of offered bundles, without those that were erased or that the credential may not read.
pub async fn sources(
    tenant: &TenantReader,
    mut wanted: BTreeSet<Hash>,
) -> Result<BTreeMap<Hash, Vec<u8>>, ClientError> {
    let (mut entries, mut sources) = (tenant.of_kind(kind::BUNDLE_OFFERED).entries().await?, BTreeMap::new());
    while !wanted.is_empty()
        && let Some(record) = entries.next().await?
    {
        if let Some(BundleEntry { hash, source: Some(source), .. }) =
            parse(&record)?.filter(|entry| wanted.remove(&entry.hash))
        {
            sources.extend(tenant.payload(0, &source).await?.map(|source| (hash, source.content)));
        }
    }
    Ok(sources)
}

/// Offers a bundle; an empty `request_id` is generated. A bundle that the tenant has already is found by the entry that offered it.
pub async fn offer(tenant: &TenantReader, request_id: String, source: Vec<u8>) -> Result<BundleEntry, ClientError> {
    let hashes = hashes_of(&source);
    let request = v1::OfferBundleRequest { request_id, tenant: tenant.filter.tenant.clone(), source: source.into() };
    let answer = match tenant.client.offer_bundle(request, tenant.deadline()).await {
        Err(ClientError::Refused { code, message }) if code == "BUNDLE_EXISTS" => {
            let offered = entries(tenant, kind::BUNDLE_OFFERED).await?;
            // The version in force reads the source as the newest of them says: under an older one it would not have been refused.
            let newest = offered.into_iter().rev().find(|bundle| hashes.contains(&bundle.hash));
            return newest.ok_or(ClientError::Refused { code, message });
        }
        answer => answer?,
    };
    let hash = answer.bundle_hash.as_ref().try_into().map(Hash);
    let hash = hash.map_err(|_| ClientError::Protocol("the bundle's hash is malformed".to_owned()))?;
    Ok(BundleEntry {
        hash,
        seq: answer.command.map_or(0, |command| command.first_seq),
        environment: None,
        source: None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::bundle::Meaning;

    /// A way of reading that is missing here would leave a bundle that exists unfound.
    #[test]
    fn a_source_is_known_under_every_name_that_the_kernel_gives_it() {
        assert_eq!(hashes_of(b"name: n").to_vec(), Meaning::ALL.map(|meaning| meaning.hash(b"name: n")).to_vec());
    }
}
