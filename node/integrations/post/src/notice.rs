//! The content of an email or SMS to a buyer. `wording` picks its sentences from `languages`, `plain` and `html` lay them
//! out, and `email` adds the attachments.

mod calendar;
mod email;
mod html;
mod languages;
mod mailing;
mod plain;
mod wording;

pub use calendar::{Calendar, CalendarEntry};
pub use email::{Attachment, Email, EmailSection};
pub use languages::{CATALOGUE, Language, Languages};

/// A message to a buyer. Amounts and times are already formatted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// An email address or a phone number.
    pub to: String,
    pub name: String,
    /// A language tag, such as `zh-CN`. A language without a file gets English.
    pub language: String,
    pub event: String,
    pub order: String,
    pub about: NoticeKind,
    pub details: Details,
}

/// The subject of a notice, with the values that its text needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoticeKind {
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
    /// The event has a new date or venue. The notice offers a refund until `answer_until`, unless that is empty.
    Moved {
        to: String,
        answer_until: String,
    },
    Cancelled,
    /// Money or tickets were returned. Unlike `Refund`, it says how the money reaches the buyer.
    Reversal {
        /// The sum of `refunds`.
        amount: String,
        refunds: Vec<(RefundMethod, String)>,
        tickets: TicketOutcome,
    },
    /// Tickets that do not come from an ordinary purchase. `total` may be empty.
    Issued {
        reason: IssueReason,
        total: String,
        tickets: Vec<NoticeTicket>,
    },
    /// The buyer has given a ticket away.
    Given {
        ticket: String,
    },
    Offered {
        ticket: String,
        price: String,
    },
    /// The visitor was admitted from the waiting room.
    YourTurn {
        until: String,
    },
    /// Tickets are available again for somebody on the waiting list.
    WaitingList {
        until: String,
    },
    /// A bank transfer or a debit whose order is not placed yet. `occasion` is a table of the language files.
    SlowPayment {
        occasion: &'static str,
        amount: String,
        until: String,
        /// Labels with their values. A transfer that has ended has only its reference.
        bank_details: Vec<(String, String)>,
    },
    /// A shop's sign-in link, with a code unless that is empty. It is sent only by email.
    SignIn {
        code: String,
    },
    /// An email that consists of one table of the language files, with the values of its placeholders.
    Phrased {
        occasion: &'static str,
        values: Vec<(&'static str, String)>,
    },
    /// An email that staff have written. Its texts are shown as they are.
    Mailing {
        subject: String,
        body: String,
        /// Empty unless it is a campaign.
        unsubscribe_url: String,
    },
    Test,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IssueReason {
    /// The ticket was personalised with its holder's name.
    Named,
    /// Its times or its seat's label have changed.
    Changed,
    /// Its buying group is complete.
    GroupComplete,
    Season,
    Exchange,
    Resale,
    /// The old code was lost.
    Replaced,
    /// The ticket is no longer offered for resale.
    Withdrawn,
    Gift,
    /// A gift card reaches the recipient that its buyer has named.
    GiftCard,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum EventChange {
    #[default]
    Date,
    Venue,
    DateAndVenue,
    DateRemoved,
    /// The event was given its first date, or a different refund deadline.
    Other,
}

/// How a part of a refund reaches the buyer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RefundMethod {
    Provider,
    /// Staff pay it from the bank account that the buyer paid into.
    BankTransfer,
    /// The provider pays it after an open dispute, unless the buyer's bank returns the money.
    AfterDispute,
    /// The counter or the shop that collected the money pays it.
    Seller,
    GiftCard,
    Voucher,
    /// It is on a voucher that cannot be spent, because its event is cancelled.
    VoucherPayout,
}

/// The effect of a refund or a cancellation on the buyer's tickets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TicketOutcome {
    Returned,
    Unchanged,
    Exchanged,
    /// This number of tickets was cancelled without a refund.
    Voided(u32),
    ChargedBack,
    /// Another buyer has bought the ticket. `profit` is the amount above face value.
    Resold {
        profit: Option<String>,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NoticeTicket {
    pub place: String,
    pub code: String,
    /// The QR code, or empty.
    pub png: Vec<u8>,
    /// The number that staff can type at the entrance.
    pub number: String,
    /// Labels with their values, such as the ticket type.
    pub details: Vec<(String, String)>,
}

impl NoticeTicket {
    /// The maximum number of tickets in the body of an email that has a PDF. Email programs truncate long messages.
    pub const SHOWN_MAX: usize = 20;
}

/// The optional parts of a notice, in its language. Empty ones are left out.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Details {
    pub languages: Languages,
    pub organiser: Organiser,
    /// The event's date, or those of the tickets' time slots.
    pub dates: Vec<String>,
    /// The first date, for the subject and for an SMS.
    pub short_date: String,
    pub time_zone: String,
    pub venue: String,
    pub address: String,
    /// The number by which staff know the order.
    pub order_number: String,
    /// The shop's page for this recipient.
    pub link: String,
    /// The shop's page that checks the recipient's tickets, and leads to their online event.
    pub join_link: String,
    /// The recipient does not go to an entrance.
    pub is_only_online: bool,
    /// Sentences that follow the occasion's text in an email.
    pub remarks: Vec<String>,
    /// The entrance refuses the codes until the buyer's group is complete.
    pub is_group_waiting: bool,
    pub price: Vec<PriceLine>,
    pub refund_terms: Vec<String>,
    /// The terms of sale that the buyer accepted, to attach.
    pub terms_file: String,
    /// The same for the end of the text, where there are no attachments.
    pub terms_text: String,
    /// Only for `NoticeKind::Moved`.
    pub change: EventChange,
    /// Only for `NoticeKind::Moved`.
    pub moved_tickets: Vec<NoticeTicket>,
    pub calendar: Calendar,
    pub pdf: Vec<u8>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Organiser {
    pub name: String,
    pub address: String,
    pub email: String,
    pub phone: String,
    pub website: String,
    pub brand: onsale_units::color::Brand,
    /// The picture, with its width and height in pixels.
    pub logo: Option<(Attachment, u32, u32)>,
    /// The organiser's custom text, shown above the tickets.
    pub message: String,
    pub footer: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PriceLine {
    pub label: String,
    pub amount: String,
    pub is_total: bool,
}

impl Notice {
    fn phrases(&self) -> &Language {
        self.details.languages.find(&self.language)
    }

    fn bank_details(&self) -> &[(String, String)] {
        match &self.about {
            NoticeKind::SlowPayment { bank_details, .. } => bank_details,
            _ => &[],
        }
    }

    pub fn tickets(&self) -> &[NoticeTicket] {
        match &self.about {
            NoticeKind::Order { tickets, .. }
            | NoticeKind::Tickets { tickets }
            | NoticeKind::Issued { tickets, .. } => tickets,
            NoticeKind::Moved { .. } => &self.details.moved_tickets,
            _ => &[],
        }
    }

    /// Returns the tickets for the body of an email. The PDF has all of them.
    fn shown_tickets(&self) -> &[NoticeTicket] {
        let all = self.tickets();
        if self.details.pdf.is_empty() {
            return all;
        }
        &all[..all.len().min(NoticeTicket::SHOWN_MAX)]
    }
}
