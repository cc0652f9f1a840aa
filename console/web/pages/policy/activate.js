// The confirmation of an activation.

import { Button } from "../../components/controls.js";
import { Dialog } from "../../components/dialog.js";
import { ErrorNotice, Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { post } from "../../lib/api.js";
import { useAction } from "../../lib/data.js";
import { html } from "../../lib/preact.js";
import { Changes } from "./parts.js";
import { summary } from "./preview.js";

/** @typedef {{ seq: number, overwrote: import("./types.js").Change | null }} Activation */

/**
 * @param {object} props
 * @param {string} props.environment
 * @param {import("./types.js").Draft} props.draft
 * @param {import("./types.js").Comparison | null | undefined} props.diff
 * @param {import("./preview.js").Preview | undefined} props.preview of exactly this draft
 * @param {(activation: Activation) => void} props.onActivated
 * @param {() => void} props.onClose
 */
export function Activate({ environment, draft, diff, preview, onActivated, onClose }) {
  const activate = useAction(async () => onActivated(await post("/api/policy/activate", { environment, ...draft })));
  const footer = html`<${Button} onClick=${onClose}>Cancel<//
    ><${Button} kind="primary" type="submit" busy=${activate.busy}>Activate<//>`;
  const title = html`Activate this draft in <${Text} value=${environment} />?`;
  return html`<${Dialog} wide title=${title} footer=${footer} onClose=${onClose} onSubmit=${() => activate.run()}>
    <${ErrorNotice} error=${activate.error} />
    <p>
      It decides every call from now on, and the activation is recorded under your name. Calls that are waiting for
      approval are decided again when someone answers them.
    </p>
    ${
      preview
        ? html`<${Notice} tone=${preview.changed || preview.not_judged ? "warn" : "info"} title="Preview"
            >${summary(preview)}<//
          >`
        : html`<${Notice} tone="warn" title="Not previewed"
            >You have not seen this draft's effect on the recorded calls.<//
          >`
    }
    ${diff && html`<${Changes} diff=${diff} />`}
  <//>`;
}
