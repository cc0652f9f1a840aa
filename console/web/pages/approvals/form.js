// The model of the form that modifies a call. A value that the person does not change keeps its recorded text.

import { splitInvisible, usesCrlf } from "../../lib/invisible.js";
import { isJson, members, stringValue } from "../../lib/json.js";

/**
 * @typedef {object} Property the keywords of JSON Schema that the form uses. The ledger enforces all of them
 * @property {string | string[]} [type]
 * @property {string} [description]
 * @property {unknown[]} [enum]
 * @property {number} [minimum]
 * @property {number} [maximum]
 * @property {number} [maxLength]
 * @property {string} [$ref]
 */

/**
 * @typedef {object} FormField
 * @property {string} name
 * @property {string | null} original the recorded JSON; null if the call omits the argument
 * @property {"string" | "integer" | "number" | "choice" | "json"} kind
 * @property {string[]} choices JSON texts
 * @property {string} initial the control's first value
 * @property {boolean} locked
 * @property {boolean} required
 * @property {Property} property
 */

/** @typedef {Map<string, string | null>} Edits the controls' values by argument; null omits the argument */

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;

/**
 * @param {any} schema
 * @param {Property | undefined} property
 * @returns {Property}
 */
function resolve(schema, property) {
  const path = property?.$ref?.startsWith("#/") ? property.$ref.split("/").slice(1) : null;
  return { ...path?.reduce((node, name) => node?.[name], schema), ...property };
}

/**
 * Escapes the characters that a text control would hide or normalize.
 * @param {string} json
 */
function escaped(json) {
  /** @param {string} text */
  const escapes = text =>
    text
      .split("")
      .map(unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)
      .join("");
  // A carriage return in valid JSON is white space between tokens.
  return splitInvisible(json.replaceAll("\r", ""), true)
    .map(part => (part.hidden ? escapes(part.text) : part.text))
    .join("");
}

/**
 * @param {string | null} original
 * @param {Property} property
 * @returns {Pick<FormField, "kind" | "choices" | "initial">}
 */
function control(original, property) {
  const string = original === null ? null : stringValue(original);
  const declared = [property.type].flat().filter(type => type && type !== "null");
  const found =
    original === null
      ? null
      : string !== null
        ? "string"
        : NUMBER.test(original)
          ? "number"
          : /^[tf]/.test(original)
            ? "boolean"
            : "other";
  const type = found ?? (declared.length === 1 ? declared[0] : "other");
  // Larger numbers in the schema have been rounded by now.
  const exact = property.enum?.every(value => typeof value === "string" || Number.isSafeInteger(value));
  const choices = exact ? property.enum?.map(value => JSON.stringify(value)) : type === "boolean" && ["true", "false"];
  if (choices) {
    const initial = original === null ? choices[0] : string === null ? original : JSON.stringify(string);
    return { kind: "choice", choices: [...new Set([...choices, initial])], initial };
  }
  // A text control has only LF, so `edited` restores CRLF.
  const lines = string && usesCrlf(string) ? string.replaceAll("\r", "") : (string ?? "");
  if (type === "string" && !splitInvisible(lines, true).some(part => part.hidden)) {
    return { kind: "string", choices: [], initial: lines };
  }
  if (type === "number" || type === "integer") {
    return {
      kind: declared.includes("integer") && !declared.includes("number") ? "integer" : "number",
      choices: [],
      initial: original ?? "",
    };
  }
  return { kind: "json", choices: [], initial: escaped(original ?? "") };
}

/**
 * The arguments that a tool's JSON Schema declares.
 * @param {string | null} text
 * @returns {{ properties: Map<string, Property>, required: string[] }}
 */
function declarations(text) {
  const root = text ? JSON.parse(text) : {};
  const schema = /** @type {any} */ (resolve(root, root));
  const properties = Object.entries(schema.properties ?? {});
  return {
    properties: new Map(properties.map(([name, each]) => [name, resolve(root, each)])),
    required: schema.required ?? [],
  };
}

/**
 * The policy's description of each argument.
 * @param {string | null} schemaText
 */
export function descriptions(schemaText) {
  return new Map([...declarations(schemaText).properties].map(([name, { description }]) => [name, description]));
}

/**
 * The call's arguments in their order, then the declared ones that it omits and that may be added.
 * @param {string} text the recorded arguments
 * @param {string | null} schemaText the tool's JSON Schema
 * @param {string[]} changeable empty if all may be changed
 * @returns {FormField[]}
 */
export function formFields(text, schemaText, changeable) {
  const { properties, required } = declarations(schemaText);
  const given = new Map(members(text)?.map(member => [member.name, member.text]));
  return [...new Set([...given.keys(), ...properties.keys()])]
    .map(name => {
      const [original, property] = [given.get(name) ?? null, properties.get(name) ?? {}];
      const locked = changeable.length > 0 && !changeable.includes(name);
      return {
        name,
        original,
        property,
        locked,
        required: required.includes(name),
        ...control(original, property),
      };
    })
    .filter(field => field.original !== null || !field.locked);
}

/**
 * The control's value, or null if the argument is omitted.
 * @param {FormField} field
 * @param {Edits} edits
 */
export function draft(field, edits) {
  const edit = edits.get(field.name);
  return edit === undefined ? (field.original === null ? null : field.initial) : edit;
}

/**
 * The argument's JSON after the edits.
 * @param {FormField} field
 * @param {Edits} edits
 */
export function edited(field, edits) {
  const value = draft(field, edits);
  if (value === null) return null;
  if (value === field.initial && field.original !== null) return field.original;
  if (field.kind !== "string") return value.trim();
  return JSON.stringify(usesCrlf(stringValue(field.original ?? "") ?? "") ? value.replaceAll("\n", "\r\n") : value);
}

/**
 * What is wrong with a changed value, if anything.
 * @param {FormField} field
 * @param {Edits} edits
 */
export function problem(field, edits) {
  const [text, { minimum, maximum, maxLength }] = [edited(field, edits), field.property];
  if (text === null || text === field.original) return null;
  if (field.kind === "integer" && !/^-?(0|[1-9]\d*)$/.test(text)) return "Enter a whole number, without separators.";
  if (field.kind === "number" && !NUMBER.test(text)) return "Enter a number such as 12.5, without separators.";
  if (!isJson(text)) return "Enter valid JSON.";
  if (NUMBER.test(text) && Number(text) < (minimum ?? -Infinity)) return `Enter at least ${minimum}.`;
  if (NUMBER.test(text) && Number(text) > (maximum ?? Infinity)) return `Enter at most ${maximum}.`;
  if ([...(stringValue(text) ?? "")].length > (maxLength ?? Infinity)) return `Enter at most ${maxLength} characters.`;
  return null;
}

/**
 * All arguments after the edits, as JSON text.
 * @param {FormField[]} fields
 * @param {Edits} edits
 */
export function editedArguments(fields, edits) {
  const present = fields.filter(field => edited(field, edits) !== null);
  return `{${present.map(field => `${JSON.stringify(field.name)}:${edited(field, edits)}`).join(",")}}`;
}
