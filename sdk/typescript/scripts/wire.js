// Writes src/wire.ts, the types of the messages that the SDK sends and receives, from the OpenAPI document of the node.
//
//   node scripts/wire.js [--check] [DOCUMENT]
//
// With --check it writes nothing and fails when src/wire.ts is not what the document says.

import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import * as prettier from "prettier";

/** The methods that the SDK calls. */
const CALLED = [
  "Ledger.Evaluate",
  "Ledger.Check",
  "Execution.Redeem",
  "Execution.Complete",
  "Ledger.Entries",
  "Ledger.Keyring",
  "State.Approvals",
  "Approvals.Resolve",
];

const at = path => fileURLToPath(new URL(path, import.meta.url));
const given = process.argv.slice(2);
const check = given[0] === "--check" && Boolean(given.shift());
const document = JSON.parse(readFileSync(given[0] ?? at("../../../docs/openapi.json"), "utf8"));
const schemas = document.components.schemas;

const PLAIN = { string: "string", integer: "number", number: "number", boolean: "boolean" };
const needed = new Set(["Problem"]);

function type(schema) {
  if (schema.$ref) {
    const name = schema.$ref.split("/").at(-1);
    needed.add(name);
    return name;
  }
  if (schema.enum) return schema.enum.map(value => JSON.stringify(value)).join(" | ");
  if (schema.type === "array") return `Array<${type(schema.items)}>`;
  // A value without a type is content: any JSON.
  if (!schema.type) return "unknown";
  if (!PLAIN[schema.type]) throw new Error(`no rule for a schema of the type ${schema.type}`);
  return PLAIN[schema.type];
}

const comment = text => (text ? `/** ${text.replaceAll("*/", "*\\/")} */\n` : "");

function declaration(name) {
  const { description, properties, required = [] } = schemas[name];
  const members = Object.entries(properties).map(
    ([key, schema]) => `${comment(schema.description)}${key}${required.includes(key) ? "" : "?"}: ${type(schema)};\n`,
  );
  return `${comment(description)}export interface ${name} {\n${members.join("")}}\n`;
}

/** What a method takes: its body, or the parameters of its query. */
function request({ requestBody, parameters }) {
  if (requestBody) return type(requestBody.content["application/json"].schema);
  const members = parameters.map(({ name, schema }) => `${name}?: ${type(schema)}`);
  return `{ ${members.join("; ")} }`;
}

const calls = Object.entries(document.paths).flatMap(([path, methods]) =>
  Object.values(methods)
    .filter(method => CALLED.includes(method.operationId))
    .map(method => {
      const answer = type(method.responses["200"].content["application/json"].schema);
      return `${comment(method.summary)}${JSON.stringify(path)}: { request: ${request(method)}; answer: ${answer} };\n`;
    }),
);
if (calls.length !== CALLED.length) throw new Error("the document lacks a method that the SDK calls");

const types = [];
// The set grows while it is read: each type names others.
for (const name of needed) types.push(declaration(name));

const text = [
  "// Made by scripts/wire.js from the OpenAPI document of the node; not to be edited.\n\n",
  `/** The paths that the SDK calls. */\nexport interface Calls {\n${calls.join("")}}\n\n`,
  types.join("\n"),
].join("");
const file = at("../src/wire.ts");
const options = await prettier.resolveConfig(file);
const formatted = await prettier.format(text, { ...options, filepath: file });

if (!check) {
  writeFileSync(file, formatted);
} else if (readFileSync(file, "utf8") !== formatted) {
  console.error("src/wire.ts is not what the OpenAPI document says; run: npm run wire");
  process.exit(1);
}
