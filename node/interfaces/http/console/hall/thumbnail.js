// A small picture of a hall, which is loaded when it scrolls into view.

import { h } from "../dom.js";
import { State } from "./state.js";
import { View } from "./view.js";

/**
 * @param {() => Promise<import("./drawing.js").Drawing>} load
 * @param {AbortSignal} signal
 */
export function thumbnail(load, signal) {
  const canvas = h("canvas", { class: "hall-thumbnail", "aria-hidden": "true" });
  const observer = new IntersectionObserver(
    (entries) => {
      if (!entries.some(({ isIntersecting }) => isIntersecting)) return;
      observer.disconnect();
      // The picture is decoration: without it, the card still works.
      load().then(
        (drawing) => {
          const items = drawing.items.filter(({ kind }) => kind !== "picture");
          if (!signal.aborted) new View(canvas, new State({ ...drawing, items }), signal, true);
        },
        () => {},
      );
    },
    { rootMargin: "100%" },
  );
  observer.observe(canvas);
  signal.addEventListener("abort", () => observer.disconnect());
  return canvas;
}
