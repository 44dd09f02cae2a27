// The browser's part of single sign-on. The attempt's secret stays in this tab while the person is at the provider.

import { get, send, url, withQuery } from "../api.js";
import { problemBox } from "../ask.js";
import { button, fill, h } from "../dom.js";
import { icon } from "../icons.js";
import { t } from "../text.js";

const ATTEMPT = "onsale-sign-on";
const TEAM = "onsale-team";

/**
 * Makes this browser's sign-in page offer an organiser's provider.
 * @param {string} organiser
 */
export const rememberTeam = (organiser) => localStorage.setItem(TEAM, organiser);

/** @param {string} provider */
async function redirectToProvider(provider) {
  const start = { provider, console_url: url("/") };
  const started = await send("POST", "/v1/sso", start);
  sessionStorage.setItem(
    ATTEMPT,
    JSON.stringify({ start, secret: started.secret, hash: location.hash.startsWith("#/") ? location.hash : "#/" }),
  );
  location.assign(started.url);
}

/**
 * Signs in with a provider's response, and restores the address that was open.
 * @param {string} response
 * @returns {Promise<Api["Session"]>}
 */
export async function finishSignOn(response) {
  const { start, secret, hash = "#/" } = JSON.parse(sessionStorage.getItem(ATTEMPT) ?? "{}");
  sessionStorage.removeItem(ATTEMPT);
  history.replaceState(null, "", hash);
  if (!secret) throw new Error(t("sso.lost"));
  return send("POST", "/v1/sso-session", { start, secret, response });
}

/** Returns an element that gets a button for each provider. */
export function providerButtons() {
  const list = h("div", { class: "team-providers" });
  const outcome = h("div");
  /** @param {Api["SignOnOption"]} option */
  const providerButton = ({ provider, name }) =>
    button([icon("lock"), t("sso.continue", { name })], () =>
      redirectToProvider(provider).catch((error) => fill(outcome, problemBox(error, null))),
    );
  get(withQuery("/v1/sso", { organiser: localStorage.getItem(TEAM) })).then(
    ({ providers }) =>
      providers.length && fill(list, h("p", { class: "team-or" }, t("sso.or")), providers.map(providerButton), outcome),
    () => {},
  ); // A failure is ignored, because signing in with a password still works.
  return list;
}
