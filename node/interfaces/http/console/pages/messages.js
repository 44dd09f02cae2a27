// Messages, reminders and campaigns with their progress, for an organiser or for one event.

import { get, send, withQuery } from "../api.js";
import { action, formDialog, notify, problemBox, showMessage } from "../ask.js";
import { badge, callout, chips, empty, panel } from "../components.js";
import { bar, button, card, field, fill, h, link, mutedText, refill, select } from "../dom.js";
import { repeat } from "../live.js";
import { composer, showText } from "../messages/composer.js";
import { table } from "../table.js";
import { nameWithDate, number, t, timeElement } from "../text.js";

/** @type {Record<string, string>} */
const TONES = { scheduled: "info", sending: "info", paused: "warn", sent: "good" };

/**
 * Shows the name of an audience's time slot once it is known, and a general label until then.
 * @param {Api["Mailing"]["audience"]} audience
 * @param {Map<string, Promise<string | undefined>>} slotNames What this page has already requested.
 */
function sectionName({ event_id, day, section }, slotNames) {
  const label = h("span", {}, t("messages.one_section"));
  if (!event_id || !day) return label;
  const key = `${event_id}/${section}`;
  if (!slotNames.has(key)) {
    const name = get(withQuery(/** @type {const} */ (`/v1/events/${event_id}/slots`), { day }))
      .then(({ slots }) => slots.find((slot) => slot.section === section))
      .then((slot) => slot && `${slot.time} · ${slot.product}`)
      .catch(() => undefined);
    slotNames.set(key, name);
  }
  slotNames.get(key)?.then((name) => name && fill(label, name));
  return label;
}

/**
 * @param {Api["Mailing"]} mailing
 * @param {Map<string, Promise<string | undefined>>} slotNames
 */
function recipients({ audience, event_name }, slotNames) {
  if (audience.subscribers) return audience.tag ?? t("messages.all_subscribers");
  const parts = [
    audience.whole_series && t("messages.whole"),
    audience.day,
    audience.ticket_type,
    typeof audience.section === "number" && sectionName(audience, slotNames),
  ];
  const details = parts.filter(Boolean).flatMap((part) => [" · ", part]);
  return [link(event_name ?? "–", `#/events/${audience.event_id}/messages`), details];
}

/** @param {Api["Mailing"]} mailing */
function showFailures({ failures }) {
  const rows = failures.map(({ customer_id, cause }) => [
    customer_id ? link(t("messages.open_customer"), `#/customers/${customer_id}`) : "–",
    cause,
  ]);
  showMessage(t("messages.failures"), table(t("messages.failures"), [t("emails.to"), t("messages.cause")], rows));
}

/**
 * @param {Page} page
 * @param {Api["MailingList"]} list
 * @param {Api["Mailing"]} mailing
 * @param {Map<string, Promise<string | undefined>>} slotNames
 */
function row(page, { organiser, time_zone }, mailing, slotNames) {
  const { mailing_id, texts, state, sent, expected, retrying, failed, problem } = mailing;
  const isOpen = !["sent", "cancelled"].includes(state);
  const cancel = withQuery(/** @type {const} */ (`/v1/mailings/${mailing_id}/cancel`), { organiser });
  const resume = withQuery(/** @type {const} */ (`/v1/mailings/${mailing_id}/resume`), { organiser });
  const askToStop = () =>
    formDialog(t("messages.stop"), h("p", {}, t("messages.stop.hint")), (_, key) =>
      send("POST", cancel, undefined, key).then(page.reload),
    );
  return [
    texts.length
      ? button(texts[0].subject, () => showMessage(t("messages.text"), texts.map(showText)), "small message-text")
      : t("messages.reminder"),
    recipients(mailing, slotNames),
    timeElement(mailing.send_at, time_zone),
    badge(t(`messages.state.${state}`), TONES[state]),
    [
      h("div", {}, isOpen && expected > sent ? `${number(sent)} / ${number(expected)}` : number(sent)),
      retrying > 0 && mutedText(t("messages.retrying", { count: number(retrying) })),
      mailing.event_changed && mutedText(t("messages.event_changed")),
      problem && mutedText(problem),
      failed > 0 && button(t("messages.failed", { count: number(failed) }), () => showFailures(mailing), "small"),
    ],
    bar(
      state === "paused" &&
        action(t("messages.resume"), (key) => send("POST", resume, undefined, key).then(page.reload), "small"),
      isOpen && button(t("messages.stop"), askToStop, "small"),
    ),
  ];
}

/** @param {Page} page */
async function reminderSwitch({ path, signal, event }) {
  const current = Object((await get(`${path}/terms`, signal)).policy.values).event_reminder;
  const event_reminder = current ?? { before: "1 day" };
  const box = h("input", { type: "checkbox", role: "switch", checked: Boolean(current), onchange });
  const problem = h("div");
  /** @param {number} id */
  async function save(id) {
    const { text, values } = (await get(`/v1/events/${id}/terms`)).policy;
    const changed = { ...Object(values), event_reminder: box.checked ? event_reminder : undefined };
    await send("PATCH", `/v1/events/${id}/terms`, { policy: { base: text, values: changed } });
  }
  async function onchange() {
    box.disabled = true;
    try {
      await save(event.event_id);
      fill(problem);
      notify(t(box.checked ? "messages.reminder.on" : "messages.reminder.off"));
    } catch (error) {
      box.checked = !box.checked;
      fill(problem, problemBox(error, null, true));
    }
    box.disabled = false;
    box.focus();
  }
  async function saveSeries() {
    for (const { event_id, starts_at } of (await get(`${path}/series`)).events) {
      if (Date.parse(starts_at ?? "") > Date.now()) await save(event_id);
    }
    notify(t("messages.reminder.applied"));
  }
  const label =
    event_reminder.before === "1 day" ? t("messages.reminder.day") : t("messages.reminder.before", event_reminder);
  return panel(
    {
      title: t("messages.reminder"),
      hint: t("messages.reminder.hint"),
      actions: event.series_id ? action(t("messages.reminder.series"), saveSeries) : null,
    },
    h("label", { class: "check" }, box, label),
    problem,
  );
}

/** @param {Page} page */
export async function open(page) {
  const { event, params, session, signal } = page;
  const all = event ? [] : (await get("/v1/events", signal)).events;
  const names = [...new Set(all.map(({ organiser }) => organiser))].sort();
  const linked = all.find(({ event_id }) => String(event_id) === params.event)?.organiser;
  const owner = event ? {} : { organiser: session.organiser || (params.organiser ?? linked ?? names[0] ?? "") };
  const read = () => get(withQuery("/v1/mailings", { ...owner, event: event?.event_id, page: params.page }), signal);
  const first = await read();
  const href = `${event ? page.href : "#"}/messages`;
  const warning =
    !first.has_server && callout("warn", t("messages.no_server"), " ", link(t("emails.set_up"), "#/settings/mail"));
  if (page.parts[0] === "new") return [warning, await composer(page, first, withQuery(href, owner))];

  const events = all.filter(({ organiser }) => organiser === first.organiser);
  function chooseEvent() {
    const options = events.map(({ event_id, name, starts_at_local }) => [
      event_id,
      nameWithDate(name, starts_at_local),
    ]);
    formDialog(t("messages.write"), field(t("column.event"), select({ name: "id" }, options)), async ({ id }) => {
      location.hash = `#/events/${id}/messages/new`;
    });
  }
  page.heading({
    actions: [
      events.length > 0 && button(t("messages.write"), chooseEvent),
      link(t(event ? "messages.write" : "messages.campaign"), withQuery(`${href}/new`, owner), "button primary"),
    ],
  });
  const content = h("div", { class: "stack" });
  const headings = ["emails.subject", "emails.to", "curve.at", "column.state", "messages.sent"].map((key) => t(key));
  const slotNames = new Map();
  await repeat(signal, 2000, async () => {
    const list = content.hasChildNodes() ? await read() : first;
    const rows = list.mailings.map((mailing) => row(page, list, mailing, slotNames));
    refill(content, list, () => [
      list.mailings.some((it) => it.state === "paused" && !it.event_changed) && callout("warn", t("messages.paused")),
      rows.length
        ? table(t("page.messages"), [...headings, ""], rows)
        : empty("mail", t("messages.none"), t("messages.none.hint")),
      list.next_page ? link(t("messages.older"), withQuery(href, { ...owner, page: list.next_page })) : null,
    ]);
  });
  return [
    names.length > 1 &&
      chips(
        t("customer.organiser"),
        names.map((organiser) => [organiser || "–", withQuery(href, { organiser }), organiser === first.organiser]),
      ),
    warning,
    event && (await reminderSwitch(page)),
    card(null, content),
  ];
}
