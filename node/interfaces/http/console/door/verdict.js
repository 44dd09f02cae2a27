// Shows a verdict in plain words, with its colour and sound.
//
// A *verdict* is the result of a scan, and a *claim* is what was scanned or typed. `device.show` is the chosen event.

import { fill, h } from "../dom.js";
import { detail, inLanguage, seatName, t, word } from "../text.js";
import { answersLine } from "./answers.js";
import { staticCode, ticketId } from "./codes.js";
import { device, title } from "./device.js";
import { NOT_FOUND } from "./judge.js";
import { byNumber, list } from "./list.js";
import { play } from "./sound.js";
import { offlineBundle } from "./sync.js";

/** @typedef {Api["Verdict"] & {exit: boolean, isOffline: boolean}} Verdict */

/** Green ends after this, or it would greet the next visitor whose code was never read. */
const GREEN_MS = 3000;
/** The refusal reasons that are shown before their advice, which would be unclear alone. */
const LABELLED = ["already_redeemed", "blocked"];

export const ready = () => t(device.isExit ? "scanner.ready.out" : "scanner.ready");

/** @param {string} type */
function typeName(type) {
  const names = list.typeNames?.[type] ?? {};
  return inLanguage(names) || Object.values(names)[0] || type;
}

/**
 * @param {string} id
 * @param {string} type
 * @param {string} place
 */
export const describe = (id, type, place) =>
  [id && t("scanner.ticket", { number: ticketId(id).number }), seatName(place), typeName(type)]
    .filter(Boolean)
    .join(" · ");

/**
 * Returns the name that the ticket list has now.
 * @param {string} id
 */
export function listedName(id) {
  const ticket = offlineBundle() && byNumber(id);
  return ticket?.holder || ticket?.buyer || "";
}

/**
 * Returns the colour, the headline and the advice.
 * @param {import("./judge.js").Claim} claim
 * @param {Verdict} verdict
 */
function wording({ text }, { passes, reason, advice, exit, isOffline, ticket }) {
  if (reason === "document_needed") return ["unknown", t("scanner.identify"), detail(advice)];
  // An exit accepts used tickets too, so it must not look or sound like an entry.
  if (passes && exit) return ["out", t("scanner.goodbye"), ""];
  // The event requires ID documents, which only the server can check, so staff compare the name themselves.
  if (passes && isOffline && offlineBundle()?.real_names) {
    return ["unknown", t("scanner.identify"), t("scanner.compare")];
  }
  // A code does not say its section, so only staff can see whether a ticket that is not listed yet is valid here.
  if (passes && isOffline && !byNumber(ticket) && offlineBundle()?.ways.some(({ sections }) => sections.length)) {
    return ["unknown", t("scanner.unlisted.title"), t("scanner.unlisted")];
  }
  if (passes) return ["yes", t("scanner.enter"), ""];
  if (isOffline && advice === NOT_FOUND) return ["no", t("scanner.stop"), t("scanner.nothing.offline")];
  const eventId = staticCode(text)?.eventId;
  const other = eventId !== device.show?.event_id && device.access?.events.find(({ event_id }) => event_id === eventId);
  if (other && reason === "invalid") return ["no", t("scanner.stop"), t("scanner.other", { show: title(other) })];
  return [
    "no",
    t("scanner.stop"),
    LABELLED.includes(reason)
      ? t("scanner.because", { what: word("gate", reason), why: detail(advice) })
      : detail(advice),
  ];
}

/** @param {AbortSignal} signal */
export function verdictPanel(signal) {
  const headline = h("p", { class: "word" });
  const advice = h("p", { class: "advice" });
  const name = h("p");
  const ticket = h("p");
  const answers = h("p");
  const footer = h("small");
  const element = h(
    "div",
    { id: "verdict", role: "status", "data-count": 0 },
    headline,
    advice,
    name,
    answers,
    ticket,
    footer,
  );
  let fadeTimer = 0;
  let shownId = "";

  function showAnswers() {
    const text = answersLine(offlineBundle() ? byNumber(shownId)?.answers : []);
    if (answers.textContent !== text) fill(answers, text);
    answers.hidden = !text;
  }

  /**
   * @param {string} tone
   * @param {string} words
   * @param {Verdict} [verdict]
   */
  function display(tone, words, why = "", verdict = undefined) {
    clearTimeout(fadeTimer);
    shownId = verdict?.ticket ?? "";
    element.className = tone;
    fill(headline, words);
    fill(advice, why);
    fill(name, verdict?.holder || listedName(shownId));
    showAnswers();
    fill(ticket, verdict && describe(shownId, verdict.ticket_type, verdict.place));
    fill(
      footer,
      device.show && t(verdict?.isOffline ? "scanner.for.offline" : "scanner.for", { show: title(device.show) }),
    );
    if (!tone) return;
    element.dataset.count = String(Number(element.dataset.count) + 1);
    element.scrollIntoView({ block: "nearest" });
    play(tone);
    if (tone === "yes" || tone === "out") fadeTimer = setTimeout(fade, GREEN_MS);
  }

  function fade() {
    element.className = "";
    fill(headline, ready());
    fill(advice, t("scanner.last"));
    fill(footer);
  }

  /**
   * @param {import("./judge.js").Claim} claim
   * @param {Verdict} verdict
   */
  function show(claim, verdict) {
    const [tone, words, why] = wording(claim, verdict);
    display(tone, words, why, verdict);
  }

  // An update of the ticket list may erase personal data, which must then leave the screen too.
  addEventListener("updated", () => name.textContent === listedName(shownId) || fill(name, listedName(shownId)), {
    signal,
  });
  addEventListener("updated", showAnswers, { signal });
  display("", ready());
  return { element, say: display, show };
}
