// Corrects errors in a block of a QR code. Polynomials are over GF(256), with the constant term first.

const POWERS = new Uint8Array(510);
const LOGARITHMS = new Uint8Array(256);
for (let exponent = 0, value = 1; exponent < 255; exponent++) {
  POWERS[exponent] = POWERS[exponent + 255] = value;
  LOGARITHMS[value] = exponent;
  value = (value << 1) ^ (value & 0x80 ? 0x11d : 0);
}

/**
 * @param {number} a
 * @param {number} b
 */
const times = (a, b) => (a && b ? POWERS[LOGARITHMS[a] + LOGARITHMS[b]] : 0);
/** @param {number} a */
const inverse = (a) => POWERS[255 - LOGARITHMS[a]];
/**
 * @param {number[]} polynomial
 * @param {number} x
 */
const evaluate = (polynomial, x) => polynomial.reduceRight((sum, term) => times(sum, x) ^ term, 0);
/**
 * Returns one term of the product of two polynomials.
 * @param {number[]} a
 * @param {number[]} b
 * @param {number} degree
 */
const productTerm = (a, b, degree) =>
  a.reduce((sum, term, index) => (index > degree ? sum : sum ^ times(term, b[degree - index])), 0);

/**
 * Returns the error locator and the number of errors, by the Berlekamp-Massey algorithm.
 * @param {number[]} syndromes
 */
function locateErrors(syndromes) {
  let locator = [1, ...syndromes.map(() => 0)];
  let correction = locator;
  let count = 0;
  for (let step = 0; step < syndromes.length; step++) {
    const before = locator;
    const discrepancy = productTerm(locator, syndromes, step);
    correction = [0, ...correction];
    locator = before.map((term, index) => term ^ times(discrepancy, correction[index]));
    if (discrepancy && 2 * count <= step) {
      correction = before.map((term) => times(term, inverse(discrepancy)));
      count = step + 1 - count;
    }
  }
  return { locator: locator.slice(0, count + 1), count };
}

/**
 * Returns a block's corrected data, or nothing if it has too many errors.
 * @param {number[]} block Data, followed by check codewords.
 * @param {number} checks How many of those there are.
 */
export function correct(block, checks) {
  const received = [...block].reverse();
  const syndromes = Array.from({ length: checks }, (_, index) => evaluate(received, POWERS[index]));
  const { locator, count } = locateErrors(syndromes);
  // The shortest codes keep two codewords in reserve, or noise could pass for a text.
  if (2 * count > (checks <= 10 ? checks - 2 : checks)) return undefined;
  const positions = [...received.keys()].filter((at) => evaluate(locator, POWERS[255 - at]) === 0);
  if (positions.length !== count) return undefined;
  // Forney's formula gives each error's value.
  const evaluator = positions.map((_, degree) => productTerm(locator, syndromes, degree));
  const oddTerms = locator.map((term, degree) => (degree % 2) * term);
  for (const at of positions) {
    received[at] ^= times(evaluate(evaluator, POWERS[255 - at]), inverse(evaluate(oddTerms, POWERS[255 - at])));
  }
  return received.slice(checks).reverse();
}
