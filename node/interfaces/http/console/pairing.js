// The phones that are paired for an event's doors, and the dialog that pairs another.
//
// *Pairing* gives a phone a key to scan tickets, for certain events and doors, through a QR code.

import { get, now, send, url } from "./api.js";
import { dialog, formDialog, submit } from "./ask.js";
import { badge, callout, copyable, empty, panel } from "./components.js";
import { bar, button, check, fill, h, input, mutedText, refill } from "./dom.js";
import { repeat } from "./live.js";
import { nameWithDate, t, time, toTimestamp } from "./text.js";

const DAY_MS = 86400000;

/** @param {string} text */
const doorsIn = (text) =>
  text
    .split(/[,;，；、]/)
    .map((door) => door.trim())
    .filter(Boolean);

/** @param {string} name */
const normalised = (name) =>
  name
    .normalize("NFKD")
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]/gu, "");

/**
 * Shows a pairing code until a phone has used it or it has expired.
 * @param {Api["NewPairing"]} made
 * @param {() => Promise<Api["Pairing"][]>} refresh
 */
function showCode({ pairing, link, qr, problem }, refresh) {
  const guide = h("a", { href: "#/phone-guide", target: "_blank" }, t("page.phone-guide"));
  const status = h("div", { role: "status" });
  const code = h(
    "div",
    { class: "stack" },
    problem && callout("warn", h("p", {}, t(`pairing.${problem}`, { address: link.split("#")[0] })), guide),
    h("img", { class: "pairing-code", src: `data:image/svg+xml,${encodeURIComponent(qr)}`, alt: t("pairing.code") }),
    h("p", {}, t("pairing.scan")),
    h("div", { class: "pairing-link" }, copyable(link)),
    mutedText(t("pairing.iphone", { address: link.split("#")[0] })),
  );
  dialog(pairing.name, (close) => h("div", { class: "stack" }, code, status, bar(button(t("close"), close))));
  const timer = setInterval(async () => {
    if (!code.isConnected) return clearInterval(timer);
    const all = await refresh().catch(() => [pairing]);
    const state = all.find((one) => one.key_id === pairing.key_id)?.status;
    if (state === "waiting") return;
    code.remove();
    // A pairing whose code has expired is no longer listed.
    fill(status, state ? callout("good", t("pairing.done")) : callout("warn", t("pairing.expired")));
  }, 2000);
}

/**
 * @param {Page} page
 * @param {string[]} doors Those of the entry rules.
 * @param {Api["DoorEvent"][]} events
 * @param {() => Promise<Api["Pairing"][]>} refresh
 */
function openPairingDialog({ event, zone }, doors, events, refresh) {
  // The organiser's other events, unless they ended over a day ago. The negation keeps events without a date (NaN).
  const others = events.filter(
    (one) =>
      one.event_id !== event.event_id &&
      one.organiser === event.organiser &&
      !(Date.parse(one.ends_at ?? one.starts_at ?? "") < now() - DAY_MS),
  );
  const offered = [event, ...others];
  const warning = h("div", { role: "status" });
  /** @param {{target: HTMLInputElement}} typing */
  function oninput({ target }) {
    const unknown = doorsIn(target.value).filter(
      (name) => doors.length && !doors.some((door) => normalised(name).startsWith(normalised(door))),
    );
    fill(warning, unknown.length > 0 && callout("warn", t("pairing.doors.unknown", { doors: unknown.join(", ") })));
  }
  const fields = [
    input(t("pairing.name"), "name", { required: true, maxlength: 64 }, t("pairing.name.hint")),
    input(
      t("pairing.doors"),
      "doors",
      { oninput },
      doors.length ? t("pairing.doors.known", { doors: doors.join(", ") }) : t("pairing.doors.hint"),
    ),
    warning,
    h(
      "fieldset",
      {},
      h("legend", {}, t("pairing.events")),
      h(
        "div",
        { class: "pairing-events" },
        offered.map((one) =>
          check(nameWithDate(one.name, one.starts_at_local), `event-${one.event_id}`, one === event),
        ),
      ),
    ),
    input(t("pairing.until"), "until", { type: "datetime-local" }, t("pairing.until.hint")),
  ];
  formDialog(
    t("pairing.add"),
    fields,
    async (formData, key) => {
      const created = await send(
        "POST",
        "/v1/gate/pairings",
        {
          name: formData.name,
          events: offered.map((one) => one.event_id).filter((id) => formData[`event-${id}`]),
          doors: doorsIn(formData.doors),
          until: formData.until ? toTimestamp(formData.until, zone) : undefined,
          console_url: url("/"),
        },
        key,
      );
      await refresh().catch(() => {});
      // The form's dialog closes first, so that the focus returns to the page afterwards.
      setTimeout(() => showCode(created, refresh));
    },
    submit(t("pairing.show")),
  );
}

/**
 * @param {Page} page
 * @param {string[]} doors
 */
export async function phones(page, doors) {
  const head = { title: t("pairing.title"), icon: "scan" };
  const scannerLink = h("a", { href: "/gate", class: "button" }, t("pairing.open"));
  if (!page.may("keys:manage")) return panel({ ...head, hint: t("pairing.ask"), actions: scannerLink });
  const list = h("div");

  /** @param {Api["Pairing"]} one */
  const confirmRevoke = (one) =>
    formDialog(
      t("pairing.revoke", { name: one.name }),
      h("p", {}, t("pairing.revoke.hint")),
      async (_, key) => {
        await send("DELETE", `/v1/keys/${one.key_id}`, undefined, key);
        await refresh().catch(() => {});
      },
      submit(t("access.revoke"), "danger"),
    );

  /** @param {Api["Pairing"]} one */
  const row = (one) =>
    h(
      "li",
      {},
      h(
        "div",
        { class: "grow" },
        h("strong", {}, one.name),
        mutedText(
          t("pairing.limits", {
            doors: one.doors.join(", ") || t("pairing.doors.all"),
            events: one.events.length,
            until: time(one.until, page.zone, "start"),
          }),
        ),
      ),
      badge(t(`pairing.${one.status}`), one.status === "paired" ? "good" : "warn"),
      button(t("access.revoke"), () => confirmRevoke(one), "small"),
    );

  /** @returns {Promise<Api["Pairing"][]>} */
  async function refresh() {
    const { pairings } = await get("/v1/gate/pairings", page.signal);
    const eventPairings = pairings.filter((one) => one.events.includes(page.event.event_id));
    refill(list, eventPairings, () =>
      eventPairings.length
        ? h("ul", { class: "rows pairings" }, eventPairings.map(row))
        : empty("scan", t("pairing.none"), t("pairing.none.hint")),
    );
    return pairings;
  }
  const [{ events }] = await Promise.all([get("/v1/gate/device", page.signal), repeat(page.signal, 10000, refresh)]);
  const notCancelled = events.filter((one) => !one.cancelled);
  return panel(
    {
      ...head,
      actions: [scannerLink, button(t("pairing.add"), () => openPairingDialog(page, doors, notCancelled, refresh))],
    },
    list,
  );
}
