//! Parses the `[[question]]` tables of a policy.

use std::collections::BTreeSet;

use onsale_domain::event::questions::{CHOICES_MAX, QUESTIONS_MAX, Question, QuestionKind, TEXT_CHARS_MAX};
use onsale_units::message;

use super::Parser;
use crate::fields::{Fields, Value};

impl Parser<'_> {
    pub(super) fn questions(&mut self, value: Option<&Value<'_>>) -> Vec<Question> {
        let rows = self.rows(value, QUESTIONS_MAX, |this, fields| Some((fields.span(), this.question(fields)?)));
        let mut ids = BTreeSet::new();
        for (span, question) in &rows {
            if !ids.insert(question.id.to_lowercase()) {
                self.error(span.clone(), message!("questions.twice", question.id));
            }
        }
        rows.into_iter().map(|(_, question)| question).collect()
    }

    fn question(&mut self, fields: &mut Fields<'_, '_>) -> Option<Question> {
        let [id, label] = ["id", "label"].map(|key| fields.require(key, &mut self.reader));
        let id = id.and_then(|id| self.question_id(id));
        let label = label.and_then(|label| self.short_text(label));
        let kinds = QuestionKind::ALL.map(|kind| (kind.name(), kind));
        let kind = self.choice(fields.get("kind"), &kinds).unwrap_or_default();
        let choices = self.question_choices(fields.get("choices"));
        if (kind == QuestionKind::Choice) == choices.is_empty() {
            self.error(fields.span(), message!("questions.choices"));
        }
        let per = self.choice(fields.get("per"), &[("order", false), ("ticket", true)]);
        let types = self.restriction(fields.get("types"), "ticket type");
        Some(Question {
            kind,
            choices,
            is_per_ticket: per.unwrap_or(false),
            is_required: self.flag(fields.get("required")),
            types: self.names(types, &self.cx.types),
            is_shown_at_door: self.flag(fields.get("show_at_door")),
            id: id?,
            label: label?,
        })
    }

    /// An ID becomes the name of a column in exports, where it is not quoted.
    fn question_id(&mut self, value: &Value<'_>) -> Option<String> {
        let id = self.reader.id(value)?;
        if !id.chars().all(|it| it.is_alphanumeric() || "-_".contains(it)) {
            self.error(value.span(), message!("questions.id"));
        }
        Some(id)
    }

    fn question_choices(&mut self, value: Option<&Value<'_>>) -> Vec<String> {
        let (values, mut choices) = (self.list(value), Vec::new());
        if let Some(extra) = values.get(CHOICES_MAX) {
            self.error(extra.span(), message!("terms.many", CHOICES_MAX));
        }
        for value in values.into_iter().take(CHOICES_MAX) {
            match self.short_text(value) {
                Some(text) if choices.contains(&text) => self.error(value.span(), message!("questions.twice", text)),
                text => choices.extend(text),
            }
        }
        choices
    }

    fn short_text(&mut self, value: &Value<'_>) -> Option<String> {
        let text = self.reader.text(value)?;
        if text.chars().count() > TEXT_CHARS_MAX {
            self.error(value.span(), message!("questions.long", TEXT_CHARS_MAX));
        }
        Some(text)
    }
}
