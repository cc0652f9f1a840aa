//! The service `Control`: switches, settings, erasure and versions.

use assent_kernel::command::{CommandBody, ControlCommand};
use assent_kernel::limits::KERNEL_VERSIONS;
use assent_ledger::ids::NodeId;
use assent_proto::v1::control_server::Control;
use assent_proto::{plain_commands_of, v1};
use assent_requests::Ask;
use tonic::{Request, Response};

use super::Api;
use super::commands::{ServiceResult, command_service};

plain_commands_of!(Control, command_service, {
    /// Serves `Control`.
    ControlService: Control by control, command -> CommandResponse {
        async fn activate_kernel_version(
            &self,
            request: Request<v1::ActivateKernelVersionRequest>,
        ) -> ServiceResult<v1::CommandResponse> {
            // Asked before the command is made: who knows the version is part of it. A follower's answer is thrown away.
            let supports = self.api.members_that_know(request.get_ref().version).await;
            let make = |_: &Api, asked: v1::ActivateKernelVersionRequest, _: &_| {
                let (version, (request_id, _)) = (asked.version, asked.ask()?);
                let command = ControlCommand::ActivateKernelVersion { version, supports };
                Ok((request_id, CommandBody::Control(Box::new(command))))
            };
            let at_leader = |channel, asked| async move {
                super::forward::control(channel).activate_kernel_version(asked).await
            };
            let done = self.api.command_as(request, make, Api::recorded, at_leader).await;
            done.map(Response::new).map_err(|e| self.api.failed(e))
        }

        async fn exchange_token(
            &self,
            request: Request<v1::ExchangeTokenRequest>,
        ) -> ServiceResult<v1::ExchangeTokenResponse> {
            let (metadata, _, request) = request.into_parts();
            self.api.exchange_token(&metadata, request).await.map(Response::new).map_err(|e| self.api.failed(e))
        }

        async fn offboard_tenant(
            &self,
            request: Request<v1::OffboardTenantRequest>,
        ) -> ServiceResult<v1::OffboardTenantResponse> {
            let (metadata, _, request) = request.into_parts();
            self.api.offboard(&metadata, request).await.map(Response::new).map_err(|e| self.api.failed(e))
        }

        async fn recover_operator(
            &self,
            request: Request<v1::RecoverOperatorRequest>,
        ) -> ServiceResult<v1::CommandResponse> {
            let (metadata, _, request) = request.into_parts();
            self.api.recover_operator(&metadata, request).await.map(Response::new).map_err(|e| self.api.failed(e))
        }
    }
});

impl Api {
    /// The members that say that they know a version of the kernel; one that does not answer does not say so.
    async fn members_that_know(&self, version: u32) -> Vec<NodeId> {
        let membership = self.node.raft_metrics().membership_config;
        let members: Vec<(u64, String)> =
            membership.nodes().map(|(id, member)| (*id, member.client_address.clone())).collect();
        let asked = members.into_iter().map(|(id, address)| async move {
            let knows = if id == self.node.id().0 {
                KERNEL_VERSIONS.contains(&version)
            } else {
                match self.forwarder.cluster(&address) {
                    Ok(mut client) => {
                        let answer = self.forwarder.answer(client.info(v1::ClusterInfoRequest {})).await;
                        answer.is_ok_and(|info| info.get_ref().kernel_versions.contains(&version))
                    }
                    Err(_) => false,
                }
            };
            knows.then_some(NodeId(id))
        });
        futures::future::join_all(asked).await.into_iter().flatten().collect()
    }
}
