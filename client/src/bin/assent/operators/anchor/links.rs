//! A tenant's part of the archive, by the URLs that a node signs. Its packs have holes where other tenants' bytes lie.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Seek as _, SeekFrom, Write as _};
use std::path::Path;
use std::time::Duration;

use assent_ledger::archive::Layout;
use assent_platform::http::ClientBuilder;
use assent_sdk::v1;
use futures::{StreamExt, TryStreamExt};

use super::AT_ONCE;
use super::fetch::{Download, Fetched};
use super::kept::{KeptCopy, place};
use crate::connection::context::Context;
use crate::terminal::output::{CliError, cannot};

/// How long storage may be silent.
const SILENCE_MAX: Duration = Duration::from_secs(60);

pub async fn fetch(context: &Context, tenant: String, out: &Path) -> Result<Fetched, CliError> {
    let client = context.client()?;
    let web = ClientBuilder::without_timeout().build_with(|builder| builder.read_timeout(SILENCE_MAX));
    let web = web.map_err(|error| CliError::Failed(error.to_string()))?;
    let (mut fetched, mut kept) = (Fetched::default(), KeptCopy::new(out));
    loop {
        let request = v1::LinksRequest { tenant: tenant.clone(), after_size: fetched.size };
        let page = client.archive_links(request, context.deadline()).await?;
        if page.size <= fetched.size {
            return kept.check_ends().map(|_| fetched);
        }
        keep_for(out, &format!("tenant {tenant}"))?;
        page.links.iter().try_for_each(|link| kept.check_span(&link.object))?;
        let by_span =
            |link: &&v1::Link| place(&link.object).map(|(span, _)| (span.end, link.object.ends_with("/checkpoint")));
        if let Some(link) = page.links.iter().filter(|link| kept.identifies_span(&link.object)).max_by_key(by_span) {
            let answer = get(&web, link).await?;
            kept.check_content(&link.object, &answer.bytes().await.map_err(unreadable)?)?;
        }
        let mut objects: BTreeMap<&str, Vec<&v1::Link>> = BTreeMap::new();
        for link in page.links.iter().filter(|link| !out.join(&link.object).exists()) {
            objects.entry(&link.object).or_default().push(link);
            fetched.bytes = fetched.bytes.saturating_add(link.length);
        }
        let copies = futures::stream::iter(&objects).map(|(object, links)| copy(&web, object, links, out));
        copies.buffer_unordered(AT_ONCE).try_collect::<()>().await?;
        // The verifier knows a ledger by this folder, also when a later lineage has its spans.
        if let Some((ledger, _)) = objects.keys().next().and_then(|object| object.split_once('/')) {
            fs::create_dir_all(out.join(ledger).join(Layout::Packed.folder())).map_err(cannot("write", out))?;
        }
        fetched.objects += objects.len() as u64;
        (fetched.size, fetched.tenant_id) = (page.size, Some(page.tenant_id));
    }
}

/// Marks whose view a folder holds. A pack with one tenant's holes would look forged to another.
pub fn keep_for(out: &Path, whom: &str) -> Result<(), CliError> {
    let mark = out.join("fetched for");
    match fs::read_to_string(&mark) {
        Ok(other) if other.trim() == whom => Ok(()),
        Ok(other) => {
            Err(CliError::Failed(format!("{} was fetched for {}; use another directory", out.display(), other.trim())))
        }
        Err(_) => {
            fs::create_dir_all(out).and_then(|()| fs::write(&mark, format!("{whom}\n"))).map_err(cannot("write", out))
        }
    }
}

async fn get(web: &reqwest::Client, link: &v1::Link) -> Result<reqwest::Response, CliError> {
    let request = web.get(&link.url);
    let request = if link.range.is_empty() { request } else { request.header("range", &link.range) };
    request.send().await.and_then(reqwest::Response::error_for_status).map_err(unreadable)
}

async fn copy(web: &reqwest::Client, object: &str, links: &[&v1::Link], out: &Path) -> Result<(), CliError> {
    let mut download = Download::begin(out, object)?;
    for link in links {
        let mut answer = get(web, link).await?;
        if !answer.status().is_success() || answer.content_length() != Some(link.length) {
            return Err(CliError::Failed(format!(
                "the storage did not return the {} requested bytes of {object} (status {})",
                link.length,
                answer.status()
            )));
        }
        download.with(|file| file.seek(SeekFrom::Start(link.offset)))?;
        while let Some(bytes) = answer.chunk().await.map_err(unreadable)? {
            download.with(|file| file.write_all(&bytes))?;
        }
    }
    download.finish()
}

/// Without the URL, which is as good as a credential.
fn unreadable(error: reqwest::Error) -> CliError {
    let host = error.url().and_then(reqwest::Url::host_str).unwrap_or("storage").to_owned();
    CliError::Failed(format!("{host}: {}; run the command again to resume", error.without_url()))
}
