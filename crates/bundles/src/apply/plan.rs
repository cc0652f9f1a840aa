//! A plan: the differences between the files and the ledger, each with the requests that remove it.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::hash::Hash;
use assent_ledger::subject::as_written;
use assent_sdk::{Client, CommandRequest, Deadline, v1};
use futures::future::LocalBoxFuture;
use serde::Serialize;

use super::documents::Declaration;
use super::error::ApplyError;
use super::review::Review;
use super::roster::PEOPLE_VERSION;

/// The connection over which a plan is made and applied.
#[derive(Clone, Copy)]
pub struct Ledger<'a> {
    pub(super) client: &'a Client,
    pub(super) deadline: &'a dyn Fn() -> Deadline,
    pub(super) on_activation: fn(&Hash, u64),
}

impl<'a> Ledger<'a> {
    /// `deadline` is called for each request, and `on_activation` with the hash and the entry of each policy that is activated.
    pub fn new(client: &'a Client, deadline: &'a dyn Fn() -> Deadline, on_activation: fn(&Hash, u64)) -> Self {
        Ledger { client, deadline, on_activation }
    }

    pub(super) fn deadline(self) -> Deadline {
        (self.deadline)()
    }

    /// Sends a command and returns the position of its first entry.
    pub(super) async fn send(
        self,
        request: impl CommandRequest<Response = v1::CommandResponse>,
    ) -> Result<u64, ApplyError> {
        Ok(request.send(self.client, self.deadline()).await?.first_seq)
    }
}

/// The effect of a plan on one resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Action {
    /// Creates the resource.
    Create,
    /// Changes the resource.
    Update,
    /// Disables or revokes the resource; the ledger deletes nothing.
    Remove,
    /// A difference that no request can remove.
    Conflict,
    /// A resource that is left as it is, although the files do not describe its state.
    Keep,
    /// A difference that a plan leaves to a person, and that stops no other change.
    Drift,
}

impl Action {
    /// The character that marks the action in a plan.
    pub const fn sign(self) -> char {
        match self {
            Action::Create => '+',
            Action::Update => '~',
            Action::Remove => '-',
            Action::Conflict => '!',
            Action::Keep => '#',
            Action::Drift => '?',
        }
    }
}

/// A resource of a tenant, or the tenant itself.
#[derive(Debug, Clone, Copy)]
pub struct Resource<'a> {
    pub tenant: &'a str,
    pub kind: &'static str,
    /// Empty for a kind that a tenant has once.
    pub name: &'a str,
}

impl Resource<'_> {
    pub fn item(self, action: Action, detail: impl Into<String>) -> Item {
        let Resource { tenant, kind, name } = self;
        Item { action, tenant: tenant.to_owned(), kind, name: name.to_owned(), detail: detail.into() }
    }
}

/// One line of a plan.
#[derive(Debug)]
#[non_exhaustive]
pub struct Item {
    /// The effect on the resource.
    pub action: Action,
    /// The resource's tenant.
    pub tenant: String,
    /// The kind of resource, such as `policy`.
    pub kind: &'static str,
    /// The resource's name; empty for a kind that a tenant has once.
    pub name: String,
    /// The difference, for people. Like the name, it may contain untrusted text.
    pub detail: String,
}

/// A difference that can be removed.
#[non_exhaustive]
pub struct Change<'a> {
    /// The difference.
    pub item: Item,
    /// Whether the files revoke or disable the resource explicitly, and it is not the caller's own. Such a change should be applied even if
    /// the plan has conflicts, or another change fails.
    pub is_revocation: bool,
    /// Does nothing until it is awaited, and then returns the position of its entry.
    pub step: LocalBoxFuture<'a, Result<u64, ApplyError>>,
}

/// The order of a plan's changes.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    /// It must not wait for a change that may fail.
    Revocation,
    /// Each tenant with its leavers, whom the ledger cannot disable before.
    TenantEnabling,
    Change,
    /// What is pruned must be replaced first.
    Pruning,
    /// The ledger refuses the other changes of a disabled tenant.
    TenantDisabling,
    /// Nothing can be applied afterwards.
    OwnCredential,
}

/// The result of comparing the files with the ledger.
pub struct Plan<'a> {
    pub(super) ledger: Ledger<'a>,
    pub(super) declared: &'a Declaration,
    pub(super) prunes: bool,
    pub(super) kernel_version: u32,
    /// `None` if the node cannot tell.
    pub(super) caller: Option<v1::WhoamiResponse>,
    /// The caller's subject and those that are linked to it.
    pub(super) own_subjects: BTreeSet<String>,
    /// The changes, in the order in which they must be applied.
    pub changes: Vec<Change<'a>>,
    /// The differences that no request can remove. With any of them, only revocations should be applied.
    pub conflicts: Vec<Item>,
    /// The resources that are left as they are. Those with [`Action::Drift`] differ from the files.
    pub notes: Vec<Item>,
    /// The first read that failed. The plan is then incomplete, and only its revocations should be applied.
    pub failure: Option<ApplyError>,
    /// The checks that follow the changes.
    pub review: Review<'a>,
}

impl<'a> Plan<'a> {
    pub(super) fn new(
        ledger: Ledger<'a>,
        declared: &'a Declaration,
        prunes: bool,
        kernel_version: u32,
        caller: Option<v1::WhoamiResponse>,
    ) -> Self {
        Plan {
            ledger,
            declared,
            prunes,
            kernel_version,
            caller,
            own_subjects: BTreeSet::new(),
            changes: Vec::new(),
            conflicts: Vec::new(),
            notes: Vec::new(),
            failure: None,
            review: Review { ledger, tenants: BTreeMap::new() },
        }
    }

    /// Keeps a failed read from hiding the revocations of other resources. Planning stops only if the ledger seems to be unreachable.
    pub(super) fn tolerate<T>(&mut self, planned: Result<T, ApplyError>) -> Result<Option<T>, ApplyError> {
        match planned {
            Ok(value) => Ok(Some(value)),
            Err(error) if self.failure.is_some() && !error.is_refusal() => Err(error),
            Err(error) => {
                self.failure.get_or_insert(error);
                Ok(None)
            }
        }
    }

    /// Puts the changes in the order of their stages.
    pub(super) fn sort(&mut self) {
        let mut changes = std::mem::take(&mut self.changes);
        let tenants = |has: fn(&Change<'_>) -> bool| -> BTreeSet<String> {
            changes.iter().filter(|change| has(change)).map(|change| change.item.tenant.clone()).collect()
        };
        let enabled = tenants(|change| (change.item.kind, change.item.action) == ("tenant", Action::Update));
        let changed = tenants(|change| !change.is_revocation);
        changes.sort_by_key(|Change { item, is_revocation, .. }| match (item.kind, item.action, is_revocation) {
            _ if self.ends_caller(item) => Stage::OwnCredential,
            ("tenant", Action::Update, _) => Stage::TenantEnabling,
            ("tenant", Action::Remove, _) if changed.contains(&item.tenant) => Stage::TenantDisabling,
            ("principal", _, true) if enabled.contains(&item.tenant) => Stage::TenantEnabling,
            (_, _, true) => Stage::Revocation,
            // A subject must leave one person before it joins another, so unlinking keeps its place among the changes.
            (kind, Action::Remove, false) if kind != "link" => Stage::Pruning,
            (_, _, false) => Stage::Change,
        });
        for change in &mut changes {
            // After a conflict, the caller needs its credential to repeat the command.
            change.is_revocation &= self.caller.is_some() && !self.ends_caller(&change.item);
        }
        self.changes = changes;
    }

    /// Whether a change can end the caller's own credential.
    pub(super) fn ends_caller(&self, item: &Item) -> bool {
        let Some(caller) = self.caller.as_ref().filter(|caller| caller.tenant == item.tenant) else { return false };
        match (item.kind, item.action) {
            ("credential", Action::Remove) => item.name == caller.name,
            ("principal", Action::Remove) => {
                let claims = caller.claims.iter().map(|claim| as_written(&claim.value));
                let mut names = self.own_subjects.iter().cloned().chain(claims);
                self.own_subjects.contains(&item.name) || names.any(|name| has_address(&name, &item.name))
            }
            ("issuer", Action::Update | Action::Remove) => item.name == caller.issuer,
            _ => false,
        }
    }

    /// Whether the plan has this change of a resource so far.
    pub(super) fn has(&self, action: Action, Resource { tenant, kind, name }: Resource<'_>) -> bool {
        let mut items = self.changes.iter().map(|change| &change.item);
        items.any(|item| (item.action, &*item.tenant, item.kind, &*item.name) == (action, tenant, kind, name))
    }

    /// Adds a conflict unless the ledger's kernel version has people, which `feature` needs.
    pub(super) fn supports_people(&mut self, resource: Resource<'_>, feature: &str) -> bool {
        let is_supported = self.kernel_version >= PEOPLE_VERSION;
        if !is_supported {
            self.conflict(resource, format!("{feature} needs kernel version {PEOPLE_VERSION}"));
        }
        is_supported
    }

    /// Adds a change.
    pub(super) fn change(&mut self, item: Item, step: impl Future<Output = Result<u64, ApplyError>> + 'a) {
        self.changes.push(Change { item, is_revocation: false, step: Box::pin(step) });
    }

    /// Adds a change that is a single request.
    pub(super) fn request(&mut self, item: Item, request: impl CommandRequest<Response = v1::CommandResponse>) {
        self.change(item, self.ledger.send(request));
    }

    /// Adds an explicit revocation, which depends on no other change.
    pub(super) fn revoke(&mut self, item: Item, request: impl CommandRequest<Response = v1::CommandResponse>) {
        self.changes.push(Change { item, is_revocation: true, step: Box::pin(self.ledger.send(request)) });
    }

    /// Handles a resource that the files omit: `step` removes it with `--prune`, and a note names it otherwise.
    pub(super) fn unlisted(
        &mut self,
        resource: Resource<'_>,
        removal: &str,
        step: impl Future<Output = Result<u64, ApplyError>> + 'a,
    ) {
        if self.prunes {
            self.change(resource.item(Action::Remove, removal), step);
        } else {
            self.keep(resource, format!("not in the files; --prune would {removal}"));
        }
    }

    pub(super) fn conflict(&mut self, resource: Resource<'_>, detail: impl Into<String>) {
        self.conflicts.push(resource.item(Action::Conflict, detail));
    }

    pub(super) fn drift(&mut self, resource: Resource<'_>, detail: impl Into<String>) {
        self.notes.push(resource.item(Action::Drift, detail));
    }

    pub(super) fn keep(&mut self, resource: Resource<'_>, detail: impl Into<String>) {
        self.notes.push(resource.item(Action::Keep, detail));
    }
}

/// Whether a name is an address in any letter case, with or without an issuer's prefix.
fn has_address(name: &str, address: &str) -> bool {
    let (name, address) = (name.to_ascii_lowercase(), address.to_ascii_lowercase());
    address.contains('@')
        && name.strip_suffix(&address).is_some_and(|prefix| prefix.is_empty() || prefix.ends_with(':'))
}

/// The tenant whose resources are being planned.
#[derive(Debug, Clone, Copy)]
pub struct Scope<'a> {
    pub tenant: &'a str,
    /// False if the plan creates the tenant, which then has nothing to list.
    pub exists: bool,
}

impl<'a> Scope<'a> {
    pub const fn resource(self, kind: &'static str, name: &'a str) -> Resource<'a> {
        Resource { tenant: self.tenant, kind, name }
    }

    /// The request for the first page of one of the tenant's lists.
    pub fn list_request(self) -> v1::ListRequest {
        v1::ListRequest { tenant: self.tenant.to_owned(), ..Default::default() }
    }
}
