//! Commands for people, trusted issuers and for credentials that expire.

use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TenantId, Time};

use super::body::{CommandBody, NewCredential};
use super::field::{FieldRule, Name, Subject, is_name, part};
use super::rows::commands;
use crate::codec::{Bytes, List, Pair, Plain, Text};
use crate::limits::{
    CLAIM_BYTES_MAX, CLAIM_VALUES_MAX, CLAIMS_BYTES_MAX, DISPLAY_NAME_BYTES_MAX, EXCHANGED_PER_SUBJECT_MAX,
    EXCHANGED_SECONDS_MAX, ISSUER_ITEMS_MAX, NAME_BYTES_MAX, PREVIOUS_URLS_MAX, TEXT_BYTES_MAX, TOKEN_ALIASES_MAX,
    TOKEN_LINKS_MAX,
};
use crate::refusal::Refusal;
use crate::terms::issuer::{Issuer, IssuerOptions, PolicyRoleMapping, RoleMapping};
use crate::terms::role::Role;

commands! {
    /// A command about people, issuers or expiring credentials.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum IdentityCommand {
        /// Trusts an issuer, or replaces the issuer of the same name.
        52 "set-issuer" since 12 [Operator, TenantAdmin] SetIssuer {
            /// The tenant.
            tenant: TenantId,
            /// The issuer.
            issuer: Box<Issuer>,
        };
        /// Stops trusting an issuer.
        53 "remove-issuer" since 12 [Operator, TenantAdmin] RemoveIssuer {
            /// The tenant.
            tenant: TenantId,
            /// The issuer's name.
            name: String as Name,
        };
        /// Issues a short-lived credential. A node proposes it after verifying an issuer's token.
        54 "exchange-token" since 12 [Node] ExchangeToken(VerifiedToken);
        /// Registers a credential together with its expiry.
        55 "register-expiring-credential" since 12 [Operator, TenantAdmin] RegisterExpiring {
            /// The credential.
            credential: NewCredential,
            /// The time from which it is refused.
            expires: Time,
        };
        /// Gives a credential an expiry, or an earlier one.
        56 "expire-credential" since 12 [Operator, TenantAdmin] ExpireCredential {
            /// The tenant.
            tenant: TenantId,
            /// The credential's name.
            name: String as Name,
            /// The time from which it is refused.
            expires: Time,
        };
        /// Trusts an issuer on terms that need kernel version 13.
        74 "set-issuer-with-options" since 13 [Operator, TenantAdmin] SetIssuerWithOptions {
            /// The tenant.
            tenant: TenantId,
            /// The issuer.
            issuer: Box<Issuer>,
            /// Its options.
            options: IssuerOptions,
        };
        /// Issues a short-lived credential, and records what the token proves about its person.
        75 "sign-in" since 13 [Node] SignIn {
            /// The token.
            token: VerifiedToken,
            /// What it gives besides the credential.
            grants: TokenGrants,
        };
        /// Records that two subjects are one person.
        76 "link-subjects" since 13 [Operator, TenantAdmin] Link {
            /// The tenant.
            tenant: TenantId,
            /// One subject.
            subject: String as Subject,
            /// The other.
            other: String as Subject,
        };
        /// Separates a subject from its person.
        77 "unlink-subject" since 13 [Operator, TenantAdmin] Unlink {
            /// The tenant.
            tenant: TenantId,
            /// The subject.
            subject: String as Subject,
        };
        /// Sets a person's display name. A node proposes the one in a token.
        78 "name-person" since 13 [Operator, TenantAdmin, Node] NamePerson {
            /// The tenant.
            tenant: TenantId,
            /// One of the person's subjects.
            subject: String as Subject,
            /// The name; a payload of the entry.
            name: Vec<u8> as Bytes<TEXT_BYTES_MAX>,
        };
        /// Changes a principal's owner.
        79 "set-owner" since 13 [Operator, TenantAdmin] SetOwner {
            /// The tenant.
            tenant: TenantId,
            /// The principal.
            subject: String as Subject,
            /// The new owner, if any.
            owner: Option<String> as Subject,
        };
        /// Ends the credential roles that a verified token no longer gets. A node proposes it even if it refuses the token.
        80 "end-roles" since 13 [Node] EndRoles {
            /// The tenant.
            tenant: TenantId,
            /// The issuer's name.
            issuer: String as Name,
            /// The token's subject, with the issuer's prefix.
            subject: String as Subject,
            /// The issuer's roles that the token does not get.
            roles: Vec<Role> as List<Plain, { Role::ALL.len() }>,
            /// The token's `iat`, or its `exp` if it has none.
            token_issued: Time,
        };
    }
}

impl IdentityCommand {
    /// The token, if the command exchanges one.
    pub const fn token(&self) -> Option<&VerifiedToken> {
        match self {
            IdentityCommand::ExchangeToken(token) | IdentityCommand::SignIn { token, .. } => Some(token),
            _ => None,
        }
    }

    /// Whether it has what only kernel version 13 accepts in an older command: a new role, or a `*` inside a subject pattern.
    pub(super) fn needs_version_13(&self) -> bool {
        match self {
            IdentityCommand::SetIssuer { issuer, .. } => {
                issuer.roles.iter().any(|it| it.role.needs_version_13())
                    || issuer.subjects.iter().any(|it| is_text(it) && !is_pattern(it))
            }
            IdentityCommand::RegisterExpiring { credential, .. } => credential.role.needs_version_13(),
            other => other.token().is_some_and(|token| token.role.needs_version_13()),
        }
    }
}

impl From<IdentityCommand> for CommandBody {
    fn from(command: IdentityCommand) -> CommandBody {
        CommandBody::Identity(Box::new(command))
    }
}

part! {
    /// What a verified token gives besides its credential.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct TokenGrants {
        /// Digests of verified claims. Subjects that show the same one are one person; an agent only stops with that person.
        pub links: Vec<Hash> as List<Plain, TOKEN_LINKS_MAX>,
        /// The policy roles that its claims are mapped to.
        pub policy_roles: Vec<String> as List<Name, ISSUER_ITEMS_MAX>,
        /// The `iat` of a person's token, or its `exp` if it has none. It is compared only with that of the subject's other tokens.
        pub token_issued: Option<Time>,
    }
}

impl TokenGrants {
    /// Sorts both lists, and removes repetitions.
    pub fn new(mut links: Vec<Hash>, mut policy_roles: Vec<String>) -> TokenGrants {
        links.sort_unstable();
        links.dedup();
        policy_roles.sort_unstable();
        policy_roles.dedup();
        TokenGrants { links, policy_roles, token_issued: None }
    }
}

part! {
    /// The result of verifying an issuer's token. The token itself never reaches the log.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct VerifiedToken {
        /// The tenant.
        pub tenant: TenantId,
        /// The issuer's name.
        pub issuer: String as Name,
        /// The entry that set the issuer's terms against which the token was verified.
        pub issuer_entry: Seq,
        /// The credential's subject, with the issuer's prefix.
        pub subject: String as Subject = "the token's subject",
        /// The credential's role.
        pub role: Role,
        /// Names and values of the recorded claims.
        pub claims: Vec<(String, String)> as List<Pair<Name, Text<TEXT_BYTES_MAX>>, CLAIM_VALUES_MAX> = "the recorded claims",
        /// The token's `exp`.
        pub token_expires: Time,
        /// SHA-256 of the new credential's bearer token, which the caller generated.
        pub token_hash: Hash,
        /// Digests of the addresses and user names in the token, verified or not. They only ever restrict.
        pub aliases: Vec<Hash> as List<Plain, TOKEN_ALIASES_MAX>,
        /// Whether one of them is of a verified address.
        pub email_verified: bool,
    }
    where check_token;
}

impl FieldRule<String> for Text<TEXT_BYTES_MAX> {}

fn require(holds: bool, field: &'static str, expected: &'static str) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err(Refusal::Malformed { field, expected }) }
}

fn is_line(text: &str) -> bool {
    text.len() <= CLAIM_BYTES_MAX && !text.chars().any(char::is_control)
}

fn is_text(text: &str) -> bool {
    !text.is_empty() && is_line(text)
}

fn is_pattern(text: &str) -> bool {
    is_text(text) && !text.strip_suffix('*').unwrap_or(text).contains('*')
}

fn check_token(token: &VerifiedToken) -> Result<(), Refusal> {
    // Entries name a tenant-wide credential in this way.
    require(
        !token.subject.starts_with("credential:"),
        "the token's subject",
        "a name that does not begin with credential:",
    )?;
    let values = token.claims.iter().all(|(_, value)| is_line(value));
    require(values, "a recorded claim", "at most 256 bytes, without control characters")?;
    let bytes: usize = token.claims.iter().map(|(name, value)| name.len() + value.len()).sum();
    require(bytes <= CLAIMS_BYTES_MAX, "the recorded claims", "at most 2048 bytes together")?;
    require(token.token_expires <= Time::MAX, "the token's exp", "before the year 10000")
}

/// A display name.
impl FieldRule<Vec<u8>> for Bytes<TEXT_BYTES_MAX> {
    fn check(name: &Vec<u8>, _: &'static str) -> Result<(), Refusal> {
        let is_name = |name: &str| !name.trim().is_empty() && !name.contains(char::is_control);
        let holds = name.len() <= DISPLAY_NAME_BYTES_MAX && core::str::from_utf8(name).is_ok_and(is_name);
        require(holds, "display_name", "1 to 256 bytes of text without control characters")
    }
}

fn is_url(url: &str) -> bool {
    is_text(url) && ["https://", "http://", "spiffe://"].iter().any(|scheme| url.starts_with(scheme))
}

fn is_mapping(claim: &str, value: &str) -> bool {
    (claim.is_empty() && value.is_empty()) || (is_text(claim) && is_pattern(value))
}

impl FieldRule<IssuerOptions> for Plain {
    fn check(options: &IssuerOptions, _: &'static str) -> Result<(), Refusal> {
        let fits = |it: &PolicyRoleMapping| is_name(&it.role, NAME_BYTES_MAX) && is_mapping(&it.claim, &it.value);
        let holds = options.policy_roles.len() <= ISSUER_ITEMS_MAX && options.policy_roles.iter().all(fits);
        require(holds, "policy_roles", "at most 32 role names, each with both a claim and a pattern or with neither")?;
        require(is_line(&options.audience_claim), "audience_claim", "at most 256 bytes, without control characters")?;
        let urls = &options.previous_urls;
        let holds = urls.len() <= PREVIOUS_URLS_MAX && urls.iter().all(|url| is_url(url));
        require(holds, "previous_urls", "at most 8 https, http or spiffe URLs")
    }
}

impl FieldRule<Issuer> for Plain {
    fn check(issuer: &Issuer, _: &'static str) -> Result<(), Refusal> {
        const TEXT: &str = "1 to 256 bytes, without control characters";
        let Issuer { subjects, required_claims: required, recorded_claims: recorded, roles, .. } = issuer;
        Name::check(&issuer.name, "name")?;
        require(is_url(&issuer.url), "url", "an https, http or spiffe URL of at most 256 bytes")?;
        require(is_text(&issuer.audience), "audience", TEXT)?;
        require(is_text(&issuer.subject_claim), "subject_claim", TEXT)?;
        require(is_line(&issuer.trusted_email_claim), "trusted_email_claim", TEXT)?;
        let holds = (1..=ISSUER_ITEMS_MAX).contains(&subjects.len()) && subjects.iter().all(|one| is_text(one));
        require(holds, "subjects", "1 to 32 patterns of 1 to 256 bytes, without control characters")?;
        let holds = issuer.subject_prefix.is_empty() || is_name(&issuer.subject_prefix, NAME_BYTES_MAX);
        require(holds, "subject_prefix", "at most 128 letters, digits or . _ : / @ # -")?;
        let holds = required.iter().all(|(claim, value)| is_text(claim) && is_pattern(value));
        let expected = "at most 32 claims, each with a pattern that has at most one *, at its end";
        require(holds && required.len() <= ISSUER_ITEMS_MAX, "required_claims", expected)?;
        let is_unique = |name: &String| recorded.iter().filter(|(other, _)| other == name).count() == 1;
        let fits =
            |(name, claim): &(String, String)| is_name(name, NAME_BYTES_MAX) && is_text(claim) && is_unique(name);
        let expected = "at most 32 claims, each with a unique name of letters, digits or . _ : / @ # -";
        require(recorded.len() <= ISSUER_ITEMS_MAX && recorded.iter().all(fits), "recorded_claims", expected)?;
        let fits = |RoleMapping { claim, value, .. }: &RoleMapping| is_mapping(claim, value);
        let holds = (1..=ISSUER_ITEMS_MAX).contains(&roles.len()) && roles.iter().all(fits);
        require(holds, "roles", "1 to 32 roles, each with both a claim and a pattern or with neither")?;
        require((1..=EXCHANGED_SECONDS_MAX).contains(&issuer.lifetime_seconds), "lifetime_seconds", "1 to 86400")?;
        require((1..=EXCHANGED_PER_SUBJECT_MAX).contains(&issuer.credentials_max), "credentials_max", "1 to 100000")
    }
}
