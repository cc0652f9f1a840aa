// The lists of waiting and of approved calls.

import { Badge } from "../../components/badge.js";
import { Agent } from "../../components/call.js";
import { Text } from "../../components/text.js";
import { count } from "../../lib/format.js";
import { plainText } from "../../lib/invisible.js";
import { html, useEffect, useRef } from "../../lib/preact.js";
import { TimeLeft } from "./expiry.js";
import { Summary } from "./summary.js";

/** @typedef {import("./queue.js").Row} Row */
/** @typedef {{ open?: string, link: (id: string) => string, now: number }} View */
/** @typedef {{ ids: Set<string>, toggle: (id: string) => void }} Selection */

/** @param {{ gist: import("./queue.js").Gist }} props */
export function Gist({ gist }) {
  return html`<span class="gist">
    ${gist.map(
      ({ name, value }) =>
        html`<span
          ><span class="muted"><${Text} value=${name} /></span> <${Text} value=${value} />${" "}</span
        >`,
    )}
  </span>`;
}

/** @param {{ row: Row, view: View, selection?: Selection }} props */
function InboxRow({ row: { approval, ended }, view: { open, link, now }, selection }) {
  const { id, tool, subject, agreed, required, expires, start_by, turn, gist, summary } = approval;
  const item = useRef(/** @type {HTMLElement | null} */ (null));
  // Only the list scrolls; `scrollIntoView` would also move the request next to it.
  useEffect(() => {
    const [row, list] = [item.current, item.current?.closest(".inbox")];
    if (id !== open || !row || !list) return;
    const [inner, outer] = [row.getBoundingClientRect(), list.getBoundingClientRect()];
    list.scrollTop += Math.min(0, inner.top - outer.top - 48) + Math.max(0, inner.bottom - outer.bottom);
  }, [id === open]);
  const progress = required > 1 && `${agreed.length} of ${required}`;
  const badge =
    turn === "voted"
      ? html`<${Badge} tone="ok" icon="check">You approved${progress && ` · ${progress}`}<//>`
      : required === 0
        ? html`<${Badge} icon="zap">Automated<//>`
        : progress && html`<${Badge} icon="user">${progress}<//>`;
  const name = [tool, ...gist.map(({ name, value }) => `${name} ${value}`)].map(plainText).join(", ");
  const checkbox =
    selection &&
    !ended &&
    turn === "mine" &&
    html`<label class="inbox-check">
      <input
        type="checkbox"
        aria-label="Select ${name}"
        checked=${selection.ids.has(id)}
        onChange=${() => selection.toggle(id)}
      />
    </label>`;
  return html`<li ref=${item}>
    ${checkbox}
    <a
      class=${ended ? "inbox-row ended" : "inbox-row"}
      href=${link(id)}
      aria-current=${id === open ? "true" : undefined}
    >
      <span class="inbox-tool"><${Text} value=${tool} clip /></span>
      ${ended ? html`<span class="time-left muted">No longer waiting</span>` : html`<${TimeLeft} expires=${start_by ?? expires} now=${now} />`}
      <span class="inbox-agent"><${Agent} subject=${subject} /></span>
      <span class="inbox-votes">${!ended && badge}</span>
      <span class="inbox-call"><${Summary} parts=${summary} /><${Gist} gist=${gist} /></span>
    </a>
  </li>`;
}

/** @param {{ rows: Row[], view: View, selection?: Selection }} props */
export function Rows({ rows, view, selection }) {
  return html`<ul class=${selection ? "selectable" : ""}>
    ${rows.map(row => html`<${InboxRow} key=${row.approval.id} row=${row} view=${view} selection=${selection} />`)}
  </ul>`;
}

/**
 * The approved calls that have not started, whose approval can be withdrawn.
 * @param {{ approvals: import("./queue.js").Listed[], more: boolean, view: View }} props
 */
export function Approved({ approvals, more, view }) {
  return html`<section class="inbox-approved" aria-label="Approved calls">
    <div class="inbox-head"><h2>${count(approvals.length)}${more ? "+" : ""} approved, not started</h2></div>
    <${Rows} rows=${approvals.map(approval => ({ approval, ended: false, leftAt: null }))} view=${view} />
  </section>`;
}
