// The list of waiting calls. It updates automatically, but never moves a row that a person may be about to click.

import { Badge } from "../../components/badge.js";
import { Agent } from "../../components/call.js";
import { Empty } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { useErasure, useData } from "../../lib/data.js";
import { count } from "../../lib/format.js";
import { useHeld } from "../../lib/held.js";
import { ENDED_ROW_MS } from "../../lib/limits.js";
import { html, useEffect, useMemo, useRef } from "../../lib/preact.js";
import { href } from "../../lib/router.js";
import { TimeLeft, useConsoleTime } from "./expiry.js";

/** @typedef {import("../../lib/types.js").Approval} Approval */
/** @typedef {{ approvals: Approval[], more: boolean, now: string }} Listing */
/** @typedef {{ approval: Approval, endedAt: number | null }} Row */

const GIST_CHARACTERS = 14;

/**
 * Merges a listing into the rows on screen. While they are held, rows keep their places and new ones go to the end.
 * Otherwise they are sorted by expiry, and those that ended a moment ago are dropped.
 * @param {Row[]} rows
 * @param {Approval[]} approvals
 * @param {{ held: boolean, selected?: string, now: number }} view
 * @returns {Row[]}
 */
function merge(rows, approvals, { held, selected, now }) {
  const listed = new Map(approvals.map(approval => [approval.id, approval]));
  const merged = rows.map(({ approval, endedAt }) => {
    const current = listed.get(approval.id);
    listed.delete(approval.id);
    return current ? { approval: current, endedAt: null } : { approval, endedAt: endedAt ?? now };
  });
  merged.push(...[...listed.values()].map(approval => ({ approval, endedAt: null })));
  if (held) return merged;
  return merged
    .filter(({ approval, endedAt }) => endedAt === null || approval.id === selected || now - endedAt < ENDED_ROW_MS)
    .sort((a, b) => Date.parse(a.approval.expires) - Date.parse(b.approval.expires));
}

/**
 * The start of each listed call's arguments, by approval.
 * @param {Approval[]} approvals
 * @param {string} [status]
 */
function usePreviews(approvals, status) {
  /** @type {import("../../lib/data.js").Resource<Listing>} */
  const { data, error, reload } = useData("/api/approvals", { status }, useErasure());
  const version = approvals.map(approval => `${approval.id} ${approval.agreed}`).join();
  const read = useRef(version);
  useEffect(() => {
    if (read.current !== version) reload();
    read.current = version;
  }, [version]);
  return new Map(error ? [] : data?.approvals.map(approval => [approval.id, approval.preview]));
}

/**
 * The values in the start of some JSON, shortened. They tell similar calls apart better than the names do.
 * @param {string} start
 */
function gist(start) {
  const tokens = [...start.matchAll(/"((?:\\.|[^"\\])*)"?(\s*:)?|[^\s"{}[\],:]+/g)];
  const values = tokens.filter(token => !token[2]).map(token => [...(token[1] ?? token[0])]);
  return values.map((value, at) => {
    const shown = value.length > GIST_CHARACTERS ? [...value.slice(0, GIST_CHARACTERS - 1), "…"] : value;
    return html`${at > 0 && " · "}<${Text} value=${shown.join("")} />`;
  });
}

/** @param {{ row: Row, preview?: string | null, selected: boolean, now: number }} props */
function InboxRow({ row: { approval, endedAt }, preview, selected, now }) {
  const { id, tool, subject, agreed, required, expires, start_by } = approval;
  const ended = endedAt !== null;
  const values = useMemo(() => gist(preview ?? ""), [preview]);
  return html`<li>
    <a
      class=${ended ? "inbox-row ended" : "inbox-row"}
      href=${href(`/approvals/${id}`)}
      aria-current=${selected ? "true" : undefined}
    >
      <span class="inbox-tool"><${Text} value=${tool} clip /></span>
      ${ended ? html`<span class="muted small">No longer waiting</span>` : html`<${TimeLeft} expires=${start_by ?? expires} now=${now} />`}
      <span><${Agent} subject=${subject} /></span>
      <span>${!ended && required > 1 && html`<${Badge} icon="user">${agreed.length} of ${required}<//>`}</span>
      <span class="inbox-preview muted">${!ended && values}</span>
    </a>
  </li>`;
}

/**
 * The approved calls that have not started, whose approval can be withdrawn.
 * @param {{ listing: Listing, selected?: string }} props
 */
export function Approved({ listing: { approvals, more, now: reported }, selected }) {
  const now = useConsoleTime(reported);
  const previews = usePreviews(approvals, "approved");
  return html`<section class="inbox-approved" aria-label="Approved calls">
    <div class="inbox-head"><h2>${count(approvals.length)}${more ? "+" : ""} approved, not started</h2></div>
    <ul>
      ${approvals.map(
        approval =>
          html`<${InboxRow}
            key=${approval.id}
            row=${{ approval, endedAt: null }}
            preview=${previews.get(approval.id)}
            selected=${approval.id === selected}
            now=${now}
          />`,
      )}
    </ul>
  </section>`;
}

/** @param {{ listing: Listing, selected?: string }} props */
export function Inbox({ listing, selected }) {
  const now = useConsoleTime(listing.now);
  const [held, holder] = useHeld();
  const previews = usePreviews(listing.approvals);
  const rows = useRef(/** @type {Row[]} */ ([]));
  rows.current = merge(rows.current, listing.approvals, { held, selected, now });

  const list = html`<ul>
    ${rows.current.map(row => {
      const { id } = row.approval;
      return html`<${InboxRow}
        key=${id}
        row=${row}
        preview=${previews.get(id)}
        selected=${id === selected}
        now=${now}
      />`;
    })}
  </ul>`;
  const empty = html`<${Empty} icon="check-circle" title="Nothing is waiting">
    When policy holds a call for approval, it appears here automatically. Decided calls are under
    <a href=${href("/activity", { verdict: "escalate", last: "7d" })}>Activity</a>.
  <//>`;
  const waiting = `${count(listing.approvals.length)}${listing.more ? "+" : ""} waiting`;
  return html`<div ...${holder}>
    <div class=${rows.current.length ? "inbox-head" : "sr-only"}>
      <h2 aria-live="polite">${waiting}</h2>
      ${rows.current.length > 0 && html`<a class="quiet muted small" href=${href("/activity", { verdict: "escalate", last: "7d" })}>History</a>`}
    </div>
    ${rows.current.length ? list : empty}
    ${listing.more && html`<p class="card-foot">More calls are waiting. They appear as these are decided.</p>`}
  </div>`;
}
