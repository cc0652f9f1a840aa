// The official MCP client for TypeScript: mcp_client.js URL. It makes the call on each line of standard input, as mcp_client.py does.
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { UnauthorizedError } from "@modelcontextprotocol/sdk/client/auth.js";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";

const report = (message) => console.log(JSON.stringify(message));
const callback = createServer((_, response) => response.end("signed in")).listen(0, "127.0.0.1");
await once(callback, "listening");
const redirected = once(callback, "request");
const redirectUrl = `http://127.0.0.1:${callback.address().port}/callback`;

let tokens, verifier;
const authProvider = {
  redirectUrl,
  clientMetadata: { redirect_uris: [redirectUrl] },
  clientInformation: () => ({ client_id: "mcp-client" }),
  tokens: () => tokens,
  saveTokens: (saved) => void (tokens = saved),
  codeVerifier: () => verifier,
  saveCodeVerifier: (saved) => void (verifier = saved),
  redirectToAuthorization: (url) => report({ open: url }),
};
const transport = () => new StreamableHTTPClientTransport(new URL(process.argv[2]), { authProvider });
const client = new Client({ name: "typescript", version: "1" });

const first = transport();
await client.connect(first).catch(async (error) => {
  if (!(error instanceof UnauthorizedError)) throw error;
  const [request] = await redirected;
  await first.finishAuth(new URL(request.url, redirectUrl).searchParams.get("code"));
  await client.connect(transport());
});
report({ tools: (await client.listTools()).tools.map((tool) => tool.name) });
for await (const line of createInterface({ input: process.stdin })) {
  await client.callTool(JSON.parse(line)).then(
    (result) => report({ result }),
    (error) => report({ error: `${error.code} ${error}` }),
  );
}
process.exit();
