// The archive's state and the newest attestations, as a node reports them.

import { Card, Facts } from "../../components/layout.js";
import { Loaded, Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { useData } from "../../lib/data.js";
import { count, sentence } from "../../lib/format.js";
import { html } from "../../lib/preact.js";

/**
 * @typedef {object} ArchiveStatus
 * @property {string} storage
 * @property {string} lock_mode
 * @property {number} cosigned_size
 * @property {number} anchored_size
 * @property {string} backlog_since
 * @property {string} retain_until
 * @property {string} write_once
 * @property {string} reason
 * @property {string} checked
 * @property {string[]} troubles
 */

/** @typedef {{ kind: "witness" | "timestamp", name: string | null, time: string | null }} Attestation */
/** @typedef {{ configured: boolean, size: number, attestations: Attestation[] }} Attested */

const ATTESTATIONS_REFRESH_MS = 60_000;

/**
 * @param {ArchiveStatus} status
 * @returns {{ label: string, tone: import("../../components/badge.js").Tone, hint: string, advice?: string }}
 */
export function lockOf({ storage, lock_mode, write_once }) {
  if (write_once === "failed") {
    return {
      label: "Failed",
      tone: "danger",
      hint: "The storage did not pass the test",
      advice: "Fix the storage's lock, then run assent doctor.",
    };
  }
  if (storage.startsWith("s3:") && !lock_mode) {
    return {
      label: "None",
      tone: "warn",
      hint: "Object Lock is not configured",
      advice: "Anyone with write access to the bucket can delete the archive. Configure Object Lock.",
    };
  }
  if (write_once === "proven") return { label: "Proven", tone: "ok", hint: "The storage refused a deletion" };
  if (storage.startsWith("file:")) {
    return {
      label: "Not locked",
      tone: "neutral",
      hint: "The archive is a directory",
      advice: "Only the file system protects a directory. In production, anchor to a bucket with Object Lock.",
    };
  }
  return storage.startsWith("s3:")
    ? {
        label: "Not proven",
        tone: "warn",
        hint: "Configured but not tested",
        advice: "Run assent doctor to test the lock.",
      }
    : { label: "Not proven", tone: "neutral", hint: "Depends on the container's policy" };
}

/** @param {{ status: ArchiveStatus }} props */
export function Archive({ status }) {
  const { advice } = lockOf(status);
  const facts = [
    ["Storage", html`<${Text} value=${status.storage} mono />`],
    status.lock_mode && ["Lock mode", status.lock_mode],
    status.retain_until && ["Locked until", html`<${Time} value=${status.retain_until} format="full" />`],
    status.checked && ["Tested", html`<${Time} value=${status.checked} />`],
    status.checked && status.reason && ["Result", html`<${Text} value=${status.reason} />`],
    status.backlog_since && ["Backlog since", html`<${Time} value=${status.backlog_since} />`],
  ];
  return html`<${Card} title="Archive">
    <div class="stack tight">
      <${Facts} items=${facts} />
      ${advice && html`<p class="muted small">${advice}</p>`}
      ${status.troubles.map(trouble => html`<${Notice} tone="warn"><${Text} value=${sentence(trouble)} block /><//>`)}
    </div>
  <//>`;
}

export function Attestations() {
  const attested = useData("/api/evidence/attestations", {}, { every: ATTESTATIONS_REFRESH_MS });
  return html`<${Card} title="Witnesses and timestamps"><${Loaded} resource=${attested}>${attestations}<//><//>`;
}

/** @param {Attested} attested */
function attestations({ configured, size, attestations }) {
  if (!attestations.length) {
    return html`<p class="muted">
      ${
        configured
          ? "No checkpoint has been attested yet. The leader requests attestations periodically."
          : "None are configured. A witness or a timestamp authority lets a third party confirm when a checkpoint existed. The operator adds them in the nodes' anchor settings."
      }
    </p>`;
  }
  const facts = attestations.map(({ kind, name, time }) => [
    kind === "witness" ? "Witness" : "Timestamp",
    html`<${Text} value=${name ?? "RFC 3161"} block /><span class="muted small"
        ><${Time} value=${time} format="full"
      /></span>`,
  ]);
  return html`<div class="stack tight">
    <${Facts} items=${[["Covers", `${count(size)} entries`], ...facts]} />
    <p class="muted small">
      The browser does not check these. Use <code>assent-verify</code> with <code>--witness</code> or
      <code>--time-authority</code>.
    </p>
  </div>`;
}
