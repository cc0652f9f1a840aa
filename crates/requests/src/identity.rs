//! People, trusted issuers, and credentials that expire.

use assent_kernel::command::{CommandBody, IdentityCommand, Issuer, NewCredential, Role, RoleMapping};
use assent_kernel::terms::issuer::{IssuerOptions, PolicyRoleMapping};
use assent_ledger::ids::Time;
use assent_ledger::subject::as_written;
use assent_proto::v1;

use crate::field::{hash, request_id, shown, tenant, text_opt, wrong};
use crate::registry::role;
use crate::{Ask, CommandParts, Malformed};

const LIFETIME_SECONDS_DEFAULT: u32 = 900;
const CREDENTIALS_DEFAULT: u32 = 10_000;

fn parts(id: &str, command: IdentityCommand) -> CommandParts {
    Ok((request_id(id)?, CommandBody::Identity(Box::new(command))))
}

fn expires(text: &str) -> Result<Time, Malformed> {
    let right = "a time such as 2030-01-02T03:04:05Z";
    assent_kernel::terms::rfc_3339(text).ok_or_else(|| wrong("expires", format_args!("is {}", shown(text)), right))
}

/// An issuer's terms, with the defaults filled in.
fn issuer(message: v1::Issuer) -> Result<Issuer, Malformed> {
    let mapping = |one: v1::RoleMapping| Ok(RoleMapping { role: role(&one.role)?, claim: one.claim, value: one.value });
    let mut roles = message.roles.into_iter().map(mapping).collect::<Result<Vec<_>, Malformed>>()?;
    if roles.is_empty() {
        roles.push(RoleMapping { role: Role::Agent, claim: String::new(), value: String::new() });
    }
    let recorded = |one: v1::RecordedClaim| (one.name.clone(), text_opt(one.claim).unwrap_or(one.name));
    let or = |value: u32, default: u32| if value == 0 { default } else { value };
    Ok(Issuer {
        name: message.name,
        url: message.url,
        audience: message.audience,
        subject_claim: text_opt(message.subject_claim).unwrap_or_else(|| "sub".to_owned()),
        subjects: message.subjects,
        subject_prefix: message.subject_prefix,
        required_claims: message.required_claims.into_iter().map(|one| (one.claim, one.value)).collect(),
        recorded_claims: message.recorded_claims.into_iter().map(recorded).collect(),
        roles,
        lifetime_seconds: or(message.lifetime_seconds, LIFETIME_SECONDS_DEFAULT),
        outlive_token: message.outlive_token,
        credentials_max: or(message.credentials_max, CREDENTIALS_DEFAULT),
        trusted_email_claim: message.trusted_email_claim,
    })
}

fn options(message: &v1::Issuer) -> IssuerOptions {
    let mapping =
        |one: &v1::RoleMapping| PolicyRoleMapping::new(one.role.clone(), one.claim.clone(), one.value.clone());
    let mut options = IssuerOptions::default();
    options.policy_roles = message.policy_roles.iter().map(mapping).collect();
    options.audience_claim = Some(message.audience_claim.clone()).filter(|claim| claim != "aud").unwrap_or_default();
    (options.userinfo, options.link_by_email) = (message.userinfo, message.link_by_email);
    options.previous_urls.clone_from(&message.previous_urls);
    options
}

/// An issuer's terms as the API returns them.
pub fn issuer_message(issuer: Issuer) -> v1::Issuer {
    issuer_message_with(issuer, IssuerOptions::default())
}

/// The same with its options.
pub fn issuer_message_with(issuer: Issuer, options: IssuerOptions) -> v1::Issuer {
    let policy_role = |PolicyRoleMapping { role, claim, value, .. }| v1::RoleMapping { role, claim, value };
    let mapping = |RoleMapping { role, claim, value }| v1::RoleMapping { role: role.to_string(), claim, value };
    let required = |(claim, value)| v1::ClaimCondition { claim, value };
    v1::Issuer {
        name: issuer.name,
        url: issuer.url,
        audience: issuer.audience,
        subjects: issuer.subjects,
        subject_claim: issuer.subject_claim,
        subject_prefix: issuer.subject_prefix,
        required_claims: issuer.required_claims.into_iter().map(required).collect(),
        recorded_claims: issuer
            .recorded_claims
            .into_iter()
            .map(|(name, claim)| v1::RecordedClaim { name, claim })
            .collect(),
        roles: issuer.roles.into_iter().map(mapping).collect(),
        lifetime_seconds: issuer.lifetime_seconds,
        outlive_token: issuer.outlive_token,
        credentials_max: issuer.credentials_max,
        trusted_email_claim: issuer.trusted_email_claim,
        policy_roles: options.policy_roles.into_iter().map(policy_role).collect(),
        audience_claim: options.audience_claim,
        userinfo: options.userinfo,
        link_by_email: options.link_by_email,
        previous_urls: options.previous_urls,
    }
}

impl Ask for v1::SetIssuerRequest {
    fn ask(self) -> CommandParts {
        let message = self.issuer.ok_or_else(|| wrong("issuer", "is missing", "the issuer's terms"))?;
        let (tenant, options, issuer) =
            (tenant("tenant", &self.tenant)?, options(&message), Box::new(issuer(message)?));
        if options == IssuerOptions::default() {
            return parts(&self.request_id, IdentityCommand::SetIssuer { tenant, issuer });
        }
        parts(&self.request_id, IdentityCommand::SetIssuerWithOptions { tenant, issuer, options })
    }
}

impl Ask for v1::RemoveIssuerRequest {
    fn ask(self) -> CommandParts {
        let tenant = tenant("tenant", &self.tenant)?;
        parts(&self.request_id, IdentityCommand::RemoveIssuer { tenant, name: self.name })
    }
}

impl Ask for v1::RegisterExpiringCredentialRequest {
    fn ask(self) -> CommandParts {
        let credential = NewCredential {
            tenant: tenant("tenant", &self.tenant)?,
            name: self.name,
            token_hash: hash("token_hash", &self.token_hash)?,
            role: role(&self.role)?,
            subject: text_opt(as_written(&self.subject)),
        };
        parts(&self.request_id, IdentityCommand::RegisterExpiring { credential, expires: expires(&self.expires)? })
    }
}

impl Ask for v1::ExpireCredentialRequest {
    fn ask(self) -> CommandParts {
        let (tenant, expires) = (tenant("tenant", &self.tenant)?, expires(&self.expires)?);
        parts(&self.request_id, IdentityCommand::ExpireCredential { tenant, name: self.name, expires })
    }
}

impl Ask for v1::LinkSubjectsRequest {
    fn ask(self) -> CommandParts {
        let (tenant, subject) = (tenant("tenant", &self.tenant)?, as_written(&self.subject));
        parts(&self.request_id, IdentityCommand::Link { tenant, subject, other: as_written(&self.other) })
    }
}

impl Ask for v1::UnlinkSubjectRequest {
    fn ask(self) -> CommandParts {
        let (tenant, subject) = (tenant("tenant", &self.tenant)?, as_written(&self.subject));
        parts(&self.request_id, IdentityCommand::Unlink { tenant, subject })
    }
}

impl Ask for v1::NamePersonRequest {
    fn ask(self) -> CommandParts {
        let (tenant, subject) = (tenant("tenant", &self.tenant)?, as_written(&self.subject));
        parts(&self.request_id, IdentityCommand::NamePerson { tenant, subject, name: self.display_name.trim().into() })
    }
}

impl Ask for v1::SetOwnerRequest {
    fn ask(self) -> CommandParts {
        let (tenant, subject) = (tenant("tenant", &self.tenant)?, as_written(&self.subject));
        parts(&self.request_id, IdentityCommand::SetOwner { tenant, subject, owner: text_opt(as_written(&self.owner)) })
    }
}
