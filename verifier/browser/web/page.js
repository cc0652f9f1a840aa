// Turns the form into arguments of assent-verify, and shows its output. Text from the files is never parsed as HTML outside the frame.

const EXIT_USAGE = 2;
const TEXT_BYTES_MAX = 2 ** 20;
const ADVICE = {
  valid: "",
  limited: "Read the details before you rely on the contents.",
  rejected: "Do not rely on the contents.",
  error: "Nothing was verified.",
};

const byId = id => document.getElementById(id);
const [form, path, status] = [document.forms[0], byId("path"), byId("status")];
const workerUrl = URL.createObjectURL(new Blob([byId("worker").textContent], { type: "text/javascript" }));
let module, worker;

/** The files by name, and the arguments that refer to them. */
function command() {
  const files = new Map();
  const add = file => {
    let name = file.name.replace(/^-/, "_");
    while (files.has(name)) name = `another ${name}`;
    files.set(name, file);
    return name;
  };
  const values = field => {
    if (field.files) return [...field.files].map(add);
    if ("lines" in field.dataset) return field.value.split(/\s+/).filter(Boolean);
    // As a file, a key may have any form that the command line accepts, and no message repeats it.
    return field.value.trim() ? [add(new File([field.value], field.name.replace("-", " ")))] : [];
  };
  const options = field => values(field).map(value => `--${field.name}=${value}`);
  const words = [add(path.files[0]), ...[...form.querySelectorAll("[name]")].flatMap(options)];
  return { files, words };
}

/** Stops a verification and removes the result, which must always belong to the form's present content. */
function clear() {
  worker?.terminate();
  worker = undefined;
  status.replaceChildren();
  byId("details").hidden = byId("page").hidden = true;
  document.querySelector("iframe")?.remove();
}

function toneOf(code, verdict) {
  if (code === EXIT_USAGE) return "error";
  if (code === 0 && verdict === "VALID") return "valid";
  return code >= 10 && code < 20 ? "rejected" : "limited";
}

/** A line of output. Its label, which the command line pads to 12 characters, becomes a column. */
function row(line) {
  const [item, label] = [document.createElement("li"), document.createElement("b")];
  label.textContent = /^ {2}[a-z][a-z ]{11} (?=\S)/.exec(line)?.[0] ?? "";
  item.append(label, line.slice(label.textContent.length));
  item.className = label.textContent ? "labelled" : line.startsWith(" ") ? "continued" : "plain";
  return item;
}

function show({ code, text, page }, name) {
  clear();
  const [headline, ...details] = (code === EXIT_USAGE ? `NO VERDICT: ${text}` : text).trimEnd().split("\n");
  const [verdict, ...reason] = headline.split(": ");
  const tone = toneOf(code, verdict);
  const box = byId("verdict").content.firstElementChild.cloneNode(true);
  box.classList.add(tone);
  box.dataset.exitCode = code;
  box.querySelector("h2").textContent = verdict;
  box.querySelector(".file").textContent = name ? `File: ${name}` : "";
  box.querySelector(".reason").textContent = reason.join(": ");
  box.querySelector(".advice").textContent = ADVICE[tone];
  status.append(box);
  byId("details").hidden = details.length === 0;
  byId("details")
    .querySelector("ul")
    .replaceChildren(...details.map(row));
  if (page) showPage(page, verdict === "VALID" ? "Verified page" : "Page, verified only as stated above");
  status.scrollIntoView();
}

function showPage(page, title) {
  const frame = document.createElement("iframe");
  frame.setAttribute("sandbox", "");
  frame.title = byId("page-title").textContent = title;
  // Without the base, the page's links to its own sections would lead to this file.
  frame.srcdoc = `${page}<base href="about:srcdoc">`;
  byId("page").append(frame);
  byId("page").hidden = false;
}

form.addEventListener("submit", async event => {
  event.preventDefault();
  clear();
  status.textContent = "Verifying…";
  const { name } = path.files[0];
  const fail = () =>
    show({ code: EXIT_USAGE, text: "this browser cannot run the verifier; use assent-verify instead" }, name);
  try {
    const own = (worker = new Worker(workerUrl));
    own.onmessage = ({ data }) => own === worker && show(data, name);
    own.onerror = fail;
    module ??= WebAssembly.compile(Uint8Array.from(atob(byId("module").textContent), byte => byte.charCodeAt(0)));
    own.postMessage({ ...command(), module: await module });
  } catch {
    fail();
  }
});
form.addEventListener("input", clear);
form.addEventListener("reset", clear);

/** Puts dropped files into a field; a text field gets the file's content. */
async function fill(field, files) {
  const refuse = text => show({ code: EXIT_USAGE, text });
  clear();
  if (files.length !== 1 && !field.multiple) return refuse("drop one file at a time");
  if (field.files) {
    field.files = files;
  } else {
    const text = files[0].size <= TEXT_BYTES_MAX && (await files[0].text().catch(() => false));
    if (text === false) return refuse("drop a text file of at most 1 MiB on this field");
    field.value = text;
    clear();
  }
  if (field === path) byId("root-key").focus();
}

// A file that is dropped on a field or its label belongs to that field. Anywhere else, it is the one to verify.
for (const type of ["dragenter", "dragover", "drop"]) {
  document.addEventListener(type, event => {
    const { target, dataTransfer } = event;
    if (!dataTransfer.types.includes("Files")) return;
    event.preventDefault();
    document.body.classList.toggle("dragging", type !== "drop");
    const field = target.closest("label")?.control ?? target.closest("input, textarea") ?? path;
    if (type === "drop") fill(field, dataTransfer.files);
  });
}
// Pointer events resume when a drag is cancelled.
document.addEventListener("pointerover", () => document.body.classList.remove("dragging"));
