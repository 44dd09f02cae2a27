// The guide that the pairing dialog links to: how to give phones an HTTPS address.

import { card, h, mutedText } from "../dom.js";
import { t } from "../text.js";

export async function open() {
  return h(
    "div",
    { class: "narrow" },
    card(
      null,
      h("p", {}, t("pairing.guide.why")),
      h(
        "ol",
        { class: "pairing-steps" },
        h("li", {}, t("pairing.guide.name")),
        h("li", {}, t("pairing.guide.certificate")),
        h("li", {}, t("pairing.guide.configure"), h("pre", {}, '[http]\npublic_url = "https://office.example"')),
        h("li", {}, t("pairing.guide.try")),
      ),
      mutedText(t("pairing.guide.more")),
    ),
  );
}
