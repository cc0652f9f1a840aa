//! Trusted issuers, and the identities that they vouch for.

use assent_ledger::hash::{Hash, sha256};
use assent_ledger::ids::Seq;

use super::person::escaped;
use super::role::Role;
use crate::codec::{List, Pair, Plain, Text, record};
use crate::limits::{CLAIM_VALUES_MAX, ISSUER_ITEMS_MAX, PREVIOUS_URLS_MAX, TEXT_BYTES_MAX};

type Texts = Pair<Text<TEXT_BYTES_MAX>, Text<TEXT_BYTES_MAX>>;

/// The start of every exchanged credential's name.
pub const EXCHANGED_PREFIX: &str = "exchanged/";

record! {
    /// A token issuer that a tenant trusts. A claim is addressed by its name, or by a JSON pointer if the text begins with `/`.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Issuer {
        /// Its name in policies and entries, unique within the tenant.
        pub name: String as Text<TEXT_BYTES_MAX>,
        /// The `iss` of its tokens, or `spiffe://` and a trust domain.
        pub url: String as Text<TEXT_BYTES_MAX>,
        /// The value that `aud` must contain.
        pub audience: String as Text<TEXT_BYTES_MAX>,
        /// The claim that holds the subject.
        pub subject_claim: String as Text<TEXT_BYTES_MAX>,
        /// Patterns, one of which the subject claim must match.
        pub subjects: Vec<String> as List<Text<TEXT_BYTES_MAX>, ISSUER_ITEMS_MAX>,
        /// Text before the subject claim in the credential's subject. It keeps the subjects of different issuers apart.
        pub subject_prefix: String as Text<TEXT_BYTES_MAX>,
        /// Claims and patterns. Each claim must match one of its patterns.
        pub required_claims: Vec<(String, String)> as List<Texts, ISSUER_ITEMS_MAX>,
        /// Names, and the claims that are recorded under them.
        pub recorded_claims: Vec<(String, String)> as List<Texts, ISSUER_ITEMS_MAX>,
        /// The roles that its tokens can get, in order of preference.
        pub roles: Vec<RoleMapping> as List<Plain, ISSUER_ITEMS_MAX>,
        /// The longest lifetime of a credential.
        pub lifetime_seconds: u32,
        /// Whether a credential stays valid after its token has expired.
        pub outlive_token: bool,
        /// The number of live credentials at which a subject is refused another.
        pub credentials_max: u32,
        /// A claim whose e-mail address counts as verified. If it is empty, only `email` with `email_verified` does.
        pub trusted_email_claim: String as Text<TEXT_BYTES_MAX>,
    }

    /// A role for the tokens whose claim matches a pattern, or for all tokens if both are empty.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct RoleMapping {
        /// The role.
        pub role: Role,
        /// The claim, such as `groups`.
        pub claim: String as Text<TEXT_BYTES_MAX>,
        /// The pattern.
        pub value: String as Text<TEXT_BYTES_MAX>,
    }

    /// The terms of an issuer that need kernel version 13.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct IssuerOptions {
        /// The roles in policies that claims give.
        pub policy_roles: Vec<PolicyRoleMapping> as List<Plain, ISSUER_ITEMS_MAX>,
        /// The claim that must contain the audience; empty for `aud`.
        pub audience_claim: String as Text<TEXT_BYTES_MAX>,
        /// Whether nodes also read claims from the provider's UserInfo endpoint.
        pub userinfo: bool,
        /// Whether a verified address also links subjects outside this provider.
        pub link_by_email: bool,
        /// Earlier URLs of the same provider.
        pub previous_urls: Vec<String> as List<Text<TEXT_BYTES_MAX>, PREVIOUS_URLS_MAX>,
    }

    /// A policy role for the people whose claim matches a pattern, or for all if both are empty.
    #[derive(Debug, Clone, PartialEq, Eq, Default)]
    #[non_exhaustive]
    pub struct PolicyRoleMapping {
        /// The role's name in policies.
        pub role: String as Text<TEXT_BYTES_MAX>,
        /// The claim, such as `groups`.
        pub claim: String as Text<TEXT_BYTES_MAX>,
        /// The pattern.
        pub value: String as Text<TEXT_BYTES_MAX>,
    }

    /// The facts about a caller that a node verified in an issuer's token.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct VerifiedIdentity {
        /// The name of the credential that the token was exchanged for.
        pub credential: String as Text<TEXT_BYTES_MAX>,
        /// The issuer's name.
        pub issuer: String as Text<TEXT_BYTES_MAX>,
        /// The issuer's URL.
        pub issuer_url: String as Text<TEXT_BYTES_MAX>,
        /// Names and values of the recorded claims. A list has one pair for each element.
        pub claims: Vec<(String, String)> as List<Texts, CLAIM_VALUES_MAX>,
    }
}

impl PolicyRoleMapping {
    /// A role for the tokens whose claim matches a pattern.
    pub const fn new(role: String, claim: String, value: String) -> PolicyRoleMapping {
        PolicyRoleMapping { role, claim, value }
    }
}

impl Issuer {
    /// The patterns of its credentials' subjects: escaped, and with the prefix.
    pub fn subject_patterns(&self) -> impl Iterator<Item = String> {
        self.subjects.iter().map(|pattern| {
            let parts: Vec<String> = pattern.split('*').map(escaped).collect();
            format!("{}{}", self.subject_prefix, parts.join("*"))
        })
    }
}

/// Whether a text matches a pattern, in which each `*` stands for any text.
pub fn matches_pattern(pattern: &str, text: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == text };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = text.strip_prefix(start).and_then(|text| text.strip_suffix(end));
    between.and_then(|text| middle.split('*').try_fold(text, |left, part| Some(left.split_once(part)?.1))).is_some()
}

/// The name of an exchanged credential. It commits to the role, the subject and the issuer's terms, which can therefore be checked after the
/// credential has left the state.
pub fn exchanged_name(role: Role, subject: &str, token: &Hash, issuer_entry: Seq) -> String {
    let token = token.to_string();
    format!("{}{token:.16}-{}", holder_prefix(role, subject), issuer_entry.0)
}

/// The entry that set the issuer's terms, from the name of an exchanged credential.
pub fn issuer_entry_of(name: &str) -> Option<Seq> {
    name.strip_prefix(EXCHANGED_PREFIX)?.rsplit_once('-')?.1.parse().ok().map(Seq)
}

/// Whether a name is that of an exchanged credential with this role and subject.
pub fn is_exchanged_by(name: &str, role: Role, subject: Option<&str>) -> bool {
    subject.is_some_and(|subject| name.starts_with(&holder_prefix(role, subject)))
}

fn holder_prefix(role: Role, subject: &str) -> String {
    let digest = sha256(&[b"assent holder/1\n", &[role.number()], subject.as_bytes()]).to_string();
    format!("{EXCHANGED_PREFIX}{digest:.32}-")
}
