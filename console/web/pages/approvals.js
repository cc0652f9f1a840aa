// The Approvals page: the inbox, and the open request next to it.

import { Button } from "../components/controls.js";
import { Icon } from "../components/icon.js";
import { Page } from "../components/layout.js";
import { Empty, Loaded } from "../components/states.js";
import { toast } from "../components/toast.js";
import { useData } from "../lib/data.js";
import { count } from "../lib/format.js";
import { POLL_MS } from "../lib/limits.js";
import { enableNotifications, notifications, notificationsOn } from "../lib/notifications.js";
import { html } from "../lib/preact.js";
import { href } from "../lib/router.js";
import { useStore } from "../lib/store.js";
import { Approved, Inbox } from "./approvals/inbox.js";
import { Keys } from "./approvals/keys.js";
import { Request } from "./approvals/request.js";

/** @typedef {import("./approvals/inbox.js").Listing} Listing */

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
  return props.id === "keys" ? html`<${Keys} />` : html`<${Requests} ...${props} />`;
}

/** @param {{ session: import("../lib/session.js").Session, id?: string }} props */
function Requests({ session, id }) {
  // The ledger records a listing with arguments as a payload read. So the listing is polled without them, and
  // they are read only when it has changed.
  const refresh = { on: ["approvals", "switches", "reset"], every: POLL_MS };
  /** @type {import("../lib/data.js").Resource<Listing>} */
  const listing = useData("/api/approvals", { preview: false }, refresh);
  /** @type {import("../lib/data.js").Resource<Listing>} */
  const granted = useData("/api/approvals", { preview: false, status: "approved" }, refresh);
  const approved = granted.data?.approvals ?? [];
  const waiting = listing.data?.approvals ?? [];
  const next = waiting.find(approval => approval.id !== id);

  /** @param {Listing} data */
  const inbox = data => html`<${Inbox} listing=${data} selected=${id} />`;
  const keys =
    !["agent", "monitor", "reporter"].includes(session.role) &&
    html`<a class="button" href=${href("/approvals/keys")}><${Icon} name="key" />Signing keys</a>`;
  const start =
    next &&
    html`<div class="card request-placeholder">
      <${Empty}
        title="${count(waiting.length)}${listing.data?.more ? "+" : ""} ${waiting.length === 1 ? "call is" : "calls are"} waiting"
        actions=${html`<a class="button primary" href=${href(`/approvals/${next.id}`)}>Review the most urgent</a>`}
      >
        Select a request to see its exact arguments and what the run did before.
      <//>
    </div>`;
  return html`<div class=${id ? "approvals with-request" : "approvals"}>
    <${Page}
      title="Approvals"
      subtitle="Calls that policy holds until a person decides."
      actions=${html`${keys}<${NotifyButton} />`}
    >
      <div class=${id || next ? "approvals-panes" : ""}>
        <section class="card inbox" aria-label="Inbox">
          <${Loaded} resource=${listing}>${inbox}<//>
          ${approved.length > 0 && html`<${Approved} listing=${granted.data} selected=${id} />`}
        </section>
        ${id ? html`<${Request} key=${id} id=${id} session=${session} listed=${[...waiting, ...approved].find(approval => approval.id === id)} next=${next?.id} onVote=${() => (listing.reload(), granted.reload())} />` : start}
      </div>
    <//>
  </div>`;
}
