// What an event or a series still needs, where to add it, and the button that puts it on sale.
//
// A *performance* is one event of a series. `facts` has the server's checklist for each performance, in the same order.
// A *band* is a price category. A *scheduled* performance goes on sale automatically at a set time.

import { get } from "../api.js";
import { action, formDialog, submit } from "../ask.js";
import { badge, callout, copyable, panel } from "../components.js";
import { button, h, link, meter, mutedText } from "../dom.js";
import { icon } from "../icons.js";
import { invoiceWarning } from "../order/invoices.js";
import { detail, language, t, time } from "../text.js";
import { askForDates } from "./add-dates.js";
import { describe } from "./description.js";
import { chooseAccounts } from "./event-accounts.js";
import { changeAll, isScheduled, isUpcoming, pathOf } from "./performances.js";
import { latest, rehearsalPanel } from "./rehearsal.js";
import { leaveTestMode } from "./test-mode.js";

/** @typedef {import("./performances.js").Performance} Performance */
/**
 * @typedef {{name: string, icon: string, state: "done" | "missing" | "optional", text: string, control?: Child}} Item
 */

const READS_AT_ONCE = 4;

/** @param {string[]} names */
const listed = (names) => new Intl.ListFormat(language).format(names);

/**
 * Returns the address of a settings form that leads back here.
 * @param {string} tab
 * @param {Performance} performance
 */
const settingsLink = (tab, { organiser }) =>
  `#/settings/${tab}?${new URLSearchParams({ organiser, then: location.hash })}`;

/**
 * @param {Performance[]} performances
 * @param {AbortSignal} signal
 */
async function readFacts(performances, signal) {
  /** @type {Api["Checklist"][]} */
  const facts = [];
  while (facts.length < performances.length) {
    facts.push(
      ...(await Promise.all(
        performances
          .slice(facts.length, facts.length + READS_AT_ONCE)
          .map((one) => get(`${pathOf(one)}/checklist`, signal)),
      )),
    );
  }
  return facts;
}

/**
 * @param {Page} page
 * @param {Performance[]} performances
 * @param {Api["Checklist"][]} facts
 * @returns {Item[]}
 */
function items(page, performances, facts) {
  const [first] = performances;
  const [{ has_mail_server, missing_legal, payment_providers, sign_in_problem }] = facts;
  /** @param {(facts: Api["Checklist"]) => unknown} test */
  const where = (test) => performances.filter((_, index) => test(facts[index]));
  /**
   * Adds how many performances a sentence is about, unless it is about all.
   * @param {string} text
   * @param {Performance[]} some
   */
  const about = (text, some) =>
    some.length < performances.length ? t("checklist.some", { text, count: some.length }) : text;
  /**
   * @param {string} label
   * @param {string} tab
   * @param {Performance[]} some
   */
  const toForm = (label, tab, [one = first], className = "") =>
    link(t(label), `#/events/${one.event_id}/prices?tab=${tab}`, `button ${className}`);
  /**
   * @param {string} label
   * @param {string} tab
   */
  const toSettings = (label, tab) => link(t(label), settingsLink(tab, first), "button");

  // The performances that lack something: any prices (`unpriced`), the price of a band (`gaps`), a payment provider
  // (`unpaid`), email to buyers (`silent`) or a refund rule (`final`).
  const unpriced = where(({ currency }) => !currency);
  const gaps = where(({ unpriced_bands }) => unpriced_bands.length);
  const bands = [...new Set(facts.flatMap(({ unpriced_bands }) => unpriced_bands))];
  const unpaid = where((one) => !one.is_free && !one.payment_providers.length);
  const silent = where((one) => !one.sends_email);
  const tests = where((one) => one.test_mode);
  const testAccounts = [...new Set(facts.flatMap((one) => (one.is_free ? [] : one.test_accounts)))];
  const final = where((one) => !one.has_refund_rule);
  const isDescribed = performances.every(({ listing }) =>
    Object.values(listing.texts).some(({ description }) => description),
  );
  const providers = listed(
    payment_providers.map((name) => (name === "bank_transfer" ? t("checklist.payments.transfer") : name)),
  );
  /** @param {unknown[]} lacking */
  const state = (lacking) => (lacking.length ? "missing" : "done");
  const isOperator = page.may("sales:dump");
  /** @type {Item} */
  const backup = {
    name: "safe",
    icon: "server",
    state: "missing",
    text: t(isOperator ? "checklist.safe.missing" : "checklist.safe.ask"),
    control: isOperator && link(t("backup.open"), "#/backup", "button"),
  };
  return [
    ...(facts[0].awaits_backup ? [backup] : []),
    {
      name: "prices",
      icon: "tag",
      state: state([...unpriced, ...gaps]),
      text: unpriced.length
        ? about(t("checklist.prices.missing"), unpriced)
        : gaps.length
          ? about(t("checklist.prices.bands", { bands: listed(bands) }), gaps)
          : t("checklist.prices.done"),
      control: unpriced.length
        ? toForm("checklist.prices.set", "prices", unpriced, "primary")
        : toForm("checklist.prices.edit", "prices", gaps),
    },
    {
      name: "email",
      icon: "mail",
      state: state([...silent, ...sign_in_problem]),
      text: !has_mail_server
        ? t("checklist.email.missing")
        : silent.length
          ? about(t("checklist.email.off"), silent)
          : sign_in_problem.map((text) => detail(text)).join(" ") || t("checklist.email.done"),
      control:
        has_mail_server && silent.length
          ? toForm("checklist.email.policy", "files", silent)
          : toSettings(has_mail_server ? "checklist.email.edit" : "checklist.email.set", "mail"),
    },
    {
      name: "legal",
      icon: "file",
      state: state(missing_legal),
      text: missing_legal.length
        ? t("checklist.legal.missing", { parts: listed(missing_legal.map((part) => t(`checklist.legal.${part}`))) })
        : t("checklist.legal.done"),
      control: toSettings(missing_legal.length ? "checklist.legal.set" : "checklist.legal.edit", "legal"),
    },
    {
      name: "payments",
      icon: "card",
      state: state([...unpaid, ...testAccounts]),
      text: testAccounts.length
        ? t("checklist.payments.test_accounts", { accounts: listed(testAccounts) })
        : unpaid.length
          ? about(t(tests.length ? "checklist.payments.test" : "checklist.payments.missing"), unpaid)
          : payment_providers.length
            ? t("checklist.payments.done", { providers })
            : t("checklist.payments.free"),
      control: action(t(payment_providers.length ? "accounts.choose" : "accounts.add"), () =>
        chooseAccounts(page, performances),
      ),
    },
    {
      name: "real",
      icon: "flask",
      state: state(tests),
      text: tests.length ? about(t("checklist.real.missing"), tests) : t("checklist.real.done"),
      control: tests.length > 0 && action(t("testMode.leave"), () => leaveTestMode(page, tests)),
    },
    {
      name: "refunds",
      icon: "undo",
      state: final.length ? "optional" : "done",
      text: final.length ? about(t("checklist.refunds.missing"), final) : t("checklist.refunds.done"),
      control: toForm(final.length ? "checklist.refunds.set" : "checklist.refunds.edit", "refunds", final),
    },
    {
      name: "description",
      icon: "image",
      state: isDescribed ? "done" : "optional",
      text: t(isDescribed ? "checklist.description.done" : "checklist.description.missing"),
      control: action(t(isDescribed ? "checklist.description.edit" : "checklist.description.set"), () =>
        describe(page, performances[0]),
      ),
    },
  ];
}

/** @param {Item} item */
const row = ({ name, icon: symbol, state, text, control }) =>
  h(
    "li",
    { class: state, "data-item": name },
    h("span", { class: "emblem" }, icon(state === "done" ? "check" : symbol)),
    h(
      "div",
      { class: "grow" },
      h(
        "div",
        { class: "bar" },
        h("h3", {}, t(`checklist.${name}`)),
        state === "done"
          ? h("span", { class: "unseen" }, t("checklist.done"))
          : badge(t(`checklist.${state}`), state === "missing" ? "warn" : ""),
      ),
      mutedText(text),
    ),
    control,
  );

/**
 * Publishes performances and opens their sale. If anything required is missing, it asks first, except in test mode.
 * @param {Page} page
 * @param {Performance[]} performances
 * @param {import("./performances.js").Change} change
 */
export async function putOnSale(
  page,
  performances,
  change = { published: true, state: performances.every(isScheduled) ? undefined : "open" },
) {
  const facts = await readFacts(performances, page.signal);
  if (facts.some(({ awaits_backup, test_mode }) => awaits_backup && !test_mode)) {
    throw new Error(t(page.may("sales:dump") ? "checklist.safe.missing" : "checklist.safe.ask"));
  }
  const missing = items(page, performances, facts).filter(({ state }) => state === "missing");
  if (facts[latest(facts)].rehearsal.failed) {
    missing.push({ name: "rehearsal", icon: "flask", state: "missing", text: t("checklist.rehearsal.failed") });
  }
  const open = () => changeAll(page, performances, change);
  if (!missing.length || facts.every(({ test_mode }) => test_mode)) return open();
  formDialog(
    t("launch.incomplete"),
    missing.map(({ name, text }) => callout("warn", h("strong", {}, t(`checklist.${name}`)), h("p", {}, text))),
    open,
    submit(t("launch.anyway")),
  );
}

/**
 * Returns the panel with the state of the sale, the button that starts it, and the link to the shop.
 * @param {Page} page
 * @param {Performance[]} performances
 * @param {Api["Checklist"][]} facts
 */
function launch(page, performances, facts) {
  const shown = Math.max(
    0,
    performances.findIndex(({ event_id }) => event_id === page.event?.event_id),
  );
  const { shop_url, preview_url, shop_is_public } = facts[shown];
  // The performances that still need the button: unpublished, or neither on sale nor scheduled.
  const waiting = performances.filter(
    (one) => isUpcoming(one) && (one.listing.draft || !(one.phase === "open" || isScheduled(one))),
  );
  const scheduled = performances.find(isScheduled);
  const isTest = facts.every(({ test_mode }) => test_mode);
  const isPriced = facts.every(({ currency }) => currency);
  const stage = waiting.length
    ? "ready"
    : performances.some(({ phase }) => phase === "open")
      ? "open"
      : scheduled
        ? "scheduled"
        : "over";
  const verb = waiting.every(isScheduled) ? "publish" : isTest ? "test" : "sell";
  const start = action(
    [t(`launch.${verb}`, { count: waiting.length })],
    () => putOnSale(page, waiting),
    isPriced ? "primary" : "",
  );
  start.disabled = !isPriced;
  const href = preview_url ?? shop_url;
  return panel(
    { title: t(`launch.${stage}`), icon: "shop" },
    mutedText(
      t(
        stage === "ready" && !isPriced
          ? "launch.unpriced"
          : isTest && stage !== "over"
            ? "launch.hint.test"
            : `launch.hint.${stage}`,
      ),
    ),
    scheduled?.sale_opens_at &&
      callout("info", t("launch.opens", { time: time(scheduled.sale_opens_at, scheduled.time_zone ?? "") })),
    h(
      "div",
      { class: "setup-buttons" },
      stage === "ready" && start,
      isPriced &&
        page.event &&
        waiting.length > 1 &&
        waiting.includes(performances[shown]) &&
        action(t("launch.only"), () => putOnSale(page, [performances[shown]])),
      href &&
        h(
          "a",
          { href, target: "_blank", class: stage === "ready" ? "button" : "button primary" },
          t(stage === "ready" ? "launch.preview" : "launch.shop"),
          icon("external"),
        ),
      stage === "ready" &&
        isPriced &&
        !scheduled &&
        link(t("launch.later"), `#/events/${waiting[0].event_id}/prices?tab=window`, "button ghost"),
    ),
    stage !== "ready" && shop_url && copyable(shop_url),
    !shop_is_public && h("small", {}, t(shop_url ? "launch.local" : "launch.no_shop")),
  );
}

/**
 * @param {Page} page
 * @param {Performance[]} all One event, or the performances of a series.
 */
export async function checklist(page, all) {
  const performances = all.some(isUpcoming) ? all.filter(isUpcoming) : all.filter(({ phase }) => phase !== "cancelled");
  if (!performances.length) return callout("", t("checklist.cancelled"));
  const facts = await readFacts(performances, page.signal);
  const list = items(page, performances, facts);
  const done = list.filter(({ state }) => state === "done").length;
  const head = {
    title: t("checklist.title"),
    hint: all.length > 1 && t("checklist.series", { count: performances.length }),
    actions: h(
      "span",
      { class: "quiet" },
      t("checklist.progress", { done, all: list.length }),
      meter(done / list.length),
    ),
  };
  return h(
    "div",
    { class: "split" },
    panel(
      head,
      [...new Set(facts.flatMap(({ warnings }) => warnings))].map((warning) => callout("warn", detail(warning))),
      h("ul", { class: "rows setup-checklist" }, list.map(row)),
      invoiceWarning(
        [...new Set(facts.flatMap((one) => (one.currency && !one.is_free && one.missing_for_invoices) || []))],
        performances[0].organiser,
      ),
    ),
    h(
      "div",
      { class: "stack sticky" },
      launch(page, performances, facts),
      page.may("events:manage") && rehearsalPanel(performances, facts),
      page.may("keys:manage") &&
        panel(
          { title: t("launch.more") },
          h(
            "div",
            { class: "setup-links" },
            link([icon("users"), t("launch.team")], "#/team", "button ghost"),
            link([icon("brush"), t("launch.branding")], settingsLink("", all[0]), "button ghost"),
            !all[0].series_id &&
              all[0].starts_at &&
              button([icon("repeat"), t("series.add")], () => askForDates(page, all), "ghost"),
          ),
        ),
    ),
  );
}
