// The rules for approving a call, whether it is shown alone or among others.

import { useArguments } from "../../components/arguments.js";
import { Button } from "../../components/controls.js";
import { Diff } from "../../components/diff.js";
import { engagedSwitches } from "../../components/kill-switch.js";
import { Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { useErasure, useData } from "../../lib/data.js";
import { sentence } from "../../lib/format.js";
import { members, tokenize } from "../../lib/json.js";
import { html, useMemo, useState } from "../../lib/preact.js";
import { useStore } from "../../lib/store.js";

/** @typedef {import("../../lib/types.js").ApprovalDetail} Detail */

/** @type {Record<string, string | undefined>} */
export const WITHHELD = {
  erased: "The arguments were erased, so this call cannot be approved.",
  forbidden: "Your role cannot read the arguments.",
  binary: "The arguments are not text and cannot be shown, so this call cannot be approved here.",
  closed: "After a request has ended, only the approvers who voted on it can read its arguments.",
};

/**
 * @param {string} id
 * @returns {import("../../lib/data.js").Resource<Detail>}
 */
export function useDetail(id) {
  return useData(
    `/api/approvals/${encodeURIComponent(id)}`,
    {},
    {
      ...useErasure(["approvals", "policy", "switches"]),
      when: event => !event?.ids || event.more || event.ids.includes(id),
    },
  );
}

/**
 * JSON without the white space between its tokens, which another client may write differently.
 * @param {string} [text]
 */
const compact = (text = "") => (tokenize(text) ?? []).map(token => token.text).join("");

/**
 * The arguments that differ between two versions of a call.
 * @param {{ before: string, after: string }} props
 */
export function Changes({ before, after }) {
  const lines = useMemo(() => {
    const [old, now] = [before, after].map(text => new Map(members(text)?.map(({ name, text }) => [name, text])));
    return [...new Set([...old.keys(), ...now.keys()])]
      .filter(name => compact(old.get(name)) !== compact(now.get(name)))
      .flatMap(name => [
        ...(old.has(name) ? [{ kind: "remove", text: `${name}: ${old.get(name)}` }] : []),
        ...(now.has(name) ? [{ kind: "add", text: `${name}: ${now.get(name)}` }] : []),
      ]);
  }, [before, after]);
  return lines.length > 0 && html`<${Diff} label="Changes" lines=${lines} />`;
}

/**
 * The state of a person's review of a call. `obstacle` is what prevents approving, and `notices` explain it.
 * @param {Detail} approval
 * @param {boolean} outdated whether the request could not be refreshed
 * @param {() => void} [onShowAll]
 */
export function useReview(approval, outdated, onShowAll) {
  const { status, tool, subject, on_behalf_of } = approval;
  const { state, text } = approval.arguments;
  const view = useArguments(state === "present" ? text : null);
  // Another approver can change the arguments while this person reads them.
  const [reviewed, setReviewed] = useState(text);
  const changed = status === "pending" && state === "present" && reviewed !== text;
  const names = { tool: [tool], agent: [subject, ...on_behalf_of] };
  const killSwitch = useStore(engagedSwitches).find(
    ({ target, name }) => status === "pending" && (target === "tenant" || names[target].includes(name)),
  );

  function obstacle() {
    if (!approval.may_approve)
      return html`<${Text} value=${sentence(approval.why_not ?? "you cannot approve this call")} />`;
    if (state !== "present") return WITHHELD[state];
    if (killSwitch) return "A kill switch stops this call. Approving is possible again when it is released.";
    if (outdated) return "The request could not be refreshed. Approving is possible again when it is.";
    if (changed) return "The arguments have changed. Review them to approve.";
    if (view.whole) return null;
    return html`An argument is cut short.
      <button type="button" class="link" onClick=${() => (view.openAll(), onShowAll?.())}>Show everything</button> to
      approve.`;
  }

  const notices = html`${
    changed &&
    html`<${Notice}
      tone="warn"
      title="The arguments changed while this request was open"
      actions=${html`<${Button} onClick=${() => setReviewed(text)}>I have reviewed them<//>`}
    >
      An approver modified the call. The arguments below would run now.
      ${reviewed && html`<${Changes} before=${reviewed} after=${text} />`}
    <//>`
  }
  ${killSwitch && html`<${Notice} tone="danger" title="A kill switch is engaged on this ${killSwitch.target}">Any vote, even a denial or a question, now makes the request void.<//>`}`;
  return { view, obstacle: obstacle(), notices, setReviewed, interrupted: outdated || Boolean(killSwitch) };
}

/**
 * Warns that the request may belong to a policy that no longer holds.
 * @param {{ approval: Detail }} props
 */
export function PolicyChange({ approval: { environment, requested } }) {
  const { data } = useData("/api/policy", { environment }, { on: ["policy"] });
  const activated = data?.active?.change?.time;
  if (!requested || !activated || Date.parse(activated) <= Date.parse(requested)) return null;
  return html`<${Notice} tone="warn" title="A policy was activated after this request">
    Your approval counts if that policy asks for the same approval. Otherwise the policy decides the call again, and may
    deny it or open a new request.
  <//>`;
}
