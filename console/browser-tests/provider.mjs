// An OpenID provider on loopback: oidc-provider with a minimal sign-in form, because its own loads fonts from another site.
// Arguments: the node_modules directory, and a directory with provider.pem, provider.key and accounts.json.

import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { text } from "node:stream/consumers";

const [modules, directory] = process.argv.slice(2);
const { default: Provider } = await import(`${modules}/oidc-provider/lib/index.js`);
const read = (/** @type {string} */ name) => readFileSync(`${directory}/${name}`, "utf8");

const server = createServer({ cert: read("provider.pem"), key: read("provider.key") });
await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
const issuer = `https://127.0.0.1:${server.address().port}`;

// A native client's loopback redirect may have any port.
const grants = ["authorization_code", "refresh_token", "urn:ietf:params:oauth:grant-type:device_code"];
const client = { application_type: "native", grant_types: grants };
const cli = { ...client, token_endpoint_auth_method: "none", redirect_uris: ["http://127.0.0.1/callback"] };
const web = { ...client, client_secret: "s3cret +/:%~", redirect_uris: ["http://127.0.0.1/sign-in"] };
// Like Keycloak, the provider lists `groups` but refuses it to a client that does not have it.
const scope = "openid email profile offline_access";
const page = (context, body) => void (context.body = `<!doctype html>${body}`);
const deviceFlow = {
  enabled: true,
  userCodeInputSource: (context, form) => page(context, form),
  userCodeConfirmSource: (context, form) =>
    page(context, `${form}<button form="op.deviceConfirmForm">Confirm</button>
      <button form="op.deviceConfirmForm" name="abort" value="yes">Abort</button>`),
  successSource: (context) => page(context, "Confirmed"),
};
const provider = new Provider(issuer, {
  clients: [
    { ...cli, client_id: "cli" },
    { ...web, client_id: "console", redirect_uris: [...web.redirect_uris, "http://127.0.0.1/tools/assent/sign-in"] },
    { ...cli, client_id: "narrow-cli", scope },
    { ...web, client_id: "narrow-console", scope },
  ],
  claims: { email: ["email", "email_verified"], profile: ["preferred_username", "groups"], groups: ["groups"] },
  conformIdTokenClaims: false,
  features: { deviceFlow, devInteractions: { enabled: false }, revocation: { enabled: true } },
  rotateRefreshToken: true,
  pkce: { required: () => true },
  renderError: (context, error) => void (context.body = error),
  findAccount(_, sub) {
    const claims = JSON.parse(read("accounts.json"))[sub];
    return claims && { accountId: sub, claims: () => ({ sub, ...claims }) };
  },
});
provider.on("grant.revoked", () => console.log("grant revoked"));

const handle = provider.callback();
server.on("request", async (request, response) => {
  if (!request.url.startsWith("/interaction/")) return handle(request, response);
  const { params, session } = await provider.interactionDetails(request, response);
  const accountId = session?.accountId ?? new URLSearchParams(await text(request)).get("account");
  if (accountId === null) {
    response.setHeader("content-type", "text/html");
    return response.end('<form method="post"><input name="account" aria-label="Account"></form>');
  }
  if (!accountId) return provider.interactionFinished(request, response, { error: "access_denied" });
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  return provider.interactionFinished(request, response, result);
});
console.log(`Issuer: ${issuer}`);
