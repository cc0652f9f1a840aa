//! A ledger credential: its token, and what the ledger knows about it.

use std::sync::{Arc, PoisonError, RwLock};

use assent_ledger::hash::hex32;
use assent_sdk::{Client, ClientError, Deadline, v1};
use serde::de::IntoDeserializer;
use serde::de::value::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use zeroize::Zeroizing;

/// The tenant of ledger-wide credentials.
const SYSTEM_TENANT: &str = "-";

/// A credential's role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Makes calls.
    Agent,
    /// Administers one tenant.
    TenantAdmin,
    /// Votes on calls, and releases quarantined runs.
    Approver,
    /// Reads entries and payloads, of one tenant or of all.
    Auditor,
    /// Reports signals.
    Reporter,
    /// Runs the cluster.
    Operator,
    /// Reads entries and never payloads.
    Monitor,
}

impl Role {
    /// The role in a sentence.
    pub const fn noun(self) -> &'static str {
        match self {
            Role::Agent => "an agent",
            Role::TenantAdmin => "a tenant admin",
            Role::Approver => "an approver",
            Role::Auditor => "an auditor",
            Role::Reporter => "a reporter",
            Role::Operator => "an operator",
            Role::Monitor => "a monitor",
        }
    }
}

/// A bearer token. It has neither `Debug` nor `Display`, so that it cannot reach a log.
#[derive(Clone)]
pub struct Token(Zeroizing<String>);

impl Token {
    /// The token in pasted text, if it has a token's form.
    pub fn parse(text: &str) -> Option<Token> {
        hex32(text.trim()).map(|_| Token(Zeroizing::new(text.trim().to_owned())))
    }
}

/// The token of a stored credential.
mod stored {
    use super::*;

    pub fn serialize<S: Serializer>(token: &Arc<RwLock<Token>>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&token.read().unwrap_or_else(PoisonError::into_inner).0)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Arc<RwLock<Token>>, D::Error> {
        String::deserialize(deserializer).map(|text| Arc::new(Token(Zeroizing::new(text)).into()))
    }
}

/// A token with its registration. Serialize it only to encrypt it.
#[derive(Clone, Serialize, Deserialize)]
pub struct Credential {
    #[serde(with = "stored")]
    token: Arc<RwLock<Token>>,
    pub role: Role,
    /// `None` for a ledger-wide credential.
    pub tenant: Option<String>,
    pub subject: Option<String>,
    pub name: String,
}

impl Credential {
    /// Asks the ledger whose token this is. A node without a quorum answers too, so that an operator can sign in during an outage.
    pub async fn identify(ledger: &Client, token: Token, deadline: Deadline) -> Result<Credential, ClientError> {
        let v1::WhoamiResponse { tenant, name, role, subject, .. } =
            ledger.with_token(&token.0, None)?.whoami_stale(deadline).await?;
        if role == "reviewer" {
            let message =
                "this credential is an automated reviewer's, and the console is for people; sign in with your own";
            return Err(ClientError::Refused { code: "FORBIDDEN".to_owned(), message: message.to_owned() });
        }
        if role == "recorder" {
            let message = "this credential may only record events; sign in with your own";
            return Err(ClientError::Refused { code: "FORBIDDEN".to_owned(), message: message.to_owned() });
        }
        let known: Result<Role, Error> = Role::deserialize(role.as_str().into_deserializer());
        let role = known.map_err(|_| ClientError::Protocol(format!("unknown role {role:?}; upgrade the console")))?;
        let (tenant, subject) = ((tenant != SYSTEM_TENANT).then_some(tenant), (!subject.is_empty()).then_some(subject));
        Ok(Credential { token: Arc::new(token.into()), role, tenant, subject, name })
    }

    /// Continues with a newer token of the same subject and role. The name stays that of the first credential.
    pub fn renew(&self, token: Token) {
        *self.token.write().unwrap_or_else(PoisonError::into_inner) = token;
    }

    /// A client with this credential, over the connections of `ledger`.
    pub fn client(&self, ledger: &Client) -> Result<Client, ClientError> {
        ledger.with_token(&self.token.read().unwrap_or_else(PoisonError::into_inner).0, self.tenant.clone())
    }
}
