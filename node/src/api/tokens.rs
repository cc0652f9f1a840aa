//! Signed tokens for what was allowed, and the keys to verify them with. Everything in a token is taken from the record.

use assent_kernel::event::{EventBody, INPUT_ROLE, REPLACEMENT_ROLE};
use assent_kernel::replay::Recorded;
use assent_kernel::verdict::Verdict;
use assent_ledger::ids::{Seq, Time};
use assent_ledger::keys::Role;
use assent_ledger::token::{LIFE_SECONDS_MAX, OFFLINE, Token};
use assent_proto::v1::{EvaluateResponse, TokenKey, TokenKeysResponse};
use assent_requests::{NamedCall, call_hash};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;

use super::{Api, errors};
use crate::consensus::outcome::ApiError;

const MICROS: u64 = 1_000_000;

impl Api {
    /// A token for what was decided; nothing where this executor may not run it.
    ///
    /// `redeemed_by` is the executor that has redeemed the decision in the same step. A call that runs already needs no token, except where nobody will ask the
    /// ledger whether the token was used.
    pub(super) fn token(
        &self,
        response: &EvaluateResponse,
        audience: &str,
        redeemed_by: Option<&str>,
    ) -> Result<Option<String>, ApiError> {
        let terms = response.terms.clone().unwrap_or_default();
        let Some(redeemable) = Time::parse(terms.token_expires.as_bytes()) else { return Ok(None) };
        let is_others = !terms.audience.is_empty() && terms.audience != audience;
        let is_due = match audience.starts_with(OFFLINE) {
            true => redeemed_by == Some(audience),
            false => response.redemption.is_none(),
        };
        // Tools check the token with their own clocks.
        let times = self.node.clock().times();
        let (issued, lead) = (times.external.0 / MICROS, times.ledger.0.saturating_sub(times.external.0));
        let expires = (redeemable.0.saturating_sub(lead) / MICROS).min(issued + LIFE_SECONDS_MAX);
        if is_others || !is_due || expires <= issued {
            return Ok(None);
        }
        let leaf = self.node.store().entry(Seq(response.seq)).map_err(errors::storage)?;
        let leaf = leaf.ok_or_else(|| ApiError::internal("a decision is missing"))?;
        let recorded = Recorded::read(&leaf).map_err(|e| ApiError::internal(e.to_string()))?;
        let Some(EventBody::Decision(decision)) = &recorded.body else { return Ok(None) };
        let replaced = decision.effective == Verdict::Compute;
        let role = if replaced { REPLACEMENT_ROLE } else { INPUT_ROLE };
        let Some(commitment) = recorded.commitment(role) else { return Ok(None) };
        let stored = self.node.store().payload(&recorded.entry.tenant, commitment).map_err(errors::storage)?;
        let salt: [u8; 32] = response.request_salt.as_ref().try_into().unwrap_or_default();
        let subject = decision.subject.clone().unwrap_or_default();
        let tool =
            decision.effects.replacement_tool.clone().filter(|_| replaced).unwrap_or_else(|| decision.tool.clone());
        let call = stored.and_then(|arguments| {
            let (tenant, environment) = (recorded.entry.tenant.as_str(), decision.environment.as_str());
            call_hash(
                &NamedCall { tenant, environment, subject: &subject, tool: &tool, arguments: &arguments.bytes },
                &salt,
            )
        });
        let Some(call) = call else { return Ok(None) };
        let token = Token {
            issuer: self.node.origin().to_string(),
            audience: audience.to_owned(),
            tenant: recorded.entry.tenant.to_string(),
            environment: decision.environment.clone(),
            subject,
            on_behalf_of: decision.effects.chain.clone(),
            tool,
            call,
            salt,
            decision_id: response.decision_id.clone(),
            seq: response.seq,
            policy: decision.bundle,
            constraints: terms.constraints.into_iter().map(|detail| (detail.name, detail.value)).collect(),
            obligations: terms.obligations.into_iter().map(|obligation| obligation.kind).collect(),
            issued,
            expires,
        };
        self.node.receipts().token(&token).map(Some)
    }

    /// The keys with which nodes sign tokens now.
    pub(super) fn token_keys(&self) -> Result<TokenKeysResponse, ApiError> {
        let size = self.node.store().progress().borrow().size;
        let Some(Ok(keyring)) = self.node.keyring() else { return Ok(TokenKeysResponse::default()) };
        let keys = keyring.keys().filter(|key| key.role == Role::Receipt && key.valid_at(size));
        let keys = keys.map(|key| TokenKey {
            kty: "OKP".to_owned(),
            crv: "Ed25519".to_owned(),
            alg: "EdDSA".to_owned(),
            r#use: "sig".to_owned(),
            kid: key.key_name.clone(),
            x: BASE64.encode(key.public_key.as_bytes()),
        });
        Ok(TokenKeysResponse { keys: keys.collect() })
    }
}
