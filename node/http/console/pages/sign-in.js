// The way in: a name with its password, or a key.

import { Problem, send } from "../api.js";
import { form, problemBox, submit } from "../ask.js";
import { card, h, input } from "../dom.js";
import { t } from "../text.js";

/** @param {Problem} error */
const wrongPassword = (error) => Promise.reject(error.reason === "UNAUTHENTICATED" ? new Problem({ reason: "WRONG_PASSWORD" }) : error);

/** @param {(session: Api["Session"]) => void} start @param {unknown} why */
export function signIn(start, why) {
  const fields = [
    input(t("sign.secret"), "secret", { type: "password", required: true, autofocus: true, autocomplete: "current-password" }, t("sign.secret.hint")),
    input(t("sign.name"), "name", { autocomplete: "username" }, t("sign.name.hint")),
  ];
  document.title = `${t("sign.in")} · Onsale`;
  return card(null, h("h1", {}, "Onsale"), why ? problemBox(why, () => location.reload()) : null,
    form(fields, submit(t("sign.in")), async ({ name, secret }) =>
      start(await (name.trim() ? send("POST", "/v1/session", { name, password: secret }).catch(wrongPassword) : send("POST", "/v1/session", { key: secret })))));
}
