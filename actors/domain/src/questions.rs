//! The questions that an event asks at checkout. Answers are encrypted, so a sale never checks them.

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

pub(crate) fn are_valid(questions: &[Question]) -> bool {
    questions.len() <= QUESTIONS_MAX && questions.iter().all(|it| it.choices.len() <= CHOICES_MAX)
}
