// One form that creates an event or a series. It asks what is sold, and shows the fields of that kind.

import { get, send, withQuery } from "../api.js";
import { form, problemBox, submit } from "../ask.js";
import { choices, empty, panel } from "../components.js";
import { sampleButton, setUp, zoneField } from "../create.js";
import { field, fill, h, input, mutedText, select, values } from "../dom.js";
import { icon } from "../icons.js";
import { currencyFields } from "../products/fields.js";
import { KINDS, loadKind } from "../products/kinds.js";
import { isEvent } from "../sale-kinds.js";
import { hallPreview } from "../seat-map.js";
import { dateFields } from "../setup/date-fields.js";
import { organisers, rememberOrganiser } from "../setup/organiser.js";
import { addDates } from "../setup/performances.js";
import { guessCurrency } from "../terms/prices.js";
import { browserZone, t, toTimestamp } from "../text.js";

/** @typedef {import("../products/kinds.js").KindForm} KindForm */

const GENRES = ["theatre", "concert", "musical", "opera", "dance", "comedy", "family", "cinema", "talk", "sport"];
/** Keeps the form's values until the event is created, for example while its user draws a hall. */
const DRAFT = "onsale-new-event";
/** @type {KindForm} */
const PERFORMANCES = { uses: ["seating", "dates"] };

/** @param {number} capacity */
function standingPlan(capacity) {
  const name = t("new.standing.area");
  const position = { x: 0, y: 0 };
  const size = { width: 600, height: 400 };
  // The plan format declares a standing area in its label: `NAME [standing CAPACITY: CATEGORY]`.
  const text = { position: { x: 300, y: 200 }, text: `${name} [standing ${capacity}: ${name}]` };
  const area = { shape: "rectangle", rectangle: size, rotation: 0, position, text };
  return { name, size, categories: [{ name, color: "#2f5fd0" }], zones: [{ name, position, rows: [], areas: [area] }] };
}

/**
 * @param {KindForm} sold
 * @param {Record<string, string>} given
 * @param {string | undefined} start
 * @param {string} key
 */
async function sendEvent(sold, given, start, key) {
  const { name, organiser, venue, address, zone, seating, hall, capacity, mode, hours, currency, tax } = given;
  const starts_at = start && toTimestamp(start, zone);
  const about = {
    name: name.trim(),
    organiser: organiser?.trim(),
    venue,
    address,
    time_zone: zone,
    starts_at,
    ends_at:
      starts_at && hours && new Date(Date.parse(starts_at) + Math.round(Number(hours) * 60) * 60000).toISOString(),
    test_mode: mode === "test",
  };
  if (sold.describe) {
    const { starts_at = about.starts_at, ends_at = about.ends_at, ...edits } = sold.describe(given);
    const body = { event: { ...about, starts_at, ends_at }, edits: { currency, tax, ...edits } };
    return send("POST", "/v1/events-from-products", body, key);
  }
  if (seating === "hall" && !hall) throw new Error(t("new.hall.needed"));
  const plan = seating === "hall" ? await get(`/v1/halls/${hall}/plan`) : standingPlan(Number(capacity));
  return send("POST", "/v1/events", { ...about, plan }, key);
}

/**
 * @param {KindForm} sold
 * @param {Record<string, string>} given
 * @param {string[]} starts
 * @param {string} key
 */
async function create(sold, given, [first, ...others], key) {
  const event = await sendEvent(sold, given, first, key);
  sessionStorage.removeItem(DRAFT);
  // The hall editor has shown the plan's warnings.
  await setUp(
    { ...event, plan_warnings: [] },
    key,
    sold.opens?.(event) ?? (others.length ? `#/series/${event.event_id}/checklist` : "/checklist"),
    async (path, nextKey) => {
      await send("PUT", `${path}/listing`, { kind: given.kind, zone: given.zone }, nextKey());
      if (others.length) await addDates(event, others);
      await sold.finish?.(event, nextKey, given);
    },
  );
  // The event may have introduced an organiser, whose name the sidebar then shows.
  dispatchEvent(new Event("branding"));
}

/**
 * @param {HTMLFormElement} element
 * @param {Record<string, string>} saved
 */
function restore(element, saved) {
  for (const control of /** @type {NodeListOf<HTMLInputElement>} */ (element.querySelectorAll("[name]"))) {
    if (!(control.name in saved)) continue;
    // Another kind may use the name of a radio group for a different field, which must not leave the group empty.
    if (control.type === "radio") control.checked ||= saved[control.name] === control.value;
    else if (control.type === "checkbox") control.checked = saved[control.name] === control.value;
    else control.value = saved[control.name];
  }
}

/** @param {Page} page */
export async function open(page) {
  const { session, signal, params, heading } = page;
  const [saved, { events }, names] = await Promise.all([
    get("/v1/halls", signal),
    get("/v1/events?newest=5", signal),
    organisers(session, signal),
  ]);
  const halls = saved.halls.filter(({ seats, standing }) => seats + standing > 0);
  // The organiser's newest event, apart from the sample, supplies the default venue and time zone.
  const latestEvent = events
    .filter(isEvent)
    .filter(({ organiser, venue }) => organiser === names[0] && venue !== t("sample.venue"))
    .sort((a, b) => b.event_id - a.event_id)[0];
  heading({
    back: [t("page.catalogue"), "#/events"],
    subtitle: t("new.subtitle"),
    actions: sampleButton([icon("flask"), t("start.sample")], "ghost"),
  });

  function keepDraft() {
    // A form's values lack its unticked boxes.
    const boxes = /** @type {NodeListOf<HTMLInputElement>} */ (element.querySelectorAll("[type=checkbox][name]"));
    const unticked = Object.fromEntries([...boxes].map(({ name }) => [name, ""]));
    sessionStorage.setItem(DRAFT, JSON.stringify({ ...unticked, ...values(element), ...sold.draft?.() }));
    if (!session.organiser) rememberOrganiser(values(element).organiser);
  }
  const drawHallLink = h(
    "a",
    { href: withQuery("#/halls/new", { then: "#/new" }), class: "button" },
    icon("plus"),
    t("start.draw"),
  );
  const hall = select(
    { name: "hall", onchange: showHall },
    halls.map(({ hall_id, name, seats, standing }) => [
      hall_id,
      t("new.hall.option", { name, count: seats + standing }),
    ]),
  );
  const dates = dateFields();
  const preview = h("div", { class: "setup-hall" });
  const submitButton = submit("");
  const seated = h(
    "fieldset",
    { class: "form" },
    halls.length
      ? [h("div", { class: "setup-when" }, field(t("new.hall"), hall), drawHallLink), preview]
      : h("div", { class: "inset" }, empty("seat", t("new.hall.none"), t("new.hall.none.hint"), drawHallLink)),
  );
  const standing = h(
    "fieldset",
    {},
    input(
      t("new.capacity"),
      "capacity",
      { type: "number", min: 1, max: 1000000, required: true },
      t("new.capacity.hint"),
    ),
  );
  /**
   * @param {string} name
   * @param {string[][]} options Value and icon.
   * @param {string} [chosen]
   */
  const radioCards = (name, options, chosen) =>
    choices(
      t(`new.${name}`),
      name,
      options.map(([value, symbol]) => ({
        value,
        icon: symbol,
        label: t(`new.${name}.${value}`),
        hint: t(`new.${name}.${value}.hint`),
      })),
      chosen,
    );
  const mode = radioCards("mode", [
    ["test", "flask"],
    ["real", "ticket"],
  ]);
  mode.querySelector("input")?.setAttribute("required", "");

  const seating = h(
    "fieldset",
    { class: "form" },
    radioCards(
      "seating",
      [
        ["hall", "seat"],
        ["standing", "standing"],
      ],
      "hall",
    ),
    seated,
    standing,
  );
  const hours = h(
    "fieldset",
    { class: "halves" },
    input(
      t("new.hours"),
      "hours",
      { type: "number", min: 0.1, max: 10000, step: "any", value: 3, required: true },
      t("new.hours.hint"),
    ),
  );
  const when = h("fieldset", {}, panel({ title: t("new.when"), icon: "calendar" }, dates.element, hours));
  const firstZone = latestEvent?.time_zone?.includes("/") ? latestEvent.time_zone : browserZone;
  const zone = zoneField(firstZone);
  const money = h("fieldset", {}, currencyFields(firstZone));
  // The currency follows the time zone until its user chooses one.
  const followZone = () => restore(element, { currency: guessCurrency(values(element).zone) });
  zone.addEventListener("input", followZone);
  money.querySelector("select")?.addEventListener("input", () => zone.removeEventListener("input", followZone));
  const sells = radioCards("sells", [["performances", "stage"], ...Object.entries(KINDS)], "performances");
  const kindFields = h("div", { class: "form" }, when);
  const next = mutedText();
  const draft = {
    ...JSON.parse(sessionStorage.getItem(DRAFT) ?? "{}"),
    ...(params.hall && { hall: params.hall, seating: "hall" }),
  };
  /** @type {Record<string, KindForm>} */
  const kinds = { performances: PERFORMANCES };
  await Promise.all(
    Object.keys(KINDS).map(async (name) => {
      kinds[name] = await (await loadKind(name)).newEvent(page, draft.sells === name ? draft : undefined);
    }),
  );
  let sold = PERFORMANCES;

  const element = form(
    [
      panel(
        { title: t("new.what"), icon: "ticket" },
        sells,
        h(
          "div",
          { class: "setup-when" },
          input(t("event.name"), "name", { required: true, maxlength: 200, "data-focus": true }),
          field(
            t("event.kind"),
            select({ name: "kind" }, [
              ["", t("new.kind.other")],
              ...GENRES.map((kind) => [kind, t(`new.kind.${kind}`)]),
            ]),
          ),
        ),
        !session.organiser && [
          input(
            t("event.organiser"),
            "organiser",
            { required: true, maxlength: 200, value: names[0], list: "organisers" },
            t("new.organiser.hint"),
          ),
          h(
            "datalist",
            { id: "organisers" },
            names.map((value) => h("option", { value })),
          ),
        ],
        mode,
      ),
      panel(
        { title: t("new.where"), icon: "pin" },
        h(
          "div",
          { class: "halves" },
          input(t("event.venue"), "venue", { maxlength: 200, value: latestEvent?.venue }),
          input(t("event.address"), "address", { maxlength: 200, value: latestEvent?.address }),
        ),
        h("div", { class: "halves" }, zone),
        money,
        seating,
      ),
      kindFields,
    ],
    [submitButton, next],
    (formData, key) => create(sold, formData, sold.starts?.(formData) ?? (when.hidden ? [] : dates.checked()), key),
  );

  // Scrolling through the form must not zoom the map.
  preview.addEventListener("wheel", (event) => event.stopPropagation(), { capture: true, passive: true });
  async function showHall() {
    const id = hall.value;
    const map =
      id && (await hallPreview(`/v1/halls/${id}/layout`, signal).catch((error) => problemBox(error, showHall)));
    if (id === hall.value) fill(preview, map);
  }
  function update() {
    const chosen = kinds[values(element).sells];
    // Unused date fields leave the form, because their radio buttons would form one group with those of the kind.
    if (chosen !== sold) fill(kindFields, chosen.uses?.includes("dates") && when, chosen.element);
    sold = chosen;
    for (const [name, fields] of Object.entries({ seating, dates: when, currency: money })) {
      fields.hidden = fields.disabled = !sold.uses?.includes(name);
    }
    // Products say when the event ends.
    hours.hidden = hours.disabled = Boolean(sold.describe);
    standing.hidden = standing.disabled = values(element).seating !== "standing";
    seated.hidden = seated.disabled = !standing.hidden;
    fill(submitButton, t("new.create", { count: (sold === PERFORMANCES && dates.count()) || 1 }));
    fill(next, t(money.hidden ? "new.next" : "new.next.priced"));
  }
  if (params.hall && !kinds[draft.sells]?.uses?.includes("seating")) delete draft.sells;
  // The first round restores the kind, and the second its fields.
  restore(element, { sells: draft.sells });
  update();
  restore(element, draft);
  element.addEventListener("input", () => {
    update();
    keepDraft();
  });
  // Some lists read their fields only when the choice is complete.
  element.addEventListener("change", keepDraft);
  dates.update();
  update();
  await showHall();
  return h("div", { class: "narrow" }, element);
}
