// The scanning screen: the verdict, the camera, and one field for codes, numbers and names.
//
// A *claim* is what an attendee presents: a code, a ticket number or a *medium* (a wristband or card). The *verdict*
// says whether to admit them. A *document* is an ID document, and the *node* is the server.

import { bar, button, fill, h, mutedText, refill, select } from "../dom.js";
import { t } from "../text.js";
import { claimedId } from "./codes.js";
import { device, message, remember, title } from "./device.js";
import { withOwnScans } from "./journal.js";
import { isCharacter } from "./keyboard.js";
import { byMedium } from "./list.js";
import { panels, passage } from "./panels.js";
import { knownReading, readingsOf } from "./reader.js";
import { checkIn, claimOf, recognise, search, undo } from "./scan.js";
import { announce, link, offlineBundle } from "./sync.js";
import { describe, ready, verdictPanel } from "./verdict.js";
import { viewfinder } from "./viewfinder.js";

/** @typedef {import("./judge.js").Claim} Claim */

/** A barcode reader types faster than this, so it starts no search. */
const TYPING_MS = 250;
/** A search of the phone's own list is cheap, so it only waits out the keys of a barcode reader. */
const LOCAL_TYPING_MS = 60;
/** By then, the phone's own list has the tickets that the node found. */
const NODE_RESULTS_MS = 40_000;
const NAME_MAX = 100;

/**
 * @param {string} id
 * @param {string} label
 */
const textField = (id, label) =>
  h("input", {
    id,
    "aria-label": label,
    placeholder: label,
    required: true,
    maxlength: 1024,
    autocomplete: "off",
    autocapitalize: "off",
    autocorrect: "off",
    spellcheck: "false",
    enterkeyhint: "go",
    "data-scan": true,
  });

/**
 * @param {HTMLInputElement} field
 * @param {string} label
 * @param {(readings: string[]) => unknown} onText
 */
function fieldForm(field, label, onText) {
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    const text = field.value.trim();
    field.value = "";
    if (text) onText(readingsOf(text));
  };
  return h("form", { class: "bar", onsubmit }, field, h("button", { class: "primary" }, label));
}

/**
 * The tickets that match a name. Staff choose one, because a part of a name proves too little.
 * @param {(ticket: import("./scan.js").Match) => unknown} onChoose
 * @param {() => unknown} onClose
 */
function matchList(onChoose, onClose) {
  const element = h("div", { id: "matches", class: "stack" });
  let current = { query: "", asksNode: false, typedMs: 0 };

  /** @param {import("./scan.js").Match} ticket */
  function row(ticket) {
    const { id, type, place, holder, buyer } = ticket;
    const last = ticket.scans?.at(-1);
    // Ignores the second click of a double click, which would scan the ticket again.
    const onclick = (/** @type {MouseEvent} */ event) => event.detail < 2 && onChoose(ticket);
    return h(
      "li",
      {},
      h(
        "div",
        { id: `match-${id}` },
        h("p", {}, holder || buyer),
        holder && buyer && buyer !== holder && mutedText(t("scanner.buyer", { name: buyer })),
        mutedText(describe(id, type, place)),
        last && h("p", { class: "warning" }, passage(last)),
      ),
      h(
        "button",
        { "aria-describedby": `match-${id}`, onclick },
        t(device.isExit ? "scanner.check.out" : "scanner.check.in"),
      ),
    );
  }

  /**
   * Returns whether anything matches.
   * @param {string} query
   */
  async function find(query, asksNode = false, typedMs = Date.now()) {
    // A newer search replaces `current`, and this one's results are then not shown.
    const own = (current = { query, asksNode, typedMs });
    const found = query ? await search(query, asksNode) : { tickets: [], has_more: false };
    const tickets = found.tickets.map(withOwnScans);
    const hint = found.has_more ? t("scanner.more") : !tickets.length && t("scanner.unmatched");
    if (own === current) {
      refill(
        element,
        [query, tickets, device.isExit],
        () => query && [h("ul", {}, tickets.map(row)), hint && mutedText(hint), button(t("close"), onClose)],
      );
    }
    return tickets.length > 0;
  }

  function refresh() {
    const { query, asksNode, typedMs } = current;
    return find(query, asksNode && Date.now() < typedMs + NODE_RESULTS_MS, typedMs).catch(() => find(""));
  }
  return { element, find, refresh };
}

/**
 * @param {() => void} onChange Opens the choice of the event and the gate.
 * @param {AbortSignal} signal
 */
export function scanner(onChange, signal) {
  const verdict = verdictPanel(signal);
  const field = textField("text", t("scanner.text"));
  const documentField = textField("document", t("scanner.document"));
  /** @type {Claim} The scan whose holder is asked for a document. */
  let identified;
  let queue = Promise.resolve();
  let typing = 0;

  /**
   * Runs one task at a time, so that each scan knows the one before it.
   * @param {() => Promise<unknown>} task
   */
  const enqueue = (task) =>
    (queue = queue.then(async () => {
      if (signal.aborted) return;
      verdict.say("", t("scanner.checking"));
      identify.hidden = true;
      await task().catch((error) =>
        verdict.say("unknown", t("scanner.unknown"), t("scanner.again", { why: message(error) })),
      );
      announce();
      matches.refresh();
    }));

  /**
   * @param {Claim} claim
   * @param {import("./verdict.js").Verdict} result
   */
  function present(claim, result) {
    verdict.show(claim, result);
    identified = claim;
    documentField.value = "";
    identify.hidden = !["document_needed", "document_differs"].includes(result.reason);
    if (!identify.hidden) documentField.focus();
  }

  /**
   * @param {Claim} claim
   * @param {string} [document]
   */
  const decide = async (claim, document) => present(claim, await checkIn(claim, document));

  /** @param {string} text */
  const isListed = async (text) => (offlineBundle() ? recognise(text) : (await search(text, true)).tickets.length);

  /** @param {string[]} readings What was typed, or the codes that a barcode reader may have meant. */
  async function onTyped(readings) {
    clearTimeout(typing);
    matches.find("");
    const text = await knownReading(readings, isListed);
    const known = await recognise(text);
    if (known) {
      let [claim, result] = [known, await checkIn(known)];
      // Only the signature shows which reading of a static code is right.
      for (const other of readings.slice(1).filter(claimedId)) {
        if (result.reason !== "invalid") break;
        claim = { by: "code", text: other };
        result = await checkIn(claim);
      }
      return present(claim, result);
    }
    if (text.length <= NAME_MAX && (await matches.find(text, true))) return verdict.say("", t("scanner.choose"));
    // The node may know a barcode or a wristband that the phone does not.
    for (const by of /** @type {const} */ (["code", "medium"])) {
      for (const text of readings) {
        const result = await checkIn({ by, text });
        if (result.reason.endsWith("invalid")) continue;
        matches.find("");
        return present({ by, text }, result);
      }
    }
    verdict.say("no", t("scanner.stop"), t(link.isOnline ? "scanner.nothing" : "scanner.nothing.offline"));
  }

  /**
   * A QR code may hold any text, so it is never taken for a number or a name.
   * @param {string} text
   */
  async function onCode(text) {
    // The phone's own pairing code is often still in view, and so is the ticket whose holder is being identified.
    const [, pairing] = text.split("/gate#pair=");
    if (pairing) {
      return pairing === device.code
        ? undefined
        : verdict.say("unknown", t("scanner.unknown"), t("scanner.pair.again"));
    }
    if (!identify.hidden && (claimedId(text) ?? text) === (claimedId(identified.text) ?? identified.text)) return;
    if (!field.value) matches.find("");
    await enqueue(() => decide({ by: offlineBundle() && byMedium(text) ? "medium" : "code", text: text.trim() }));
  }

  /**
   * The list stays for the rest of the party, until the next scan.
   * @param {import("./scan.js").Match} ticket
   */
  function onChoose(ticket) {
    field.value = "";
    return enqueue(async () => decide(await claimOf(ticket)));
  }

  function closeMatches() {
    field.value = "";
    matches.find("");
  }

  const matches = matchList(onChoose, closeMatches);
  // A barcode reader may type the next ticket into this field.
  const identify = fieldForm(documentField, t("scanner.verify"), (readings) =>
    enqueue(() => (claimedId(readings[0]) ? onTyped(readings) : decide(identified, readings[0]))),
  );
  identify.hidden = true;
  const { top, sound, sections } = panels(
    (entry) =>
      enqueue(async () => {
        await undo(entry);
        verdict.say("", t("scanner.undone"), describe(entry.ticket, "", ""));
      }),
    signal,
  );
  const direction = select(
    { id: "way", "aria-label": t("scanner.way") },
    [
      ["in", t("scanner.in")],
      ["out", t("scanner.out")],
    ],
    device.isExit ? "out" : "in",
  );
  const heading = h("h1", {}, device.show && title(device.show));

  direction.addEventListener("change", () => {
    remember({ isExit: direction.value === "out" }).then(matches.refresh);
    verdict.say("", ready());
  });
  field.addEventListener("input", () => {
    clearTimeout(typing);
    typing = setTimeout(
      // Text that starts with a digit is taken for a ticket number, so no name is searched for.
      () => matches.find(/^[\s#]*\d/.test(field.value) ? "" : field.value.trim().slice(0, NAME_MAX)).catch(() => {}),
      offlineBundle() ? LOCAL_TYPING_MS : TYPING_MS,
    );
  });
  // A barcode reader types wherever the focus is. Focusing the field in advance would cover the camera with a keyboard.
  addEventListener(
    "keydown",
    (event) => {
      if (
        isCharacter(event) &&
        event.key !== " " &&
        !event.ctrlKey &&
        !event.metaKey &&
        (event.target !== documentField || identify.hidden) &&
        event.target !== field
      ) {
        field.value = "";
        field.focus();
      }
    },
    { signal, capture: true },
  );
  addEventListener(
    "updated",
    () => {
      fill(heading, device.show && title(device.show));
      matches.refresh();
    },
    { signal },
  );

  return [
    bar(h("div", {}, heading, mutedText(device.gate)), button(t("scanner.change"), onChange)),
    top,
    verdict.element,
    identify,
    fieldForm(field, t("scanner.check"), (readings) => enqueue(() => onTyped(readings))),
    matches.element,
    viewfinder(onCode, signal),
    bar(direction, sound),
    sections,
  ];
}
