//! Renders a message to a buyer as plain text and as an SMS.

use super::wording::Wording;
use super::{EmailSection, EventChange, IssueReason, Notice, NoticeKind};
use crate::text::single_line;

/// A longer link would cost more than one further SMS segment.
const SMS_LINK_BYTES_MAX: usize = 150;

pub(crate) struct PlainText {
    pub subject: String,
    pub text: String,
    /// One line for an SMS, without the codes.
    pub sms: String,
}

impl Notice {
    pub(crate) fn plain_text(&self) -> PlainText {
        let wording = Wording::new(self);
        PlainText { text: body(self, &wording, &[]), sms: sms(self, &wording), subject: wording.subject }
    }
}

pub(super) fn body(notice: &Notice, wording: &Wording, sections: &[EmailSection]) -> String {
    let organiser = &notice.details.organiser;
    let mut blocks = vec![
        block([&wording.greeting]),
        block([&wording.text]),
        paragraphs(notice.mailing_body().unwrap_or_default()),
        order(notice, wording),
    ];
    blocks.extend(sections.iter().map(|section| section.text.clone()));
    let postal = [organiser.name.as_str()].into_iter().chain(organiser.address.lines());
    let contact = [&organiser.email, &organiser.phone, &organiser.website].map(String::as_str);
    blocks.extend([block(postal.chain(contact)), paragraphs(&organiser.footer)]);
    if let Some(url) = notice.unsubscribe_url() {
        let [reason, label] = ["mailing.reason", "mailing.unsubscribe"].map(|key| notice.phrases().text(key));
        blocks.push(block([reason, label, url]));
    }
    blocks.retain(|block| !block.is_empty());
    blocks.join("\n\n") + "\n"
}

/// Returns the paragraphs between the main statement and the organiser's address.
pub(super) fn order(notice: &Notice, wording: &Wording) -> String {
    let (language, details) = (notice.phrases(), &notice.details);
    let organiser = &details.organiser;
    let event = [&notice.event].into_iter().chain(&details.dates);
    let mut blocks = vec![
        block([&wording.more]),
        block(bank_details(notice)),
        block(event.chain([&details.venue, &details.address])),
        block(wording.link.iter().flat_map(|(label, url)| [label, url])),
        block(wording.join_link.iter().flat_map(|(label, url)| [label, url])),
        paragraphs(&organiser.message),
    ];
    for (number, ticket) in (1..).zip(notice.shown_tickets()) {
        let mut lines = vec![format!("{number}. {}", ticket.place)];
        for (label, value) in &ticket.details {
            lines.push(language.labelled(label, value));
        }
        if !ticket.number.is_empty() {
            lines.push(language.labelled(language.text("label.number"), &ticket.number));
        }
        // Without an attached PDF, the text itself must carry the ticket's code.
        if details.pdf.is_empty() {
            lines.push(ticket.code.clone());
        }
        blocks.push(block(lines).replace('\n', "\n   "));
    }
    blocks.push(block([&wording.instructions]));
    blocks.push(block(details.price.iter().map(|it| language.labelled(&it.label, &it.amount))));
    if !details.refund_terms.is_empty() {
        let heading = language.text("label.refunds");
        blocks.push(format!("{heading}\n{}", block(&details.refund_terms)));
    }
    blocks.push(details.terms_text.clone());
    blocks.push(block(&wording.small_print));
    blocks.retain(|block| !block.is_empty());
    blocks.join("\n\n")
}

fn bank_details(notice: &Notice) -> Vec<String> {
    Vec::from_iter(notice.bank_details().iter().map(|(label, value)| notice.phrases().labelled(label, value)))
}

/// Puts each text that is not empty on one line.
fn block(texts: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let lines = texts.into_iter().map(|text| single_line(text.as_ref()));
    Vec::from_iter(lines.filter(|line| !line.is_empty())).join("\n")
}

fn paragraphs(text: &str) -> String {
    Vec::from_iter(text.trim().lines().map(single_line)).join("\n")
}

fn sms(notice: &Notice, wording: &Wording) -> String {
    let (language, details) = (notice.phrases(), &notice.details);
    let event = match (&notice.about, details.change) {
        // The main sentence already states the new date.
        (NoticeKind::Moved { .. }, EventChange::Date | EventChange::DateAndVenue) => String::new(),
        (NoticeKind::Order { .. } | NoticeKind::Tickets { .. } | NoticeKind::Issued { .. }, _) => {
            language.list(&[&details.short_date, &details.venue])
        }
        _ => details.short_date.clone(),
    };
    let mut sentences = vec![wording.text.clone()];
    if !event.is_empty() {
        sentences.push(language.fill("layout.sms_event", &[("details", &event)]));
    }
    // The recipient of a gift has no order, so the ticket's number serves as the reference.
    let (label, reference) = match (&notice.about, notice.tickets()) {
        (NoticeKind::Issued { reason: IssueReason::Gift, .. }, [ticket]) => ("label.number", &ticket.number),
        _ if details.order_number.is_empty() => ("label.order", &notice.order),
        _ => ("label.order", &details.order_number),
    };
    if !notice.bank_details().is_empty() {
        sentences.push(language.list(&bank_details(notice)));
    } else if !reference.is_empty() {
        sentences.push(language.labelled(language.text(label), reference));
    }
    let text = without_typography(&single_line(&language.paragraph(&sentences)));
    match &wording.link {
        Some((_, link)) if link.len() <= SMS_LINK_BYTES_MAX => format!("{text} {link}"),
        _ => text,
    }
}

/// Replaces typographic spaces and apostrophes. One character outside GSM-7 halves the room in an SMS.
fn without_typography(text: &str) -> String {
    text.replace(['\u{a0}', '\u{202f}', '\u{2009}'], " ").replace('’', "'")
}
