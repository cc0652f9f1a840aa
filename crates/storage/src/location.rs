//! Where storage is, as a URL says it. A URL holds no credentials: it stands in configurations, and operators are shown it.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::str::FromStr;

use url::Url;

/// Longest name of a bucket with its prefix, in bytes: what an entry takes.
const NAME_BYTES_MAX: usize = 256;

/// Where storage is.
#[derive(Debug, Clone, PartialEq, Eq, serde::Deserialize)]
#[serde(try_from = "String")]
pub enum Location {
    /// `file:///path`
    Folder(PathBuf),
    /// `s3://bucket/prefix`, `az://container/prefix`, `gs://bucket/prefix`
    Bucket(Bucket),
}

/// Whose protocol a bucket speaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Service {
    /// Amazon S3 and its like.
    S3,
    /// Azure Blob Storage.
    Azure,
    /// Google Cloud Storage.
    Google,
}

/// A place in object storage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bucket {
    /// Its protocol.
    pub service: Service,
    /// The whole URL.
    pub url: String,
    pub(crate) name: String,
    pub(crate) prefix: String,
    options: BTreeMap<String, String>,
}

impl Bucket {
    pub(crate) fn option(&self, name: &str) -> Option<String> {
        self.options.get(name).cloned()
    }
}

impl Location {
    /// The bucket, unless it is a folder.
    pub fn bucket(&self) -> Option<&Bucket> {
        if let Location::Bucket(bucket) = self { Some(bucket) } else { None }
    }

    /// Whether both are in the same bucket, as far as their URLs show.
    pub fn shares_bucket_with(&self, other: &Location) -> bool {
        let identity = |it: &Bucket| {
            let server = it.option("endpoint").and_then(|text| endpoint(&text).ok());
            (it.service, it.name.clone(), it.option("account"), server)
        };
        self.bucket().zip(other.bucket()).is_some_and(|(a, b)| identity(a) == identity(b))
    }

    /// How entries name it. A leaf lives for ever, and tells neither a machine's layout nor a network's.
    pub fn name(&self) -> String {
        match self {
            Location::Folder(path) => {
                let name = path.file_name().unwrap_or_default().to_string_lossy();
                format!("file:{}", name.chars().filter(char::is_ascii_graphic).collect::<String>())
            }
            Location::Bucket(bucket) => {
                bucket.url.split('?').next().unwrap_or_default().trim_end_matches('/').to_owned()
            }
        }
    }
}

impl FromStr for Location {
    type Err = String;

    fn from_str(text: &str) -> Result<Location, String> {
        let expected =
            || "expected s3://BUCKET/PREFIX, az://CONTAINER/PREFIX, gs://BUCKET/PREFIX or file:///PATH".to_owned();
        let url = Url::parse(text).ok().filter(|url| url.fragment().is_none()).ok_or_else(expected)?;
        let (service, known): (_, &[&str]) = match url.scheme() {
            "file" => return url.to_file_path().map(Location::Folder).map_err(|()| expected()),
            "s3" => (Service::S3, &["region", "endpoint", "profile"]),
            "az" => (Service::Azure, &["account", "endpoint"]),
            "gs" => (Service::Google, &["endpoint"]),
            _ => return Err(expected()),
        };
        if !is_anonymous(&url) || url.port().is_some() {
            return Err(
                "only the bucket's name follows //; credentials come from the environment, a server from ?endpoint="
                    .to_owned(),
            );
        }
        let (name, prefix) = (url.host_str().ok_or_else(expected)?, url.path().trim_matches('/'));
        if !crate::is_plain(name) || !(prefix.is_empty() || crate::is_plain(prefix)) {
            return Err("bucket and prefix consist of letters, digits and . _ - /".to_owned());
        }
        let options: BTreeMap<String, String> = url.query_pairs().into_owned().collect();
        for (option, value) in &options {
            match option.as_str() {
                other if !known.contains(&other) => {
                    return Err(format!("unknown option {other:?}; valid options are {}", known.join(", ")));
                }
                "endpoint" => drop(endpoint(value)?),
                "region" | "account" if !crate::is_plain(value) => {
                    return Err(format!("{value:?} is not a valid {option}"));
                }
                _ => {}
            }
        }
        let (name, prefix) = (name.to_owned(), prefix.to_owned());
        let location = Location::Bucket(Bucket { service, url: url.into(), name, prefix, options });
        if location.name().len() > NAME_BYTES_MAX {
            return Err(format!("bucket and prefix have at most {NAME_BYTES_MAX} characters"));
        }
        Ok(location)
    }
}

impl TryFrom<String> for Location {
    type Error = String;

    fn try_from(text: String) -> Result<Location, String> {
        text.parse()
    }
}

fn is_anonymous(url: &Url) -> bool {
    url.username().is_empty() && url.password().is_none()
}

/// A server's address, without a slash at its end.
pub(crate) fn endpoint(text: &str) -> Result<String, String> {
    let fits = |url: &Url| matches!(url.scheme(), "http" | "https") && is_anonymous(url) && url.query().is_none();
    let url = Url::parse(text).ok().filter(fits).ok_or("an endpoint is https://HOST:PORT or http://HOST:PORT")?;
    Ok(url.as_str().trim_end_matches('/').to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_tells_no_server_and_no_path() {
        let name = |text: &str| text.parse::<Location>().unwrap().name();
        assert_eq!(name(" S3://books/a/b/?endpoint=http://127.0.0.1:9000&region=eu-1\n"), "s3://books/a/b");
        assert_eq!(name("az://books?account=acme"), "az://books");
        assert_eq!(name("file:///mnt/my%20disk/worm"), "file:worm");
    }

    #[test]
    fn what_is_wrong_is_named_and_no_secret_is_repeated() {
        for (text, cause) in [
            ("books/a", "expected s3://"),
            ("file://relative/path", "file:///PATH"),
            ("s3://key:hunter2@books", "credentials"),
            ("s3://minio:9000/books", "?endpoint="),
            ("s3://books?secret_access_key=hunter2", "unknown option"),
            ("s3://books?endpoint=minio:9000", "https://HOST"),
            ("s3://books?endpoint=https://key:hunter2@minio", "https://HOST"),
            ("gs://books/a b", "letters"),
            (&format!("s3://books/{}", "a".repeat(256)), "at most 256"),
        ] {
            let error = text.parse::<Location>().unwrap_err();
            assert!(error.contains(cause) && !error.contains("hunter2"), "{text}: {error}");
        }
    }
}
