// Runs one verification in a new WebAssembly instance, off the page's thread. The module has no imports, so it can only compute.

const INPUT_BYTES_MAX = 2 ** 30;

onmessage = async ({ data: { module, files, words } }) => {
  try {
    if ([...files.values()].reduce((sum, file) => sum + file.size, 0) > INPUT_BYTES_MAX) {
      throw new Error("the files are larger than this page's 1 GiB; use assent-verify instead");
    }
    const { exports } = await WebAssembly.instantiate(module);
    // Addresses above 2 GiB arrive as negative numbers.
    const view = (address, length) => new Uint8Array(exports.memory.buffer, address >>> 0, length >>> 0);
    const push = bytes => view(exports.assent_push(bytes.length), bytes.length).set(bytes);
    const pushText = text => push(new TextEncoder().encode(text));
    const output = index => new TextDecoder().decode(view(exports.assent_address(index), exports.assent_length(index)));

    for (const [name, file] of files) {
      const content = await file.arrayBuffer().catch(error => {
        if (error instanceof RangeError) throw error;
        throw new Error(`cannot read ${name}; if it is a directory, compress it; if it is large, use assent-verify`);
      });
      pushText(name);
      push(new Uint8Array(content));
      if (!exports.assent_add_file()) throw new Error(`cannot use the file name ${name}; rename the file`);
    }
    words.forEach(pushText);
    const code = exports.assent_verify(BigInt(Date.now()) * 1000n);
    postMessage({ code, text: output(0), page: output(1) });
  } catch (error) {
    const crashed = error instanceof WebAssembly.RuntimeError || error instanceof RangeError;
    const text = crashed
      ? "the verifier stopped, possibly for lack of memory; use assent-verify instead"
      : error.message;
    postMessage({ code: 2, text });
  }
};
