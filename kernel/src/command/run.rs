//! What is done to a run besides calling tools in it.

use assent_ledger::ids::TenantId;

use super::field::{EndUser, MediaType, Name, NameOrEmpty, Payload, Stated};
use super::rows::commands;
use crate::refusal::Refusal;
use crate::taint::{Labels, TaintLabel};
use crate::terms::ByName;
use crate::terms::run::{RunMode, StepKind};

commands! {
    /// A command about a run.
    #[derive(Clone, PartialEq, Eq)]
    pub enum RunCommand {
        /// Makes a run do less, or lets a restricted one go on.
        19 "set-run-mode" [TenantAdmin] SetRunMode {
            /// The tenant.
            tenant: TenantId,
            /// The run.
            run_id: String as Name,
            /// The mode.
            mode: RunMode,
            /// Why, in words; a payload of the entry.
            justification: Vec<u8> as Payload,
        };
        /// Lets a quarantined run go on. Somebody who neither acts in the run nor owns who does.
        20 "release-quarantine" [TenantAdmin, Approver] ReleaseQuarantine {
            /// The tenant.
            tenant: TenantId,
            /// The run.
            run_id: String as Name,
            /// Why, in words; a payload of the entry.
            justification: Vec<u8> as Payload,
        };
        /// Attaches taint to a run by hand or at a boundary. An agent to its own run.
        25 "attach-taint" [Agent, TenantAdmin] AttachTaint {
            /// The run.
            run_id: String as Name,
            /// The asserted subject; only honoured for tenant-wide credentials.
            subject: Option<String> as Stated,
            /// The labels, at least one.
            labels: Vec<TaintLabel> as Labels,
        };
        /// Records what a run did besides calls.
        27 "record-step" [Agent] RecordStep {
            /// The run; from kernel version 12 on, empty for the subject's implicit run.
            run_id: String as NameOrEmpty,
            /// The asserted subject; only honoured for tenant-wide credentials.
            subject: Option<String> as Stated,
            /// What it was.
            kind: StepKind as ByName,
            /// What made it: a name.
            source: Option<String> as Name,
            /// Labels that it brings into the run.
            labels: Vec<TaintLabel> as Labels,
            /// Media type of the content.
            content_type: String as MediaType,
            /// The content; a payload of the entry.
            content: Vec<u8> as Payload,
        };
        /// Records a step of kind `user-input` that an end user wrote.
        73 "record-user-input" since 13 [Agent] RecordUserInput {
            /// The run; empty for the subject's implicit run.
            run_id: String as NameOrEmpty,
            /// The asserted subject; only honoured for tenant-wide credentials.
            subject: Option<String> as Stated,
            /// The author; a payload of the entry.
            end_user: String as EndUser,
            /// The name of its source.
            source: Option<String> as Name,
            /// Labels that it brings into the run.
            labels: Vec<TaintLabel> as Labels,
            /// Media type of the content.
            content_type: String as MediaType,
            /// The content; a payload of the entry.
            content: Vec<u8> as Payload,
        };
    }
    where says_something;
}

fn says_something(asked: &RunCommand) -> Result<(), Refusal> {
    let (field, expected) = match asked {
        RunCommand::SetRunMode { mode: RunMode::Closed, .. } => {
            ("mode", "normal, restricted or quarantined; use close-run to close a run")
        }
        RunCommand::AttachTaint { labels, .. } if labels.is_empty() => ("labels", "at least one label"),
        _ => return Ok(()),
    };
    Err(Refusal::Malformed { field, expected })
}

impl core::fmt::Debug for RunCommand {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // Contents and justifications are the caller's data: they never get into a log.
        write!(f, "{}({})", self.name(), self.run_id())
    }
}

impl RunCommand {
    pub(super) const fn records_user_input(&self) -> bool {
        matches!(self, RunCommand::RecordStep { kind: StepKind::UserInput, .. })
    }

    /// The run that it is about.
    pub fn run_id(&self) -> &str {
        match self {
            RunCommand::SetRunMode { run_id, .. }
            | RunCommand::ReleaseQuarantine { run_id, .. }
            | RunCommand::AttachTaint { run_id, .. }
            | RunCommand::RecordStep { run_id, .. }
            | RunCommand::RecordUserInput { run_id, .. } => run_id,
        }
    }

    /// Attributes a step of kind `user-input` to an end user; `None` for any other command.
    pub fn written_by(self, end_user: String) -> Option<RunCommand> {
        match self {
            RunCommand::RecordStep {
                run_id,
                subject,
                kind: StepKind::UserInput,
                source,
                labels,
                content_type,
                content,
            } => Some(RunCommand::RecordUserInput { run_id, subject, end_user, source, labels, content_type, content }),
            _ => None,
        }
    }
}
