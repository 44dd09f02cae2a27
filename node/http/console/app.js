// The console's frame: sign-in, navigation, keys, language and theme. Each page is a module of `pages/` with one `open`.

import { Problem, get, send, withQuery } from "./api.js";
import { action, notices, problemBox, tell } from "./ask.js";
import { button, fill, h, link, refill, select, values } from "./dom.js";
import { follow, staleNotice } from "./live.js";
import { signIn } from "./pages/sign-in.js";
import { table } from "./table.js";
import { dated, language, moment, t, word } from "./text.js";

/** Each page: its part of the address, its module, the right that it needs, and the key that follows `g`. */
const PAGES = [
  ["", "home", "events:read", "h"],
  ["events", "catalogue", "events:read", "e"],
  ["orders", "orders", "orders:read", "o"],
  ["cluster", "cluster", "nodes:read", "c"],
  ["access", "access", "keys:read", "a"],
  ["api", "api", "events:read", "i"],
];
const EVENT_PAGES = [
  ["", "now", "events:read", "n"],
  ["sell", "sell", "counter:sell", "s"],
  ["orders", "orders", "orders:read", "l"],
  ["queue", "queue", "events:read", "w"],
  ["prices", "prices", "events:read", "p"],
  ["gate", "gate", "tickets:check", "t"],
  ["reports", "reports", "money:read", "r"],
  ["emails", "emails", "personal:read", "m"],
  ["details", "details", "events:read", "d"],
];

const main = h("main", { tabindex: -1 });
const nav = h("nav", { "aria-label": t("nav") });
const search = h("input", { type: "search", name: "q", placeholder: t("search"), "aria-label": t("search"), autocomplete: "off" });
/** @type {Api["Session"] | null} */
let session = null;
let leaving = new AbortController();

/** The cluster's nodes are not for the staff of one organiser. @param {string} right */
const may = (right) => Boolean(session?.rights.includes(right)) && !(right.startsWith("nodes:") && session?.organiser);

/** @param {string[][]} pages @param {string} base @param {string | null} current */
const links = (pages, base, current) =>
  pages.filter(([, , right]) => may(right)).map(([part, name]) =>
    h("a", { href: `${base}/${part}`, "aria-current": part === current && "page" }, t(`page.${name}`)));

function settings() {
  /** @param {string} name @param {string[][]} options @param {string} chosen @param {() => void} changed */
  const setting = (name, options, chosen, changed) => {
    const choice = select({ "aria-label": t(name), onchange: () => (localStorage.setItem(`onsale-${name}`, choice.value), changed()) }, options, chosen);
    return choice;
  };
  const themes = ["system", "light", "dark"].map((theme) => [theme, t(`theme.${theme}`)]);
  return h("footer", {},
    session && h("span", { class: "who" }, `${session.key_id} · ${word("role", session.role)}`),
    setting("language", [["en", "English"], ["zh", "中文"]], language, () => location.reload()),
    setting("theme", themes, localStorage.getItem("onsale-theme") ?? "system", applyTheme),
    session && [button(t("keys"), showKeys), action(t("sign.out"), async () => (await send("DELETE", "/v1/session"), start(null)))]);
}

function applyTheme() {
  document.documentElement.dataset.theme = localStorage.getItem("onsale-theme") ?? "system";
  dispatchEvent(new Event("theme"));
}

function leave() {
  leaving.abort();
  leaving = new AbortController();
  document.querySelectorAll("dialog").forEach((dialog) => dialog.close());
  return leaving.signal;
}

/** @param {Api["Session"] | null} known @param {unknown} [why] Why there is no session. */
function start(known, why) {
  session = known;
  leave();
  document.body.className = known ? "" : "outside";
  if (!known) return void fill(document.body, fill(main, signIn(start, why)), settings());
  /** @param {SubmitEvent} event */
  const find = (event) => {
    event.preventDefault();
    location.hash = withQuery(may("orders:read") ? "#/orders" : "#/events", values(/** @type {HTMLFormElement} */ (event.target)));
  };
  search.placeholder = search.ariaLabel = t(may("orders:read") ? "search" : "catalogue.search");
  fill(document.body,
    button(t("skip"), () => main.focus(), "skip"),
    h("header", {}, link("Onsale", "#/", "brand"), nav, h("form", { role: "search", onsubmit: find }, search)),
    staleNotice, fill(main), settings(), notices);
  open();
}

/** Returns an event's heading with its tabs, and what its pages know of it. @param {string} id @param {string} part @param {AbortSignal} signal */
async function ofEvent(id, part, signal) {
  const path = `/v1/events/${encodeURIComponent(id)}`;
  /** @type {[Api["EventSummary"], Api["Listing"]]} */
  const [event, listing] = await Promise.all([get(path, signal), get(`${path}/listing`, signal)]);
  const [zone, badges] = [listing.zone || "UTC", h("span", { class: "badges" })];
  /** @param {Api["EventSummary"]} now */
  const showPhase = ({ phase, frozen }) => refill(badges, [phase, frozen], () => [
    h("span", { class: `badge ${frozen ? "bad" : phase}` }, word("phase", frozen ? "frozen" : phase)),
    event.test_mode && h("span", { class: "badge" }, t("event.test")),
    listing.draft && h("span", { class: "badge" }, t("event.draft")),
  ]);
  showPhase(event);
  const heading = h("div", { class: "heading" },
    h("div", { class: "bar" }, h("h1", {}, event.name), badges),
    h("p", { class: "quiet" }, moment(event.starts_at, zone), event.starts_at && event.venue && " · ", event.venue,
      event.series_id ? [" · ", link(t("series.all"), `#/events?series=${event.series_id}`)] : null),
    h("nav", { class: "tabs", "aria-label": t("nav.event") }, links(EVENT_PAGES, `#/events/${id}`, part)));
  return { heading, event, listing, zone, path, showPhase, href: `#/events/${id}` };
}

async function open() {
  if (!session) return;
  // The first release's page had an event's number alone.
  if (/^#\d+$/.test(location.hash)) return location.replace(`#/events/${location.hash.slice(1)}`);
  const signal = leave();
  const [address, query] = location.hash.replace(/^#\/?/, "").split("?");
  const [first, id, part = "", rest] = address.split("/");
  const isOfEvent = first === "events" && Boolean(id);
  const [, name, right] = (isOfEvent ? EVENT_PAGES : PAGES).find(([known]) => known === (isOfEvent ? part : first)) ?? [];
  fill(nav, links(PAGES, "#", first));
  main.ariaBusy = "true";
  /** @type {Child} */
  let heading = h("h1", {}, name ? t(`page.${name}`) : "Onsale");
  /** @type {Child} */
  let content;
  /** @type {Parameters<Page["follow"]>} */
  let followed = [[], {}];
  /** @type {Awaited<ReturnType<typeof ofEvent>> | undefined} */
  let about;
  try {
    if (!name || !may(right)) throw new Problem({ reason: name ? "FORBIDDEN" : "UNKNOWN_PATH" });
    about = isOfEvent ? await ofEvent(id, part, signal) : undefined;
    heading = about?.heading ?? heading;
    const module = await import(`./pages/${name === "orders" && rest ? "order" : name}.js`);
    const params = Object.fromEntries(new URLSearchParams(query));
    content = await module.open({ ...about, signal, params, rest, session, may, reload: open, follow: (/** @type {any} */ ...all) => (followed = all) });
  } catch (error) {
    content = problemBox(error, open);
  }
  if (signal.aborted) return;
  const [[topics, readers], showPhase] = [followed, about?.showPhase];
  const event = (/** @type {Api["EventSummary"]} */ now) => (showPhase?.(now), readers.event?.(now));
  follow(signal, (about ? ["event", ...topics] : topics).map((topic) => (about ? `${topic}:${id}` : topic)), { ...readers, event });
  document.title = [name && t(`page.${name}`), about && dated(about.event.name, about.event.starts_at_local), "Onsale"].filter(Boolean).join(" · ");
  fill(main, heading, content).ariaBusy = null;
  // On a phone the navigations scroll sideways.
  for (const row of document.querySelectorAll("nav")) {
    row.scrollLeft += (row.querySelector("[aria-current]")?.getBoundingClientRect().left ?? 0) - innerWidth / 3;
  }
  /** @type {HTMLElement} */ (main.querySelector("[data-focus]") ?? main).focus({ preventScroll: true });
  dispatchEvent(new Event("opened"));
}

function showKeys() {
  const pages = [...PAGES, ...EVENT_PAGES].filter(([, , right]) => may(right));
  const rows = pages.map((page) => [`g ${page[3]}`, (EVENT_PAGES.includes(page) ? `${t("column.event")}: ` : "") + t(`page.${page[1]}`)]);
  const all = [["/", search.placeholder], ["?", t("keys")], ...rows, ["← ↑ → ↓ Page Enter + − 0", t("keys.map")]];
  tell(t("keys"), table(t("keys"), [t("keys.key"), t("keys.does")], all.map(([key, does]) => [h("kbd", {}, key), does])));
}

let goAt = 0;
addEventListener("keydown", (event) => {
  const isTyped = event.target instanceof Element && event.target.closest("input, textarea, select, dialog");
  if (!session || isTyped || event.ctrlKey || event.metaKey || event.altKey) return;
  const wentAt = goAt;
  goAt = event.key === "g" ? Date.now() : 0;
  if (event.key === "/") {
    event.preventDefault();
    search.select();
  } else if (event.key === "?") showKeys();
  else if (Date.now() - wentAt < 1500) {
    const ofEvent = /^#\/events\/\d+/.exec(location.hash)?.[0];
    const [page, eventPage] = [PAGES, EVENT_PAGES].map((pages) => pages.find(([, , right, key]) => key === event.key && may(right)));
    if (page) location.hash = `#/${page[0]}`;
    else if (eventPage && ofEvent) location.hash = `${ofEvent}/${eventPage[0]}`;
  }
});

/** Begins with the link of a first start, or with the session that the browser has. */
async function enter() {
  const secret = /^#enter=(.*)/.exec(location.hash)?.[1];
  if (secret) history.replaceState(null, "", "#/");
  const known = () => get("/v1/session");
  const entered = secret ? send("POST", "/v1/session", { link: secret }).catch((why) => known().catch(() => Promise.reject(why))) : known();
  await entered.then(start, (why) => start(null, secret || why.reason !== "UNAUTHENTICATED" ? why : null));
}

addEventListener("hashchange", () => (location.hash.startsWith("#enter=") ? enter() : (scrollTo(0, 0), open())));
addEventListener("signed-out", () => session && start(null, new Problem({ reason: "SESSION_ENDED" })));
document.documentElement.lang = language;
// The first release's page kept a key there.
localStorage.removeItem("onsale-key");
applyTheme();
enter();
