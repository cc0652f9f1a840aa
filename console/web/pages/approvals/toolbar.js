// The controls above the inbox: its filters, the selection, and the list of shortcuts.

import { Button } from "../../components/controls.js";
import { Dialog } from "../../components/dialog.js";
import { Choice, SearchField, useFilters } from "../../components/filters.js";
import { Facts, Tabs } from "../../components/layout.js";
import { toast } from "../../components/toast.js";
import { count } from "../../lib/format.js";
import { plainText } from "../../lib/invisible.js";
import { BULK_MAX } from "../../lib/limits.js";
import { html, useState } from "../../lib/preact.js";
import { shortcuts, useShortcuts } from "../../lib/shortcuts.js";
import { useStore } from "../../lib/store.js";
import { ORDERS } from "./queue.js";

/** @typedef {import("./queue.js").Listed} Listed */

const KEYS = [
  ["j", "Open the next request"],
  ["k", "Open the previous request"],
  ["a", "Approve the open request"],
  ["d", "Deny it"],
  ["m", "Modify it"],
  ["x", "Select it"],
  ["Shift+X", "Select all, or none"],
  ["Shift+A", "Review and approve the selection"],
  ["Shift+D", "Deny the selection"],
  ["/", "Search; Enter leaves the field"],
  ["?", "Show this list"],
];

export function ShortcutsButton() {
  const [open, setOpen] = useState(false);
  const on = useStore(shortcuts) === "on";
  useShortcuts({ "?": () => setOpen(true) });
  return html`<${Button} onClick=${() => setOpen(true)}>Shortcuts<//> ${
      open &&
      html`<${Dialog} title="Keyboard shortcuts" onClose=${() => setOpen(false)}>
        <${Facts} items=${KEYS.map(([key, effect]) => [html`<kbd>${key}</kbd>`, effect])} />
        <p class="muted">No shortcut sends a vote. It opens a dialog, in which you confirm.</p>
        <label class="choice">
          <input type="checkbox" checked=${on} onChange=${() => shortcuts.set(on ? "off" : "on")} />Use shortcuts
        </label>
      <//>`
    }`;
}

/**
 * @param {{
 *   approvals: Listed[], tabs: { value: string, label: string, count: number }[] | false, view: string,
 *   text: string, onText: (text: string) => void
 * }} props `approvals` supply the choices
 */
export function Filters({ approvals, tabs, view, text, onText }) {
  const [query, setFilters] = useFilters();
  /** @param {(string | undefined)[]} names */
  const options = names => [...new Set(names)].sort().flatMap(name => (name ? [[name, plainText(name)]] : []));
  return html`<div class="row filters" role="search">
    ${tabs && html`<${Tabs} label="Requests" value=${view} options=${tabs} onChange=${(/** @type {string} */ view) => setFilters({ view })} />`}
    <${SearchField} label="Search requests and arguments" value=${text} onChange=${onText} />
    <${Choice} name="tool" label="Tool" options=${options([query.tool, ...approvals.map(each => each.tool)])} />
    <${Choice} name="agent" label="Agent" options=${options([query.agent, ...approvals.map(each => each.subject)])} />
    <${Choice}
      name="sort"
      label="Order"
      unset="Most urgent first"
      options=${Object.entries(ORDERS).map(([value, order]) => [value, order?.label])}
    />
  </div>`;
}

/**
 * The selected requests. One that is filtered out or no longer awaits the person is not selected.
 * @param {Listed[]} candidates
 */
export function useSelection(candidates) {
  const [marked, setMarked] = useState(/** @type {string[]} */ ([]));
  const chosen = candidates.filter(({ id }) => marked.includes(id));
  const ids = new Set(chosen.map(({ id }) => id));
  /** @param {string[]} wanted */
  function select(wanted) {
    if (wanted.length > BULK_MAX) toast(`Only ${BULK_MAX} requests can be selected at a time.`, "info");
    setMarked(wanted.slice(0, BULK_MAX));
  }
  return {
    ids,
    chosen,
    candidates,
    /** @param {string} id */
    toggle: id => select(ids.has(id) ? [...ids].filter(other => other !== id) : [...ids, id]),
    clear: () => select([]),
    toggleAll: () => select(ids.size ? [] : candidates.map(({ id }) => id)),
  };
}

/** @param {{ title: string, selection: ReturnType<typeof useSelection>, onBulk: (action: string) => void }} props */
export function InboxHead({ title, selection: { chosen, candidates, toggleAll }, onBulk }) {
  const some = chosen.length > 0;
  useShortcuts({ X: toggleAll, A: some && (() => onBulk("approve")), D: some && (() => onBulk("deny")) });
  return html`<div class="inbox-head">
    ${
      candidates.length > 0 &&
      html`<label class="inbox-check">
        <input
          type="checkbox"
          aria-label="Select all"
          checked=${some}
          indeterminate=${some && chosen.length < candidates.length}
          onChange=${toggleAll}
        />
      </label>`
    }
    <h2 aria-live="polite">${some ? `${count(chosen.length)} selected` : title}</h2>
    ${
      some &&
      html`<${Button} small kind="danger" onClick=${() => onBulk("deny")}>Deny ${chosen.length}<//>
        <${Button} small kind="primary" onClick=${() => onBulk("approve")}>Approve ${chosen.length}…<//>`
    }
  </div>`;
}
