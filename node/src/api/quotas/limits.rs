//! Built-in bounds of admission, and the delays that refusals advise.

use std::time::Duration;

/// The estimated size of a command's entries, in addition to the command's own size.
pub(super) const ENTRY_BYTES: u64 = 1 << 10;
/// The bytes per day that a disabled tenant can add, with or without a quota.
pub(super) const DISABLED_BYTES_PER_DAY: u64 = 1 << 20;
/// A larger protective command is not exempt without limit.
pub(super) const EXEMPT_COMMAND_BYTES_MAX: u64 = 4 << 10;
/// The bytes per day of each kind of exempt command that a tenant could otherwise repeat without end.
pub(super) const ALLOWANCE_BYTES_PER_DAY: u64 = 4 << 20;
/// The delay when a retry depends on another request ending.
pub(super) const RETRY_SOON: Duration = Duration::from_secs(1);
/// The rate at which the advised delays make a tenant's refused requests return.
pub(super) const RETRIES_PER_SECOND: u64 = 500;
/// The longest delay that is advised only to keep that rate.
pub(super) const RETRY_BACKLOG_MAX: Duration = Duration::from_secs(10);
/// The period whose busiest second is reported as the use of a rate.
pub(super) const PEAK_WINDOW_SECONDS: u64 = 60;
