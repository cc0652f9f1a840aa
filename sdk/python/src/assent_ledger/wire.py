"""The messages of the node's HTTP/JSON API. Made by `generate.py` from `docs/openapi.json`; change that instead."""

from typing import Literal, Required, TypedDict


class Detail(TypedDict, total=False):
    """A name and a value."""

    name: str
    value: str


class FactReference(TypedDict, total=False):
    """A fact, or a message of the user, that a policy has read."""

    fact: str
    key: str
    seq: Required[int]
    value: str


class ApprovalInfo(TypedDict, total=False):
    agreed: Required[list[str]]
    answer: str
    approval_id: str
    binding: str
    budgets: Required[list[str]]
    caller_agreed: Required[bool]
    caller_roles: Required[list[str]]
    claims: Required[list[Detail]]
    conditions: Required[list[str]]
    decision_id: str
    end_user: str
    environment: str
    expires: str
    facts: Required[list[FactReference]]
    fields: Required[list[str]]
    inputs: object
    inputs_base64: str
    issuer: str
    modified: Required[bool]
    on_behalf_of: Required[list[str]]
    question: str
    reasons: Required[list[str]]
    required: Required[int]
    reviewed_by: Required[list[str]]
    reviewers: Required[list[str]]
    roles: Required[list[str]]
    run_id: str
    signatures_required: Required[bool]
    start_by: str
    status: str
    subject: str
    successor: str
    tool: str


class ApprovalsResponse(TypedDict, total=False):
    approvals: Required[list[ApprovalInfo]]
    next_after: str


class AnswerQuestionRequest(TypedDict, total=False):
    answer: str
    request_id: str
    subject: str


class ReasonCode(TypedDict, total=False):
    name: str
    number: Required[int]


class RulingResponse(TypedDict, total=False):
    """The result of a request other than an evaluation: a redemption, a capability request, an approval, a message or a memory access."""

    codes: Required[list[ReasonCode]]
    details: Required[list[Detail]]
    event_id: str
    receipt: str
    receipt_base64: str
    replayed: Required[bool]
    request_id: str
    seq: Required[int]
    value: object
    value_base64: str
    verdict: Literal["deny", "escalate", "compute", "allow"]


class ResolveApprovalRequest(TypedDict, total=False):
    action: Literal["approve", "deny", "modify", "request-more-info"]
    conditions: list[str]
    inputs: object
    inputs_base64: str
    justification: str
    justification_base64: str
    request_id: str
    tell_agent: str


class Agent(TypedDict, total=False):
    instance_id: str
    name: str
    version: str


class CallerBudgets(TypedDict, total=False):
    """The remainder of a caller's own budgets; an absent budget is unlimited."""

    cost_micro_usd_remaining: int
    tokens_remaining: int
    tool_calls_remaining: int


class ClaimedTool(TypedDict, total=False):
    """The caller's claims about a tool; empty fields claim nothing."""

    category: str
    policy_bundle_hash: str
    prompt_bundle_hash: str
    risk_tier: str
    tool_schema_hash: str


class Claim(TypedDict, total=False):
    """The digest of one of the agent's components."""

    digest: str
    name: str


class Obligations(TypedDict, total=False):
    """Obligation types."""

    types: list[str]


class TaintLabel(TypedDict, total=False):
    """The provenance of data."""

    confidence_milli: int
    origin: str
    propagated_from: str
    source: str


class Usage(TypedDict, total=False):
    """Resource usage."""

    cost_micro_usd: int
    tokens: int


class CallContext(TypedDict, total=False):
    """The context of a call. All fields are optional."""

    approval_id: str
    budgets: CallerBudgets
    claimed: ClaimedTool
    claims: list[Claim]
    cooperative: bool
    end_user: str
    fulfils: Obligations
    hidden_parameters: bool
    new_process: bool
    on_behalf_of: list[str]
    orm_risk_score_milli: int
    parent_decision: str
    path_roots: list[str]
    source_labels: list[str]
    span_id: str
    taint: list[TaintLabel]
    tool_idempotency_key: str
    tool_unavailable: bool
    usage: Usage


class Redemption(TypedDict, total=False):
    """A redemption that is submitted with its evaluation."""

    audience: str
    request_id: str


class EvaluateRequest(TypedDict, total=False):
    agent: Agent
    content_type: str
    context: CallContext
    environment: str
    inputs: object
    inputs_base64: str
    redeem: Redemption
    request_id: str
    run_id: str
    subject: str
    token_audience: str
    tool: str
    trace_id: str


class Obligation(TypedDict, total=False):
    """An additional action that an enforcement point must perform."""

    kind: str
    params: Required[list[Detail]]
    required: Required[bool]


class DecisionTerms(TypedDict, total=False):
    """The terms under which a decided call may run."""

    approval_id: str
    audience: str
    constraints: Required[list[Detail]]
    effective: Literal["deny", "escalate", "compute", "allow"]
    obligations: Required[list[Obligation]]
    observe: Required[bool]
    replacement_inputs: object
    replacement_inputs_base64: str
    replacement_tool: str
    token_expires: str
    tool_schema_hash: str


class EvaluateResponse(TypedDict, total=False):
    codes: Required[list[ReasonCode]]
    decision_id: str
    detail: str
    pass_ratio_milli: int
    question: str
    receipt: str
    receipt_base64: str
    redemption: RulingResponse
    replayed: Required[bool]
    request_id: str
    request_salt: str
    run_id: str
    seq: Required[int]
    terms: DecisionTerms
    token: str
    verdict: Literal["deny", "escalate", "compute", "allow"]


class CheckResponse(TypedDict, total=False):
    """The result of a dry run."""

    bundle_hash: str
    closed: Required[bool]
    codes: Required[list[ReasonCode]]
    detail: str
    effective: Literal["deny", "escalate", "compute", "allow"]
    pass_ratio_milli: int
    rules: Required[list[str]]
    rules_total: Required[int]
    size: Required[int]
    verdict: Literal["deny", "escalate", "compute", "allow"]


class RedeemRequest(TypedDict, total=False):
    audience: str
    call: EvaluateRequest
    decision_id: str
    request_hash: str
    request_id: str
    request_salt: str
    seq: int


class FulfilledObligation(TypedDict, total=False):
    kind: str
    proof: str


class CompleteRequest(TypedDict, total=False):
    content_type: str
    decision_id: str
    duration_ms: int
    fulfilled: list[FulfilledObligation]
    output: object
    output_base64: str
    redacted: object
    redacted_base64: str
    request_id: str
    seq: int
    status: Literal["success", "failure", "unknown", "not-observed", "suspended", "presumed-failure"]
    taint: list[TaintLabel]
    usage: Usage


class OpenRunRequest(TypedDict, total=False):
    parent_run_id: str
    request_id: str
    run_id: str
    subject: str


class CommandResponse(TypedDict, total=False):
    """The response to a command other than an evaluation."""

    entries: Required[int]
    first_seq: Required[int]
    replayed: Required[bool]


class CloseRunRequest(TypedDict, total=False):
    request_id: str
    subject: str


class AttachTaintRequest(TypedDict, total=False):
    labels: list[TaintLabel]
    request_id: str
    subject: str


class Problem(TypedDict, total=False):
    """An error, with advice and the outcome of the write."""

    code: Required[str]
    message: Required[str]
    retry_after_ms: Required[int]
    write: Required[Literal["refused", "not-accepted", "outcome-unknown"]]
