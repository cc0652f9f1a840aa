//! Listing the first version of each name, whatever was laid over it.

use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use http::Method;
use serde::Deserialize;

use super::S3;
use crate::{Result, StorageError, StoredObject, join, time_of};

/// An answer of ListObjectVersions: names ascend, and the versions of a name come newest first.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Page {
    is_truncated: bool,
    next_key_marker: Option<String>,
    next_version_id_marker: Option<String>,
    #[serde(default)]
    pub version: Vec<Version>,
    #[serde(default)]
    pub delete_marker: Vec<Version>,
}

impl Page {
    /// The key and version after which the next page begins, if this page began after `previous` and is not the last.
    pub fn continuation(&self, previous: &(String, String)) -> Result<Option<(String, String)>> {
        let [key, version] =
            [&self.next_key_marker, &self.next_version_id_marker].map(|it| it.clone().unwrap_or_default());
        match self.is_truncated.then_some((key, version)) {
            Some(next) if next.0.is_empty() || next == *previous => {
                Err(StorageError::Failed("a truncated listing has no continuation marker".to_owned()))
            }
            next => Ok(next),
        }
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Version {
    pub key: String,
    pub version_id: String,
    pub is_latest: bool,
    /// A delete marker has none.
    size: Option<u64>,
    last_modified: String,
}

/// Where a listing stands.
#[derive(Default)]
struct Cursor {
    /// Key and version after which the next page begins.
    marker: (String, String),
    /// The last name so far: the next page may have older versions of it.
    open: Option<StoredObject>,
}

/// A bucket without versioning calls every version `null`.
pub fn id(text: &str) -> Option<String> {
    (!matches!(text, "" | "null")).then(|| text.to_owned())
}

impl S3 {
    /// The objects whose paths begin with `start`, after `start` + `from`.
    pub(crate) fn list(&self, start: String, from: &str) -> BoxStream<'_, Result<StoredObject>> {
        let start = join(&self.prefix, &start);
        let key = if from.is_empty() { String::new() } else { format!("{start}{from}") };
        let pages = stream::try_unfold(Some(Cursor { marker: (key, String::new()), open: None }), move |cursor| {
            let start = start.clone();
            async move {
                let Some(cursor) = cursor else { return Ok(None) };
                let page = self.page(&start, &cursor.marker).await?;
                cursor.read(page, &join(&self.prefix, "")).map(Some)
            }
        });
        pages.map_ok(|objects| stream::iter(objects.into_iter().map(Ok))).try_flatten().boxed()
    }

    pub(crate) async fn find(&self, path: &str) -> Result<Option<StoredObject>> {
        Ok(self.list(path.to_owned(), "").try_next().await?.filter(|first| first.path == path))
    }

    /// The page after a key and version.
    pub(super) async fn page(&self, start: &str, marker: &(String, String)) -> Result<Page> {
        let (key, version) = marker;
        let mut query = vec![("prefix", start), ("key-marker", key), ("version-id-marker", version)];
        query.retain(|(_, value)| !value.is_empty());
        query.push(("versions", ""));
        self.send(Method::GET, "", &query, Vec::new(), Bytes::new()).await?.xml()
    }
}

impl Cursor {
    /// The names that end on this page, and where to go on.
    fn read(self, page: Page, root: &str) -> Result<(Vec<StoredObject>, Option<Cursor>)> {
        let marker = page.continuation(&self.marker)?;
        let mut objects: Vec<StoredObject> = self.open.into_iter().collect();
        for version in page.version {
            let Some(path) = version.key.strip_prefix(root) else { continue };
            objects.pop_if(|newer| newer.path == path);
            objects.push(StoredObject {
                path: path.to_owned(),
                version: id(&version.version_id),
                length: version.size.ok_or_else(|| StorageError::Failed("a listed version has no size".to_owned()))?,
                written: chrono::DateTime::parse_from_rfc3339(&version.last_modified).map(time_of).unwrap_or_default(),
                covered: !version.is_latest,
            });
        }
        let Some(marker) = marker else { return Ok((objects, None)) };
        let open = objects.pop();
        Ok((objects, Some(Cursor { marker, open })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(versions: &[(&str, &str, bool)], next: Option<&str>) -> Page {
        let version = |(key, id, latest): &(&str, &str, bool)| {
            format!(
                "<Version><Key>p/{key}</Key><VersionId>{id}</VersionId><IsLatest>{latest}</IsLatest><Size>1</Size>\
                 <LastModified>2026-01-02T03:04:05.000Z</LastModified></Version><DeleteMarker><Key>p/{key}</Key>\
                 <VersionId>m</VersionId><IsLatest>false</IsLatest><LastModified>2026-01-02T03:04:05.000Z</LastModified></DeleteMarker>"
            )
        };
        let (versions, more) = (versions.iter().map(version).collect::<String>(), next.is_some());
        let next = next.unwrap_or_default();
        let xml = format!("<R><IsTruncated>{more}</IsTruncated><NextKeyMarker>{next}</NextKeyMarker>{versions}</R>");
        quick_xml::de::from_str(&xml).unwrap()
    }

    #[test]
    fn the_first_version_is_found_across_pages_and_empty_ones() {
        let (mut found, mut cursor) = (Vec::new(), Some(Cursor::default()));
        for page in [
            page(&[("a", "1", true), ("b", "3", true), ("b", "2", false)], Some("x")),
            page(&[], Some("y")),
            page(&[("b", "1", false), ("c", "null", true)], None),
        ] {
            let (objects, next) = cursor.unwrap().read(page, "p/").unwrap();
            found.extend(objects);
            cursor = next;
        }
        let found: Vec<_> = found.iter().map(|o| (o.path.as_str(), o.version.as_deref(), o.covered)).collect();
        assert_eq!(found, [("a", Some("1"), false), ("b", Some("1"), true), ("c", None, false)]);
        assert!(cursor.is_none() && Cursor::default().read(page(&[], Some("")), "p/").is_err());
    }
}
