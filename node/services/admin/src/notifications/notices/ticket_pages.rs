//! The tickets of a notice, for its body and as the pages of its PDF.

use domain::after_sale::GroupStage;
use post::NoticeTicket;
use tickets::{TicketId, pdf};

use super::facts::TicketFacts;
use super::{Format, Writer};

impl Writer<'_> {
    pub(super) fn tickets(&self) -> Vec<NoticeTicket> {
        let has_several_dates = self.starts().len() > 1;
        Vec::from_iter(self.facts.tickets.iter().enumerate().map(|(index, one)| {
            let mut ticket = self.ticket(one);
            if let Some(at_ms) = one.terms.own_start_ms.filter(|_| has_several_dates) {
                ticket
                    .details
                    .insert(0, self.detail("label.date", self.date("date.short", at_ms)));
            }
            if self.format == Format::Email
                && index < NoticeTicket::SHOWN_MAX
                && !ticket.code.is_empty()
            {
                ticket.png = tickets::png(&ticket.code).unwrap_or_default();
            }
            ticket
        }))
    }

    fn ticket(&self, one: &TicketFacts) -> NoticeTicket {
        let (head, ticket) = (self.head, &one.ticket);
        let code = head
            .key
            .as_ref()
            .filter(|_| !self.facts.is_rotating_only)
            .map(|key| key.code(TicketId::from(ticket), ticket.kind.unwrap_or(0)));
        let mut details = vec![
            self.detail("label.type", self.type_name(&one.terms.names).to_owned()),
            self.detail("label.holder", one.holder.clone()),
            self.detail("label.entry", self.entry(&one.terms)),
        ];
        details.retain(|(_, value)| !value.is_empty());
        NoticeTicket {
            place: head.seat_words(ticket, self.tag),
            code: code.unwrap_or_default(),
            number: TicketId::typed(head.event_id, ticket.number, ticket.order),
            details,
            ..NoticeTicket::default()
        }
    }

    fn detail(&self, label: &str, value: String) -> (String, String) {
        (self.language.text(label).to_owned(), value)
    }

    /// Returns an empty file for a notice without tickets. The PDF is in English if no font has the recipient's script.
    pub(super) fn pdf(&self) -> Vec<u8> {
        if !self.facts.occasion.has_codes()
            || self.facts.tickets.is_empty()
            || self.head.key.is_none()
            || self.facts.is_rotating_only
        {
            return Vec::new();
        }
        let stationery = &self.head.stationery;
        let samples = [
            "label.type",
            "seat.row",
            "names.weekdays",
            "names.months",
            "terms.later",
        ];
        if samples
            .iter()
            .all(|key| stationery.printer.can_print(self.language.text(key)))
        {
            return self.print();
        }
        Writer {
            language: stationery.languages.find("en"),
            tag: "en",
            ..*self
        }
        .print()
    }

    fn print(&self) -> Vec<u8> {
        let (language, profile, performance) =
            (self.language, &self.head.profile, &self.head.performance);
        let count = self.facts.tickets.len().to_string();
        let first_date = self.dates().into_iter().next().unwrap_or_default();
        let pages = self.facts.tickets.iter().enumerate().map(|(index, one)| {
            let NoticeTicket {
                place,
                code,
                number,
                mut details,
                ..
            } = self.ticket(one);
            if let Some(price) = one.price.filter(|_| self.bill().is_some()) {
                details.push(self.detail("label.price", self.ticket_price(price)));
            }
            details.push(self.detail("label.order", self.order_number()));
            pdf::Ticket {
                title: performance.title(self.tag).to_owned(),
                when: one
                    .terms
                    .own_start_ms
                    .map_or_else(|| first_date.clone(), |at_ms| self.time(at_ms)),
                venue: performance
                    .translate(&performance.venue, self.tag)
                    .to_owned(),
                address: performance.address.clone(),
                seat: place,
                details,
                code,
                number,
                caption: language.fill(
                    "ticket.caption",
                    &[("number", &(index + 1).to_string()), ("count", &count)],
                ),
            }
        });
        let only_if = |applies: bool, text: &str| {
            if applies {
                text.to_owned()
            } else {
                String::new()
            }
        };
        let message = profile.message(self.tag);
        let mut notes = vec![
            only_if(self.head.test_mode, language.text("remark.test_mode")),
            only_if(
                self.facts.group == Some(GroupStage::Waiting),
                language.text("remark.group_waiting"),
            ),
            only_if(
                message
                    .lines()
                    .all(|line| self.head.stationery.printer.can_print(line)),
                message,
            ),
            language.paragraph(&self.refund_terms()),
            language.list(&[
                &profile.name,
                &profile.email,
                &profile.phone,
                &profile.website,
            ]),
        ];
        notes.retain(|note| !note.is_empty());
        self.head.stationery.printer.print(&pdf::Document {
            language: language.tag(),
            organiser: &profile.name,
            logo: profile.logo.as_ref().map(|logo| &logo.content[..]),
            notes,
            tickets: pages.collect(),
        })
    }
}
