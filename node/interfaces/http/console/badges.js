// The dialog that downloads an event's name badges.

import { getFile, withQuery } from "./api.js";
import { formDialog, submit } from "./ask.js";
import { check, field, h, input, mutedText, select } from "./dom.js";
import { eventQuestions } from "./order/answers.js";
import { t } from "./text.js";

/** @param {Page} page */
export async function printBadges(page) {
  const questions = (await eventQuestions(page)).questions.filter(({ kind }) => ["text", "choice"].includes(kind));
  const options = [["", t("badges.nothing")], ...questions.map(({ id, label }) => [id, label])];
  const orderNumber = { type: "number", min: 1, max: 1e9 };
  formDialog(
    t("badges"),
    [
      mutedText(t("badges.hint")),
      questions.length > 0 && field(t("badges.question"), select({ name: "question" }, options)),
      page.may("counter:sell") && check(t("badges.codes"), "codes", false),
      input(t("badges.first"), "first", orderNumber, t("badges.range")),
      input(t("badges.last"), "last", orderNumber),
    ],
    async ({ question, codes, first, last }) => {
      const range = { first_order: Number(first) || undefined, last_order: Number(last) || undefined };
      const file = await getFile(withQuery(`${page.path}/badges`, { question, codes: Boolean(codes), ...range }));
      const href = URL.createObjectURL(file);
      h("a", { href, download: "badges.pdf" }).click();
      setTimeout(() => URL.revokeObjectURL(href), 60_000);
    },
    submit(t("badges.download")),
  );
}
