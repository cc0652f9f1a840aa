//! The limits of the server, its sessions and its ledger routes.

use std::time::Duration;

/// Largest request body. A draft bundle of 1 MiB fits, even when JSON escapes much of it.
pub const BODY_BYTES_MAX: usize = 4 << 20;
/// Largest body of a request that needs no session.
pub const SIGN_IN_BYTES_MAX: usize = 1024;
/// Largest body with a provider's response, whose code can have several kilobytes.
pub const LOGIN_BYTES_MAX: usize = 16 << 10;
/// Longest time to receive a TLS handshake, a request's head or its body. It also closes idle connections.
pub const RECEIVE_TIMEOUT: Duration = Duration::from_secs(75);
/// Most open connections; the next one waits.
pub const CONNECTIONS_MAX: usize = 4096;
/// Longest wait for requests in progress at shutdown.
pub const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the Run page waits for the policy history, from which it gets the limits of budgets.
pub const BUDGETS_WAIT: Duration = Duration::from_secs(2);
/// Longest time for one request to the ledger, including retries during an election.
pub const LEDGER_TIMEOUT: Duration = Duration::from_secs(15);

/// Most sessions; the oldest one ends when another begins.
pub const SESSIONS_MAX: usize = 4096;
/// Most sessions of one credential, so that one person cannot displace the others.
pub const SESSIONS_PER_CREDENTIAL_MAX: usize = 32;
/// Most cookies of the session's name that are tried in one request; each costs a file look-up.
pub(crate) const COOKIES_MAX: usize = 32;
/// Longest configurable lifetime of a session.
pub const SESSION_LIFETIME_MAX: Duration = Duration::from_secs(30 * 86_400);
/// How often the ledger is asked whether a session's credentials are still valid.
pub const RECHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Longest time for that question.
pub const RECHECK_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a session is served after its last confirmation, while the ledger does not respond.
pub const UNCONFIRMED_MAX: Duration = Duration::from_secs(10);
/// How often a sign-in is checked for a due renewal.
pub(crate) const RENEWAL_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Longest wait for another replica's renewal of the same sign-in.
pub(crate) const RENEWAL_WAIT: Duration = Duration::from_secs(40);
/// How long a one-time link is valid.
pub const LINK_LIFETIME: Duration = Duration::from_secs(600);

/// Failed sign-ins that one address may make in a row.
pub const SIGN_IN_BURST: u32 = 10;
/// Time after which it may make one more.
pub const SIGN_IN_INTERVAL: Duration = Duration::from_secs(3);
/// Most addresses whose failures are remembered.
pub const SIGN_IN_ADDRESSES_MAX: usize = 4096;

/// Records that are requested from the ledger at a time; the node allows no more.
pub const LIST_PAGE: u32 = 1000;
/// Pages of entries that one search of application events examines.
pub const ENTRY_PAGES_MAX: usize = 20;
/// Most tenants that a session lists.
pub const TENANTS_MAX: usize = 10_000;
/// Most approvals in the inbox.
pub const INBOX_MAX: usize = 500;
/// Most pages of approvals that are read to fill the inbox.
pub const INBOX_PAGES_MAX: usize = 20;
/// Concurrent reads of policies, payloads or names for one listing.
pub const READS_MAX: usize = 8;
/// Characters of a call's arguments in the inbox.
pub const PREVIEW_CHARS: usize = 200;
/// Arguments of a call that a list shows.
pub const GIST_ARGUMENTS: usize = 4;
/// Leading arguments of a call from which those are chosen.
pub const GIST_ARGUMENTS_COMPARED: usize = 32;
/// Characters of each name and value in a list.
pub const GIST_CHARS: usize = 24;
/// Most subjects whose display names are read in one request.
pub const NAMES_MAX: usize = 200;
/// Past calls whose arguments are searched at a time.
pub const HISTORY_BATCH: usize = 100;
/// Time after which a search of past calls returns its matches so far, and the position at which to continue.
pub const HISTORY_SCAN_TIME: Duration = Duration::from_secs(3);
/// Most requests of a run that are searched for an approval.
pub const APPROVAL_ENTRIES_MAX: u64 = 2000;
/// Longest wait for one node's status on the Cluster page.
pub const NODE_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest wait for one node's checks; it reports a stalled disk after three seconds.
pub const EXAMINE_TIMEOUT: Duration = Duration::from_secs(5);
/// Most bundles whose budgets are cached.
pub const BUNDLES_CACHED_MAX: usize = 256;
/// Most evidence exports and reports at a time, and one per tenant; each is built in memory.
pub const EXPORTS_MAX: usize = 2;
/// Longest time to build an export or a report.
pub const EXPORT_TIMEOUT: Duration = Duration::from_secs(300);
/// Length at which an export's warnings are truncated, because proxies limit a response's headers.
pub const EXPORT_WARNINGS_BYTES_MAX: usize = 2000;
/// Most bytes of a report, before compression.
pub const REPORT_BYTES_MAX: usize = 128 << 20;

const _: () = assert!(RECHECK_INTERVAL.as_secs() + RECHECK_TIMEOUT.as_secs() < UNCONFIRMED_MAX.as_secs());
const _: () = assert!(SESSIONS_PER_CREDENTIAL_MAX < SESSIONS_MAX);

/// Seals on one page.
pub const SEALS_PER_PAGE: u32 = 12;
/// Most changes of a policy that are listed, the newest first.
pub const POLICY_CHANGES_MAX: usize = 200;
/// Most tenants whose policy history is cached.
pub const HISTORIES_MAX: usize = 256;
/// Most bundles that are compiled or compared concurrently; other requests wait.
pub const COMPILATIONS_MAX: usize = 2;
/// Most previews and suggestions that run concurrently; another one is refused.
pub const ANALYSES_MAX: usize = 2;
/// Longest time for a preview or a suggestion.
pub const ANALYSIS_TIMEOUT: Duration = Duration::from_secs(300);

/// How long a policy change that is authorized in the console stays permitted: a day.
pub const AUTHORIZATION_MICROS: u64 = 86_400 * 1_000_000;
