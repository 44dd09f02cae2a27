//! Chooses the sentences of a notice, which the plain text, the HTML and the SMS share.
//!
//! An *occasion* is the kind of message, such as `order` or `refund`. Each has a table of phrases in the language
//! files.

use super::{EventChange, IssueReason, Notice, NoticeKind, RefundMethod, TicketOutcome};
use crate::text::single_line;

#[derive(Default)]
pub struct Wording {
    pub title: String,
    pub subject: String,
    pub greeting: String,
    /// The main statement. It is the only paragraph that an SMS includes.
    pub text: String,
    /// A further paragraph, for emails only.
    pub more: String,
    /// The label and the address of the shop's link.
    pub link: Option<(String, String)>,
    /// The same for joining an online event.
    pub join_link: Option<(String, String)>,
    /// How to use the tickets.
    pub instructions: String,
    /// The order's number and ID, and the time zone.
    pub small_print: Vec<String>,
}

impl Wording {
    pub fn new(notice: &Notice) -> Wording {
        let (language, details) = (notice.phrases(), &notice.details);
        if let NoticeKind::Mailing { subject, .. } = &notice.about {
            let subject = single_line(subject);
            let button = language.text("mailing.button").to_owned();
            return Wording {
                title: subject.clone(),
                subject,
                more: single_line(&language.paragraph(&details.remarks)),
                link: is_web_address(&details.link).then(|| (button, details.link.clone())),
                small_print: small_print(notice),
                ..Wording::default()
            };
        }
        let occasion = occasion(notice);
        let title = phrase(notice, &format!("{occasion}.title"));
        let event = language.list(&[&notice.event, &details.short_date]);
        let subject = match event.as_str() {
            "" => title.clone(),
            event => language.fill("layout.subject", &[("title", &title), ("event", event)]),
        };
        let greeting = match notice.name.trim() {
            "" => language.text("layout.greeting_without_name").to_owned(),
            name => language.fill("layout.greeting", &[("name", name)]),
        };
        let key = format!("{occasion}.more");
        let mut more = Vec::from_iter(language.has(&key).then(|| phrase(notice, &key)));
        more.extend(details.remarks.iter().cloned());
        let own_button = format!("{occasion}.button");
        let button = if language.has(&own_button) {
            own_button.as_str()
        } else if matches!(notice.about, NoticeKind::SignIn { .. }) {
            "button.sign_in"
        } else if !notice.order.is_empty() {
            "button.order"
        } else if notice.tickets().is_empty() {
            "button.shop"
        } else {
            "button.ticket"
        };
        Wording {
            title,
            subject: single_line(&subject),
            greeting: single_line(&greeting),
            text: single_line(&text(notice, occasion)),
            more: single_line(&language.paragraph(&more)),
            link: is_web_address(&details.link).then(|| (language.text(button).to_owned(), details.link.clone())),
            join_link: is_web_address(&details.join_link)
                .then(|| (language.text("online.join").to_owned(), details.join_link.clone())),
            instructions: instructions(notice),
            small_print: small_print(notice),
        }
    }
}

pub(crate) fn is_web_address(text: &str) -> bool {
    let scheme = text.split_once("://").map(|(scheme, _)| scheme.to_ascii_lowercase());
    matches!(scheme.as_deref(), Some("http" | "https")) && !text.contains(|c: char| c.is_whitespace() || c.is_control())
}

/// Returns the occasion's table in the language files.
fn occasion(notice: &Notice) -> &'static str {
    match &notice.about {
        NoticeKind::Order { .. } => "order",
        NoticeKind::Tickets { .. } => "tickets",
        NoticeKind::Issued { reason, .. } => match reason {
            IssueReason::Season => "season",
            IssueReason::Exchange => "exchange",
            IssueReason::Resale => "resale_bought",
            IssueReason::Named => "named",
            IssueReason::Changed => "changed",
            IssueReason::GroupComplete => "group_complete",
            IssueReason::Replaced if is_gift_card(notice) => "gift_card_replaced",
            IssueReason::Replaced => "replaced",
            IssueReason::Withdrawn => "resale_withdrawn",
            IssueReason::GiftCard => "gift_card_received",
            IssueReason::Gift => "gift_received",
        },
        NoticeKind::Given { .. } => "gift_given",
        NoticeKind::Offered { .. } => "resale_offered",
        NoticeKind::Refund { .. } => "refund",
        NoticeKind::Reversal { tickets, .. } => match tickets {
            TicketOutcome::Returned | TicketOutcome::Unchanged | TicketOutcome::Exchanged => "refund",
            TicketOutcome::Voided(1) => "voided_one",
            TicketOutcome::Voided(_) => "voided",
            TicketOutcome::ChargedBack => "chargeback",
            TicketOutcome::Resold { .. } => "resale_sold",
        },
        NoticeKind::Moved { .. } => match notice.details.change {
            EventChange::Date => "new_date",
            EventChange::Venue => "new_venue",
            EventChange::DateAndVenue => "new_date_and_venue",
            EventChange::DateRemoved => "date_removed",
            EventChange::Other => "update",
        },
        NoticeKind::OpeningSoon { .. } => "reminder",
        NoticeKind::YourTurn { .. } => "your_turn",
        NoticeKind::WaitingList { .. } => "waiting_list",
        NoticeKind::Cancelled => "cancelled",
        NoticeKind::SignIn { .. } => "sign_in",
        NoticeKind::Phrased { occasion, .. } | NoticeKind::SlowPayment { occasion, .. } => occasion,
        NoticeKind::Mailing { .. } => "mailing",
        NoticeKind::Test => "test",
    }
}

/// Returns a phrase, which may use the values of a `Phrased` email.
fn phrase(notice: &Notice, key: &str) -> String {
    let NoticeKind::Phrased { values, .. } = &notice.about else {
        return notice.phrases().text(key).to_owned();
    };
    let values = values.iter().map(|(name, value)| (*name, value.as_str()));
    notice.phrases().fill(key, &Vec::from_iter(values))
}

fn text(notice: &Notice, occasion: &str) -> String {
    let (language, key) = (notice.phrases(), format!("{occasion}.text"));
    let event = ("event", notice.event.as_str());
    let fill_with = |key: &str, name: &str, value: &str| language.fill(key, &[event, (name, value)]);
    let fill = |key: &str| language.fill(key, &[event]);
    match &notice.about {
        NoticeKind::Order { total: amount, .. }
        | NoticeKind::Issued { total: amount, .. }
        | NoticeKind::Refund { amount } => fill_with(&key, "amount", amount),
        NoticeKind::Tickets { .. } | NoticeKind::Cancelled | NoticeKind::Test => fill(&key),
        NoticeKind::SignIn { code } if code.is_empty() => fill(&key),
        NoticeKind::SignIn { code } => fill_with("sign_in.with_code", "code", code),
        NoticeKind::Phrased { .. } => phrase(notice, &key),
        NoticeKind::Mailing { body, .. } => body.clone(),
        NoticeKind::SlowPayment { amount, until, .. } => {
            language.fill(&key, &[event, ("amount", amount), ("time", until)])
        }
        NoticeKind::Given { ticket } => fill_with(&key, "ticket", ticket),
        NoticeKind::Offered { ticket, price } => language.fill(&key, &[event, ("ticket", ticket), ("amount", price)]),
        NoticeKind::OpeningSoon { at: time }
        | NoticeKind::YourTurn { until: time }
        | NoticeKind::WaitingList { until: time } => fill_with(&key, "time", time),
        NoticeKind::Moved { to, answer_until } if answer_until.is_empty() => fill_with(&key, "to", to),
        NoticeKind::Moved { to, answer_until } => {
            language.paragraph(&[fill_with(&key, "to", to), fill_with("update.refund", "time", answer_until)])
        }
        NoticeKind::Reversal { refunds, tickets, .. } => {
            let refunds = refunds.iter().map(|(method, amount)| fill_with(method.phrase(), "amount", amount));
            let mut sentences = Vec::from_iter(refunds);
            match tickets {
                TicketOutcome::Returned => {}
                TicketOutcome::Unchanged => sentences.push(fill("refund.goodwill")),
                TicketOutcome::Exchanged => sentences.push(fill("refund.exchange")),
                TicketOutcome::Voided(count) => sentences.insert(0, fill_with(&key, "count", &count.to_string())),
                TicketOutcome::ChargedBack => sentences.insert(0, fill(&key)),
                TicketOutcome::Resold { profit } => {
                    sentences.insert(0, fill(&key));
                    if let Some(profit) = profit {
                        sentences.push(fill_with("resale_sold.profit", "amount", profit));
                    }
                }
            }
            language.paragraph(&sentences)
        }
    }
}

impl RefundMethod {
    /// Returns the key of its sentence in the language files.
    pub fn phrase(self) -> &'static str {
        match self {
            Self::Provider => "refund.provider",
            Self::AfterDispute => "refund.after_dispute",
            Self::BankTransfer => "refund.bank_transfer",
            Self::Seller => "refund.seller",
            Self::GiftCard => "refund.gift_card",
            Self::Voucher => "refund.voucher",
            Self::VoucherPayout => "refund.voucher_payout",
        }
    }
}

/// Only a gift card spells its code out.
fn is_gift_card(notice: &Notice) -> bool {
    notice.tickets().iter().any(|it| it.details.iter().any(|(_, value)| *value == it.code))
}

fn instructions(notice: &Notice) -> String {
    if notice.details.pdf.is_empty() {
        return String::new();
    }
    let language = notice.phrases();
    let more = match notice.tickets().len() - notice.shown_tickets().len() {
        0 => String::new(),
        count => language.fill("ticket.more", &[("count", &count.to_string())]),
    };
    if notice.details.is_group_waiting || notice.details.is_only_online {
        return more;
    }
    let attached = if is_gift_card(notice) { "gift_card.attached" } else { "ticket.attached" };
    language.paragraph(&[more.as_str(), language.text(attached)])
}

fn small_print(notice: &Notice) -> Vec<String> {
    let (language, details) = (notice.phrases(), &notice.details);
    let mut lines = Vec::new();
    for (label, value) in [("label.order", &details.order_number), ("label.order_id", &notice.order)] {
        if !value.is_empty() {
            lines.push(language.labelled(language.text(label), value));
        }
    }
    if !details.time_zone.is_empty() {
        lines.push(language.fill("layout.time_zone", &[("zone", &details.time_zone)]));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::{IssueReason, Notice, NoticeKind, Wording};
    use crate::notice::{Details, NoticeTicket};

    #[test]
    fn replaced_gift_card_is_not_called_a_ticket() {
        let card = NoticeTicket {
            code: "ABCD".into(),
            details: vec![("Code".into(), "ABCD".into())],
            ..NoticeTicket::default()
        };
        let wording = Wording::new(&Notice {
            to: String::new(),
            name: String::new(),
            language: "en".into(),
            event: String::new(),
            order: String::new(),
            about: NoticeKind::Issued { reason: IssueReason::Replaced, total: String::new(), tickets: vec![card] },
            details: Details::default(),
        });
        assert_eq!(wording.title, "New gift card code");
        assert!(wording.more.contains("remaining balance"));
    }
}
