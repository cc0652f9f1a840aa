//! Legal holds, retention opt-ins and off-boarding.

use assent_kernel::command::RetentionCommand;
use assent_ledger::ids::Seq;
use assent_proto::v1;

use crate::field::{request_id, tenant};
use crate::{Ask, CommandParts};

impl Ask for v1::PlaceHoldRequest {
    fn ask(self) -> CommandParts {
        let command = RetentionCommand::PlaceHold {
            tenant: tenant("tenant", &self.tenant)?,
            name: self.name,
            from: Seq(self.from_seq),
            through: self.through_seq.map(Seq),
            justification: self.justification.to_vec(),
        };
        Ok((request_id(&self.request_id)?, command.into()))
    }
}

impl Ask for v1::ReleaseHoldRequest {
    fn ask(self) -> CommandParts {
        let (tenant, justification) = (tenant("tenant", &self.tenant)?, self.justification.to_vec());
        let command = RetentionCommand::ReleaseHold { tenant, name: self.name, justification };
        Ok((request_id(&self.request_id)?, command.into()))
    }
}

impl Ask for v1::ConfigureRetentionRequest {
    fn ask(self) -> CommandParts {
        let command = RetentionCommand::Configure {
            tenant: tenant("tenant", &self.tenant)?,
            destroy_expired: self.destroy_expired,
            close_idle_seconds: self.close_idle_seconds,
        };
        Ok((request_id(&self.request_id)?, command.into()))
    }
}

/// The node checks `confirm`: a dry run decides the same command without committing it.
impl Ask for v1::OffboardTenantRequest {
    fn ask(self) -> CommandParts {
        let (tenant, justification) = (tenant("tenant", &self.tenant)?, self.justification.to_vec());
        Ok((request_id(&self.request_id)?, RetentionCommand::Offboard { tenant, justification }.into()))
    }
}
