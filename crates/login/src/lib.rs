//! Signing in with OpenID Connect: the authorization code flow with PKCE, the device flow, the exchange of the ID token for a credential, and its renewal.
//!
//! This crate checks that a response and an ID token belong to the attempt. The ledger's leader verifies the token's signature and lifetime.

mod attempt;
mod browser;
mod device;
mod error;
mod http;
mod id_token;
mod limits;
mod login;
mod provider;
mod secret;

pub use attempt::Attempt;
pub use browser::open_browser;
pub use device::DeviceCode;
pub use error::LoginError;
pub use login::{Credential, Login};
pub use provider::{Provider, Registration, Tokens, parameter};
pub use secret::Secret;
