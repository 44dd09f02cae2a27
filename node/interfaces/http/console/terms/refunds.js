// The form for refund tiers, exchanges and transfers.
//
// It edits the `returns` table of the event's policy file. A *tier* refunds a percentage until some time `before` the
// start. `never` lists the ticket types that are not refundable.

import { choices, panel } from "../components.js";
import { bar, h } from "../dom.js";
import { t } from "../text.js";
import { Fields, addButton, group } from "./fields.js";

/** @typedef {import("./draft.js").Draft} Draft */

const RETURNS = ["policy", "returns"];
const TIERS = [...RETURNS, "refund_tiers"];

/**
 * Suggests a tier with a later deadline than the last one, and half its refund.
 * @param {import("./draft.js").Row} last
 */
function nextTier({ before = "", percent = "100" }) {
  const count = parseInt(before) || 0;
  const hours = /\d\s*w/i.test(before)
    ? count * 168
    : /\d\s*d/i.test(before)
      ? count * 24
      : /\d\s*h/i.test(before)
        ? count
        : 0;
  return {
    before: `${[48, 24, 2].find((one) => one < hours) ?? 0} hours`,
    percent: String(Math.floor(parseFloat(percent) / 2) || 0),
  };
}

/** The modes that refund in full, which are the values of `until`. */
const FULL = ["start", "end"];

/**
 * Returns when refunds are allowed: until the "start" or the "end", by "tiers", or "none". A missing table, or one with
 * only `until`, `never` and `booking_fees_too`, refunds in full. Any other table without tiers allows no refund.
 * @param {Draft} draft
 * @returns {string}
 */
function modeOf(draft) {
  const returns = draft.get(RETURNS);
  if (returns?.refund_tiers?.length) return "tiers";
  const keys = Object.keys(returns ?? { never: [] });
  const isFull = keys.length && keys.every((key) => ["until", "never", "booking_fees_too"].includes(key));
  return isFull ? (returns?.until ?? draft.saved.defaults.refunds_until) : "none";
}

/**
 * Rewrites the `returns` table so that `modeOf` gives this mode.
 * @param {Draft} draft
 * @param {string} mode
 */
function setMode(draft, mode) {
  const before = modeOf(draft);
  if (before === mode) return;
  const returns = (draft.values.policy.returns ??= {});
  delete returns.until;
  if (FULL.includes(mode)) {
    delete returns.refund_tiers;
    delete returns.exchange;
    if (mode !== draft.saved.defaults.refunds_until) returns.until = mode;
    if (!Object.keys(returns).length) draft.set(RETURNS, null);
    return;
  }
  // Limiting refunds must not stop upgrades to a pass.
  if (FULL.includes(before) && draft.values.policy.pass) returns.exchange = { before: "0 hours" };
  returns.refund_tiers = mode === "tiers" ? structuredClone(draft.initial.policy.returns?.refund_tiers ?? []) : [];
  if (mode === "tiers" && !returns.refund_tiers.length) returns.refund_tiers.push({ before: "7 days", percent: "100" });
}

/**
 * @param {Fields} fields
 * @param {string} [label] That of the percentage.
 */
const tierFields = (fields, label) =>
  h(
    "div",
    { class: "terms-tier" },
    fields.duration("before"),
    fields.percent("percent", { label, placeholder: "100" }),
    fields.amount("fee", { placeholder: "0" }),
  );

/** @param {Draft} draft */
export function refundsForm(draft) {
  const fields = new Fields(draft, RETURNS);
  const tiers = draft.rows(TIERS);
  let mode = modeOf(draft);
  const modes = choices(
    t("terms.refunds.mode"),
    "mode",
    ["start", "tiers", "none", "end"].map((value) => ({
      value,
      label: t(`terms.refunds.${value === "end" ? "always" : value}`),
      hint: t(`terms.refunds.${value === "end" ? "always" : value}.hint`),
    })),
    mode,
  );
  modes.addEventListener("input", ({ target }) => {
    mode = /** @type {HTMLInputElement} */ (target).value;
    draft.redraw();
  });
  const rows = tiers.map((_, index) => {
    const tier = new Fields(draft, [...TIERS, index]);
    // Passing null keeps the only tier from being removed.
    return tier.row(t("terms.tier", { number: index + 1 }), tierFields(tier), tiers.length > 1 ? undefined : null);
  });
  /** @param {boolean} isAllowed */
  const allowExchanges = (isAllowed) => {
    fields.set("exchange", isAllowed ? { before: "24 hours" } : null);
    draft.redraw();
  };
  const policy = new Fields(draft, ["policy"]);
  const { defaults } = draft.saved;
  const waitingList = policy.get("waiting_list");
  const reserves = waitingList ? !waitingList.notify_only : Boolean(defaults.reserve_for);
  const isFull = FULL.includes(mode);
  /** @param {boolean} isOn */
  const reserve = (isOn) => {
    policy.set("waiting_list", isOn ? { reserve_for: defaults.usual_reserve_for } : { notify_only: true });
    draft.redraw();
  };
  const transfers = ["gift", "none", "face value", "free"].map((option) => [option, t(`terms.transfer.${option}`)]);
  return h(
    "div",
    // Any edit can add or remove keys and so change the table's mode. The chosen mode is therefore applied again.
    { class: "stack", oninput: () => setMode(draft, mode) },
    panel(
      { title: t("terms.tab.refunds"), icon: "undo", hint: t("terms.refunds.hint") },
      group(
        RETURNS,
        modes,
        mode === "tiers" &&
          group(
            TIERS,
            rows,
            bar(addButton(draft, TIERS, t("terms.tier.add"), () => nextTier(tiers[tiers.length - 1]))),
          ),
      ),
      mode !== "none" && fields.check("booking_fees_too", {}, isFull),
      fields.types("never"),
    ),
    panel(
      { title: t("terms.exchanges"), icon: "repeat", hint: isFull && t("terms.exchanges.always") },
      !isFull && fields.check("exchange", { value: Boolean(fields.get("exchange")), set: allowExchanges }),
      fields.get("exchange") &&
        h(
          "div",
          { role: "group", "aria-label": t("terms.exchanges") },
          tierFields(new Fields(draft, [...RETURNS, "exchange"]), t("terms.exchange.percent")),
        ),
      policy.select("transfer", transfers),
    ),
    panel(
      { title: t("waitlist.title"), icon: "users", hint: t("waitlist.hint") },
      policy.check("waiting_list", { value: reserves, set: reserve }),
      reserves &&
        new Fields(draft, ["policy", "waiting_list"]).duration("reserve_for", {
          value: waitingList?.reserve_for ?? defaults.reserve_for,
        }),
    ),
  );
}
