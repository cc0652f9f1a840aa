//! An operator's word that the ledger goes on without its anchors, or without what they lack. It is on the record before it holds.

use assent_kernel::command::{Caller, Command, CommandBody, OfferedSource, RequestId};
use assent_kernel::limits::JUSTIFICATION_BYTES_MAX;
use assent_ledger::archive::SpanName;
use assent_ledger::ids::{TenantId, TreeSize};
use assent_proto::v1::{CommandResponse, ResumeRequest};
use assent_requests::field;
use tonic::metadata::MetadataMap;

use super::errors::{self, CallError};
use super::in_flight::RequestKey;
use super::limits::RESUME_ARCHIVE_WAIT;
use super::route::Route;
use super::{Api, auth, convert, forward, must_be_operator};
use crate::consensus::outcome::ApiError;

impl Api {
    /// Records the reason and lets the ledger go on.
    ///
    /// A crash between the record and the open gate leaves the ledger waiting; the same request is then answered with the record, and opens
    /// the gate. An override holds for the running nodes: a cluster that is started cold again compares again.
    pub(super) async fn resume(
        &self,
        metadata: &MetadataMap,
        request: ResumeRequest,
    ) -> Result<CommandResponse, CallError> {
        match self.route().await? {
            Route::Here => {
                let caller = self.caller(metadata).await?;
                must_be_operator(&caller)?;
                Ok(self.resume_here(caller, &request).await?)
            }
            Route::Leader(address) => {
                auth::token_hash_of(metadata)?;
                let mut client = self.forwarder.cluster(&address)?;
                let request = forward::onward(request, metadata)?;
                Ok(self.forwarder.answer(client.resume(request)).await?.into_inner())
            }
        }
    }

    async fn resume_here(&self, caller: Caller, request: &ResumeRequest) -> Result<CommandResponse, ApiError> {
        let command = convert::admitted(self.override_of(caller, request)?)?;
        let waits = !self.node.gate().is_open() || self.node.archive().lacks();
        if !waits && self.remembered(RequestKey::of(&command)).is_none() {
            return Err(ApiError::conflict("the ledger is not waiting for its archive; there is nothing to resume"));
        }
        let may_lack = self.may_lack_spans().await?;
        let recording = self.node.batcher().past_gate();
        let settled = match tokio::time::timeout(self.request_timeout(), recording.submit(command)).await {
            Ok(settled) => settled?,
            Err(_) => return Err(errors::timed_out()),
        };
        let answer = self.recorded(&settled)?;
        if may_lack {
            self.node.archive().accept_lack();
        }
        self.node.gate().open("an operator resumed it");
        Ok(answer)
    }

    /// After pruning, the archive holds the only copy. An outage may be overridden, but an archive without that history must not be continued.
    async fn may_lack_spans(&self) -> Result<bool, ApiError> {
        let (store, floor) = (self.node.store().clone(), self.node.store().floor());
        if floor.0 == 0 || self.node.config().history.allow_lost {
            return Ok(true);
        }
        let Some(seal) = store.seal(TreeSize(floor.0)).map_err(errors::storage)? else { return Ok(false) };
        let (span, manifest) =
            (SpanName { start: seal.start, end: seal.size }, seal.cosigned.map(|row| row.manifest).unwrap_or_default());
        let holds = async { self.node.lineages.archive().await?.holds(span, &manifest).await };
        match tokio::time::timeout(RESUME_ARCHIVE_WAIT.min(self.request_timeout() / 2), holds).await {
            Ok(Ok(false)) => Err(ApiError::conflict(format!(
                "entries before {floor} were pruned and exist only in the archive, but this archive lacks span {span}; mount or copy the \
                 ledger's archive, or if it is permanently lost, set history.allow_lost = true on the nodes and resume again"
            ))),
            found => Ok(matches!(found, Ok(Ok(true)))),
        }
    }

    /// Made from the request alone, so that a repeated request is the same command.
    fn override_of(&self, caller: Caller, request: &ResumeRequest) -> Result<Command, ApiError> {
        let request_id = field::request_id(&request.request_id)?;
        let source = record_of(request_id, justification(&request.justification)?).into_bytes();
        let body = CommandBody::OfferBundle(OfferedSource { tenant: TenantId::system(), source });
        Ok(Command { request_id, stamp: self.node.stamp(), caller, body })
    }
}

fn justification(bytes: &[u8]) -> Result<&str, ApiError> {
    let right =
        format_args!("a string of 1 to {JUSTIFICATION_BYTES_MAX} bytes that explains why the ledger may resume");
    match std::str::from_utf8(bytes) {
        Ok(text) if !text.trim().is_empty() && text.len() <= JUSTIFICATION_BYTES_MAX => Ok(text),
        _ => Err(convert::wrong("justification", "is missing, too long or not text", right)),
    }
}

/// The override as the record has it: a bundle of the system's tenant that decides nothing and is never activated. Of what an operator can
/// have recorded in that tenant, only a bundle's source has room for words.
fn record_of(id: RequestId, justification: &str) -> String {
    let text: String = justification.chars().map(|c| if c.is_control() { ' ' } else { c }).collect();
    format!(
        "# The ledger went on without its anchors, on an operator's word.\n# Request: {id}\n# Because: {text}\n\
         name: ledger-resumed\nversion: \"1\"\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::bundle::compile;

    #[test]
    fn the_record_is_a_bundle_whatever_the_words() {
        for text in ["lost", "a: [b\nrules: x", "\u{85}tab\t\"quoted\" # ü \u{7f}"] {
            let source = record_of(RequestId::new(1, [7; 10]), text);
            let bundle = compile(source.as_bytes()).unwrap();
            assert!(bundle.check_baseline().is_ok(), "{source}");
        }
    }

    #[test]
    fn words_are_asked_for() {
        assert_eq!(justification(b"the storage is lost").unwrap(), "the storage is lost");
        for bad in [&b" "[..], b"", b"\xff", &[b'x'; JUSTIFICATION_BYTES_MAX + 1]] {
            assert_eq!(justification(bad).unwrap_err().code, "MALFORMED");
        }
    }
}
