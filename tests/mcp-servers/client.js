// Asks a server what standard input says, with the official client for TypeScript, and prints what came of it: one answer for each step, and
// everything that the server said or asked by itself.
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { SSEClientTransport } from "@modelcontextprotocol/sdk/client/sse.js";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";
import { InMemoryTaskStore } from "@modelcontextprotocol/sdk/experimental/tasks";
import {
  CreateMessageRequestSchema,
  ElicitRequestSchema,
  ListRootsRequestSchema,
} from "@modelcontextprotocol/sdk/types.js";

const { server, roots, steps } = JSON.parse(await text(process.stdin));
const events = [];

const runs = { list: {}, cancel: {}, requests: { sampling: { createMessage: {} }, elicitation: { create: {} } } };
const capabilities = { roots: { listChanged: true }, sampling: {}, elicitation: { form: {}, url: {} }, tasks: runs };
const taskStore = new InMemoryTaskStore();
const client = new Client({ name: "typescript", version: "1" }, { capabilities, taskStore });

/** Answers what the server asks; at once, or as a task if it wants one. */
function answer(schema, result) {
  client.setRequestHandler(schema, async ({ method, params }, { taskStore }) => {
    events.push({ method, params });
    if (!params?.task) return result;
    const task = await taskStore.createTask({ ttl: params.task.ttl });
    await taskStore.storeTaskResult(task.taskId, "completed", result);
    return { task };
  });
}
answer(ListRootsRequestSchema, { roots });
answer(CreateMessageRequestSchema, { role: "assistant", model: "none", content: { type: "text", text: "ünsampled" } });
answer(ElicitRequestSchema, { action: "accept", content: { name: "Zoë", interpretation: "snake" } });
client.fallbackNotificationHandler = async ({ method, params }) => void events.push({ method, params });

/** What is not called as the others are. */
const special = {
  send_ping: () => client.ping(),
  call_tool: (params, options) => client.callTool(params, undefined, options),
  set_logging_level: ({ level }) => client.setLoggingLevel(level),
  together: ({ steps }) => Promise.all(steps.map(take)),
  async task(params) {
    const said = [];
    for await (const message of client.experimental.tasks.callToolStream(params)) said.push(message);
    // How often the client looks is a matter of time.
    return said.filter(({ type }) => type !== "taskStatus");
  },
  async wait({ method, times }) {
    for (let left = 500; events.filter(event => event.method === method).length < times; left--) {
      if (!left) throw new Error(`${method} did not come ${times} times`);
      await sleep(20);
    }
  },
};

async function take({ method, params, cancel }) {
  const [progress, giveUp] = [[], new AbortController()];
  const onprogress = report => {
    // The last report is lost in this client when it comes together with the result.
    if (report.progress < report.total) progress.push(report);
    if (cancel) giveUp.abort("enough");
  };
  try {
    const usual = method.replace(/_./g, part => part[1].toUpperCase());
    const call = special[method] ?? (params => client[usual](params));
    const result = await call(params, { onprogress, signal: giveUp.signal });
    return { result: result ?? null, progress };
  } catch (error) {
    return { error: { code: error.code, message: error.message, data: error.data }, progress };
  }
}

const { url } = server;
const Remote = url?.endsWith("/sse") ? SSEClientTransport : StreamableHTTPClientTransport;
const transport = url ? new Remote(new URL(url)) : new StdioClientTransport(server);
const exited = new Promise((resolve) => (client.onclose = () => resolve(true)));
await client.connect(transport);
const hello = [client.getServerVersion(), client.getServerCapabilities(), client.getInstructions()];
const answers = [];
for (const step of steps) answers.push(await take(step));
// `close` would kill the server after two seconds, and a busy machine needs longer to end one.
if (url) await client.close();
else transport._process?.stdin.end();
const ends = await Promise.race([exited, sleep(20_000, false, { ref: false })]);
await client.close();
taskStore.cleanup();
console.log(JSON.stringify({ hello, answers, events, ends }));
