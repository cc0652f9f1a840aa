// Numbers, sizes and durations for people.

const NUMBER = new Intl.NumberFormat("en");

/** @param {number | bigint} value */
export function count(value) {
  return NUMBER.format(value);
}

/**
 * @param {number} value
 * @param {string} noun
 * @param {string} [nouns]
 */
export function plural(value, noun, nouns = `${noun}s`) {
  return `${count(value)} ${value === 1 ? noun : nouns}`;
}

/** @param {number} value */
export function bytes(value) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, value)) / 10));
  const scaled = value / 1024 ** power;
  return `${power && scaled < 10 ? scaled.toFixed(1) : Math.round(scaled)} ${units[power]}`;
}

/**
 * A duration in its one or two largest units: "850 ms", "42 s", "5 min", "2 h 10 min", "3 d".
 * @param {number} ms
 */
export function duration(ms) {
  const seconds = Math.floor(ms / 1000);
  const [minutes, hours] = [Math.floor(seconds / 60), Math.floor(seconds / 3600)];
  if (seconds < 1) return `${Math.max(0, Math.round(ms))} ms`;
  if (minutes < 1) return `${seconds} s`;
  if (hours < 1) return `${minutes} min`;
  if (hours < 48) return minutes % 60 && hours < 10 ? `${hours} h ${minutes % 60} min` : `${hours} h`;
  return `${Math.floor(hours / 24)} d`;
}

/**
 * Turns a message of the API, which is lower-case and has no full stop, into a sentence.
 * @param {string} text
 */
export function sentence(text) {
  // A first word with punctuation in it is a name, whose case matters.
  const capitalised = /^[a-z]+[ ,:;]/.test(`${text} `) ? text.charAt(0).toUpperCase() + text.slice(1) : text;
  return /[.?!)]$/.test(text) ? capitalised : `${capitalised}.`;
}
