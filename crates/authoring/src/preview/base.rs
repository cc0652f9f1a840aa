//! Loads a tenant's checked state at a base from a node.

use assent_kernel::replay::{BaseError, BaseState};
use assent_ledger::ids::TenantId;
use assent_sdk::{ClientError, Deadline, v1};

use crate::error::{AuthoringError, blocking};
use crate::reader::{Reader, parse};

/// Downloads a base's parts and checks them against its seal.
pub(super) async fn load(reader: &Reader, tenant: &str, base: &v1::Base) -> Result<BaseState, AuthoringError> {
    if base.destroyed {
        return Err(AuthoringError::Failed("an erasure or the end of retention destroyed its key".to_owned()));
    }
    let mut parts = Vec::new();
    for part in &base.parts {
        parts.push(reader.client.base_state(tenant, base.size, &part.id, || Deadline::after(reader.timeout)).await?);
    }
    let seal = reader.of(TenantId::system().as_str()).starting_at(base.size.saturating_sub(1)).first().await?;
    let seal = parse(Vec::from_iter(seal)).await?.pop();
    let check = move || {
        let (seal, (system, others)) = seal.zip(parts.split_first()).ok_or(BaseError::NoSeal)?;
        let mut state = BaseState::new(&seal, system)?;
        others.iter().try_for_each(|part| state.add(part, None)).map(|()| state)
    };
    blocking(move || check().map_err(|error| AuthoringError::Failed(error.to_string()))).await
}

/// Whether an error concerns the node or the archive, so that no other base would load either.
pub(super) fn is_outage(error: &AuthoringError) -> bool {
    match error {
        AuthoringError::Client(ClientError::Refused { code, .. }) => code != "NOT_FOUND",
        AuthoringError::Client(error) => !matches!(error, ClientError::Protocol(_)),
        _ => false,
    }
}
