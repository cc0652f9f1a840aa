// The form that checks an entry's proof in the browser, and its result.

import { Verdict } from "../../components/badge.js";
import { runHref } from "../../components/call.js";
import { Button, Command, Field } from "../../components/controls.js";
import { Json } from "../../components/json.js";
import { Card, Facts } from "../../components/layout.js";
import { ErrorNotice, Loading, Notice } from "../../components/states.js";
import { Text } from "../../components/text.js";
import { Time } from "../../components/time.js";
import { useData } from "../../lib/data.js";
import { html, useEffect, useRef, useState } from "../../lib/preact.js";
import { obstacle } from "../../lib/proof/crypto.js";
import { parseRootKey } from "../../lib/proof/keyring.js";
import { tlogProof, verify } from "../../lib/proof/verify.js";
import { useQuery } from "../../lib/router.js";
import { preference, useStore } from "../../lib/store.js";
import { Steps } from "./steps.js";

/** @typedef {import("../../lib/proof/verify.js").Proof} Proof */
/** @typedef {import("../../lib/proof/verify.js").Verification} Verification */
/** @typedef {{ currentTarget: HTMLInputElement }} InputEvent */

/** The key that the reader pasted. It never comes from the address, which a link's author controls. */
const ownKey = preference("root-key", "");

const OBSTACLES = {
  insecure:
    "Browsers provide WebCrypto only over HTTPS and on localhost. Open the console in one of those ways, or use the commands below.",
  unsupported: "This browser has no Ed25519 in WebCrypto. Update it, or use the commands below.",
};

/** @param {{ consoleKey: string, sealed: number }} props `sealed` is the size of the newest cosigned checkpoint */
export function ProofCheck({ consoleKey, sealed }) {
  const [query, setQuery] = useQuery();
  const pasted = parseRootKey(useStore(ownKey));
  const [attempt, setAttempt] = useState(0);
  const [edited, setEdited] = useState(false);
  useEffect(() => setEdited(false), [query.seq]);
  const [blocked, setBlocked] = useState(/** @type {Awaited<ReturnType<typeof obstacle>> | undefined} */ (undefined));
  useEffect(() => void obstacle().then(setBlocked), []);

  /** @param {string} seq */
  function check(seq) {
    setQuery({ seq });
    setAttempt(attempt + 1);
    setEdited(false);
  }
  const seq = query.seq && position(query.seq);
  const outcome =
    seq &&
    !edited &&
    blocked === null &&
    html`<${Outcome}
      key="${seq} ${attempt} ${pasted}"
      seq=${seq}
      rootKey=${pasted ?? consoleKey}
      isOwnKey=${Boolean(pasted)}
      sealed=${sealed}
    />`;
  return html`<${Card}
    title="Check an entry"
    hint="Your browser computes the result; it does not rely on the console's answer"
  >
    <div class="stack">
      ${
        blocked
          ? html`<${Notice} tone="warn" title="This browser cannot check proofs here">${OBSTACLES[blocked]}<//>`
          : html`<${Form}
              seq=${query.seq ?? ""}
              newest=${Math.max(0, sealed - 1)}
              onCheck=${check}
              onEdit=${() => setEdited(true)}
            />`
      }
      ${outcome}
      <${Independent} rootKey=${pasted} open=${Boolean(blocked)} />
    </div>
  <//>`;
}

/**
 * An entry's number in its decimal form. Separators are allowed, because the console displays them.
 * @param {string} text
 */
function position(text) {
  const digits = text.replace(/^\s*#|[\s,]/g, "");
  return /^\d{1,15}$/.test(digits) ? String(Number(digits)) : null;
}

/** @param {{ seq: string, newest: number, onCheck: (seq: string) => void, onEdit: () => void }} props */
function Form({ seq, newest, onCheck, onEdit }) {
  const [entry, setEntry] = useState(seq);
  const [key, setKey] = useState(ownKey.value);
  const [submitted, setSubmitted] = useState(Boolean(seq));
  const form = useRef(/** @type {HTMLFormElement | null} */ (null));
  useEffect(() => {
    setEntry(seq);
    if (seq) form.current?.scrollIntoView({ block: "nearest" });
  }, [seq]);
  const wanted = entry.trim() ? position(entry) : String(newest);
  const isKey = !key.trim() || parseRootKey(key);

  /** @param {Event} event */
  function submit(event) {
    event.preventDefault();
    setSubmitted(true);
    if (!wanted || !isKey) return;
    ownKey.set(key.trim());
    onCheck(wanted);
  }
  return html`<form class="proof-form" ref=${form} onSubmit=${submit} onInput=${onEdit}>
    <${Field} label="Entry number" error=${submitted && !wanted && "Enter a whole number."}>
      <input
        inputmode="numeric"
        placeholder=${newest}
        value=${entry}
        onInput=${(/** @type {InputEvent} */ event) => setEntry(event.currentTarget.value)}
      />
    <//>
    <${Field}
      label="Public root key"
      hint="Get it from the ledger's operator, not from this console. It stays in this browser."
      error=${submitted && !isKey && "Paste the 64 hexadecimal digits of root.pub, or a verifier key."}
    >
      <input
        class="mono"
        autocomplete="off"
        spellcheck=${false}
        placeholder="Paste root.pub"
        value=${key}
        onInput=${(/** @type {InputEvent} */ event) => setKey(event.currentTarget.value)}
      />
    <//>
    <${Button} kind="primary" icon="shield-check" type="submit">Check proof<//>
  </form>`;
}

/** @param {{ seq: string, rootKey: string, isOwnKey: boolean, sealed: number }} props */
function Outcome({ seq, rootKey, isOwnKey, sealed }) {
  /** @type {import("../../lib/data.js").Resource<Proof>} */
  const { data: proof, error, reload } = useData(`/api/evidence/proof/${seq}`);
  const [result, setResult] = useState(/** @type {Verification | null} */ (null));
  const isUnsealed = error !== null && "code" in error && error.code === "not_sealed";
  useEffect(() => void (isUnsealed && reload()), [sealed, isUnsealed]);
  useEffect(() => void (proof && verify(rootKey, seq, proof).then(setResult)), [proof, rootKey]);

  if (isUnsealed) {
    return html`<${Notice} icon="clock" title="Entry ${seq} is not sealed yet"
      >The check runs as soon as the next checkpoint is cosigned.<//
    >`;
  }
  if (error) return html`<${ErrorNotice} error=${error} />`;
  if (!proof || !result) return html`<${Loading} />`;
  const { entry } = result;
  const save = html`<${Button} small icon="download" onClick=${() => saveProof(seq, proof)}>Download proof<//>`;
  const headline = !entry
    ? html`<${Notice} tone="danger" icon="shield-alert" title="Entry ${seq} is not proven"
        >Do not rely on what the console shows for it. Check your root key, then verify the archive with
        assent-verify.<//
      >`
    : isOwnKey
      ? html`<${Notice} tone="ok" icon="shield-check" title="Entry ${seq} is in the ledger" actions=${save}
          >Proven against your root key.<//
        >`
      : html`<${Notice} tone="warn" icon="key" title="Entry ${seq} matches the console's own root key" actions=${save}
          >That proves nothing if the console is dishonest. Paste the root key that you got from the operator.<//
        >`;
  return html`${headline}
    <div class="grid wide"><${Steps} result=${result} />${entry && html`<${ProvenEntry} ...${entry} />`}</div>`;
}

/**
 * @param {string} seq
 * @param {Proof} proof
 */
function saveProof(seq, proof) {
  const link = document.createElement("a");
  link.download = `${seq}.tlog-proof`;
  link.href = URL.createObjectURL(new Blob([tlogProof(seq, proof)], { type: "application/octet-stream" }));
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** @param {NonNullable<Verification["entry"]>} props */
function ProvenEntry({ text, fields: { type, time, tenant, actor, run_id, body } }) {
  const mono = (/** @type {unknown} */ value) => html`<${Text} value=${String(value)} mono />`;
  const isObserved = body?.effective && body.effective !== body.verdict;
  const facts = [
    ["Type", mono(type)],
    ["Time", html`<${Time} value=${time} format="full" />`],
    ["Tenant", tenant === "-" ? "The system" : mono(tenant)],
    actor && ["Actor", mono(actor)],
    run_id && ["Run", html`<a href=${runHref(run_id, { tenant })}>${mono(run_id)}</a>`],
    body?.tool && ["Tool", mono(body.tool)],
    type === "dare.policy.decision" && [
      "Verdict",
      html`<div class="row"><${Verdict} value=${body.verdict} />${isObserved && "Observed, not enforced"}</div>`,
    ],
  ];
  return html`<div class="proof-entry stack tight">
    <h3>The entry, read from the proven bytes</h3>
    <${Facts} items=${facts} />
    <details>
      <summary>All fields</summary>
      <${Json} text=${text} label="The proven entry" />
    </details>
  </div>`;
}

/** @param {{ rootKey: string | null, open: boolean }} props */
function Independent({ rootKey, open }) {
  return html`<details class="proof-independent" open=${open || undefined}>
    <summary>
      This page's code comes from the console. For a check that does not depend on it, use assent-verify.
    </summary>
    <div class="stack tight">
      <p class="muted">
        A compromised console could change this page, withhold a key's retirement, or serve an older checkpoint. The
        offline verifier checks the whole archive. With a tenant's credential, add the <code>--tenant</code> flag to the
        first command; it prints the second.
      </p>
      <${Command} text="assent anchor fetch archive" />
      <${Command} text="assent-verify archive --root-key ${rootKey ?? "root.pub"}" />
    </div>
  </details>`;
}
