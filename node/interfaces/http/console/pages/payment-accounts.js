// An organiser's payment accounts, with their webhooks and connection tests.

import { get, send } from "../api.js";
import { action, formDialog, notify, showMessage, submit } from "../ask.js";
import { badge, callout, empty, panel } from "../components.js";
import { bar, button, field, fill, h, mutedText, select } from "../dom.js";
import { comparisonSection } from "../payments/comparison.js";
import { organisers } from "../setup/organiser.js";
import { editAccount, isConnect, pathOf, testButton, titleOf, webhook } from "../setup/payment-account.js";
import { t } from "../text.js";

/**
 * @param {Page} page
 * @param {Api["PaymentAccount"]} account
 * @param {{force?: boolean, use_shared_accounts?: boolean}} choices
 * @param {string} key
 * @returns {Promise<void>}
 */
async function remove(page, account, choices, key) {
  const { is_deleted, is_last_account, unfinished_payments, paid_orders } = await send(
    "DELETE",
    `${pathOf(account.name)}?force=${Boolean(choices.force)}&use_shared_accounts=${Boolean(choices.use_shared_accounts)}`,
    undefined,
    key,
  );
  await page.reload();
  if (is_deleted) return notify(t("accounts.deleted"));
  if (is_last_account) {
    formDialog(
      t("accounts.kept.title"),
      h("p", {}, t("accounts.kept.last")),
      (_, newKey) => remove(page, account, { ...choices, use_shared_accounts: true }, newKey),
      submit(t("accounts.use_shared"), "danger"),
    );
    return;
  }
  // The server only deactivated the account, because payments or refunds may still need it. Forced deletion is offered
  // on a second attempt, when the account was already inactive, and never while payments are unfinished.
  const why = unfinished_payments ? "unfinished" : paid_orders ? "paid" : "unavailable";
  const explanation = h("p", {}, t(`accounts.kept.${why}`, { count: unfinished_payments || paid_orders }));
  if (account.is_active || unfinished_payments) return showMessage(t("accounts.kept.title"), explanation);
  formDialog(
    t("accounts.kept.title"),
    [explanation, callout("warn", t("accounts.force.hint"))],
    (_, newKey) => remove(page, account, { force: true }, newKey),
    submit(t("accounts.force"), "danger"),
  );
}

/**
 * Makes Stripe send a webhook, and waits until this node has counted one.
 * @param {Page} page
 * @param {Api["PaymentAccount"]} account
 * @param {HTMLElement} outcome
 */
async function testWebhook(page, account, outcome) {
  const fetchAccount = () =>
    get("/v1/payment-accounts").then(
      (/** @type {Api["PaymentAccounts"]} */ { accounts }) =>
        accounts.find(({ name }) => name === account.name) ?? account,
    );
  const before = await fetchAccount();
  await send("POST", `${pathOf(account.name)}/test?payment_in=USD`, {});
  fill(outcome, callout("info", t("accounts.ping.waiting")));
  for (let second = 0; second < 30 && !page.signal.aborted; second++) {
    const latest = await fetchAccount();
    if (latest.webhooks_rejected > before.webhooks_rejected) {
      return fill(outcome, callout("bad", t("accounts.rejected", { count: latest.webhooks_rejected })));
    }
    if (latest.webhooks_accepted > before.webhooks_accepted) {
      return fill(outcome, callout("good", t("accounts.ping.passed")));
    }
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
  return fill(outcome, callout("warn", t("accounts.ping.silent")));
}

/**
 * @param {Page} page
 * @param {Api["PaymentAccounts"]} list
 * @param {Api["PaymentAccount"]} account
 * @param {Api["PaymentComparison"]} [comparison]
 */
function accountCard(page, list, account, comparison) {
  const { name, kind, settings, is_active, webhooks_accepted: accepted, webhooks_rejected: rejected } = account;
  const outcome = h("div", { role: "status" });
  const actions = page.may("money:refund") && [
    testButton(outcome, () => send("POST", `${pathOf(name)}/test`, {})),
    // Only operators receive `platforms`, and only they may change Stripe Connect accounts.
    (list.platforms || !isConnect(kind)) && [
      button(t("edit"), () => editAccount(page, list, account.organiser, account)),
      !is_active &&
        action(t("accounts.activate"), (key) =>
          send("PUT", pathOf(name), { is_active: true }, key).then(() => page.reload()),
        ),
      button(
        t("remove"),
        () =>
          formDialog(
            titleOf(account),
            mutedText(t("accounts.remove.hint")),
            (_, key) => remove(page, account, {}, key),
            submit(t("remove"), "danger"),
          ),
        "ghost danger",
      ),
    ],
  ];
  const element = panel(
    { title: titleOf(account), icon: "card", hint: name, actions },
    bar(
      badge(t(is_active ? "accounts.active" : "accounts.inactive"), is_active ? "dot good" : "dot warn"),
      accepted > 0 && badge(t("accounts.accepted", { count: accepted })),
    ),
    !account.is_usable && callout("bad", t("accounts.unusable")),
    rejected > 0 && callout("warn", t("accounts.rejected", { count: rejected })),
    kind === "stripe_connect" &&
      mutedText(
        t("accounts.fee", {
          id: settings.account_id,
          percent: (settings.fee_percent ?? "0").replace(/[ %]+$/, ""),
          fixed: settings.fee_fixed ?? "0",
        }),
      ),
    webhook(kind, account.webhook_url),
    page.may("money:refund") &&
      ["stripe", "stripe_connect"].includes(kind) &&
      bar(action(t("accounts.ping"), () => testWebhook(page, account, outcome))),
    outcome,
    comparison && comparisonSection(page, comparison),
  );
  element.dataset.account = name;
  return element;
}

/** @param {Page} page */
export async function open(page) {
  const { params, session, signal } = page;
  const [all, { accounts: comparisons }] = await Promise.all([
    get("/v1/payment-accounts", signal),
    get("/v1/payment-comparisons", signal),
  ]);
  const comparisonOf = (/** @type {string} */ name) => comparisons.find((one) => one.account === name);
  const names = [...(await organisers(session, signal)), ...all.accounts.map((one) => one.organiser)];
  const organiser = session.organiser || (params.organiser ?? names[0] ?? "");
  // The accounts from the node's configuration file that this organiser can use.
  const { configured } = session.organiser
    ? all
    : await get(`/v1/payment-accounts?${new URLSearchParams({ organiser })}`, signal);
  const accounts = all.accounts.filter((one) => one.organiser === organiser || one.kind === "stripe_platform");
  const options = [...new Set([...names, organiser, ""])].map((name) => [name, name || t("settings.unnamed")]);
  const chooser = select(
    {
      onchange: () =>
        (location.hash = `#/payment-accounts?${new URLSearchParams({ ...params, organiser: chooser.value })}`),
    },
    options,
    organiser,
  );
  page.heading({
    back: params.then?.startsWith("#/") ? [t("page.checklist"), params.then] : undefined,
    actions: [
      !session.organiser && options.length > 1 && h("div", { class: "inline" }, field(t("event.organiser"), chooser)),
      page.may("money:refund") && button(t("accounts.add"), () => editAccount(page, all, organiser), "primary"),
    ],
  });
  return h(
    "div",
    { class: "stack" },
    configured.length > 0 && callout("info", t("accounts.configured", { names: configured.join(", ") })),
    accounts.length
      ? [mutedText(t("accounts.hint")), accounts.map((one) => accountCard(page, all, one, comparisonOf(one.name)))]
      : h("div", { class: "card" }, empty("card", t("accounts.none"), t("accounts.none.hint"))),
    // The accounts of the configuration file, and those of other organisers that need attention.
    comparisons
      .filter(({ account }) => !accounts.some(({ name }) => name === account))
      .filter((one) => configured.includes(one.account) || one.failure || one.differences.length > 0)
      .map((one) => panel({ title: one.account, icon: "card" }, comparisonSection(page, one))),
  );
}
