// The button and dialog that download a report on a period.

import { Button, Field } from "../../components/controls.js";
import { Dialog } from "../../components/dialog.js";
import { DownloadWarnings, ErrorNotice } from "../../components/states.js";
import { toast } from "../../components/toast.js";
import { download } from "../../lib/api.js";
import { useAction } from "../../lib/data.js";
import { html, useRef, useState } from "../../lib/preact.js";
import { session } from "../../lib/session.js";
import { useStore } from "../../lib/store.js";

export function ReportAction() {
  const [open, setOpen] = useState(false);
  if (!useStore(session)?.can.export) return null;
  return html`<${Button} icon="download" onClick=${() => setOpen(true)}>Create report<//>
    ${open && html`<${ReportDialog} onClose=${() => setOpen(false)} />`}`;
}

/** @param {{ onClose: () => void }} props */
function ReportDialog({ onClose }) {
  const period = useRef(/** @type {HTMLInputElement | null} */ (null));
  const assertions = useRef(/** @type {HTMLTextAreaElement | null} */ (null));
  const [saved, setSaved] = useState(/** @type {Awaited<ReturnType<typeof download>> | null} */ (null));
  const action = useAction(async () => {
    const body = { period: period.current?.value, assertions: assertions.current?.value };
    setSaved(null);
    const file = await download("/api/reports", {}, body);
    if (file.warnings.length > 0) return setSaved(file);
    toast(`Saved ${file.name}`);
    onClose();
  });
  const footer = html`<${Button} onClick=${onClose}>${saved ? "Close" : "Cancel"}<//
    ><${Button} kind="primary" type="submit" busy=${action.busy}>Download report<//>`;
  return html`<${Dialog} title="Create a report" footer=${footer} onClose=${onClose} onSubmit=${action.run}>
    <${ErrorNotice} error=${action.error} />
    <${DownloadWarnings} saved=${saved} />
    <p>
      A report summarizes the tenant's calls, approvals and policy changes. It contains the entries but no payloads, and
      anyone can verify it offline with <code>assent-verify</code>.
    </p>
    <p>
      The report also contains your assertions and shows which calls match them, so a <code>where</code> condition
      reveals information about the calls' arguments to every reader.
    </p>
    <${Field}
      label="Period"
      hint="A year, quarter, month or day in UTC, such as 2026-Q4 or 2026-12. Leave it empty for all time."
      ><input ref=${period} autocomplete="off"
    /><//>
    <${Field} label="Assertions" hint="Optional, one per line, such as: never ran despite verdict deny">
      <textarea ref=${assertions} class="mono" rows="3" spellcheck=${false}></textarea>
    <//>
  <//>`;
}
