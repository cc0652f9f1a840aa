// A planner delegates one limited payment to an executor, and sends it the task in a signed message.
// Run examples/agents/team/setup.sh first, in the same directory as this program. The two agents would normally be separate processes.

import { randomUUID } from "node:crypto";
import { Assent, Denied, SigningKey } from "assent-ledger";

interface Payment {
  invoice: string;
  amount: number;
}

const planner = Assent.fromEnv({ environment: "team", tokenFile: "planner.token" });
const executor = Assent.fromEnv({ environment: "team", tokenFile: "executor.token" });
const payInvoice = executor.tool("pay_invoice", ({ invoice, amount }: Payment) => `paid ${amount} for ${invoice}`);

async function plan(): Promise<number> {
  const constraints = { arguments: [{ argument: "amount", op: "<=", value: 500 }] };
  await planner.leases.delegate("executor", "money", ["send"], { calls: 1, seconds: 300, constraints });
  return planner
    .messages(SigningKey.load("planner-1", "planner.key"))
    .send("executor", { invoice: "I-1", amount: 400 });
}

async function execute(seq: number): Promise<string> {
  const { sender, payload } = await executor.messages().read<Payment>(seq, { sender: "planner" });
  const results = [];
  // More than the delegated limit, then the task, then a repetition.
  for (const amount of [900, payload.amount, payload.amount]) {
    try {
      results.push(await executor.onBehalfOf(sender, () => payInvoice({ ...payload, amount })));
    } catch (error) {
      if (!(error instanceof Denied)) throw error;
      results.push(`denied ${amount}`);
    }
  }
  return results.join("\n");
}

const task = randomUUID();
const seq = await planner.run(`plan-${task}`, plan);
const results = await executor.run(`execute-${task}`, () => execute(seq));
console.log(results);

const again = await planner.replay(`plan-${task}`, plan);
console.log(`replayed: ${(await executor.replay(`execute-${task}`, () => execute(again))) === results}`);
