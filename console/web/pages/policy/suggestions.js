// A policy that is suggested from the recorded calls, as a diff from the active bundle.

import { Button } from "../../components/controls.js";
import { Card } from "../../components/layout.js";
import { Empty, ErrorNotice, Loading, Notice } from "../../components/states.js";
import { post } from "../../lib/api.js";
import { useAction } from "../../lib/data.js";
import { plural } from "../../lib/format.js";
import { html, useEffect, useState } from "../../lib/preact.js";
import { Changes, Period } from "./parts.js";

/** @typedef {{ source: string, diff: import("./types.js").Comparison, calls: number, unread: number, unbounded: number }} Suggestion */

/** @param {import("./types.js").TabProps} props */
export function Suggestions({ policy: { environment, active }, edit }) {
  const [since, setSince] = useState("7d");
  const [result, setResult] = useState(/** @type {Suggestion | null} */ (null));
  useEffect(() => setResult(null), [active?.change.seq, since]);
  const suggest = useAction(async () => setResult(await post("/api/policy/suggest", { environment, since })));
  const actions = html`<${Period} value=${since} onChange=${setSince} />
    <${Button} kind=${result ? undefined : "primary"} icon="zap" busy=${suggest.busy} onClick=${() => suggest.run()}
      >Suggest a policy<//
    >`;

  function content() {
    if (suggest.busy) return html`<${Loading} />`;
    if (suggest.error) return html`<${ErrorNotice} error=${suggest.error} />`;
    if (!result) {
      return html`<${Empty} icon="eye" title="From observing to enforcing">
        A suggestion allows the calls that your agents made, bounded by the hosts, directories and amounts that they
        used. It leaves out calls that a rule objected to.
      <//>`;
    }
    if (!result.calls)
      return html`<${Empty} icon="search" title="No allowed calls in this period"
        >Choose a longer period, or let your agents work first.<//
      >`;
    const review = html`<${Button} kind="primary" icon="pencil" onClick=${() => edit(result.source)}
      >Review as draft<//
    >`;
    return html`<div class="stack">
      <${Notice} title="Based on ${plural(result.calls, "call")}" actions=${review}>
        Read every rule: a harmful call that was recorded would be allowed too.
        ${result.unbounded > 0 && ` The first comments name ${plural(result.unbounded, "argument")} without a bound.`}
        ${result.unread > 0 && ` The arguments of ${plural(result.unread, "call")} could not be read.`}
      <//>
      <${Changes} diff=${result.diff} />
    </div>`;
  }
  return html`<${Card} title="Suggestions" hint="Nothing is activated" actions=${actions}>${content()}<//>`;
}
