// The list of seals.

import { Badge } from "../../components/badge.js";
import { Button, Copyable } from "../../components/controls.js";
import { Card } from "../../components/layout.js";
import { Empty } from "../../components/states.js";
import { Table } from "../../components/table.js";
import { Time } from "../../components/time.js";
import { count } from "../../lib/format.js";
import { html } from "../../lib/preact.js";
import { href, useQuery } from "../../lib/router.js";

/**
 * @typedef {object} Seal
 * @property {number} start the first entry of its span
 * @property {number} size the size of its checkpoint; the seal is the last entry
 * @property {string} root
 * @property {string} time
 * @property {string} reason
 * @property {boolean} cosigned
 * @property {boolean} anchored
 */

/** @type {Record<string, string | undefined>} */
const TRIGGERS = { count: "Entry count", time: "Time", idle: "Idle", manual: "Manual" };

/** @param {Seal} seal */
function stage({ anchored, cosigned }) {
  if (anchored) return html`<${Badge} tone="ok" icon="anchor">Anchored<//>`;
  return cosigned ? html`<${Badge} tone="info" icon="check">Cosigned<//>` : html`<${Badge} icon="clock">Sealed<//>`;
}

/** @type {import("../../components/table.js").Column<Seal>[]} */
const COLUMNS = [
  {
    title: "Entries",
    cell: ({ start, size }) =>
      html`<a class="num" href=${href("/evidence", { seq: size - 1 })} title="Check the seal's entry"
        >${count(start)} – ${count(size - 1)}</a
      >`,
  },
  { title: "Root", secondary: true, cell: seal => html`<${Copyable} value=${seal.root} short=${12} label="root" />` },
  {
    title: "Trigger",
    secondary: true,
    cell: seal => html`<span class="muted">${TRIGGERS[seal.reason] ?? seal.reason}</span>`,
  },
  { title: "Stage", cell: stage },
  { title: "Sealed", numeric: true, cell: seal => html`<span class="muted"><${Time} value=${seal.time} /></span>` },
];

/** @param {{ seals: Seal[], earlier: number | null }} props */
export function Seals({ seals, earlier }) {
  const [query, setQuery] = useQuery();
  const actions = [
    query.before && html`<${Button} small onClick=${() => setQuery({ before: null })}>Newest<//>`,
    earlier !== null && html`<${Button} small onClick=${() => setQuery({ before: earlier })}>Older<//>`,
  ];
  return html`<${Card} title="Seals" hint="Each seal commits to the whole history before it" actions=${actions} flush>
    ${
      seals.length
        ? html`<${Table}
            label="List of seals"
            rows=${seals}
            rowKey=${(/** @type {Seal} */ seal) => seal.size}
            columns=${COLUMNS}
          />`
        : html`<${Empty} icon="shield" title="No seals yet">The leader seals a few seconds after the first entry.<//>`
    }
  <//>`;
}
