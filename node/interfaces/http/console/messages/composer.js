// The form for a message or a campaign, and the preview from which it is tested and sent.

import { get, send, withQuery } from "../api.js";
import { dialog, form, problemBox, submit } from "../ask.js";
import { callout } from "../components.js";
import { bar, button, card, field, fill, h, input, link, mutedText, select } from "../dom.js";
import { languageName, languagesOf } from "../setup/languages.js";
import { inLanguage, t, time } from "../text.js";

/** @param {Api["MailingText"]} text */
export const showText = ({ language, subject, body }) =>
  h(
    "section",
    { class: "card message-text", dir: "auto" },
    language && mutedText(languageName(language)),
    h("h3", {}, subject),
    h("p", {}, body),
  );

/** @param {Page} page */
async function buyerFields({ event, path, signal }) {
  const [{ products, types }, calendar] = await Promise.all([
    get(`${path}/products`, signal),
    get(`${path}/slots`, signal),
  ]);
  const any = ["", t("messages.any")];
  const sections = h("div");
  const day = h("input", { type: "date", name: "day", onchange: showSections });
  const scopes = ["date", "upcoming", "series"].map((scope) => [scope, t(`messages.${scope}`)]);
  const scope = select({ name: "scope", onchange: showSections }, scopes);
  async function showSections() {
    const asked = day.value;
    let options = products.filter((it) => it.sections.length === 1).map((it) => [it.sections[0], it.name]);
    fill(sections);
    try {
      if (calendar.day && asked) {
        const { slots } = await get(withQuery(`${path}/slots`, { day: asked }), signal);
        options = slots.map((slot) => [slot.section, `${slot.time} · ${slot.product}`]);
      }
      if (asked !== day.value || scope.value !== "date" || options.length < 2) return;
      fill(
        sections,
        field(t(calendar.day ? "messages.slot" : "messages.section"), select({ name: "section" }, [any, ...options])),
      );
    } catch (error) {
      fill(sections, problemBox(error, showSections));
    }
  }
  await showSections();
  const kinds = types.map(({ id, names }) => [id, inLanguage(names ?? {}) ?? id]);
  return [
    mutedText(t("messages.holders")),
    event.series_id ? field(t("messages.dates"), scope) : null,
    calendar.day && field(t("messages.day"), day, t("messages.day.hint")),
    sections,
    kinds.length > 1 && field(t("messages.type"), select({ name: "ticket_type" }, [any, ...kinds])),
  ];
}

/**
 * @param {Page} page
 * @param {string} organiser
 */
async function subscriberFields({ params, signal }, organiser) {
  const { tags } = await get(withQuery("/v1/customer-tags", { organiser }), signal);
  const options = [["", t("messages.all_subscribers")], ...tags.map(({ name }) => [name, name])];
  return field(t("messages.tag"), select({ name: "tag" }, options, params.tag), t("messages.tag.hint"));
}

/**
 * @param {Api["NewMailingInput"]} mailing
 * @param {string} zone
 * @param {() => void} done
 */
async function review(mailing, zone, done) {
  const { recipients, send_at, emails } = await send("POST", "/v1/mailings/preview", mailing);
  const tested = h("p", { role: "status" });
  const address = input(t("messages.test.to"), "to", { type: "email", required: true, autocomplete: "email" });
  const label = send_at ? t("messages.schedule", { time: time(send_at, zone, "start") }) : t("messages.send");
  dialog(t("messages.preview"), (close) =>
    h(
      "div",
      { class: "stack" },
      callout(
        recipients ? "info" : "warn",
        h("strong", { tabindex: -1, autofocus: true }, t("messages.count", { count: recipients })),
        send_at && h("p", {}, t("messages.count.later")),
      ),
      emails.map(showText),
      form([address, tested], submit(t("messages.test"), ""), async ({ to }, key) => {
        fill(tested);
        await send("POST", "/v1/mailings/test", { mailing, to }, key);
        fill(tested, t("messages.test.sent", { to }));
      }),
      form(null, [submit(label), button(t("messages.edit"), close)], async (_, key) => {
        await send("POST", "/v1/mailings", mailing, key);
        close();
        done();
      }),
    ),
  );
}

/**
 * @param {Page} page
 * @param {Api["MailingList"]} list
 * @param {string} back The address of the list.
 */
export async function composer(page, { organiser, time_zone }, back) {
  const { event } = page;
  const names = ["name", "organiser", ...(event ? ["event", "date", "venue"] : [])];
  const hint = t("messages.placeholders", { names: names.map((name) => `{${name}}`).join(" ") });
  const textFields = (/** @type {string} */ tag) => [
    input(t("emails.subject"), `subject:${tag}`, { required: !tag, maxlength: 200, dir: "auto" }),
    field(t("messages.text"), h("textarea", { name: `body:${tag}`, required: !tag, rows: 8, dir: "auto" }), hint),
  ];
  const tags = [""];
  const translations = h("div", { class: "stack" });
  const languages = (await languagesOf(organiser)).available.map(({ tag }) => [tag, languageName(tag)]);
  const language = select({ "aria-label": t("messages.language") }, languages);
  function addTranslation() {
    const tag = language.value;
    if (tags.includes(tag)) return;
    tags.push(tag);
    translations.append(h("fieldset", { class: "stack" }, h("legend", {}, languageName(tag)), textFields(tag)));
  }
  const fields = [
    await (event ? buyerFields(page) : subscriberFields(page, organiser)),
    textFields(""),
    translations,
    bar(language, button(t("messages.translate"), addTranslation)),
    input(
      t("messages.send_at"),
      "send_at",
      { type: "datetime-local" },
      t("messages.send_at.hint", { zone: time_zone }),
    ),
  ];
  const element = form(fields, [submit(t("messages.preview")), link(t("cancel"), back, "button")], (given) => {
    const { scope = "date", day, section, ticket_type, tag, send_at } = given;
    const audience = event
      ? {
          event_id: event.event_id,
          whole_series: scope !== "date",
          upcoming_only: scope === "upcoming",
          day,
          section: section ? Number(section) : null,
          ticket_type,
        }
      : { organiser, subscribers: true, tag };
    const texts = tags
      .map((language) => ({ language, subject: given[`subject:${language}`], body: given[`body:${language}`] }))
      .filter(({ language, subject, body }) => !language || subject || body);
    return review({ audience, texts, send_at }, time_zone, () => {
      element.reset();
      location.hash = back;
    });
  });
  page.guard(() => element.querySelector("textarea")?.value);
  return card(t(event ? "messages.write" : "messages.campaign"), element);
}
