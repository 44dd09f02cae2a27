// The screens before scanning: pairing or signing in, and the choice of the event and the gate.
//
// *Pairing* gives the phone a key from a manager's link, which may limit it to certain *doors* (entrances). The *gate*
// is the name recorded with this phone's scans, such as "North 2" at the door "North". A `show` is an event.

import { button, field, fill, h, input, link as anchor, mutedText, select, values } from "../dom.js";
import { language, languageOptions, t } from "../text.js";
import { device, message, now, refreshAccess, remember, title } from "./device.js";
import { isSameName } from "./fold.js";
import { waiting } from "./journal.js";
import { link, offlineBundle, sync, wipe } from "./sync.js";
import { viewfinder } from "./viewfinder.js";

const GATE_BYTES_MAX = 64;

/** @param {string} text */
export const pairingCode = (text) => new URLSearchParams(text.split("#")[1]).get("pair");

/**
 * @param {Child} fields
 * @param {Child} submit
 * @param {(given: Record<string, string>) => Promise<void>} onSubmit
 */
function form(fields, submit, onSubmit) {
  const problem = h("p", { class: "problem", role: "alert" });
  const element = h("form", {}, fields, submit, problem);
  element.addEventListener("submit", (event) => {
    event.preventDefault();
    onSubmit(values(element)).catch((error) => fill(problem, message(error)));
  });
  return element;
}

function languageChoice() {
  const onchange = () => {
    localStorage.setItem("onsale-language", choice.value);
    location.reload();
  };
  const choice = select({ "aria-label": t("language"), onchange }, languageOptions, language);
  return choice;
}

/**
 * Returns the first screen, on which the user scans a pairing code or types a key.
 * @param {(code?: string | null) => Promise<void>} enter Pairs if there is a code, and opens the next screen.
 * @param {AbortSignal} signal
 */
export function welcome(enter, signal) {
  const camera = h("div", { class: "stack" });
  const problem = h("p", { class: "problem", role: "alert" });
  /** @param {string} text */
  async function onCode(text) {
    if (pairingCode(text)) await enter(pairingCode(text));
    else fill(problem, t("scanner.pair.wrong"));
  }
  return [
    h("h1", {}, t("scanner.title")),
    h("p", {}, t("scanner.pair.how")),
    fill(
      camera,
      button(t("scanner.pair"), () => fill(camera, viewfinder(onCode, signal)), "primary"),
    ),
    problem,
    form(
      input(t("scanner.key"), "key", { type: "password", required: true, "data-scan": true }),
      h("button", {}, t("scanner.continue")),
      async ({ key }) => {
        if (pairingCode(key)) return enter(pairingCode(key.trim()));
        sessionStorage.setItem("gate-key", encodeURI(key.trim()));
        await refreshAccess().catch((error) => {
          sessionStorage.removeItem("gate-key");
          throw error;
        });
        return enter();
      },
    ),
    anchor(t("scanner.session"), "/"),
    mutedText(t("scanner.install")),
    languageChoice(),
  ];
}

/**
 * Returns whether a phone that is limited to `doors` may use this gate name. It must be a door's name, optionally
 * followed by a number. An empty list allows any name.
 * @param {string} gate
 * @param {string[]} doors
 */
const isGateAllowed = (gate, doors) =>
  !doors.length ||
  doors.some((door) => isSameName(door, gate) || isSameName(door, gate.replace(/[ _#-]*\p{N}+$/u, "")));

/**
 * Returns the phone's name if that can be its gate, or else its first door.
 * @param {import("./device.js").Access} access
 */
export const suggestedGate = ({ name, doors, is_paired }) =>
  is_paired && isGateAllowed(name, doors) && fitsLengthLimit(name) ? name : (doors[0] ?? "");

/** @param {string} gate */
const fitsLengthLimit = (gate) => new TextEncoder().encode(gate).length <= GATE_BYTES_MAX;

async function confirmAndWipe() {
  if (waiting().length) await sync();
  const count = waiting().length;
  if (confirm(count ? t("scanner.leave.waiting", { count }) : t("scanner.leave.ask"))) await wipe(t("scanner.wiped"));
}

/**
 * Returns the screen for choosing the event and the gate. It suggests the event that starts closest to now.
 * @param {import("./device.js").Access} access
 * @param {() => Promise<void>} enter
 */
export function eventAndGateScreen(access, enter) {
  const { events, doors } = access;
  const msFromNow = (/** @type {import("./device.js").Show} */ show) =>
    show.cancelled ? Number.MAX_VALUE : Math.abs(new Date(show.starts_at ?? 0).getTime() - now());
  const chosen = device.show ?? [...events].sort((one, other) => msFromNow(one) - msFromNow(other))[0];
  const hint = doors.length ? t("scanner.doors", { doors: doors.join(", ") }) : t("scanner.gate.hint");
  const fields = [
    field(
      t("scanner.event"),
      select(
        { id: "event", name: "event" },
        events.map((show) => [show.event_id, title(show)]),
        chosen?.event_id,
      ),
    ),
    input(
      t("scanner.gate"),
      "gate",
      { required: true, pattern: ".*\\S.*", list: "doors", value: device.gate || suggestedGate(access) },
      hint,
    ),
    h(
      "datalist",
      { id: "doors" },
      doors.map((value) => h("option", { value })),
    ),
  ];
  /** @param {Record<string, string>} given */
  async function saveChoice(given) {
    const gate = given.gate.trim().replace(/\s+/g, " ");
    if (!fitsLengthLimit(gate)) throw new Error(t("scanner.gate.long"));
    if (!isGateAllowed(gate, doors)) throw new Error(hint);
    const show = events.find(({ event_id }) => String(event_id) === given.event);
    const isSameEvent = show?.event_id === device.show?.event_id;
    // The phone stores one event's tickets, and cannot download another's while it is offline.
    if (!isSameEvent && !link.isOnline && offlineBundle()) throw new Error(t("scanner.event.offline"));
    if (!isSameEvent) link.report = undefined;
    await remember({ show, gate, isExit: isSameEvent && device.isExit });
    await enter();
  }
  return [
    h("h1", {}, t("scanner.title")),
    events.length
      ? form(fields, h("button", { class: "primary" }, t("scanner.start")), saveChoice)
      : h("p", {}, t("scanner.none")),
    h("div", { class: "bar wrap" }, languageChoice(), button(t("scanner.leave"), confirmAndWipe)),
    mutedText(t("scanner.install")),
  ];
}
