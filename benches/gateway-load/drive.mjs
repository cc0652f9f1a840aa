// Calls the tool as often as asked, in so many lanes, each of them one call after the other: drive.mjs directly|gateway CALLS LANES
import http from "node:http";

const [way, calls, lanes] = [process.argv[2], Number(process.argv[3]), Number(process.argv[4])];
const url = way === "gateway" ? "http://127.0.0.1:17420/v1/call" : "http://127.0.0.1:17421/";
const agent = new http.Agent({ keepAlive: true, maxSockets: lanes });
// No call is like another: repetitions are denied.
const first = Date.now() % 1e9;
const times = [];
let [next, failed] = [0, 0];

const call = n =>
  new Promise((done, failure) => {
    const body = way === "gateway" ? { tool: "web", run_id: `run-${first}-${n % 100}`, arguments: { n } } : { n };
    const since = performance.now();
    const request = http.request(url, { method: "POST", agent, headers: { "content-type": "application/json" } }, answer => {
      answer.resume();
      answer.on("end", () => {
        times.push(performance.now() - since);
        failed += answer.statusCode === 200 ? 0 : 1;
        done();
      });
    });
    request.on("error", failure);
    request.end(JSON.stringify(body));
  });

const begin = performance.now();
const lane = async () => {
  while (next < calls) await call(first + next++);
};
await Promise.all(Array.from({ length: lanes }, lane));
const seconds = (performance.now() - begin) / 1000;
agent.destroy();
times.sort((a, b) => a - b);
const at = share => times[Math.floor(times.length * share)].toFixed(1);
console.log(`${way.padEnd(8)} ${lanes} lanes: ${(calls / seconds).toFixed(0)} calls/s, p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, ${failed} failed`);
process.exitCode = failed ? 1 : 0;
