//! A tenant's people and their access as the ledger lists them, for plans and for `assent principal`.

use std::collections::{BTreeMap, BTreeSet};

use assent_sdk::signing::SignerList;
use assent_sdk::{Client, ClientError, Deadline, v1};

/// The kernel version that has linked subjects, changes of owner and an issuer's further terms.
pub const PEOPLE_VERSION: u32 = 13;

/// People and agents, by subject.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Roster {
    /// Each subject that is registered, has signed in, or was linked or named.
    pub people: BTreeMap<String, v1::PersonInfo>,
}

impl Roster {
    /// Reads the people that `request` selects, from a node that has at least `size_min` entries. For an older node, and for a caller
    /// that may not list people, the roster has only the principals.
    pub async fn read(
        client: &Client,
        request: v1::ListRequest,
        size_min: u64,
        deadline: impl Fn() -> Deadline,
    ) -> Result<Roster, ClientError> {
        if size_min > 0 {
            // A follower may lack the caller's own change. Lists cannot wait for an entry, but this query can.
            let _ = client.quotas(v1::QuotasRequest { tenant: "-".to_owned(), size_min }, deadline()).await;
        }
        let permissions = client.permissions(deadline()).await?;
        let may_list = !["agent", "reporter", "reviewer"].iter().any(|role| permissions.has_role(role));
        let people = if may_list { Some(client.all_people(request.clone(), &deadline).await) } else { None };
        let listed = match people {
            Some(Ok(people)) => people,
            Some(Err(error)) if !matches!(&error, ClientError::Refused { code, .. } if code.ends_with("UNIMPLEMENTED")) =>
            {
                return Err(error);
            }
            _ => {
                let principals = client.all_principals(request.clone(), &deadline).await?.into_iter();
                principals
                    .filter(|one| request.subject.is_empty() || one.subject == request.subject)
                    .map(person)
                    .collect()
            }
        };
        Ok(Roster { people: listed.into_iter().map(|person| (person.subject.clone(), person)).collect() })
    }

    /// Adds the subjects that have only a credential, which a node lists only when it is asked for one of them.
    pub async fn add_holders(
        &mut self,
        client: &Client,
        credentials: &[v1::CredentialInfo],
        deadline: impl Fn() -> Deadline,
    ) -> Result<(), ClientError> {
        // Only another spelling of its address can stop such a subject.
        let has_stopped_address = self.people.keys().any(|one| one.contains('@') && self.disabled_by(one).is_some());
        for v1::CredentialInfo { tenant, subject, revoked, expired, .. } in credentials.iter().cloned() {
            if revoked || expired || subject.is_empty() || self.people.contains_key(&subject) {
                continue;
            }
            if has_stopped_address && subject.contains('@') {
                let request = v1::ListRequest { tenant, subject: subject.clone(), ..Default::default() };
                self.people.extend(Roster::read(client, request, 0, &deadline).await?.people);
            }
            self.people.entry(subject.clone()).or_insert(v1::PersonInfo { subject, ..Default::default() });
        }
        Ok(())
    }

    /// Whether disabling a subject would stop a principal, a credential or a sign-in.
    pub async fn knows(
        client: &Client,
        tenant: &str,
        subject: &str,
        deadline: impl Fn() -> Deadline,
    ) -> Result<bool, ClientError> {
        let request = v1::ListRequest { tenant: tenant.to_owned(), subject: subject.to_owned(), ..Default::default() };
        // A node also lists a mere alias, such as a user name, but only an address stops those who go by it.
        let stops = |it: &v1::PersonInfo| {
            subject.contains('@') || it.registered || !it.issuer.is_empty() || !it.linked.is_empty()
        };
        let roster = Roster::read(client, request.clone(), 0, &deadline).await?;
        Ok(roster.people.values().any(stops) || !client.all_credentials(request, deadline).await?.is_empty())
    }

    /// The disabled principal that stops a subject.
    pub fn disabled_by(&self, subject: &str) -> Option<&str> {
        self.people.get(subject).map(|person| person.disabled_by.as_str()).filter(|cause| !cause.is_empty())
    }

    /// A subject and those that are linked to it.
    pub fn subjects_of(&self, subject: &str) -> BTreeSet<String> {
        let linked = self.people.get(subject).into_iter().flat_map(|person| person.linked.iter().cloned());
        linked.chain([subject.to_owned()]).collect()
    }

    /// The warning about a principal whose owner matches nobody.
    pub fn owner_warning(&self, subject: &str) -> Option<String> {
        let owner = &self.people.get(subject).filter(|person| person.owner_unknown)?.owner;
        Some(unknown_owner(owner, subject))
    }

    /// The warning about a subject that should be enabled, and is not.
    pub fn disabled_warning(&self, subject: &str) -> Option<String> {
        let cause = self.disabled_by(subject)?;
        Some(format!("{subject} is disabled through the principal {cause}"))
    }
}

pub(super) fn unknown_owner(owner: &str, owned: &str) -> String {
    format!(
        "the owner {owner} of {owned} matches no principal, credential or sign-in yet; if it is misspelled, the real owner can \
         approve this principal's calls"
    )
}

fn person(v1::PrincipalInfo { subject, owner, disabled }: v1::PrincipalInfo) -> v1::PersonInfo {
    let disabled_by = if disabled { subject.clone() } else { String::new() };
    v1::PersonInfo { subject, owner, disabled_by, registered: true, ..Default::default() }
}

/// The means by which a tenant's people act, without those that the caller may not list.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Access {
    /// The credentials that have not ended.
    pub credentials: Vec<v1::CredentialInfo>,
    /// The subject and the fingerprint of each enrolled signing key.
    pub keys: Vec<(String, String)>,
    /// The trusted issuers.
    pub issuers: Vec<v1::Issuer>,
    /// The subjects that have had credentials, and only those of agents.
    agents: BTreeSet<String>,
}

impl Access {
    /// Reads the three lists.
    pub async fn read(client: &Client, tenant: &str, deadline: impl Fn() -> Deadline) -> Result<Access, ClientError> {
        let request = || v1::ListRequest { tenant: tenant.to_owned(), ..Default::default() };
        let mut credentials = unless_refused(client.all_credentials(request(), &deadline).await)?.unwrap_or_default();
        let subjects = |are_agents: bool| -> BTreeSet<String> {
            credentials.iter().filter(|it| (it.role == "agent") == are_agents).map(|it| it.subject.clone()).collect()
        };
        let agents = &subjects(true) - &subjects(false);
        credentials.retain(|info| !info.revoked && !info.expired);
        let issuers = unless_refused(client.all_issuers(request(), &deadline).await)?.unwrap_or_default();
        let signers = unless_refused(SignerList::read(client, tenant, deadline()).await)?;
        let keys = signers.iter().flat_map(SignerList::enrolled);
        let keys = keys.map(|listed| (listed.key.subject.clone(), listed.fingerprint.to_string())).collect();
        Ok(Access { credentials, keys, issuers, agents })
    }

    /// What a disabled subject can still use before [`PEOPLE_VERSION`], each with its remedy.
    pub fn left_before_people(&self, roster: &Roster, subject: &str) -> Vec<String> {
        let tokens = self.credentials.iter().filter(|it| it.subject == subject && it.issuer.is_empty());
        let tokens = tokens.filter(|it| it.role != "agent");
        let tokens = tokens.map(|it| format!("the {} credential {} (revoke it)", it.role, it.name));
        let keys = self.keys.iter().filter(|(holder, _)| holder == subject);
        let keys = keys.map(|(_, key)| format!("the signing key {key} (see `assent signer revoke`)"));
        let is_address = subject.contains('@') && !self.agents.contains(subject);
        // Such an issuer's people have other subjects than their addresses.
        let hides_addresses = |issuer: &&v1::Issuer| {
            let is_own_subject = roster.people.get(subject).is_some_and(|person| person.issuer == issuer.name)
                || (issuer.subject_claim == "email" && subject.starts_with(&issuer.subject_prefix));
            is_address && !is_own_subject && issuer.roles.iter().any(|mapping| mapping.role != "agent")
        };
        let sign_ins = self.issuers.iter().filter(hides_addresses).map(|issuer| {
            format!("any sign-in at the issuer {} (disable the person's subject instead of the address)", issuer.name)
        });
        tokens.chain(keys).chain(sign_ins).collect()
    }
}

fn unless_refused<T>(response: Result<T, ClientError>) -> Result<Option<T>, ClientError> {
    match response {
        Err(ClientError::Refused { .. }) => Ok(None),
        response => response.map(Some),
    }
}
