// An organiser's agents and the platform's partners: invitations, exclusions and links to their statements.

import { upcomingFirst } from "../agents/home.js";
import { wideKeysWarning } from "../agents/keys.js";
import { assign } from "../agents/terms.js";
import { get, send, url, withQuery } from "../api.js";
import { action, formDialog, submit } from "../ask.js";
import { badge, callout, empty, iconButton, panel } from "../components.js";
import { bar, button, field, h, input, link, mutedText, select } from "../dom.js";
import { icon } from "../icons.js";
import { organisers } from "../setup/organiser.js";
import { remove, renewLink, showLink } from "../team/member.js";
import { language, nameWithDate, t, word } from "../text.js";

/**
 * @param {Page} page
 * @param {string} organiser
 */
const invite = (page, organiser) =>
  formDialog(
    t("agents.invite"),
    [
      input(t("column.name"), "name", { required: true, maxlength: 80 }, t("agents.name.hint")),
      input(t("column.mail"), "email", { required: true, inputmode: "email", autocapitalize: "off" }),
      mutedText(t("agents.invite.hint")),
    ],
    async ({ name, email }, key) => {
      const body = { name, email, language, console_url: url("/") };
      showLink(page, (await send("POST", withQuery("/v1/agents", { organiser }), body, key)).invitation);
    },
    submit(t("team.invite.submit")),
  );

/**
 * @param {Page} page
 * @param {Api["TeamMember"]} member
 */
function person(page, member) {
  const [name, isActive] = [member.username, member.status === "active"];
  const label = t(isActive ? "team.reset" : "team.resend");
  return bar(
    h("span", { class: "team-wrap" }, name),
    !isActive && badge(word("team.status", member.status), "dot info"),
    member.can_edit && button(label, () => renewLink(page, { ...member, name }, label), "ghost small"),
    member.can_remove && iconButton("trash", t("team.remove", { name }), () => remove(page, { ...member, name })),
  );
}

/**
 * @param {Page} page
 * @param {string} organiser
 * @param {Api["EventEntry"][]} events
 * @param {Api["AgentView"]} agent
 */
function row(page, organiser, events, agent) {
  const { partner_id, name, is_excluded, people } = agent;
  const path = /** @type {const} */ (`/v1/agents/${partner_id}`);
  /** @type {(event: Api["EventEntry"], label: string) => Child} */
  const eventLink = ({ event_id }, label) =>
    h("div", { class: "agent-event" }, link(label, `#/events/${event_id}/sellers`));
  const invitations = [
    ...agent.series_ids
      .flatMap((id) => events.find((one) => (one.series_id ?? one.event_id) === id) ?? [])
      .map((one) => eventLink(one, t("agents.all_dates", { name: one.season ?? one.name }))),
    ...events
      .filter((one) => agent.event_ids.includes(one.event_id))
      .map((one) => eventLink(one, nameWithDate(one.name, one.starts_at_local))),
  ];
  const excludeLabel = t(is_excluded ? "agents.admit" : "agents.exclude");
  const askToExclude = () =>
    formDialog(
      excludeLabel,
      agent.is_shop && !is_excluded
        ? callout("warn", t("agents.exclude.shop"))
        : mutedText(t(is_excluded ? "agents.admit.hint" : "agents.exclude.hint", { name })),
      (_, key) =>
        send("PUT", withQuery(`${path}/exclusion`, { organiser }), { is_excluded: !is_excluded }, key).then(
          page.reload,
        ),
    );
  const askToRemove = () =>
    formDialog(
      t("team.remove", { name }),
      mutedText(t("agents.remove.hint")),
      (_, key) => send("DELETE", withQuery(path, { organiser }), undefined, key).then(page.reload),
      submit(t("remove"), "danger"),
    );
  const isRemoved = agent.is_own && people.length + invitations.length === 0;
  return h(
    "li",
    { class: "agent" },
    h(
      "div",
      { class: "team-wrap" },
      bar(
        h("strong", {}, name),
        is_excluded && badge(t("agents.excluded"), "dot bad"),
        isRemoved && badge(t("agents.removed")),
      ),
      people.map((member) => person(page, member)),
      invitations.length ? invitations : !isRemoved && mutedText(t(agent.is_shop ? "agents.shop" : "agents.no_events")),
    ),
    bar(
      page.may("money:read") && link(t("agents.statement"), `#/statement?partner=${partner_id}`, "button small"),
      page.may("keys:manage") &&
        !isRemoved && [
          !agent.is_shop &&
            !is_excluded &&
            events.length > 0 &&
            action(t("agents.assign"), () => assign(page, agent, events), "small"),
          button(excludeLabel, askToExclude, "small"),
          agent.is_own && button(t("remove"), askToRemove, "small"),
        ],
    ),
  );
}

/** @param {Page} page */
export async function open(page) {
  const { session, signal } = page;
  const names = await organisers(session, signal);
  const organiser = session.organiser ?? page.params.organiser ?? names[0] ?? "";
  const [{ agents }, all, { keys }] = await Promise.all([
    get(withQuery("/v1/agents", { organiser }), signal),
    get("/v1/events", signal),
    get("/v1/keys", signal),
  ]);
  const events = upcomingFirst(all.events.filter((event) => event.organiser === organiser));
  const [own, partners] = [true, false].map((isOwn) =>
    agents.filter(({ is_own }) => is_own === isOwn).map((agent) => row(page, organiser, events, agent)),
  );
  const choice = select(
    { onchange: () => (location.hash = `#/agents?organiser=${encodeURIComponent(choice.value)}`) },
    [...new Set([organiser, ...names])].map((name) => [name, name || "–"]),
    organiser,
  );
  page.heading({
    subtitle: t("agents.subtitle"),
    actions:
      page.may("keys:manage") && button([icon("plus"), t("agents.invite")], () => invite(page, organiser), "primary"),
  });
  return [
    choice.length > 1 && h("div", { class: "team-scope" }, field(t("event.organiser"), choice)),
    wideKeysWarning(
      keys.filter(
        (key) =>
          key.organiser === organiser && !agents.some((it) => it.is_excluded && it.partner_id === key.partner_id),
      ),
      agents,
    ),
    panel(
      { title: t("agents.own"), icon: "users" },
      own.length ? h("ul", { class: "rows" }, own) : empty("mail", t("agents.empty"), t("agents.invite.hint")),
    ),
    partners.length > 0 &&
      panel(
        { title: t("agents.partners"), icon: "code", hint: t("agents.partners.hint") },
        h("ul", { class: "rows" }, partners),
      ),
  ];
}
