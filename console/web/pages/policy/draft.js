// The draft: its editor and errors, its diff, its preview and its activation.

import { Button } from "../../components/controls.js";
import { Dialog } from "../../components/dialog.js";
import { Icon } from "../../components/icon.js";
import { Card } from "../../components/layout.js";
import { ErrorNotice, Loading, Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { toast } from "../../components/toast.js";
import { post } from "../../lib/api.js";
import { useAction } from "../../lib/data.js";
import { plural, sentence } from "../../lib/format.js";
import { html, useRef, useState } from "../../lib/preact.js";
import { Activate } from "./activate.js";
import { useCheck } from "./check.js";
import { Editor, moveCursor } from "./code.js";
import { Actor, Changes, Period } from "./parts.js";
import { Effect } from "./preview.js";

/** @typedef {import("./types.js").TabProps} TabProps */
/** @typedef {import("./types.js").Problem} Problem */
/** @typedef {import("./preview.js").Preview} Preview */

/** @param {TabProps} props */
export function DraftTab({ policy, session, draft, setDraft, reload }) {
  const { environment, active } = policy;
  const [original, activeSeq] = [active?.bundle?.text ?? "", active?.change.seq ?? null];
  const source = draft?.source ?? original;
  const { check, error, isCurrent, retry } = useCheck(policy, source);
  const area = useRef(/** @type {HTMLTextAreaElement | null} */ (null));
  const [dialog, setDialog] = useState(/** @type {"activate" | "discard" | null} */ (null));
  const [overwritten, setOverwritten] = useState(/** @type {import("./types.js").Change | null} */ (null));
  const [since, setSince] = useState("7d");
  const [previewed, setPreviewed] = useState(
    /** @type {{ source: string, since: string, result: Preview } | null} */ (null),
  );
  const run = useAction(async () =>
    setPreviewed({ source, since, result: await post("/api/policy/preview", { environment, source, since }) }),
  );
  const preview = previewed?.source === source && previewed.since === since ? previewed.result : undefined;
  const isValid = isCurrent && check?.is_valid;
  const isOutdated = draft && active && draft.base !== activeSeq;

  /** @param {string} source */
  const type = source => setDraft(source === original ? undefined : { source, base: draft ? draft.base : activeSeq });
  function close() {
    setDialog(null);
    reload();
  }
  function discard() {
    setDraft(undefined);
    close();
  }
  /** @param {import("./activate.js").Activation} activation */
  function activated({ seq, overwrote }) {
    toast(`Activated in entry ${seq}`);
    setOverwritten(overwrote);
    discard();
  }

  const actions = html`${draft && html`<${Button} kind="ghost" onClick=${() => setDialog("discard")}>Discard<//>`}
  ${session.can.activate && html`<${Button} kind="primary" disabled=${!draft || !isValid || isOutdated} onClick=${() => setDialog("activate")}>Activate…<//>`}`;
  const previewActions = html`<${Period} value=${since} onChange=${setSince} />
    <${Button} icon="play" disabled=${!isValid} busy=${run.busy} onClick=${() => run.run()}>Preview<//>`;
  const rebase = html`<${Button} small onClick=${() => setDraft({ source, base: activeSeq })}>I have reviewed it<//>`;
  return html`
    ${overwritten && html`<${Notice} tone="danger" title="Your draft replaced a bundle that you had not seen"><${Actor} name=${overwritten.actor} /> activated it a moment earlier, in entry ${overwritten.seq}. Review both under History.<//>`}
    ${
      isOutdated &&
      html`<${Notice} tone="warn" title="The policy changed while you were editing" actions=${rebase}>
        <${Actor} name=${active.change.actor} /> activated another bundle <${Time} value=${active.change.time} />. Your
        draft would undo that change. The diff now compares with the new bundle.
      <//>`
    }
    ${active && !original && html`<${Notice}>${startsEmpty(active)}<//>`}
    <div class="policy-draft">
      <${Card} title="Draft" hint="Kept in this tab until you reload it" actions=${actions} flush>
        <${Editor} value=${source} problems=${check?.problems ?? []} onInput=${type} area=${area} />
        <div id="draft-status" class="policy-status" role="status">
          ${
            error
              ? html`<span class="tone-danger"><${Text} value=${sentence(error.message)} /></span
                  ><${Button} small onClick=${retry}>Try again<//>`
              : status(source, isCurrent ? check : undefined)
          }
        </div>
        ${check && check.problems.length > 0 && html`<${Problems} problems=${check.problems} onSelect=${(/** @type {Problem} */ problem) => area.current && moveCursor(area.current, problem)} />`}
      <//>
      <div class="stack">
        <${Card} title="Effect on recorded calls" actions=${session.can.payloads && previewActions}>
          ${
            run.busy
              ? html`<${Loading} />`
              : preview
                ? html`<${Effect} preview=${preview} />`
                : html`<div class="stack tight">
                    <${ErrorNotice} error=${run.error} />
                    <p class="muted">${invitation(session.can.payloads, Boolean(previewed))}</p>
                  </div>`
          }
          <span class="sr-only" role="status">${preview && !run.busy && "The preview is ready."}</span>
        <//>
        ${draft && check?.diff && html`<${Card} title="Changes from the active bundle"><${Changes} diff=${check.diff} /><//>`}
      </div>
    </div>
    ${dialog === "activate" && draft && html`<${Activate} ...${{ environment, draft, preview }} diff=${check?.diff} onActivated=${activated} onClose=${close} />`}
    ${
      dialog === "discard" &&
      html`<${Dialog}
        title="Discard this draft?"
        onClose=${close}
        onSubmit=${discard}
        footer=${html`<${Button} onClick=${close}>Keep editing<//><${Button} kind="danger" type="submit">Discard<//>`}
      >
        <p>Your edits will be lost.</p>
      <//>`
    }
  `;
}

/** @param {NonNullable<import("./types.js").Policy["active"]>} active */
function startsEmpty({ absence }) {
  if (absence === "erased") return "The editor starts empty, because the active bundle's source was erased.";
  if (absence)
    return "The editor starts empty, because your role cannot read the active bundle. A draft replaces all of it.";
  return "The active bundle has several files, and a draft is a single file that replaces them all. To keep them, use assent policy activate with --preview.";
}

/**
 * @param {boolean | undefined} mayPreview
 * @param {boolean} wasPreviewed
 */
function invitation(mayPreview, wasPreviewed) {
  if (!mayPreview) return "A preview reads the calls' arguments, so it needs a tenant admin or an auditor.";
  if (wasPreviewed) return "The draft or the period changed. Preview it again.";
  return "See which real calls this draft would have decided differently. Nothing is activated.";
}

/**
 * @param {string} source
 * @param {import("./types.js").Check | undefined} check
 */
function status(source, check) {
  if (!source.trim())
    return html`<span class="muted">For a starting point, run <code>assent policy presets</code>.</span>`;
  if (!check) return html`<span class="muted">Checking…</span>`;
  const errors = check.problems.filter(problem => problem.level === "error").length;
  const warnings = check.problems.length - errors;
  return errors
    ? html`<span class="tone-danger"
        ><${Icon} name="x" /> ${plural(errors, "error")}${check.note && `: ${check.note}`}</span
      >`
    : html`<span class="tone-ok"
        ><${Icon} name="check" /> Compiles${warnings > 0 && `, with ${plural(warnings, "warning")}`}</span
      >`;
}

/** @param {{ problems: Problem[], onSelect: (problem: Problem) => void }} props */
function Problems({ problems, onSelect }) {
  return html`<ul class="policy-problems" aria-label="Errors and warnings">
    ${problems.map(
      problem =>
        html`<li>
          <button type="button" onClick=${() => onSelect(problem)}>
            <span class="num tone-${problem.level === "error" ? "danger" : "warn"}"
              ><span class="sr-only">${`${problem.level}, `}</span>Line ${problem.line}</span
            >
            <${Text} value=${`${sentence(problem.message)}${problem.hint ? ` ${sentence(problem.hint)}` : ""}`} block />
          </button>
        </li>`,
    )}
  </ul>`;
}
