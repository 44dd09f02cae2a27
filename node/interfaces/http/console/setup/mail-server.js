// The form for an organiser's mail server. Settings are saved only after a test email has gone through them.

import { get, send, stepKey } from "../api.js";
import { form, formDialog, submit } from "../ask.js";
import { callout, panel } from "../components.js";
import { button, field, fill, h, input, mutedText, select, values } from "../dom.js";
import { language, t } from "../text.js";

/** @type {Record<string, string>} The usual port for each kind of encryption. */
const PORTS = { starttls: "587", tls: "465", none: "25" };

/** @type {[RegExp, string][]} What to do about each kind of failure. */
const ADVICE = [
  [/not a public address/, "private"],
  [/SMTP login|\b53\d /, "login"],
  [/certificate/i, "certificate"],
  [/STARTTLS|corrupt message/, "encryption"],
  [/SMTP sender/, "sender"],
  [/SMTP (recipient|DATA|message)/, "recipient"],
  [/^cannot send/, "connection"],
];

/**
 * Puts advice before the server's own words.
 * @param {Error} error
 * @returns {never}
 */
function rethrowWithAdvice(error) {
  const kind = ADVICE.find(([pattern]) => pattern.test(error.message))?.[1];
  throw kind
    ? new Error(t(`smtp.failed.${kind}`, { cause: error.message.replace("cannot send the email: ", "") }))
    : error;
}

/** @param {import("../pages/settings.js").Settings} settings */
export async function mailServerForm({ page, query, saved }) {
  const { server, is_sending } = await get(`/v1/mail-server${query}`, page.signal);
  const port = h("input", {
    name: "port",
    type: "number",
    min: 1,
    max: 65535,
    required: true,
    value: server?.port ?? PORTS.starttls,
  });
  const security = select(
    { name: "security" },
    Object.keys(PORTS).map((kind) => [kind, t(`smtp.security.${kind}`)]),
    server?.security,
  );
  // The port and the encryption follow each other, but a custom port is left alone.
  security.oninput = () => {
    if (Object.values(PORTS).includes(port.value)) port.value = PORTS[security.value];
  };
  port.oninput = () => {
    security.value = ["tls", "starttls"].find((kind) => PORTS[kind] === port.value) ?? security.value;
  };
  const password = h("input", { name: "password", type: "password", autocomplete: "new-password" });
  const passwordHint = h("small");
  const textAttributes = { maxlength: 200, autocapitalize: "off", spellcheck: "false" };
  const host = h("input", {
    ...textAttributes,
    name: "host",
    required: true,
    value: server?.host,
    placeholder: "smtp.example.org",
  });
  // Providers often give the server and its port as one address.
  host.onchange = () => {
    const parts = /^([^:]+):(\d+)$/.exec(host.value.trim());
    if (!parts) return;
    [, host.value, port.value] = parts;
    port.dispatchEvent(new Event("input", { bubbles: true }));
  };
  const confirmRemove = () =>
    formDialog(
      t("smtp.remove"),
      mutedText(t("smtp.remove.hint")),
      (_, key) => send("DELETE", `/v1/mail-server${query}`, undefined, key).then(() => saved(t("saved"))),
      submit(t("smtp.remove"), "danger"),
    );

  const element = form(
    [
      field(t("smtp.host"), host),
      h("div", { class: "pair" }, field(t("smtp.security"), security), field(t("smtp.port"), port)),
      h(
        "div",
        { class: "pair" },
        input(t("smtp.username"), "username", { ...textAttributes, value: server?.username }),
        h("label", { class: "field" }, h("span", {}, t("smtp.password")), password, passwordHint),
      ),
      input(
        t("smtp.sender"),
        "sender",
        { ...textAttributes, required: true, value: server?.sender, inputmode: "email" },
        t("smtp.sender.hint"),
      ),
      h("hr"),
      input(
        t("smtp.to"),
        "to",
        { type: "email", required: true, value: page.session.key_id.includes("@") ? page.session.key_id : null },
        t("smtp.to.hint"),
      ),
    ],
    [submit(t("smtp.save")), server && button(t("smtp.remove"), confirmRemove, "ghost danger")],
    async ({ to, host, port, security, username, password, sender }, key) => {
      /** @type {Api["MailServerInput"]} */
      const settings = {
        host,
        port: Number(port),
        security: /** @type {Api["MailServerInput"]["security"]} */ (security),
        username,
        password,
        sender,
      };
      await send("POST", `/v1/mail-server/test${query}`, { server: settings, to, language }, stepKey(key, 1)).catch(
        rethrowWithAdvice,
      );
      await send("PUT", `/v1/mail-server${query}`, settings, key);
      await saved(t("smtp.saved", { to }));
    },
  );

  function updatePasswordRequirement() {
    const formData = values(element);
    // The stored password is reused only with the same connection settings, so it is never sent to another server.
    const keepsStoredPassword =
      server?.username &&
      /** @type {const} */ (["host", "port", "security", "username"]).every(
        (name) => formData[name] === String(server[name]),
      );
    password.required = Boolean(formData.username) && !keepsStoredPassword;
    fill(passwordHint, t(keepsStoredPassword ? "smtp.password.kept" : "smtp.password.hint"));
  }
  element.addEventListener("input", updatePasswordRequirement);
  updatePasswordRequirement();
  return h(
    "div",
    { class: "narrow stack" },
    server
      ? callout("good", t("smtp.own", { host: server.host }))
      : callout(is_sending ? "info" : "warn", t(is_sending ? "smtp.shared" : "smtp.none")),
    panel({ title: t("smtp.title"), icon: "mail", hint: t("smtp.hint") }, element),
  );
}
