// The parts of the scanning screen that follow the phone's state: connection, recent scans, people inside and
// conflicts.
//
// `link` is the connection to the server, and `device.show` the chosen event. `offlineBundle()` returns its entry rules
// (`ways`) once all tickets are downloaded. A *conflict* is an offline scan that the server would have refused.

import { button, fill, h, mutedText, refill } from "../dom.js";
import { number, t, time, word } from "../text.js";
import { ticketId } from "./codes.js";
import { device, gatePath, message, now, post } from "./device.js";
import { gateName, isAtDoor } from "./fold.js";
import { RECENT_MAX, entries, waiting } from "./journal.js";
import { byNumber, list, orders } from "./list.js";
import { enableSound, hasSound } from "./sound.js";
import { storage } from "./storage.js";
import { link, offlineBundle, sync } from "./sync.js";
import { describe, listedName } from "./verdict.js";

/** @typedef {import("./journal.js").Entry} Entry */

const CONFLICTS_MAX = 50;
const WARN_BEFORE_END_MS = 30 * 60_000;

/** @param {string | number} at */
const timeText = (at) =>
  time(at, device.show?.time_zone ?? "", Math.abs(now() - new Date(at).getTime()) < 12 * 3600_000 ? "clock" : "day");

/** @param {Api["Passage"]} scan */
export const passage = ({ exit, gate, at_ms }) =>
  t(exit ? "scanner.left" : "scanner.entered", { gate, time: timeText(at_ms) });

/** @param {string} id */
const ticketLine = (id) =>
  [listedName(id), describe(id, "", (offlineBundle() && byNumber(id)?.place) ?? "")].filter(Boolean).join(" · ");

function connectionText() {
  if (!link.isOnline) {
    return offlineBundle() ? t("scanner.offline", { time: timeText(list.completeMs) }) : t("scanner.connecting");
  }
  if (offlineBundle()) return t(storage.hasPage && !storage.hasFailed ? "scanner.online" : "scanner.online.unsaved");
  return list.bundle
    ? t("scanner.downloading", { percent: Math.min(99, Math.floor((100 * orders.length) / (list.bundle.orders + 1))) })
    : t("scanner.online.only");
}

function warnings() {
  const untilMs = device.access?.until_ms || Infinity;
  const rules = offlineBundle()?.ways ?? [];
  // A rule without doors applies everywhere, so a gate can be wrong only if every rule names its doors.
  const doors = rules.every((rule) => rule.doors.length) ? [...new Set(rules.flatMap((rule) => rule.doors))] : [];
  const gate = gateName(device.gate, doors);
  return [
    link.problem,
    doors.length &&
      !device.isExit &&
      !doors.some((door) => isAtDoor(gate, door)) &&
      t("scanner.gate.closed", { doors: doors.join(", ") }),
    !isSecureContext && t("scanner.https"),
    storage.hasFailed && t("scanner.storage"),
    offlineBundle() && !storage.hasPage && t("scanner.uncached"),
    untilMs - now() < WARN_BEFORE_END_MS && t("scanner.ending", { time: timeText(untilMs) }),
  ].filter(Boolean);
}

/** @param {Api["Conflict"]} conflict */
const conflictRow = ({ ticket, reason, gate, at, earlier_gate, earlier_at }) =>
  h(
    "li",
    {},
    h(
      "div",
      {},
      h("p", {}, t("scanner.because", { what: word("gate", reason), why: ticketLine(ticket) })),
      earlier_at && mutedText(t("scanner.entered", { gate: earlier_gate ?? "", time: timeText(earlier_at) })),
      mutedText(t("scanner.entered", { gate, time: timeText(at) })),
    ),
  );

/** Checking everybody out affects all doors, so a paired phone may not. */
function checkOutControl() {
  if (device.access?.is_paired) return mutedText(t("scanner.all.manager"));
  const problem = h("p", { class: "problem", role: "alert" });
  async function checkOut() {
    if (!confirm(t("checkin.all.hint"))) return;
    await sync();
    await post(gatePath("/check-out"), undefined, 60_000).catch((error) => fill(problem, message(error)));
    link.reportDueMs = 0;
    await sync();
  }
  return [button(t("checkin.all"), checkOut), problem];
}

/**
 * Returns a section that is drawn only while it is open.
 * @param {string} id
 */
function section(id) {
  const summary = h("summary");
  const body = h("div");
  const element = h("details", { id }, summary, body);
  /**
   * @param {string} heading
   * @param {() => Child} content
   */
  function draw(heading, content) {
    summary.textContent = heading;
    const drawn = h("div", {}, element.open && content());
    refill(body, drawn.textContent, () => drawn);
  }
  return { element, draw };
}

/**
 * @param {(entry: Entry) => unknown} onUndo
 * @param {AbortSignal} signal
 */
export function panels(onUndo, signal) {
  const status = h("p", { id: "status" });
  const notes = h("div", { class: "stack", role: "status" });
  const sound = button(t("scanner.sound"), enableSound);
  const [recent, inside, conflicts] = ["recent", "inside", "conflicts"].map(section);

  /** @param {Entry} entry */
  function recentRow(entry) {
    // If the downloaded ticket list should have this scan but does not, another scanner has undone it.
    const listed = entry.state === "listed" && byNumber(entry.ticket);
    const isUndone = entry.isUndone || (listed && !listed.scans?.some(({ scan_id }) => scan_id === entry.scan.scan_id));
    const label = t("scanner.undo.ticket", { number: ticketId(entry.ticket).number });
    return h(
      "li",
      {},
      h("div", {}, h("p", {}, ticketLine(entry.ticket)), mutedText(passage(entry.scan))),
      isUndone
        ? mutedText(t("scanner.undone"))
        : h("button", { "aria-label": label, onclick: () => onUndo(entry) }, t("scanner.undo")),
    );
  }

  function draw() {
    const count = waiting().length;
    const { report } = link;
    const found = report?.conflicts ?? [];
    status.className = link.isOnline ? "quiet online" : "quiet";
    fill(
      status,
      connectionText(),
      count > 0 && ` · ${t("scanner.waiting", { count })}`,
      found.length > 0 && h("span", { class: "warning" }, ` · ${t("scanner.conflicts", { count: found.length })}`),
    );
    refill(notes, warnings(), () => warnings().map((text) => h("p", { class: "warning" }, text)));
    sound.hidden = hasSound();

    recent.draw(t("scanner.recent"), () => {
      const recentScans = entries()
        .filter(({ eventId }) => eventId === device.show?.event_id)
        .slice(-RECENT_MAX)
        .reverse();
      return recentScans.length ? h("ul", {}, recentScans.map(recentRow)) : mutedText(t("scanner.recent.none"));
    });
    inside.element.hidden = !report;
    inside.draw(
      t(link.isOnline ? "scanner.inside" : "scanner.inside.old", {
        count: report ? report.inside + (report.cards_inside ?? 0) : 0,
      }),
      () => [
        h(
          "ul",
          {},
          report?.areas.map((area) =>
            h("li", {}, h("span", {}, area.name || t("scanner.area.other")), number(area.inside)),
          ),
        ),
        Boolean(report?.inside) && checkOutControl(),
      ],
    );
    conflicts.element.hidden = !found.length;
    conflicts.draw(t("scanner.conflicts", { count: found.length }), () => [
      mutedText(t("scanner.conflicts.hint")),
      h(
        "ul",
        {},
        found
          .sort((one, other) => Date.parse(other.at) - Date.parse(one.at))
          .slice(0, CONFLICTS_MAX)
          .map(conflictRow),
      ),
    ]);
  }

  const sections = [recent, inside, conflicts].map(({ element }) => element);
  conflicts.element.open = true;
  for (const element of sections) element.addEventListener("toggle", draw);
  inside.element.addEventListener("toggle", () => {
    if (!inside.element.open) return;
    link.reportDueMs = 0;
    sync();
  });
  addEventListener("changed", draw, { signal });
  draw();
  return { top: [status, notes], sound, sections };
}
