// The Evidence page: a proof checked in the browser, and the state of seals, archive and attestations.

import { Page, Stat } from "../components/layout.js";
import { Loaded } from "../components/states.js";
import { Time } from "../components/time.js";
import { useData } from "../lib/data.js";
import { count, plural } from "../lib/format.js";
import { html } from "../lib/preact.js";
import { useQuery } from "../lib/router.js";
import { Archive, Attestations, lockOf } from "./evidence/archive.js";
import { ProofCheck } from "./evidence/check.js";
import { ReportAction } from "./evidence/report.js";
import { Seals } from "./evidence/seals.js";

/**
 * @typedef {object} Overview
 * @property {string} root_key as the console reports it
 * @property {number} quorum
 * @property {import("./evidence/archive.js").ArchiveStatus} archive
 * @property {import("./evidence/seals.js").Seal[]} seals newest first
 * @property {number | null} earlier
 */

const REFRESH_MS = 5000;

export default function Evidence() {
  const [query] = useQuery();
  /** @type {import("../lib/data.js").Resource<Overview>} */
  const overview = useData("/api/evidence", { before: query.before }, { every: REFRESH_MS, keep: true });
  return html`<${Page}
    title="Evidence"
    subtitle="Check that an entry is in the ledger, and see how the ledger is protected."
    actions=${html`<${ReportAction} />`}
  >
    <${Loaded} resource=${overview}>
      ${(/** @type {Overview} */ data) => html`
        <${Summary} overview=${data} isNewest=${!query.before} />
        <${ProofCheck} consoleKey=${data.root_key} sealed=${data.archive.cosigned_size} />
        <div class="split">
          <${Seals} seals=${data.seals} earlier=${data.earlier} />
          <div class="stack"><${Archive} status=${data.archive} /><${Attestations} /></div>
        </div>
      `}
    <//>
  <//>`;
}

/** @param {{ overview: Overview, isNewest: boolean }} props */
function Summary({ overview: { archive, seals, quorum }, isNewest }) {
  const backlog = Math.max(0, archive.cosigned_size - archive.anchored_size);
  const newest = isNewest ? seals.at(0) : undefined;
  const lock = lockOf(archive);
  return html`<div class="stats">
    <${Stat}
      label="Cosigned entries"
      value=${count(archive.cosigned_size)}
      hint=${newest && html`Last seal <${Time} value=${newest.time} />`}
    />
    <${Stat}
      label="Anchored entries"
      value=${count(archive.anchored_size)}
      hint=${backlog ? `${count(backlog)} not uploaded yet` : "No backlog"}
    />
    <${Stat} label="Quorum" value=${plural(quorum, "node")} hint="must cosign each checkpoint" />
    <${Stat} label="Write-once lock" value=${lock.label} tone=${lock.tone} hint=${lock.hint} />
  </div>`;
}
