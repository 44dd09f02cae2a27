// Gives the console the organiser's name, logo and colour.

import { get, withQuery } from "./api.js";
import { fill, h } from "./dom.js";
import { icon } from "./icons.js";
import { soleOrganiser } from "./setup/organiser.js";

/** @typedef {number[]} Colour Red, green and blue, from 0 to 255. */

const [WHITE, BLACK, DARK_PANEL] = [
  [255, 255, 255],
  [0, 0, 0],
  [26, 26, 34],
];

export const brand = h("a", { class: "brand", href: "#/" });

/**
 * Returns the relative luminance that WCAG 2 defines.
 * @param {Colour} colour
 */
function luminance(colour) {
  const [red, green, blue] = colour.map((part) =>
    part <= 10 ? part / 255 / 12.92 : ((part / 255 + 0.055) / 1.055) ** 2.4,
  );
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

/**
 * @param {Colour} one
 * @param {Colour} other
 */
function contrast(one, other) {
  const ratio = (luminance(one) + 0.05) / (luminance(other) + 0.05);
  return Math.max(ratio, 1 / ratio);
}

/** @param {Colour} background */
const textOn = (background) => (contrast(background, WHITE) >= 4.5 ? WHITE : BLACK);

/**
 * Darkens or lightens a colour until it has this contrast.
 * @param {Colour} colour
 * @param {Colour} background
 * @param {number} ratio
 */
function legible(colour, background, ratio) {
  const limit = textOn(background);
  for (let share = 0; share < 1; share += 0.02) {
    const mixed = colour.map((part, index) => Math.round(part + (limit[index] - part) * share));
    if (contrast(mixed, background) >= ratio) return mixed;
  }
  return limit;
}

/**
 * Returns the theme's variables. Text has more contrast than 4.5, because it also stands on tinted backgrounds.
 * @param {string} hex
 */
function palette(hex) {
  const colour = [1, 3, 5].map((at) => parseInt(hex.slice(at, at + 2), 16));
  const light = legible(colour, WHITE, 1.4);
  const dark = legible(colour, DARK_PANEL, 2.5);
  return {
    "brand-light": light,
    "on-brand-light": textOn(light),
    "accent-light": legible(colour, WHITE, 6),
    "brand-dark": dark,
    "on-brand-dark": textOn(dark),
    "accent-dark": legible(colour, DARK_PANEL, 7),
  };
}

/** @param {Partial<Api["Profile"]>} profile */
function show({ name, color, logo_id }) {
  const { style } = document.documentElement;
  style.cssText = "";
  for (const [variable, colour] of Object.entries(color ? palette(color) : {})) {
    style.setProperty(`--${variable}`, `#${colour.map((part) => part.toString(16).padStart(2, "0")).join("")}`);
  }
  fill(
    brand,
    logo_id ? h("img", { src: `/v1/uploads/${logo_id}`, alt: "" }) : h("span", { class: "mark" }, icon("ticket")),
    h("b", {}, name || "Onsale"),
  );
  dispatchEvent(new Event("theme"));
}

/**
 * Shows the branding of the session's organiser, or Onsale's own if there is none.
 * @param {Api["Session"] | null} session
 */
export async function showBranding(session) {
  if (!session?.rights.includes("events:read")) return show({});
  const signal = AbortSignal.timeout(5000);
  const organiser = await soleOrganiser(session, signal);
  const profile = await get(withQuery("/v1/profile", { organiser }), signal).catch(() => null);
  show({ ...profile, name: profile?.name || organiser });
}
