// The rows of the inbox: which requests they show, in which order, and when they may move.

import { useErasure, useData } from "../../lib/data.js";
import { ENDED_ROW_MS, POLL_MS } from "../../lib/limits.js";
import { useEffect, useRef } from "../../lib/preact.js";

/** @typedef {import("../../lib/types.js").Approval & { turn: "mine" | "voted" | "others", gist: Gist }} Listed */
/** @typedef {{ name: string, value: string }[]} Gist */
/** @typedef {{ approvals: Listed[], more: boolean, now: string }} Listing */
/**
 * @typedef {object} Row
 * @property {Listed} approval
 * @property {boolean} ended whether the request has left the listing
 * @property {number | null} leftAt when it stopped belonging to the view
 */

/** @type {Record<string, { label: string, compare: (a: Listed, b: Listed) => number } | undefined>} */
export const ORDERS = {
  latest: { label: "Most time left", compare: (a, b) => b.expires.localeCompare(a.expires) },
  tool: { label: "By tool", compare: (a, b) => a.tool.localeCompare(b.tool) },
  agent: { label: "By agent", compare: (a, b) => a.subject.localeCompare(b.subject) },
};

/**
 * An empty summary keeps the row's height.
 * @param {Listed} approval
 * @returns {Listed}
 */
const withoutText = approval => ({ ...approval, gist: [], summary: approval.summary && [] });

/**
 * The requests of a status, with their arguments. The ledger records such a listing as a payload read. So the listing
 * is polled without them, and they are read only when it has changed.
 * @param {string} status
 * @param {string} text what to search for
 * @returns {import("../../lib/data.js").Resource<Listing> & { polled?: Listing }}
 */
export function useListing(status, text) {
  /** @type {import("../../lib/data.js").Resource<Listing>} */
  const polled = useData(
    "/api/approvals",
    { preview: false, status },
    { on: ["approvals", "switches", "reset"], every: POLL_MS },
  );
  // A listing that was cut short does not show every change.
  const refresh = useErasure(polled.data?.more ? ["policy", "approvals"] : ["policy"]);
  /** @type {import("../../lib/data.js").Resource<Listing>} */
  const full = useData("/api/approvals", { status }, { ...refresh, keep: true, body: text ? { text } : undefined });
  const version = polled.data?.approvals
    .map(approval => `${approval.id} ${approval.agreed} ${approval.reviewed_by}`)
    .join();
  useEffect(() => void (version !== undefined && full.reload()), [version]);
  // Text that could not be read again is dropped: it may have been erased.
  const approvals = full.data?.approvals.map(approval => (full.error ? withoutText(approval) : approval));
  return {
    ...full,
    data: full.data && approvals && { ...full.data, approvals },
    error: full.error ?? polled.error,
    polled: polled.data,
    reload: () => (polled.reload(), full.reload()),
  };
}

/**
 * The rows on screen. While they are held, rows keep their places and new ones go to the end. Otherwise they are sorted,
 * and those that left the view a moment ago are dropped.
 * @param {Listed[]} approvals
 * @param {object} view
 * @param {(approval: Listed) => boolean} view.shows
 * @param {string} view.identity a change of it takes effect immediately
 * @param {string} [view.sort]
 * @param {boolean} view.held
 * @param {string} [view.open] the open request, whose row stays
 * @param {number} view.now
 * @returns {Row[]}
 */
export function useRows(approvals, { shows, identity, sort, held, open, now }) {
  const last = useRef({ identity, rows: /** @type {Row[]} */ ([]) });
  const before = last.current.identity === identity ? last.current.rows : [];
  const listed = new Map(approvals.map(approval => [approval.id, approval]));
  let rows = before.map(({ approval, leftAt }) => {
    const current = listed.get(approval.id);
    listed.delete(approval.id);
    const stays = current && shows(current);
    return { approval: current ?? withoutText(approval), ended: !current, leftAt: stays ? null : (leftAt ?? now) };
  });
  rows.push(...[...listed.values()].filter(shows).map(approval => ({ approval, ended: false, leftAt: null })));
  if (!held || !before.length) {
    rows = rows
      .filter(({ approval, leftAt }) => leftAt === null || approval.id === open || now - leftAt < ENDED_ROW_MS)
      .sort(
        ({ approval: a }, { approval: b }) => ORDERS[sort ?? ""]?.compare(a, b) || a.expires.localeCompare(b.expires),
      );
  }
  last.current = { identity, rows };
  return rows;
}

/**
 * The nearest request of the view after or before the open one. The search wraps around.
 * @param {Row[]} rows
 * @param {string | undefined} open
 * @param {1 | -1} direction
 */
export function neighbour(rows, open, direction) {
  const ordered = direction === 1 ? rows : rows.toReversed();
  const at = ordered.findIndex(row => row.approval.id === open);
  return [...ordered.slice(at + 1), ...ordered.slice(0, Math.max(0, at))].find(row => row.leftAt === null)?.approval.id;
}
