// The firewall finds a document's recorded write wherever the store keeps its id, and warns if it finds none.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { TestNode } from "./support/node.js";

const [BAD, BAD_NUMBER, GOOD] = ["page-bad", 7001, { id: "page-good", text: "fine" }];
const warnings = [];
let node, assent, notes;
before(async () => {
  node = await TestNode.start();
  assent = node.client();
  notes = assent.memory("notes");
  for (const key of [BAD, BAD_NUMBER, GOOD.id]) {
    const labels = key === GOOD.id ? [] : ["web:example.com"];
    await assent.run(`ingest-${key}`, () => notes.write(key, {}, { labels, external: true }));
  }
  process.on("warning", warning => warning.code === "ASSENT_UNRECORDED_DOCUMENTS" && warnings.push(warning.message));
});
after(() => node.remove());

test("every candidate id is checked", async () => {
  const documents = [
    { id: "own", metadata: { doc_id: BAD }, pageContent: "evil" },
    { id: "own", metadata: { id: BAD_NUMBER } },
    { id: "own", payload: { source: BAD } },
    { uuid: BAD, content: "evil" },
    { id: "own", text: BAD },
    ["evil", BAD],
    ["evil", BigInt(BAD_NUMBER)],
    [0.9, { id: BAD }],
    [{ node: { id_: "own", ref_doc_id: BAD } }, 1],
  ];
  const reasons = [];
  const search = notes.retriever(() => [...documents, GOOD], { onWithheld: ({ reason }) => reasons.push(reason) });
  assert.deepEqual(await assent.run("candidates", () => search("q")), [GOOD]);
  assert.deepEqual(reasons, Array(documents.length).fill("MEMORY_QUARANTINED"));
});

test("a score and an explicit id are not guessed at", async () => {
  const [scored, linking] = [[[GOOD, BAD_NUMBER]], [{ ...GOOD, see: BAD }]];
  assert.deepEqual(await notes.retriever(() => scored)("q"), scored);
  assert.deepEqual(await notes.retriever(() => linking, { id: each => each.id })("q"), linking);
});

test("only released documents taint the run", async () => {
  const search = notes.retriever(source => [{ id: "own", source }, GOOD], {
    labels: each => (each === GOOD ? [] : ["email:a"]),
  });
  const verdict = source =>
    assent.run(`taint-${source}`, async () => {
      await search(source);
      return (await assent.check("pay_invoice", { invoiceId: "I", amount: 1 })).verdict;
    });
  assert.deepEqual([await verdict(BAD), await verdict("elsewhere")], ["allow", "deny"]);
});

test("unrecorded documents are noticed or withheld", async () => {
  const [unknown, withheld] = [{ id: "never-written", text: "t" }, []];
  const warning = notes.retriever(() => [unknown]);
  const strict = notes.retriever(() => [unknown, GOOD], {
    unrecorded: "withhold",
    onWithheld: each => withheld.push(each),
  });
  const silent = notes.retriever(() => [unknown], { unrecorded: "release" });
  const recorded = notes.retriever(() => [unknown, GOOD]);
  const agent = async () => [
    await warning("q"),
    await warning("q"),
    await strict("q"),
    await silent("q"),
    await recorded("q"),
  ];
  const expected = [[unknown], [unknown], [GOOD], [unknown], [unknown, GOOD]];
  assert.deepEqual(await assent.run("unrecorded", agent), expected);
  assert.deepEqual(withheld, [{ key: "never-written", reason: "MEMORY_UNKNOWN" }]);
  assert.equal(warnings.length, 1);
  assert.match(warnings[0], /no result .* never-written/);
  assert.deepEqual(await assent.replay("unrecorded", agent), expected);
  assert.throws(() => notes.retriever(() => [], { unrecorded: "deny" }), /withhold/);
});
