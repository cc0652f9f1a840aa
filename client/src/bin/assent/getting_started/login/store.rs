//! The stored sign-in of one configuration, and its renewal.

use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use assent_ledger::hash::sha256;
use assent_login::{Login, Registration};
use assent_platform::files::{AtomicFile, PRIVATE};
use assent_sdk::settings::{Settings, read_secret};
use assent_sdk::{Client, ClientError};
use serde::{Deserialize, Serialize};
use serde_json::json;
use zeroize::Zeroizing;

use crate::files;
use crate::terminal::output::{CliError, warn};

const PROFILE: &str = "login.json";
const TOKEN: &str = "token";

/// Whether this process has used a stored sign-in.
static WAS_USED: AtomicBool = AtomicBool::new(false);

/// Adds the remedy to the ledger's refusal of a stored sign-in, as after a revocation or a change of its issuer.
pub fn with_remedy(mut error: CliError) -> CliError {
    if let CliError::Client(ClientError::Refused { code, message }) = &mut error
        && code == "UNAUTHENTICATED"
        && WAS_USED.load(Ordering::Relaxed)
    {
        *message = format!("{}; run `assent login`", message.split(';').next().unwrap_or_default());
    }
    error
}

/// The options of the last `assent login`, and its result until `assent logout`.
#[derive(Default, Serialize, Deserialize)]
pub struct Profile {
    pub registration: Registration,
    pub tenant: String,
    pub redirect_url: Option<String>,
    pub login: Option<Login>,
}

/// The private directory of a profile.
pub struct Store(PathBuf);

impl Store {
    /// The store of a configuration file, or of the endpoints without one. It also depends on the ledger and its CA, so that a changed
    /// configuration does not send the token to another ledger.
    pub fn of(config: Option<&Path>, settings: &Settings) -> Option<Store> {
        let place = match config {
            Some(file) => file.canonicalize().ok()?.display().to_string(),
            None => settings.endpoints.join(" "),
        };
        let ca = settings.ca.as_ref().filter(|ca| ca.is_file()).and_then(|ca| fs::read(ca).ok()).unwrap_or_default();
        let id = sha256(&[json!([place, settings.origin]).to_string().as_bytes(), &ca]).to_string();
        Some(Store(files::data_folder()?.join("logins").join(format!("{id:.32}"))))
    }

    pub fn is_signed_in(&self) -> bool {
        self.0.join(TOKEN).exists()
    }

    /// Makes settings use the stored credential.
    pub fn apply(&self, settings: &mut Settings) {
        settings.token_file = Some(self.0.join(TOKEN));
        // Not read while there is a token file, but it makes the client certificate optional.
        settings.identity_token_file.clone_from(&settings.token_file);
    }

    /// A client for exchanging an ID token.
    pub fn ledger(&self, mut settings: Settings, tenant: &str) -> Result<Client, CliError> {
        self.apply(&mut settings);
        Ok(Settings { token_file: None, tenant: Some(tenant.to_owned()), ..settings }.client()?)
    }

    fn failed(&self, error: &io::Error) -> CliError {
        CliError::Failed(format!("cannot write the sign-in in {}: {error}", self.0.display()))
    }

    /// Excludes other commands: a provider ends the sign-in if a rotated refresh token is used twice.
    pub fn lock(&self) -> Result<File, CliError> {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(&self.0);
        let file = created.and_then(|()| File::create(self.0.join("lock"))).map_err(|error| self.failed(&error))?;
        file.lock().map(|()| file).map_err(|error| self.failed(&error))
    }

    pub fn read(&self) -> Result<Profile, CliError> {
        let file = self.0.join(PROFILE);
        serde_json::from_slice(&read_secret(&file)?).map_err(|_| {
            CliError::Failed(format!("{} is damaged; run `assent login` with all options", file.display()))
        })
    }

    pub fn write(&self, profile: &Profile) -> Result<(), CliError> {
        let bytes = Zeroizing::new(serde_json::to_vec(profile).map_err(|error| self.failed(&error.into()))?);
        self.replace(PROFILE, &bytes)?;
        match &profile.login {
            Some(login) => self.replace(TOKEN, login.credential.token.expose().as_bytes()),
            None => self.remove(TOKEN),
        }
    }

    fn remove(&self, name: &str) -> Result<(), CliError> {
        match fs::remove_file(self.0.join(name)) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(self.failed(&error)),
            _ => Ok(()),
        }
    }

    /// The temporary name is fixed, so that no refresh token that a crash has left outlasts the next write.
    fn replace(&self, name: &str, bytes: &[u8]) -> Result<(), CliError> {
        let file = AtomicFile::with_temporary(&self.0.join(name), self.0.join("new"), PRIVATE);
        file.and_then(|mut file| file.write_all(bytes).and_then(|()| file.commit()))
            .map_err(|error| self.failed(&error))
    }

    /// Renews the credential if that is due. An expired sign-in is an error, and never falls back to the configured token.
    pub async fn renew(&self, settings: &Settings) -> Result<(), CliError> {
        WAS_USED.store(true, Ordering::Relaxed);
        let _lock = self.lock()?;
        let (mut profile, mut cause) = (self.read()?, String::new());
        if let Some(login) = profile.login.as_mut().filter(|login| login.is_due()) {
            let ledger = self.ledger(settings.clone(), &profile.tenant)?;
            if let Err(error) = login.renew(&profile.registration, &ledger).await {
                cause = format!(" and could not be renewed ({error})");
            }
            self.write(&profile)?;
        }
        let login =
            profile.login.ok_or_else(|| CliError::Failed("you have signed out; run `assent login`".to_owned()))?;
        let expires = &login.credential.expires;
        if login.is_expired() {
            return Err(CliError::Failed(format!("your sign-in expired at {expires:.19}Z{cause}; run `assent login`")));
        }
        if !cause.is_empty() {
            warn(&format!("warning: your sign-in expires at {expires:.19}Z{cause}"));
        }
        Ok(())
    }
}
