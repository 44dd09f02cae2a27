//! The columns that an event's questions add to its order list and ticket list.

use onsale_api::privacy::answers::QuestionAnswer;
use onsale_api::table::{Cell, Column, Kind, Row};
use onsale_domain::Sale;
use onsale_domain::event::questions::{Question, WHOLE_ORDER, position_of};

use crate::OrderFacts;
use crate::lists::List;

/// One column for each question, and a last one for the answers to questions that were removed.
pub struct AnswerColumns {
    list: List,
    questions: Vec<Question>,
}

impl AnswerColumns {
    /// Returns `None` for an event without questions and answers, whose lists keep their columns.
    pub fn of(sale: &Sale, list: List) -> Option<AnswerColumns> {
        let mut questions = sale.options().questions.clone();
        let is_used = !questions.is_empty() || sale.vault().has_answers();
        questions.retain(|question| list == List::Tickets || !question.is_per_ticket);
        is_used.then_some(AnswerColumns { list, questions })
    }

    pub fn columns(&self) -> Vec<Column> {
        let other = Column::new("other_answers", Kind::Text);
        let columns = self
            .questions
            .iter()
            .map(|question| Column { name: format!("answer_{}", question.id).into(), ..other.clone() });
        columns.chain([other.clone()]).collect()
    }

    /// Appends the cells to the rows of one order. A ticket's row repeats the answers for the whole order.
    pub fn extend(&self, rows: &mut [Row], order: &OrderFacts, answers: &[QuestionAnswer]) {
        for (at, row) in rows.iter_mut().enumerate() {
            let ticket = order.tickets.get(at).filter(|_| self.list == List::Tickets);
            let place = ticket.map_or(WHOLE_ORDER, |ticket| position_of(ticket.number.place));
            let mut cells = vec![Vec::new(); self.questions.len() + 1];
            for answer in answers.iter().filter(|answer| [WHOLE_ORDER, place].contains(&answer.place)) {
                let column = self.questions.iter().position(|question| question.id == answer.question_id);
                // An answer to another wording says which.
                let text = if column.is_some_and(|at| self.questions[at].label == answer.label) {
                    answer.value.clone()
                } else {
                    format!("{}: {}", answer.label, answer.value)
                };
                cells[column.unwrap_or(self.questions.len())].push(text);
            }
            row.extend(cells.iter().map(|texts| Cell::Text(texts.join(" | "))));
        }
    }
}
