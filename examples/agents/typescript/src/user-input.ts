// Hooks that record the user's message for `said` in conditions. Give them only to the agent that the user talks to.

import type { Assent } from "assent-ledger";

/** A `prepareStep` of the Vercel AI SDK, which ignores the errors of `onStart`. */
export const userInputStep = (assent: Assent) => async (step: { stepNumber: number; messages: unknown[] }) => {
  if (step.stepNumber === 0) await assent.userInputFrom(step.messages);
  return undefined;
};

/** An input guardrail of OpenAI Agents. Give it to the `Runner`, whose guardrails an agent used as a tool does not inherit. */
export const userInputGuardrail = (assent: Assent) => ({
  name: "AssentUserInput",
  runInParallel: false,
  execute: async ({ input }: { input: string | unknown[] }) => {
    await assent.userInputFrom(typeof input === "string" ? [{ role: "user", content: input }] : input);
    return { tripwireTriggered: false, outputInfo: undefined };
  },
});
