// Moves an event to another hall: staff choose the hall, adjust the proposed seats, and confirm.

import { get, send } from "../api.js";
import { form, formDialog, notify, problemBox, submit } from "../ask.js";
import { callout, empty, panel, stats } from "../components.js";
import { bar, button, check, field, fill, h, input, link, mutedText, select, values } from "../dom.js";
import { seating } from "../move/seating.js";
import { detail, number, t, timeElement } from "../text.js";

/** @param {Page} page */
export async function open(page) {
  const [{ halls }, current] = await Promise.all([
    get("/v1/halls", page.signal),
    get(`${page.path}/layout?form=positions`, page.signal),
  ]);
  const toHalls = link(t("move.halls"), "#/halls", "button");
  if (!halls.length) return empty("seat", t("move.no_halls"), t("move.no_halls.hint"), toHalls);

  const result = h("div", { class: "move" });
  const venue = h("input", { name: "venue", required: true });
  const hall = select({ name: "hall_id", required: true, onchange }, [
    ["", ""],
    ...halls.map(({ hall_id, name }) => [hall_id, name]),
  ]);
  let isAdjusted = false;
  page.guard(() => isAdjusted);

  function onchange() {
    if (venue.value === venue.defaultValue) venue.defaultValue = hall.selectedOptions[0].text;
    fill(result);
  }

  const fields = h(
    "div",
    { class: "pair" },
    field(t("move.hall"), hall),
    field(t("move.venue"), venue),
    input(t("move.address"), "address"),
    input(t("event.city"), "city"),
    input(t("move.refund"), "refund_until", { type: "datetime-local" }, t("move.refund.hint")),
  );
  const details = form(fields, [submit(t("move.propose")), toHalls], propose);

  async function propose() {
    /** @type {Api["MoveToHallInput"]} */
    let options = { hall_id: hall.value };
    /**
     * @param {Api["MoveToHallInput"]} more
     * @param {string} [key]
     */
    const post = (more, key) => {
      const { venue, address, city, refund_until } = values(details);
      const body = { ...options, venue, address, city: city || null, refund_until: refund_until || null, ...more };
      return send("POST", `${page.path}/plan/moves`, body, key);
    };
    let proposal = await post({ preview: true });
    const [summary, problem] = [h("div"), h("div")];
    const editor = await seating(page, hall.value, update);
    const choices = choiceForm(proposal, current, editor.sections, (chosen) => update([], chosen));
    const confirmButton = button(t("move.confirm"), confirm, "primary");

    /**
     * Keeps the places of `parties`, and proposes all others again.
     * @param {Api["AssignedPartyInput"][]} parties
     * @param {Api["MoveToHallInput"]} chosen
     */
    async function update(parties, chosen = {}) {
      result.ariaBusy = "true";
      choices.inert = true;
      try {
        proposal = await post({ ...chosen, parties, preview: true });
        options = { ...options, ...chosen };
        isAdjusted = parties.length > 0;
        fill(problem);
      } catch (error) {
        fill(problem, problemBox(error, null)).scrollIntoView({ block: "nearest" });
      }
      result.ariaBusy = null;
      choices.inert = false;
      show();
    }

    function show() {
      fill(summary, overview(proposal));
      confirmButton.disabled = proposal.parties.some(({ obstacle }) => obstacle);
      editor.show(proposal);
    }

    async function confirm() {
      // Staff should also see the purchases since the last proposal.
      await update(editor.assigned());
      if (confirmButton.disabled || problem.hasChildNodes()) return;
      const text = [
        h("p", {}, t("move.confirm.text", { venue: venue.value })),
        h("p", {}, t("move.confirm.refund"), " ", timeElement(proposal.refund_until, page.zone)),
        !values(details).address && callout("warn", t("move.confirm.no_address")),
        proposal.house_seats_lost > 0 && [
          callout("warn", t("move.confirm.house_seats")),
          check(t("move.confirm.sell_all"), "without_house_seats", false),
        ],
      ];
      const write = async (/** @type {object} */ entered, /** @type {string} */ key) => {
        const without_house_seats = "without_house_seats" in entered;
        await post({ parties: editor.assigned(), plan_version: proposal.plan_version, without_house_seats }, key);
        isAdjusted = false;
        notify(t("move.done", { venue: venue.value }));
        location.hash = `#/events/${page.event.event_id}`;
      };
      formDialog(t("move.title"), text, write, submit(t("move.confirm.send")));
    }

    fill(result, summary, choices, problem, editor.element, bar(confirmButton));
    show();
    result.scrollIntoView();
  }

  return [panel({ title: t("move.title"), icon: "pin", hint: t("move.hint") }, details), result];
}

/** @param {Api["HallMove"]} proposal */
function overview({ parties, capacity, warnings }) {
  const tickets = parties.flatMap(({ tickets }) => tickets);
  const stuck = parties.filter(({ obstacle }) => obstacle).length;
  return [
    stats([
      { label: t("move.tickets"), value: number(tickets.length), hint: t("move.capacity", { capacity }) },
      { label: t("move.unplaced"), value: number(tickets.filter(({ to }) => !to).length) },
      { label: t("move.split.count"), value: number(parties.filter(({ is_split }) => is_split).length) },
      { label: t("move.worse.count"), value: number(tickets.filter(({ is_worse }) => is_worse).length) },
    ]),
    stuck > 0 && callout("bad", t("move.stuck", { count: stuck })),
    warnings.map((warning) => callout("warn", h("p", { class: "sentence" }, detail(warning)))),
  ];
}

/**
 * Asks how the two halls correspond.
 * @param {Api["HallMove"]} proposal
 * @param {Api["Layout"]} current
 * @param {string[]} newSections
 * @param {(chosen: Api["MoveToHallInput"]) => unknown} onchosen
 */
function choiceForm({ categories, sections }, current, newSections, onchosen) {
  /**
   * @param {Record<string, string>} chosen
   * @param {(name: string) => string} label
   * @param {string[]} names
   */
  const selects = (chosen, label, names) =>
    Object.entries(chosen).map(([name, value]) => {
      const options = names.map((option) => [option, option || t("move.section.any")]);
      const control = select({}, options, value);
      control.addEventListener("change", () => (chosen[name] = control.value));
      return field(label(name), control);
    });
  const bands = current.categories.map(({ name }) => name);
  const element = h(
    "form",
    { class: "form" },
    h(
      "div",
      { class: "fields" },
      selects(categories, (name) => t("move.category", { name }), bands),
    ),
    h(
      "details",
      { open: Object.keys(sections).length <= 8 },
      h("summary", {}, t("move.sections")),
      h(
        "div",
        { class: "fields" },
        selects(sections, (name) => t("move.section", { name }), ["", ...newSections]),
      ),
      mutedText(t("move.sections.hint")),
    ),
    check(t("move.allow_worse"), "worse", false),
  );
  element.addEventListener("change", () =>
    onchosen({ categories, sections, allow_worse_places: "worse" in values(element) }),
  );
  return panel({ title: t("move.choices"), hint: t("move.choices.hint") }, element);
}
