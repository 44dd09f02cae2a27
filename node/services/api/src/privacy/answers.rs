//! Answers to an event's questions, and their validation.

use std::collections::BTreeMap;

use onsale_domain::event::questions::{Question, QuestionKind, TEXT_CHARS_MAX, WHOLE_ORDER};
use onsale_domain::orders::vault::CHECKOUT_HOLDERS_MAX;
use onsale_proto::channel::v1 as pb;
use onsale_units::{Message, message};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewAnswer {
    pub question_id: String,
    /// The ticket's position in its order, from 1. Omit it for a question about the whole order.
    #[serde(default)]
    pub place: u16,
    /// A line of text, one of the choices, a date like `1990-12-31`, or `yes` or `no`. An empty value is no answer.
    pub value: String,
}

impl From<pb::QuestionAnswer> for NewAnswer {
    fn from(answer: pb::QuestionAnswer) -> NewAnswer {
        NewAnswer {
            question_id: answer.question_id,
            place: u16::try_from(answer.place).unwrap_or(u16::MAX),
            value: answer.value,
        }
    }
}

/// An answer, with the label and kind that its question had at the time.
#[derive(Clone, Serialize, JsonSchema)]
pub struct QuestionAnswer {
    pub question_id: String,
    /// The ticket's position in its order, or 0 for the whole order.
    pub place: u16,
    pub label: String,
    pub kind: String,
    pub value: String,
}

/// A [`QuestionAnswer`] in an envelope, whose position in the vault gives the place.
#[derive(Clone, PartialEq, Eq)]
pub struct StoredAnswer {
    pub question_id: String,
    pub label: String,
    pub kind: String,
    pub value: String,
}

impl StoredAnswer {
    pub fn at(self, place: u16) -> QuestionAnswer {
        QuestionAnswer { question_id: self.question_id, place, label: self.label, kind: self.kind, value: self.value }
    }
}

impl From<QuestionAnswer> for StoredAnswer {
    fn from(answer: QuestionAnswer) -> StoredAnswer {
        let QuestionAnswer { question_id, place: _, label, kind, value } = answer;
        StoredAnswer { question_id, label, kind, value }
    }
}

/// Applies changes to the `current` answers, and returns all answers of each place that they name.
pub fn apply(
    questions: &[Question],
    current: &[QuestionAnswer],
    changes: &[NewAnswer],
) -> Result<Vec<(u16, Vec<StoredAnswer>)>, Message> {
    let mut places = BTreeMap::new();
    for change in changes {
        let old = current.iter().filter(|it| it.place == change.place);
        let answers = places.entry(change.place).or_insert_with(|| Vec::from_iter(old.cloned()));
        answers.retain(|it| it.question_id != change.question_id);
        if !change.value.trim().is_empty() {
            answers.push(change.check(questions)?);
        }
        if places.len() > CHECKOUT_HOLDERS_MAX + 1 {
            return Err(message!("terms.many", CHECKOUT_HOLDERS_MAX));
        }
    }
    let sorted = places.into_iter().map(|(place, mut answers)| {
        answers.sort_by_key(|it| questions.iter().position(|asked| asked.id == it.question_id));
        (place, answers.into_iter().map(StoredAnswer::from).collect())
    });
    Ok(sorted.collect())
}

/// Returns the place and the question of each answer that is not empty.
pub fn answered(answers: &[NewAnswer]) -> Vec<(u16, String)> {
    let given = answers.iter().filter(|it| !it.value.trim().is_empty());
    Vec::from_iter(given.map(|it| (it.place, it.question_id.clone())))
}

pub fn missing(label: &str) -> Message {
    message!("questions.missing", label)
}

impl NewAnswer {
    /// An error never repeats the value.
    fn check(&self, questions: &[Question]) -> Result<QuestionAnswer, Message> {
        let question = questions.iter().find(|it| it.id == self.question_id);
        let question = question.ok_or_else(|| message!("questions.unknown"))?;
        let (label, value) = (&question.label, self.value.trim());
        let is_line = value.chars().count() <= TEXT_CHARS_MAX
            && !value.contains(|letter: char| letter.is_control() || onsale_units::text::is_forbidden(letter));
        let is_date = || value.parse::<jiff::civil::Date>().is_ok_and(|it| it.year() > 0 && it.to_string() == value);
        match question.kind {
            _ if question.is_per_ticket == (self.place == WHOLE_ORDER) => Err(message!("questions.place", label)),
            QuestionKind::Text if !is_line => Err(message!("questions.text", label, TEXT_CHARS_MAX)),
            QuestionKind::Choice if question.choices.iter().all(|it| it != value) => {
                Err(message!("questions.choice", label))
            }
            QuestionKind::Date if !is_date() => Err(message!("questions.date", label)),
            QuestionKind::YesNo if !["yes", "no"].contains(&value) => Err(message!("questions.yes_no", label)),
            kind => Ok(QuestionAnswer {
                question_id: question.id.clone(),
                place: self.place,
                label: label.clone(),
                kind: kind.name().into(),
                value: value.into(),
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn questions(label: &str) -> [Question; 4] {
        QuestionKind::ALL.map(|kind| Question {
            id: kind.name().into(),
            label: label.into(),
            kind,
            choices: vec!["Vegan".into()],
            ..Question::default()
        })
    }

    fn answer(id: &str, value: &str) -> NewAnswer {
        NewAnswer { question_id: id.into(), place: 0, value: value.into() }
    }

    #[test]
    fn answer_must_suit_its_question() {
        let is_valid = |answer| apply(&questions("Q"), &[], &[answer]).is_ok();
        for (id, good, bad) in [
            ("text", "=1+1 <b>", "a\nb"),
            ("choice", "Vegan", "Fish"),
            ("date", "2000-02-29", "2001-02-29"),
            ("date", " 2000-01-01", "2000-01-01T10:00"),
            ("yes_no", "no", "maybe"),
            ("removed", "", "x"),
        ] {
            assert!(is_valid(answer(id, good)) && !is_valid(answer(id, bad)), "{id}");
        }
        assert!(!is_valid(NewAnswer { place: 1, ..answer("text", "x") }));
    }

    #[test]
    fn correction_leaves_the_other_answers_their_labels() {
        let mut current = Vec::new();
        for (label, change) in [("Old", answer("text", "x")), ("New", answer("yes_no", "no"))] {
            let (place, answers) = apply(&questions(label), &current, &[change]).unwrap().remove(0);
            current = answers.into_iter().map(|it| it.at(place)).collect();
        }
        let texts = current.iter().map(|it| format!("{} {}", it.label, it.value));
        assert_eq!(Vec::from_iter(texts), ["Old x", "New no"]);
    }
}
