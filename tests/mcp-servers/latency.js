// Times calls of one cheap tool on two connections, in turns, so that both meet the same moods of the machine.
import { text } from "node:stream/consumers";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";

const ROUND = 50;
const { directly, through, calls } = JSON.parse(await text(process.stdin));

async function connected(server) {
  const client = new Client({ name: "latency", version: "1" });
  await client.connect(new StdioClientTransport(server));
  return { client, times: [] };
}

async function round({ client, times }, calls) {
  for (let n = 0; n < calls; n++) {
    const since = performance.now();
    await client.callTool({ name: "echo", arguments: { message: `${n}` } });
    times.push(performance.now() - since);
  }
}

const both = [await connected(directly), await connected(through)];
// The first calls start the node and warm everything up.
for (const each of both) {
  await round(each, ROUND);
  each.times.length = 0;
}
for (let left = calls; left > 0; left -= ROUND) {
  for (const each of both) await round(each, Math.min(ROUND, left));
}
for (const { client } of both) await client.close();

/** At the median and at the slowest hundredth, in ms. */
const figures = both.map(({ times }) => {
  times.sort((a, b) => a - b);
  return [0.5, 0.99].map(part => times[Math.ceil(part * times.length) - 1]);
});
const added = figures[1].map((time, at) => time - figures[0][at]);
console.log(`${calls} calls each, ms        p50      p99`);
for (const [name, row] of [
  ["directly", figures[0]],
  ["through assent mcp", figures[1]],
  ["added", added],
]) {
  console.log(name.padEnd(22), ...row.map(time => time.toFixed(2).padStart(8)));
}
