// Decides a scan without a network. It gives the node's verdicts in the node's words; `door.test.mjs` compares the two.
//
// The *bundle* has the event's entry rules and public key. A *claim* is what the attendee presents: a code, a ticket
// number or a *medium* (a wristband or card). A *proof* is the content of a verified code. In a ticket's ID, `place` is
// its position in the order, `generation` rises with each reissue, and `print` is a fingerprint that tells it from a
// ticket that had the same number before a restore or a reset of the test data.

import { sentence } from "../detail.js";
import { barcodeKey, checkLetters, readCode, readNumber, ticketId } from "./codes.js";
import { withOwnScans } from "./journal.js";
import { byBarcode, byMedium, byNumber, orders } from "./list.js";
import { refusal } from "./rules.js";

/** @typedef {{by: "code" | "number" | "medium", text: string}} Claim */
/** @typedef {{ticket: import("./list.js").Ticket, proof?: import("./codes.js").Proof}} Found */
/** @typedef {string[]} Refusal The reason and the advice. */

export const NOT_FOUND = sentence("gate.missing", "ticket not found");
const RETURNED = ["canceled", sentence("order.gone", "the ticket was cancelled, returned, exchanged or resold")];

/**
 * Explains why a ticket is not listed. If its order is now empty or once included it, it was returned.
 * @param {string} id
 * @returns {Refusal}
 */
function missing(id) {
  const { order, place } = ticketId(id);
  const known = orders[order];
  return known && (!known.tickets.length || place <= known.issued) ? RETURNED : ["invalid", NOT_FOUND];
}

/**
 * @param {Api["Kit"]} bundle
 * @param {Claim} claim
 * @param {number} nowMs
 * @returns {Promise<Found | Refusal>}
 */
async function find(bundle, { by, text }, nowMs) {
  if (by === "medium") {
    const ticket = byMedium(text);
    return ticket
      ? { ticket }
      : ["medium_invalid", sentence("gate.medium", "no ticket is linked to this wristband or card")];
  }
  const proof = by === "code" ? await readCode(bundle, text, nowMs) : undefined;
  if (typeof proof === "object") {
    // A genuine code of an order that is not listed was sold after the last update.
    const ticket = orders[ticketId(proof.id).order]
      ? byNumber(proof.id)
      : { id: proof.id, type: bundle.types[proof.type] ?? "", place: "" };
    return ticket ? { ticket, proof } : missing(proof.id);
  }
  // Not a valid code of ours: try a season code or an imported barcode, then a typed number.
  const key = await barcodeKey(text);
  const imported = byBarcode(key);
  if (imported === "returned") return RETURNED;
  if (imported?.season_code === key) return { ticket: imported };
  if (imported) {
    const { number, print } = ticketId(imported.id);
    // An imported barcode counts as generation 0, so a reissue revokes it. It is exempt from the rotating-code rule.
    return { ticket: imported, proof: { id: `${number}-0-${print}`, type: 0, isRotating: true } };
  }
  // Here `proof` is the reason why the code could not be read.
  if (proof) return ["invalid", proof];
  const typed = readNumber(text);
  if (!typed || ![0, 5].includes(typed.letters.length)) {
    return ["invalid", sentence("gate.number", "not a valid ticket number: enter one like 1042-3-KQFMB")];
  }
  const ticket = byNumber(typed.number);
  if (!typed.letters && ticket) {
    return ["invalid", sentence("gate.letters", "enter the number with its five letters, or find the ticket by name")];
  }
  const known = await checkLetters(bundle.event_id, ticket ?? { id: typed.number });
  const age = typed.letters ? known.findIndex((letters) => typed.letters.startsWith(letters)) : 0;
  if (age > 0) return reissued();
  if (age < 0) {
    return [
      "invalid",
      sentence("gate.typo", "wrong performance, or a typing error: check the ticket's date and number"),
    ];
  }
  return ticket ? { ticket } : missing(typed.number);
}

/** @returns {Refusal} */
const reissued = () => ["revoked", sentence("gate.reissued", "the ticket was reissued: ask for the new barcode")];

/**
 * @param {Api["Kit"]} bundle
 * @param {Found} found
 * @param {Api["Passage"]} scan
 * @returns {Refusal | undefined}
 */
function check(bundle, { ticket, proof }, scan) {
  if (proof) {
    const shown = ticketId(proof.id);
    const known = ticketId(ticket.id);
    if (shown.print !== known.print) {
      return [
        "invalid",
        sentence(
          "gate.reset",
          "the barcode belongs to an order that was lost in a restore, or deleted with the test data",
        ),
      ];
    }
    if (shown.generation < known.generation) {
      return reissued();
    }
    if (ticket.is_rotating_only && !proof.isRotating) {
      return ["invalid", sentence("gate.rotating", "only the rotating code is valid: ask for the mobile ticket")];
    }
  }
  // A retry of a recorded scan passes again.
  if (ticket.scans?.some(({ scan_id }) => scan_id === scan.scan_id)) return undefined;
  if (ticket.is_blocked) {
    return [
      "blocked",
      sentence(
        "gate.blocked",
        "the ticket is only for attending online, it is up for resale, its payment is disputed, or its group is incomplete",
      ),
    ];
  }
  if (scan.exit) return undefined;
  const lacksHolder = bundle.real_names && !ticket.holder;
  return (
    refusal(bundle, ticket, scan) ??
    (lacksHolder
      ? [
          "document_unknown",
          sentence("gate.document.none", "no ID document is on file: send the attendee to the box office"),
        ]
      : undefined)
  );
}

/**
 * @param {Api["Kit"]} bundle
 * @param {Claim} claim
 * @param {Api["Passage"]} scan
 * @returns {Promise<Api["Verdict"]>}
 */
export async function judge(bundle, claim, scan) {
  let found = await find(bundle, claim, scan.at_ms);
  if (bundle.is_cancelled && !(Array.isArray(found) && found[0] === "invalid")) {
    found = ["canceled", sentence("sale.cancelled", "the event is cancelled")];
  }
  if (Array.isArray(found)) {
    return { passes: false, reason: found[0], advice: found[1], ticket: "", ticket_type: "", place: "", holder: "" };
  }
  const ticket = withOwnScans(found.ticket);
  const proof = found.proof;
  const [reason, advice] = check(bundle, { ticket, proof }, scan) ?? ["", ""];
  const id = proof && !reason ? proof.id : ticket.id;
  return {
    passes: !reason,
    reason,
    advice,
    ticket: id,
    ticket_type: ticket.type,
    place: ticket.place,
    holder: ticket.holder ?? "",
  };
}
