//! Checks `--tenant` and `--environment` against the record, so that a mistyped name is an error and not an empty success.

use std::collections::BTreeSet;

use assent_kernel::event::EventBody;
use assent_kernel::replay::Recorded;

use super::{ReplayError, Task};
use crate::terminal::printable;

/// The most names that an error lists.
const LISTED_MAX: usize = 10;

/// The names that occur in a record.
#[derive(Default)]
pub struct Names {
    tenants: BTreeSet<String>,
    /// Those of the selected tenants.
    environments: BTreeSet<String>,
}

impl Names {
    /// Notes the names of an entry.
    pub fn add(&mut self, task: &Task, recorded: &Recorded) {
        let tenant = &recorded.entry.tenant;
        let is_named = task.tenant.as_deref() == Some(tenant.as_str());
        if is_named || !tenant.is_system() {
            insert(&mut self.tenants, tenant.as_str());
        }
        if is_named || task.tenant.is_none() {
            match &recorded.body {
                Some(EventBody::Decision(body)) => insert(&mut self.environments, &body.environment),
                Some(EventBody::BundleActivated(body)) => insert(&mut self.environments, &body.environment),
                _ => {}
            }
        }
    }

    /// Fails if a filter names something that the record does not contain.
    pub fn check(&self, task: &Task) -> Result<(), ReplayError> {
        let filters =
            [("tenant", &task.tenant, &self.tenants), ("environment", &task.selection.environment, &self.environments)];
        for (noun, wanted, known) in filters {
            if let Some(wanted) = wanted.as_ref().filter(|wanted| !known.contains(*wanted)) {
                let reason = format!("no entry belongs to the {noun} {wanted:?}; --{noun} can be: {}", listed(known));
                return Err(ReplayError::Malformed { path: task.dir.clone(), reason });
            }
        }
        Ok(())
    }
}

fn insert(names: &mut BTreeSet<String>, name: &str) {
    if !names.contains(name) {
        names.insert(name.to_owned());
    }
}

fn listed(names: &BTreeSet<String>) -> String {
    let shown = names.iter().take(LISTED_MAX).map(|name| printable(name)).collect::<Vec<_>>().join(", ");
    match names.len() {
        0 => "(none in this record)".to_owned(),
        count if count > LISTED_MAX => format!("{shown} and {} more", count - LISTED_MAX),
        _ => shown,
    }
}
