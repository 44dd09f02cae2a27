//! Asks an event's questions in a form, and checks the buyer's answers.
//!
//! A field's name consists of the event, the ticket and the question. An answer therefore stays with its seat when the
//! basket changes, and one form can ask for several events.

use std::collections::BTreeMap;

use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use crate::prelude::*;

pub(crate) const TEXT_CHARS_MAX: usize = 200;
/// A link carries at most this many bytes of answers, because proxies limit its length.
const LINK_BYTES_MAX: usize = 1_500;
/// Sorts before the keys of tickets.
const WHOLE_ORDER: &str = "0";
/// The key that marks answers as incomplete.
const SHORTENED: &str = "-";

/// What the buyer has typed, by ticket key and then by question key.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Answers(BTreeMap<String, BTreeMap<String, String>>);

impl Answers {
    pub fn read(cx: &Context, event_id: u64) -> Answers {
        let (prefix, mut answers) = (format!("answer-{event_id}-"), Answers::default());
        for (name, value) in cx.fields().iter().filter(|(_, value)| !value.is_empty()) {
            if let Some((ticket, question)) = name.strip_prefix(&prefix).and_then(|it| it.split_once('-')) {
                // Keep one character over the limit, so that an overlong text still fails validation.
                let letters = value.chars().filter(|it| !it.is_control() && !onsale_units::text::is_forbidden(*it));
                let value = String::from_iter(letters.take(TEXT_CHARS_MAX + 1));
                answers.0.entry(ticket.into()).or_default().insert(question.into(), value.trim().into());
            }
        }
        answers
    }

    /// Names a field about the whole order, whose value `for_order` returns.
    pub(crate) fn order_field(event_id: u64, key: &str) -> String {
        format!("answer-{event_id}-{WHOLE_ORDER}-{key}")
    }

    pub(crate) fn for_order(&self, key: &str) -> &str {
        self.0.get(WHOLE_ORDER).and_then(|it| it.get(key)).map_or("", String::as_str)
    }

    /// Returns the answers that fit this event's share of a link.
    pub(crate) fn for_link(&self, events: usize) -> Answers {
        let (mut kept, mut bytes) = (BTreeMap::new(), 0);
        for (ticket, answers) in &self.0 {
            let sizes = answers.iter().map(|(question, answer)| question.len() + answer.len());
            bytes += ticket.len() + sizes.sum::<usize>();
            if bytes * events > LINK_BYTES_MAX {
                kept.insert(SHORTENED.into(), BTreeMap::new());
                break;
            }
            kept.insert(ticket.clone(), answers.clone());
        }
        Answers(kept)
    }

    /// Moves a ticket's answers to another key, whose own answers are dropped.
    pub fn rename(&mut self, from: &str, to: &str) {
        let moved = self.0.remove(from).unwrap_or_default();
        self.0.remove(to);
        if from != to && !moved.is_empty() {
            self.0.insert(to.into(), moved);
        }
    }
}

pub(crate) struct AskedTicket {
    /// Identifies the ticket within its event. It has only letters and digits.
    pub key: String,
    pub title: String,
    pub ticket_type: String,
    pub is_add_on: bool,
}

pub(crate) struct Questionnaire<'a> {
    pub event_id: u64,
    pub questions: &'a [api::Question],
    pub tickets: Vec<AskedTicket>,
    pub answers: &'a Answers,
}

struct Prompt<'a> {
    question: &'a api::Question,
    field: String,
    value: &'a str,
}

impl Questionnaire<'_> {
    /// Returns the questions for a ticket's position, or with 0 for the order.
    fn prompts(&self, place: usize) -> Vec<Prompt<'_>> {
        let ticket = place.checked_sub(1).map(|at| &self.tickets[at]);
        let key = ticket.map_or(WHOLE_ORDER, |it| &it.key);
        let asked = self.questions.iter().filter(|question| match ticket {
            Some(ticket) => question.per_ticket && applies(question, ticket),
            None => !question.per_ticket && self.tickets.iter().any(|it| applies(question, it)),
        });
        Vec::from_iter(asked.map(|question| {
            // The label counts, so that an answer is never stored under a wording that the buyer has not seen.
            let hash = digest(&SHA256, format!("{} {}", question.id, question.label).as_bytes());
            let id = format!("{:x}", u32::from_be_bytes(std::array::from_fn(|at| hash.as_ref()[at])));
            let value = self.answers.0.get(key).and_then(|it| it.get(&id));
            Prompt {
                question,
                field: format!("answer-{}-{key}-{id}", self.event_id),
                value: value.map_or("", String::as_str),
            }
        }))
    }

    /// Returns the answers, and reports the name and error of each invalid field.
    pub fn check(&self, cx: &Context, mut report: impl FnMut(&str, &str)) -> Vec<api::QuestionAnswer> {
        let mut answers = Vec::new();
        for place in 0..=self.tickets.len() {
            for prompt in self.prompts(place) {
                if let Some(error) = prompt.error(cx) {
                    report(&prompt.field, error);
                } else if !prompt.value.is_empty() {
                    answers.push(api::QuestionAnswer {
                        question_id: prompt.question.id.clone(),
                        place: place as u32,
                        value: prompt.value.into(),
                        ..Default::default()
                    });
                }
            }
        }
        answers
    }

    /// Renders the fields. `is_reported` says whether a field's error is shown.
    pub fn render(&self, cx: &Context, is_reported: impl Fn(&str) -> bool) -> Markup {
        let groups = Vec::from_iter((0..=self.tickets.len()).map(|place| self.prompts(place)));
        let fields = |prompts: &[Prompt<'_>]| html! { @for it in prompts { (it.render(cx, is_reported(&it.field))) } };
        html! {
            @if !self.questions.is_empty() {
                section id={ "questions-" (self.event_id) } class="card" hidden[groups.iter().all(Vec::is_empty)] data-live {
                    h2 { (cx.t("questions.title")) }
                    @if self.answers.0.contains_key(SHORTENED) { (ui::notice(Tone::Warning, cx.t("questions.shortened"))) }
                    (fields(&groups[0]))
                    @for (ticket, prompts) in self.tickets.iter().zip(&groups[1..]) {
                        @if !prompts.is_empty() { fieldset { legend { (ticket.title) } div.stack { (fields(prompts)) } } }
                    }
                }
            }
        }
    }
}

fn applies(question: &api::Question, ticket: &AskedTicket) -> bool {
    if question.ticket_types.is_empty() {
        return !ticket.is_add_on;
    }
    question.ticket_types.iter().any(|it| it.eq_ignore_ascii_case(&ticket.ticket_type))
}

impl Prompt<'_> {
    /// Returns the values and labels of a menu, or nothing for a field that is typed.
    fn options<'a>(&'a self, cx: &'a Context) -> Vec<(&'a str, &'a str)> {
        if self.question.kind == "yes_no" {
            return vec![("yes", cx.t("questions.yes")), ("no", cx.t("questions.no"))];
        }
        Vec::from_iter(self.question.choices.iter().map(|it| (it.as_str(), it.as_str())))
    }

    fn error<'a>(&self, cx: &'a Context) -> Option<&'a str> {
        let (value, options) = (self.value, self.options(cx));
        let is_date = || value.parse::<jiff::civil::Date>().is_ok_and(|it| it.year() > 0 && it.to_string() == value);
        if value.is_empty() {
            self.question.required.then(|| cx.t("questions.missing"))
        } else if !options.is_empty() && options.iter().all(|(option, _)| *option != value) {
            Some(cx.t("questions.missing"))
        } else if self.question.kind == "date" && !is_date() {
            Some(cx.t("questions.bad_date"))
        } else {
            (value.chars().count() > TEXT_CHARS_MAX).then(|| cx.t("checkout.too_long"))
        }
    }

    fn render(&self, cx: &Context, is_reported: bool) -> Markup {
        let (Prompt { question, field, value }, options) = (self, self.options(cx));
        let error = self.error(cx).filter(|_| is_reported);
        let (invalid, note) = (error.map(|_| "true"), error.map(|_| format!("{field}-note")));
        let is_date = question.kind == "date";
        html! {
            div.field {
                label for=(field) { (question.label) @if !question.required { " " (cx.t("questions.optional")) } }
                @if options.is_empty() {
                    input id=(field) name=(field) type=[is_date.then_some("date")] value=(value) autocomplete="off"
                        max=[is_date.then_some("9999-12-31")] maxlength=[(!is_date).then_some(TEXT_CHARS_MAX)]
                        required[question.required] aria-invalid=[invalid] aria-describedby=[&note];
                } @else {
                    select id=(field) name=(field) required[question.required] aria-invalid=[invalid] aria-describedby=[&note] {
                        option value="" { (cx.t("questions.choose")) }
                        @for (option, text) in options { option value=(option) selected[option == *value] { (text) } }
                    }
                }
                @if let Some(error) = error { small.error id=[&note] { (error) } }
            }
        }
    }
}

pub fn summary(cx: &Context, answers: &[api::QuestionAnswer]) -> Markup {
    html! {
        @if !answers.is_empty() {
            details.card.no-print {
                summary { (cx.t("questions.yours")) }
                @for answer in answers {
                    p {
                        span.muted { @if answer.place > 0 { (cx.tf("questions.ticket", &[("number", &answer.place)])) " · " } (answer.label) }
                        br;
                        @match (answer.kind.as_str(), answer.value.as_str()) {
                            ("yes_no", "yes") => { (cx.t("questions.yes")) }
                            ("yes_no", _) => { (cx.t("questions.no")) }
                            (_, value) => { (value) }
                        }
                    }
                }
            }
        }
    }
}
