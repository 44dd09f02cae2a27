//! The client's request and response types, which are independent of the generated messages and of the domain.

/// A UUID in network order.
pub type Id = [u8; 16];

/// One line of a hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Line {
    /// Section and seat.
    Seats(Vec<(u16, u32)>),
    Best {
        quantity: u16,
        /// `None` allows any category.
        category: Option<u16>,
        or_cheaper: bool,
        accessible: bool,
        split: bool,
        /// An empty list allows any section.
        sections: Vec<u16>,
    },
    General {
        section: u16,
        quantity: u16,
    },
}

impl Line {
    /// Requests the best adjacent seats in any category.
    pub fn best(quantity: u16) -> Line {
        Line::best_among(Vec::new(), quantity)
    }

    /// Like `best`, but only in these sections.
    pub fn best_among(sections: Vec<u16>, quantity: u16) -> Line {
        Line::Best { quantity, category: None, or_cheaper: false, accessible: false, split: false, sections }
    }

    /// Requests the best available seats in one section, which need not be adjacent.
    pub fn best_in(section: u16, quantity: u16) -> Line {
        let sections = vec![section];
        Line::Best { quantity, category: None, or_cheaper: false, accessible: false, split: true, sections }
    }
}

/// A mutating call. The sender chooses one idempotency key for all attempts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Call {
    PlaceHold {
        /// The waiting-room pass, or empty if there is none.
        pass: String,
        hold: Id,
        buyer: Id,
        /// 0 selects the sale's default.
        ttl_s: u32,
        lines: Vec<Line>,
    },
    ExtendHold {
        hold: Id,
        ttl_s: u32,
    },
    ReleaseHold {
        hold: Id,
    },
    ConfirmHold {
        hold: Id,
        order: Id,
        payment: String,
    },
    CancelOrder {
        order: Id,
    },
}

/// `count` consecutive seats in one section, starting at `first`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Run {
    pub section: u16,
    pub count: u16,
    pub first: u32,
}

/// A refusal decided by the sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rejected {
    /// A `RejectionReason`.
    pub reason: u16,
    /// When a retry may succeed: 0 means never, 1 later, and 2 with other seats.
    pub retry: u8,
    pub section: u16,
    pub seat: u32,
    /// `a` and `b` are details whose meaning depends on the reason, as `session.proto` describes.
    pub a: u64,
    pub b: u64,
}

/// The definite outcome of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    Done {
        revision: u64,
        log_index: u64,
        /// A hold's deadline in Unix milliseconds of log time, or 0 for other calls.
        deadline_ms: u64,
        seats: Vec<Run>,
    },
    Rejected {
        revision: u64,
        why: Rejected,
    },
}
