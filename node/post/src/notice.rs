//! A notice to a buyer, and its layout as plain text. The sentences are in `languages`.

mod languages;

use crate::text::line;

/// A message to a buyer. Amounts and times are already formatted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// A mail address or a phone number.
    pub to: String,
    pub name: String,
    /// `en` or `zh`, with or without a region. Other languages get English.
    pub language: String,
    pub event: String,
    pub order: String,
    pub about: About,
}

/// The occasion of a notice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum About {
    Order {
        total: String,
        tickets: Vec<NoticeTicket>,
    },
    Tickets {
        tickets: Vec<NoticeTicket>,
    },
    OpeningSoon {
        at: String,
    },
    Refund {
        amount: String,
    },
    /// The notice offers a refund until `answer_until`, unless that is empty.
    Moved {
        to: String,
        answer_until: String,
    },
    Cancelled,
    /// Money or tickets went back. Unlike `Refund`, it says where the money is.
    Reversal {
        /// The sum of `refunds`.
        amount: String,
        refunds: Vec<(RefundMethod, String)>,
        tickets: TicketOutcome,
    },
}

/// How a part of a refund reaches the buyer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefundMethod {
    Provider,
    /// The provider pays it after an open dispute, unless the buyer's bank returns the money.
    AfterDispute,
    /// The counter or the shop that collected the money pays it.
    Seller,
    Voucher,
    /// It is on a voucher that cannot be spent, because its event is cancelled.
    VoucherPayout,
}

/// What a refund or a cancellation means for the buyer's tickets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TicketOutcome {
    Returned,
    Unchanged,
    /// This number of tickets was cancelled without a refund.
    Voided(u32),
    ChargedBack,
    /// Another buyer has bought the ticket. `profit` is the amount above face value.
    Resold {
        profit: Option<String>,
    },
}

/// A ticket as a notice shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NoticeTicket {
    pub place: String,
    pub code: String,
    /// A picture that is attached to mails unless it is empty.
    pub svg: String,
}

pub(crate) struct Words {
    pub subject: String,
    pub text: String,
    /// One line for an SMS, without the tickets.
    pub short: String,
}

impl Notice {
    pub(crate) fn words(&self) -> Words {
        let phrases = languages::phrases(self);
        let mut short = line(&phrases.news);
        let mut text = format!("{}\n\n{short}\n", line(&phrases.greeting));
        for (number, ticket) in (1..).zip(self.tickets()) {
            text += &format!("\n{number}. {}\n", line(&ticket.place));
            if !ticket.code.is_empty() {
                text += &format!("   {}\n", line(&ticket.code));
            }
        }
        if !self.order.is_empty() {
            let order = line(&phrases.order);
            text += &format!("\n{order}\n");
            short += &format!(" {order}");
        }
        Words {
            subject: line(&phrases.subject),
            text,
            short,
        }
    }

    pub(crate) fn tickets(&self) -> &[NoticeTicket] {
        match &self.about {
            About::Order { tickets, .. } | About::Tickets { tickets } => tickets,
            _ => &[],
        }
    }
}
