// The dialogs that invite, change and remove a team member.

import { send, url } from "../api.js";
import { STAY_OPEN, formDialog, notify, rethrowPartial, showMessage, submit } from "../ask.js";
import { callout, copyable } from "../components.js";
import { check, field, h, input, link, mutedText, select } from "../dom.js";
import { icon } from "../icons.js";
import { browserZone, detail, language, t, time, toLocalTime, toTimestamp, word } from "../text.js";
import { derivedAccess } from "./derived-access.js";

/** @type {Record<string, string>} The roles in the order of the form, with their icons. */
export const ROLE_ICONS = {
  organiser: "calendar",
  "box-office": "ticket",
  scanner: "scan",
  auditor: "eye",
  operator: "settings",
  sre: "server",
};
/** These roles always belong to one organiser. */
export const STAFF_ROLES = ["organiser", "box-office", "scanner"];
/** The value of the option for typing a new organiser. It cannot clash with a name, because names are trimmed. */
const NEW_ORGANISER = " ";

/** @param {Api["TeamMember"]} member */
export const nameOf = ({ name, username }) => name || username;

/** @param {Api["TeamMember"]} member */
const pathOf = ({ key_id }) => /** @type {const} */ (`/v1/team/${encodeURIComponent(key_id)}`);

/** @param {Api["TeamMember"]} member */
const hasOnlyStaffRoles = ({ roles }) => roles.every((role) => STAFF_ROLES.includes(role));

/**
 * @param {string[]} offered
 * @param {string[]} chosen
 */
const roleFields = (offered, chosen) =>
  h(
    "fieldset",
    {},
    h("legend", {}, t("team.roles")),
    h(
      "div",
      { class: "choices team-roles" },
      Object.keys(ROLE_ICONS)
        .filter((role) => offered.includes(role))
        .map((role) =>
          h(
            "label",
            {},
            icon(ROLE_ICONS[role]),
            h("span", {}, h("strong", {}, word("role", role)), h("small", {}, word("team.role", role))),
            h("input", { type: "checkbox", name: `role:${role}`, checked: chosen.includes(role) }),
          ),
        ),
    ),
  );

/** @param {string | null} [until] */
const dayOf = (until) => (until ? toLocalTime(until, browserZone).slice(0, 10) : "");

/** @param {string | null} [until] */
const lastDayField = (until) =>
  input(t("team.until"), "day", { type: "date", max: "9998-12-31", value: dayOf(until) }, t("team.until.hint"));

/**
 * @param {Record<string, string>} formData
 * @param {string | null} [until] Keeps its time of day unless the day changes.
 */
function readSettings(formData, until) {
  const roles = Object.keys(ROLE_ICONS).filter((role) => formData[`role:${role}`]);
  if (!roles.length) throw new Error(t("team.roles.none"));
  return {
    name: formData.name,
    roles,
    until:
      formData.day === dayOf(until) ? until : formData.day ? toTimestamp(`${formData.day}T23:59`, browserZone) : null,
  };
}

/**
 * Lets the platform's staff choose an organiser. A mistyped name would give access to no events, so known ones are
 * listed.
 * @param {Api["Session"]} session
 * @param {string[]} organisers
 * @param {string} chosen
 */
export function organiserChoice(session, organisers, chosen = organisers[0] ?? NEW_ORGANISER) {
  const typed = h("input", { required: true, maxlength: 200, autocomplete: "off" });
  const typedField = field(t("team.organiser.name"), typed, t("team.organiser.name.hint"));
  const updateFields = () => (typedField.hidden = typed.disabled = list.value !== NEW_ORGANISER);
  const list = select(
    { onchange: updateFields },
    [...organisers.map((name) => [name, name]), ["", t("access.all")], [NEW_ORGANISER, t("team.organiser.new")]],
    chosen,
  );
  updateFields();
  /** @param {string[]} roles */
  function read(roles) {
    const name = typed.value.trim();
    const known = organisers.find((other) => other.toLowerCase() === name.toLowerCase());
    const organiser = session.organiser ?? (list.value === NEW_ORGANISER ? (known ?? name) : list.value);
    if (!organiser && (list.value === NEW_ORGANISER || roles.some((role) => STAFF_ROLES.includes(role)))) {
      throw new Error(t("team.organiser.needed"));
    }
    return organiser;
  }
  return { fields: !session.organiser && [field(t("team.organiser"), list), typedField], read };
}

/**
 * Reloads the list, and then shows a link and whether it was emailed.
 * @param {Page} page
 * @param {Api["MemberLink"]} made
 */
export function showLink({ reload }, { member, link: address, expires_at, emailed, email_error }) {
  const about = { name: nameOf(member), email: member.username, until: time(expires_at, browserZone) };
  const content = [
    emailed
      ? callout("good", t("team.link.sent", about))
      : callout(
          email_error ? "warn" : "info",
          h("p", {}, t("team.link.unsent", about)),
          email_error && h("p", {}, detail(email_error)),
          member.username.includes("@") && link(t("team.link.mail"), "#/settings/mail"),
        ),
    h("div", { class: "team-link" }, copyable(address)),
    mutedText(
      t("team.link.hint", about),
      /^(localhost$|127\.|\[::1\])/.test(new URL(address).hostname) && ` ${t("team.link.local")}`,
    ),
  ];
  addEventListener(
    "opened",
    () => showMessage(t(member.status === "invited" ? "team.link.invitation" : "team.link.reset", about), content),
    { once: true },
  );
  reload();
}

/**
 * @param {Page} page
 * @param {Api["TeamMember"]} member
 * @param {string} [key]
 */
const sendLink = async (page, member, key) =>
  showLink(page, await send("POST", `${pathOf(member)}/link`, { language, console_url: url("/") }, key));

/**
 * @param {Page} page
 * @param {Api["Team"]} team
 */
export function invite(page, { grantable_roles, organisers }) {
  const organiser = organiserChoice(page.session, organisers);
  const fields = [
    input(t("team.email"), "email", { required: true, inputmode: "email", autocapitalize: "none", autofocus: true }),
    input(t("column.name"), "name", { maxlength: 80 }),
    organiser.fields,
    roleFields(grantable_roles, []),
    lastDayField(),
  ];
  formDialog(
    t("team.invite"),
    fields,
    async (formData, key) => {
      const chosen = readSettings(formData);
      showLink(
        page,
        await send(
          "POST",
          "/v1/team",
          {
            ...chosen,
            email: formData.email,
            organiser: organiser.read(chosen.roles),
            language,
            console_url: url("/"),
          },
          key,
        ),
      );
    },
    submit(t("team.invite.submit")),
  );
}

/**
 * @param {Page} page
 * @param {Api["Team"]} team
 * @param {Api["TeamMember"]} member
 */
export function edit(page, { grantable_roles }, member) {
  const derived = derivedAccess(member);
  const fields = [
    input(t("column.name"), "name", { maxlength: 80, value: member.name }),
    roleFields(
      grantable_roles.filter((role) => member.organiser || !STAFF_ROLES.includes(role)),
      member.roles,
    ),
    lastDayField(member.until),
    derived.element,
  ];
  formDialog(
    t("team.edit", { name: nameOf(member) }),
    fields,
    async (formData, key) => {
      const settings = readSettings(formData, member.until);
      if (!(await derived.prepare(settings, formData))) return STAY_OPEN;
      const changed = await send("PUT", pathOf(member), settings, key);
      if (member.key_id === page.session.key_id) return location.reload();
      // A member who gains a role beyond `STAFF_ROLES` must accept a new invitation, so one is sent at once.
      if (changed.status === "invited" && hasOnlyStaffRoles(member) && !hasOnlyStaffRoles(changed)) {
        return sendLink(page, member).catch(rethrowPartial);
      }
      notify(t("saved"));
      page.reload();
    },
    submit(t("save")),
  );
}

/**
 * @param {Page} page
 * @param {Api["TeamMember"]} member
 * @param {string} title
 */
export const renewLink = (page, member, title) =>
  formDialog(
    title,
    mutedText(t(member.status === "active" ? "team.reset.hint" : "team.resend.hint", { name: nameOf(member) })),
    (_, key) => sendLink(page, member, key),
  );

/**
 * @param {Page} page
 * @param {Api["TeamMember"]} member
 */
export function remove({ reload }, member) {
  // Only organisers and operators who have accepted their invitation can have added members or API keys.
  const mayHaveCreatedKeys =
    !member.status.startsWith("invit") && member.roles.some((role) => ["organiser", "operator"].includes(role));
  const derived = derivedAccess(member);
  // A failure is reported when the form is submitted, which reads the list again.
  derived.show({}).catch(() => {});
  const fields = [
    mutedText(t("team.remove.hint")),
    derived.element,
    mayHaveCreatedKeys && check(t("team.remove.created"), "created", false),
  ];
  formDialog(
    t("team.remove", { name: nameOf(member) }),
    fields,
    async (formData, key) => {
      if (!(await derived.prepare({}, formData))) return STAY_OPEN;
      await send(
        "DELETE",
        `/v1/keys/${encodeURIComponent(member.key_id)}?with_created=${Boolean(formData.created)}`,
        undefined,
        key,
      );
      notify(t("team.removed", { name: nameOf(member) }));
      reload();
    },
    submit(t("remove"), "danger"),
  );
}
