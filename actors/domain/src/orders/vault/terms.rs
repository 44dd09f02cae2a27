//! The purposes for which an event keeps personal data, and for how long.

use onsale_core::stored;

use crate::event::schedule::DAY_MS;

pub const KEEP_DAYS_MAX: u16 = 4_000;
const STATEMENT_BYTES_MAX: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// Contacting the buyer about an order.
    Contact,
    /// Identifying the holder of a ticket.
    Admission,
    /// Telling a visitor that the sale opens, or that it is their turn.
    Reminder,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    /// Each holder must give an identity document's number, which gates verify.
    pub real_names: bool,
    pub contact: Term,
    pub admission: Term,
    pub reminder: Term,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Term {
    /// The organiser's description of the purpose, which may be empty.
    pub statement: String,
    /// The retention period, counted from the event or from when the data was stored, whichever is later.
    pub keep_days: u16,
}

stored!(Terms: real_names contact admission reminder);
stored!(Term: statement keep_days);

/// The terms of an event that has set none.
pub(super) static DEFAULT: Terms = Terms {
    real_names: false,
    contact: Term::from_days(400),
    admission: Term::from_days(90),
    reminder: Term::from_days(30),
};

impl Purpose {
    pub const ALL: [Purpose; 3] = [Purpose::Contact, Purpose::Admission, Purpose::Reminder];

    pub fn name(self) -> &'static str {
        match self {
            Purpose::Contact => "contact",
            Purpose::Admission => "admission",
            Purpose::Reminder => "reminder",
        }
    }
}

impl Default for Terms {
    fn default() -> Terms {
        DEFAULT.clone()
    }
}

impl Terms {
    pub fn of(&self, purpose: Purpose) -> &Term {
        match purpose {
            Purpose::Contact => &self.contact,
            Purpose::Admission => &self.admission,
            Purpose::Reminder => &self.reminder,
        }
    }

    pub fn is_sound(&self) -> bool {
        let terms = Purpose::ALL.map(|purpose| self.of(purpose));
        terms.iter().all(|term| term.keep_days <= KEEP_DAYS_MAX && term.statement.len() <= STATEMENT_BYTES_MAX)
    }
}

impl Term {
    const fn from_days(keep_days: u16) -> Term {
        Term { statement: String::new(), keep_days }
    }

    pub(crate) fn keep_ms(&self) -> u64 {
        DAY_MS.saturating_mul(self.keep_days.into())
    }
}
