// Formats the answers to an event's questions.

import { t } from "../text.js";

/** @param {Api["QuestionAnswer"]} answer */
export const answerValue = ({ kind, value }) =>
  kind === "yes_no" && ["yes", "no"].includes(value) ? t(`questions.option.${value}`) : value;

/** @param {Api["QuestionAnswer"][]} answers */
export const answersLine = (answers = []) =>
  answers.map((answer) => `${answer.label.replace(/[?？:：]$/, "")}: ${answerValue(answer)}`).join(" · ");
