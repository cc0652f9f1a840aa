// The Approvals page: the inbox, and the open request next to it.

import { Button } from "../components/controls.js";
import { ExportButton } from "../components/export.js";
import { Icon } from "../components/icon.js";
import { Page } from "../components/layout.js";
import { Empty, Loaded } from "../components/states.js";
import { toast } from "../components/toast.js";
import { count } from "../lib/format.js";
import { useHeld } from "../lib/held.js";
import { enableNotifications, notifications, notificationsOn } from "../lib/notifications.js";
import { html, useState } from "../lib/preact.js";
import { href, navigate, useQuery } from "../lib/router.js";
import { useShortcuts } from "../lib/shortcuts.js";
import { useStore } from "../lib/store.js";
import { BulkApprove, BulkDeny } from "./approvals/bulk.js";
import { useConsoleTime } from "./approvals/expiry.js";
import { History } from "./approvals/history.js";
import { Approved, Rows } from "./approvals/inbox.js";
import { Keys } from "./approvals/keys.js";
import { neighbour, useListing, useRows } from "./approvals/queue.js";
import { Request } from "./approvals/request.js";
import { Filters, InboxHead, ShortcutsButton, useSelection } from "./approvals/toolbar.js";

/** @typedef {import("./approvals/queue.js").Listed} Listed */

const EXPORTED = [
  "id",
  "tool",
  "subject",
  "run_id",
  "environment",
  "roles",
  "required",
  "agreed",
  "expires",
  "reviewers",
  "reviewed_by",
];

function NotifyButton() {
  useStore(notifications);
  const on = notificationsOn();
  function toggle() {
    if (on) return notifications.set("off");
    enableNotifications().then(
      () => toast("You will be notified while a console tab is open"),
      error => toast(error.message, "danger"),
    );
  }
  return html`<${Button} icon=${on ? "bell" : "bell-off"} onClick=${toggle}
    >${on ? "Notifications on" : "Notify me"}<//
  >`;
}

/** @param {{ session: import("../lib/session.js").Session, id?: string }} props */
export default function Approvals(props) {
  if (props.id === "history") return html`<${History} session=${props.session} />`;
  return props.id === "keys" ? html`<${Keys} />` : html`<${Requests} ...${props} />`;
}

/** @param {{ filtered: boolean, others: number, onClear: () => void, onAll: () => void }} props */
function NoRequests({ filtered, others, onClear, onAll }) {
  if (others > 0) {
    const all = html`<${Button} onClick=${onAll}>Show all requests<//>`;
    return html`<${Empty} icon="check-circle" title="Nothing is waiting for you" actions=${all}>
      ${count(others)} ${others === 1 ? "request waits" : "requests wait"} for other approvers.
    <//>`;
  }
  return filtered
    ? html`<${Empty}
        icon="search"
        title="No requests match"
        actions=${html`<${Button} onClick=${onClear}>Clear filters<//>`}
      />`
    : html`<${Empty} icon="check-circle" title="Nothing is waiting">
        When policy holds a call for approval, it appears here automatically.
      <//>`;
}

/** @param {{ session: import("../lib/session.js").Session, id?: string }} props */
function Requests({ session, id }) {
  const [{ view: named, tool, agent, sort }, setQuery] = useQuery();
  // The search can be personal data, so it stays out of the address.
  const [text, setText] = useState("");
  const [listing, granted] = [useListing("pending", text.trim()), useListing("approved", text.trim())];
  const now = useConsoleTime(listing.polled?.now ?? listing.data?.now);
  const view = !session.can.vote || named === "all" ? "all" : "mine";
  /** @param {Listed} approval */
  const matches = approval => (!tool || approval.tool === tool) && (!agent || approval.subject === agent);
  /** @param {Listed} approval */
  const shows = approval => matches(approval) && (view === "all" || approval.turn === "mine");
  const waiting = listing.data?.approvals ?? [];
  const approved = granted.data?.approvals.filter(matches) ?? [];
  const [held, holder] = useHeld();
  const identity = JSON.stringify([view, tool, agent, sort, listing.loading]);
  const rows = useRows(waiting, { shows, identity, sort, held, open: id, now });
  const shown = rows.filter(row => row.leftAt === null).map(row => row.approval);
  const selection = useSelection(shown.filter(approval => approval.turn === "mine"));
  const [bulk, setBulk] = useState(/** @type {{ action: string, chosen: Listed[] } | null} */ (null));

  /** @param {string} [to] */
  const link = to => href(to ? `/approvals/${to}` : "/approvals", { view: named, tool, agent, sort });
  const [next, previous] = [neighbour(rows, id, 1), neighbour(rows, id, -1)];
  useShortcuts({
    j: () => next && navigate(link(next)),
    k: () => previous && navigate(link(previous)),
    x: () => id && selection.toggle(id),
    "/": () => /** @type {HTMLElement | null} */ (document.querySelector(".approvals [type=search]"))?.focus(),
  });
  const reload = () => (listing.reload(), granted.reload());

  const all = waiting.filter(matches);
  const tabs = session.can.vote && [
    { value: "mine", label: "For me", count: all.filter(approval => approval.turn === "mine").length },
    { value: "all", label: "All", count: all.length },
  ];
  const more = listing.data?.more;
  function exported() {
    if (more)
      throw new Error("More calls are waiting than the inbox lists. Search for some of them, then export those.");
    return shown;
  }
  const inbox = () =>
    html`<div ...${holder}>
      <${InboxHead}
        title="${count(shown.length)}${more ? "+" : ""} waiting${view === "mine" ? " for you" : ""}"
        selection=${selection}
        onBulk=${(/** @type {string} */ action) => setBulk({ action, chosen: selection.chosen })}
      />
      ${
        rows.length
          ? html`<${Rows} rows=${rows} view=${{ open: id, link, now }} selection=${session.can.vote && selection} />`
          : html`<${NoRequests}
              filtered=${Boolean(text || tool || agent)}
              others=${all.length}
              onClear=${() => (setText(""), setQuery({ tool: null, agent: null }))}
              onAll=${() => setQuery({ view: "all" })}
            />`
      }
      ${more && html`<p class="card-foot">More calls are waiting. Search for them, or decide these first.</p>`}
    </div>`;
  const actions = html`${session.index && html`<a class="button" href=${href("/approvals/history")}><${Icon} name="clock" />History</a>`}
    <div class="row desktop-actions">
      ${!["agent", "monitor", "reporter"].includes(session.role) && html`<a class="button" href=${href("/approvals/keys")}><${Icon} name="key" />Signing keys</a>`}
      <${ExportButton} name="requests" columns=${EXPORTED} rows=${exported} />
      <${ShortcutsButton} /><${NotifyButton} />
    </div>`;
  const listed = [listing.polled, granted.polled].flatMap(each => each?.approvals ?? []).find(each => each.id === id);
  return html`<div class=${id ? "approvals with-request" : "approvals"}>
    <${Page} title="Approvals" subtitle="Calls that policy holds until a person decides." actions=${actions}>
      <${Filters} approvals=${waiting} tabs=${tabs} view=${view} text=${text} onText=${setText} />
      <div class=${id ? "approvals-panes" : ""}>
        <section class="card inbox" aria-label="Inbox">
          <${Loaded} resource=${listing}>${inbox}<//>
          ${approved.length > 0 && html`<${Approved} approvals=${approved} more=${granted.data?.more} view=${{ open: id, link, now }} />`}
        </section>
        ${id && html`<${Request} key=${id} id=${id} session=${session} listed=${listed} links=${{ inbox: link(), next: next && link(next) }} onVote=${reload} />`}
      </div>
      ${bulk && html`<${bulk.action === "deny" ? BulkDeny : BulkApprove} chosen=${bulk.chosen} waiting=${waiting} session=${session} onVote=${() => (selection.clear(), reload())} onClose=${() => setBulk(null)} />`}
    <//>
  </div>`;
}
