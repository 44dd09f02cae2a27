// The dialog that connects or changes a payment account. Secrets are sent once, and never come back.

import { newKey, send, url } from "../api.js";
import { formDialog, notify, problemBox, submit } from "../ask.js";
import { callout, copyable } from "../components.js";
import { button, check, field, fill, h, input, mutedText, select, values } from "../dom.js";
import { has, t } from "../text.js";

const STRIPE = { secret_key: "secret", webhook_secret: "secret", api: "https://api.stripe.com" };

/**
 * @type {Record<string, Record<string, string>>} Each provider's settings, with the type of their control. "on" and
 * "off" are checkboxes with that default. A URL is the default of a text field.
 */
const KINDS = {
  stripe: STRIPE,
  paypal: {
    merchant_id: "text",
    client_id: "text",
    client_secret: "secret",
    webhook_id: "text",
    api: "https://api-m.paypal.com",
  },
  alipay: {
    app_id: "text",
    private_key: "key",
    alipay_key: "key",
    api: "https://openapi.alipay.com/gateway.do",
    mobile_web: "off",
  },
  wechatpay: {
    merchant_id: "text",
    app_id: "text",
    serial: "text",
    private_key: "key",
    api_v3_key: "secret",
    api_v2_key: "optional_secret",
    wechatpay_key_id: "text",
    wechatpay_key: "key",
    api: "https://api.mch.weixin.qq.com",
    h5: "on",
  },
  unionpay: {
    merchant_id: "text",
    serial: "text",
    private_key: "key",
    issuer: "key",
    api: "https://gateway.95516.com",
    file_api: "https://filedownload.95516.com",
    is_test: "off",
  },
  stripe_platform: STRIPE,
  stripe_connect: { platform: "platform", account_id: "text", fee_percent: "number", fee_fixed: "number" },
};

const STRIPE_EVENTS = "checkout.session.*, charge.refunded, charge.refund.updated, refund.*, charge.dispute.*";

/** @type {Record<string, string>} The providers at which a webhook must be registered, and its events. */
const WEBHOOK_EVENTS = {
  stripe: STRIPE_EVENTS,
  stripe_platform: STRIPE_EVENTS,
  paypal: "CHECKOUT.ORDER.APPROVED, PAYMENT.CAPTURE.*, PAYMENT.REFUND.*, CUSTOMER.DISPUTE.*",
};

/** @param {string} name */
export const pathOf = (name) => /** @type {const} */ (`/v1/payment-accounts/${name}`);

/** @param {string} kind */
export const isConnect = (kind) => kind.startsWith("stripe_");

/** @param {Api["PaymentAccount"]} account */
export const titleOf = ({ label, kind }) => label || t(`accounts.kind.${kind}`);

/**
 * @param {string} kind
 * @param {string} address
 */
export const webhook = (kind, address) =>
  kind in WEBHOOK_EVENTS && [
    mutedText(
      t(kind === "stripe_platform" ? "accounts.webhook.platform" : "accounts.webhook", {
        events: WEBHOOK_EVENTS[kind],
      }),
    ),
    copyable(address),
  ];

/**
 * A button that runs a connection test.
 * @param {HTMLElement} outcome Shows the result.
 * @param {() => Promise<unknown> | false} test
 */
export function testButton(outcome, test) {
  const control = button(t("accounts.test"), async () => {
    const running = !control.ariaBusy && test();
    if (!running) return;
    control.ariaBusy = "true";
    fill(outcome);
    fill(
      outcome,
      await running.then(
        () => callout("good", t("accounts.test.passed")),
        (error) =>
          error.reason === "CONFLICT"
            ? callout(
                "bad",
                h("strong", {}, t("accounts.test.failed")),
                h(
                  "p",
                  { lang: "en", class: "team-wrap" },
                  error.message.replace(/^the connection test failed: (refused[a-z ]*: )?/, ""),
                ),
              )
            : problemBox(error, null),
      ),
    );
    outcome.scrollIntoView({ block: "nearest" });
    control.ariaBusy = null;
  });
  return control;
}

/**
 * @param {string} name
 * @param {string} type
 * @param {string[]} platforms
 * @param {Api["PaymentAccount"]} [existing]
 */
function settingField(name, type, platforms, existing) {
  const key = `accounts.field.${name}`;
  const label = t(key);
  const value = existing?.settings[name];
  const hint = has(`${key}.hint`) ? t(`${key}.hint`) : undefined;
  const plain = { autocapitalize: "off", spellcheck: "false" };
  const secret = {
    ...plain,
    required: !existing && type !== "optional_secret",
    placeholder: existing && t("accounts.kept"),
  };
  switch (type) {
    case "secret":
    case "optional_secret":
      return input(
        label,
        name,
        {
          ...secret,
          type: "password",
          pattern: name === "webhook_secret" && "\\s*whsec_.+",
          autocomplete: "new-password",
        },
        hint,
      );
    case "key":
      return field(label, h("textarea", { ...secret, name, rows: 3, autocomplete: "off" }), t("accounts.key.hint"));
    case "on":
    case "off":
      return check(label, name, value ? value === "true" : type === "on");
    case "platform":
      return field(
        label,
        select(
          { name, required: true },
          platforms.map((one) => [one, one]),
          value,
        ),
      );
    case "number":
      return input(label, name, { value, inputmode: "decimal", placeholder: "0" }, hint);
    default:
      return input(label, name, { ...plain, required: true, value: value ?? (type === "text" ? "" : type) }, hint);
  }
}

/**
 * @param {Page} page
 * @param {Api["PaymentAccounts"]} list
 * @param {string} organiser
 * @param {Api["PaymentAccount"]} [existing]
 */
export function editAccount(page, { platforms, public_url }, organiser, existing) {
  // Only operators receive `platforms` and may set up Stripe Connect. A connected account needs an existing platform.
  const kinds = Object.keys(KINDS).filter((one) =>
    one === "stripe_connect" ? platforms?.length : platforms || !isConnect(one),
  );
  const kind = select(
    { name: "kind", disabled: Boolean(existing), onchange: showFields },
    kinds.map((one) => [one, t(`accounts.kind.${one}`)]),
    existing?.kind,
  );
  const publicUrlInput = h("input", {
    name: "public_url",
    inputmode: "url",
    value: existing?.public_url ?? (public_url || url("/").slice(0, -1)),
    oninput: showWebhook,
  });
  const fields = h("div", { class: "form" });
  const address = h("div", { class: "form" });
  const outcome = h("div", { role: "status" });
  // The user registers the webhook's address at the provider before saving here. That address contains the account's
  // name, so the name's random suffix is stored and survives a closed dialog.
  const suffixStorageKey = `onsale-payment-account ${organiser}`;
  const suffix = localStorage.getItem(suffixStorageKey) ?? newKey().slice(-6);
  localStorage.setItem(suffixStorageKey, suffix);
  const name = () => existing?.name ?? `${kind.value.replace("stripe_", "")}-${suffix}`;

  function showWebhook() {
    fill(address, webhook(kind.value, `${publicUrlInput.value.trim().replace(/\/+$/, "")}/payments/${name()}/webhook`));
  }
  function showFields() {
    fill(
      fields,
      Object.entries(KINDS[kind.value]).map(([setting, type]) =>
        settingField(setting, type, platforms ?? [], existing),
      ),
    );
    fill(outcome);
    showWebhook();
  }
  /**
   * @param {Record<string, string>} formData
   * @returns {Api["PaymentAccountFormInput"]}
   */
  const body = (formData) => ({
    organiser: kind.value === "stripe_platform" ? "" : organiser,
    kind: kind.value,
    label: formData.label,
    public_url: formData.public_url,
    requests_per_s: formData.requests_per_s ? Number(formData.requests_per_s) : undefined,
    settings: Object.fromEntries(
      Object.entries(KINDS[kind.value]).map(([setting, type]) => [
        setting,
        ["on", "off"].includes(type) ? setting in formData : formData[setting],
      ]),
    ),
  });
  const test = () =>
    Boolean(publicUrlInput.form?.reportValidity()) &&
    send("POST", `${pathOf(name())}/test`, body(values(/** @type {HTMLFormElement} */ (publicUrlInput.form))));

  showFields();
  formDialog(
    existing ? titleOf(existing) : t("accounts.add"),
    [
      existing && mutedText(t("accounts.edit.hint")),
      h(
        "div",
        { class: "pair" },
        field(t("accounts.kind"), kind),
        input(t("accounts.label"), "label", { maxlength: 200, value: existing?.label }),
      ),
      address,
      fields,
      h(
        "details",
        {},
        h("summary", {}, t("accounts.more")),
        h(
          "div",
          { class: "form" },
          field(t("accounts.public_url"), publicUrlInput, t("accounts.public_url.hint")),
          input(
            t("accounts.rate"),
            "requests_per_s",
            { type: "number", min: 0, max: 100000, value: existing?.requests_per_s },
            t("accounts.rate.hint"),
          ),
        ),
      ),
      outcome,
    ],
    async (formData, key) => {
      // Another tab has used this suffix meanwhile, so saving could overwrite its account.
      if (!existing && localStorage.getItem(suffixStorageKey) !== suffix) throw new Error(t("accounts.stale"));
      await send("PUT", pathOf(name()), body(formData), key);
      if (!existing) localStorage.removeItem(suffixStorageKey);
      notify(t("saved"));
      await page.reload();
    },
    [submit(t("save")), testButton(outcome, test)],
  );
}
