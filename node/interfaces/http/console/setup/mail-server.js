// The form for an organiser's mail server. Settings are saved only after a test email has gone through them.

import { get, Problem, send, stepKey } from "../api.js";
import { form, formDialog, submit } from "../ask.js";
import { callout, panel } from "../components.js";
import { button, field, h, input, mutedText, select, values } from "../dom.js";
import { language, t } from "../text.js";
import { loginFields, oauthSettings } from "./mail-login.js";

/** @type {Record<string, string>} The usual port for each kind of encryption. */
const PORTS = { starttls: "587", tls: "465", none: "25" };

/** @param {import("../pages/settings.js").Settings} settings */
export async function mailServerForm({ page, query, saved }) {
  const { server, is_sending, is_sign_in_off } = await get(`/v1/mail-server${query}`, page.signal);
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
  const login = loginFields(server, (name) => {
    [host.value, security.value, port.value] = [name, "starttls", PORTS.starttls];
  });
  const confirmRemove = () =>
    formDialog(
      t("smtp.remove"),
      mutedText(t("smtp.remove.hint")),
      (_, key) => send("DELETE", `/v1/mail-server${query}`, undefined, key).then(() => saved(t("saved"))),
      submit(t("smtp.remove"), "danger"),
    );

  const element = form(
    [
      ...login.chooser,
      field(t("smtp.host"), host),
      h("div", { class: "pair" }, field(t("smtp.security"), security), field(t("smtp.port"), port)),
      input(t("smtp.username"), "username", { ...textAttributes, value: server?.username }),
      login.fields,
      input(
        t("smtp.sender"),
        "sender",
        { ...textAttributes, required: true, value: server?.sender, inputmode: "email" },
        t("smtp.sender.hint"),
      ),
      input(t("smtp.per_day"), "per_day", { type: "number", min: 0, value: server?.per_day }, t("smtp.per_day.hint")),
      h("hr"),
      input(
        t("smtp.to"),
        "to",
        { type: "email", required: true, value: page.session.key_id.includes("@") ? page.session.key_id : null },
        t("smtp.to.hint"),
      ),
    ],
    [submit(t("smtp.save")), server && button(t("smtp.remove"), confirmRemove, "ghost danger")],
    async ({ to, host, port, security, username, password, sender, per_day, ...client }, key) => {
      /** @type {Api["MailServerInput"]} */
      const settings = {
        host,
        port: Number(port),
        security: /** @type {Api["MailServerInput"]["security"]} */ (security),
        username,
        password,
        sender,
        per_day: per_day ? Number(per_day) : undefined,
        oauth: oauthSettings(client),
      };
      let outcome = t("smtp.saved", { to });
      try {
        await send("POST", `/v1/mail-server/test${query}`, { server: settings, to, language }, stepKey(key, 1));
      } catch (error) {
        // A slow server has accepted the login, the sender and the recipient.
        if (!(error instanceof Problem && error.conflict.email === "unconfirmed")) throw error;
        outcome = t("smtp.saved.unconfirmed", { to });
      }
      await send("PUT", `/v1/mail-server${query}`, settings, key);
      await saved(outcome);
    },
  );

  element.addEventListener("input", () => login.update(values(element)));
  login.update(values(element));
  return h(
    "div",
    { class: "narrow stack" },
    server
      ? callout("good", t("smtp.own", { host: server.host }))
      : callout(is_sending ? "info" : "warn", t(is_sending ? "smtp.shared" : "smtp.none")),
    is_sign_in_off && callout("warn", t("smtp.sign_in_off")),
    panel({ title: t("smtp.title"), icon: "mail", hint: t("smtp.hint") }, element),
  );
}
