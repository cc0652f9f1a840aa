// Explains how the active bundle or the draft decides a call. Nothing is recorded.

import { Verdict } from "../../components/badge.js";
import { Button, Field } from "../../components/controls.js";
import { Icon } from "../../components/icon.js";
import { Card, Tabs } from "../../components/layout.js";
import { Empty, ErrorNotice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { post } from "../../lib/api.js";
import { useAction } from "../../lib/data.js";
import { plainText } from "../../lib/invisible.js";
import { html, useState } from "../../lib/preact.js";
import { useCheck } from "./check.js";
import { NoSource } from "./parts.js";

/** @typedef {import("./types.js").Outline} Outline */
/** @typedef {{ currentTarget: { value: string } }} InputEvent */

const POLICIES = [
  { value: "draft", label: "Draft" },
  { value: "active", label: "Active" },
];

/** The tone and icon of a step, by the words that the kernel ends it with. */
const MARKS = /** @type {const} */ ([
  [/\(shadow rule\)$/, "neutral", "eye"],
  [/: does not match$/, "neutral", ""],
  [/^capability: granted|: satisfied$|decides allow$/, "ok", "check"],
  [/decides escalate$|^approval: /, "warn", "clock"],
  [/^capability: |: violated by |decides deny$|^rules: none matches$/, "danger", "x"],
]);

/** @param {import("./types.js").TabProps} props */
export function Playground({ policy, draft }) {
  const [choice, setChoice] = useState("draft");
  const source = choice === "draft" ? draft?.source : undefined;
  const { check } = useCheck(policy, source);
  const active = policy.active?.bundle?.outline;
  if (!active && !draft) return html`<${Card}><${NoSource} absence=${policy.active?.absence} /><//>`;
  const outline = check?.outline ?? active ?? { tools: [], subjects: [], rules: [] };
  const choices =
    draft &&
    active &&
    html`<${Tabs} label="Policy to ask" value=${choice} options=${POLICIES} onChange=${setChoice} />`;
  return html`<${Call} environment=${policy.environment} source=${source} outline=${outline} choices=${choices} />`;
}

/** @param {{ environment: string, source?: string, outline: Outline, choices: unknown }} props */
function Call({ environment, source, outline, choices }) {
  const [edits, setEdits] = useState(/** @type {{ subject?: string, tool?: string, inputs?: string }} */ ({}));
  const [result, setResult] = useState(/** @type {{ request: string, steps: string[] } | null} */ (null));
  const subjects = outline.subjects.map(subject => subject.replace(/\*$/, "example"));
  const tool = outline.tools.find(tool => tool.name === edits.tool) ?? outline.tools.at(0);
  const call = {
    subject: edits.subject ?? subjects.at(0) ?? "",
    tool: tool?.name ?? "",
    inputs: edits.inputs ?? tool?.template ?? "{}",
  };
  const request = JSON.stringify([source, call]);
  const explain = useAction(async () => {
    setResult(null);
    setResult({ request, ...(await post("/api/policy/explain", { environment, source, ...call })) });
  });
  /** @param {Event} event */
  function submit(event) {
    event.preventDefault();
    explain.run();
  }
  return html`<div class="grid wide policy-playground">
    <${Card} title="Call" hint="Nothing is recorded or run" actions=${choices}>
      <form class="stack" onSubmit=${submit}>
        <${Field} label="Agent">
          <input
            class="mono"
            required
            list="policy-subjects"
            autocomplete="off"
            value=${call.subject}
            onInput=${(/** @type {InputEvent} */ event) => setEdits({ ...edits, subject: event.currentTarget.value })}
          />
        <//>
        <datalist id="policy-subjects">${subjects.map(subject => html`<option value=${subject} />`)}</datalist>
        <${Field} label="Tool">
          <select
            class="mono"
            required
            value=${call.tool}
            onChange=${(/** @type {InputEvent} */ event) => setEdits({ subject: edits.subject, tool: event.currentTarget.value })}
          >
            ${outline.tools.map(({ name }) => html`<option value=${name}>${plainText(name)}</option>`)}
          </select>
        <//>
        <${Field} label="Arguments" hint="A JSON object">
          <textarea
            class="mono"
            rows="8"
            spellcheck=${false}
            value=${call.inputs}
            onInput=${(/** @type {InputEvent} */ event) => setEdits({ ...edits, inputs: event.currentTarget.value })}
          />
        <//>
        <div class="row"><${Button} kind="primary" icon="play" type="submit" busy=${explain.busy}>Explain<//></div>
      </form>
    <//>
    <${Card} title="Decision" hint="As a run's first call: without taint, budgets, runtime rules or the baseline">
      <${ErrorNotice} error=${explain.error} />
      <div aria-live="polite">
        ${
          result?.request === request
            ? html`<${Explanation} steps=${result.steps} />`
            : !explain.error &&
              html`<${Empty} icon="flask" title="Try a call"
                >Fill in the call and choose Explain to see each step of its evaluation.<//
              >`
        }
      </div>
    <//>
  </div>`;
}

/** @param {{ steps: string[] }} props */
function Explanation({ steps }) {
  const [, verdict = "", codes] = /^verdict: (\w+) \((.*)\)$/.exec(steps.at(-1) ?? "") ?? [];
  return html`<div class="stack">
    <div class="row policy-verdict"><${Verdict} value=${verdict} /><${Text} value=${codes} mono /></div>
    <ol class="policy-steps" aria-label="Steps of the evaluation">
      ${steps.slice(0, -1).map(step => {
        const [, tone, icon] = MARKS.find(([pattern]) => pattern.test(step)) ?? [null, "info", "info"];
        return html`<li class=${tone}>
          <span class="policy-step-mark">${icon && html`<${Icon} name=${icon} />`}</span><${Step} step=${step} />
        </li>`;
      })}
    </ol>
  </div>`;
}

/** @param {{ step: string }} props a line of the form `subject (line N): result`, with names in backticks */
function Step({ step }) {
  const [, subject, line, result] = /^(.*?)(?: \((line \d+)\))?: (.*)$/s.exec(step) ?? [null, "", "", step];
  const words = result.split("`").map((part, at) => html`<${Text} value=${part} mono=${at % 2 === 1} />`);
  return html`<div>
    <div class="row spread">
      <strong><${Text} value=${subject.charAt(0).toUpperCase() + subject.slice(1)} /></strong
      ><span class="muted small">${line}</span>
    </div>
    <div class="muted">${words}</div>
  </div>`;
}
