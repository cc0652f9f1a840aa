// The values under which the write of a store's document may have been recorded. Stores often replace the user's id with their own.

const ID_FIELDS = "id id_ _id uuid node_id doc_id docId document_id documentId ref_doc_id rowid pk".split(" ");
const TEXT_FIELDS = ["page_content", "pageContent", "text", "content", "document"];
const HOLDER_FIELDS = "metadata meta payload properties fields entity _source node document doc".split(" ");
const DEPTH_MAX = 4;

/** A document's ids or else its text, and all values to check for it, which start with the former. */
export function candidatesOf(document: unknown): { ids: unknown[]; all: unknown[] } {
  const [ids, texts, others]: [unknown[], unknown[], unknown[]] = [[], [], []];
  const add = (value: any, depth: number): void => {
    if (isId(value)) return void (depth ? isText(value) && others.push(value) : ids.push(value));
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || depth > DEPTH_MAX) return;
    if (Array.isArray(value)) {
      // `[document, score]` or the cells of a row, in any order. Of several numbers, only the first can be the id.
      // A score may be a whole number, and follows its document.
      const isPair = value.length === 2 && typeof value[1] === "number" && Object(value[0]) === value[0];
      const cells = (isPair ? value.slice(0, 1) : value).filter(isId);
      const before = ids.length;
      others.push(...cells.filter(cell => !isText(cell)).slice(0, 1), ...cells.filter(isText));
      // A list is an embedding.
      for (const cell of value) if (!Array.isArray(cell) && !isId(cell)) add(cell, depth + 1);
      if (ids.length === before) ids.push(...cells.slice(0, 1));
      return;
    }
    ids.push(...ID_FIELDS.map(name => value[name]).filter(isSet));
    texts.push(...TEXT_FIELDS.map(name => value[name]).filter(isText));
    others.push(...Object.values(value).filter(isText));
    for (const name of HOLDER_FIELDS) if (!Array.isArray(value[name])) add(value[name], depth + 1);
  };
  add(document, 0);
  if (ids.length === 0) ids.push(...texts.slice(0, 1));
  if (ids.length === 0)
    throw new TypeError("cannot find the id of a document; give the retriever `id: document => ...`");
  return { ids, all: [...ids, ...texts, ...others] };
}

function isText(value: unknown): boolean {
  return (typeof value === "string" && value !== "") || value instanceof URL;
}

function isId(value: unknown): boolean {
  return isText(value) || Number.isInteger(value) || typeof value === "bigint" || value instanceof Uint8Array;
}

function isSet(value: unknown): boolean {
  return isId(value) || Number.isFinite(value) || (typeof value === "object" && value !== null);
}
