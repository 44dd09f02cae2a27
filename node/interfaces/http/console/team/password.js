// The fields in which a person chooses a password.

import { h, input } from "../dom.js";
import { t } from "../text.js";

/** @param {string} username Tells a password manager which account the password is for. */
export function newPassword(username) {
  const field = input(
    t("password.new"),
    "new_password",
    { type: "password", required: true, minlength: 10, autocomplete: "new-password" },
    t("password.hint"),
  );
  const revealBox = h("input", {
    type: "checkbox",
    onchange: () => field.querySelector("input")?.setAttribute("type", revealBox.checked ? "text" : "password"),
  });
  return [
    h("input", { hidden: true, autocomplete: "username", value: username }),
    field,
    h("label", { class: "check" }, revealBox, t("password.show")),
  ];
}
