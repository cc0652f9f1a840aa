//! Words about calls that wait for people.

use super::{numbered, words};

words! {
    /// How far an approval has come. The numbers are stored.
    pub enum ApprovalStatus {
        /// It waits.
        Pending = 1, "pending";
        /// Enough approvers have agreed. The call may have started, or still start.
        Used = 2, "used";
        /// Somebody said no.
        Denied = 3, "denied";
        /// Nobody answered in time.
        Expired = 4, "expired";
        /// What it was asked for is no longer so: another policy, or the run or the agent was stopped.
        Void = 5, "void";
    }

    /// Why an approval is void.
    pub enum VoidReason {
        /// Another policy holds now; the call was decided anew.
        Policy, "policy";
        /// The run is quarantined or closed.
        Run, "run";
        /// A kill switch is on, or the subject is disabled.
        Stopped, "stopped";
        /// The call's arguments or an approver's conditions were erased.
        Erased, "erased";
        /// The votes of a granted approval have stopped being enough; the call was decided again.
        Votes, "votes";
    }

    /// The conversation that an approval is restricted to. The numbers are stored.
    #[non_exhaustive]
    pub enum Binding {
        /// Only a call for the same end user can use it.
        EndUser = 1, "end-user";
        /// Only a call in the same named run can use it.
        Run = 2, "run";
    }
}

numbered! { ApprovalStatus, Binding }
