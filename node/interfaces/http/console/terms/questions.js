// The form for the questions that buyers answer at checkout.

import { empty, panel } from "../components.js";
import { bar, field, h } from "../dom.js";
import { t } from "../text.js";
import { Fields, addButton, grid, group } from "./fields.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Row} Row */

const QUESTIONS = ["policy", "question"];
/** Leaves room for a number within the longest ID. */
const STEM_BYTES_MAX = 40;
/** @type {WeakSet<Row>} The ID of an unsaved question follows its label. Answers refer to it, so later it is fixed. */
const unsaved = new WeakSet();

/**
 * @param {Draft} draft
 * @param {string} label
 * @param {Row} [own]
 */
function newId(draft, label, own) {
  const letters = [...(label.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? ["question"]).join("_")];
  while (new TextEncoder().encode(letters.join("")).length > STEM_BYTES_MAX) letters.pop();
  const others = [...draft.rows(QUESTIONS), ...(draft.initial.policy.question ?? [])].filter((row) => row !== own);
  const taken = new Set(others.map(({ id }) => String(id).toLowerCase()));
  let id = letters.join("");
  for (let number = 2; taken.has(id); number++) id = `${letters.join("")}_${number}`;
  return id;
}

/** @param {Fields} fields */
function choicesField(fields) {
  const control = h("textarea", { rows: 4, class: "prose" }, fields.get("choices")?.join("\n"));
  const lines = () => control.value.split("\n").map((line) => line.trim());
  control.addEventListener("input", () => fields.set("choices", lines().filter(Boolean)));
  return group([...fields.path, "choices"], field(t("terms.key.choices"), control, t("questions.choices.hint")));
}

/**
 * @param {Draft} draft
 * @param {Row} question
 * @param {number} at
 */
function questionRow(draft, question, at) {
  const fields = new Fields(draft, [...QUESTIONS, at]);
  /** @param {string[]} values */
  const options = (values) => values.map((value) => [value, t(`questions.option.${value}`)]);
  /** @param {string} label */
  function setLabel(label) {
    question.label = label;
    if (unsaved.has(question)) question.id = newId(draft, label, question);
  }
  /** @param {string} kind */
  function setKind(kind) {
    question.kind = kind;
    if (kind !== "choice") delete question.choices;
    draft.redraw();
  }
  return fields.row(t("questions.number", { number: at + 1 }), [
    fields.text("label", { set: setLabel }, { maxlength: 200 }),
    grid(
      fields.select("kind", options(["text", "choice", "date", "yes_no"]), {
        label: t("questions.kind"),
        set: setKind,
      }),
      fields.select("per", options(["order", "ticket"]), { label: t("questions.per") }),
    ),
    question.kind === "choice" && choicesField(fields),
    fields.check("required"),
    fields.check("show_at_door"),
    fields.types(),
  ]);
}

/** @param {Draft} draft */
export function questionsForm(draft) {
  const rows = draft.rows(QUESTIONS).map((question, at) => questionRow(draft, question, at));
  const add = addButton(draft, QUESTIONS, t("questions.add"), () => {
    const label = t("questions.number", { number: rows.length + 1 });
    const question = { id: newId(draft, label), label };
    unsaved.add(question);
    return question;
  });
  return panel(
    { title: t("terms.key.question"), icon: "text", hint: t("questions.hint") },
    group(QUESTIONS, rows.length ? [rows, bar(add)] : empty("text", t("questions.none"), null, add)),
  );
}
