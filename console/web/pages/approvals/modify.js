// Modifying a call: a form made from the tool's schema, then the difference, then the vote.

import { Button, Field } from "../../components/controls.js";
import { Icon } from "../../components/icon.js";
import { Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { count, plural } from "../../lib/format.js";
import { plainText } from "../../lib/invisible.js";
import { stringValue } from "../../lib/json.js";
import { html, useLayoutEffect, useMemo, useState } from "../../lib/preact.js";
import { draft, edited, editedArguments, formFields, problem } from "./form.js";
import { Changes } from "./review.js";
import { VoteDialog, useInput, useVote } from "./vote.js";

/** @typedef {import("./form.js").FormField} FormField */
/** @typedef {import("./form.js").Edits} Edits */

/** @param {FormField} field */
function hint({ kind, property: { description, minimum, maximum, maxLength } }) {
  const bounds = [
    kind === "integer" && "Whole number",
    kind === "json" && "JSON",
    minimum !== undefined && `at least ${count(minimum)}`,
    maximum !== undefined && `at most ${count(maximum)}`,
    maxLength !== undefined && `up to ${plural(maxLength, "character")}`,
  ]
    .filter(Boolean)
    .join(", ");
  const parts = [description, bounds && bounds.charAt(0).toUpperCase() + bounds.slice(1)].filter(Boolean);
  return parts.length > 0 && html`<${Text} value=${parts.join(" · ")} />`;
}

/** @param {{ field: FormField, value: string, onInput: (value: string) => void }} props */
function Control({ field: { kind, choices, initial, property }, value, onInput }) {
  /** @param {Event & { currentTarget: HTMLInputElement }} event */
  const changed = event => onInput(event.currentTarget.value);
  const shared = {
    class: "mono",
    value,
    onInput: changed,
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: false,
  };
  if (kind === "choice") {
    return html`<select ...${shared}>
      ${choices.map(choice => html`<option value=${choice}>${plainText(stringValue(choice) ?? choice)}</option>`)}
    </select>`;
  }
  // A single-line input would drop line breaks.
  if (kind === "json" || /\n|.{80}/.test(initial) || (property.maxLength ?? 0) > 500) {
    return html`<textarea rows=${Math.min(10, initial.split("\n", 10).length + 2)} ...${shared} />`;
  }
  const unsigned = kind === "integer" && (property.minimum ?? -1) >= 0;
  return html`<input inputmode=${unsigned ? "numeric" : "text"} ...${shared} />`;
}

/** @param {{ field: FormField, edits: Edits, onEdit: (value: string | null) => void }} props */
function ArgumentField({ field, edits, onEdit }) {
  const value = draft(field, edits);
  const label = html`<${Text} value=${field.name} mono />`;
  const verb = value === null ? "Add" : "Remove";
  const toggle = html`<${Button}
    kind="ghost"
    small
    aria-label="${verb} ${plainText(field.name)}"
    onClick=${() => onEdit(value === null ? field.initial : null)}
    >${verb}<//
  >`;
  return html`<div class="argument-field">
    ${
      value === null
        ? html`<p>${label} <span class="muted">is not set</span></p>`
        : html`<${Field} label=${label} hint=${hint(field)} error=${problem(field, edits)}
            ><${Control} field=${field} value=${value} onInput=${onEdit}
          /><//>`
    }
    ${!field.required && toggle}
  </div>`;
}

/** @param {{ fields: FormField[] }} props */
function Locked({ fields }) {
  if (!fields.length) return null;
  return html`<section class="locked stack tight" aria-label="Locked by policy">
    <h3 class="muted small"><${Icon} name="lock" /> Locked by policy</h3>
    <dl class="facts">
      ${fields.map(
        ({ name, original }) =>
          html`<div>
            <dt><${Text} value=${name} mono /></dt>
            <dd><${Text} value=${original} mono clip /></dd>
          </div>`,
      )}
    </dl>
  </section>`;
}

/** @param {import("./vote.js").VoteProps} props */
export function ModifyDialog(props) {
  const {
    tool,
    schema,
    fields: changeable,
    agreed,
    arguments: { text },
  } = props.approval;
  const vote = useVote(props);
  // Without the text, as after an erasure, the form is empty.
  const fields = useMemo(() => (text === null ? [] : formFields(text, schema, changeable)), [text, schema]);
  const [edits, setEdits] = useState(/** @type {Edits} */ (new Map()));
  const [step, setStep] = useState(/** @type {"edit" | "unchanged" | "review"} */ ("edit"));
  const [reason, reasonInput] = useInput();
  const changed = fields.filter(field => edited(field, edits) !== field.original);
  const reviewing = step === "review";
  /** @param {string} selector */
  const focus = selector => /** @type {HTMLElement | null} */ (document.querySelector(`dialog ${selector}`))?.focus();
  // The focus goes to the difference, so that a repeated Enter does not send it unseen.
  useLayoutEffect(() => focus(reviewing ? ".diff" : ":is(input, select, textarea)"), [reviewing]);

  function submit() {
    if (reviewing) vote.run({ action: "modify", arguments: editedArguments(fields, edits), reason });
    else if (fields.some(field => problem(field, edits))) focus("[aria-invalid=true]");
    else setStep(changed.length ? "review" : "unchanged");
  }
  /** @param {FormField} field */
  const input = field => {
    /** @param {string | null} value */
    const onEdit = value => (setEdits(new Map(edits).set(field.name, value)), setStep("edit"));
    return html`<${ArgumentField} key=${field.name} field=${field} edits=${edits} onEdit=${onEdit} />`;
  };

  const form = html`${step === "unchanged" && html`<${Notice}>Nothing has changed. Edit a value, or cancel and approve the call as it is.<//>`}
    ${fields.filter(field => !field.locked).map(input)} <${Locked} fields=${fields.filter(field => field.locked)} />`;
  const review = html`<p>
      You approve the call with ${changed.length === 1 ? "this change" : "these changes"}. All other arguments stay
      exactly as they are.
      ${agreed.length > 0 && "Earlier votes no longer count, because they were for other arguments."}
    </p>
    <${Changes} before=${text ?? "{}"} after=${editedArguments(fields, edits)} />
    <${Field} label="Note (optional)" hint="Other approvers and auditors can read it. The agent cannot."
      ><input ...${reasonInput}
    /><//>`;
  const back = html`<${Button} icon="arrow-left" onClick=${() => (vote.reset(), setStep("edit"))}>Back<//>`;
  return html`<${VoteDialog}
    ...${props}
    wide
    title=${html`Modify <${Text} value=${tool} />`}
    vote=${vote}
    onSubmit=${submit}
    submit=${reviewing ? "Approve with changes" : "Review changes"}
    secondary=${reviewing ? back : undefined}
  >
    ${reviewing ? review : form}
  <//>`;
}
