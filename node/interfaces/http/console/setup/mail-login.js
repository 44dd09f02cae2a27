// The fields with which the mail server's form logs in: a password, or an OAuth client.

import { field, fill, h, input, select } from "../dom.js";
import { t } from "../text.js";

const MICROSOFT = /^https:\/\/login\.microsoftonline\.com\/([^/]+)\/oauth2\/v2\.0\/token$/;
const MICROSOFT_SCOPE = "https://outlook.office365.com/.default";
const GOOGLE = "https://oauth2.googleapis.com/token";

/** @type {Record<string, { host?: string, fields: string[] }>} */
const METHODS = {
  password: { fields: ["password"] },
  microsoft: { host: "smtp.office365.com", fields: ["tenant", "client_id", "client_secret"] },
  google: { host: "smtp.gmail.com", fields: ["client_id", "client_secret", "refresh_token"] },
  oauth: { fields: ["token_url", "scope", "client_id", "client_secret", "refresh_token"] },
};
const SECRETS = ["password", "client_secret", "refresh_token"];
/** Stored secrets are reused only while these stay the same, so they are never sent to another server. */
const BOUND = ["method", "host", "port", "security", "username", "tenant", "token_url", "scope", "client_id"];

/**
 * Returns the API's OAuth settings for the form's values.
 * @param {Record<string, string>} typed
 */
export function oauthSettings({ method, tenant, token_url, scope, client_id, client_secret, refresh_token }) {
  if (method === "password") return undefined;
  const client = { client_id, client_secret, refresh_token };
  if (method !== "microsoft") return { ...client, token_url: method === "google" ? GOOGLE : token_url, scope };
  const url = `https://login.microsoftonline.com/${encodeURIComponent(tenant.trim())}/oauth2/v2.0/token`;
  return { ...client, token_url: url, scope: MICROSOFT_SCOPE };
}

/**
 * Returns the form's values for a stored server.
 * @param {Api["MailSettings"]["server"]} server
 * @returns {Record<string, string | number | null | undefined>}
 */
function storedValues(server) {
  if (!server) return { method: "password" };
  const { oauth, ...rest } = server;
  if (!oauth) return { ...rest, method: "password" };
  const tenant = oauth.scope === MICROSOFT_SCOPE ? MICROSOFT.exec(oauth.token_url)?.[1] : undefined;
  const other = oauth.token_url === GOOGLE && !oauth.scope ? "google" : "oauth";
  return { ...rest, ...oauth, tenant, method: tenant ? "microsoft" : other };
}

/**
 * @param {Api["MailSettings"]["server"]} server
 * @param {(host: string) => void} useHost Called when the user chooses a provider.
 */
export function loginFields(server, useHost) {
  const stored = storedValues(server);
  const method = select(
    { name: "method" },
    Object.keys(METHODS).map((name) => [name, t(`smtp.method.${name}`)]),
    stored.method,
  );
  const [guide, secretHint] = [h("small", { class: "muted" }), h("small", { class: "muted" })];
  const fields = h("div", { class: "stack" });
  /** @param {string} name */
  const attributes = (name) =>
    SECRETS.includes(name)
      ? { type: "password", autocomplete: "new-password" }
      : { maxlength: 200, autocapitalize: "off", spellcheck: "false", required: name !== "scope", value: stored[name] };
  function draw() {
    fill(guide, t(`smtp.method.${method.value}.hint`));
    fill(
      fields,
      METHODS[method.value].fields.map((name) => input(t(`smtp.${name}`), name, attributes(name))),
    );
    fields.lastElementChild?.append(secretHint);
  }
  method.oninput = () => {
    const { host } = METHODS[method.value];
    if (host) useHost(host);
    draw();
  };
  draw();

  /** @param {Record<string, string>} typed */
  function update(typed) {
    const isKept =
      stored.username &&
      BOUND.every((name) => !(name in typed) || typed[name].trim() === String(stored[name])) &&
      !SECRETS.some((name) => typed[name]);
    for (const control of fields.querySelectorAll("input")) {
      // Another provider may need only one of its two secrets.
      if (SECRETS.includes(control.name)) {
        control.required = Boolean(typed.username) && !isKept && method.value !== "oauth";
      }
    }
    fill(secretHint, t(isKept ? "smtp.password.kept" : "smtp.password.hint"));
  }
  return { chooser: [field(t("smtp.method"), method), guide], fields, update };
}
