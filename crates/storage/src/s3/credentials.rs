//! Profiles in `~/.aws`, the one link of the usual chain that `object_store` lacks: keys in the environment, web identity, a profile, the
//! container's role, the machine's.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use assent_ledger::saved;
use object_store::CredentialProvider;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key, AwsCredential};

use crate::{Bucket, Result, StorageError, blocking};

type Settings = BTreeMap<String, String>;

/// Read for each request, so that whoever renews its keys need not restart anything.
#[derive(Debug, Clone)]
struct Profile {
    name: String,
    /// The later one wins.
    files: Vec<PathBuf>,
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

fn in_environment() -> bool {
    variable("AWS_ACCESS_KEY_ID").or_else(|| variable("AWS_WEB_IDENTITY_TOKEN_FILE")).is_some()
}

/// Whether this process was given credentials for S3, other than the role of its machine.
pub fn has_credentials() -> bool {
    in_environment() || Profile::new(variable("AWS_PROFILE")).credential().is_ok()
}

/// Adds what a profile says. One that the URL names comes before the environment.
pub fn with_profile(mut builder: AmazonS3Builder, bucket: &Bucket) -> Result<AmazonS3Builder> {
    // A Kubernetes secret often ends in a line break, on which the signer would panic.
    for key in [Key::AccessKeyId, Key::SecretAccessKey, Key::Token, Key::Region] {
        if let Some(value) = builder.get_config_value(&key) {
            builder = builder.with_config(key, header_text(key.as_ref(), &value)?);
        }
    }
    if bucket.option("profile").is_none() && in_environment() {
        return Ok(builder);
    }
    let named = bucket.option("profile").or_else(|| variable("AWS_PROFILE"));
    let profile = Profile::new(named.clone());
    let settings = profile.read()?;
    for (key, name) in [(Key::Region, "region"), (Key::Endpoint, "endpoint_url")] {
        if let (None, Some(value)) = (builder.get_config_value(&key), settings.get(name)) {
            builder = builder.with_config(key, header_text(name, value)?);
        }
    }
    let in_container =
        variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI").or_else(|| variable("AWS_CONTAINER_CREDENTIALS_FULL_URI"));
    let no_machine = variable("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true"));
    // A file that was named may come later, from a sidecar.
    let is_meant = named.or_else(|| variable("AWS_SHARED_CREDENTIALS_FILE")).is_some();
    if is_meant || settings.contains_key("aws_access_key_id") || (no_machine && in_container.is_none()) {
        builder = builder.with_credentials(Arc::new(profile));
    }
    Ok(builder)
}

fn header_text(name: &str, value: &str) -> Result<String> {
    match value.trim() {
        value if value.contains(char::is_control) => {
            Err(StorageError::Failed(format!("{name} has a control character")))
        }
        value => Ok(value.to_owned()),
    }
}

impl Profile {
    fn new(name: Option<String>) -> Profile {
        let file = |(set, usual)| variable(set).map(PathBuf::from).or_else(|| Some(std::env::home_dir()?.join(usual)));
        let files = [("AWS_CONFIG_FILE", ".aws/config"), ("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials")];
        Profile {
            name: name.unwrap_or_else(|| "default".to_owned()),
            files: files.into_iter().filter_map(file).collect(),
        }
    }

    fn read(&self) -> Result<Settings> {
        let mut settings = Settings::new();
        for file in self.files.iter().filter(|file| file.is_file()) {
            let bytes = std::fs::read(file).map_err(|e| StorageError::Failed(format!("{}: {e}", file.display())))?;
            // Keys are ASCII, whatever the comments are.
            let text = saved::text(&bytes).unwrap_or_else(|| String::from_utf8_lossy(&bytes).into_owned());
            settings.extend(section(&text, &self.name));
        }
        Ok(settings)
    }

    fn credential(&self) -> Result<AwsCredential> {
        let settings = self.read()?;
        let get = |name| settings.get(name).map(|value| header_text(name, value)).transpose();
        let (Some(key_id), Some(secret_key)) = (get("aws_access_key_id")?, get("aws_secret_access_key")?) else {
            return Err(StorageError::Failed(format!(
                "no credentials: the profile {:?} has no aws_access_key_id and aws_secret_access_key; for one with a role or single sign-on, \
                 use what `aws configure export-credentials --format env` prints",
                self.name
            )));
        };
        Ok(AwsCredential { key_id, secret_key, token: get("aws_session_token")? })
    }
}

#[async_trait::async_trait]
impl CredentialProvider for Profile {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        let profile = self.clone();
        let found = blocking(move || profile.credential()).await;
        found.map(Arc::new).map_err(|error| object_store::Error::Generic { store: "S3", source: Box::new(error) })
    }
}

/// What stands under `[name]` or `[profile name]`.
fn section(text: &str, name: &str) -> Settings {
    let (mut settings, mut inside) = (Settings::new(), false);
    for line in text.split(['\n', '\r']).map(str::trim).filter(|line| !line.starts_with(['#', ';'])) {
        if let Some((title, _)) = line.strip_prefix('[').and_then(|line| line.split_once(']')) {
            inside = title.trim().trim_start_matches("profile ").trim() == name;
        } else if let Some((key, value)) = line.split_once(['=', ':']).filter(|_| inside) {
            // No value that is read here has a space: a comment may follow it.
            let value = value.split_whitespace().next().map(|value| value.trim_matches(['"', '\'']).to_owned());
            settings.extend(value.map(|value| (key.trim().to_ascii_lowercase(), value)));
        }
    }
    settings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_is_read_anew_each_time_however_it_was_saved() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let profile = Profile { name: "audit".to_owned(), files: vec![file.path().to_owned()] };
        assert!(profile.credential().unwrap_err().to_string().contains("no credentials"));
        let typed = "\u{feff}[ profile audit ] # ours\r\n\r\nAWS_ACCESS_KEY_ID = \"id\"\r\naws_secret_access_key=s/+= ; old\r\n\
                     #aws_session_token=x\r\n[default]\r\naws_access_key_id=other";
        let latin = b"# f\xfcr\n[audit]\naws_access_key_id=id\naws_secret_access_key=s/+=\naws_session_token=\n";
        for bytes in [typed.into(), typed.encode_utf16().flat_map(u16::to_le_bytes).collect(), latin.to_vec()] {
            std::fs::write(&file, bytes).unwrap();
            let found = profile.credential().unwrap();
            assert_eq!((found.key_id.as_str(), found.secret_key.as_str(), found.token), ("id", "s/+=", None));
        }
    }
}
