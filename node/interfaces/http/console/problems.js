// The platform's problems, for its operators: a banner above the page, and a list with causes and remedies.

import { get, send } from "./api.js";
import { action, formDialog, notify } from "./ask.js";
import { callout } from "./components.js";
import { bar, figures, h, link, mutedText, refill } from "./dom.js";
import { icon } from "./icons.js";
import { repeat } from "./live.js";
import { browserZone, language, t, timeElement } from "./text.js";

/** @type {Record<string, string>} For each reason why alert emails cannot be sent, the page that fixes it. */
const EMAIL_SETUP_PAGES = { no_recipient: "team", no_server: "settings/mail?organiser=", failing: "settings/mail" };

/**
 * @param {AbortSignal} signal
 * @returns {Promise<Api["PlatformProblems"]>}
 */
const fetchProblems = (signal) => get(`/v1/problems?language=${language}`, signal);

/**
 * Shows the parts between backticks as code.
 * @param {string} text
 */
const withCode = (text) => text.split("`").map((part, index) => (index % 2 ? h("code", {}, part) : part));

/**
 * Sends the browser's own time, so that the node is checked against a second clock.
 * @param {number} node
 */
async function confirmClock(node) {
  const path = /** @type {const} */ (`/v1/nodes/${node}/clock`);
  const { proposed_time } = await get(path);
  const times = figures([
    [t("problems.clock.server"), timeElement(proposed_time, browserZone)],
    [t("problems.clock.own"), timeElement(new Date().toISOString(), browserZone)],
  ]);
  formDialog(t("problems.clock.confirm"), [times, mutedText(t("problems.clock.hint"))], (_, key) =>
    send("POST", `${path}/confirm`, { time: new Date().toISOString() }, key).then(() => notify(t("done"))),
  );
}

/**
 * @param {Api["PlatformProblem"]} problem
 * @param {Page["may"]} may
 */
const entry = ({ kind, urgent, nodes, title, cause, remedy }, may) =>
  callout(
    urgent ? "bad" : "warn",
    h("strong", {}, title),
    h("p", {}, cause),
    h("p", {}, h("b", {}, t("problems.remedy")), withCode(remedy)),
    /backup|recovery/.test(kind) && bar(link(t("backup.open"), "#/backup")),
    kind === "clock_provisional" &&
      may("nodes:manage") &&
      bar(
        nodes.map((node) =>
          action(t("problems.clock.check", { node: String(node) }), () => confirmClock(node), "primary"),
        ),
      ),
  );

/**
 * @param {Api["ProblemEmails"]} emails
 * @param {Page["may"]} may
 */
function emailNote({ state, recipients, error }, may) {
  const text = t(`problems.emails.${state}`, { to: recipients.join(", "), error: error ?? "" });
  const page = EMAIL_SETUP_PAGES[state];
  return page
    ? callout("info", text, " ", may("keys:manage") && link(t("problems.fix"), `#/${page}`))
    : mutedText(text);
}

/**
 * Returns the live list.
 * @param {Page} page
 * @param {boolean} alwaysShowsEmailNote Whether to show the state of alert emails even if nothing needs fixing.
 */
export async function problemList({ signal, may }, alwaysShowsEmailNote) {
  if (!may("nodes:read")) return null;
  const list = h("section", { class: "stack live platform-problems", "aria-label": t("problems") });
  // Errors are ignored, because the next poll may succeed.
  await repeat(signal, 4000, () =>
    fetchProblems(signal).then(
      ({ problems, emails }) =>
        refill(list, [problems, emails], () => [
          problems.map((problem) => entry(problem, may)),
          (alwaysShowsEmailNote || emails.state in EMAIL_SETUP_PAGES) && emailNote(emails, may),
        ]),
      () => {},
    ),
  );
  return list;
}

/** Returns a banner that names the urgent problems until it leaves the document. */
export function problemBanner() {
  const banner = h("div", { class: "problem-banner", "aria-live": "polite" });
  const removed = new AbortController();
  repeat(removed.signal, 10000, async () => {
    // The first poll starts before the caller has inserted the banner, so yield before checking for it.
    await Promise.resolve();
    if (!banner.isConnected) return removed.abort();
    const found = await fetchProblems(removed.signal).catch(() => null);
    const titles = found?.problems
      .filter(({ urgent, kind }) => urgent || kind === "no_recovery_file" || kind === "plain_backup")
      .map(({ title }) => title)
      .join(" · ");
    if (found) {
      refill(banner, titles, () => Boolean(titles) && link([icon("alert"), titles, icon("right")], "#/cluster"));
    }
  });
  return banner;
}
