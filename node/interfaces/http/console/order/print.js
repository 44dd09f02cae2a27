// Prints tickets, receipts and other sheets without the page around them, on A4 or on an 80 mm roll.
//
// A *slip* is one ticket or receipt, and the *sheet* is the temporary element that holds the slips of a print job.

import { get } from "../api.js";
import { action } from "../ask.js";
import { h, select } from "../dom.js";
import { icon } from "../icons.js";
import { asSeason, hasSeasonCode, mergeReceipts, seasonOf } from "../season/ticket.js";
import { t } from "../text.js";
import { receiptSlip, ticketSlip } from "./slips.js";

/** @typedef {Pick<Page, "path" | "event" | "zone">} Performance */

const PAPER_KEY = "onsale-paper";
const MM_PER_PX = 25.4 / 96;

const paper = () => (localStorage.getItem(PAPER_KEY) === "roll" ? "roll" : "a4");

let removeSheet = () => {};
// Phones report the end of printing before they have rendered the page, so a sheet stays until the user goes on.
for (const name of ["pointerdown", "keydown", "hashchange"]) addEventListener(name, () => removeSheet(), true);

/**
 * On a roll, each slip is a page, so that the printer can cut between them.
 * @param {HTMLElement[]} slips
 */
async function printSlips(slips) {
  const sheet = h("div", { class: `sheet sheet-${paper()}` }, slips);
  await Promise.all(
    [...sheet.querySelectorAll("img")].map((image) => new Promise((done) => (image.onload = image.onerror = done))),
  );
  removeSheet();
  document.body.append(sheet);
  // CSS has no page of automatic length, so the longest slip is measured. At least 81 mm keeps the page in portrait.
  const length = Math.ceil(Math.max(...slips.map((slip) => slip.offsetHeight)) * MM_PER_PX) + 10;
  const rule = paper() === "roll" ? `size: 80mm ${Math.max(length, 81)}mm; margin: 0` : "size: A4; margin: 12mm";
  const [styles] = document.styleSheets;
  const index = styles.insertRule(`@page { ${rule} }`, styles.cssRules.length);
  sheet.classList.add("measured");
  removeSheet = () => {
    sheet.remove();
    styles.deleteRule(index);
    removeSheet = () => {};
  };
  print();
}

/**
 * Returns the event and the receipt for an order's slips. A season ticket's cover all of its dates.
 * @param {Performance} page
 * @param {string} orderId
 * @param {boolean} mayBeSeason
 * @returns {Promise<[Performance, Api["OrderReceipt"]]>}
 */
async function slipFacts(page, orderId, mayBeSeason) {
  const path = /** @type {const} */ (`${page.path}/orders/${orderId}`);
  const [own, season] = await Promise.all([get(`${path}/receipt`), mayBeSeason && seasonOf(path)]);
  if (!season) return [page, own];
  const others = season.parts.filter(({ event_id }) => event_id !== page.event.event_id);
  const receipts = await Promise.all(
    others.map(({ event_id }) => get(`/v1/events/${event_id}/orders/${orderId}/receipt`)),
  );
  return [{ ...page, event: asSeason(page.event) }, mergeReceipts([own, ...receipts])];
}

/** @param {Child[]} children */
export const printSheet = (...children) => printSlips([h("div", { class: "slip" }, children)]);

/**
 * @param {Performance} page
 * @param {string} orderId
 * @param {string} [only] The number of a single ticket.
 */
export async function printTickets(page, orderId, only) {
  const order = await get(`${page.path}/orders/${orderId}/tickets`);
  const facts = await slipFacts(page, orderId, order.tickets.some(hasSeasonCode));
  // `drawn` is the ticket's QR code as SVG. A ticket without one cannot be printed.
  const tickets = order.tickets.filter(({ drawn, number }) => drawn && (!only || number === only));
  if (!tickets.length) throw new Error(t("order.unprintable"));
  await printSlips(tickets.map((ticket) => ticketSlip(...facts, ticket)));
}

/**
 * @param {Performance} page
 * @param {string} orderId
 */
export const printReceipt = async (page, orderId) =>
  printSlips([receiptSlip(...(await slipFacts(page, orderId, true)))]);

/**
 * @param {Performance} page
 * @param {string} orderId
 */
export function printButtons(page, orderId, { hasTickets = true } = {}) {
  const choice = select(
    { "aria-label": t("print.paper") },
    [
      ["a4", "A4"],
      ["roll", t("print.roll")],
    ],
    paper(),
  );
  choice.addEventListener("change", () => localStorage.setItem(PAPER_KEY, choice.value));
  return [
    hasTickets && action([icon("ticket"), t("print.tickets")], () => printTickets(page, orderId)),
    action([icon("receipt"), t("print.receipt")], () => printReceipt(page, orderId)),
    choice,
  ];
}
