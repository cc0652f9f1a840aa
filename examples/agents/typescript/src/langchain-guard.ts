// A middleware of LangChain.js that has the ledger decide each call of a tool, whoever wrote the tool.

import { load } from "@langchain/core/load";
import { Command } from "@langchain/langgraph";
import { type Assent, AssentError } from "assent-ledger";
import { createMiddleware, ToolMessage } from "langchain";

/** Rebuilds a result in a replay. */
async function revive(json: unknown) {
  const result = await load<ConstructorParameters<typeof Command>[0]>(JSON.stringify(json));
  return ToolMessage.isInstance(result) ? result : new Command(result);
}

/** Give it as the last middleware: what one behind it repeats would run again without being asked for. */
export const guard = (assent: Assent) =>
  createMiddleware({
    name: "Assent",
    wrapToolCall: async (request, handler) => {
      const { id = "", name, args } = request.toolCall;
      const run = (args: Record<string, unknown>) => handler({ ...request, toolCall: { ...request.toolCall, args } });
      try {
        return await assent.call(name, args, run, { signal: request.runtime.signal, revive, tellModel: true });
      } catch (error) {
        if (!(error instanceof AssentError)) throw error;
        return new ToolMessage({ tool_call_id: id, name, content: error.forModel(), status: "error" });
      }
    },
  });

/** Records the user's message for `said` in conditions. Give it only to the agent that the user talks to. */
export const userInput = (assent: Assent) =>
  createMiddleware({ name: "AssentUserInput", beforeAgent: state => assent.userInputFrom(state.messages) });
