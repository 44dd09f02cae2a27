// House seats: blocking and releasing them in one performance or a whole series, and their list by reason.
//
// *House seats* are withheld from public sale, but the box office can sell them. `Api["Kept"]` is a group of seats that
// are blocked for one reason, which the API calls `purpose`. On the map, a seat is its index in the hall.

import { Problem, send } from "./api.js";
import { action, formDialog, notify, problemBox, showMessage } from "./ask.js";
import { iconButton, panel } from "./components.js";
import { bar, button, check, fill, h, input, mutedText, refill } from "./dom.js";
import { BLOCKED, FREE } from "./hall.js";
import { icon } from "./icons.js";
import { t, time } from "./text.js";

/** @typedef {import("./seat-map.js").SeatMap} SeatMap */

const NAMES_SHOWN = 3;

/**
 * Asks, then changes this performance or its whole series.
 * @param {Page} page
 * @param {SeatMap} map
 * @param {string} title
 * @param {Child} fields
 * @param {"block" | "unblock"} verb
 * @param {(given: Record<string, string>) => Api["SeatListInput"]} body
 * @param {() => void} [done]
 */
function askFor({ event, path, zone }, map, title, fields, verb, body, done, isForAll = verb === "block") {
  formDialog(
    title,
    [fields, Boolean(event.series_id) && check(t("house.series"), "series", isForAll)],
    async (formData, key) => {
      const seats = body(formData);
      const edit = verb === "block" ? { block: seats } : { unblock: seats };
      /** @type {Child[]} */
      const failures = [];
      if (formData.series) {
        const { performances } = await send("POST", `${path}/series/edits`, { edits: [{ edit }] }, key);
        for (const { starts_at, error } of performances) {
          if (error) {
            failures.push(
              h("h3", {}, starts_at ? time(starts_at, zone) : event.name),
              problemBox(new Problem(error), null),
            );
          }
        }
      } else {
        await send("POST", `${path}/${verb}`, seats, key);
      }
      done?.();
      map.reasons.refresh();
      if (failures.length) showMessage(t("house.partly"), mutedText(t("house.partly.hint")), failures);
      else notify(t("done"));
    },
  );
}

/** @param {SeatMap} map */
const reasonField = ({ reasons }) => [
  input(
    t("block.purpose"),
    "purpose",
    { required: true, maxlength: 80, list: "house-reasons" },
    t("block.purpose.hint"),
  ),
  h(
    "datalist",
    { id: "house-reasons" },
    reasons.all.filter((kept) => kept.house_seats).map(({ purpose }) => h("option", { value: purpose })),
  ),
  mutedText(t("house.hint")),
];

/**
 * Selects seats on the map, and offers to block or release them.
 * @param {Page} page
 * @param {SeatMap} map
 */
export function blocking(page, map) {
  const {
    hall,
    painter,
    painter: { chosen },
  } = map;
  const element = h("div", { class: "bar house-actions" });
  let last = -1;
  let isRange = false;
  for (const name of /** @type {const} */ (["pointerdown", "keydown"])) {
    painter.canvas.addEventListener(name, (event) => (isRange = event.shiftKey), true);
  }

  function clear() {
    chosen.clear();
    show();
  }

  function show() {
    const [free, blocked] = [FREE, BLOCKED].map((state) =>
      [...chosen].filter((seat) => hall.state[seat] === state).map((seat) => hall.locate(seat)),
    );
    // Seats that are blocked already get the new reason.
    const seats = free.length ? free : blocked;
    const title = free.length ? t("block", { count: free.length }) : t("house.rename");
    const block = () =>
      askFor(
        page,
        map,
        title,
        reasonField(map),
        "block",
        ({ purpose }) => ({ seats, purpose: purpose.trim() }),
        clear,
        free.length > 0,
      );
    fill(
      element,
      seats.length > 0 && button(title, block, free.length ? "primary" : ""),
      blocked.length > 0 &&
        action(t("unblock", { count: blocked.length }), (key) =>
          send("POST", `${page.path}/unblock`, { seats: blocked }, key).then(clear),
        ),
      chosen.size > 0
        ? button(t("block.none"), clear)
        : mutedText(t("block.hint"), " ", h("span", { class: "house-range" }, t("house.range"))),
    );
    painter.repaint();
  }

  /**
   * Toggles a seat. With Shift, it selects all free or blocked seats from the previous one to this one.
   * @param {number} seat
   */
  function pick(seat) {
    const from = isRange && chosen.has(last) ? last : seat;
    if (!chosen.delete(seat)) {
      for (let at = Math.min(from, seat); at <= Math.max(from, seat); at++) {
        if ([FREE, BLOCKED].includes(hall.state[at]) && !isNaN(hall.x[at])) chosen.add(at);
      }
    }
    last = seat;
    show();
  }

  show();
  return { element, pick };
}

/**
 * Lists the blocked seats by reason, and keeps the list current.
 * @param {SeatMap} map
 * @param {(kept: Api["Kept"]) => Child} actions
 * @param {(rows: Child) => Child} around Gets null if there are none.
 */
function list({ reasons, painter }, actions, around) {
  const element = h("div", { class: "house-seats" });
  /** @param {Api["Kept"]} kept */
  function locate(kept) {
    painter.show(reasons.seatsOf(kept)[0], 28);
    painter.canvas.scrollIntoView({ block: "nearest" });
  }
  /** @param {Api["Kept"]} kept */
  function row(kept) {
    const { purpose: reason, seats: count, places = [] } = kept;
    const names = places.slice(0, NAMES_SHOWN).map((place) => h("small", {}, t("house.run", place)));
    return h(
      "li",
      {},
      h(
        "div",
        {},
        h("strong", {}, reason),
        " · ",
        t("house.count", { count }),
        names,
        places.length > NAMES_SHOWN && h("small", {}, "…"),
      ),
      iconButton("pin", t("house.show", { reason }), () => locate(kept)),
      actions(kept),
    );
  }
  reasons.onchange = () =>
    refill(element, reasons.all, () =>
      around(reasons.all.length ? h("ul", { class: "rows" }, reasons.all.map(row)) : null),
    );
  reasons.onchange();
  return element;
}

/**
 * Splits a list such as `Stalls/A/1, 3; Circle, Row B, Seats 1–4` into the API's names.
 * @param {string} text
 */
function seatNames(text) {
  let row = "";
  // Rewrites `Circle, Row B, Seats 1–4` as `Circle/B/1–4`.
  const slashed = text.replace(/(?<=[^/\s,])[,\s]+row\s+([^\s,;/]+)(?:[,\s]+seats?\s+|(?=\s*(?:[,;]|$)))/gi, "/$1/");
  return slashed
    .split(/[,，;；、]/)
    .map((name) => name.trim().replace(/\/$/, ""))
    .filter(Boolean)
    .map((name) => {
      // A bare number or range belongs to the row that was named last.
      if (/^[\d\s–-]+$/.test(name)) return row + name;
      row = name.slice(0, name.lastIndexOf("/") + 1);
      return name;
    });
}

/**
 * The panel on an event's overview.
 * @param {Page} page
 * @param {SeatMap} map
 */
export function houseSeats(page, map) {
  const mayManage = page.may("events:manage");
  /** @param {Api["Kept"]} kept */
  function release({ purpose, seats }) {
    const onclick = () =>
      askFor(
        page,
        map,
        t("unblock", { count: seats }),
        mutedText(t("house.release.hint", { reason: purpose })),
        "unblock",
        () => ({ purpose }),
      );
    return (
      mayManage &&
      Object.assign(button(t("house.release"), onclick, "small"), { ariaLabel: `${t("house.release")} ${purpose}` })
    );
  }
  const byName = () =>
    askFor(
      page,
      map,
      t("block.named"),
      [input(t("house.seats"), "names", { required: true }, t("block.named.hint")), reasonField(map)],
      "block",
      ({ names, purpose }) => ({ names: seatNames(names), purpose: purpose.trim() }),
    );
  const fromFile = async () => (await import("./imports/dialog.js")).importDialog(page, "house-seats");
  return panel(
    { title: t("house.title"), icon: "lock", hint: t("house.hint") },
    list(map, release, (rows) => rows ?? mutedText(t("house.none"))),
    mayManage &&
      bar(button(t("block.named"), byName, "small"), button([icon("sheet"), t("house.import")], fromFile, "small")),
  );
}

/**
 * The list at the counter.
 * @param {SeatMap} map
 * @param {(kept: Api["Kept"]) => void} add Puts the next seat in the cart.
 */
export const houseSeatsForSale = (map, add) =>
  list(
    map,
    (kept) => kept.house_seats && iconButton("plus", t("house.add", { reason: kept.purpose }), () => add(kept)),
    (rows) => rows && panel({ title: t("house.title"), icon: "lock", hint: t("house.sell.hint") }, rows),
  );
