// The advanced view: the price list and the policy as text, with the forms' unsaved changes.

import { get } from "../api.js";
import { action, formDialog } from "../ask.js";
import { panel, saveFile } from "../components.js";
import { button, field, h, mutedText, select } from "../dom.js";
import { t } from "../text.js";
import { FILES } from "./draft.js";
import { pathKey } from "./fields.js";

/**
 * @param {Page} page
 * @param {(text: string) => void} load
 */
async function chooseVersion({ path }, load) {
  const { version: latest } = await get(`${path}/prices`);
  const versions = Array.from({ length: latest }, (_, index) => [
    latest - index,
    t("prices.version", { number: latest - index }),
  ]);
  formDialog(
    t("terms.file.version"),
    [
      mutedText(t("terms.file.version.hint")),
      field(t("prices.versions"), select({ name: "version" }, versions, latest - 1)),
    ],
    async ({ version }) => load((await get(`${path}/prices?version=${version}`)).file),
  );
}

/**
 * @param {import("./draft.js").Draft} draft
 * @param {"prices" | "policy"} part
 */
function filePanel(draft, part) {
  const text = draft.typed.has(part) ? draft.texts[part] : (draft.preview ?? draft.saved)[part].text;
  const title = t(`terms.file.${part}`);
  const editor = h("textarea", { rows: part === "prices" ? 20 : 12, spellcheck: "false", "aria-label": title }, text);
  editor.addEventListener("input", () => {
    draft.texts[part] = editor.value;
    draft.typed.add(part);
  });
  /** @param {string} loaded */
  const load = (loaded) => {
    editor.value = loaded;
    editor.dispatchEvent(new Event("input", { bubbles: true }));
  };
  const file = h("input", { type: "file", accept: ".toml,.txt", hidden: true });
  file.addEventListener("change", () => {
    if (!file.files?.length) return;
    // Unlike `File.text`, this honours the byte order mark of UTF-16.
    const reader = new FileReader();
    reader.addEventListener("load", () => load(String(reader.result)));
    reader.readAsText(file.files[0]);
    file.value = "";
  });
  const actions = [
    part === "prices" &&
      draft.saved.prices.text &&
      action(t("terms.file.version"), () => chooseVersion(draft.page, load), "small"),
    button(t("prices.import"), () => file.click(), "small"),
    button(t("terms.file.download"), () => saveFile(`${part}.toml`, new Blob([editor.value])), "small"),
  ];
  return panel(
    { title, icon: "code", actions },
    file,
    h("div", { class: "field", "data-path": pathKey([part]) }, editor),
  );
}

/** @param {import("./draft.js").Draft} draft */
export const filesForm = (draft) => [mutedText(t("terms.files.hint")), FILES.map((part) => filePanel(draft, part))];
