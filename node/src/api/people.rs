//! The list of a tenant's people and agents, and their display names.

use std::collections::BTreeSet;

use assent_kernel::command::{Caller, Role};
use assent_kernel::decide::people::{Person, is_known_name};
use assent_kernel::event::NAME_ROLE;
use assent_kernel::rules::knows_people;
use assent_kernel::state::keys::{HolderRecord, PersonRecord};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::{Seq, TenantId};
use assent_ledger::subject::as_written;
use assent_proto::v1::{ListRequest, PeopleResponse, PersonInfo};

use super::scans::Scan;
use super::state::{Page, tenant_of};
use super::{Api, errors};
use crate::consensus::outcome::ApiError;
use crate::lifecycle::payload_reads::Disclosure;

pub(super) async fn list(scan: &Scan, request: ListRequest) -> Result<PeopleResponse, ApiError> {
    if matches!(scan.caller.role, Role::Agent | Role::Reporter | Role::Reviewer) {
        return Err(ApiError::forbidden("agents, reporters and reviewers may not list people"));
    }
    let tenant = tenant_of(&request.tenant, &scan.caller)?;
    let (of, only) = (tenant.clone(), as_written(&request.subject));
    let step = move |api: &Api, page: &mut Page<PersonInfo>| {
        let mut subjects = BTreeSet::from_iter((!only.is_empty()).then(|| only.clone()));
        for key in [StateKey::Principal, StateKey::Holder, StateKey::Person].into_iter().filter(|_| only.is_empty()) {
            let rows = api.node.store().records(|name| key(of.clone(), name), &page.after, page.rows_wanted());
            subjects.extend(rows.map_err(errors::storage)?.into_iter().map(|(subject, _)| subject));
        }
        let rows = subjects.into_iter().take(page.rows_wanted()).map(|subject| (subject, ())).collect();
        let view = api.node.store().view();
        page.add(rows, |_, subject, ()| info(view.as_ref(), &of, subject));
        Ok(())
    };
    let (mut people, next_after) = Page::fill(scan, request, step).await?;
    if reads_names(&scan.caller, &tenant) {
        let add_names = move |api: &Api| {
            for person in people.iter_mut().filter(|person| person.name_seq != 0) {
                person.display_name = api.stored_text(Seq(person.name_seq), NAME_ROLE).unwrap_or_default();
            }
            Ok(people)
        };
        people = scan.slice(add_names).await?;
        let payloads = people.iter().filter(|person| !person.display_name.is_empty()).count();
        scan.api.node.count_payload_reads(&tenant, &scan.caller, Disclosure { payloads, ..Disclosure::default() });
    }
    Ok(PeopleResponse { people, next_after })
}

/// A name is payload text, which operators read only in their own tenant.
fn reads_names(caller: &Caller, tenant: &TenantId) -> bool {
    caller.role == Role::Auditor || (caller.role != Role::Monitor && caller.tenant == *tenant)
}

/// `None` for a subject of which nothing is known.
fn info(state: &impl StateRead, tenant: &TenantId, subject: String) -> Option<PersonInfo> {
    let principal = match state.named(StateKey::Principal, tenant, &[&subject]).as_deref() {
        Some(Record::Principal(known)) => Some(known.clone()),
        _ => None,
    };
    let (record, holder) = (PersonRecord::of(state, tenant, &subject), HolderRecord::of(state, tenant, &subject));
    let person = Person::of(state, tenant, &subject);
    let (name_seq, disabled_by) = (person.name_entry().map_or(0, |seq| seq.0), person.disabled_by(state, tenant));
    if disabled_by.is_none() && !is_known_name(state, tenant, &subject) {
        return None;
    }
    let owner = principal.as_ref().and_then(|known| known.owner.clone());
    // Names are indexed only from kernel version 13 on.
    let is_unknown = |owner: &String| knows_people(state) && !is_known_name(state, tenant, owner);
    let credential_roles: Vec<String> = record.current_roles().map(|role| role.to_string()).collect();
    let (issuer, signed_in) = record.sign_in.unzip();
    let policy_roles = record.policy_roles.into_iter().filter(|_| !credential_roles.is_empty());
    let policy_roles: BTreeSet<String> = policy_roles.map(|(_, role)| role).collect();
    Some(PersonInfo {
        subject,
        linked: record.linked,
        display_name: String::new(),
        name_seq,
        registered: principal.is_some(),
        owner_unknown: owner.as_ref().is_some_and(is_unknown),
        owner: owner.unwrap_or_default(),
        disabled_by: disabled_by.unwrap_or_default(),
        issuer: issuer.or_else(|| Some(holder?.person?.issuer)).unwrap_or_default(),
        last_sign_in: signed_in.map(|time| time.to_string()).unwrap_or_default(),
        credential_roles,
        policy_roles: policy_roles.into_iter().collect(),
    })
}

impl Api {
    /// A person's display name and its entry, unless it was erased or has expired.
    pub(super) fn display_name(&self, tenant: &TenantId, subject: &str) -> Option<(Seq, String)> {
        let entry = Person::of(self.node.store().view().as_ref(), tenant, subject).name_entry()?;
        Some((entry, self.stored_text(entry, NAME_ROLE)?))
    }
}
