//! Getting a person into the console: its printed address, the one-time link and the browser.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::time::Duration;

use assent_login::open_browser;
use assent_platform::files::{AtomicFile, PRIVATE};
use assent_sdk::settings::Settings;
use tokio::task::JoinHandle;

use crate::app::App;
use crate::config::Config;
use crate::error::StartError;
use crate::limits::LINK_LIFETIME;
use crate::session::Token;

const LOCK_FILE: &str = "console.lock";
/// Holds an unused link, so that a second start can hand it out.
const LINK_FILE: &str = "sign-in-link";
/// How often a second start looks for the link of a console that is still starting.
const LINK_ATTEMPTS: u32 = 50;

/// The result of claiming the data directory.
pub enum Claim {
    /// This process serves, for as long as it holds the lock. There is none without a data directory.
    Own(Option<File>),
    /// Another console uses the directory, and its link was handed out.
    AlreadyRunning,
}

/// Locks the data directory, or hands out the link of the console that has locked it.
pub async fn claim(config: &Config) -> Result<Claim, StartError> {
    let Some(directory) = &config.data_dir else { return Ok(Claim::Own(None)) };
    let wrap = |error| StartError::at(directory, error);
    DirBuilder::new().recursive(true).mode(0o700).create(directory).map_err(wrap)?;
    let lock =
        File::options().create(true).truncate(false).write(true).open(directory.join(LOCK_FILE)).map_err(wrap)?;
    for _ in 0..if config.sign_in.is_empty() { 1 } else { LINK_ATTEMPTS } {
        match lock.try_lock() {
            Ok(()) => {
                // A console that was killed has left its link.
                let _ = fs::remove_file(directory.join(LINK_FILE));
                return Ok(Claim::Own(Some(lock)));
            }
            Err(TryLockError::Error(error)) => return Err(wrap(error)),
            Err(TryLockError::WouldBlock) => {}
        }
        if let Some(link) = fs::read_to_string(directory.join(LINK_FILE)).ok().filter(|_| !config.sign_in.is_empty()) {
            present(config, link.split("/sign-in#").next().unwrap_or_default(), Some(&link));
            eprintln!("The console is already running.");
            return Ok(Claim::AlreadyRunning);
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Err(StartError::at(directory, "another console uses this directory; stop it, or give another --data-dir"))
}

/// Prints the address and the link. The task keeps an unused link in the data directory until shutdown.
pub fn announce(app: &App) -> Result<JoinHandle<()>, StartError> {
    let tokens = app.config().sign_in.iter().map(|file| read_token(file)).collect::<Result<Vec<_>, _>>()?;
    let link = (!tokens.is_empty()).then(|| new_link(app, &tokens)).transpose()?;
    present(app.config(), app.public_url(), link.as_deref());
    let app = app.clone();
    Ok(tokio::spawn(async move {
        let Some(file) = app.config().data_dir.as_ref().filter(|_| link.is_some()).map(|dir| dir.join(LINK_FILE))
        else {
            return;
        };
        if let Some(Err(error)) = app.stopping().run_until_cancelled(keep_link(&app, &tokens, &file)).await {
            tracing::warn!(%error, "a second start cannot hand out a link");
        }
        let _ = fs::remove_file(file);
    }))
}

/// The token in a file.
pub fn read_token(file: &Path) -> Result<Token, StartError> {
    let token = Settings { token_file: Some(file.to_owned()), ..Settings::default() }.token()?;
    token.and_then(|text| Token::parse(&text)).ok_or_else(|| StartError::at(file, "contains no token"))
}

/// The code is in the fragment, which browsers send to no server: a link preview or a proxy's log cannot spend it.
fn new_link(app: &App, tokens: &[Token]) -> Result<String, StartError> {
    let code = app.sessions().links.issue(tokens.to_vec()).map_err(|error| StartError(error.to_string()))?;
    Ok(format!("{}/sign-in#{code}", app.public_url()))
}

async fn keep_link(app: &App, tokens: &[Token], file: &Path) -> Result<(), StartError> {
    loop {
        let link = new_link(app, tokens)?;
        write_link(file, &link).map_err(|error| StartError::at(file, error))?;
        let _ = tokio::time::timeout(LINK_LIFETIME / 2, app.sessions().links.spent()).await;
    }
}

/// The temporary name is fixed, so that crashes do not accumulate files.
fn write_link(path: &Path, link: &str) -> io::Result<()> {
    let mut file = AtomicFile::with_temporary(path, path.with_extension("new"), PRIVATE)?;
    file.write_all(link.as_bytes())?;
    file.commit_unsynced()
}

fn present(config: &Config, url: &str, link: Option<&str>) {
    let sign_in = link.map(|link| format!("Sign in: {link}\n")).unwrap_or_default();
    // A closed standard output must not end the server.
    let _ = write!(io::stdout(), "Console: {url}\n{sign_in}");
    if config.open {
        open_browser(link.unwrap_or(url));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_link_replaces_the_one_that_a_crash_left_unfinished() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(LINK_FILE);
        fs::write(path.with_extension("new"), "an older link").unwrap();
        write_link(&path, "link").unwrap();
        assert_eq!(fs::read_to_string(path).unwrap(), "link");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }
}
