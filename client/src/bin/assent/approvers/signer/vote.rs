//! `assent approval resolve --sign-with`: shows the call, and signs a vote on exactly what it showed.

use std::path::Path;

use assent_sdk::signing::{SignerList, VoteDraft};
use assent_sdk::v1;

use super::key::SigningKey;
use crate::connection::context::Context;
use crate::connection::credentials::LocalRole;
use crate::files;
use crate::terminal::output::{CliError, fields, warn};
use crate::terminal::{approvals, confirm};

/// Casts a signed vote; `None` if the approval cannot take a signature.
pub async fn cast(
    context: &Context,
    vote: &v1::ResolveApprovalRequest,
    key: &Path,
    is_unattended: bool,
) -> Result<Option<v1::RulingResponse>, CliError> {
    context.must_be_fresh("a signed vote has a new salt each time")?;
    let client = context.client_as(LocalRole::Approver, "")?;
    let key = SigningKey::open(key, &SignerList::read(&client, "", context.deadline()).await?)?;
    let request = v1::VoteTermsRequest { tenant: String::new(), approval_id: vote.approval_id.clone() };
    let terms = client.vote_terms(request, context.deadline()).await?;
    if !terms.signable {
        warn(if vote.action() == v1::ApprovalAction::Deny {
            "This denial is not signed, and needs no signature."
        } else {
            "This vote is not signed: the call no longer waits, or began to wait before the tenant's first key."
        });
        return Ok(None);
    }
    let approval = approvals::approval_of(context, &client, "", &vote.approval_id).await?.unwrap_or_default();
    let (facts, question) = (facts(vote, &terms, &approval), format!("Sign this vote as {}?", key.subject));
    // With a credential that the CLI picks, the question is asked even with --yes.
    if !is_unattended && context.picking_node("").is_none() {
        confirm::ask(
            &facts,
            &question,
            "there is no terminal on which to review the call; --yes signs without a review",
        )?;
    }
    let client = context.confirmed_client((LocalRole::Approver, ""), async { Ok(facts) }, &question).await?;
    let draft = VoteDraft::new(client.trust(), &terms, &key.subject, vote.clone(), *files::random()?)?;
    let signature = key.sign(draft.statement());
    Ok(Some(client.resolve_signed(draft.into_request(&signature), context.deadline()).await?))
}

fn facts(vote: &v1::ResolveApprovalRequest, terms: &v1::VoteTermsResponse, approval: &v1::ApprovalInfo) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let mut pairs = vec![
        ("tenant", format!("{} of {}", terms.tenant, terms.origin)),
        ("approval", vote.approval_id.clone()),
        ("tool", format!("{} in {}", terms.tool, terms.environment)),
        ("requested by", terms.subject.clone()),
        ("policy", terms.bundle.clone()),
        ("expires", terms.expires.clone()),
        ("arguments", text(&terms.inputs)),
    ];
    pairs.extend(approvals::earlier_terms(approval));
    pairs.push(("vote", vote.action().as_str_name().trim_start_matches("APPROVAL_ACTION_").to_ascii_lowercase()));
    pairs.extend((!vote.inputs.is_empty()).then(|| ("runs instead with", text(&vote.inputs))));
    pairs.extend(vote.conditions.iter().map(|condition| ("condition", condition.clone())));
    fields(&pairs)
}
