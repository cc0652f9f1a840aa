// The notification endpoints: their queues, their last errors, and test messages.

import { post } from "../lib/api.js";
import { useAction, useData } from "../lib/data.js";
import { count, sentence } from "../lib/format.js";
import { html, useState } from "../lib/preact.js";
import { Badge } from "./badge.js";
import { Button } from "./controls.js";
import { Card } from "./layout.js";
import { Empty } from "./states.js";
import { Table } from "./table.js";
import { Text } from "./text.js";
import { Time } from "./time.js";
import { toast } from "./toast.js";

/**
 * @typedef {object} Endpoint
 * @property {string} name
 * @property {"webhook" | "slack" | "teams" | "email"} kind
 * @property {string[]} tenants
 * @property {number} pending
 * @property {number} delivered
 * @property {number} dropped
 * @property {boolean} failing
 * @property {string | null} last_success
 * @property {{ time: string, error: string } | null} last_failure
 */

const EVERY_MS = 3000;
const KINDS = { webhook: "Webhook", slack: "Slack", teams: "Teams", email: "E-mail" };

/** @param {{ endpoint: Endpoint }} props */
function Name({ endpoint: { name, kind, tenants } }) {
  const served = tenants.includes("*") ? "all tenants" : tenants.join(", ");
  return html`<${Text} value=${name} />
    <div class="muted small">${KINDS[kind]} for <${Text} value=${served} /></div>`;
}

/** @param {{ endpoint: Endpoint, testError: string | undefined }} props */
function State({ endpoint: { failing, last_failure, last_success }, testError }) {
  const time = failing ? last_failure?.time : last_success;
  const error = testError ? `The test failed: ${testError}` : failing && last_failure && sentence(last_failure.error);
  const badge = failing
    ? html`<${Badge} tone="danger" icon="alert">Failing<//>`
    : last_success
      ? html`<${Badge} tone="ok" icon="check">Delivering<//>`
      : html`<${Badge}>No events yet<//>`;
  return html`<div class="row">${badge}${time && html`<span class="muted small"><${Time} value=${time} /></span>`}</div>
    <div class="small tone-danger" role="status">${error && html`<${Text} value=${error} block />`}</div>`;
}

/** @param {{ name: string, onResult: (error: string | undefined) => void }} props */
function TestButton({ name, onResult }) {
  const test = useAction(async () => {
    const result = await post(`/api/notifications/${name}/test`, {}).catch(error => ({ error: error.message }));
    if (!result.error) toast(`${name} accepted the test message`, "ok");
    onResult(result.error ?? undefined);
  });
  return html`<${Button} small busy=${test.busy} onClick=${test.run} aria-label="Send test to ${name}">Send test<//>`;
}

/** @param {{ canTest: boolean }} props */
export function Endpoints({ canTest }) {
  /** @type {import("../lib/data.js").Resource<{ endpoints: Endpoint[] }>} */
  const { data, reload } = useData("/api/notifications", {}, { every: EVERY_MS });
  const [testErrors, setTestErrors] = useState(/** @type {Map<string, string | undefined>} */ (new Map()));
  if (!data) return null;

  /** @param {Endpoint} endpoint */
  function button({ name }) {
    /** @param {string | undefined} error */
    function show(error) {
      setTestErrors(old => new Map(old).set(name, error));
      reload();
    }
    return html`<${TestButton} name=${name} onResult=${show} />`;
  }
  /** @type {import("./table.js").Column<Endpoint>[]} */
  const columns = [
    { title: "Endpoint", cell: row => html`<${Name} endpoint=${row} />` },
    {
      title: "State",
      grow: true,
      cell: row => html`<${State} endpoint=${row} testError=${testErrors.get(row.name)} />`,
    },
    { title: "Queued", numeric: true, secondary: true, cell: row => count(row.pending) },
    { title: "Delivered", numeric: true, secondary: true, cell: row => count(row.delivered) },
    { title: "Dropped", numeric: true, secondary: true, cell: row => count(row.dropped) },
    ...(canTest ? [{ title: "Test", cell: button }] : []),
  ];
  const table = html`<${Table}
    label="Notification endpoints"
    rows=${data.endpoints}
    rowKey=${(/** @type {Endpoint} */ row) => row.name}
    columns=${columns}
  />`;
  const none = html`<${Empty} title="No endpoints">
    To tell approvers by e-mail, webhook, Slack or Teams, start the console with <code>--notify FILE</code>.
  <//>`;
  return html`<${Card} title="Notifications" flush>${data.endpoints.length ? table : none}<//>`;
}
