//! Switches, settings, erasure and the kernel's version.

use assent_kernel::command::{CommandBody, ControlCommand, KillTarget, TenantSettings, WriteOnce};
use assent_kernel::event::OperatorRecovered;
use assent_ledger::ids::Seq;
use assent_ledger::json;
use assent_proto::v1;

use crate::field::{hash, request_id, shown, tenant, wrong};
use crate::{Ask, CommandParts};

fn asked(id: &str, command: ControlCommand) -> CommandParts {
    Ok((request_id(id)?, CommandBody::Control(Box::new(command))))
}

impl Ask for v1::ErasePayloadRequest {
    fn ask(self) -> CommandParts {
        let command = ControlCommand::ErasePayload {
            tenant: tenant("tenant", &self.tenant)?,
            seq: Seq(self.seq),
            commitment: hash("commitment", &self.commitment)?,
            justification: self.justification.to_vec(),
        };
        asked(&self.request_id, command)
    }
}

impl Ask for v1::ConfigureTenantRequest {
    fn ask(self) -> CommandParts {
        let (observe, require_attested, opened_runs) = (self.observe, self.require_attested, self.opened_runs);
        let settings = TenantSettings { observe, require_attested, opened_runs };
        let command = ControlCommand::ConfigureTenant { tenant: tenant("tenant", &self.tenant)?, settings };
        asked(&self.request_id, command)
    }
}

impl Ask for v1::SetTenantDisabledRequest {
    fn ask(self) -> CommandParts {
        let command =
            ControlCommand::SetTenantDisabled { tenant: tenant("tenant", &self.tenant)?, disabled: self.disabled };
        asked(&self.request_id, command)
    }
}

impl Ask for v1::SetKillSwitchRequest {
    fn ask(self) -> CommandParts {
        let target = KillTarget::from_parts(&self.target, &self.name).ok_or_else(|| {
            let what = format_args!("is {} with the name {}", shown(&self.target), shown(&self.name));
            wrong("target", what, "tenant without a name, agent with a subject, or tool with a tool's name")
        })?;
        let command = ControlCommand::KillSwitch {
            tenant: tenant("tenant", &self.tenant)?,
            target,
            engaged: self.engaged,
            justification: self.justification.to_vec(),
        };
        asked(&self.request_id, command)
    }
}

impl Ask for v1::SetRuntimeRulesRequest {
    fn ask(self) -> CommandParts {
        let command = ControlCommand::SetRuntimeRules {
            tenant: tenant("tenant", &self.tenant)?,
            environment: self.environment,
            source: self.source.to_vec(),
        };
        asked(&self.request_id, command)
    }
}

/// The members that know the version are added by who asks them.
impl Ask for v1::ActivateKernelVersionRequest {
    fn ask(self) -> CommandParts {
        asked(&self.request_id, ControlCommand::ActivateKernelVersion { version: self.version, supports: Vec::new() })
    }
}

impl Ask for v1::EnablePrincipalRequest {
    fn ask(self) -> CommandParts {
        let command = ControlCommand::EnablePrincipal {
            tenant: tenant("tenant", &self.tenant)?,
            subject: assent_ledger::subject::as_written(&self.subject),
        };
        asked(&self.request_id, command)
    }
}

impl Ask for v1::SetRetentionRequest {
    fn ask(self) -> CommandParts {
        asked(
            &self.request_id,
            ControlCommand::SetRetention { tenant: tenant("tenant", &self.tenant)?, days: self.days },
        )
    }
}

impl Ask for v1::RecordStorageCheckRequest {
    fn ask(self) -> CommandParts {
        let write_once = WriteOnce::from_name(&self.write_once).ok_or_else(|| {
            wrong("write_once", format_args!("is {}", shown(&self.write_once)), "proven, configured or failed")
        })?;
        let command = ControlCommand::RecordStorageCheck { storage: self.storage, write_once, reason: self.reason };
        asked(&self.request_id, command)
    }
}

impl Ask for v1::RecoverOperatorRequest {
    fn ask(self) -> CommandParts {
        let value = json::parse(self.statement.trim_ascii_end()).ok();
        let statement = value.and_then(|value| OperatorRecovered::from_value(&value).ok());
        let statement = statement
            .ok_or_else(|| wrong("statement", "cannot be read", "the file that `assent keys operator` writes"))?;
        Ok((request_id(&self.request_id)?, statement.into_command()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "018bcfe5-6800-7909-8909-090909090909";

    fn switch(target: &str, name: &str) -> CommandParts {
        let (target, name) = (target.to_owned(), name.to_owned());
        let (request_id, tenant) = (ID.to_owned(), "acme".to_owned());
        v1::SetKillSwitchRequest { request_id, tenant, target, name, engaged: true, justification: Vec::new().into() }
            .ask()
    }

    #[test]
    fn a_kill_switch_stops_a_tenant_an_agent_or_a_tool() {
        assert!(switch("tenant", "").is_ok() && switch("agent", "a").is_ok() && switch("tool", "t").is_ok());
        for (target, name) in [("tenant", "acme"), ("agent", ""), ("tool", ""), ("", ""), ("Tool", "t")] {
            let error = switch(target, name).unwrap_err();
            assert!(error.0.starts_with("target is"), "{}", error.0);
        }
    }

    #[test]
    fn an_erasure_names_a_whole_commitment() {
        let erase = v1::ErasePayloadRequest {
            request_id: ID.to_owned(),
            tenant: "acme".to_owned(),
            commitment: vec![1; 31].into(),
            ..Default::default()
        };
        assert!(erase.ask().unwrap_err().0.starts_with("commitment has 31 bytes"));
    }
}
