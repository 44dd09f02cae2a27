// Starts the session and opens the page that the address names. Each page is a module of `pages/` with one `open`.

import { Problem, get, prompts, send } from "./api.js";
import { dialog, notices, problemBox } from "./ask.js";
import { brand, showBranding } from "./branding.js";
import { eventBadges, tabs } from "./components.js";
import { bar, button, fill, h, link, mutedText, refill } from "./dom.js";
import { listenToReader } from "./door/reader.js";
import { applyTheme, heading, markCurrent, preferences, sidebar } from "./frame.js";
import { icon } from "./icons.js";
import { follow, staleNotice } from "./live.js";
import { EVENT_PAGES, PAGES, isOpen } from "./pages.js";
import { signIn } from "./pages/sign-in.js";
import { problemBanner } from "./problems.js";
import { hasTab, kindOf } from "./sale-kinds.js";
import { runShortcut } from "./shortcuts.js";
import { askForCode, askForPassword } from "./team/prompts.js";
import { enrolment } from "./team/second-factor.js";
import { nameWithDate, t, timeElement } from "./text.js";

/** Matches the links that lead into the console, such as an invitation. */
const ENTRY_LINK = /^#[\w-]+=/;

const main = h("main", { tabindex: -1 });
/** @type {Api["Session"] | null} */
let session = null;
let abortController = new AbortController();
/** @type {(() => unknown)[]} Each reports whether a part of the page has unsaved changes. */
let guards = [];

const hasUnsavedChanges = () => guards.some((isDirty) => isDirty());

/**
 * Returns whether the session has a right. An organiser's staff never have access to nodes. Everybody but an
 * agent has `staff`.
 * @param {string} [right]
 */
function may(right) {
  if (right === "staff") return !session?.is_agent;
  return !right || (Boolean(session?.rights.includes(right)) && !(right.startsWith("nodes:") && session?.organiser));
}

/** Cancels the current page's requests and closes its dialogs. Returns the abort signal for the next page. */
function leavePage() {
  abortController.abort();
  abortController = new AbortController();
  guards = [];
  document.querySelectorAll("dialog").forEach((element) => element.close());
  return abortController.signal;
}

/**
 * @param {Api["Session"] | null} known
 * @param {unknown} [error] Why there is no session.
 */
async function showSession(known, error) {
  session = null;
  const signal = leavePage();
  const signOut = () => send("DELETE", "/v1/session").then(() => showSession(null));
  const mustEnrol = known?.second_factor?.required && !known.second_factor.enabled;
  await showBranding(mustEnrol ? null : known);
  if (signal.aborted) return;
  session = mustEnrol ? null : known;
  document.body.className = session ? "inside" : "outside";
  main.ariaBusy = null;
  if (!known || mustEnrol) {
    fill(
      document.body,
      h("header", {}, brand),
      fill(main, known ? enrolment(authenticate, signOut) : signIn(showSession, error)),
      h("footer", {}, preferences()),
      notices,
    );
    return;
  }
  fill(
    document.body,
    button(t("skip"), () => main.focus(), "skip"),
    sidebar(known, may, signOut),
    staleNotice,
    may("nodes:read") && problemBanner(),
    fill(main),
    notices,
  );
  openPage();
}

/**
 * Returns an event's heading with its tabs, and the context for its pages.
 * @param {string} id
 * @param {string} part
 * @param {AbortSignal} signal
 */
async function loadEvent(id, part, signal) {
  const path = /** @type {const} */ (`/v1/events/${encodeURIComponent(id)}`);
  const href = `#/events/${id}`;
  const [event, listing] = await Promise.all([get(path, signal), get(`${path}/listing`, signal)]);
  const zone = listing.zone || event.time_zone || "UTC";
  const badges = h("span");
  /** @param {Api["EventSummary"]} now */
  const showPhase = ({ phase, frozen, cancelled, test_mode }) => {
    const state = { phase: frozen ? "frozen" : cancelled ? "cancelled" : phase, test_mode, draft: listing.draft };
    refill(badges, state, () => eventBadges(state));
  };
  showPhase(event);
  const [homeName, homeAddress] = kindOf(event).home;
  const mayGoHome = PAGES.some((page) => page.name === homeName && isOpen(page, may));
  const home = mayGoHome ? [t(`page.${homeName}`), homeAddress] : [t("page.catalogue"), "#/events"];
  /** @type {Heading} */
  const head = {
    title: event.name,
    badges,
    back: event.series_id ? [t("series.all"), `#/series/${id}`] : home,
    subtitle: h(
      "span",
      { class: "facts" },
      event.starts_at && h("span", {}, icon("calendar"), timeElement(event.starts_at, zone)),
      event.venue && h("span", {}, icon("pin"), event.venue),
    ),
    tabs: tabs(
      t("nav.event"),
      EVENT_PAGES.filter((tab) => isOpen(tab, may) && tab.under === undefined && hasTab(event, tab.name)).map((tab) => [
        t(`page.${tab.name}`),
        `${href}/${tab.part}`,
        tab.part === part,
      ]),
    ),
  };
  return { head, event, listing, zone, path, showPhase, href };
}

async function openPage() {
  if (!session) return;
  // Links of release 0.1 contain only the event ID.
  if (/^#\d+$/.test(location.hash)) return location.replace(`#/events/${location.hash.slice(1)}`);
  const signal = leavePage();
  const [address, query] = location.hash.replace(/^#\/?/, "").split("?");
  const segments = address.split("/");
  // An address is `#/PAGE/…` or `#/events/ID/TAB/REST`. On the orders tab, `REST` is an order's ID.
  const [first, id, part = "", rest] = segments;
  const isOfEvent = first === "events" && Boolean(id);
  const route = isOfEvent
    ? EVENT_PAGES.find((known) => known.part === part)
    : PAGES.find((known) => known.part === first);
  // An agent's events are on the home page, and open at the counter.
  if (session.is_agent && route?.name === "now") return location.replace(`#/events/${id}/sell`);
  if (session.is_agent && ["catalogue", "series"].includes(route?.name ?? "")) return location.replace("#/");
  markCurrent((!session.is_agent && route?.under) || first);
  main.ariaBusy = "true";
  /** @type {Heading} */
  const head = { title: route ? t(`page.${route.name}`) : "Onsale" };
  /** @type {Child} */
  let content;
  /** @type {Parameters<Page["follow"]>} */
  let followed = [[], {}];
  /** @type {Awaited<ReturnType<typeof loadEvent>> | undefined} */
  let eventContext;
  try {
    if (!route || !isOpen(route, may)) throw new Problem({ reason: route ? "FORBIDDEN" : "UNKNOWN_PATH" });
    eventContext = isOfEvent ? await loadEvent(id, part, signal) : undefined;
    const module = await import(`./pages/${route.name === "orders" && rest ? "order" : route.name}.js`);
    content = await module.open({
      ...eventContext,
      signal,
      rest,
      session,
      may,
      params: Object.fromEntries(new URLSearchParams(query)),
      parts: segments.slice(isOfEvent ? 3 : 1),
      reload: openPage,
      follow: (/** @type {Parameters<Page["follow"]>} */ ...all) => (followed = all),
      heading: (/** @type {Heading} */ parts) => Object.assign(head, parts),
      guard: (/** @type {() => unknown} */ isDirty) => signal.aborted || guards.push(isDirty),
    });
  } catch (error) {
    content = [problemBox(error, openPage), !eventContext && first && bar(link(t("nav.home"), "#/", "button"))];
  }
  if (signal.aborted) return;
  // Subscribe to the live topics that the page asked for. An event's pages also follow the event, for its badges.
  const [topics, readers] = followed;
  const showPhase = eventContext?.showPhase;
  const event = (/** @type {Api["EventSummary"]} */ now) => {
    showPhase?.(now);
    readers.event?.(now);
  };
  follow(
    signal,
    (eventContext ? ["event", ...topics] : topics).map((topic) => (eventContext ? `${topic}:${id}` : topic)),
    { ...readers, event },
  );
  fill(main, heading({ ...head, ...eventContext?.head }), content).ariaBusy = null;
  const titles = eventContext
    ? [t(`page.${route?.name}`), nameWithDate(eventContext.event.name, eventContext.event.starts_at_local)]
    : [main.querySelector("h1")?.textContent];
  document.title = [...new Set([...titles, "Onsale"])].join(" · ");
  /** @type {HTMLElement} */ (main.querySelector("[data-focus]") ?? main).focus({ preventScroll: true });
  dispatchEvent(new Event("opened"));
}

/** Begins with an entry link, or with the session that the browser has. */
async function authenticate() {
  const secret = /^#enter=(.*)/.exec(location.hash)?.[1];
  if (secret) history.replaceState(null, "", "#/");
  if (ENTRY_LINK.test(location.hash)) return showSession(null);
  const known = () => get("/v1/session");
  // If the sign-in link is refused, the browser may still have a session. Otherwise the link's error is shown.
  const entered = secret
    ? send("POST", "/v1/session", { link: secret }).catch((error) => known().catch(() => Promise.reject(error)))
    : known();
  await entered.then(showSession, (error) =>
    showSession(null, secret || error.reason !== "UNAUTHENTICATED" ? error : null),
  );
}

function navigate() {
  scrollTo(0, 0);
  return ENTRY_LINK.test(location.hash) ? authenticate() : openPage();
}

/**
 * Stays on the page until the user agrees to lose its changes.
 * @param {HashChangeEvent} event
 */
function confirmLeaving({ oldURL, newURL }) {
  history.replaceState(null, "", oldURL);
  const discard = () => {
    history.replaceState(null, "", newURL);
    navigate();
  };
  dialog(t("unsaved"), (close) => [
    mutedText(t("unsaved.hint")),
    bar(button(t("unsaved.stay"), close, "primary"), button(t("unsaved.discard"), discard)),
  ]);
}

addEventListener("hashchange", (event) => (hasUnsavedChanges() ? confirmLeaving(event) : navigate()));
addEventListener("beforeunload", (event) => hasUnsavedChanges() && event.preventDefault());
addEventListener("keydown", (event) => session && runShortcut(event, may));
addEventListener("branding", () => showBranding(session));
addEventListener("signed-out", () => session && showSession(null, new Problem({ reason: "SESSION_ENDED" })));
addEventListener("enrolment-required", () => {
  if (session) authenticate();
  session = null;
});
prompts.CONFIRMATION_REQUIRED = askForPassword;
prompts.SECOND_FACTOR_REQUIRED = askForCode;
// Release 0.1 stored an API key here.
localStorage.removeItem("onsale-key");
listenToReader();
applyTheme();
authenticate();
