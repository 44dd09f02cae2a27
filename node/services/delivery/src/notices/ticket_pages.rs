//! Renders the tickets of an email, both for its body and as the pages of its PDF.

use onsale_domain::orders::GroupStage;
use onsale_post::NoticeTicket;
use onsale_tickets::{TicketId, pdf};

use super::facts::TicketFacts;
use super::{Format, Writer};

impl Writer<'_> {
    pub(super) fn tickets(&self) -> Vec<NoticeTicket> {
        let has_several_dates = self.visits().len() > 1;
        Vec::from_iter(self.facts.tickets.iter().enumerate().map(|(index, item)| {
            let mut ticket = self.ticket(item);
            // A ticket shows its own date only if the notice covers several dates.
            if let Some(at_ms) = item.terms.own_start_ms.filter(|_| has_several_dates) {
                let date = self.detail("label.date", self.date("date.short", at_ms));
                ticket.details.insert(0, date);
            }
            // The body shows only the first few tickets, so only those need an image of their code.
            if self.format == Format::Email && index < NoticeTicket::SHOWN_MAX && !ticket.code.is_empty() {
                ticket.png = onsale_tickets::png(&ticket.code).unwrap_or_default();
            }
            ticket
        }))
    }

    fn ticket(&self, item: &TicketFacts) -> NoticeTicket {
        let (context, ticket) = (self.context, &item.ticket);
        if let Some((code, value)) = self.facts.gift_cards.get(&ticket.number) {
            return NoticeTicket {
                place: self.language.fill("gift_card.value", &[("amount", &self.amount(*value))]),
                code: code.clone(),
                details: vec![self.detail("gift_card.code", code.clone())],
                ..NoticeTicket::default()
            };
        }
        // A ticket that is valid only as a rotating code gets no printed one.
        let key = context.key.as_ref().filter(|_| !self.facts.is_rotating_only);
        let own_code = key.map(|key| key.code(TicketId::from(ticket), ticket.kind.unwrap_or(0)));
        let code = self.facts.season.codes.get(&ticket.number).cloned().or(own_code);
        let mut details = vec![
            self.detail("label.type", self.type_name(&item.terms.names)),
            self.detail("label.holder", item.holder.clone()),
            self.detail("label.entry", self.entry_times(&item.terms)),
        ];
        details.retain(|(_, value)| !value.is_empty());
        NoticeTicket {
            place: context.seat_label(ticket, self.tag),
            code: code.unwrap_or_default(),
            number: TicketId::current_number(context.event_id, ticket.number, ticket.order, item.number_ending),
            details,
            ..NoticeTicket::default()
        }
    }

    fn detail(&self, label: &str, value: String) -> (String, String) {
        (self.language.text(label).to_owned(), value)
    }

    /// Returns an empty file for a notice without tickets. The PDF is in English if no font has the recipient's script.
    /// `in_body` has the result of `tickets` for reuse, or is empty.
    pub(super) fn pdf(&self, in_body: &[NoticeTicket]) -> Vec<u8> {
        if !self.facts.occasion.has_codes()
            || self.facts.tickets.is_empty()
            || self.facts.is_donation
            || self.facts.goods.is_some()
            || self.context.key.is_none()
            || self.facts.is_rotating_only
        {
            return Vec::new();
        }
        let resources = &self.context.resources;
        // These texts stand in for the language's script when checking the fonts.
        let date = self.time(0);
        let samples = ["label.type", "seat.row", "terms.later"].map(|key| self.language.text(key));
        if self.check_text(&(samples.concat() + &date)) {
            return self.print(in_body);
        }
        Writer { language: resources.languages.find("en"), tag: "en", ..*self }.print(&[])
    }

    /// Returns whether the fonts can print a text, and otherwise reports it to the event's staff.
    fn check_text(&self, text: &str) -> bool {
        self.context.resources.printer.can_print(text, Some(self.context.event_id))
    }

    fn print(&self, in_body: &[NoticeTicket]) -> Vec<u8> {
        let (language, profile) = (self.language, &self.context.profile);
        let performance = &self.context.performance;
        let count = self.facts.tickets.len().to_string();
        let season = self.season_name();
        let is_gift_card = !self.facts.gift_cards.is_empty();
        let has_prices = self.bill().is_some() && season.is_none() && !is_gift_card;
        // The shop's prices include fees.
        let price_label = match self.bill() {
            Some(bill) if bill.fees.iter().any(|(_, amount)| *amount > 0) => "label.price_before_fees",
            _ => "label.price",
        };
        let first_date = match season {
            Some(_) => language.text("ticket.season").to_owned(),
            None => self.dates().into_iter().next().unwrap_or_default(),
        };
        let (venue, address) = self.place();
        let pages = self.facts.tickets.iter().enumerate().map(|(index, item)| {
            // The body may have added a ticket's own date to its details.
            let ticket = in_body.get(index).filter(|_| item.terms.own_start_ms.is_none());
            let ticket = ticket.cloned().unwrap_or_else(|| self.ticket(item));
            let mut details = ticket.details;
            if let Some(price) = item.price.filter(|_| has_prices) {
                details.push(self.detail(price_label, self.printed_price(price)));
            }
            details.push(self.detail("label.order", self.order_number()));
            pdf::Ticket {
                title: season.unwrap_or(performance.title(self.tag)).to_owned(),
                when: self.ticket_date(item).filter(|_| season.is_none()).unwrap_or_else(|| first_date.clone()),
                venue: venue.clone(),
                address: address.clone(),
                seat: ticket.place,
                details,
                code: ticket.code,
                number: ticket.number,
                caption: language.fill(
                    if is_gift_card { "gift_card.caption" } else { "ticket.caption" },
                    &[("number", &(index + 1).to_string()), ("count", &count)],
                ),
            }
        });
        let (message, printer) = (profile.message(self.tag), &self.context.resources.printer);
        let mut notes = Vec::new();
        if is_gift_card {
            notes.push(language.text("gift_card.use").to_owned());
        }
        if self.context.test_mode {
            notes.push(language.text("remark.test_mode").to_owned());
        }
        if self.facts.group == Some(GroupStage::Waiting) {
            notes.push(language.text("remark.group_waiting").to_owned());
        }
        // Leave out the organiser's message if the fonts lack any of its characters.
        if message.lines().all(|line| self.check_text(line)) {
            notes.push(message.to_owned());
        }
        notes.push(language.paragraph(&self.refund_terms()));
        notes.push(language.list(&[&profile.name, &profile.email, &profile.phone, &profile.website]));
        notes.retain(|note| !note.is_empty());
        let document = pdf::Document {
            language: language.tag(),
            organiser: &profile.name,
            logo: profile.logo.as_ref().map(|logo| &logo.content[..]),
            notes,
            tickets: pages.collect(),
        };
        for page in &document.tickets {
            let details = page.details.iter().map(|(_, value)| value);
            for text in details.chain([&page.title, &page.venue, &page.address, &page.seat, &profile.name]) {
                self.check_text(text);
            }
        }
        printer.print(&document, onsale_units::color::Brand::of(&profile.color))
    }
}
