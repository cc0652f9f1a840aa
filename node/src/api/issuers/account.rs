//! One account under several issuers of its provider. Links join only some of its subjects, and only after each has signed in.

use assent_kernel::command::{Issuer, Role, VerifiedToken};
use assent_kernel::decide::people::Person;
use assent_kernel::refusal::Refusal;
use assent_kernel::rules::knows_people;
use assent_kernel::state::StateRead;
use assent_kernel::state::keys::{HolderRecord, IssuersRecord, PersonRecord};
use assent_kernel::terms::issuer::matches_pattern;
use assent_kernel::terms::person::{account_claim, escaped};

use super::errors::TokenError;
use super::jwt::Jwt;
use super::person::{is_unverified, subject};

/// What the issuers of one provider call the bearer of a token.
pub struct Account {
    /// The issuers for people whose subjects are accounts, each with the subject that it would give the token, and whether its patterns match.
    subjects: Vec<(String, Option<(String, bool)>)>,
    /// Whether the subjects of the issuer that accepted the token are accounts.
    is_subject: bool,
}

impl Account {
    pub(super) fn of(jwt: &Jwt<'_>, accepted: &Issuer, trusted: &IssuersRecord) -> Account {
        let subject_at = |issuer: &Issuer| {
            let claim = subject(jwt, issuer).filter(|_| !is_unverified(jwt, issuer, &issuer.subject_claim))?;
            let matches = issuer.subjects.iter().any(|pattern| matches_pattern(pattern, &claim));
            Some((format!("{}{}", issuer.subject_prefix, escaped(&claim)), matches))
        };
        let names_people = |issuer: &Issuer| {
            issuer.roles.iter().any(|it| !matches!(it.role, Role::Agent | Role::Reviewer | Role::Recorder))
        };
        let all = trusted.issuers.iter().map(|known| &known.issuer);
        let own = all.filter(|it| it.url == accepted.url && account_claim(it).is_some() && names_people(it));
        let subjects = own.map(|issuer| (issuer.name.clone(), subject_at(issuer))).collect();
        Account { subjects, is_subject: account_claim(accepted).is_some() }
    }

    /// Whether people can sign in with the accounts of this provider.
    pub(super) const fn may_be_personal(&self) -> bool {
        !self.subjects.is_empty()
    }

    /// Refuses a chosen name that spells another account's subject, and an account that is disabled under another subject.
    pub fn check(&self, state: &impl StateRead, token: &VerifiedToken) -> Result<(), Refusal> {
        let VerifiedToken { tenant, subject, .. } = token;
        let latest = [
            PersonRecord::of(state, tenant, subject).sign_in.map(|(issuer, _)| issuer),
            HolderRecord::of(state, tenant, subject).and_then(|holder| Some(holder.person?.issuer)),
        ];
        let is_taken = self.subjects.iter().any(|(issuer, own)| {
            own.as_ref().is_none_or(|(own, _)| own != subject) && latest.iter().flatten().any(|known| known == issuer)
        });
        if is_taken && !self.is_subject {
            return Err(Refusal::TokenRefused { reason: TokenError::SubjectTaken.to_string() });
        }
        // The tokens of an agent that many users share name the user that it acts for.
        let is_stoppable = knows_people(state) && (self.is_subject || token.role != Role::Agent);
        let is_disabled = self.subjects.iter().any(|(issuer, other)| {
            let Some((other, matches)) = other else { return false };
            let known = PersonRecord::of(state, tenant, other);
            // Removing a leaver from the issuer's patterns must not lift the switch.
            (*matches || known.sign_in.is_some_and(|(latest, _)| latest == *issuer))
                && !known.is_separate
                && Person::of(state, tenant, other).disabled_by(state, tenant).is_some()
        });
        if is_stoppable && is_disabled && !PersonRecord::of(state, tenant, subject).is_separate {
            return Err(Refusal::PrincipalDisabled);
        }
        Ok(())
    }
}
