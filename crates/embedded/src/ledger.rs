//! Opening, configuring, sealing and closing an embedded ledger.

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Waker};
use std::time::Duration;

use assent_kernel::bundle::Meaning;
use assent_node::host::embedded::EmbeddedNode;
use assent_sdk::guard::Guard;
use assent_sdk::settings::Settings;
use assent_sdk::{Client, Deadline, Trust, v1};
use tokio::time::{Instant, sleep};
use zeroize::Zeroizing;

use crate::credentials::{self, Role};
use crate::error::{EmbeddedError, idempotent, is_refused};

/// The tenant of all clients of an embedded ledger.
pub const TENANT: &str = "local";
/// How long an administrative request, or anchoring a seal, may take.
const TIMEOUT: Duration = Duration::from_secs(15);
/// How often sealing, anchoring and stopping are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// An open ledger. Its clients work until it is closed or dropped. Share it between tasks with an `Arc`.
///
/// Dropping it blocks until the node has stopped. That loses nothing, but the newest entries reach the archive only after the next open;
/// [`close`](Self::close) archives them.
pub struct EmbeddedLedger {
    node: StopGuard,
    directory: PathBuf,
    operator: Client,
    operator_token: Zeroizing<String>,
}

/// Waits for the node to stop when dropped. RocksDB aborts a process that exits while another thread is closing a database.
struct StopGuard(Option<EmbeddedNode>);

impl Drop for StopGuard {
    fn drop(&mut self) {
        let Some(node) = self.0.take() else { return };
        // The node has its own threads. Unconstrained, because the caller's task may have used up its budget of polls.
        let mut stopping = pin!(tokio::task::unconstrained(node.stop()));
        while stopping.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending() {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

impl core::fmt::Debug for EmbeddedLedger {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("EmbeddedLedger").field("directory", &self.directory).finish_non_exhaustive()
    }
}

impl EmbeddedLedger {
    /// Opens the ledger in `directory`, recovering it after a crash, or creates one with new keys if the directory is missing or empty.
    /// Requires a Tokio runtime with timers; the node runs on threads of its own.
    pub async fn open(directory: impl AsRef<Path>) -> Result<EmbeddedLedger, EmbeddedError> {
        let directory = std::path::absolute(directory).map_err(|error| EmbeddedError::Open(error.to_string()))?;
        let node = EmbeddedNode::start(&directory).await?;
        let connector = node.connector();
        let node = StopGuard(Some(node));
        let settings = Settings::read(&directory.join("client.toml"))?;
        let (Some((origin, root_key)), Some(operator_token)) = (settings.pinned()?, settings.token()?) else {
            return Err(EmbeddedError::Open("client.toml names no root key or no token".to_owned()));
        };
        let anonymous = Client::in_process(connector).with_trust(Arc::new(Trust::new(origin, root_key)));
        let operator = anonymous.with_token(&operator_token, None)?;
        let ledger = EmbeddedLedger { node, directory, operator, operator_token };
        let request = v1::CreateTenantRequest { tenant: TENANT.to_owned(), ..Default::default() };
        idempotent(ledger.operator.create_tenant(request, deadline()).await, "TENANT_EXISTS")?;
        Ok(ledger)
    }

    /// Makes `policy`, the content of a policy file, decide in `environment`. Records nothing if it already does.
    pub async fn activate(&self, environment: &str, policy: impl AsRef<[u8]>) -> Result<(), EmbeddedError> {
        let (policy, tenant) = (policy.as_ref(), || TENANT.to_owned());
        let offer = v1::OfferBundleRequest { tenant: tenant(), source: policy.to_vec().into(), ..Default::default() };
        idempotent(self.operator.offer_bundle(offer, deadline()).await, "BUNDLE_EXISTS")?;
        // The hash depends on the kernel version that was in force at the offer.
        let mut answer = Ok(());
        for meaning in Meaning::ALL.into_iter().rev() {
            let request = v1::ActivateBundleRequest {
                tenant: tenant(),
                environment: environment.to_owned(),
                bundle_hash: meaning.hash(policy).as_bytes().to_vec().into(),
                ..Default::default()
            };
            answer = idempotent(self.operator.activate_bundle(request, deadline()).await, "BUNDLE_ACTIVE");
            if !is_refused(&answer, "BUNDLE_NOT_OFFERED") {
                break;
            }
        }
        Ok(answer?)
    }

    /// Returns a guard that decides, redeems and records the calls of the agent `subject`.
    pub async fn guard(&self, subject: &str) -> Result<Guard, EmbeddedError> {
        Ok(Guard::new(Arc::new(self.client(Role::Agent, subject).await?), String::new()))
    }

    /// Returns a client that acts as `subject` in `role` and verifies receipts. The first use registers the principal and its credential.
    pub async fn client(&self, role: Role, subject: &str) -> Result<Client, EmbeddedError> {
        Ok(credentials::client(&self.operator, &self.operator_token, role, subject).await?)
    }

    /// The client of the ledger's operator.
    pub const fn operator(&self) -> &Client {
        &self.operator
    }

    /// The archive's directory, which `assent-verify` reads.
    pub fn archive(&self) -> PathBuf {
        self.directory.join("anchors")
    }

    /// The file with the public root key, for `assent-verify --root-key`.
    pub fn root_key(&self) -> PathBuf {
        self.directory.join("root.pub")
    }

    /// Seals everything recorded so far and waits until it is in the archive. Returns the number of archived entries.
    pub async fn seal(&self) -> Result<u64, EmbeddedError> {
        let until = Instant::now() + TIMEOUT;
        let seal = self.operator.seal_now(v1::SealNowRequest::default(), deadline()).await?.first_seq;
        loop {
            let status = self.operator.archive_status(deadline()).await?;
            if status.anchored_size > seal {
                return Ok(status.anchored_size);
            }
            if Instant::now() >= until {
                let cause = Some(status.troubles.join("; ")).filter(|cause| !cause.is_empty());
                return Err(EmbeddedError::NotAnchored(cause.unwrap_or_else(|| "anchoring timed out".to_owned())));
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// [Seals](Self::seal), stops the node and releases the directory. The ledger is closed even if sealing fails.
    pub async fn close(mut self) -> Result<(), EmbeddedError> {
        let sealed = self.seal().await;
        if let Some(node) = self.node.0.take() {
            node.stop().await;
        }
        sealed.map(drop)
    }
}

/// The deadline of one administrative request.
pub(crate) fn deadline() -> Deadline {
    Deadline::after(TIMEOUT)
}
