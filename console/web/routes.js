// The console's pages. Each is loaded when it is first opened.

/** @typedef {import("./lib/session.js").Session} Session */

/**
 * A section of the console. Its page receives the session and the decoded `id` of an address such as `/runs/ID`.
 * @typedef {object} Route
 * @property {string} name the first segment of the path
 * @property {string} label
 * @property {string} icon
 * @property {(session: Session) => boolean} allowed
 * @property {() => Promise<{ default: (props: any) => unknown }>} load
 */

/** @type {Route[]} */
// prettier-ignore
export const ROUTES = [
  { name: "approvals", label: "Approvals", icon: "inbox", allowed: s => s.can.approvals, load: () => import("./pages/approvals.js") },
  { name: "activity", label: "Activity", icon: "activity", allowed: s => s.can.activity, load: () => import("./pages/activity.js") },
  { name: "runs", label: "Runs", icon: "route", allowed: s => s.can.runs, load: () => import("./pages/runs.js") },
  { name: "events", label: "Events", icon: "flag", allowed: s => s.can.events, load: () => import("./pages/events.js") },
  { name: "policy", label: "Policy", icon: "scale", allowed: s => s.can.policy, load: () => import("./pages/policy.js") },
  { name: "people", label: "People", icon: "user", allowed: s => s.can.people, load: () => import("./pages/people.js") },
  { name: "evidence", label: "Evidence", icon: "shield-check", allowed: s => s.can.evidence, load: () => import("./pages/evidence.js") },
  { name: "usage", label: "Usage", icon: "database", allowed: s => s.can.usage, load: () => import("./pages/usage.js") },
  { name: "cluster", label: "Cluster", icon: "server", allowed: s => s.can.cluster, load: () => import("./pages/cluster.js") },
  { name: "demo", label: "Demo", icon: "flask", allowed: s => s.demo, load: () => import("./pages/demo.js") },
];

/**
 * @param {string} pathname
 * @returns {{ route?: Route, id?: string }}
 */
export function match(pathname) {
  const [, name, ...rest] = pathname.split("/");
  try {
    return { route: ROUTES.find(route => route.name === name), id: decodeURIComponent(rest.join("/")) || undefined };
  } catch {
    return {};
  }
}
