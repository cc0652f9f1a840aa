//! What a version of the kernel decides or records in another way than the one before it.
//!
//! Every replica decides what is committed, so that a mended fault is another decision: it holds from the command on that activates
//! the version, on all replicas at once. Which version is in force is committed state, never a matter of the program that runs.

use crate::bundle::Meaning;
use crate::command::{CommandBody, RunCommand};
use crate::limits::{ENVIRONMENTS_MAX, FIRST_VERSION, SWEEP_RECORDS_MAX};
use crate::refusal::Refusal;
use crate::state::{Record, StateKey, StateRead};

/// The differences between versions, each by its name. The archive's layout goes by the version as well (`assent_ledger::archive::Layout`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rules {
    /// A span without room takes what closes the one before it: cosignatures, anchors and the keys for them. Version 1 refuses them as
    /// it does everything else, and then no seal can ever follow.
    pub full_span_takes_what_closes_it: bool,
    /// How the source of a bundle is read that is offered now.
    pub meaning: Meaning,
    /// Who took a credential's place reports what that one has redeemed. Before version 4 its outcomes were lost.
    pub successor_completes: bool,
    /// An approver who changes an argument that the policy keeps is told so, and not that the role does not fit.
    pub locked_arguments_are_named: bool,
    /// An approval stands for its call until it is used or expires: whoever asks for the same call finds it, under whatever request id. Before
    /// version 5 it was of use to the first request only.
    pub approvals_stand: bool,
    /// What a redeemed call came to stays an open question when its executor does not know it, and an effect that surely did not happen may be
    /// tried again. Before version 5 `unknown` closed the question, and the effect's key was spent.
    pub outcomes_are_honest: bool,
    /// A call whose request is forgotten cannot be redeemed by the request's id. Under version 6 it still could within the batch that forgot it.
    pub forgotten_calls_are_gone: bool,
    /// Each span of a backlog gets its own record of its anchor, with its versions and its lock. Before version 8 only the newest did.
    pub every_anchor_is_recorded: bool,
    /// Outstanding decisions lie in the state trie by their positions. Before version 9 each lay under the digest of its key, on a path of its own.
    pub decisions_lie_in_order: bool,
    /// A store may keep one row for several entries. Stores travel between nodes as snapshots, and programs without version 9 cannot read such rows.
    pub entries_share_rows: bool,
    /// The same for ciphertexts, and programs without version 10.
    pub payloads_share_rows: bool,
    /// A leader may propose batches that leave out what calls repeat. Programs without version 10 cannot read them.
    pub batches_are_compact: bool,
    /// Erasing a payload removes the waiting call that holds its text. Before version 12 the call stayed until its approval ended.
    pub erasure_removes_calls: bool,
    /// A store encrypts the records that hold payload text. Programs without version 12 cannot read them.
    pub records_are_encrypted: bool,
    /// The state digest covers tenants' records through partitions. Before version 12 the trie held each record, in memory.
    pub state_is_partitioned: bool,
    /// The default class and the system's pack have signed durations, and spans become bases.
    pub classes_are_signed: bool,
    /// A store notes each payload's entry beside its key, and may leave old entries to the archive. Programs without version 12 cannot read it.
    pub history_can_be_pruned: bool,
    /// A store may keep new requests and outstanding decisions apart from the other records. Programs without version 11 cannot open it.
    pub state_is_split: bool,
    /// A call is denied if the name of an argument differs only by letter case from a name that the policy uses for the tool.
    pub case_variants_are_denied: bool,
    /// A release applies the quarantine, expiry, classification and labels that were recorded when an item was written, and the record of an
    /// external item outlives its expiry. Before version 12 a release relied on the caller's description of the item.
    pub release_honours_writes: bool,
    /// A step opens its run as a call does, may use the implicit run, and keeps that run from becoming idle.
    pub steps_open_runs: bool,
    /// The request ids of the last ten minutes are never forgotten: a full window refuses the tenant with the most ids. Before version 12 it
    /// could forget the present minute, and then refused every tenant and the nodes.
    pub recent_requests_are_kept: bool,
    /// An operator cannot revoke its own credential unless another operator is known to remain.
    pub an_operator_remains: bool,
    /// Progress resets the count of a repeated call, and a loop of reads is no strike. Before version 12 every repetition counted.
    pub progress_is_no_loop: bool,
    /// A call that is requested again while it waits for an approval is not counted again.
    pub waiting_calls_count_once: bool,
    /// A bundle can count a burst of denials as one strike, and a restriction for strikes does not stop calls that are only observed.
    pub strikes_are_tallied: bool,
    /// After a person has refused a call, the same call is denied for a time. Before version 12 it opened a new approval.
    pub refusals_stand: bool,
    /// `null` for an optional argument that does not accept it counts as absent. Before version 12 the arguments were invalid.
    pub null_is_absent: bool,
    /// A call that completes a forbidden sequence records the rule's id in its policy detail.
    pub sequences_are_named: bool,
    /// Approval requirements whose `fields` have no argument in common lock every argument. Before version 12 they unlocked every argument.
    pub disjoint_fields_lock: bool,
    /// Approvers' conditions are payloads. Before version 12 they were in the leaves of votes and decisions.
    pub conditions_are_payloads: bool,
    /// A bundle can demand signed votes.
    pub votes_can_be_signed: bool,
    /// A modification does not outlive the vote that made it.
    pub modifications_lapse: bool,
    /// The operator can revoke a disabled tenant's credentials.
    pub disabled_tenants_revoke: bool,
    /// A memory key is a payload unless its namespace is declared without `salted_keys`. Before version 12 every key was in the leaf.
    pub memory_keys_can_be_salted: bool,
    /// A Rego policy can declare its result, map its input and call `glob.match`.
    pub rego_is_extended: bool,
    /// A rule can match the issuer and the claims of a verified identity.
    pub rules_match_identities: bool,
    /// Separation of duties ignores letter case, and recognizes a person by the names in their tokens.
    pub people_have_aliases: bool,
    /// An approval that was given and never redeemed takes its call with it when it is swept. Before version 12 the call could stay in the state.
    pub unused_approvals_free_their_calls: bool,
}

impl Rules {
    /// Those of a version.
    pub const fn of(version: u32) -> Rules {
        let (second, fourth, fifth, seventh) = (version >= 2, version >= 4, version >= 5, version >= 7);
        Rules {
            full_span_takes_what_closes_it: second,
            meaning: if second { Meaning::Second } else { Meaning::First },
            successor_completes: fourth,
            locked_arguments_are_named: fourth,
            approvals_stand: fifth,
            outcomes_are_honest: fifth,
            forgotten_calls_are_gone: seventh,
            every_anchor_is_recorded: version >= 8,
            decisions_lie_in_order: version >= 9,
            entries_share_rows: version >= 9,
            payloads_share_rows: version >= 10,
            batches_are_compact: version >= 10,
            erasure_removes_calls: version >= 12,
            records_are_encrypted: version >= 12,
            state_is_partitioned: version >= 12,
            classes_are_signed: version >= 12,
            history_can_be_pruned: version >= 12,
            state_is_split: version >= 11,
            case_variants_are_denied: version >= 12,
            release_honours_writes: version >= 12,
            steps_open_runs: version >= 12,
            recent_requests_are_kept: version >= 12,
            an_operator_remains: version >= 12,
            progress_is_no_loop: version >= 12,
            waiting_calls_count_once: version >= 12,
            strikes_are_tallied: version >= 12,
            refusals_stand: version >= 12,
            null_is_absent: version >= 12,
            sequences_are_named: version >= 12,
            disjoint_fields_lock: version >= 12,
            conditions_are_payloads: version >= 12,
            votes_can_be_signed: version >= 12,
            modifications_lapse: version >= 12,
            disabled_tenants_revoke: version >= 12,
            memory_keys_can_be_salted: version >= 12,
            rego_is_extended: version >= 12,
            rules_match_identities: version >= 12,
            people_have_aliases: version >= 12,
            unused_approvals_free_their_calls: version >= 12,
        }
    }
}

/// A kernel version, with the differences from version 13 on as methods. [`Rules`] is closed: a new field would break programs that build one.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Version(u32);

impl Version {
    pub(crate) fn in_force(state: &impl StateRead) -> Version {
        Version(version_in_force(state))
    }

    /// A `POLICY_ERROR` is recorded with its cause.
    pub(crate) const fn records_error_causes(self) -> bool {
        self.0 >= 13
    }

    /// No command stores a record beyond its limits. Before version 13 some could.
    pub(crate) const fn checks_stored_limits(self) -> bool {
        self.0 >= 13
    }

    /// A call has one id and one state from its request to its outcome. An approval is a grant that is decided and charged when the call
    /// starts; before version 13 the last vote decided and charged the call, and so did every repetition.
    pub(crate) const fn has_call_lifecycle(self) -> bool {
        self.0 >= 13
    }

    /// A negative amount does not lower a capped sum, and a call that did not run returns its amount.
    pub(crate) const fn has_safe_sums(self) -> bool {
        self.0 >= 13
    }

    /// An approved call's token has its own expiry row. Before version 13 it delayed the refunds of all later tokens until it expired.
    pub(crate) const fn schedules_approved_tokens(self) -> bool {
        self.0 >= 13
    }

    /// A token exchange counts towards its tenant's share of request ids. Before version 13 it was the system's, and never refused.
    pub(crate) const fn charges_exchanges(self) -> bool {
        self.0 >= 13
    }

    /// Request ids do not age by an unconfirmed stamp. Before version 13 a clock that was a day ahead got all later ids refused.
    pub(crate) const fn honours_unconfirmed_stamps(self) -> bool {
        self.0 >= 13
    }

    /// Observe mode softens neither the baseline's replacement of a call nor its required obligations, and runs no tool whose declaration it needs.
    /// Before version 13 the call ran as it was.
    pub(crate) const fn enforces_whole_baseline(self) -> bool {
        self.0 >= 13
    }

    /// A call pays for the evaluations that it discards, checks a capability once for all leases, case-folds no large class, and
    /// validates its schema in bounded steps. Before version 13 a small command could take seconds.
    pub(crate) const fn bounds_command_cost(self) -> bool {
        self.0 >= 13
    }

    /// Rego fails on unsupported arguments, and is cross-checked with OPA's semantics. Before version 13 an argument could disable a deny rule.
    pub(crate) const fn has_strict_rego(self) -> bool {
        self.0 >= 13
    }

    /// A memory value whose payload is erased can be forgotten. Before version 13 only an external one could.
    pub(crate) const fn forgets_erased_values(self) -> bool {
        self.0 >= 13
    }

    /// A bundle's tools can remember facts, and a condition can iterate over an object and compute an index.
    pub(crate) const fn has_facts(self) -> bool {
        self.0 >= 13
    }

    /// Subjects can be linked into people, one switch stops a person, groups give policy roles, and agents do not vote.
    pub(crate) const fn knows_people(self) -> bool {
        self.0 >= 13
    }

    /// A call is denied if it has `ids` or `user_id` in place of the query parameter `ids[]` or `user.id` that the policy uses.
    pub(crate) const fn denies_parameter_aliases(self) -> bool {
        self.0 >= 13
    }

    /// Case variants of the names that Rego reads are denied. Where a policy computes names, so are two spellings of one name and variants
    /// of its string constants.
    /// A variant of a baseline's name is reported before a violation of the tool's schema.
    pub(crate) const fn denies_variants_of_all_names(self) -> bool {
        self.0 >= 13
    }

    /// A restore repeats lost restrictions with an operator's rights.
    pub(crate) const fn lets_restores_operate(self) -> bool {
        self.0 >= 13
    }

    /// The records of each kind that one step of an off-boarding removes. Other tenants' commands wait for a step, so from version 13 it is
    /// the smallest that removes all active bundles at once.
    pub(crate) const fn sweep_records(self) -> usize {
        if self.0 >= 13 { ENVIRONMENTS_MAX } else { SWEEP_RECORDS_MAX }
    }

    /// Whether a policy can be accepted that needs this version.
    pub(crate) const fn admits(self, version: u32) -> Result<(), Refusal> {
        if self.0 < version { Err(Refusal::NeedsKernel { version }) } else { Ok(()) }
    }
}

/// Refuses what the version in force does not know. Older programs cannot even read it, so that it is asked before a command is proposed, too.
pub fn admits(state: &impl StateRead, body: &CommandBody) -> Result<(), Refusal> {
    let since = body.since_version();
    if since > FIRST_VERSION && since > version_in_force(state) {
        return Err(Refusal::NeedsKernel { version: since });
    }
    if let CommandBody::Run(asked) = body
        && matches!(&**asked, RunCommand::RecordStep { run_id, .. } if run_id.is_empty())
        && !Rules::of(version_in_force(state)).steps_open_runs
    {
        return Err(Refusal::Malformed { field: "run_id", expected: "1 to 128 letters, digits or . _ : / @ # -" });
    }
    Ok(())
}

/// Whether the version in force links subjects into people, and accepts [`SignIn`](crate::command::IdentityCommand::SignIn).
pub fn knows_people(state: &impl StateRead) -> bool {
    Version::in_force(state).knows_people()
}

/// The version whose decisions hold. Before there is a ledger it is the first.
pub fn version_in_force(state: &impl StateRead) -> u32 {
    match state.get(&StateKey::Ledger).as_deref() {
        Some(Record::Ledger(ledger)) => ledger.kernel_version,
        _ => FIRST_VERSION,
    }
}
