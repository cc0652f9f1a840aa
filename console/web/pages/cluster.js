// The Cluster page: nodes, leader, lag, and the checks of `assent doctor` with their advice.

import { Badge } from "../components/badge.js";
import { Button, Command } from "../components/controls.js";
import { Endpoints } from "../components/endpoints.js";
import { Icon } from "../components/icon.js";
import { Card, Page, Stat } from "../components/layout.js";
import { Nodes, isUp } from "../components/nodes.js";
import { Empty, Loaded, Notice } from "../components/states.js";
import { Text } from "../components/text.js";
import { Time } from "../components/time.js";
import { useData } from "../lib/data.js";
import { count, sentence } from "../lib/format.js";
import { html, useEffect, useRef } from "../lib/preact.js";

/** @typedef {import("../components/nodes.js").Cluster} Cluster */
/** @typedef {{ node: string, subject: string, good: boolean, found: string }} Check */
/** @typedef {import("../lib/data.js").Resource<{ checks: Check[], time: string }>} Checks */

const STATUS_EVERY_MS = 2000;
/** Each examination writes to the nodes' disks. */
const CHECKS_EVERY_MS = 60_000;
/** The checks in the order shown, with their labels. Others follow under their own names. */
const SUBJECTS = new Map([
  ["service", "Service"],
  ["reach", "Reachability"],
  ["other nodes", "Replication"],
  ["disk room", "Disk space"],
  ["disk forecast", "Disk forecast"],
  ["disk speed", "Disk speed"],
  ["history", "Pruning"],
  ["backup", "Backup"],
  ["storage", "Archive"],
  ["certificate", "Certificates"],
  ["node keys", "Node keys"],
]);

/** @param {string} subject */
const label = subject => SUBJECTS.get(subject) ?? subject.charAt(0).toUpperCase() + subject.slice(1);

/**
 * The cluster's state in a word, and what to do if it is not healthy.
 * @param {Cluster} cluster
 * @returns {{ tone: import("../components/badge.js").Tone, word: string, title?: string, advice?: string }}
 */
function health({ nodes, held }) {
  const voters = nodes.filter(node => node.voter);
  const [up, majority] = [voters.filter(isUp).length, Math.floor(voters.length / 2) + 1];
  const down = nodes.filter(node => !isUp(node));
  const causes = down.map(
    node => `${node.name} ${node.fence_reason ? `is fenced: ${node.fence_reason}` : "does not respond"}.`,
  );
  const advice = `${causes.join(" ")} Check the log and the network of ${down.length > 1 ? "these nodes" : "this node"}.`;
  if (up < majority) {
    return {
      tone: "danger",
      word: "No quorum",
      title: `Calls cannot be decided until ${majority} voting nodes are up`,
      advice,
    };
  }
  if (!nodes.some(node => node.state === "leader")) {
    const advice =
      "Calls wait until the election ends. If it takes more than a few seconds, check the network between the nodes.";
    return { tone: "warn", word: "Electing", title: "There is no leader at the moment", advice };
  }
  if (held) return { tone: "danger", word: "Held", title: "The ledger accepts no writes", advice: sentence(held) };
  if (!down.length) return { tone: "ok", word: "Healthy" };
  const title =
    up === majority
      ? "Calls are decided, but one more failure would stop them"
      : "Calls are decided without every node";
  return { tone: "warn", word: "Degraded", title, advice };
}

/**
 * One line for each distinct result, with the nodes that report it.
 * @param {{ checks: Check[] }} props
 */
function Results({ checks }) {
  const distinct = checks.filter((check, at) => checks.findIndex(other => other.found === check.found) === at);
  return distinct.map(({ found, good }) => {
    const nodes = checks.filter(check => check.found === found && check.node).map(check => check.node);
    return html`<div class="check-result">
      <span class="muted"><${Text} value=${nodes.sort().join(", ")} /></span>
      <span class=${good ? "" : "tone-warn"}><${Text} value=${found} /></span>
    </div>`;
  });
}

/** @param {{ good: boolean, unused: boolean }} props A feature that is not in use neither passes nor fails. */
function Mark({ good, unused }) {
  const [tone, icon, word] = !good
    ? ["tone-warn", "alert", "Needs attention"]
    : unused
      ? ["muted", "info", "Note"]
      : ["tone-ok", "check-circle", "Passed"];
  return html`<span class=${tone} role="img" aria-label=${word}><${Icon} name=${icon} /></span>`;
}

/** @param {{ checks: Check[] }} props */
function CheckList({ checks }) {
  const groups = [...new Set([...SUBJECTS.keys(), ...checks.map(check => check.subject)])]
    .map(subject => checks.filter(check => check.subject === subject).sort((a, b) => a.node.localeCompare(b.node)))
    .filter(group => group.length)
    .map(group => ({ group, good: group.every(check => check.good) }))
    .sort((a, b) => Number(a.good) - Number(b.good));
  return html`<ul class="checks">
    ${groups.map(
      ({ group, good }) =>
        html`<li key=${group[0].subject} class=${good ? "check" : "check failing"}>
          <span class="check-name">
            <${Mark} good=${good} unused=${group[0].found.startsWith("not configured")} />
            <${Text} value=${label(group[0].subject)} />
          </span>
          <div><${Results} checks=${group} /></div>
        </li>`,
    )}
  </ul>`;
}

/** @param {{ checks: Checks | null }} props */
function Diagnosis({ checks }) {
  if (!checks) {
    return html`<${Card} title="Checks">
      <${Empty} icon="lock" title="Only operators can examine the nodes">
        <p>An operator sees disks, backup and certificates here, and on the command line:</p>
        <${Command} text="assent doctor" />
      <//>
    <//>`;
  }
  const hint = html`The same checks as <span class="mono">assent doctor</span>${
      checks.data && html`, run <${Time} value=${checks.data.time} />`
    }`;
  const again = html`<${Button} small icon="refresh" onClick=${checks.reload}>Check again<//>`;
  return html`<${Card} title="Checks" hint=${hint} actions=${again} flush=${Boolean(checks.data)}>
    <${Loaded} resource=${checks}
      >${(/** @type {{ checks: Check[] }} */ data) => html`<${CheckList} checks=${data.checks} />`}<//
    >
  <//>`;
}

/** @param {{ cluster: Cluster }} props */
function Overview({ cluster }) {
  const { nodes, size, anchored } = cluster;
  const { tone, title, advice } = health(cluster);
  const [up, leader] = [nodes.filter(isUp).length, nodes.find(node => node.state === "leader")];
  return html`${title && html`<${Notice} tone=${tone} title=${title}><${Text} value=${advice} /><//>`}
    <div class="stats">
      <${Stat}
        label="Nodes up"
        value="${up} of ${nodes.length}"
        tone=${up < nodes.length ? tone : "neutral"}
        hint="Kernel version ${cluster.kernel_version}"
      />
      <${Stat}
        label="Leader"
        value=${html`<${Text} value=${leader?.name ?? "None"} clip />`}
        hint="Term ${cluster.term}"
      />
      <${Stat} label="Entries" value=${count(size)} hint="${count(cluster.cosigned)} cosigned" />
      <${Stat} label="Anchored" value=${count(anchored)} hint="${count(size - anchored)} not yet in the archive" />
    </div>
    <${Nodes} nodes=${nodes} detailed />`;
}

/**
 * Replaces the last known state, which would claim that nodes are up.
 * @param {{ cluster: Cluster }} props
 */
function Unknown({ cluster }) {
  return html`<${Card} title="Nodes">
    <${Empty} icon="server" title="The state of the nodes is unknown">
      <p>Check that these nodes are running, and that the console can reach them:</p>
      ${cluster.nodes.map(node => html`<p><${Text} value="${node.name} at ${node.address}" /></p>`)}
    <//>
  <//>`;
}

/** @param {{ session: import("../lib/session.js").Session }} props */
export default function ClusterPage({ session }) {
  /** @type {import("../lib/data.js").Resource<Cluster>} */
  const cluster = useData("/api/cluster", {}, { every: STATUS_EVERY_MS });
  /** @type {Checks} */
  const checks = useData(session.can.checks ? "/api/cluster/checks" : null, {}, { every: CHECKS_EVERY_MS });
  // The checks must not contradict the nodes above them.
  const states = cluster.data?.nodes.map(node => node.state).join();
  const previous = useRef(states);
  useEffect(() => {
    if (previous.current && states) checks.reload();
    previous.current = states;
  }, [states]);

  const state = cluster.data && !cluster.error ? health(cluster.data) : undefined;
  const failing = new Set(checks.data?.checks.filter(check => !check.good).map(check => check.subject)).size;
  const badges =
    state?.tone === "ok" && failing
      ? html`<${Badge} tone="warn" icon="alert"
          >${failing === 1 ? "1 check needs" : `${failing} checks need`} attention<//
        >`
      : state && html`<${Badge} tone=${state.tone} icon=${state.tone === "ok" ? "check" : "alert"}>${state.word}<//>`;
  return html`<${Page}
    title="Cluster"
    badges=${badges}
    subtitle=${html`<${Text} value=${cluster.data?.origin ?? session.origin ?? ""} />`}
  >
    <${Loaded} resource=${cluster}>
      ${(/** @type {Cluster} */ data) => (cluster.error ? html`<${Unknown} cluster=${data} />` : html`<${Overview} cluster=${data} /><${Diagnosis} checks=${session.can.checks ? checks : null} />`)}
    <//>
    <${Endpoints} canTest=${session.can.checks} />
  <//>`;
}
