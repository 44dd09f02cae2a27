// Row labels and seat numbers. Left and right are as the audience sees them.

import { folded } from "./drawing.js";

/**
 * `clear` omits I and O, which look like digits.
 * @type {Record<string, string>}
 */
const ALPHABETS = { letters: "ABCDEFGHIJKLMNOPQRSTUVWXYZ", clear: "ABCDEFGHJKLMNPQRSTUVWXYZ" };
const ROMAN = Object.entries({
  M: 1000,
  CM: 900,
  D: 500,
  CD: 400,
  C: 100,
  XC: 90,
  L: 50,
  XL: 40,
  X: 10,
  IX: 9,
  V: 5,
  IV: 4,
  I: 1,
});
const FIRST_ROW_MAX = 999;

export const LETTERINGS = ["letters", "clear", "numbers", "roman"];

/**
 * Labels a row. Z is followed by AA and BB, as in theatres.
 * @param {string} lettering
 * @param {number} position From 1.
 * @returns {string}
 */
export function rowLabel(lettering, position) {
  const alphabet = ALPHABETS[lettering];
  if (alphabet) return alphabet[(position - 1) % alphabet.length].repeat(Math.ceil(position / alphabet.length));
  if (lettering !== "roman") return String(position);
  const digit = ROMAN.find(([, value]) => value <= position);
  return digit ? digit[0] + rowLabel(lettering, position - digit[1]) : "";
}

/**
 * Returns the position of a label, if the lettering has it.
 * @param {string} lettering
 * @param {string} label
 */
export function rowPosition(lettering, label) {
  const wanted = label.normalize("NFKC").trim().toUpperCase();
  for (let position = 1; position <= FIRST_ROW_MAX; position++) {
    if (rowLabel(lettering, position) === wanted) return position;
  }
  return undefined;
}

/**
 * Each scheme, and the one that suits its mirror image on the other side of the hall.
 * @type {Record<string, string>}
 */
export const NUMBERINGS = {
  all: "all-reversed",
  "all-reversed": "all",
  centre: "centre-reversed",
  "centre-reversed": "centre",
  sides: "sides-reversed",
  "sides-reversed": "sides",
  odd: "even-reversed",
  "odd-reversed": "even",
  even: "odd-reversed",
  "even-reversed": "odd",
};

/**
 * Numbers a row from left to right.
 * @param {string} numbering
 * @param {number} count
 * @param {number} first The lowest number that may be used.
 * @param {number} left How many seats are left of the centre.
 * @returns {number[]}
 */
export function seatNumbers(numbering, count, first, left) {
  const [scheme, reversed] = numbering.split("-");
  if (reversed) return seatNumbers(scheme, count, first, count - left).reverse();
  // `centre` and `sides` put odd numbers on the left and even ones on the right, counting outwards and inwards
  // respectively. `all`, `odd` and `even` count from the left.
  const odd = first | 1;
  const even = first + (first & 1);
  return Array.from({ length: count }, (_, index) => {
    if (scheme === "centre") return index < left ? odd + 2 * (left - 1 - index) : even + 2 * (index - left);
    if (scheme === "sides") return index < left ? odd + 2 * index : even + 2 * (count - 1 - index);
    return scheme === "all" ? first + index : (scheme === "odd" ? odd : even) + 2 * index;
  });
}

/**
 * Returns a name that is not taken, by counting up its last number.
 * @param {string} wanted
 * @param {string[]} names
 */
export function unusedName(wanted, names, step = 1) {
  const taken = new Set(names.map(folded));
  const [, stem, digits] = /^(.*?)(\d{1,9})$/.exec(wanted) ?? ["", `${wanted} `, "1"];
  let name = wanted;
  for (let number = Number(digits) + step; taken.has(folded(name)); number += step) name = stem + number;
  return name;
}
