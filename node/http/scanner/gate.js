// The scanner page. The camera is used where the browser has a BarcodeDetector; a reader that types works everywhere.

import { dated, detail, language, seatName, t } from "./console/text.js";

/** A code that stays in the camera's view counts once until it has been gone for this long. */
const SAME_CODE_MS = 3000;
/** Green ends after this, or it would greet the next visitor whose code was never read. */
const GREEN_MS = 3000;

const element = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
const setting = (/** @type {string} */ id) => element(id).value.trim();
const SETTINGS = ["key", "event", "gate"];
/** The reasons whose advice does not speak for itself. */
const LABELLED = ["already_redeemed", "ambiguous", "blocked", "rules"];

const counts = { passed: 0, refused: 0 };
/** The ids of scans without an answer. The same ticket is asked again under its id, so it is not "already redeemed". */
const unanswered = new Map();
/** The scan whose holder was asked for a document. */
let identified = { by: "", text: "" };
let fading = 0;
let turn = Promise.resolve();

/** @param {string} path @param {object} [body] */
async function call(path, body) {
  const response = await fetch(`v1/events${path}`, {
    method: body ? "POST" : "GET",
    headers: setting("key") ? { authorization: `Bearer ${setting("key")}` } : { "x-onsale-console": "1" },
    body: body && JSON.stringify(body),
    signal: AbortSignal.timeout(5000),
  });
  const answer = await response.json();
  if (!response.ok) throw new Error(detail(answer.detail));
  return answer;
}

/** @param {string} colour @param {string} word */
function show(colour, word, advice = "", ticket = "") {
  clearTimeout(fading);
  if (colour === "yes") fading = setTimeout(() => show("", t("scanner.ready"), t("scanner.last"), ticket), GREEN_MS);
  element("verdict").className = colour;
  element("word").textContent = word;
  element("advice").textContent = advice;
  element("ticket").textContent = ticket;
  element("count").textContent = t("scanner.count", counts);
}

/** @param {string} by @param {string} text @param {string} [shown] The number of a document. */
async function redeem(by, text, shown) {
  const exit = setting("way") === "out";
  // A rotating code begins with its ticket.
  const subject = `${exit} ${by} ${by === "code" ? text.split(".")[0] : text}`;
  const id = unanswered.get(subject) ?? Math.floor(Math.random() * Number.MAX_SAFE_INTEGER);
  unanswered.set(subject, id);
  show("", t("scanner.checking"));
  try {
    const scan = { gate: setting("gate"), [by]: text, document: shown, exit, scan_id: id };
    const verdict = await call(`/${setting("event")}/gate/redeem`, scan);
    unanswered.delete(subject);
    const [seat, advice] = [seatName(verdict.place ?? ""), detail(verdict.advice ?? "")];
    const ticket = [verdict.holder, verdict.ticket_type, seat].filter(Boolean).join(" · ");
    const asks = ["document_needed", "document_differs"].includes(verdict.reason);
    element("identify").hidden = !asks;
    element("document").value = "";
    if (asks) {
      identified = { by, text };
      element("document").focus();
    } else if (shown) element("text").focus();
    if (verdict.reason === "document_needed") return show("unknown", t("scanner.identify"), advice, ticket);
    counts[verdict.passes ? "passed" : "refused"] += 1;
    const caution = by === "number" && !/\p{L}/u.test(text) ? t("gate.date") : "";
    if (verdict.passes) show("yes", exit ? t("scanner.goodbye") : t("scanner.enter"), caution, ticket);
    else show("no", t("scanner.stop"), [LABELLED.includes(verdict.reason) && t(`gate.${verdict.reason}`), advice].filter(Boolean).join(": "), ticket);
    navigator.vibrate?.(verdict.passes ? 60 : [200, 100, 200]);
  } catch (error) {
    show("unknown", t("scanner.unknown"), t("scanner.again", { why: /** @type {Error} */ (error).message }));
  }
}

async function watchCamera() {
  const Detector = Reflect.get(window, "BarcodeDetector");
  if (!isSecureContext) throw new Error(t("scanner.https"));
  if (!Detector) throw new Error(t("scanner.detector"));
  const detector = new Detector({ formats: ["qr_code"] });
  const video = /** @type {HTMLVideoElement} */ (document.getElementById("camera"));
  video.srcObject = await navigator.mediaDevices.getUserMedia({ video: { facingMode: "environment" } });
  video.hidden = false;
  await video.play();
  let last = { ticket: "", at: 0 };
  for (;;) {
    const [found] = await detector.detect(video).catch(() => []);
    if (found) {
      const ticket = found.rawValue.split(".")[0];
      if (ticket !== last.ticket || Date.now() - last.at > SAME_CODE_MS) {
        await (turn = turn.then(() => redeem("code", found.rawValue)));
      }
      last = { ticket, at: Date.now() };
    }
    await new Promise((resolve) => setTimeout(resolve, 120));
  }
}

/** @param {{name: string, starts_at_local?: string}} event */
const title = ({ name, starts_at_local }) => dated(name, starts_at_local);

/** Offers the key's events, the one nearest in time first. */
async function listEvents() {
  try {
    /** @type {{event_id: number, name: string, starts_at?: string}[]} */
    const events = (await call("")).events;
    const start = (/** @type {{starts_at?: string}} */ event) => new Date(event.starts_at ?? 0);
    events.sort((a, b) => Math.abs(+start(a) - Date.now()) - Math.abs(+start(b) - Date.now()));
    const options = events.map((event) => {
      const id = String(event.event_id);
      const wasChosen = id === sessionStorage.getItem("gate-event");
      return new Option(title(event), id, false, wasChosen);
    });
    element("event").replaceChildren(...options);
    element("problem").textContent = options.length ? "" : t("scanner.none");
  } catch (error) {
    element("problem").textContent = /** @type {Error} */ (error).message;
  }
}

/** A team member who is signed in to the console needs no key. */
async function useSession() {
  const session = await fetch("v1/session").then((response) => response.json()).catch(() => ({}));
  if (!session.rights?.includes("tickets:check") || setting("key")) return;
  Object.assign(element("key"), { required: false, placeholder: t("scanner.session") });
  await listEvents();
}

document.documentElement.lang = language;
for (const [attribute, property] of [["data-text", "textContent"], ["data-label", "ariaLabel"], ["data-hint", "placeholder"]]) {
  for (const part of document.querySelectorAll(`[${attribute}]`)) Reflect.set(part, property, t(part.getAttribute(attribute) ?? ""));
}
for (const id of SETTINGS) element(id).value = sessionStorage.getItem(`gate-${id}`) ?? "";
element("key").addEventListener("change", listEvents);
if (setting("key")) listEvents();
else useSession();

element("setup").addEventListener("submit", async (submitted) => {
  submitted.preventDefault();
  try {
    element("title").textContent = `${title(await call(`/${setting("event")}`))} · ${setting("gate")}`;
  } catch (error) {
    element("problem").textContent = /** @type {Error} */ (error).message;
    return;
  }
  for (const id of SETTINGS) sessionStorage.setItem(`gate-${id}`, setting(id));
  element("setup").hidden = true;
  element("work").hidden = false;
  watchCamera().catch((error) => {
    element("note").textContent = t("scanner.camera", { why: error.message });
    element("text").focus();
  });
});

element("typed").addEventListener("submit", (submitted) => {
  submitted.preventDefault();
  const [by, text] = [setting("by"), setting("text")];
  element("text").value = "";
  // A printed code may hold any text, so it must never be taken for a number or a name.
  if (by !== "medium") element("by").value = "code";
  turn = turn.then(() => redeem(by, text));
});

element("identify").addEventListener("submit", (submitted) => {
  submitted.preventDefault();
  const [{ by, text }, shown] = [identified, setting("document")];
  turn = turn.then(() => redeem(by, text, shown));
});

element("leave").addEventListener("click", () => location.reload());
