// The dialogs that send a vote.

import { Button, Field } from "../../components/controls.js";
import { Dialog } from "../../components/dialog.js";
import { ErrorNotice, Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { toast } from "../../components/toast.js";
import { useAction } from "../../lib/data.js";
import { sentence } from "../../lib/format.js";
import { postSigned } from "../../lib/passkeys.js";
import { html, useState } from "../../lib/preact.js";
import { currentTenant } from "../../lib/session.js";
import { unmet } from "./conditions.js";
import { stillNeeded } from "./ending.js";

/** @typedef {import("../../lib/preact.js").Children} Children */

/**
 * @typedef {object} VoteProps
 * @property {import("../../lib/types.js").ApprovalDetail} approval
 * @property {Children} obstacle why the vote cannot be sent, if so
 * @property {() => void} onClose
 * @property {(sentArguments?: string) => void} onVote called after every attempt, because even a failed one may have counted
 */

/** @typedef {{ action: string, reason?: string, tell_agent?: string, arguments?: string, conditions?: string[], binding?: string | null, if_waiting?: boolean }} Ballot */

/** The ledger's limit for a message to the agent. */
const TELL_AGENT_BYTES_MAX = 1000;

/**
 * Sends a vote, signed if the policy demands it. `overruled` is set if the policy denied a call that the person agreed to.
 * @param {string} id
 * @param {Ballot} ballot
 */
export async function sendVote(id, ballot) {
  const result = await postSigned(`/api/approvals/${id}/vote`, { ...ballot, tenant: currentTenant() });
  return { ...result, overruled: ballot.action !== "deny" && result.verdict === "deny" };
}

/**
 * Sends a vote on the call as it is shown. A vote that does not count is reported as an error.
 * @param {VoteProps} props
 */
export function useVote({ approval, obstacle, onClose, onVote }) {
  return useAction(async (/** @type {Ballot} */ ballot) => {
    if (obstacle) return;
    const result = await sendVote(approval.id, { ...ballot, binding: approval.binding }).catch(
      error => (onVote(), Promise.reject(error)),
    );
    onVote(result.counted ? ballot.arguments : undefined);
    if (!result.counted) throw new Error(result.message);
    toast(sentence(result.message), result.overruled ? "danger" : result.successor ? "info" : "ok");
    onClose();
  });
}

/**
 * The state of a text field, and the attributes that bind it.
 * @returns {[string, object]}
 */
export function useInput() {
  const [value, setValue] = useState("");
  /** @param {Event & { currentTarget: HTMLInputElement }} event */
  const onInput = event => setValue(event.currentTarget.value);
  return [value.trim(), { value, onInput }];
}

/**
 * @param {VoteProps & {
 *   title: Children, submit: string, kind?: string, wide?: boolean, secondary?: Children,
 *   vote: ReturnType<typeof useVote>, onSubmit: () => void, children: Children
 * }} props `secondary` replaces the Cancel button
 */
export function VoteDialog({
  title,
  submit,
  kind = "primary",
  wide,
  secondary,
  vote,
  obstacle,
  onSubmit,
  onClose,
  children,
}) {
  // The second click of a double click can land on a button that the first one revealed.
  /** @param {MouseEvent} event */
  const single = event => event.detail > 1 && event.preventDefault();
  const footer = html`${secondary ?? html`<${Button} onClick=${(/** @type {MouseEvent} */ event) => event.detail > 1 || onClose()}>Cancel<//>`}
    <${Button}
      kind=${kind}
      type="submit"
      busy=${vote.busy}
      disabled=${Boolean(obstacle) && !vote.busy}
      onClick=${single}
      >${submit}<//
    >`;
  return html`<${Dialog} title=${title} wide=${wide} footer=${footer} onClose=${onClose} onSubmit=${onSubmit}>
    ${vote.error ? html`<${ErrorNotice} error=${vote.error} />` : obstacle && !vote.busy && html`<${Notice} tone="warn">${obstacle}<//>`}
    ${children}
  <//>`;
}

/** @param {VoteProps} props */
export function ApproveDialog(props) {
  const { tool } = props.approval;
  const signed = props.approval.codes.includes("SIGNATURES_REQUIRED");
  const vote = useVote(props);
  const [reason, reasonInput] = useInput();
  const [conditions, conditionsInput] = useInput();
  const others = stillNeeded(props.approval);
  const lines = conditions
    .split("\n")
    .map(line => line.trim())
    .filter(Boolean);
  const violated = unmet([...props.approval.conditions, ...lines], props.approval.arguments.text ?? "");
  const send = () => vote.run({ action: "approve", reason, conditions: lines });
  return html`<${VoteDialog}
    ...${props}
    title=${html`Approve <${Text} value=${tool} />?`}
    submit=${violated.length ? "Submit anyway" : "Approve call"}
    kind=${violated.length ? "danger" : "primary"}
    vote=${vote}
    onSubmit=${send}
  >
    <p>
      ${others ? `The call keeps waiting for ${others}.` : "The agent may run this call once, with exactly the arguments shown."}
      ${" "}${signed ? "You will be asked to sign with your passkey." : "Your vote is recorded under your name."}
    </p>
    <${Field} label="Note (optional)" hint="Other approvers and auditors can read it. The agent cannot."
      ><input ...${reasonInput}
    /><//>
    <details>
      <summary class="muted">Attach conditions</summary>
      <${Field}
        label="Conditions"
        hint="One on each line: max_ARGUMENT:NUMBER, must_use_ARGUMENT:VALUE, expires_in_seconds:N or audience:NAME. A call that violates one is denied."
      >
        <textarea class="mono" rows="2" spellcheck=${false} ...${conditionsInput} />
      <//>
    </details>
    ${
      violated.length > 0 &&
      html`<${Notice} tone="warn" title="These conditions deny the call">
        It does not meet <${Text} value=${violated.join(", ")} mono />. Once enough approvers agree, the call is denied,
        and refused for ten minutes. A condition does not change an argument; Modify does.
      <//>`
    }
  <//>`;
}

/**
 * A denial of an approved call withdraws its approval.
 * @param {VoteProps} props
 */
export function WithdrawDialog(props) {
  return html`<${DenyDialog} ...${props} withdraws />`;
}

/** The fields of a denial, and its ballot while they are valid. */
export function useDenial() {
  const [reason, reasonInput] = useInput();
  const [message, messageInput] = useInput();
  const tooLong = new TextEncoder().encode(message).length > TELL_AGENT_BYTES_MAX;
  const fields = html`<${Field} label="Reason" hint="Other approvers and auditors can read it. The agent cannot."
      ><input required pattern=".*\\S.*" ...${reasonInput}
    /><//>
    <${Field}
      label="Message to the agent (optional)"
      hint="The model reads this, so say what it should do instead."
      error=${tooLong && `Shorten it to ${TELL_AGENT_BYTES_MAX} bytes.`}
    >
      <textarea rows="2" ...${messageInput} />
    <//>`;
  return { fields, ballot: tooLong ? null : { action: "deny", reason, tell_agent: message || undefined } };
}

/** @param {VoteProps & { withdraws?: boolean }} props */
export function DenyDialog({ withdraws, ...props }) {
  const vote = useVote(props);
  const { ballot, fields } = useDenial();
  return html`<${VoteDialog}
    ...${props}
    title=${html`${withdraws ? "Withdraw the approval of" : "Deny"} <${Text} value=${props.approval.tool} />?`}
    submit=${withdraws ? "Withdraw" : "Deny call"}
    kind="danger"
    vote=${vote}
    onSubmit=${() => ballot && vote.run(ballot)}
  >
    <p>
      ${withdraws ? "This stops the call unless it has started." : "One denial ends the request."} The same call is
      refused for the next ten minutes.
    </p>
    ${fields}
  <//>`;
}

/** @param {VoteProps} props */
export function AskDialog(props) {
  const vote = useVote(props);
  const [reason, reasonInput] = useInput();
  return html`<${VoteDialog}
    ...${props}
    title="Ask for more information"
    submit="Send question"
    vote=${vote}
    onSubmit=${() => vote.run({ action: "ask", reason })}
  >
    <p>
      The agent and other approvers read your question, and the agent may show it to its user. The call keeps waiting,
      and an answer appears on this page.
    </p>
    <${Field} label="Question"><textarea rows="3" required ...${reasonInput} /><//>
  <//>`;
}
