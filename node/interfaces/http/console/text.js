// Words, numbers, money and times in the reader's language. Times are in the venue's time zone, not the browser's.

import { url } from "./api.js";
import { translate } from "./detail.js";
import { h } from "./dom.js";
import { format } from "./fluent.js";

/** @param {string} name */
const load = async (name) => (await fetch(url(`/console/text/${name}.json`))).json();

/** @type {{tag: string, name: string, direction: string}[]} English comes first. */
const languages = await load("languages");
export const languageOptions = languages.map(({ tag, name }) => [tag, name]);

/** @param {string} tag */
const baseOf = (tag) => tag.split("-")[0];

/** @param {string} wanted */
const closest = (wanted) =>
  languages.find(({ tag }) => tag.toLowerCase() === wanted.toLowerCase()) ??
  languages.find(({ tag }) => baseOf(tag) === baseOf(wanted));

const preferred = [localStorage.getItem("onsale-language") ?? "", ...navigator.languages];
const chosen = preferred.map(closest).find(Boolean) ?? languages[0];
export const language = chosen.tag;
Object.assign(document.documentElement, { lang: language, dir: chosen.direction });
/** The browser's regional variant of the language, if it has one. */
const locale = navigator.languages.find((tag) => baseOf(tag) === language) ?? language;

/** @type {Record<string, import("./fluent.js").Message>} */
const texts = await load(language);

/**
 * A Fluent ID does not distinguish dots from the hyphens and spaces in the API's words.
 * @param {string} key
 */
const find = (key) => texts[key.replace(/[- ]/g, ".")];

/**
 * Returns a sentence of the API in the reader's language, or unchanged if there is no translation.
 * @param {string} sentence
 */
export const detail = (sentence) =>
  sentence
    .split("\n")
    .map((line) => translate(line, texts))
    .join("\n");

/** @param {string} key */
export const has = (key) => find(key) !== undefined;

/**
 * Returns a text with its parameters filled in.
 * @param {string} key
 * @param {Record<string, string | number>} parameters
 */
export function t(key, parameters = {}) {
  const text = find(key);
  if (text === undefined) console.error(`no text for ${key}`);
  return format(text ?? key, parameters, (value) => (typeof value === "number" ? number(value) : value));
}

/**
 * Translates a word of the API, or leaves one that a later version has added.
 * @param {string} kind
 * @param {string} word
 */
export const word = (kind, word) => (has(`${kind}.${word}`) ? t(`${kind}.${word}`) : word);

/**
 * Spells out a seat such as `Stalls/6/18`. An unnumbered place gets its product's name.
 * @param {string} label
 */
export function seatName(label) {
  // A slash with a space on both sides is part of the section's name.
  const [, section, row, seat] = /^((?:[^/]|(?<= )\/(?= ))+)\/([^/]+)\/([^/:]+)$/.exec(label) ?? [];
  return seat ? t("map.seat", { section, row, seat }) : productNames(label);
}

/**
 * The API calls all unnumbered places standing, as in `Workshop: 2 standing`. People see `Workshop × 2`.
 * @param {string} labels
 */
export const productNames = (labels) =>
  labels?.replace(/: (\d+) standing(?=$|[,;])/g, (_, count) => (count === "1" ? "" : ` × ${count}`));

/**
 * Picks the reader's language from texts by language.
 * @template T
 * @param {Record<string, T>} texts
 */
export const inLanguage = (texts) =>
  texts[language] ?? texts[Object.keys(texts).find((tag) => baseOf(tag) === baseOf(language)) ?? ""];

/** @type {Map<string, any>} Formatters are cached, because creating one is a thousand times slower than using it. */
const formats = new Map();

/**
 * @template T
 * @param {string} key
 * @param {() => T} make
 * @returns {T}
 */
const cachedFormatter = (key, make) => formats.get(key) ?? formats.set(key, make()).get(key);

/** @param {number} value */
export const number = (value) =>
  cachedFormatter("number", () => new Intl.NumberFormat(locale, { maximumFractionDigits: 1 })).format(value);

/** @param {number} share */
export const percent = (share) =>
  cachedFormatter(
    "percent",
    () => new Intl.NumberFormat(locale, { style: "percent", maximumFractionDigits: 1 }),
  ).format(share);

/**
 * @param {number} minor
 * @param {{currency: string, decimals: number}} of
 */
export function money(minor, { currency, decimals }) {
  // A whole amount has its currency's usual decimals, which are none for the forint.
  const isUsual = Boolean(currency) && decimals > 0 && minor % 10 ** decimals === 0;
  const digits = isUsual ? {} : { minimumFractionDigits: decimals, maximumFractionDigits: decimals };
  const formatter = cachedFormatter(
    currency + (isUsual ? "" : decimals),
    () => new Intl.NumberFormat(locale, currency ? { style: "currency", currency, ...digits } : digits),
  );
  return formatter.format(minor / 10 ** decimals);
}

/**
 * Returns the ISO 4217 exponent. Browsers report none for some currencies whose coins are out of use.
 * @param {string} currency
 */
export function decimalsOf(currency) {
  if (/BHD|IQD|JOD|KWD|LYD|OMR|TND/.test(currency)) return 3;
  return /BIF|CLP|DJF|GNF|ISK|JPY|KMF|KRW|PYG|RWF|UGX|VND|VUV|XAF|XOF|XPF/.test(currency) ? 0 : 2;
}

/**
 * Formats a decimal of a report, like "12.50".
 * @param {string} text
 * @param {string} currency
 */
export const decimal = (text, currency) =>
  money(Number(text.replace(".", "")), { currency, decimals: text.split(".")[1]?.length ?? 0 });

/**
 * Writes minor units as a request needs them.
 * @param {number} minor
 * @param {{decimals: number}} tariff
 */
export const plainAmount = (minor, { decimals }) => (minor / 10 ** decimals).toFixed(decimals);

/** @param {number} seconds */
export function duration(seconds) {
  const [unit, size] =
    seconds < 120
      ? ["second", 1]
      : seconds < 7200
        ? ["minute", 60]
        : seconds < 172800
          ? ["hour", 3600]
          : ["day", 86400];
  return cachedFormatter(unit, () => new Intl.NumberFormat(locale, { style: "unit", unit })).format(
    Math.round(seconds / size),
  );
}

export const browserZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** @type {Record<string, Intl.DateTimeFormatOptions>} */
const TIMES = {
  whole: {
    weekday: "short",
    year: "numeric",
    month: "short",
    day: "numeric",
    hour: "numeric",
    minute: "2-digit",
    timeZoneName: "short",
  },
  start: { weekday: "short", year: "numeric", month: "short", day: "numeric", hour: "numeric", minute: "2-digit" },
  day: { month: "short", day: "numeric", hour: "numeric", minute: "2-digit" },
  date: { year: "numeric", month: "short", day: "numeric" },
  fullDate: { dateStyle: "full" },
  yearMonth: { year: "numeric", month: "long" },
  weekday: { weekday: "short" },
  month: { month: "short" },
  monthDay: { day: "numeric" },
  clock: { hour: "numeric", minute: "2-digit", second: "2-digit" },
};

/**
 * @param {string} kind
 * @param {string} zone
 */
const timeFormat = (kind, zone) =>
  cachedFormatter(kind + zone, () => new Intl.DateTimeFormat(locale, { ...TIMES[kind], timeZone: zone || "UTC" }));

/**
 * @param {string | number} at
 * @param {string} zone
 * @param {"whole" | "start" | "day" | "date" | "fullDate" | "yearMonth" | "weekday" | "month" | "monthDay" | "clock"} kind
 */
export function time(at, zone, kind = "whole") {
  const date = new Date(at);
  if (kind !== "whole") return timeFormat(kind, zone).format(date);
  // The browser's Chinese format has the zone between the date and the time, so the zone is appended by hand.
  const zoneName = timeFormat(kind, zone)
    .formatToParts(date)
    .find(({ type }) => type === "timeZoneName")?.value;
  return `${timeFormat("start", zone).format(date)} ${zoneName}`;
}

/**
 * Formats a range of days.
 * @param {number} first
 * @param {number} last
 * @param {string} zone
 */
export const days = (first, last, zone) => timeFormat("date", zone).formatRange(first, last);

/**
 * Names an event with its date.
 * @param {string} name
 * @param {string | null} [local] The start, with the venue's offset.
 */
export const nameWithDate = (name, local) =>
  local ? `${name}, ${time(`${local.slice(0, 19)}Z`, "UTC", "start")}` : name;

/**
 * Shows a timestamp in the venue's time zone, and the reader's own time on hover.
 * @param {string | null | undefined} at
 * @param {string} zone
 */
export const timeElement = (at, zone) =>
  at ? h("time", { datetime: at, title: time(at, browserZone) }, time(at, zone)) : "";

/**
 * Converts a timestamp to local time, in the format of a `datetime-local` input.
 * @param {string | number} at
 * @param {string} zone
 */
export const toLocalTime = (at, zone) =>
  new Date(at)
    // The Swedish format is YYYY-MM-DD HH:MM:SS.
    .toLocaleString("sv-SE", { timeZone: zone || "UTC" })
    .replace(" ", "T")
    .slice(0, 16);

/**
 * Converts a local time to an RFC 3339 timestamp.
 * @param {string} clock
 * @param {string} zone
 */
export function toTimestamp(clock, zone) {
  const wanted = Date.parse(`${clock}Z`);
  let at = wanted;
  // The second round corrects for a daylight saving change between the first guess and the result.
  for (let round = 0; round < 2; round++) at += wanted - Date.parse(`${toLocalTime(at, zone)}Z`);
  if (toLocalTime(at, zone) !== clock) throw new Error(t("time.skipped", { clock: clock.replace("T", " "), zone }));
  return new Date(at).toISOString();
}
