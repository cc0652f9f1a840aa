//! A tenant's static credentials. The files name them; their tokens stay in local files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::Time;
use assent_ledger::subject::as_written;
use assent_sdk::settings::{self, Settings};
use assent_sdk::v1;
use serde::Deserialize;

use super::error::{ApplyError, Invalid};
use super::names;
use super::plan::{Action, Ledger, Plan, Scope};
use super::principals::Subjects;

/// The ledger publishes each token's hash, so a short token could be guessed offline.
const TOKEN_BYTES_MIN: usize = 32;

/// A declared credential.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Credential {
    name: String,
    role: String,
    subject: Option<String>,
    /// The token's file, needed only to issue the credential.
    token_file: Option<PathBuf>,
    #[serde(default)]
    revoked: bool,
    expires: Option<Expiry>,
}

impl Credential {
    /// Whether the files revoke the credential with this name.
    pub fn revokes(&self, name: &str) -> bool {
        self.revoked && self.name == name
    }
}

/// The time at which a credential expires.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
struct Expiry(Time);

impl TryFrom<String> for Expiry {
    type Error = Invalid;

    fn try_from(text: String) -> Result<Expiry, Invalid> {
        // A duration would mean another time in every run.
        let time = assent_time::parse_time(&text, Time(0)).ok().filter(|time| *time > Time(0));
        time.map(Expiry).ok_or(Invalid::Expiry)
    }
}

pub fn resolve(declared: &mut [Credential], directory: &Path) -> Result<(), Invalid> {
    for credential in declared.iter_mut() {
        names::name("credential", &credential.name)?;
        credential.subject.as_mut().map_or(Ok(()), |subject| names::subject("subject", subject))?;
        credential.role.make_ascii_lowercase();
        let invalid = |cause| Invalid::within(format!("credential {}", credential.name), cause);
        names::role(&credential.role).map_err(invalid)?;
        let path = credential.token_file.as_deref().and_then(Path::to_str).unwrap_or_default();
        // Either would put a secret under an odd name in the repository, outside the ignored directory.
        if path.starts_with('~') || path.contains('\\') {
            return Err(invalid(Invalid::TokenPath));
        }
        credential.token_file = credential.token_file.take().map(|path| directory.join(path));
    }
    names::distinct("credential", declared.iter().map(|credential| credential.name.as_str()))
}

/// Refuses two credentials with one token file.
pub fn check_token_files<'a>(declared: impl Iterator<Item = &'a Credential>) -> Result<(), Invalid> {
    let mut seen = BTreeSet::new();
    let mut paths = declared.filter_map(|credential| credential.token_file.as_deref());
    // The file may not exist yet, so only its directory can be resolved.
    let resolved = |path: &Path| Some(Path::new(".").join(path.parent()?).canonicalize().ok()?.join(path.file_name()?));
    let repeated = paths.find(|path| !seen.insert(resolved(path).unwrap_or_else(|| path.to_path_buf())));
    repeated.map_or(Ok(()), |path| Err(Invalid::SharedTokenFile(path.to_owned())))
}

/// `subjects` is `None` in a disabled tenant, which issues none.
pub async fn plan<'a>(
    plan: &mut Plan<'a>,
    scope: Scope<'a>,
    declared: &'a [Credential],
    subjects: Option<&Subjects>,
) -> Result<(), ApplyError> {
    let (ledger, mut current) = (plan.ledger, BTreeMap::new());
    if scope.exists {
        let listed = ledger.client.all_credentials(scope.list_request(), ledger.deadline);
        // Exchanged credentials belong to their issuer.
        current.extend(
            listed.await?.into_iter().filter(|info| info.issuer.is_empty()).map(|info| (info.name.clone(), info)),
        );
    }
    for credential in declared {
        let resource = scope.resource("credential", &credential.name);
        let subject = credential.subject.as_deref().unwrap_or_default();
        match (current.remove(&credential.name), credential.revoked) {
            (None, false) => match subjects {
                Some(subjects) => plan_issue(plan, scope, credential, subjects),
                None => plan.keep(resource, "not issued while the tenant is disabled"),
            },
            // Not a conflict, so that the same files also apply to a new ledger.
            (None, true) => plan.keep(resource, "no credential has this name, so nothing is revoked"),
            (Some(info), true) if !info.revoked => {
                plan.revoke(resource.item(Action::Remove, "revoke"), revoke(scope, &info.name));
            }
            (Some(_), true) => {}
            (Some(info), false) if info.revoked => plan.keep(resource, "revoked; a replacement needs a new name"),
            (Some(info), false) if info.expired => plan.keep(resource, "expired; a replacement needs a new name"),
            (Some(info), false) if info.role != credential.role || as_written(&info.subject) != subject => {
                let issued = described(&info.role, &info.subject);
                plan.conflict(resource, format!("issued as {issued}, which cannot change; use a new name"));
            }
            (Some(info), false) => plan_expiry(plan, scope, credential, &info),
        }
    }
    for info in current.values().filter(|info| !info.revoked && !info.expired) {
        let resource = scope.resource("credential", &info.name);
        if info.role == names::ADMIN {
            // It may be the caller's own, and a revocation is permanent.
            plan.drift(resource, "not in the files; a tenant-admin is revoked only by `revoked: true`");
        } else {
            plan.unlisted(resource, "revoke", ledger.send(revoke(scope, &info.name)));
        }
    }
    Ok(())
}

fn plan_expiry(plan: &mut Plan<'_>, scope: Scope<'_>, credential: &Credential, info: &v1::CredentialInfo) {
    let Some(Expiry(expires)) = credential.expires else { return };
    let (resource, current) = (scope.resource("credential", &info.name), info.expires.parse::<Time>().ok());
    match current {
        Some(current) if current == expires => {}
        Some(current) if current < expires => {
            plan.drift(resource, format!("expires at {current}, which cannot be postponed; use a new name"));
        }
        // The ledger accepts only a future expiry.
        _ if expires <= assent_time::now() => {
            plan.revoke(
                resource.item(Action::Remove, "revoke, because its expiry has passed"),
                revoke(scope, &info.name),
            );
        }
        _ => {
            let before = current.map_or_else(|| "never".to_owned(), |current| current.to_string());
            let item = resource.item(Action::Update, format!("expires {before} -> {expires}"));
            let (tenant, name, expires) = (scope.tenant.to_owned(), info.name.clone(), expires.to_string());
            plan.request(item, v1::ExpireCredentialRequest { tenant, name, expires, ..Default::default() });
        }
    }
}

fn plan_issue<'a>(plan: &mut Plan<'a>, scope: Scope<'a>, credential: &'a Credential, subjects: &Subjects) {
    let resource = scope.resource("credential", &credential.name);
    let subject = credential.subject.as_deref().unwrap_or_default();
    // Not conflicts, so that the same files also apply to a new ledger.
    if subjects.disabled.contains(subject) {
        return plan.keep(resource, format!("not issued while {subject} is disabled"));
    }
    if credential.expires.is_some_and(|Expiry(expires)| expires <= assent_time::now()) {
        return plan.keep(resource, "not issued, because its expiry has passed");
    }
    let Some(path) = &credential.token_file else {
        return plan.conflict(resource, "not issued yet; set token_file, or run `assent credential issue`");
    };
    if credential.role == "agent" && !subject.is_empty() && !subjects.registered.contains(subject) {
        return plan.conflict(resource, format!("{subject} is not an enabled principal"));
    }
    let source = match path.exists().then(|| token_hash(path)) {
        Some(Err(cause)) => return plan.conflict(resource, cause.to_string()),
        Some(Ok(_)) => "existing",
        None => "new",
    };
    let until = credential.expires.map(|Expiry(expires)| format!(" until {expires}")).unwrap_or_default();
    let detail = format!("{}{until}, {source} token in {}", described(&credential.role, subject), path.display());
    plan.change(resource.item(Action::Create, detail), issue(plan.ledger, scope.tenant, credential, path));
}

fn described(role: &str, subject: &str) -> String {
    if subject.is_empty() { format!("tenant-wide {role}") } else { format!("{role} {subject}") }
}

fn revoke(scope: Scope<'_>, name: &str) -> v1::RevokeCredentialRequest {
    v1::RevokeCredentialRequest { tenant: scope.tenant.to_owned(), name: name.to_owned(), ..Default::default() }
}

/// The hash of the token that a client would send from this file.
fn token_hash(path: &Path) -> Result<Hash, ApplyError> {
    let settings = Settings { token_file: Some(path.to_owned()), ..Settings::default() };
    let token = settings.token().map_err(ApplyError::ReadToken)?.unwrap_or_default();
    if token.len() < TOKEN_BYTES_MIN || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(ApplyError::WeakToken(path.to_owned(), TOKEN_BYTES_MIN));
    }
    Ok(sha256(&[token.as_bytes()]))
}

/// The token is written before its hash is registered, so the next run after an interruption registers the same token.
async fn issue(ledger: Ledger<'_>, tenant: &str, credential: &Credential, path: &Path) -> Result<u64, ApplyError> {
    if !path.exists() {
        let directory = path.parent().unwrap_or(Path::new("."));
        let created = fs::DirBuilder::new().recursive(true).mode(0o700).create(directory);
        created.map_err(|error| ApplyError::CreateToken(directory.to_owned(), error))?;
        settings::create_secret(path).map_err(|error| ApplyError::CreateToken(path.to_owned(), error))?;
    }
    let request = v1::RegisterCredentialRequest {
        tenant: tenant.to_owned(),
        name: credential.name.clone(),
        token_hash: token_hash(path)?.as_bytes().to_vec().into(),
        role: credential.role.clone(),
        subject: credential.subject.clone().unwrap_or_default(),
        ..Default::default()
    };
    let Some(Expiry(expires)) = credential.expires else { return ledger.send(request).await };
    let v1::RegisterCredentialRequest { request_id, tenant, name, token_hash, role, subject } = request;
    let expires = expires.to_string();
    ledger
        .send(v1::RegisterExpiringCredentialRequest { request_id, tenant, name, token_hash, role, subject, expires })
        .await
}
