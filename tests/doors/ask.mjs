// Asks the gateway as a program asks OPA.
import assert from "node:assert/strict";
import { OPAClient } from "@open-policy-agent/opa";

const opa = new OPAClient("http://127.0.0.1:17410");
const expected = { ann: "allow", bob: "requires-approval", eve: "deny" };
for (const [to, decision] of Object.entries(expected)) {
  const input = { tool: { name: "mail.send" }, args: { to }, messages: [] };
  assert.equal((await opa.evaluate("assent/decision", input)).decision, decision, to);
  assert.equal(await opa.evaluate("assent/allow", input), decision === "allow", to);
}
// Never undefined: some take that for a yes.
assert.equal((await opa.evaluate("assent/decision", {})).decision, "deny");
// An object would be truthy.
await assert.rejects(opa.evaluate("assent/is_authorized", { tool: { name: "mail.send" }, args: { to: "eve" } }));
console.log("ok OPA");
