//! Examples of application events and of counts of refused requests.

use assent_kernel::command::{CommandBody, RefusalCount};
use assent_kernel::event::{ApplicationEvent, EventBody, RequestsRefused};
use assent_kernel::terms::audit::AccessRefusal;
use assent_ledger::ids::Time;

use crate::application_events::full_event;
use crate::support::agent;

fn count() -> RefusalCount {
    let mut caller = agent("acme", Some("subject"));
    caller.credential = "credential".into();
    RefusalCount::one(caller, "Admin.SealNow".into(), AccessRefusal::PermissionDenied, Time(12))
}

pub fn commands() -> Vec<CommandBody> {
    vec![CommandBody::RecordEvent(Box::new(full_event())), CommandBody::RecordRefusedRequests(Box::new(count()))]
}

pub fn events() -> Vec<EventBody> {
    vec![ApplicationEvent::from(&full_event()).into(), RequestsRefused::from(&count()).into()]
}
