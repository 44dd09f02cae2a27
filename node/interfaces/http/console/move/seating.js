// Shows a proposal on the new hall's map and as a list, and lets staff give a ticket another place.

import { notify } from "../ask.js";
import { badge, panel } from "../components.js";
import { bar, button, field, fill, h, link, mutedText } from "../dom.js";
import { BLOCKED, FREE, HELD, SOLD, STATES } from "../hall.js";
import { byPrice, labelledMap, legend } from "../seat-map.js";
import { seatName, t } from "../text.js";

const LISTED_MAX = 30;

/** @typedef {Api["ProposedParty"]} Party */
/** @typedef {{id: string, at: number}} Choice A party, and the position of one of its tickets. */

/** @param {Party} party */
const nameOf = ({ order_number }) => (order_number ? t("move.order", { number: `${order_number}` }) : t("move.hold"));

/** @param {Party} party */
const urgency = ({ obstacle, is_split, tickets }) =>
  obstacle ? 3 : is_split || tickets.some((it) => it.is_worse) ? 2 : Number(tickets.some((it) => it.is_wheelchair));

/**
 * @param {Page} page
 * @param {string} hallId
 * @param {(parties: Api["AssignedPartyInput"][]) => Promise<void>} onassign Must lead to a call of `show`.
 */
export async function seating(page, hallId, onassign) {
  /** @type {Map<string, Party>} */
  let parties = new Map();
  /** @type {Map<number, Choice>} */
  const occupants = new Map();
  /** @type {Choice | undefined} */
  let chosen;
  let firstSection = 0;
  let isSaving = false;
  const { element, hall, painter } = await labelledMap(`/v1/halls/${hallId}/layout`, page.signal, { onpick, stateOf });
  const [colouring, entries] = byPrice(hall);
  painter.colouring = colouring;
  const prompt = h("div", { class: "move-prompt", role: "status" });
  const list = h("div");
  const search = h("input", { type: "search", oninput: showChoice });

  /**
   * Returns a place's seat on the map, or -1.
   * @param {Api["MovePlace"] | null} [place]
   */
  const seatOf = (place) =>
    !place || hall.standing[place.section - firstSection] ? -1 : hall.first[place.section - firstSection] + place.seat;

  /** @param {Choice} [choice] */
  const ticketOf = (choice) => choice && parties.get(choice.id)?.tickets[choice.at];

  const assigned = () =>
    [...parties.values()].map(({ id, tickets }) => ({ id, tickets: tickets.map(({ from, to }) => ({ from, to })) }));

  /**
   * @param {number} seat
   * @returns {string}
   */
  function stateOf(seat) {
    const party = parties.get(occupants.get(seat)?.id ?? "");
    return party ? nameOf(party) : t(`seat.${STATES[hall.state[seat]]}`);
  }

  /**
   * @param {number} seat
   * @returns {void}
   */
  function onpick(seat) {
    const occupant = occupants.get(seat);
    const place = hall.locate(seat);
    if (!chosen) choose(occupant);
    else if (ticketOf(occupant) === ticketOf(chosen)) choose();
    else if (hall.state[seat] !== BLOCKED) moveTo({ ...place, section: firstSection + place.section }, occupant);
  }

  /**
   * @param {Api["MovePlace"]} to
   * @param {Choice} [occupant] Gets the chosen ticket's place in exchange.
   */
  async function moveTo(to, occupant) {
    const ticket = ticketOf(chosen);
    if (!chosen || !ticket || isSaving) return;
    const all = assigned();
    for (const { id, tickets } of all) {
      if (id === occupant?.id) tickets[occupant.at].to = ticket.to;
      if (id === chosen.id) tickets[chosen.at].to = to;
    }
    // The party's next ticket follows, so that a whole party takes one click for each seat.
    const { id, at } = chosen;
    chosen = { id, at: at + 1 };
    isSaving = true;
    await onassign(all);
    isSaving = false;
    if (parties.get(id)?.obstacle === "bad_assignment") notify(t("move.obstacle.bad_assignment"));
  }

  /** @param {Choice} [choice] */
  function choose(choice) {
    chosen = choice;
    showChoice();
  }

  /** @param {Party} party */
  function row(party) {
    const { id, order_number, obstacle, is_split, tickets } = party;
    const lines = tickets.map(({ from_name, to, to_name, is_wheelchair, is_worse }, at) => {
      const onclick = () => {
        choose({ id, at });
        if (seatOf(to) >= 0 && painter.isZoomed) painter.show(seatOf(to));
        painter.canvas.focus();
      };
      return h(
        "button",
        { type: "button", "aria-pressed": `${chosen?.id === id && chosen.at === at}`, onclick },
        h("strong", {}, to_name ? seatName(to_name) : t("move.unplaced")),
        h("small", {}, t("move.was", { place: seatName(from_name) })),
        is_wheelchair && badge(t("map.mark.accessible"), "info"),
        is_worse && badge(t("move.worse"), "warn"),
      );
    });
    const order = link(nameOf(party), `#/events/${page.event.event_id}/orders/${id}`);
    order.target = "_blank";
    return h(
      "li",
      {},
      h("div", {}, order_number ? order : nameOf(party), " ", is_split && badge(t("move.split"), "warn")),
      obstacle && h("p", {}, t(`move.obstacle.${obstacle}`)),
      lines,
    );
  }

  function showChoice() {
    const ticket = ticketOf(chosen);
    if (!ticket) chosen = undefined;
    const party = parties.get(chosen?.id ?? "");
    painter.chosen = new Set([seatOf(ticket?.to)].filter((seat) => seat >= 0));
    painter.repaint();
    const areas = hall.areas.map(({ section }) =>
      button(hall.sections[section].name, () => moveTo({ section: firstSection + section, seat: 0 }), "small"),
    );
    fill(
      prompt,
      party && ticket
        ? bar(
            t("move.pick", { party: nameOf(party), place: seatName(ticket.from_name) }),
            areas,
            button(t("move.pick.stop"), () => choose(), "small"),
          )
        : mutedText(t("move.adjust.hint")),
    );
    const query = search.value.trim().toLowerCase();
    const matches = (/** @type {Party} */ it) =>
      /^\d+$/.test(query)
        ? it.order_number === Number(query)
        : it.id === query || it.tickets.some(({ from_name }) => seatName(from_name).toLowerCase().includes(query));
    const found = [...parties.values()].filter((it) => !query || matches(it));
    const shown = found.sort((a, b) => urgency(b) - urgency(a)).slice(0, LISTED_MAX);
    if (party && !shown.includes(party)) shown.unshift(party);
    const scrolled = list.firstElementChild?.scrollTop ?? 0;
    fill(
      list,
      h("ul", { class: "move-parties" }, shown.map(row)),
      found.length > LISTED_MAX && mutedText(t("move.more", { count: found.length - LISTED_MAX })),
    ).firstElementChild?.scrollTo(0, scrolled);
  }

  /** @param {Api["HallMove"]} proposal */
  function show(proposal) {
    firstSection = proposal.first_section;
    parties = new Map(proposal.parties.map((party) => [party.id, party]));
    occupants.clear();
    hall.state.fill(FREE);
    hall.standing = hall.sections.map(({ capacity }) => (capacity ? [capacity, 0, 0, 0] : null));
    for (const place of proposal.blocked) hall.state[seatOf(place)] = BLOCKED;
    for (const { id, order_number, tickets } of proposal.parties) {
      const state = order_number ? SOLD : HELD;
      tickets.forEach(({ to }, at) => {
        const area = to && hall.standing[to.section - firstSection];
        if (area) {
          area[FREE]--;
          area[state]++;
        } else if (to) {
          hall.state[seatOf(to)] = state;
          occupants.set(seatOf(to), { id, at });
        }
      });
    }
    showChoice();
  }

  return {
    element: h(
      "div",
      { class: "split" },
      panel({ title: t("move.adjust"), icon: "seat" }, prompt, legend(entries), element),
      panel({ title: t("move.parties") }, field(t("move.search"), search), list),
    ),
    sections: hall.sections.map(({ name }) => name),
    assigned,
    show,
  };
}
