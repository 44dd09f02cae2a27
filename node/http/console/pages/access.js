// Who may come in: people, keys and partners.

import { get, send } from "../api.js";
import { ask, notify, submit, tell } from "../ask.js";
import { bar, button, card, field, h, input, quiet, select } from "../dom.js";
import { table } from "../table.js";
import { moment, momentOf, ownZone, t, word } from "../text.js";

const ROLES = ["organiser", "box-office", "scanner", "auditor", "sre", "operator", "partner"];

/** @param {Page} page @param {Api["PartnerView"][]} partners @param {boolean} isPerson */
function grant({ session, reload }, partners, isPerson) {
  const roles = ROLES.filter((role) => (session.role === "operator" || ["organiser", "scanner"].includes(role)) && !(isPerson && role === "partner"));
  const role = select({ name: "role", onchange: fit }, roles.map((name) => [name, word("role", name)]), isPerson ? "organiser" : "partner");
  const partner = select({ name: "partner", required: true }, partners.map(({ partner_id, name }) => [partner_id, name]));
  const organiser = h("input", { name: "organiser", value: session.organiser, readonly: Boolean(session.organiser), autocomplete: "off" });
  const partnerField = field(t("column.partner"), partner, partners.length ? undefined : t("access.partner.first"));
  function fit() {
    partnerField.hidden = partner.disabled = !["partner", "box-office"].includes(role.value);
    organiser.required = ["organiser", "box-office", "scanner"].includes(role.value);
  }
  fit();
  const fields = [
    input(t(isPerson ? "sign.name" : "access.holder"), "name", { required: true }, isPerson ? t("access.name.hint") : undefined),
    field(t("access.role"), role), partnerField, field(t("event.organiser"), organiser, t("access.organiser.hint")),
    input(t("access.expires"), "until", { type: "datetime-local" }, ownZone),
  ];
  ask(t(isPerson ? "access.invite" : "access.key"), fields, async (given, key) => {
    /** @type {Api["NewKey"]} */
    const made = await send("POST", "/v1/keys", {
      [isPerson ? "log_in" : "holder"]: given.name, role: given.role, organiser: given.organiser || undefined,
      partner_id: Number(given.partner) || undefined, until: given.until ? momentOf(given.until, ownZone) : undefined,
    }, key);
    // Shown even if the page cannot be read anew: there is no second chance.
    addEventListener("opened", () => tell(t(isPerson ? "access.password" : "access.secret", { name: made.key_id }), h("code", { class: "secret" }, made.key), quiet(t("access.once"))), { once: true });
    reload();
  });
}

/** @param {Page} page */
export async function open(page) {
  const { signal, may, reload, session } = page;
  /** @type {[Api["KeyList"], Api["PartnerList"]]} */
  const [{ keys }, { partners }] = await Promise.all([get("/v1/keys", signal), get("/v1/partners", signal)]);
  const done = () => (notify(t("done")), reload());
  /** @param {string} id */
  const revoke = (id) => ask(t("access.revoke"), quiet(t(id === session.key_id ? "access.revoke.own" : "access.revoke.hint")),
    (_, key) => send("DELETE", `/v1/keys/${encodeURIComponent(id)}`, undefined, key).then(done), submit(`${t("access.revoke")} ${id}`, "danger"));
  const rows = keys.map(({ key_id, holder, role, organiser, partner_id, until }) => [
    h("span", {}, key_id, holder && h("small", {}, holder)), word("role", role), organiser || t("access.all"),
    partners.find((partner) => partner.partner_id === partner_id)?.name, moment(until, ownZone), may("keys:manage") && button(t("access.revoke"), () => revoke(key_id)),
  ]);
  const addPartner = () => ask(t("access.partner"), input(t("column.name"), "name", { required: true }), ({ name }, key) => send("POST", "/v1/partners", { name }, key).then(done));
  return [
    card(t("access.keys"),
      rows.length > 0 && table(t("access.keys"), [t("column.name"), t("access.role"), t("event.organiser"), t("column.partner"), t("access.expires"), ""], rows),
      may("keys:manage") && bar(button(t("access.invite"), () => grant(page, partners, true), "primary"), button(t("access.key"), () => grant(page, partners, false)))),
    card(t("access.partners"),
      partners.length ? table(t("access.partners"), [t("column.name"), `#${t("column.number")}`, `#${t("column.channel")}`], partners.map((one) => [one.name, one.partner_id, one.channel])) : quiet(t("access.partners.none")),
      may("partners:manage") && !session.organiser && bar(button(t("access.partner"), addPartner))),
  ];
}
