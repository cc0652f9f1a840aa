//! Profiles in `~/.aws`, the one link of the usual chain that `object_store` lacks: keys in the environment, web identity, a profile, the
//! container's role, the machine's.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use assent_ledger::saved;
use assent_platform::http::warn_once;
use object_store::CredentialProvider;
use object_store::aws::AwsCredential;

use crate::{Result, StorageError, blocking};

/// The values of a section. A nested one has the key `PARENT.NAME`.
pub type Section = BTreeMap<String, String>;

/// Read for each request, so that whoever renews its keys need not restart anything.
#[derive(Debug, Clone)]
pub struct Profile {
    pub name: String,
    /// The later one wins.
    pub files: Vec<PathBuf>,
}

pub fn header_text(name: &str, value: &str) -> Result<String> {
    match value.trim() {
        value if value.contains(char::is_control) => {
            Err(StorageError::Failed(format!("{name} has a control character")))
        }
        value => Ok(value.to_owned()),
    }
}

impl Profile {
    /// The profile's values, with those of the `services` section that it names.
    pub fn read(&self) -> Result<Section> {
        let mut settings = Section::new();
        for file in self.files.iter().filter(|file| file.is_file()) {
            let bytes = std::fs::read(file).map_err(|e| StorageError::Failed(format!("{}: {e}", file.display())))?;
            // Keys are ASCII, whatever the comments are.
            let text = saved::text(&bytes).unwrap_or_else(|| String::from_utf8_lossy(&bytes).into_owned());
            settings.extend(section(&text, &self.name));
            if let Some(services) = settings.get("services") {
                settings.extend(section(&text, &format!("services {services}")));
            }
        }
        Ok(settings)
    }

    pub fn credential(&self) -> Result<AwsCredential> {
        let settings = self.read()?;
        let get = |name| settings.get(name).map(|value| header_text(name, value)).transpose();
        let (Some(key_id), Some(secret_key)) = (get("aws_access_key_id")?, get("aws_secret_access_key")?) else {
            return Err(StorageError::Failed(format!(
                "no credentials: the profile {:?} has no aws_access_key_id and aws_secret_access_key; for one with a role, \
                 a credential process or single sign-on, use what `aws configure export-credentials --format env` prints",
                self.name
            )));
        };
        if settings.contains_key("role_arn") {
            warn_once(&format!(
                "role_arn in the AWS profile {:?} is ignored; the profile's own keys are used",
                self.name
            ));
        }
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
fn section(text: &str, name: &str) -> Section {
    let (mut settings, mut inside, mut parent) = (Section::new(), false, None);
    for raw in text.split(['\n', '\r']).filter(|line| !line.trim().starts_with(['#', ';'])) {
        let (line, indent) = (raw.trim(), raw.len() - raw.trim_start().len());
        if let Some((title, _)) = line.strip_prefix('[').and_then(|line| line.split_once(']')) {
            (inside, parent) = (title.trim().trim_start_matches("profile ").trim() == name, None);
        } else if let Some((key, value)) = line.split_once(['=', ':']).filter(|_| inside) {
            let key = key.trim().to_ascii_lowercase();
            let uncommented =
                [" #", " ;", "\t"].iter().fold(value.trim(), |text, mark| text.split(mark).next().unwrap_or(text));
            let value = uncommented.trim().trim_matches(['"', '\'']).to_owned();
            parent = parent.filter(|(_, parent_indent)| indent > *parent_indent);
            match &parent {
                None if value.is_empty() => parent = Some((key, indent)),
                None => drop(settings.insert(key, value)),
                Some((parent, _)) => drop(settings.insert(format!("{parent}.{key}"), value)),
            }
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
        std::fs::write(&file, "[audit]\naws_access_key_id=id\naws_secret_access_key=s\nrole_arn=other").unwrap();
        assert_eq!(profile.credential().unwrap().key_id, "id");
    }
}
