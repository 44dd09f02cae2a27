// What surrounds a page: the sidebar, which is a menu on a phone, the page's heading, and the choice of language and
// theme.

import { withQuery } from "./api.js";
import { action } from "./ask.js";
import { brand } from "./branding.js";
import { avatar, iconButton } from "./components.js";
import { bar, h, link, select } from "./dom.js";
import { icon } from "./icons.js";
import { PAGES, isOpen } from "./pages.js";
import { showShortcuts } from "./shortcuts.js";
import { language, languageOptions, t, word } from "./text.js";

const menuButton = iconButton("menu", t("nav.menu"), () => showMenu(menuButton.ariaExpanded !== "true"));

/** @param {boolean} isOpen */
const showMenu = (isOpen) => {
  menuButton.ariaExpanded = String(isOpen);
};

export function applyTheme() {
  document.documentElement.dataset.theme = localStorage.getItem("onsale-theme") ?? "system";
  dispatchEvent(new Event("theme"));
}

/** @param {Child} [more] */
export function preferences(more) {
  /**
   * @param {string} name
   * @param {string[][]} options
   * @param {string} chosen
   * @param {() => void} changed
   */
  const setting = (name, options, chosen, changed) => {
    const choice = select(
      {
        "aria-label": t(name),
        title: t(name),
        onchange: () => {
          localStorage.setItem(`onsale-${name}`, choice.value);
          changed();
        },
      },
      options,
      chosen,
    );
    return choice;
  };
  const themes = ["system", "light", "dark"].map((theme) => [theme, t(`theme.${theme}`)]);
  return h(
    "div",
    { class: "preferences" },
    setting("language", languageOptions, language, () => location.reload()),
    setting("theme", themes, localStorage.getItem("onsale-theme") ?? "system", applyTheme),
    more,
  );
}

/** @param {Page["may"]} may */
function searchForm(may) {
  const [label, href] = may("orders:read") ? [t("search"), "#/orders"] : [t("catalogue.search"), "#/events"];
  const box = h("input", { type: "search", name: "q", placeholder: label, "aria-label": label, autocomplete: "off" });
  /** @param {SubmitEvent} event */
  const onsubmit = (event) => {
    event.preventDefault();
    location.hash = withQuery(href, { q: box.value });
  };
  return h("form", { role: "search", onsubmit }, box);
}

/**
 * @param {Api["Session"]} session
 * @param {Page["may"]} may
 * @param {() => Promise<unknown>} signOut
 */
export function sidebar(session, may, signOut) {
  // Staff reach statements through other pages.
  const pages = PAGES.map((page) =>
    session.is_agent && page.name === "statement" ? { ...page, icon: "chart" } : page,
  );
  const groups = [undefined, "manage", "system"].map((group) => {
    const links = pages
      .filter((page) => page.icon && page.group === group && isOpen(page, may))
      .map((page) =>
        h(
          "a",
          { href: `#/${page.part}`, title: t(`page.${page.name}`), onclick: () => showMenu(false) },
          icon(page.icon ?? ""),
          h("span", {}, t(`page.${page.name}`)),
        ),
      );
    return links.length > 0 && [group && h("p", {}, h("span", {}, t(`nav.${group}`))), links];
  });
  const name = session.name || session.key_id;
  const roles = (session.is_agent ? ["agent"] : (session.roles ?? [session.role]))
    .map((role) => word("role", role))
    .join(" · ");
  /** @param {KeyboardEvent} event */
  const onkeydown = (event) => {
    if (event.key !== "Escape") return;
    showMenu(false);
    menuButton.focus();
  };
  return h(
    "header",
    { class: "sidebar", onkeydown },
    brand,
    menuButton,
    h(
      "div",
      { class: "sidebar-menu" },
      searchForm(may),
      h("nav", { "aria-label": t("nav") }, groups),
      preferences(iconButton("keyboard", t("keys"), () => showShortcuts(may))),
      h(
        "div",
        { class: "who" },
        h(
          "a",
          { href: "#/account", title: t("page.account") },
          avatar(name),
          h("span", {}, h("b", {}, name), h("small", {}, roles)),
        ),
        Object.assign(
          action([h("span", { class: "unseen" }, t("sign.out")), icon("logout")], signOut, "ghost square"),
          { title: t("sign.out") },
        ),
      ),
    ),
  );
}

/**
 * Highlights an entry of the sidebar, and closes the phone's menu.
 * @param {string} part
 */
export function markCurrent(part) {
  for (const entry of document.querySelectorAll(".sidebar nav a")) {
    entry.ariaCurrent = entry.getAttribute("href") === `#/${part}` ? "page" : null;
  }
  showMenu(false);
}

/** @param {Heading} parts */
export const heading = ({ title, subtitle, back, badges, actions, tabs }) =>
  h(
    "div",
    { class: "heading" },
    back && link([icon("left"), back[0]], back[1], "back"),
    h(
      "div",
      { class: "bar spread" },
      h(
        "div",
        { class: "heading-title" },
        bar(h("h1", {}, title), badges),
        subtitle && h("p", { class: "quiet" }, subtitle),
      ),
      bar(actions),
    ),
    tabs,
  );
