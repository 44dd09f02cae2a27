// Compares names as people type them, like `onsale_units::text` on the node.

const SEPARATORS = /[-_'`".,:;/()[\]“”„«»·•‧・、。「」《》\u060c\u02b9-\u02bf‘-‛′\u05f3\u2010-\u2015\u2212\u05be]/g;
const IGNORED =
  /[\u0300-\u036f\u0591-\u05bd\u05bf-\u05c7\u064b-\u065f]|\u0670|\u0640|\p{Default_Ignorable_Code_Point}/gu;

/** @type {Record<string, string>} The letters that Unicode does not decompose. */
const LETTERS = {
  ß: "ss",
  æ: "ae",
  œ: "oe",
  þ: "th",
  ø: "o",
  ɔ: "o",
  ł: "l",
  đ: "d",
  ð: "d",
  ɖ: "d",
  ɗ: "d",
  ħ: "h",
  ı: "i",
  ŧ: "t",
  ŋ: "n",
  ɲ: "n",
  ə: "a",
  ǝ: "a",
  ɓ: "b",
  ɛ: "e",
  ƙ: "k",
  ƴ: "y",
  ς: "σ",
  "\u06cc": "\u064a",
  "\u06a9": "\u0643",
};

/**
 * Maps hiragana to katakana, which is 0x60 code points higher, and other letters by `LETTERS`.
 * @param {string} letter
 */
const baseLetter = (letter) =>
  letter >= "ぁ" && letter <= "ゖ" ? String.fromCharCode(letter.charCodeAt(0) + 0x60) : (LETTERS[letter] ?? letter);

/**
 * Returns a text without case, accents and punctuation, and also as passports spell it: `muller` and `mueller`.
 * @param {string} text
 */
export function spellings(text) {
  // Printable ASCII needs no normalisation.
  if (!/[^ -~]/.test(text)) return [text.toLowerCase().replace(SEPARATORS, "")];
  const plain = text.replaceAll("´", "").normalize("NFKD").toLowerCase().replace(SEPARATORS, "");
  const passport = plain
    .replace(/([aou])\u0308/g, "$1e")
    .replaceAll("a\u030a", "aa")
    .replaceAll("ø", "oe")
    .replace(/[əǝ]/g, "e");
  return [...new Set([plain, passport])].map((one) =>
    one
      .replace(IGNORED, "")
      .replace(/[ß-ゖ]/g, baseLetter)
      .normalize("NFC"),
  );
}

/**
 * Returns the ID of a wristband or card as it is compared.
 * @param {string} id
 */
export const mediumKey = (id) =>
  id
    .normalize("NFKC")
    .toLowerCase()
    // Removes spaces and ASCII punctuation.
    .replace(/[ -/:-@[-`{-~]/g, "");

/**
 * Ignores spacing, except between numbers.
 * @param {string} one
 * @param {string} other
 */
export function isSameName(one, other) {
  const [ones, others] = [one, other].map((name) =>
    spellings(name.replace(/(\d)\W+(?=\d)/g, "$1+")).map((key) => key.replace(/\s/g, "")),
  );
  return ones.some((key) => others.includes(key));
}

/**
 * Returns the name under which a gate is judged: `North 1` at the door `north` is `north-1`.
 * @param {string} gate
 * @param {string[]} doors
 */
export function gateName(gate, doors) {
  if (doors.some((door) => isAtDoor(gate, door))) return gate;
  const text = gate.normalize("NFKC");
  // Find the longest prefix that names a door. It must end at a word boundary or where a number begins.
  for (let at = text.length; at > 0; at--) {
    const front = text.slice(0, at);
    const rest = text.slice(at);
    const endsWord = !/^[\p{L}\p{N}]/u.test(rest) || (/^\p{N}/u.test(rest) && !/\p{N}$/u.test(front));
    const door = endsWord && doors.find((door) => isSameName(door, front));
    if (door) return [door, ...(rest.match(/[\p{L}\p{N}]+/gu) ?? []).map((word) => spellings(word)[0])].join("-");
  }
  return gate;
}

/**
 * @param {string} gate
 * @param {string} door
 */
export const isAtDoor = (gate, door) => `${gate}-`.toLowerCase().startsWith(`${door}-`.toLowerCase());
