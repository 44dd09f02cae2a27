// The console's check-in form: one field for a barcode, a number or a name, the verdict, and the tickets that match.

import { get, send, withQuery } from "./api.js";
import { action, form, submit } from "./ask.js";
import { badge, callout } from "./components.js";
import { bar, card, field, fill, h, mutedText, select } from "./dom.js";
import { answersLine } from "./door/answers.js";
import { knownReading, readingsOf } from "./door/reader.js";
import { detail, seatName, t, time, word } from "./text.js";

/**
 * Distinguishes a number like 12-3-KQFMB from a static or rotating code, and from a name.
 * @param {string} text
 */
function kindOf(text) {
  const ticketNumber = /^#?\d+[\s\p{Pd}/.]+\d+[\s\p{Pd}/.a-z]{0,10}$/iu;
  const staticOrRotatingCode = /^(\S{40,}|\d+-\d+-\d+-\w+\.\d+\.\d+)$/;
  if (ticketNumber.test(text.normalize("NFKC"))) return "number";
  return staticOrRotatingCode.test(text) ? "code" : "name";
}

/**
 * @param {Page} page
 * @param {string[]} doors Those of the entry rules.
 * @param {string[]} reserved Those of them that admit only to an add-on.
 * @param {() => unknown} onChange
 */
export async function checkInForm({ path, signal, zone }, doors, reserved, onChange) {
  const verdict = h("div", { role: "status", class: "stack" });
  const matches = h("div");
  const ticket = h("input", {
    name: "ticket",
    required: true,
    autocomplete: "off",
    value: sessionStorage.getItem("onsale-code"),
    "data-focus": true,
    "data-scan": true,
  });
  sessionStorage.removeItem("onsale-code");
  const identity = h("input", { name: "document", autocomplete: "off" });
  const gate = h("input", {
    name: "gate",
    required: true,
    autocomplete: "off",
    list: "doors",
    value: localStorage.getItem("onsale-gate") ?? doors.find((door) => !reserved.includes(door)) ?? "main",
  });
  const direction = select(
    { name: "way" },
    ["in", "out"].map((way) => [way, t(`gate.${way}`)]),
  );
  /** The text whose matches are listed. */
  let query = "";

  /**
   * @param {string} q
   * @returns {Promise<number>} The number of matches.
   */
  async function showMatches(q) {
    query = q;
    const { tickets, has_more } = q
      ? await send("POST", `${path}/gate/search`, { q })
      : { tickets: [], has_more: false };
    if (q === query) {
      fill(
        matches,
        tickets.length > 0 && h("ul", { class: "rows door-matches" }, tickets.map(row)),
        has_more && mutedText(t("checkin.more")),
      );
    }
    return tickets.length;
  }

  const scanned = () =>
    knownReading(
      readingsOf(ticket.value.trim()),
      async (q) => (await send("POST", `${path}/gate/search`, { q })).tickets.length,
    );

  /** A failed search must not hide the result of a scan. */
  function refresh() {
    onChange();
    return showMatches(query).catch(() => {
      fill(matches);
      return 0;
    });
  }

  /**
   * @param {string} id
   * @param {{scan_id: number, gate: string}} scan
   */
  const undoButton = (id, scan) =>
    action(
      t("checkin.undo"),
      async (key) => {
        // Another scanner's ID may be too large for JavaScript. Without one, the node undoes the last scan.
        const which = Number.isSafeInteger(scan.scan_id) ? { scan_id: scan.scan_id, gate: scan.gate } : {};
        await send("POST", `${path}/gate/undo`, { ticket: id, ...which }, key);
        fill(verdict, callout("info", t("checkin.undone")));
        ticket.focus();
        await refresh();
      },
      "small",
    );

  /** @param {Api["DoorMatch"]} one */
  function row({ id, number, place, holder, buyer, scans }) {
    const last = scans.at(-1);
    const isInside = last?.exit === false;
    return h(
      "li",
      {},
      h(
        "div",
        { class: "grow" },
        h("strong", {}, holder || buyer),
        holder && buyer && holder !== buyer && mutedText(t("checkin.buyer", { name: buyer })),
        mutedText(`${seatName(place)} · ${number}`),
        last &&
          mutedText(
            badge(t(isInside ? "checkin.inside" : "checkin.left"), isInside ? "good" : ""),
            ` ${last.gate} · ${time(last.at_ms, zone)}`,
          ),
      ),
      bar(
        action(t(isInside ? "checkin.exit" : "gate.admit"), (key) => redeem(number, isInside, key), "small"),
        last && undoButton(id, last),
      ),
    );
  }

  /**
   * @param {string} text
   * @param {boolean} exit
   * @param {string} key
   */
  async function redeem(text, exit, key) {
    localStorage.setItem("onsale-gate", gate.value);
    fill(verdict);
    const kind = kindOf(text);
    // The scan's ID comes from the idempotency key, so that a retry counts once.
    const scan = { gate: gate.value, scan_id: parseInt(key.slice(-12), 16) };
    const isBare = kind === "number" && !/\p{L}/u.test(text);
    const plain = /** @type {const} */ (`${path}/gate/redeem`);
    const {
      passes,
      reason,
      advice,
      place,
      holder,
      ticket: id,
    } = await send(
      "POST",
      /** @type {typeof plain} */ (isBare ? `${plain}?typed=true` : plain),
      { ...scan, exit, document: identity.value.trim() || undefined, [kind]: text },
      key,
    );
    const needsDocument = reason === "document_needed";
    identity.value = "";
    ticket.value = needsDocument ? text : "";
    (needsDocument ? identity : ticket).focus();
    // List the used ticket, so that staff can see its last scan and undo it.
    if (reason === "already_redeemed") query ||= id;
    const matchCount = refresh();
    // The verdict does not wait for the answers, and stands without them.
    const answers = h("p", { hidden: true });
    if (id) {
      get(withQuery(`${path}/gate/answers`, { ticket: id }), signal).then(
        (found) => fill(answers, answersLine(found.answers)).toggleAttribute("hidden", !found.answers.length),
        () => {},
      );
    }
    // A name that did not identify one ticket, but has matches, asks for a choice instead of showing a refusal.
    if (kind === "name" && !id && ["invalid", "ambiguous"].includes(reason) && (await matchCount)) {
      fill(verdict, callout("info", t("checkin.choose")));
      return;
    }
    fill(
      verdict,
      h(
        "div",
        { class: `verdict ${passes ? "open" : "bad"}` },
        h("strong", {}, passes ? `✓ ${t(exit ? "checkin.goodbye" : "gate.passes")}` : `✕ ${word("gate", reason)}`),
        h("p", {}, [place && seatName(place), holder].filter(Boolean).join(" · ")),
        answers,
        advice && h("p", { class: "sentence" }, detail(advice)),
        // Without its check letters, the number could be from another performance's ticket.
      ),
      passes && !query && bar(undoButton(id, scan)),
    );
  }

  const { real_names } = await get(`${path}/privacy`, signal);
  const fields = [
    field(t("gate.ticket"), ticket, t("checkin.hint")),
    real_names && field(t("gate.document"), identity),
    h("div", { class: "pair" }, field(t("column.gate"), gate), field(t("gate.way"), direction)),
    h(
      "datalist",
      { id: "doors" },
      doors.map((value) => h("option", { value })),
    ),
  ];
  const search = action(
    t("checkin.find"),
    async () => {
      if (ticket.reportValidity()) {
        fill(verdict, !(await showMatches(await scanned())) && callout("warn", t("checkin.nobody")));
      }
    },
    "large",
  );
  const scanning = form(fields, [submit(t("gate.admit"), "primary large"), search], async (formData, key) => {
    fill(verdict);
    const text = await scanned();
    query = kindOf(text) === "name" ? text : "";
    return redeem(text, formData.way === "out", key);
  });
  return card(null, scanning, verdict, matches);
}
