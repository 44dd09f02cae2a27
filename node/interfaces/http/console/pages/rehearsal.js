// Runs an event's rehearsal, and lists its steps with the failures first.

import { get, send } from "../api.js";
import { form, submit } from "../ask.js";
import { badge, panel } from "../components.js";
import { fill, h, input, link, mutedText } from "../dom.js";
import { outcome } from "../setup/rehearsal.js";
import { language, t } from "../text.js";

const TONES = { failed: "bad", not_proven: "warn", passed: "good" };

/** @param {string} text Has settings and commands between backticks. */
const withCode = (text) => text.split("`").map((part, index) => (index % 2 ? h("code", {}, part) : part));

/** @param {Api["RehearsalStep"]} step */
const row = ({ name, account, title, verdict, cause, remedy, note }) =>
  h(
    "li",
    { "data-step": name },
    h(
      "div",
      { class: "grow" },
      h("div", { class: "bar" }, h("h3", {}, title), account && badge(account)),
      cause && h("p", {}, cause),
      note && mutedText(note),
      remedy && mutedText(withCode(remedy)),
    ),
    badge(t(`rehearsal.${verdict}`), TONES[verdict]),
  );

/** @param {Api["RehearsalReport"]} report */
function results(report) {
  const run = report.steps.filter(({ code }) => code !== "not_run");
  const skipped = report.steps.filter(({ code }) => code === "not_run").map(({ title }) => title);
  const sorted = Object.keys(TONES).flatMap((verdict) => run.filter((step) => step.verdict === verdict));
  return panel(
    { title: t("rehearsal.result") },
    h("div", { role: "status" }, outcome(report)),
    h("ul", { class: "rows rehearsal-steps" }, sorted.map(row)),
    skipped.length > 0 && mutedText(t("rehearsal.skipped", { steps: [...new Set(skipped)].join(" · ") })),
  );
}

/** @param {Page} page */
export async function open({ path, href, signal }) {
  const shown = h("div", {}, results(await get(`${path}/checklist/rehearsal?language=${language}`, signal)));
  const start = form(
    [
      input(t("rehearsal.to"), "to", { inputmode: "email" }, t("rehearsal.to.hint")),
      input(t("rehearsal.selector"), "dkim_selector", { autocapitalize: "off" }, t("rehearsal.selector.hint")),
    ],
    [submit(t("rehearsal.run")), link(t("terms.checklist"), `${href}/checklist`, "button ghost")],
    async ({ to, dkim_selector }, key) =>
      fill(shown, results(await send("POST", `${path}/checklist/rehearsal`, { to, dkim_selector, language }, key))),
  );
  return h(
    "div",
    { class: "stack" },
    panel({ title: t("page.rehearsal"), icon: "flask" }, mutedText(t("rehearsal.hint")), start),
    shown,
  );
}
