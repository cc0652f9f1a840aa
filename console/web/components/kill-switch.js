// Engaging and releasing kill switches.

import { Button } from "./controls.js";
import { Notice } from "./states.js";
import { Text } from "./text.js";
import { Time } from "./time.js";
import { useData } from "../lib/data.js";
import { POLL_MS } from "../lib/limits.js";
import { html, useEffect, useLayoutEffect, useState } from "../lib/preact.js";
import { currentTenant } from "../lib/session.js";
import { Store, useStore } from "../lib/store.js";
import { ActionDialog } from "./action.js";

/** @typedef {import("../lib/types.js").KillSwitch} KillSwitch */
/** @typedef {Pick<KillSwitch, "target" | "name">} Target */

/** @param {Target} target */
function described({ target, name }) {
  return html`the ${target === "tenant" ? "whole tenant" : target}
    <strong><${Text} value=${target === "tenant" ? currentTenant() : name} /></strong>`;
}

/** The current tenant's engaged switches, as the banner last read them. */
export const engagedSwitches = new Store(/** @type {KillSwitch[]} */ ([]));
/** Counts this tab's changes, after which the banner reads again. */
const changes = new Store(0);
const changed = () => changes.set(changes.value + 1);

/**
 * The banner above every page: a notice for each engaged kill switch, with a button that releases it.
 * @param {{ session: import("../lib/session.js").Session }} props
 */
export function EngagedSwitches({ session }) {
  /** @type {import("../lib/data.js").Resource<{ switches: KillSwitch[] }>} */
  const { data, reload } = useData(
    currentTenant() && "/api/kill-switches",
    {},
    { on: ["switches", "reset"], every: POLL_MS },
  );
  useEffect(() => changes.subscribe(reload), []);
  useLayoutEffect(() => engagedSwitches.set(data?.switches.filter(each => each.engaged) ?? []), [data]);
  const [releasing, setReleasing] = useState(/** @type {Target | null} */ (null));
  return html`<div class="banners stack tight">
      ${useStore(engagedSwitches).map(({ target, name, changed: since }) => {
        const release =
          session.can.kill_switch &&
          html`<${Button} onClick=${() => setReleasing({ target, name })}>Release switch<//>`;
        return html`<${Notice}
          key="${target} ${name}"
          tone="danger"
          icon="power"
          title="Kill switch engaged"
          actions=${release}
        >
          Every call of ${described({ target, name })} is denied. Engaged <${Time} value=${since} />.
        <//>`;
      })}
    </div>
    ${
      releasing &&
      html`<${ActionDialog}
        title="Release the kill switch?"
        submit="Release"
        path="/api/kill-switches"
        body=${{ ...releasing, engaged: false }}
        done="Kill switch released"
        onDone=${reload}
        onClose=${() => setReleasing(null)}
      >
        <p>
          Policy decides the calls of ${described(releasing)} again. Decisions and approvals that the switch voided stay
          void.
        </p>
      <//>`
    }`;
}

/** @param {{ agent: string | null, tools: string[], onClose: () => void }} props */
export function EngageDialog({ agent, tools, onClose }) {
  /** @type {Target[]} */
  const targets = [
    ...(agent ? [/** @type {Target} */ ({ target: "agent", name: agent })] : []),
    ...tools.map(name => /** @type {Target} */ ({ target: "tool", name })),
    { target: "tenant", name: "" },
  ];
  // The choices must not shift while the run goes on.
  const [choices] = useState(targets);
  const [chosen, setChosen] = useState(choices[0]);
  return html`<${ActionDialog}
    title="Engage a kill switch?"
    submit="Engage"
    kind="danger"
    path="/api/kill-switches"
    body=${{ ...chosen, engaged: true }}
    done="Kill switch engaged"
    onDone=${changed}
    onClose=${onClose}
  >
    <p>
      Calls are denied immediately, in every run, until the switch is released. Allowed calls that have not started
      become void.
    </p>
    <fieldset class="stack tight">
      <legend>What to stop</legend>
      ${choices.map(
        choice =>
          html`<label class="choice">
            <input type="radio" name="target" checked=${choice === chosen} onChange=${() => setChosen(choice)} />
            <span>Stop ${described(choice)}</span>
          </label>`,
      )}
    </fieldset>
    <${Notice} tone="warn">
      ${
        chosen.target === "agent"
          ? "All of the agent's waiting requests and unused approvals end. Releasing the switch does not restore them."
          : "Waiting requests cannot be approved meanwhile, and any vote ends them. Approved calls can run after the release."
      }
    <//>
  <//>`;
}
