//! Who is signed in. Stored sessions are encrypted, and a browser never gets a ledger token.
//!
//! A session has two secrets. One is an `HttpOnly` cookie, which scripts cannot read but which browsers send to every port of the host. The
//! other is a key that the page keeps in its origin's storage, which other ports cannot read. A request needs both.

pub(crate) mod cookie;
mod credential;
pub(crate) mod links;
mod person;
pub(crate) mod renewal;
mod secret;
pub(crate) mod store;
pub(crate) mod throttle;
pub(crate) mod vault;

pub use credential::Role;
pub(crate) use credential::{Credential, Token};
pub(crate) use person::end_session_of;
pub use person::{Person, UnconfirmedPerson};

/// The header with the session's key. Before sign-in, any value shows that a script of the console's own page sent the request.
pub const KEY_HEADER: &str = "x-assent-console";
