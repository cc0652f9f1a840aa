//! A plan: the differences between the files and the ledger, each with the requests that remove it.

use assent_ledger::hash::Hash;
use assent_sdk::{Client, CommandRequest, Deadline, v1};
use futures::future::LocalBoxFuture;
use serde::Serialize;

use super::error::ApplyError;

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

impl Item {
    /// Whether the change can end the caller's own credential.
    pub(super) fn concerns(&self, caller: &v1::WhoamiResponse) -> bool {
        let own = match (self.kind, self.action) {
            ("credential", Action::Remove) => &caller.name,
            ("principal", Action::Remove) => &caller.subject,
            ("issuer", Action::Update | Action::Remove) => &caller.issuer,
            _ => return false,
        };
        self.tenant == caller.tenant && self.name == *own
    }
}

/// A difference that can be removed.
#[non_exhaustive]
pub struct Change<'a> {
    /// The difference.
    pub item: Item,
    /// Whether the files revoke or disable the resource explicitly, and it is not the caller's own. Such a change should be applied even if
    /// the plan has conflicts.
    pub is_revocation: bool,
    /// Does nothing until it is awaited, and then returns the position of its entry.
    pub step: LocalBoxFuture<'a, Result<u64, ApplyError>>,
}

/// The result of comparing the files with the ledger.
pub struct Plan<'a> {
    pub(super) ledger: Ledger<'a>,
    pub(super) prunes: bool,
    /// The changes, in the order in which they must be applied.
    pub changes: Vec<Change<'a>>,
    /// The differences that no request can remove. With any of them, only revocations should be applied.
    pub conflicts: Vec<Item>,
    /// The resources that are left as they are. Those with [`Action::Drift`] differ from the files.
    pub notes: Vec<Item>,
}

impl<'a> Plan<'a> {
    pub(super) const fn new(ledger: Ledger<'a>, prunes: bool) -> Self {
        Plan { ledger, prunes, changes: Vec::new(), conflicts: Vec::new(), notes: Vec::new() }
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
