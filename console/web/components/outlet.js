// Loads and shows the page for an address.

import { html, useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "../lib/preact.js";
import { href } from "../lib/router.js";
import { match } from "../routes.js";
import { Button } from "./controls.js";
import { Page } from "./layout.js";
import { Empty, Loading } from "./states.js";

/** @typedef {import("../lib/session.js").Session} Session */

/** @type {Map<string, (props: any) => unknown>} */
const loaded = new Map();

function Broken() {
  const reload = html`<${Button} icon="refresh" onClick=${() => location.reload()}>Reload<//>`;
  return html`<${Page} title="Something went wrong">
    <${Empty} icon="alert" title="This page could not be shown" actions=${reload}>
      Check that the console is running, and reload. If it happens again, the browser's developer tools show the cause.
    <//>
  <//>`;
}

/**
 * Keeps a failing page from taking the navigation with it.
 * @param {{ children: import("../lib/preact.js").Children }} props
 */
function Boundary({ children }) {
  const [error] = useErrorBoundary(reportError);
  return error ? html`<${Broken} />` : children;
}

/** @param {{ pathname: string, session: Session | null }} props */
export function Outlet({ pathname, session }) {
  const { route, id } = match(pathname);
  const allowed = route && (!session || route.allowed(session));
  const [failed, setFailed] = useState({ name: "" });
  useEffect(() => {
    if (!allowed || loaded.has(route.name)) return;
    route.load().then(
      module => (loaded.set(route.name, module.default), setFailed({ name: "" })),
      () => setFailed({ name: route.name }),
    );
  }, [route, allowed]);

  // A page load would reset the scroll position and the focus, and screen readers would announce the heading.
  const View = route && loaded.get(route.name);
  const announced = useRef(pathname);
  useLayoutEffect(() => {
    if (announced.current === pathname || (allowed && !View)) return;
    announced.current = pathname;
    scrollTo(0, 0);
    const headings = [...document.querySelectorAll("h1, [data-focus]")].filter(heading => heading.checkVisibility());
    /** @type {HTMLElement | undefined} */ (headings.at(-1))?.focus({ preventScroll: true });
  }, [pathname, View]);

  if (!route) {
    return html`<${Page} title="Not found">
      <${Empty} icon="search" title="There is no page at this address">
        Check the link, or go to the <a href=${href("/")}>start page</a>.
      <//>
    <//>`;
  }
  if (!allowed) {
    const advice =
      route.name === "demo"
        ? "This page exists only in the demo, which “make up” starts."
        : `The role ${session?.role} cannot open this page. Sign in with another credential, or ask your administrator for one.`;
    return html`<${Page} title=${route.label}><${Empty} icon="lock" title="You do not have access">${advice}<//><//>`;
  }
  if (!View) return failed.name === route.name ? html`<${Broken} />` : html`<div class="page"><${Loading} /></div>`;
  return html`<${Boundary} key=${route.name}><${View} session=${session} id=${id} /><//>`;
}
