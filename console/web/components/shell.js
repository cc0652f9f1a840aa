// The frame around every page: navigation, tenant, connection state and account.

import { address } from "../lib/address.js";
import { signOut } from "../lib/api.js";
import { useData } from "../lib/data.js";
import { connect, connection, useEvent } from "../lib/events.js";
import { count } from "../lib/format.js";
import { plainText } from "../lib/invisible.js";
import { notificationsOn } from "../lib/notifications.js";
import { html, useEffect, useLayoutEffect, useState } from "../lib/preact.js";
import { href, navigate, useQuery } from "../lib/router.js";
import { currentTenant, endSession, lastTenant, sessionKey } from "../lib/session.js";
import { useStore } from "../lib/store.js";
import { theme } from "../lib/theme.js";
import { ROUTES, match } from "../routes.js";
import { Button } from "./controls.js";
import { Icon } from "./icon.js";
import { EngagedSwitches } from "./kill-switch.js";
import { Page, Tabs } from "./layout.js";
import { Outlet } from "./outlet.js";
import { NameReader } from "./person.js";
import { Empty } from "./states.js";
import { Text } from "./text.js";
import { toast } from "./toast.js";

/** @typedef {import("../lib/session.js").Session} Session */

const THEMES = [
  { value: "system", label: "System theme", icon: "monitor" },
  { value: "light", label: "Light theme", icon: "sun" },
  { value: "dark", label: "Dark theme", icon: "moon" },
];
const CONNECTION = { connecting: "Connecting", live: "Live", polling: "Polling", offline: "Reconnecting" };

/** @param {{ session: Session, section: string }} props */
function Tenant({ session, section }) {
  const tenant = currentTenant();
  if (!tenant) return null;
  if (session.tenant) {
    return html`<div class="tenant"><span class="muted">Tenant</span><${Text} value=${tenant} clip /></div>`;
  }
  /** @param {Event & { currentTarget: HTMLSelectElement }} event */
  const change = event => navigate(href(`/${section}`, { tenant: event.currentTarget.value }));
  return html`<label class="tenant switch">
    <span class="muted">Tenant</span>
    <select value=${tenant} onChange=${change}>
      ${[...new Set([...session.tenants, tenant])].map(name => html`<option value=${name}>${plainText(name)}</option>`)}
    </select>
  </label>`;
}

function Waiting() {
  const { data } = useData(
    currentTenant() && "/api/approvals",
    { preview: false },
    { on: ["approvals"], every: 15_000 },
  );
  const waiting = data?.approvals.length;
  if (!waiting) return null;
  return html`<span class="nav-count">${count(waiting)}${data.more && "+"}<span class="sr-only"> waiting</span></span>`;
}

/** @param {{ session: Session }} props */
function Account({ session }) {
  const state = useStore(connection);
  const leave = () => signOut().catch(error => toast(error.message, "danger"));
  return html`<div class="account">
    <div class="row spread">
      <span class="connection ${state}" role="status">${CONNECTION[state]}</span>
      <${Tabs} label="Theme" value=${useStore(theme)} options=${THEMES} onChange=${theme.set.bind(theme)} />
    </div>
    <div class="person">
      <div>
        <${Text} value=${session.subject || session.name} clip />
        <div class="muted small">${session.role}</div>
      </div>
      <${Button} kind="ghost" small icon="sign-out" aria-label="Sign out" title="Sign out" onClick=${leave} />
    </div>
  </div>`;
}

/** @param {{ session: Session, named: string }} props */
function OtherTenant({ session, named }) {
  return html`<${Page} title="Another tenant">
    <${Empty} icon="lock" title="You do not have access">
      This link is for the tenant <${Text} value=${named} mono />, and you are signed in to${" "}
      <${Text} value=${session.tenant} mono />. Sign out, then sign in with a credential of that tenant.
    <//>
  <//>`;
}

/** @param {{ session: Session }} props */
export function Shell({ session }) {
  const url = useStore(address);
  const [query, setQuery] = useQuery();
  const [menuOpen, setMenuOpen] = useState(false);
  const tenant = currentTenant();
  const routes = ROUTES.filter(route => route.allowed(session));
  const section = match(url.pathname).route?.name ?? "";

  useEffect(() => connect(notificationsOn), [tenant, useStore(sessionKey)]);
  useEvent("signed_out", endSession);
  useLayoutEffect(() => {
    setMenuOpen(false);
    if (url.pathname === "/" && routes.length)
      navigate(`/${session.demo ? "demo" : routes[0].name}${url.search}`, { replace: true });
    // A copied address must lead to the same tenant.
    else if (!session.tenant && tenant && !query.tenant) setQuery({ tenant }, { replace: true });
    if (!session.tenant && tenant) lastTenant.set(tenant);
  }, [url]);

  /** @param {Event} event */
  function skip(event) {
    event.preventDefault();
    document.querySelector("h1")?.focus();
  }

  function content() {
    if (session.tenant && query.tenant && query.tenant !== session.tenant) {
      return html`<${OtherTenant} session=${session} named=${query.tenant} />`;
    }
    if (url.pathname !== "/") return html`<${Outlet} key=${tenant} pathname=${url.pathname} session=${session} />`;
    if (routes.length) return null;
    return html`<${Page} title="Console">
      <${Empty} icon="lock" title="This credential has no pages">
        Sign out, then sign in as an approver, a tenant admin, an auditor or the operator.
      <//>
    <//>`;
  }

  return html`<div class="shell">
    <header
      class=${menuOpen ? "sidebar open" : "sidebar"}
      onKeyDown=${(/** @type {KeyboardEvent} */ event) => event.key === "Escape" && setMenuOpen(false)}
    >
      <a class="skip" href="#main" onClick=${skip}>Skip to content</a>
      <div class="sidebar-top">
        <a class="brand" href=${href("/")}><img src="/assets/logo.svg" alt="" width="22" height="22" />Assent</a>
        <${Button}
          kind="ghost"
          icon=${menuOpen ? "x" : "menu"}
          aria-label="Menu"
          aria-expanded=${menuOpen}
          onClick=${() => setMenuOpen(!menuOpen)}
        />
      </div>
      <div class="sidebar-menu">
        <${Tenant} session=${session} section=${section} />
        <nav aria-label="Pages">
          ${routes.map(
            ({ name, label, icon }) =>
              html`<a key=${name} href=${href(`/${name}`)} aria-current=${name === section ? "page" : undefined}>
                <${Icon} name=${icon} />${label}${name === "approvals" && html`<${Waiting} />`}
              </a>`,
          )}
        </nav>
        <${Account} session=${session} />
      </div>
    </header>
    <${NameReader} key=${tenant} />
    <main id="main"><${EngagedSwitches} key=${currentTenant()} session=${session} />${content()}</main>
  </div>`;
}
