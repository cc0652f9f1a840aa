// Finds the characters that a reader would not see, or that change how their neighbours are displayed.

// The code points of `is_hidden` in crates/calls. A test compares the two.
const TABLE = `
  0-1F 7F-A0 AD 34F 600-605 61C 6DD 70F 890-891 8E2 115F-1160 1680 17B4-17B5 180B-180F 2000-200F 2028-202F 205F-206F
  2800 3000 3164 E000-F8FF FDD0-FDEF FE00-FE0F FEFF FFA0 FFF0-FFFF 110BD 110CD 13430-1343F 16FE4 1BCA0-1BCA3 1D159
  1D173-1D17A 1FFFE-1FFFF 2FFFE-2FFFF 3FFFE-3FFFF 4FFFE-4FFFF 5FFFE-5FFFF 6FFFE-6FFFF 7FFFE-7FFFF 8FFFE-8FFFF
  9FFFE-9FFFF AFFFE-AFFFF BFFFE-BFFFF CFFFE-CFFFF DFFFE-10FFFF`;
const RANGES = TABLE.replace(/\w+/g, "\\u{$&}").replace(/\s/g, "");

// A browser also cannot draw lone surrogates, or code points that its version of Unicode does not assign.
const HIDDEN = String.raw`[${RANGES}\p{Cs}\p{Cn}]`;
const HIDDEN_IN_BLOCK = String.raw`[${HIDDEN}--[\n\t]]`;

// No script needs more marks on one letter, and a pile of them is drawn as if it were one.
const PILED_MARK = String.raw`\p{M}(?<=\p{M}{5})`;

/** @param {string} characters */
function patterns(characters) {
  const hidden = `(?:${characters}|${PILED_MARK})`;
  // A standard emoji may contain joiners and selectors. Any further ones after it are reported.
  const emoji = String.raw`(?=\p{Emoji})\p{RGI_Emoji}`;
  return { any: new RegExp(hidden, "v"), each: new RegExp(`${emoji}|(${hidden}+)`, "gv") };
}

const INLINE = patterns(HIDDEN);
const BLOCK = patterns(HIDDEN_IN_BLOCK);

/**
 * Splits text into visible runs and runs of invisible characters. Joined, the parts are the text.
 * @param {string} text
 * @param {boolean} [block] whether line feeds and tabs are displayed as such
 * @returns {{ text: string, hidden: boolean }[]}
 */
export function splitInvisible(text, block = false) {
  const { any, each } = block ? BLOCK : INLINE;
  if (!any.test(text)) return [{ text, hidden: false }];
  const parts = [];
  let end = 0;
  for (const match of text.matchAll(each)) {
    if (!match[1]) continue;
    if (match.index > end) parts.push({ text: text.slice(end, match.index), hidden: false });
    parts.push({ text: match[1], hidden: true });
    end = match.index + match[1].length;
  }
  if (end < text.length) parts.push({ text: text.slice(end), hidden: false });
  return parts;
}

/**
 * Whether every line break of a text is CRLF, as in a mail. Mixed line breaks stay suspicious.
 * @param {string} text
 */
export function usesCrlf(text) {
  return text.includes("\r\n") && !/\r(?!\n)|(?<!\r)\n/.test(text);
}

/**
 * The code points of a text: "U+202E U+200B".
 * @param {string} text
 */
export function codePoints(text) {
  return Array.from(text, c => `U+${(c.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0")}`).join(" ");
}

/**
 * Text for places without markup, such as titles, labels and notifications.
 * @param {string} text
 */
export function plainText(text) {
  const spelled = splitInvisible(text)
    .map(part => (part.hidden ? `[${codePoints(part.text)}]` : part.text))
    .join("");
  return /^[ -~]*$/.test(spelled) ? spelled : `\u2068${spelled}\u2069`;
}
