// Tells the reader when the index, from which lists and charts come, is incomplete.

import { useData } from "../lib/data.js";
import { sentence } from "../lib/format.js";
import { html } from "../lib/preact.js";
import { Notice } from "./states.js";
import { Text } from "./text.js";
import { Time } from "./time.js";

export function IndexState() {
  const { data } = useData("/api/index", {}, { on: ["index"] });
  if (data?.state === "building") {
    return html`<${Notice} title="The index is catching up">
      ${data.newest_time ? html`Calls after <${Time} value=${data.newest_time} format="full" /> are` : "Recent calls are"}
      ${" "}not shown yet. The page fills in automatically.
    <//>`;
  }
  if (data?.state !== "disconnected") return null;
  return html`<${Notice} tone="warn" title="The console cannot follow the ledger">
    New calls are not shown until it reconnects. <${Text} value=${data.problem && sentence(data.problem)} />
  <//>`;
}
