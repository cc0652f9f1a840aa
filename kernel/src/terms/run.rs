//! Words about runs: modes, what changes them, and steps besides calls.

use super::{numbered, words};

words! {
    /// How much a run may still do. The numbers are stored; the larger, the less.
    #[derive(Default)]
    pub enum RunMode {
        /// Everything that policy allows.
        #[default]
        Normal = 1, "normal";
        /// Reading only, under full policy.
        Restricted = 2, "restricted";
        /// Quarantine-safe tools only; outstanding tokens, leases and approvals are dead.
        Quarantined = 3, "quarantined";
        /// Nothing.
        Closed = 4, "closed";
    }

    /// What changed a run's mode.
    pub enum ModeTrigger {
        /// So many denials.
        Strikes, "strikes";
        /// A sequence of calls that a behaviour rule forbids.
        Behaviour, "behaviour";
        /// Somebody who may, by hand.
        Person, "person";
        /// Somebody released the run from quarantine.
        Release, "release";
        /// A new process started its implicit run without strikes.
        NewProcess, "new-process";
    }

    /// What a run did besides calls.
    pub enum StepKind {
        /// It retrieved context.
        Retrieval, "retrieval";
        /// A model answered.
        ModelOutput, "model-output";
        /// It came to its result.
        FinalOutput, "final-output";
        /// The user wrote to it.
        UserInput, "user-input";
    }

    /// Why a run was closed.
    pub enum RunCloseReason {
        /// Its subject asked.
        Requested, "requested";
        /// It was implicit, and nothing happened in it for too long.
        Idle, "idle";
        /// It was named, and idle for longer than its tenant allows.
        Abandoned, "abandoned";
    }
}

numbered! { RunMode }
