// The roles that a visitor can try. Each signs in with real credentials of the demo's ledger.

import { Icon } from "../../components/icon.js";
import { ErrorNotice } from "../../components/states.js";
import { post, refreshSession } from "../../lib/api.js";
import { useAction } from "../../lib/data.js";
import { html } from "../../lib/preact.js";
import { navigate } from "../../lib/router.js";
import { sessionEnded, sessionKey } from "../../lib/session.js";

const ROLES = [
  {
    id: "tour",
    roles: "tenant-admin,approver,operator",
    icon: "flask",
    name: "Tour guest",
    does: "Admin, approver and operator at once",
  },
  { id: "approver", roles: "approver", icon: "inbox", name: "Approver", does: "Reads only the calls that wait" },
  { id: "admin", roles: "tenant-admin", icon: "scale", name: "Tenant admin", does: "Changes policy and stops agents" },
  { id: "auditor", roles: "auditor", icon: "eye", name: "Auditor", does: "Reads all four tenants, changes nothing" },
  { id: "operator", roles: "operator", icon: "server", name: "Operator", does: "Runs the cluster, reads no arguments" },
];

/** @param {string} role */
export async function enter(role) {
  sessionKey.set((await post("/api/demo/session", { role })).key);
  // The last role's tenant may be closed to this one.
  navigate("/demo?tenant=dunmore", { replace: true });
  await refreshSession();
  sessionEnded.set(false);
}

/** @param {{ session: import("../../lib/session.js").Session }} props */
export function Roles({ session }) {
  const choose = useAction(enter);
  return html`<div class="roles" role="group" aria-label="Roles">
      ${ROLES.map(
        ({ id, roles, icon, name, does }) =>
          html`<button type="button" aria-pressed=${roles === session.roles.join()} onClick=${() => choose.run(id)}>
            <${Icon} name=${icon} />
            <span><strong>${name}</strong><span class="muted small">${does}</span></span>
          </button>`,
      )}
    </div>
    <${ErrorNotice} error=${choose.error} />`;
}
