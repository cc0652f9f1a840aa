//! A plan: the differences between the files and the ledger, each with the requests that remove it.

use core::fmt;

use assent_sdk::{Client, CommandRequest, v1};
use futures::future::LocalBoxFuture;
use serde::Serialize;
use serde_json::json;

use crate::connection::context::Context;
use crate::terminal::output::{CliError, Out, plain};

/// The connection over which a plan is made and applied.
#[derive(Clone, Copy)]
pub struct Ledger<'a> {
    pub context: &'a Context,
    pub client: &'a Client,
}

impl Ledger<'_> {
    /// Sends a command and returns the position of its first entry.
    pub async fn send(self, request: impl CommandRequest<Response = v1::CommandResponse>) -> Result<u64, CliError> {
        Ok(request.send(self.client, self.context.deadline()).await?.first_seq)
    }
}

/// The effect of a plan on one resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Action {
    Create,
    Update,
    /// Disables or revokes the resource; the ledger deletes nothing.
    Remove,
    /// A difference that no request can remove.
    Conflict,
    /// A resource that is left as it is, although the files do not describe its state.
    Keep,
}

impl Action {
    pub const fn is_removal(self) -> bool {
        matches!(self, Action::Remove)
    }

    const fn sign(self) -> char {
        match self {
            Action::Create => '+',
            Action::Update => '~',
            Action::Remove => '-',
            Action::Conflict => '!',
            Action::Keep => '#',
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
pub struct Item {
    pub action: Action,
    tenant: String,
    kind: &'static str,
    name: String,
    detail: String,
}

impl Item {
    pub fn is_credential_of(&self, caller: &v1::WhoamiResponse) -> bool {
        self.kind == "credential" && self.tenant == caller.tenant && self.name == caller.name
    }

    /// Prints the line, with the entry that recorded the change if it was applied.
    pub fn print(&self, out: Out, seq: Option<u64>) -> Result<(), CliError> {
        let Item { action, tenant, kind, name, detail } = self;
        let value = json!({
            "action": action, "tenant": tenant, "kind": kind, "name": name, "detail": detail,
            "seq": seq.map(|seq| seq.to_string()),
        });
        out.emit(&value, || seq.map_or_else(|| self.to_string(), |seq| format!("{self} (entry {seq})")))
    }
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.action.sign(), self.tenant, self.kind)?;
        for (separator, text) in [(" ", &self.name), (": ", &self.detail)] {
            if !text.is_empty() {
                write!(f, "{separator}{}", plain(text))?;
            }
        }
        Ok(())
    }
}

/// A difference that can be removed.
pub struct Change<'a> {
    pub item: Item,
    /// Does nothing until it is awaited, and then returns the position of its entry.
    pub step: LocalBoxFuture<'a, Result<u64, CliError>>,
}

/// The result of comparing the files with the ledger.
pub struct Plan<'a> {
    pub ledger: Ledger<'a>,
    pub prunes: bool,
    pub changes: Vec<Change<'a>>,
    pub conflicts: Vec<Item>,
    pub notes: Vec<Item>,
}

impl<'a> Plan<'a> {
    pub const fn new(ledger: Ledger<'a>, prunes: bool) -> Self {
        Plan { ledger, prunes, changes: Vec::new(), conflicts: Vec::new(), notes: Vec::new() }
    }

    /// Adds a change.
    pub fn change(&mut self, item: Item, step: impl Future<Output = Result<u64, CliError>> + 'a) {
        self.changes.push(Change { item, step: Box::pin(step) });
    }

    /// Adds a change that is a single request.
    pub fn request(&mut self, item: Item, request: impl CommandRequest<Response = v1::CommandResponse>) {
        self.change(item, self.ledger.send(request));
    }

    /// Handles a resource that the files omit: `step` removes it with `--prune`, and a note names it otherwise.
    pub fn unlisted(
        &mut self,
        resource: Resource<'_>,
        removal: &str,
        step: impl Future<Output = Result<u64, CliError>> + 'a,
    ) {
        if self.prunes {
            self.change(resource.item(Action::Remove, removal), step);
        } else {
            self.keep(resource, format!("not in the files; --prune would {removal}"));
        }
    }

    pub fn conflict(&mut self, resource: Resource<'_>, detail: impl Into<String>) {
        self.conflicts.push(resource.item(Action::Conflict, detail));
    }

    pub fn keep(&mut self, resource: Resource<'_>, detail: impl Into<String>) {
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
