// The responses of the API that several pages use.

/** @typedef {{ source: string, origin: string }} Label */
/** @typedef {{ code: number, name: string }} Reason */

/**
 * @typedef {object} Call
 * @property {number} seq
 * @property {string} time
 * @property {string} agent
 * @property {string} tool
 * @property {string | null} run
 * @property {string} environment
 * @property {string} verdict the policy's verdict
 * @property {string} effective the enforced verdict
 * @property {boolean} waited
 * @property {string[]} rules
 * @property {number} rules_total
 * @property {string} cause the rules or reason codes behind the latest verdict
 * @property {Reason[]} reasons
 * @property {string | null} approval
 * @property {string} outcome
 * @property {number | null} duration_ms
 */

/**
 * A run as the index knows it.
 * @typedef {object} RunSummary
 * @property {string} id
 * @property {string | null} agent
 * @property {string} mode
 * @property {boolean} closed
 * @property {string} started
 * @property {string} last_time
 * @property {number} calls
 * @property {number} denied
 * @property {number} waited
 * @property {string[]} taint
 * @property {string | null} parent
 * @property {boolean} complete false if the run started before the index's oldest entry
 */

/**
 * A run as the ledger's state has it.
 * @typedef {object} RunState
 * @property {string} subject
 * @property {string} mode
 * @property {string} opened
 * @property {Record<string, number>} counters
 * @property {Label[]} taint
 * @property {number} open_intents
 * @property {{ name: string, limit: number }[]} [budgets]
 */

/** @typedef {{ target: "tenant" | "agent" | "tool", name: string, engaged: boolean, changed: string }} KillSwitch */

/** @typedef {{ seq: number, time: string, kind: string, [field: string]: any }} TimelineItem */

/**
 * @typedef {object} Timeline
 * @property {RunSummary} run
 * @property {(Label & { seq: number, time: string, via: string | null })[]} taint
 * @property {{ id: string, unit: string, period: string, reserved: string }[]} budgets
 * @property {TimelineItem | null} quarantine
 * @property {TimelineItem[]} items
 * @property {number | null} earlier
 * @property {number | null} later
 */

/** @typedef {{ state: string, text: string | null, bytes: number | null }} PayloadText */

/** @typedef {{ approval: string | null, vote: number | null }} Access an approver's right to one call's payloads */

/** @typedef {{ kind: "words" | "value" | "cut" | "missing", text: string }} SummaryPart */

/**
 * @typedef {object} Approval
 * @property {string} id
 * @property {string} status
 * @property {string} subject
 * @property {string[]} on_behalf_of
 * @property {string} issuer
 * @property {string[]} claims
 * @property {string} run_id
 * @property {string} environment
 * @property {string} tool
 * @property {string[]} roles
 * @property {number} required the number of people that must agree; it can be 0
 * @property {string[]} agreed
 * @property {string[]} reviewers the automated reviewers that must agree too
 * @property {string[]} reviewed_by
 * @property {SummaryPart[] | null} summary
 * @property {boolean} signatures_required
 * @property {string[]} conditions
 * @property {string[]} fields the arguments that may be changed; empty for all
 * @property {string} expires
 * @property {string | null} start_by the deadline of an approved call that has not started
 * @property {string | null} bound_to `end-user` or `run`
 * @property {string | null} successor
 * @property {string | null} preview
 */

/**
 * @typedef {object} Vote
 * @property {number} seq
 * @property {string} time
 * @property {string} by
 * @property {string} action
 * @property {boolean} counted
 * @property {boolean} automated
 * @property {string} status the request's status after the vote
 * @property {{ seq: number, commitment: string } | null} justification
 */

/**
 * @typedef {object} ApprovalContext
 * @property {string} now the console's clock
 * @property {PayloadText} arguments
 * @property {Access | null} access
 * @property {boolean} arguments_modified whether `arguments` are an approver's version
 * @property {{ seq: number, commitment: string } | null} original
 * @property {{ seq: number, commitment: string } | null} modified
 * @property {{ verdict: string, cause: string, approval: string | null } | null} result the latest decision after the votes
 * @property {string | null} outcome the state of the call
 * @property {string | null} end_user
 * @property {string | null} question
 * @property {string | null} answer
 * @property {string | null} void_reason
 * @property {string | null} binding identifies the call and the arguments that a vote refers to
 * @property {number | null} seq
 * @property {string | null} requested
 * @property {{ id: string, description: string | null }[]} rules
 * @property {string[]} codes
 * @property {string | null} schema
 * @property {string | null} tool_description
 * @property {string | null} tool_category
 * @property {string | null} tool_risk_tier
 * @property {RunState | null} run
 * @property {Vote[]} votes
 * @property {boolean} may_vote
 * @property {boolean} may_approve
 * @property {boolean} may_withdraw
 * @property {string | null} why_not
 * @property {{ fact: string, key: string | null, seq: number, value: string | null }[]} facts what the decision relied on
 * @property {string[]} reasons of budgets and Rego
 * @property {string[]} budgets what is left of each
 */

/** @typedef {Approval & ApprovalContext} ApprovalDetail */

export {};
