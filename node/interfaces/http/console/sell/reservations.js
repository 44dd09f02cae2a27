// Reservations at the counter: their form, and their list with a search.

import { get, send } from "../api.js";
import { formDialog, problemBox, submit } from "../ask.js";
import { empty, iconButton, panel } from "../components.js";
import { button, field, fill, h, input, mutedText, refill } from "../dom.js";
import { money, seatName, t, time, toLocalTime, toTimestamp } from "../text.js";

const ROWS_MAX = 20;
const SEATS_SHOWN = 3;

/** @param {Api["Reservation"]} reservation */
export const nameOf = ({ name }) => name || t("reserve.erased");

/** @param {string} text */
const searchKey = (text) =>
  text
    .normalize("NFKD")
    .toLowerCase()
    .replace(/ß/g, "ss")
    .replace(/[^\p{L}\p{N}]/gu, "");

/**
 * @param {Page} page
 * @param {string} title
 * @param {{name?: string, email?: string, phone?: string, until: string}} known
 * @param {(body: Api["ReserveInput"], key: string) => Promise<unknown>} write
 */
export function askReservation(page, title, known, write, confirm = title) {
  formDialog(
    title,
    [
      mutedText(t("reserve.hint")),
      input(t("reserve.name"), "name", { required: true, value: known.name }),
      h(
        "div",
        { class: "pair" },
        input(t("reserve.phone"), "phone", { type: "tel", value: known.phone }),
        input(t("column.mail"), "email", { type: "email", value: known.email }),
      ),
      input(
        t("reserve.until"),
        "until",
        { type: "datetime-local", required: true, value: toLocalTime(known.until, page.zone) },
        t("reserve.until.hint"),
      ),
    ],
    ({ name, phone, email, until }, key) => write({ name, phone, email, until: toTimestamp(until, page.zone) }, key),
    submit(confirm),
  );
}

/**
 * @param {Page} page
 * @param {import("./cart.js").Cart} cart
 * @param {(reservation: Api["Reservation"]) => unknown} collect
 */
export function reservations(page, cart, collect) {
  /** @type {Api["Reservation"][]} */
  let all = [];
  let loaded = Promise.resolve();
  const rows = h("div");
  const errorBox = h("div");
  const search = h("input", { type: "search", autocomplete: "off", oninput: show, onfocus: refresh, onkeydown });
  const focusSearchButton = button(t("reserve.title"), () => search.focus());

  function refresh() {
    loaded = loaded
      .then(() => get(`${page.path}/reservations`, page.signal))
      .then(
        (response) => {
          all = response.reservations;
          fill(errorBox);
          fill(focusSearchButton, t("reserve.count", { count: all.length }));
          show();
        },
        (error) => {
          fill(errorBox, problemBox(error, refresh));
        },
      );
  }

  function matches() {
    const words = search.value.split(/[\s,]+/).map(searchKey);
    return all.filter(({ name, email, phone }) =>
      words.every((word) => [name, email, phone].some((text) => searchKey(text).includes(word))),
    );
  }

  /** @param {KeyboardEvent} event */
  async function onkeydown(event) {
    if (event.key !== "Enter" || event.isComposing) return;
    // Collecting moves the focus, and this Enter's default action would then confirm the sale there.
    event.preventDefault();
    await loaded;
    const found = matches();
    if (found.length === 1) collect(found[0]);
    else rows.querySelector("button")?.focus();
  }

  /** @param {Api["Reservation"]} reservation */
  function row(reservation) {
    const {
      email,
      phone,
      cart: { hold_id, places, price, deadline },
    } = reservation;
    const name = nameOf(reservation);
    const path = /** @type {const} */ (`${page.path}/holds/${hold_id}`);
    const changed = () => {
      if (cart.held?.hold_id === hold_id) cart.reset();
      refresh();
    };
    const edit = () =>
      askReservation(
        page,
        `${t("edit")}: ${name}`,
        { ...reservation, until: deadline },
        (body, key) => send("PUT", `${path}/reservation`, body, key).then(changed),
        t("save"),
      );
    const cancel = () =>
      formDialog(
        t("reserve.cancel"),
        mutedText(t("reserve.cancel.hint", { name })),
        (_, key) => send("POST", `${path}/release`, undefined, key).then(changed),
        submit(t("reserve.cancel"), "danger"),
      );
    const seats = [...new Set(places.map((place) => seatName(place.name)))];
    return h(
      "li",
      {},
      h(
        "div",
        { class: "grow sell-reservation" },
        h("strong", {}, name),
        " · ",
        t("reserve.tickets", { count: places.length }),
        price && ` · ${money(price.total, price)}`,
        h("small", {}, seats.slice(0, SEATS_SHOWN).join("; "), seats.length > SEATS_SHOWN && "; …"),
        h(
          "small",
          {},
          [t("reserve.kept", { time: time(deadline, page.zone, "day") }), phone, email].filter(Boolean).join(" · "),
        ),
      ),
      !page.event.cancelled && [
        Object.assign(
          button(t("reserve.collect"), () => collect(reservation), "small"),
          { ariaLabel: `${t("reserve.collect")}: ${name}` },
        ),
        iconButton("edit", `${t("edit")}: ${name}`, edit),
      ],
      iconButton("trash", `${t("reserve.cancel")}: ${name}`, cancel),
    );
  }

  function show() {
    const found = matches();
    const shown = found.slice(0, ROWS_MAX);
    const count = found.length - ROWS_MAX;
    // `left_ms` differs in every response, so it is zeroed in the state that decides whether to redraw.
    refill(rows, [count, shown.map((it) => ({ ...it, cart: { ...it.cart, left_ms: 0 } }))], () =>
      shown.length
        ? [h("ul", { class: "rows" }, shown.map(row)), count > 0 && mutedText(t("reserve.more", { count }))]
        : empty("clock", t("reserve.none"), t("reserve.none.hint")),
    );
  }

  if (page.may("staff")) refresh();
  return {
    element: panel({ title: t("reserve.title"), icon: "clock" }, field(t("reserve.find"), search), errorBox, rows),
    opener: focusSearchButton,
    refresh,
  };
}
