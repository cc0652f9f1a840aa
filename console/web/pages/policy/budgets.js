// What is left of the active bundle's budgets. A key is personal data, so it stays out of the page's address.

import { Button, Field } from "../../components/controls.js";
import { Card } from "../../components/layout.js";
import { Empty, ErrorNotice, Loading } from "../../components/states.js";
import { Table } from "../../components/table.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { post } from "../../lib/api.js";
import { useAction } from "../../lib/data.js";
import { html, useEffect, useState } from "../../lib/preact.js";

/**
 * Amounts are decimal numbers. `used` and `left` are empty if the request lacks the agent, run or key that the budget needs.
 * @typedef {Record<"id" | "scope" | "key_expression" | "measure" | "window" | "limit" | "used" | "left" | "next_release", string>} Budget
 */
/** @typedef {Record<string, string | undefined>} Selection */

/** @type {{ name: string, label: string, isNeeded: (budget: Budget) => boolean }[]} */
const SELECTORS = [
  { name: "subject", label: "Agent", isNeeded: ({ scope }) => scope === "principal" },
  { name: "run", label: "Run", isNeeded: ({ scope }) => scope === "run" },
  { name: "key", label: "Key", isNeeded: ({ key_expression }) => key_expression !== "" },
];

/** @param {string} value */
const code = value => html`<${Text} value=${value} mono />`;

/** One contract rule can set several caps. @param {Budget} budget */
const rowKey = ({ id, measure, window, limit }) => [id, measure, window, limit].join();

/** @param {Budget} budget */
function needs(budget) {
  const labels = SELECTORS.filter(({ isNeeded }) => isNeeded(budget)).map(({ label }) => label.toLowerCase());
  return html`<span class="muted">Enter the ${labels.join(" and ")}</span>`;
}

/** @type {import("../../components/table.js").Column<Budget>[]} */
const COLUMNS = [
  { title: "Budget", cell: ({ id }) => code(id) },
  { title: "Per", secondary: true, cell: row => code([row.scope, row.key_expression].filter(Boolean).join(", ")) },
  { title: "Counts", secondary: true, cell: ({ measure }) => code(measure) },
  { title: "Window", secondary: true, cell: ({ window }) => html`<${Text} value=${window} />` },
  { title: "Limit", numeric: true, cell: ({ limit }) => limit },
  { title: "Used", numeric: true, secondary: true, cell: ({ used }) => used },
  { title: "Left", numeric: true, cell: budget => budget.left || needs(budget) },
  {
    title: "Next release",
    secondary: true,
    cell: ({ next_release }) => next_release && html`<${Time} value=${next_release} format="full" />`,
  },
];

/** @param {import("./types.js").TabProps} props */
export function Budgets({ policy: { environment, active } }) {
  const [selection, setSelection] = useState(/** @type {Selection} */ ({}));
  const [result, setResult] = useState(/** @type {{ selection: Selection, budgets: Budget[] } | null} */ (null));
  const load = useAction(async () =>
    setResult({ selection, ...(await post("/api/policy/budgets", { environment, ...selection })) }),
  );
  useEffect(() => void load.run(), [active?.change.seq]);
  if (!result) return load.error ? html`<${ErrorNotice} error=${load.error} />` : html`<${Loading} />`;
  if (!result.budgets.length) return html`<${Card}><${Empty} icon="scale" title="This policy has no budgets" /><//>`;

  const selectors = SELECTORS.filter(({ isNeeded }) => result.budgets.some(isNeeded));
  // One customer's figures must not appear under another customer's key.
  const edited = selectors.filter(({ name }) => selection[name] !== result.selection[name]);
  const rows = result.budgets.map(budget =>
    edited.some(({ isNeeded }) => isNeeded(budget)) ? { ...budget, used: "", left: "", next_release: "" } : budget,
  );
  const fields = selectors.map(({ name, label }) => {
    /** @param {{ currentTarget: HTMLInputElement }} event */
    const edit = event => setSelection({ ...selection, [name]: event.currentTarget.value });
    return html`<${Field} label=${label}>
      <input class="mono" autocomplete="off" value=${selection[name] ?? ""} onInput=${edit} />
    <//>`;
  });
  return html`<${Card} title="Budgets" hint="Used amounts include the reservations of calls without an outcome">
    <form class="stack" onSubmit=${(/** @type {Event} */ event) => (event.preventDefault(), load.run())}>
      <div class="grid">${fields}</div>
      <div class="row"><${Button} type="submit" busy=${load.busy}>Show what is left<//></div>
      <${ErrorNotice} error=${load.error} />
      <${Table} label="Budgets" rows=${rows} rowKey=${rowKey} columns=${COLUMNS} />
    </form>
  <//>`;
}
