//! Signing with a key file, and submitting a change to a tenant's signers.

use std::path::Path;

use assent_ledger::hash::Hash;
use assent_ledger::keys::SecretKey;
use assent_ledger::signing::{ApproverKey, Authority, Change, Signature};
use assent_sdk::Client;
use assent_sdk::signing::SignerList;

use crate::connection::context::Context;
use crate::connection::tenant_scope;
use crate::files;
use crate::terminal::output::CliError;
use crate::terminal::response::recorded;

/// An enrolled key's secret.
pub struct SigningKey {
    secret: SecretKey,
    fingerprint: Hash,
    pub subject: String,
}

impl SigningKey {
    pub fn open(path: &Path, signers: &SignerList) -> Result<SigningKey, CliError> {
        let secret = files::read_signing_key(path)?;
        let (public, file, tenant) = (secret.public(), path.display(), &signers.response.tenant);
        match signers.keys.iter().find(|listed| listed.key == ApproverKey::ed25519(&listed.key.subject, &public)) {
            Some(listed) if listed.info.enrolled => {
                Ok(SigningKey { secret, fingerprint: listed.fingerprint, subject: listed.key.subject.clone() })
            }
            Some(_) => Err(CliError::Failed(format!("the key in {file} is requested, but not confirmed yet"))),
            None => Err(CliError::Failed(format!(
                "the key in {file} is not enrolled in {tenant}, or was revoked; see `assent signer list`"
            ))),
        }
    }

    pub fn sign(&self, statement: &str) -> Signature {
        Signature::direct(self.fingerprint, &self.secret.sign(statement.as_bytes()))
    }
}

/// The tenant whose signers a command changes.
pub struct Target {
    pub client: Client,
    pub signers: SignerList,
}

impl Target {
    pub async fn open(context: &Context, tenant: &str) -> Result<Target, CliError> {
        let client = context.reader(tenant)?;
        let tenant = tenant_scope::resolve(context, &client, tenant.to_owned()).await?;
        Ok(Target { signers: SignerList::read(&client, &tenant, context.deadline()).await?, client })
    }

    /// The key that waits for a confirmation.
    pub fn requested(&self, fingerprint: &Hash) -> Result<ApproverKey, CliError> {
        match self.signers.find(fingerprint) {
            Some(listed) if listed.info.enrolled => Err(CliError::Failed("this key is already enrolled".to_owned())),
            Some(listed) => Ok(listed.key.clone()),
            None => Err(CliError::Failed(
                "no open request has this fingerprint; check it with the key's holder, who may have to request it again".to_owned(),
            )),
        }
    }

    pub async fn sign(&self, context: &Context, key: &Path, change: Change, done: &str) -> Result<(), CliError> {
        let signature = SigningKey::open(key, &self.signers)?.sign(&self.signers.statement(&change));
        self.submit(context, change, Authority::Key(signature), done).await
    }

    pub async fn submit(
        &self,
        context: &Context,
        change: Change,
        authority: Authority,
        done: &str,
    ) -> Result<(), CliError> {
        let request = self.signers.request(change, authority);
        recorded(context, &self.client.change_signers(request, context.deadline()).await?, done)
    }
}
