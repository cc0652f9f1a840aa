//! Tenants, principals, credentials, bundles, runs and keys.

use assent_kernel::command::{CommandBody, NewCredential, NewTenant, OfferedSource, Role, RunRequest};
use assent_ledger::json::{self, Value};
use assent_ledger::limits::LEAF_BYTES_MAX;
use assent_ledger::seal::{BodyError, KeyEndorsed, KeyRetired, LedgerCreated};
use assent_ledger::subject::as_written;
use assent_proto::v1;

use crate::field::{hash, request_id, shown, tenant, text_opt, wrong};
use crate::{Ask, CommandParts, Malformed};

impl Ask for v1::CreateTenantRequest {
    fn ask(self) -> CommandParts {
        let new = tenant("tenant", &self.tenant)?;
        if new.is_system() {
            return Err(wrong("tenant", "is reserved for the ledger", "a name other than -"));
        }
        // Whoever makes the command draws the keys, which is the leader; they never enter an entry.
        let new = NewTenant { tenant: new, tenant_key: drawn()?, blind: drawn()? };
        Ok((request_id(&self.request_id)?, CommandBody::CreateTenant(Box::new(new))))
    }
}

impl Ask for v1::RegisterPrincipalRequest {
    fn ask(self) -> CommandParts {
        let body = CommandBody::RegisterPrincipal {
            tenant: tenant("tenant", &self.tenant)?,
            subject: as_written(&self.subject),
            owner: text_opt(as_written(&self.owner)),
        };
        Ok((request_id(&self.request_id)?, body))
    }
}

impl Ask for v1::DisablePrincipalRequest {
    fn ask(self) -> CommandParts {
        let body = CommandBody::DisablePrincipal {
            tenant: tenant("tenant", &self.tenant)?,
            subject: as_written(&self.subject),
        };
        Ok((request_id(&self.request_id)?, body))
    }
}

impl Ask for v1::RegisterCredentialRequest {
    fn ask(self) -> CommandParts {
        let new = NewCredential {
            tenant: tenant("tenant", &self.tenant)?,
            name: self.name,
            token_hash: hash("token_hash", &self.token_hash)?,
            role: role(&self.role)?,
            subject: text_opt(as_written(&self.subject)),
        };
        Ok((request_id(&self.request_id)?, CommandBody::RegisterCredential(Box::new(new))))
    }
}

/// A role that a credential can have.
pub fn role(text: &str) -> Result<Role, Malformed> {
    let right = "agent, tenant-admin, approver, auditor, monitor, recorder, reporter, reviewer or operator";
    let wrong = || wrong("role", format_args!("is {}", shown(text)), right);
    // The nodes' own commands never come over this wire.
    Role::from_name(text).filter(|role| *role != Role::Node).ok_or_else(wrong)
}

impl Ask for v1::RevokeCredentialRequest {
    fn ask(self) -> CommandParts {
        let body = CommandBody::RevokeCredential { tenant: tenant("tenant", &self.tenant)?, name: self.name };
        Ok((request_id(&self.request_id)?, body))
    }
}

impl Ask for v1::OfferBundleRequest {
    fn ask(self) -> CommandParts {
        let offered = OfferedSource { tenant: tenant("tenant", &self.tenant)?, source: self.source.to_vec() };
        Ok((request_id(&self.request_id)?, CommandBody::OfferBundle(offered)))
    }
}

impl Ask for v1::ActivateBundleRequest {
    fn ask(self) -> CommandParts {
        let body = CommandBody::ActivateBundle {
            tenant: tenant("tenant", &self.tenant)?,
            environment: self.environment,
            bundle_hash: hash("bundle_hash", &self.bundle_hash)?,
        };
        Ok((request_id(&self.request_id)?, body))
    }
}

impl Ask for v1::OpenRunRequest {
    fn ask(self) -> CommandParts {
        Ok((request_id(&self.request_id)?, CommandBody::OpenRun(run(self.run_id, self.subject, self.parent_run_id))))
    }
}

impl Ask for v1::CloseRunRequest {
    fn ask(self) -> CommandParts {
        Ok((request_id(&self.request_id)?, CommandBody::CloseRun(run(self.run_id, self.subject, String::new()))))
    }
}

fn run(run_id: String, subject: String, parent: String) -> RunRequest {
    RunRequest { run_id, subject: text_opt(subject), parent_run_id: text_opt(parent) }
}

impl Ask for v1::EndorseKeyRequest {
    fn ask(self) -> CommandParts {
        let body = endorsement("endorsement", &self.endorsement)?;
        Ok((request_id(&self.request_id)?, CommandBody::EndorseKey(Box::new(body))))
    }
}

impl Ask for v1::RetireKeyRequest {
    fn ask(self) -> CommandParts {
        let body = body_of("retirement", &self.retirement, KeyRetired::from_value)?;
        Ok((request_id(&self.request_id)?, CommandBody::RetireKey(Box::new(body))))
    }
}

/// The body of an endorsement, from its canonical JSON.
pub fn endorsement(field: &str, bytes: &[u8]) -> Result<KeyEndorsed, Malformed> {
    body_of(field, bytes, KeyEndorsed::from_value)
}

/// The creation of a ledger.
pub fn created(field: &str, bytes: &[u8]) -> Result<LedgerCreated, Malformed> {
    body_of(field, bytes, LedgerCreated::from_value)
}

fn drawn() -> Result<[u8; 32], Malformed> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes)
        .map_err(|e| Malformed(format!("cannot get random bytes from the operating system: {e}")))?;
    Ok(bytes)
}

fn body_of<T>(
    field: &str,
    bytes: &[u8],
    from_value: impl FnOnce(&Value) -> Result<T, BodyError>,
) -> Result<T, Malformed> {
    let right = "the canonical JSON that the root key's ceremony wrote (docs/formats/keys-and-endorsements.md)";
    if bytes.is_empty() || bytes.len() > LEAF_BYTES_MAX {
        return Err(wrong(field, format_args!("has {} bytes", bytes.len()), right));
    }
    let value = json::parse(bytes).map_err(|e| wrong(field, format_args!("does not parse ({e})"), right))?;
    from_value(&value).map_err(|e| wrong(field, format_args!("is not accepted ({e})"), right))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{ID, refusal};

    fn expect(field: &str, asked: CommandParts) {
        let text = refusal(asked);
        assert!(text.starts_with(&format!("{field} ")) && text.contains("must be "), "{field}: {text}");
    }

    fn credential() -> v1::RegisterCredentialRequest {
        v1::RegisterCredentialRequest {
            request_id: ID.to_owned(),
            tenant: "acme".to_owned(),
            name: "mailer".to_owned(),
            token_hash: vec![1; 32].into(),
            role: "agent".to_owned(),
            subject: String::new(),
        }
    }

    #[test]
    fn every_malformed_field_is_named() {
        let id = || ID.to_owned();
        let (acme, sub) = (|| "acme".to_owned(), || "spiffe://a/b".to_owned());
        let create =
            |request_id: String, tenant: &str| v1::CreateTenantRequest { request_id, tenant: tenant.to_owned() };
        expect("request_id", create("x".to_owned(), "acme").ask());
        expect("tenant", create(id(), "-").ask());
        expect("tenant", create(id(), "Big").ask());
        let principal = |subject: &str, owner: &str| v1::RegisterPrincipalRequest {
            request_id: id(),
            tenant: acme(),
            subject: subject.to_owned(),
            owner: owner.to_owned(),
        };
        expect("subject", principal("", "").ask());
        expect("owner", principal("s", "a b").ask());
        expect(
            "subject",
            v1::DisablePrincipalRequest { request_id: id(), tenant: acme(), subject: String::new() }.ask(),
        );
        expect("name", v1::RegisterCredentialRequest { name: "a b".to_owned(), ..credential() }.ask());
        expect("token_hash", v1::RegisterCredentialRequest { token_hash: vec![1; 33].into(), ..credential() }.ask());
        expect("role", v1::RegisterCredentialRequest { role: "root".to_owned(), ..credential() }.ask());
        expect("role", v1::RegisterCredentialRequest { role: "node".to_owned(), ..credential() }.ask());
        expect("name", v1::RevokeCredentialRequest { request_id: id(), tenant: acme(), name: String::new() }.ask());
        let offer =
            |source: Vec<u8>| v1::OfferBundleRequest { request_id: id(), tenant: acme(), source: source.into() };
        expect("source", offer(Vec::new()).ask());
        expect("source", offer(vec![b' '; (1 << 20) + 1]).ask());
        let activate = |environment: &str, hash: usize| v1::ActivateBundleRequest {
            request_id: id(),
            tenant: acme(),
            environment: environment.to_owned(),
            bundle_hash: vec![0; hash].into(),
        };
        expect("environment", activate("", 32).ask());
        expect("bundle_hash", activate("prod", 0).ask());
        let open = |run_id: &str, subject: String| v1::OpenRunRequest {
            request_id: id(),
            run_id: run_id.to_owned(),
            subject,
            parent_run_id: String::new(),
        };
        expect("run_id", open("", sub()).ask());
        expect(
            "subject",
            v1::CloseRunRequest { request_id: id(), run_id: "r".to_owned(), subject: "\u{7f}".to_owned() }.ask(),
        );
        for bad in ["", "{}", "[1", "{\"a\":null}"] {
            let bad: Vec<u8> = bad.into();
            expect("endorsement", v1::EndorseKeyRequest { request_id: id(), endorsement: bad.clone().into() }.ask());
            expect("retirement", v1::RetireKeyRequest { request_id: id(), retirement: bad.into() }.ask());
        }
    }

    #[test]
    fn every_role_but_the_nodes_can_be_given() {
        for role in Role::ALL.into_iter().filter(|role| *role != Role::Node) {
            let request = v1::RegisterCredentialRequest { role: role.name().to_owned(), ..credential() };
            let (_, CommandBody::RegisterCredential(new)) = request.ask().unwrap() else { panic!("another command") };
            assert_eq!(new.role, role);
        }
    }

    #[test]
    fn a_tenants_keys_are_drawn_here() {
        let drawn = || {
            let request = v1::CreateTenantRequest { request_id: ID.to_owned(), tenant: "acme".to_owned() };
            let (_, CommandBody::CreateTenant(new)) = request.ask().unwrap() else { panic!("another command") };
            (new.tenant_key, new.blind)
        };
        assert_ne!(drawn(), drawn());
    }
}
