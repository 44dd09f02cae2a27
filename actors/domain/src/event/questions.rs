//! The questions that an event asks at checkout. Answers are encrypted, so a sale never reads them.

use onsale_core::ids::HoldId;
use onsale_core::stored;

use crate::sale::Sale;

pub const QUESTIONS_MAX: usize = 12;
pub const CHOICES_MAX: usize = 250;
/// The longest label, choice or answer, in characters.
pub const TEXT_CHARS_MAX: usize = 200;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Question {
    pub id: String,
    pub label: String,
    pub kind: QuestionKind,
    pub choices: Vec<String>,
    pub is_per_ticket: bool,
    pub is_required: bool,
    /// The IDs of the ticket types for which it is asked. Empty means all.
    pub types: Vec<String>,
    pub is_shown_at_door: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum QuestionKind {
    #[default]
    Text,
    Choice,
    Date,
    YesNo,
}

stored!(Question: id label kind choices is_per_ticket is_required types is_shown_at_door);
stored!(QuestionKind: 1 Text, 2 Choice, 3 Date, 4 YesNo);

impl QuestionKind {
    pub const ALL: [Self; 4] = [Self::Text, Self::Choice, Self::Date, Self::YesNo];

    pub fn name(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Choice => "choice",
            Self::Date => "date",
            Self::YesNo => "yes_no",
        }
    }
}

/// An answer's *position* says what it is about: this value for the whole order, or `position_of` a ticket.
pub const WHOLE_ORDER: u16 = 0;

impl Sale {
    /// Returns a required question that a hold needs an answer to. `answered` has each answer's position and question.
    pub fn unanswered_question(&self, hold: HoldId, answered: &[(u16, String)]) -> Option<&Question> {
        let mut required = self.options().questions.iter().filter(|it| it.is_required).peekable();
        required.peek()?;
        let (priced, places) = (self.price_of_hold(hold), self.primary_places(&self.seating.hold(hold)?.seats));
        let type_of = |place: u16| {
            let priced = priced.as_ref()?;
            priced.price_list.list.types.get(usize::from(priced.price.tickets.get(usize::from(place))?.kind))
        };
        required.find(|question| {
            (0..=u16::MAX).zip(self.places_of(&places)).any(|(place, seat)| {
                let is_asked = if question.types.is_empty() {
                    !self.seating.is_add_on(seat.section)
                } else {
                    type_of(place).is_some_and(|kind| question.types.iter().any(|it| it.eq_ignore_ascii_case(&kind.id)))
                };
                let position = if question.is_per_ticket { position_of(place) } else { WHOLE_ORDER };
                is_asked && !answered.iter().any(|(at, id)| *at == position && *id == question.id)
            })
        })
    }
}

pub(crate) fn are_valid(questions: &[Question]) -> bool {
    questions.len() <= QUESTIONS_MAX && questions.iter().all(|it| it.choices.len() <= CHOICES_MAX)
}

/// Returns the position of the ticket with this index in its order.
pub fn position_of(place: u16) -> u16 {
    place.saturating_add(1)
}
