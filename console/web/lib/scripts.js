// Finds words that mix alphabets whose letters look alike, such as "paypal" with a Cyrillic letter.

// Other scripts, such as Han, are mixed with Latin in ordinary text and cannot be mistaken for it.
const SCRIPTS = ["Latin", "Cyrillic", "Greek", "Armenian", "Cherokee"].map(name => new RegExp(`\\p{sc=${name}}`, "u"));

// A JSON escape is no part of the word after it.
const WORD = /\\u[\da-fA-F]{4}|\\[nrtbf]|[\p{L}\p{M}]+/gu;

/** @param {string} text */
const mixes = text => SCRIPTS.filter(script => script.test(text)).length > 1;

/**
 * Splits text at the words that mix scripts. Joined, the parts are the text.
 * @param {string} text
 * @returns {{ text: string, mixed: boolean }[]}
 */
export function splitMixed(text) {
  const parts = [];
  let end = 0;
  for (const { 0: word, index } of mixes(text) ? text.matchAll(WORD) : []) {
    if (!mixes(word)) continue;
    parts.push({ text: text.slice(end, index), mixed: false }, { text: word, mixed: true });
    end = index + word.length;
  }
  return [...parts, { text: text.slice(end), mixed: false }];
}

/**
 * The distinct letters of a mixed word that are not of its most frequent script.
 * @param {string} word
 */
export function strayLetters(word) {
  const groups = SCRIPTS.map(script => [...word].filter(letter => script.test(letter)));
  const [, ...others] = groups.sort((a, b) => b.length - a.length);
  return [...new Set(others.flat())].join("");
}
