// Works out which code a barcode reader meant, from the keys that it pressed and the text that they typed.
//
// Most readers press the keys of a US keyboard, whatever the computer's layout is. Others are set to that layout. A
// *reading* is the code under one such assumption, and the shapes of codes decide between the readings.

/** @typedef {{code: string, key: string, shiftKey: boolean, capsLock: boolean, timeStamp: number}} Stroke */
/** @typedef {Record<string, string>} Layout The characters of each key, without and with Shift. */

/** Most of a reader's keys follow each other faster than this, and a person's do not. */
const READER_GAP_MS = 50;
const READER_KEYS_MIN = 4;

const digitRow = (/** @type {string} */ plain, /** @type {string} */ shifted) =>
  Object.fromEntries([...plain].map((character, at) => [`Digit${at}`, character + shifted[at]]));

/** @type {Layout} */
const US = {
  ...digitRow("0123456789", ")!@#$%^&*("),
  ...Object.fromEntries([..."ABCDEFGHIJKLMNOPQRSTUVWXYZ"].map((it) => [`Key${it}`, it.toLowerCase() + it])),
  Minus: "-_",
  Equal: "=+",
  BracketLeft: "[{",
  BracketRight: "]}",
  Backslash: "\\|",
  Semicolon: ";:",
  Quote: "'\"",
  Backquote: "`~",
  Comma: ",<",
  Period: ".>",
  Slash: "/?",
  Space: "  ",
};

/** @type {Layout[]} German and French, in which Caps Lock also changes digits and punctuation. */
const SHIFT_LOCKED = [
  { ...digitRow("0123456789", '=!"§$%&/()'), BracketRight: "+*", Backslash: "#'", Period: ".:", Slash: "-_" },
  { ...digitRow("à&é\"'(-è_ç", "0123456789"), Equal: "=+", Comma: ";.", Period: ":/" },
];

/** Static, rotating and season codes. They prove themselves, so no two readings are different tickets. */
export const TICKET_CODE =
  /^((?=.*[a-z])={0,2}[A-Za-z\d+/]{90,}EA.[A-D]QA|\d+-\d+-\d+-[\da-f]{6}\.\d+\.\d+|[Ss][\dA-Fa-f]{56})$/;
/** No name looks like these: a ticket, a pairing link and a gift card. */
const OWN_SHAPES = [TICKET_CODE, /^https?:\/\/\S+\/gate#pair=[\w.-]+$/, /^[2-9A-HJ-NP-Z]{4}(-[2-9A-HJ-NP-Z]{4}){3}$/i];
export const BARCODE = /^[\w+/=.:-]+$/;
/** Wristbands and other systems' barcodes, the likeliest first. */
const OTHER_SHAPES = [/^[\da-f:-]+$/i, BARCODE];

/** Returns whether a key types something, even if it is a dead key or goes to an input method. */
export const isCharacter = (/** @type {{code: string, key: string}} */ { code, key }) =>
  code in US || key?.length === 1;

const invertCase = (/** @type {string} */ text) =>
  text.replace(/[a-z]/gi, (letter) => (letter < "a" ? letter.toLowerCase() : letter.toUpperCase()));

/**
 * Returns what the keys would have typed without Caps Lock. Inverting the case is not enough on macOS.
 * @param {Stroke[]} strokes
 * @param {Layout} layout The keys that are known. The others are taken from the computer's layout.
 */
const retype = (strokes, layout) =>
  strokes
    .map(
      ({ code, key, shiftKey }) =>
        layout[code]?.[Number(shiftKey)] ?? (shiftKey ? key.toUpperCase() : key.toLowerCase()),
    )
    .join("");

/** @param {Stroke[]} strokes */
export function isFromReader(strokes) {
  const quick = strokes.slice(1).filter(({ timeStamp }, at) => timeStamp - strokes[at].timeStamp < READER_GAP_MS);
  return strokes.length >= READER_KEYS_MIN && quick.length > strokes.length * 0.7;
}

/** Barcodes are looked up in any case. */
const distinct = (/** @type {string[]} */ texts) =>
  texts.filter((text, at) => texts.findIndex((other) => other.toLowerCase() === text.toLowerCase()) === at);

/**
 * Returns the readings, the likeliest first. What a person typed has only one.
 * @param {string} typed
 * @param {Stroke[]} strokes
 */
export function readings(typed, strokes) {
  const isLocked = strokes.some(({ capsLock }) => capsLock) && strokes.every(({ key }) => key.length === 1);
  const retyped = [US, ...(isLocked ? [{}, ...SHIFT_LOCKED] : [])].map((layout) => retype(strokes, layout).trim());
  // A dead key may type nothing, and what is left of a code can still look like one.
  const hasDeadKey = strokes.some(({ key }) => key === "Dead");
  const texts = hasDeadKey ? [...retyped, typed] : [typed, ...retyped];
  // Some readers notice Caps Lock, and invert Shift themselves.
  const all = [...texts, ...texts.map(invertCase)];
  const own = all.filter((text) => OWN_SHAPES.some((shape) => shape.test(text)));
  if (own.length) return distinct(own);

  const hasEarlierText = typed.length > strokes.map(({ key }) => key).join("").length;
  if (!isFromReader(strokes) || hasEarlierText) return [typed];
  // Without a digit, it may be a name.
  const codes = [typed, ...retyped.filter((text) => /\d/.test(text))];
  return distinct([...OTHER_SHAPES.flatMap((shape) => codes.filter((text) => shape.test(text))), typed, retyped[0]]);
}
