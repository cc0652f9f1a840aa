// An agent of the Vercel AI SDK with the tools of an MCP server, which run only when the ledger allows it.

import { experimental_createMCPClient as createMCPClient } from "@ai-sdk/mcp";
import { Experimental_StdioMCPTransport as StdioTransport } from "@ai-sdk/mcp/mcp-stdio";
import { generateText, stepCountIs, type ToolSet } from "ai";
import { Assent } from "assent-ledger";
import { fileURLToPath } from "node:url";
import { scripted } from "./scripted/ai-sdk.js";

const assent = Assent.fromEnv({ environment: "prod" });
const server = fileURLToPath(new URL("invoices-server.js", import.meta.url));
const client = await createMCPClient({ transport: new StdioTransport({ command: "node", args: [server] }) });
const tools = (await client.tools()) as ToolSet;
for (const [name, tool] of Object.entries(tools)) {
  if (tool.execute) tool.execute = assent.tool(name, tool.execute, { call: () => ({ tellModel: true }) });
}

try {
  const { text } = await assent.run("ai-sdk-mcp-1", () =>
    generateText({ model: scripted(), prompt: "Pay invoice I-1.", stopWhen: stepCountIs(5), tools }),
  );
  console.log(text);
} finally {
  await client.close();
}
