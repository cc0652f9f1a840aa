//! Every kind of command by name, from matches without a wildcard: a new command does not compile until it has a name here, and a name
//! here fails the test that asks every world for it until something generates it.

use assent_kernel::command::{
    ApprovalAction, CommandBody, ControlCommand, ExecutionCommand, GrantCommand, IdentityCommand, KillTarget,
    MemoryCommand, MemoryQuarantine, MemoryTarget, MessageCommand, QuotaCommand, RetentionCommand, RunCommand,
    SignalScope, SigningCommand,
};
use assent_kernel::state::keys::RunMode;

macro_rules! kinds {
    ($($name:ident($list:ident) of $type:ty { $($pattern:pat => $kind:literal,)* } $(elsewhere { $other:pat })?;)*) => {
        $(
            const $list: &[&str] = &[$($kind),*];

            fn $name(command: &$type) -> &'static str {
                match command {
                    $($pattern => $kind,)*
                    $($other => unreachable!("named by its own enum"),)?
                }
            }
        )*

        /// Every kind.
        pub fn all() -> impl Iterator<Item = &'static str> {
            [$($list),*].into_iter().flatten().copied()
        }
    };
}

/// The kind of a command.
pub fn kind(body: &CommandBody) -> &'static str {
    match body {
        CommandBody::Control(asked) => control(asked),
        CommandBody::Grant(asked) => grant(asked),
        CommandBody::Approval(asked) => approval(&asked.action),
        CommandBody::Execution(asked) => execution(asked),
        CommandBody::Message(asked) => message(asked),
        CommandBody::Memory(asked) => match asked.as_ref() {
            MemoryCommand::Read(read) => target(&read.target),
            other => memory(other),
        },
        CommandBody::Run(asked) => run(asked),
        CommandBody::Signal(asked) => scope(&asked.scope),
        CommandBody::Identity(asked) => identity(asked),
        CommandBody::Signing(asked) => signing(asked),
        CommandBody::Retention(asked) => retention(asked),
        CommandBody::Quota(asked) => quota(asked),
        other => plain(other),
    }
}

kinds! {
    plain(PLAIN) of CommandBody {
        CommandBody::Genesis(_) => "genesis",
        CommandBody::CreateTenant(_) => "create-tenant",
        CommandBody::RegisterPrincipal { .. } => "register-principal",
        CommandBody::DisablePrincipal { .. } => "disable-principal",
        CommandBody::RegisterCredential(_) => "register-credential",
        CommandBody::RevokeCredential { .. } => "revoke-credential",
        CommandBody::OfferBundle(_) => "offer-bundle",
        CommandBody::ActivateBundle { .. } => "activate-bundle",
        CommandBody::OpenRun(_) => "open-run",
        CommandBody::CloseRun(_) => "close-run",
        CommandBody::Evaluate(_) => "evaluate",
        CommandBody::EndorseKey(_) => "endorse-key",
        CommandBody::RetireKey(_) => "retire-key",
        CommandBody::Seal { .. } => "seal",
        CommandBody::Cosigned(_) => "cosigned",
        CommandBody::Anchored(_) => "anchored",
        CommandBody::Tick => "tick",
        CommandBody::AnswerQuestion(_) => "answer-question",
        CommandBody::RecordEvent(_) => "record-event",
        CommandBody::RecordRefusedRequests(_) => "record-refused-requests",
    } elsewhere {
        CommandBody::Control(_)
        | CommandBody::Grant(_)
        | CommandBody::Approval(_)
        | CommandBody::Execution(_)
        | CommandBody::Message(_)
        | CommandBody::Memory(_)
        | CommandBody::Run(_)
        | CommandBody::Signal(_)
        | CommandBody::Identity(_)
        | CommandBody::Quota(_)
        | CommandBody::Retention(_)
        | CommandBody::Signing(_)
    };
    quota(QUOTA) of QuotaCommand {
        QuotaCommand::Set { .. } => "set-quotas",
        QuotaCommand::RecordRefusals { .. } => "record-quota-refusals",
    } elsewhere {
        _
    };
    retention(RETENTION) of RetentionCommand {
        RetentionCommand::PlaceHold { .. } => "place-hold",
        RetentionCommand::ReleaseHold { .. } => "release-hold",
        RetentionCommand::Configure { .. } => "configure-retention",
        RetentionCommand::End { .. } => "end-retention",
        RetentionCommand::CloseIdleRun { .. } => "close-idle-run",
        RetentionCommand::Offboard { .. } => "offboard-tenant",
        RetentionCommand::Sweep { .. } => "sweep-tenant",
    };
    signing(SIGNING) of SigningCommand {
        SigningCommand::RequestKey { .. } => "request-approver-key",
        SigningCommand::EnrolFirstKey { .. } => "enrol-first-approver-key",
        SigningCommand::ChangeSigners { .. } => "change-signers",
        SigningCommand::Vote { .. } => "resolve-approval-signed",
    };
    identity(IDENTITY) of IdentityCommand {
        IdentityCommand::SetIssuer { .. } => "set-issuer",
        IdentityCommand::RemoveIssuer { .. } => "remove-issuer",
        IdentityCommand::ExchangeToken(_) => "exchange-token",
        IdentityCommand::RegisterExpiring { .. } => "register-expiring-credential",
        IdentityCommand::ExpireCredential { .. } => "expire-credential",
        IdentityCommand::SetIssuerWithOptions { .. } => "set-issuer-with-options",
        IdentityCommand::SignIn { .. } => "sign-in",
        IdentityCommand::Link { .. } => "link-subjects",
        IdentityCommand::Unlink { .. } => "unlink-subject",
        IdentityCommand::NamePerson { .. } => "name-person",
        IdentityCommand::SetOwner { .. } => "set-owner",
        IdentityCommand::EndRoles { .. } => "end-roles",
    };
    control(CONTROL) of ControlCommand {
        ControlCommand::ErasePayload { .. } => "erase-payload",
        ControlCommand::ConfigureTenant { .. } => "configure-tenant",
        ControlCommand::SetTenantDisabled { disabled: true, .. } => "disable-tenant",
        ControlCommand::SetTenantDisabled { disabled: false, .. } => "enable-tenant",
        ControlCommand::KillSwitch { engaged: true, target: KillTarget::Tenant, .. } => "kill-tenant",
        ControlCommand::KillSwitch { engaged: true, target: KillTarget::Agent(_), .. } => "kill-agent",
        ControlCommand::KillSwitch { engaged: true, target: KillTarget::Tool(_), .. } => "kill-tool",
        ControlCommand::KillSwitch { engaged: false, .. } => "kill-released",
        ControlCommand::ActivateKernelVersion { .. } => "activate-kernel-version",
        ControlCommand::SetRuntimeRules { .. } => "set-runtime-rules",
        ControlCommand::EnablePrincipal { .. } => "enable-principal",
        ControlCommand::SetDefaultRetention { .. } => "set-default-retention",
        ControlCommand::SetRetention { .. } => "set-retention",
        ControlCommand::RecordStorageCheck { .. } => "record-storage-check",
        ControlCommand::RecoverOperator { .. } => "recover-operator",
        ControlCommand::RecordRestore { .. } => "record-restore",
        ControlCommand::RecordLoss { .. } => "record-loss",
        ControlCommand::RecordPayloadReads(_) => "record-payload-reads",
    };
    grant(GRANT) of GrantCommand {
        GrantCommand::Request { .. } => "request-capability",
        GrantCommand::Delegate { .. } => "delegate",
        GrantCommand::Revoke { .. } => "revoke",
    };
    approval(APPROVAL) of ApprovalAction {
        ApprovalAction::Approve => "approve",
        ApprovalAction::Deny | ApprovalAction::DenyWithMessage(_) => "deny",
        ApprovalAction::Modify(_) => "modify",
        ApprovalAction::RequestMoreInfo => "request-more-info",
    };
    execution(EXECUTION) of ExecutionCommand {
        ExecutionCommand::Redeem(_) => "redeem",
        ExecutionCommand::RedeemEnded { .. } => "redeem-ended",
        ExecutionCommand::Complete(_) => "complete",
        ExecutionCommand::Settle { .. } => "settle",
        ExecutionCommand::RedeemEvaluated { .. } => "redeem-evaluated",
    };
    message(MESSAGE) of MessageCommand {
        MessageCommand::Record(_) => "record-message",
        MessageCommand::RegisterKey(_) => "register-agent-key",
        MessageCommand::RotateKey(_) => "rotate-agent-key",
    };
    memory(MEMORY) of MemoryCommand {
        MemoryCommand::Write(_) => "memory-write",
        MemoryCommand::Forget { .. } => "memory-forget",
        MemoryCommand::Release(_) => "memory-release",
        MemoryCommand::Quarantine(MemoryQuarantine { quarantined: true, .. }) => "memory-quarantine",
        MemoryCommand::Quarantine(MemoryQuarantine { quarantined: false, .. }) => "memory-restore",
    } elsewhere {
        MemoryCommand::Read(_)
    };
    target(TARGET) of MemoryTarget {
        MemoryTarget::Key(_) => "memory-read",
        MemoryTarget::Query { .. } => "memory-query",
    };
    run(RUN) of RunCommand {
        RunCommand::SetRunMode { mode: RunMode::Normal, .. } => "run-normal",
        RunCommand::SetRunMode { mode: RunMode::Restricted, .. } => "run-restricted",
        RunCommand::SetRunMode { mode: RunMode::Quarantined | RunMode::Closed, .. } => "run-quarantined",
        RunCommand::ReleaseQuarantine { .. } => "release-quarantine",
        RunCommand::AttachTaint { .. } => "attach-taint",
        RunCommand::RecordStep { .. } | RunCommand::RecordUserInput { .. } => "record-step",
    };
    scope(SCOPE) of SignalScope {
        SignalScope::Tenant => "signal-of-tenant",
        SignalScope::Subject(_) => "signal-of-subject",
        SignalScope::Run(_) => "signal-of-run",
    };
}
