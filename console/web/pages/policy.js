// The Policy page: the active bundle, its history, and the way from a draft to an activation.

import { Badge } from "../components/badge.js";
import { CallDetail } from "../components/call-detail.js";
import { Button, Copyable } from "../components/controls.js";
import { Dialog } from "../components/dialog.js";
import { Card, Page, Tabs } from "../components/layout.js";
import { Empty, Loaded } from "../components/states.js";
import { Text } from "../components/text.js";
import { Time } from "../components/time.js";
import { useData } from "../lib/data.js";
import { plainText } from "../lib/invisible.js";
import { html, useState } from "../lib/preact.js";
import { useQuery } from "../lib/router.js";
import { currentTenant } from "../lib/session.js";
import { Store, useStore } from "../lib/store.js";
import { Budgets } from "./policy/budgets.js";
import { DraftTab } from "./policy/draft.js";
import { History } from "./policy/history.js";
import { Actor } from "./policy/parts.js";
import { Playground } from "./policy/playground.js";
import { Rules } from "./policy/rules.js";
import { Source } from "./policy/source.js";
import { Suggestions } from "./policy/suggestions.js";

/** @typedef {import("./policy/types.js").Policy} Policy */
/** @typedef {import("./policy/types.js").Draft} Draft */
/** @typedef {import("../lib/session.js").Session} Session */

/** Drafts by person, tenant and environment. They are payload text, so the browser does not store them. */
const drafts = new Store(/** @type {Record<string, Draft | undefined>} */ ({}));
addEventListener("beforeunload", event => Object.values(drafts.value).some(Boolean) && event.preventDefault());

/** @param {Session} session */
const isAuthor = ({ can }) => can.payloads || can.activate;

/** @type {{ value: string, label: string, view: unknown, allowed: (session: Session) => unknown }[]} */
const TABS = [
  { value: "rules", label: "Rules", view: Rules, allowed: () => true },
  { value: "budgets", label: "Budgets", view: Budgets, allowed: ({ can }) => can.payloads },
  { value: "source", label: "Source", view: Source, allowed: ({ can }) => can.payloads },
  { value: "history", label: "History", view: History, allowed: () => true },
  { value: "playground", label: "Playground", view: Playground, allowed: isAuthor },
  { value: "suggestions", label: "Suggestions", view: Suggestions, allowed: ({ can }) => can.payloads },
  { value: "draft", label: "Draft", view: DraftTab, allowed: isAuthor },
];

/** @param {{ session: Session }} props */
export default function PolicyPage({ session }) {
  const [query, setQuery] = useQuery();
  /** @type {import("../lib/data.js").Resource<Policy>} */
  const resource = useData("/api/policy", { environment: query.environment }, { on: ["policy", "erased"], keep: true });
  const { data } = resource;
  const names = data && [...new Set([...data.environments, data.environment ?? "prod"])];
  /** @param {{ currentTarget: HTMLSelectElement }} event */
  const choose = event => setQuery({ environment: event.currentTarget.value, change: null });
  const environments =
    names &&
    html`<label class="row muted">
      Environment
      <select class="policy-environment" value=${data.environment ?? "prod"} onChange=${choose}>
        ${names.map(name => html`<option value=${name}>${plainText(name)}</option>`)}
      </select>
    </label>`;
  return html`<${Page} title="Policy" actions=${environments}>
    <${Loaded} resource=${resource}>
      ${(/** @type {Policy} */ policy) =>
        html`<${Environment}
          key=${policy.environment ?? "prod"}
          policy=${{ ...policy, environment: policy.environment ?? "prod" }}
          session=${session}
          reload=${resource.reload}
        />`}
    <//>
    <${CallDetail} session=${session} />
  <//>`;
}

/** @param {{ policy: Policy, session: Session, reload: () => void }} props */
function Environment({ policy, session, reload }) {
  const [query, setQuery] = useQuery();
  const [replacement, setReplacement] = useState(/** @type {string | null} */ (null));
  const { environment, active } = policy;
  const key = JSON.stringify([session.name, session.tenant, currentTenant(), environment]);
  const draft = useStore(drafts)[key];
  /** @param {Draft | undefined} draft */
  function setDraft(draft) {
    drafts.set({ ...drafts.value, [key]: draft });
    // The default environment follows the newest activation, which must not move an open draft out of sight.
    if (!query.environment) setQuery({ environment }, { replace: true });
  }
  /** @param {string} source */
  function open(source) {
    setDraft({ source, base: active?.change.seq ?? null });
    setReplacement(null);
    setQuery({ tab: "draft" });
  }
  /** @param {string} source */
  const edit = source => (draft && draft.source !== source ? setReplacement(source) : open(source));

  const tabs = TABS.filter(tab => tab.allowed(session));
  const tab = tabs.find(tab => tab.value === query.tab) ?? tabs[0];
  if (!active && tab.value !== "draft") {
    const write =
      isAuthor(session) &&
      html`<${Button} kind="primary" icon="pencil" onClick=${() => setQuery({ tab: "draft" })}>Write a policy<//>`;
    return html`<${Card}>
      <${Empty} icon="scale" title="No policy is active in this environment" actions=${write}>
        Its calls are denied until a tenant admin activates one, here or with <code>assent policy activate</code>.
      <//>
    <//>`;
  }
  const options = tabs.map(({ value, label }) => ({
    value,
    label: value === "draft" && draft ? "Draft (edited)" : label,
  }));
  const footer = html`<${Button} onClick=${() => setReplacement(null)}>Keep my draft<//
    ><${Button} kind="danger" type="submit">Replace it<//>`;
  return html`
    ${active && html`<${Active} policy=${policy} active=${active} />`}
    ${active && html`<${Tabs} label="Sections" value=${tab.value} options=${options} onChange=${(/** @type {string} */ tab) => setQuery({ tab, environment })} />`}
    <${tab.view} ...${{ policy, session, draft, setDraft, edit, reload }} />
    ${
      replacement !== null &&
      html`<${Dialog}
        title="Replace your draft?"
        footer=${footer}
        onClose=${() => setReplacement(null)}
        onSubmit=${() => open(replacement)}
      >
        <p>Your edits to the current draft will be lost.</p>
      <//>`
    }
  `;
}

/** @param {{ policy: Policy, active: NonNullable<Policy["active"]> }} props */
function Active({ policy, active: { change, bundle } }) {
  const observes = policy.tenant_observes || bundle?.observes;
  return html`<section class="card policy-active" aria-label="Active bundle">
    <div class="row">
      <h2><${Text} value=${bundle?.name ?? "Active bundle"} /></h2>
      ${bundle?.version && html`<span class="muted">version <${Text} value=${bundle.version} /></span>`}
      ${
        observes
          ? html`<${Badge} tone="warn" icon="eye"
              >${policy.tenant_observes ? "The tenant only observes" : "Observing, not enforcing"}<//
            >`
          : bundle && html`<${Badge} tone="ok" icon="shield-check">Enforcing<//>`
      }
      ${policy.has_runtime_rules && html`<${Badge}>Runtime rules apply<//>`}
      ${policy.has_baseline && html`<${Badge}>Operator's baseline applies<//>`}
    </div>
    <div class="row muted">
      <span>Activated <${Time} value=${change.time} /> by <${Actor} name=${change.actor} /></span>
      <${Copyable} value=${change.after?.hash ?? ""} short=${12} label="bundle hash" />
    </div>
  </section>`;
}
