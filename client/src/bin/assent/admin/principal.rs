//! `assent principal`: agents and people, their owners, and the links between a person's subjects.

use std::collections::BTreeSet;

use assent_bundles::apply::{Access, PEOPLE_VERSION, Roster};
use assent_ledger::subject::as_written;
use assent_sdk::{Client, ClientError, v1};
use clap::{Args, Subcommand};
use serde_json::json;

use crate::connection::context::Context;
use crate::terminal::lists::{self, ListArgs, Row};
use crate::terminal::output::{CliError, warn};
use crate::terminal::response::recorded;

/// Principal commands.
#[derive(Debug, Subcommand)]
pub enum Principal {
    /// Register an agent or a person
    Register {
        #[command(flatten)]
        who: SubjectArgs,
        /// Person or group responsible for the principal
        #[arg(long, default_value = "", hide_default_value = true)]
        owner: String,
    },
    /// Disable an agent or a person, with all linked subjects: calls, sign-ins, tokens and votes on waiting calls
    ///
    /// A subject or an address that a sign-in or a credential has shown is registered first. Before kernel version 13, a person's static tokens and signing keys stay valid.
    Disable(SubjectArgs),
    /// Enable a disabled principal, with all linked subjects
    Enable(SubjectArgs),
    /// Change a principal's owner; needs kernel version 13
    SetOwner {
        #[command(flatten)]
        who: SubjectArgs,
        /// New owner [default: none]
        #[arg(value_name = "OWNER", default_value = "", hide_default_value = true)]
        owner: String,
    },
    /// Record that two subjects are one person, who votes once and has the policy's roles of both; needs kernel version 13
    Link {
        #[command(flatten)]
        who: SubjectArgs,
        /// Another subject of the same person
        #[arg(value_name = "OTHER")]
        other: String,
    },
    /// Separate a subject from its person; needs kernel version 13
    Unlink(SubjectArgs),
    /// Set a person's display name, which is an erasable payload; needs kernel version 13
    Name {
        #[command(flatten)]
        who: SubjectArgs,
        /// Display name, at most 256 bytes
        #[arg(value_name = "TEXT")]
        name: String,
    },
    /// List agents and people; states: enabled, disabled
    List(ListArgs),
}

/// A principal of a tenant.
#[derive(Debug, Args)]
pub struct SubjectArgs {
    /// Subject of the agent or person, such as a SPIFFE ID or an e-mail address
    #[arg(value_name = "SUBJECT", value_parser = subject)]
    subject: String,
    /// Tenant; - is the system tenant
    #[arg(long)]
    tenant: String,
}

/// A subject as lists show it.
#[expect(clippy::unnecessary_wraps, reason = "clap's parsers return a result")]
fn subject(text: &str) -> Result<String, std::convert::Infallible> {
    Ok(as_written(text))
}

impl SubjectArgs {
    fn text(&self, change: &str) -> String {
        format!("principal {} of {} {change}", self.subject, self.tenant)
    }

    fn request(&self) -> v1::ListRequest {
        v1::ListRequest { tenant: self.tenant.clone(), subject: self.subject.clone(), ..Default::default() }
    }

    /// Prints a warning about the subject's state after a command. The command is recorded, so a failed read is not an error.
    async fn warn_after(
        &self,
        (context, client): (&Context, &Client),
        response: &v1::CommandResponse,
        warning: fn(&Roster, &str) -> Option<String>,
    ) {
        let roster = Roster::read(client, self.request(), size_after(response), || context.deadline()).await;
        if let Some(text) = roster.ok().and_then(|roster| warning(&roster, &self.subject)) {
            warn(&format!("warning: {text}"));
        }
    }
}

fn size_after(response: &v1::CommandResponse) -> u64 {
    response.first_seq + u64::from(response.entries)
}

pub async fn run(context: &Context, command: Principal) -> Result<(), CliError> {
    let (client, request_id) = (context.client()?, context.request_id());
    let parts = |who: &SubjectArgs| (who.tenant.clone(), who.subject.clone());
    let (response, text) = match command {
        Principal::List(args) => return list(context, args).await,
        Principal::Disable(who) => return disable(context, &client, &who).await,
        Principal::Register { who, owner } => {
            let ((tenant, subject), has_owner) = (parts(&who), !owner.is_empty());
            let request = v1::RegisterPrincipalRequest { request_id, tenant, subject, owner: as_written(&owner) };
            let response = client.register_principal(request, context.deadline()).await?;
            if has_owner {
                who.warn_after((context, &client), &response, Roster::owner_warning).await;
            }
            (response, who.text("registered"))
        }
        Principal::Enable(who) => {
            let (tenant, subject) = parts(&who);
            let request = v1::EnablePrincipalRequest { request_id, tenant, subject };
            let response = client.enable_principal(request, context.deadline()).await;
            // Also after a refusal: the principal itself may not be the one that is disabled.
            let after = response.as_ref().ok().cloned().unwrap_or_default();
            if matches!(response, Ok(_) | Err(ClientError::Refused { .. })) {
                who.warn_after((context, &client), &after, Roster::disabled_warning).await;
            }
            (response?, who.text("enabled"))
        }
        Principal::SetOwner { who, owner } => {
            let (tenant, subject) = parts(&who);
            let text = if owner.is_empty() { "has no owner".to_owned() } else { format!("is owned by {owner}") };
            let request = v1::SetOwnerRequest { request_id, tenant, subject, owner };
            let response = client.set_owner(request, context.deadline()).await?;
            who.warn_after((context, &client), &response, Roster::owner_warning).await;
            (response, who.text(&text))
        }
        Principal::Link { who: SubjectArgs { subject, tenant }, other } => {
            let text = format!("{subject} and {other} are one person in {tenant}");
            let request = v1::LinkSubjectsRequest { request_id, tenant, subject, other };
            (client.link_subjects(request, context.deadline()).await?, text)
        }
        Principal::Unlink(SubjectArgs { subject, tenant }) => {
            let text = format!("{subject} is a separate person in {tenant}, except for calls that already wait");
            let request = v1::UnlinkSubjectRequest { request_id, tenant, subject };
            (client.unlink_subject(request, context.deadline()).await?, text)
        }
        Principal::Name { who: SubjectArgs { subject, tenant }, name } => {
            let text = format!("{subject} of {tenant} is named {name:?}");
            let request = v1::NamePersonRequest { request_id, tenant, subject, display_name: name };
            (client.name_person(request, context.deadline()).await?, text)
        }
    };
    recorded(context, &response, &text)
}

async fn disable(context: &Context, client: &Client, who: &SubjectArgs) -> Result<(), CliError> {
    let (tenant, subject) = (who.tenant.clone(), who.subject.clone());
    let request = v1::DisablePrincipalRequest { request_id: context.request_id(), tenant, subject };
    let response = match client.disable_principal(request.clone(), context.deadline()).await {
        Err(ClientError::Refused { code, message }) if code == "PRINCIPAL_UNKNOWN" => {
            // Disabling a misspelled subject must not look like a success.
            if !Roster::knows(client, &who.tenant, &who.subject, || context.deadline()).await? {
                warn(
                    "No sign-in or credential has this subject. To disable an e-mail address or a future subject, register it first.",
                );
                return Err(ClientError::Refused { code, message }.into());
            }
            let (tenant, subject) = (who.tenant.clone(), who.subject.clone());
            let register = v1::RegisterPrincipalRequest { tenant, subject, ..Default::default() };
            client.register_principal(register, context.deadline()).await?;
            client.disable_principal(request, context.deadline()).await?
        }
        response => response?,
    };
    recorded(context, &response, &who.text("disabled"))?;
    // The principal is disabled already, so a failed read is not an error.
    for line in effects(context, client, who, size_after(&response)).await.unwrap_or_default() {
        warn(&line);
    }
    Ok(())
}

/// What disabling a principal has stopped or, at an older kernel version, has not.
async fn effects(context: &Context, client: &Client, who: &SubjectArgs, size: u64) -> Result<Vec<String>, ClientError> {
    let everybody = v1::ListRequest { tenant: who.tenant.clone(), ..Default::default() };
    let mut roster = Roster::read(client, everybody, size, || context.deadline()).await?;
    let access = Access::read(client, &who.tenant, || context.deadline()).await?;
    if client.cluster_info(context.deadline()).await?.kernel_version < PEOPLE_VERSION {
        let left = access.left_before_people(&roster, &who.subject).into_iter();
        return Ok(left
            .map(|left| format!("warning: before kernel version {PEOPLE_VERSION}, this does not stop {left}"))
            .collect());
    }
    roster.add_holders(client, &access.credentials, || context.deadline()).await?;
    let own = roster.subjects_of(&who.subject);
    let stopped = roster.people.values().filter(|person| own.contains(&person.disabled_by));
    let subjects: BTreeSet<&String> = stopped.clone().map(|person| &person.subject).collect();
    let others = subjects.iter().filter(|subject| ***subject != who.subject);
    let mut lines: Vec<String> = others.map(|subject| format!("stopped: the subject {subject}")).collect();
    let sign_ins = stopped.filter(|person| !person.issuer.is_empty());
    lines.extend(sign_ins.map(|person| format!("stopped: the sign-ins of {} at {}", person.subject, person.issuer)));
    let tokens = access.credentials.iter().filter(|it| it.issuer.is_empty() && subjects.contains(&it.subject));
    lines.extend(tokens.map(|it| format!("stopped: the {} credential {}", it.role, it.name)));
    let keys = access.keys.iter().filter(|(holder, _)| subjects.contains(holder));
    lines.extend(keys.map(|(_, key)| format!("suspended: the signing key {key}")));
    Ok(lines)
}

async fn list(context: &Context, args: ListArgs) -> Result<(), CliError> {
    let (args, wanted) = args.by_flag(["enabled", "disabled"])?;
    let page = async |client: &Client, request: v1::ListRequest, _| {
        let request = v1::ListRequest { subject: as_written(&request.subject), status: String::new(), ..request };
        let mut roster = Roster::read(client, request.clone(), 0, || context.deadline()).await?;
        // Only some roles may list credentials.
        let credentials = client.all_credentials(request, || context.deadline()).await.unwrap_or_default();
        roster.add_holders(client, &credentials, || context.deadline()).await?;
        Ok(roster.people.into_values().collect::<Vec<_>>())
    };
    let rows = |people: Vec<v1::PersonInfo>| {
        let selected = people.into_iter().filter(|one| wanted.is_none_or(|flag| one.disabled_by.is_empty() != flag));
        (selected.map(row).collect(), String::new())
    };
    let heading = ["PRINCIPAL", "STATE", "OWNER", "NAME", "LINKED", "LAST SIGN-IN"];
    lists::show(context, args, &heading, page, rows).await
}

fn row(one: v1::PersonInfo) -> Row {
    let value = json!({
        "subject": one.subject, "owner": one.owner, "disabled": !one.disabled_by.is_empty(),
        "disabled_by": one.disabled_by, "registered": one.registered, "owner_unknown": one.owner_unknown,
        "name": one.display_name, "linked": one.linked, "issuer": one.issuer, "last_sign_in": one.last_sign_in,
        "credential_roles": one.credential_roles, "policy_roles": one.policy_roles,
    });
    let state = match one.disabled_by.as_str() {
        "" => "enabled".to_owned(),
        cause if cause == one.subject => "disabled".to_owned(),
        cause => format!("disabled through {cause}"),
    };
    let signed_in = if one.last_sign_in.is_empty() { String::new() } else { format!("{:.16}Z", one.last_sign_in) };
    Row { cells: vec![one.subject, state, one.owner, one.display_name, one.linked.join(" "), signed_in], value }
}
