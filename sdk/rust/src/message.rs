//! Verifying a message that a node returned to its recipient.

use assent_ledger::hash::sha256;
use assent_ledger::ids::{Origin, TenantId, Time};
use assent_ledger::keys::PublicKey;
use assent_ledger::message::MessageText;
use assent_proto::v1;

/// Why a message is not accepted.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum MessageError {
    #[error("its {0} is malformed")]
    Malformed(&'static str),
    #[error("its {0} is not the expected one")]
    Unexpected(&'static str),
    #[error("its payload does not match the signed hash")]
    Payload,
    #[error("its signature does not match the sender's key")]
    Signature,
}

/// Checks the response against the request, the client's ledger and tenant if it knows them, and the sender's signature.
pub(crate) fn verify(
    request: &v1::ReadMessageRequest,
    response: &v1::ReadMessageResponse,
    origin: Option<&str>,
    tenant: Option<&str>,
) -> Result<(), MessageError> {
    use MessageError::Malformed;
    let message = response.message.as_ref().ok_or(Malformed("envelope"))?;
    let differences = [
        ("entry", response.seq != request.seq),
        ("ledger", origin.is_some_and(|origin| origin != response.origin)),
        ("tenant", tenant.is_some_and(|tenant| tenant != response.tenant)),
        ("recipient", present(&request.subject).is_some_and(|subject| subject != message.recipient)),
    ];
    if let Some((field, _)) = differences.into_iter().find(|(_, differs)| *differs) {
        return Err(MessageError::Unexpected(field));
    }
    let payload_hash = sha256(&[&message.payload]);
    if message.payload_hash != payload_hash.0.as_slice() {
        return Err(MessageError::Payload);
    }
    let text = MessageText {
        origin: &Origin::new(response.origin.as_str()).map_err(|_| Malformed("origin"))?,
        tenant: &TenantId::new(response.tenant.as_str()).map_err(|_| Malformed("tenant"))?,
        schema_version: &message.schema_version,
        time: Time::parse(message.time.as_bytes()).ok_or(Malformed("time"))?,
        run_id: present(&message.run_id),
        trace_id: present(&message.trace_id),
        protocol: &message.protocol,
        capabilities: &message.capabilities,
        nonce: &message.nonce,
        expires_at: Time::parse(message.expires_at.as_bytes()).ok_or(Malformed("expiry"))?,
        sender_instance: present(&message.sender_instance),
        sender: &message.sender,
        recipient: &message.recipient,
        recipient_run: present(&message.recipient_run_id),
        content_type: &message.content_type,
        payload_hash,
    };
    let key = <[u8; 32]>::try_from(&*response.public_key).ok().and_then(|key| PublicKey::from_bytes(&key).ok());
    let signature = <[u8; 64]>::try_from(&*message.signature).map_err(|_| Malformed("signature"))?;
    key.ok_or(Malformed("key"))?.verify(&text.to_bytes(), &signature).map_err(|_| MessageError::Signature)
}

fn present(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

#[cfg(test)]
mod tests {
    use assent_ledger::keys::SecretKey;

    use super::*;

    const TIME: &str = "2026-01-02T03:04:05.000006Z";

    /// Verifies a correctly signed message after a change.
    fn changed(change: fn(&mut v1::ReadMessageResponse, &mut v1::RecordMessageRequest)) -> Result<(), MessageError> {
        let (key, hash) = (SecretKey::from_seed(&[1; 32]), sha256(&[b"hi"]));
        let text = format!(
            "assent/agent-message/1\nledger.example/a\nacme\nv1\n{TIME}\n\n\n1.0\n\nn\n{TIME}\n\nann\nbob\n\ntext/plain\n{hash}\n"
        );
        let mut message = v1::RecordMessageRequest {
            schema_version: "v1".into(),
            time: TIME.into(),
            protocol: "1.0".into(),
            nonce: "n".into(),
            expires_at: TIME.into(),
            sender: "ann".into(),
            recipient: "bob".into(),
            content_type: "text/plain".into(),
            payload: "hi".into(),
            payload_hash: hash.0.to_vec().into(),
            signature: key.sign(text.as_bytes()).to_vec().into(),
            ..Default::default()
        };
        let mut response = v1::ReadMessageResponse {
            seq: 7,
            origin: "ledger.example/a".into(),
            tenant: "acme".into(),
            public_key: key.public().as_bytes().to_vec().into(),
            ..Default::default()
        };
        change(&mut response, &mut message);
        response.message = Some(message);
        let request = v1::ReadMessageRequest { seq: 7, subject: "bob".into() };
        verify(&request, &response, Some("ledger.example/a"), Some("acme"))
    }

    #[test]
    fn a_message_verifies_only_as_it_was_signed_and_requested() {
        use MessageError::{Malformed, Payload, Signature, Unexpected};
        assert_eq!(changed(|_, _| ()), Ok(()));
        assert_eq!(changed(|_, message| message.payload = "ho".into()), Err(Payload));
        assert_eq!(changed(|_, message| message.sender = "eve".into()), Err(Signature));
        assert_eq!(changed(|_, message| message.capabilities = vec!["pay".into()]), Err(Signature));
        assert_eq!(changed(|_, message| message.recipient = "eve".into()), Err(Unexpected("recipient")));
        assert_eq!(changed(|response, _| response.seq = 8), Err(Unexpected("entry")));
        assert_eq!(changed(|response, _| response.origin.push('b')), Err(Unexpected("ledger")));
        assert_eq!(changed(|response, _| response.tenant.push('b')), Err(Unexpected("tenant")));
        assert_eq!(changed(|response, _| response.public_key.clear()), Err(Malformed("key")));
    }
}
