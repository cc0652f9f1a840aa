// The entry point: signs the person in, then shows the shell and the page for the address.

import { Outlet } from "./components/outlet.js";
import { Shell } from "./components/shell.js";
import { Failure, Loading } from "./components/states.js";
import { Toasts } from "./components/toast.js";
import { address } from "./lib/address.js";
import { refreshSession } from "./lib/api.js";
import { useAction, useData } from "./lib/data.js";
import { html, render, useEffect } from "./lib/preact.js";
import { routeLinks } from "./lib/router.js";
import { session, sessionEnded, sessionKey } from "./lib/session.js";
import { useStore } from "./lib/store.js";
import SignIn from "./pages/sign-in.js";

/** The demo's page signs visitors in by itself. Every other page needs a session first. */
function SignedOut() {
  const { pathname } = useStore(address);
  const about = useData("/api/about");
  if (about.loading) return null;
  const demo = about.data?.demo && (pathname === "/demo" || (pathname === "/" && !sessionEnded.value));
  return demo
    ? html`<main class="alone"><${Outlet} pathname="/demo" session=${null} /></main>`
    : html`<${SignIn} demo=${about.data?.demo} />`;
}

function App() {
  const [person, { pathname }] = [useStore(session), useStore(address)];
  const start = useAction(refreshSession);
  // The key also changes when another tab signs in or out.
  useEffect(() => void start.run(), [useStore(sessionKey)]);

  if (person === undefined) {
    const state = start.error ? html`<${Failure} error=${start.error} retry=${start.run} />` : html`<${Loading} />`;
    return html`<main class="alone">
      <h1 class="sr-only">Assent</h1>
      ${state}
    </main>`;
  }
  if (pathname === "/sign-in") return html`<${SignIn} />`;
  return person ? html`<${Shell} key=${person.name} session=${person} />` : html`<${SignedOut} />`;
}

routeLinks();
render(html`<${App} /><${Toasts} />`, /** @type {HTMLElement} */ (document.getElementById("app")));
