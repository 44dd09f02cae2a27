// The card and the form for a team's identity provider.

import { get, send, url, withQuery } from "../api.js";
import { formDialog, notify, submit } from "../ask.js";
import { badge, copyable, panel } from "../components.js";
import { bar, button, check, h, input, mutedText } from "../dom.js";
import { t } from "../text.js";

/**
 * @param {Page} page
 * @param {string} organiser
 */
export async function providerPanel({ signal, may, reload }, organiser) {
  const path = withQuery("/v1/identity-provider", { organiser });
  const provider = await get(path, signal);
  const base = provider.console_url ? `${provider.console_url}/` : url("/");
  const onSaved = () => {
    notify(t("saved"));
    return reload();
  };
  const edit = () =>
    formDialog(
      t("sso"),
      [
        mutedText(t("sso.register")),
        copyable(`${base}sso/callback`),
        input(t("sso.name"), "name", { required: true, maxlength: 60, value: provider.name }, t("sso.name.hint")),
        input(
          t("sso.issuer"),
          "issuer",
          { required: true, inputmode: "url", value: provider.issuer },
          t("sso.issuer.hint"),
        ),
        input(t("sso.client"), "client_id", { required: true, value: provider.client_id }),
        input(
          t("sso.secret"),
          "client_secret",
          { type: "password", autocomplete: "new-password" },
          provider.has_secret ? t("sso.secret.kept") : undefined,
        ),
        check(t("sso.unverified"), "unverified", provider.trust_unverified_email),
      ],
      ({ name, issuer, client_id, client_secret, unverified }, key) => {
        const body = { name, issuer, client_id, client_secret: client_secret || undefined };
        return send("PUT", path, { ...body, trust_unverified_email: Boolean(unverified) }, key).then(onSaved);
      },
      submit(t("save")),
    );
  const turnOff = () =>
    formDialog(
      t("sso.off.title"),
      mutedText(t("sso.off.hint")),
      (_, key) => send("DELETE", path, undefined, key).then(onSaved),
      submit(t("sso.off"), "danger"),
    );
  const actions =
    may("keys:manage") &&
    (provider.issuer ? [button(t("edit"), edit), button(t("sso.off"), turnOff)] : button(t("sso.add"), edit));
  return panel(
    { title: t("sso"), icon: "lock", hint: t("sso.hint"), actions },
    provider.issuer && [
      bar(
        badge(t("sso.on"), "dot good"),
        h("strong", {}, provider.name),
        h("span", { class: "quiet team-wrap" }, provider.issuer),
      ),
      mutedText(t("sso.link")),
      copyable(`${base}#${new URLSearchParams({ team: organiser })}`),
    ],
  );
}
