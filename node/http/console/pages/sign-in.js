// The way in: a name with its password, or a key.

import { send } from "../api.js";
import { form, problemBox, submit } from "../ask.js";
import { card, h, input } from "../dom.js";
import { t } from "../text.js";

/** @param {(session: Api["Session"]) => void} start @param {unknown} why */
export function signIn(start, why) {
  const fields = [
    input(t("sign.secret"), "secret", { type: "password", required: true, autofocus: true, autocomplete: "current-password" }, t("sign.secret.hint")),
    input(t("sign.name"), "name", { autocomplete: "username" }, t("sign.name.hint")),
  ];
  document.title = `${t("sign.in")} · Onsale`;
  return card(null, h("h1", {}, "Onsale"), why ? problemBox(why, () => location.reload()) : null,
    form(fields, submit(t("sign.in")), async ({ name, secret }) =>
      start(await send("POST", "/v1/session", name.trim() ? { name, password: secret } : { key: secret }))));
}
