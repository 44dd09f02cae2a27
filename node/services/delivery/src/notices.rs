//! Builds a *notice*, the content of an email or SMS, in the recipient's language and the venue's time zone. The `post`
//! crate lays it out.

mod contract;
mod donation;
pub(crate) mod facts;
mod goods;
mod membership;
mod money;
mod online;
mod season;
mod slow_payment;
mod ticket_pages;
mod times;

use onsale_api::privacy::Person;
use onsale_api::text::id_text;
use onsale_core::product::ProductKind;
use onsale_core::ticket::TicketNumber;
use onsale_domain::orders::GroupStage;
use onsale_domain::sale::after_sale::EventStatus;
use onsale_post::{
    Details, EventChange, IssueReason, Language, Notice, NoticeKind, NoticeTicket, Organiser, RefundMethod,
    TicketOutcome,
};
use onsale_tickets::TicketId;
use onsale_units::text::without_links;

use self::facts::{Facts, Occasion, Sections, TypeNames};
use crate::context::RenderContext;
use crate::reversals;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// With pictures and attachments.
    Email,
    /// The text of an email, for a webhook or a file.
    Text,
    Sms,
    /// The variables of an SMS template. Its service has approved it for amounts such as `94.00 EUR`.
    SmsTemplate,
}

impl Format {
    fn is_sms(self) -> bool {
        matches!(self, Format::Sms | Format::SmsTemplate)
    }

    pub fn money(self, language: &Language, amount: i64, currency: &str) -> String {
        match self {
            Format::Email | Format::Text => language.money(amount, currency),
            Format::Sms => language.money_for_sms(amount, currency),
            Format::SmsTemplate => onsale_api::ledger::format_amount(amount, currency),
        }
    }
}

#[derive(Clone, Copy)]
struct Writer<'a> {
    facts: &'a Facts,
    context: &'a RenderContext,
    language: &'a Language,
    /// The language that the recipient asked for. The organiser's texts may exist in it although no language file does.
    tag: &'a str,
    format: Format,
}

pub fn write(facts: &Facts, context: &RenderContext, to: &Person, format: Format) -> Notice {
    let languages = &context.resources.languages;
    let language = languages.find(&to.language);
    let tag = if to.language.is_empty() { language.tag() } else { &to.language };
    let writer = Writer { facts, context, language, tag, format };
    let (performance, purchase) = (&context.performance, facts.purchase.as_ref());
    let about = writer.kind();
    let (about, refunds) = writer.acknowledgement(&about).unwrap_or_else(|| writer.with_cancelled_sections(about));
    let (venue, address) = writer.place();
    let mut details = Details {
        languages: languages.clone(),
        organiser: writer.organiser(),
        dates: writer.dates(),
        short_date: writer.short_date(),
        time_zone: writer.zone_name().unwrap_or_default().to_owned(),
        venue,
        address,
        order_number: writer.order_number(),
        link: to.order_url.clone(),
        remarks: [refunds, writer.greeting(to), writer.remarks(&about)].concat(),
        is_group_waiting: facts.occasion.has_codes() && facts.group == Some(GroupStage::Waiting),
        change: writer.change(),
        ..Details::default()
    };
    writer.add_online(&mut details);
    if facts.occasion.is_purchase() {
        (details.price, details.refund_terms) = (writer.price(), writer.refund_terms());
        if facts.goods.is_some() {
            details.refund_terms.clear();
        }
        writer.add_contract(&mut details);
    }
    if facts.occasion.has_codes() || matches!(facts.occasion, Occasion::GoodsWithdrawn) {
        writer.add_collection(&mut details);
    }
    if writer.is_donation_receipt() {
        writer.complete_donation_receipt(&mut details, to);
    }
    if matches!(facts.occasion, Occasion::Moved) && !facts.is_donation && facts.goods.is_none() {
        details.moved_tickets = writer.tickets();
    }
    let mut notice = Notice {
        to: if format.is_sms() { to.phone.clone() } else { to.mail.clone() },
        name: if to.greeting.is_some() { without_links(&to.name) } else { to.name.clone() },
        language: to.language.clone(),
        event: performance.title(tag).to_owned(),
        order: match (&facts.occasion, purchase) {
            (Occasion::SlowPayment(payment), _) => id_text(payment.order.0),
            (_, Some(purchase)) => id_text(purchase.id.0),
            _ => String::new(),
        },
        about,
        details,
    };
    if format == Format::Email {
        notice.details.calendar = writer.calendar();
        notice.details.pdf = writer.pdf(notice.tickets());
    }
    writer.for_season(notice)
}

impl Writer<'_> {
    /// Returns the topic of the message, with the values that its text needs.
    fn kind(&self) -> NoticeKind {
        let bill = self.bill().filter(|_| self.facts.occasion.is_purchase());
        let total = bill.map(|bill| self.amount(bill.total)).unwrap_or_default();
        match self.facts.occasion {
            _ if self.is_donation_receipt() => self.donation_receipt(),
            _ if self.is_goods_confirmation() => self.goods_confirmation(),
            Occasion::Confirmation if bill.is_some() => NoticeKind::Order { total, tickets: self.tickets() },
            Occasion::Confirmation | Occasion::Reissued => NoticeKind::Tickets { tickets: self.tickets() },
            Occasion::Issued(reason) => NoticeKind::Issued { reason, total, tickets: self.tickets() },
            Occasion::Given(ticket) => NoticeKind::Given { ticket: self.ticket_name(ticket) },
            Occasion::Offered(ticket, price) => {
                NoticeKind::Offered { ticket: self.ticket_name(ticket), price: self.ticket_price(price) }
            }
            Occasion::Refund(amount) => NoticeKind::Refund { amount: self.amount(amount) },
            Occasion::GiftCancelled => self.phrased("section_cancelled_gift", &[]),
            Occasion::PassShortened(ref days) => {
                let names = Vec::from_iter(days.iter().map(|day| self.translated_section(*day)));
                self.phrased("section_cancelled_pass", &[("name", &names.join("; "))])
            }
            Occasion::Reversal(ref reversal, status) => {
                // A gift card stays usable when the event is cancelled.
                let status = if self.facts.uses_gift_card { EventStatus::default() } else { status };
                let mut about = reversals::notice(reversal, &|amount| self.amount(amount), status);
                // The sale records a bank transfer as a provider's payment, but the buyer needs its real name.
                if self.facts.is_bank_transfer
                    && let NoticeKind::Reversal { refunds, .. } = &mut about
                    && let Some((method, _)) = refunds.iter_mut().find(|(method, _)| *method == RefundMethod::Provider)
                {
                    *method = RefundMethod::BankTransfer;
                }
                if self.facts.uses_gift_card
                    && let NoticeKind::Reversal { refunds, .. } = &mut about
                    && let Some((method, _)) = refunds.iter_mut().find(|(method, _)| *method == RefundMethod::Voucher)
                {
                    *method = RefundMethod::GiftCard;
                }
                about
            }
            Occasion::SlowPayment(ref payment) => self.slow_payment(payment),
            Occasion::Moved => self.moved(),
            Occasion::Cancelled => NoticeKind::Cancelled,
            Occasion::Reminder { opens_at_ms } => NoticeKind::OpeningSoon { at: self.time(opens_at_ms) },
            Occasion::YourTurn { until_ms } => NoticeKind::YourTurn { until: self.deadline(until_ms) },
            Occasion::GiftOffered(ticket, _, ref giver) => {
                let giver =
                    if giver.is_empty() { self.language.text("gift_offered.unknown_giver") } else { giver.as_str() };
                self.phrased("gift_offered", &[("giver", giver), ("ticket", &self.gift_seat(ticket))])
            }
            Occasion::GiftCameBack(ticket) => self.phrased("gift_came_back", &[("ticket", &self.ticket_name(ticket))]),
            Occasion::Renewal(ref invitation, _) => {
                let (season, time) = (&invitation.season, self.time(invitation.period.until_ms));
                self.phrased("season_renewal", &[("name", season), ("time", &time)])
            }
            Occasion::MembershipEnding { ends_ms } => self.membership_ending(ends_ms),
            Occasion::ExchangeFailed(amount) => self.phrased("exchange_failed", &[("amount", &self.amount(amount))]),
            Occasion::GoodsWithdrawn => self.goods_withdrawal(),
            Occasion::WaitlistJoined => self.phrased("waiting_list_joined", &[]),
            Occasion::WaitlistReserved { until_ms } if !self.format.is_sms() => {
                self.phrased("waiting_list_reserved", &[("time", &self.time(until_ms))])
            }
            Occasion::ResaleReserved { until_ms } if !self.format.is_sms() => {
                self.phrased("resale_reserved", &[("time", &self.time(until_ms))])
            }
            Occasion::WaitingList { until_ms }
            | Occasion::WaitlistReserved { until_ms }
            | Occasion::ResaleReserved { until_ms } => NoticeKind::WaitingList { until: self.deadline(until_ms) },
        }
    }

    /// Returns an email whose whole text the language files have under the name `occasion`.
    fn phrased(&self, occasion: &'static str, values: &[(&'static str, &str)]) -> NoticeKind {
        let event = ("event", self.context.performance.title(self.tag));
        let values = values.iter().copied().chain([event]);
        let values = values.map(|(name, value)| (name, value.to_owned())).collect();
        NoticeKind::Phrased { occasion, values }
    }

    /// Rewords the email about a refund that cancelled sections have caused, and returns its sentences about money.
    fn with_cancelled_sections(&self, about: NoticeKind) -> (NoticeKind, Vec<String>) {
        let (Occasion::Reversal(reversal, _), NoticeKind::Reversal { refunds, .. }) = (&self.facts.occasion, &about)
        else {
            return (about, Vec::new());
        };
        if !self.facts.is_section_cancelled || self.format.is_sms() {
            return (about, Vec::new());
        }
        let performance = &self.context.performance;
        let tickets = reversal
            .seats
            .chunk_by(|a, b| a.0 == b.0)
            .map(|seats| format!("{} × {}", seats.len(), self.translated_section(seats[0].0)));
        let tickets = Vec::from_iter(tickets).join("; ");
        let sentences = refunds.iter().map(|(method, amount)| {
            self.language.fill(method.phrase(), &[("event", performance.title(self.tag)), ("amount", amount.as_str())])
        });
        let email = self.phrased("section_cancelled", &[("tickets", &tickets)]);
        (email, sentences.collect())
    }

    fn translated_section(&self, section: u16) -> String {
        self.product_name((section, section))
    }

    fn product_name(&self, (first, last): Sections) -> String {
        let name = onsale_engine::seat_names::trip_section(&self.context.map, first, last);
        self.context.performance.section_name(self.language.locale(), self.tag, &name)
    }

    /// Names the returned places. A trip is left to the date block, because a reversal records only its first leg.
    fn returned_names(&self) -> Vec<String> {
        let RenderContext { performance, map, tables, .. } = self.context;
        let places = self.facts.returned.iter().filter(|(_, it)| it.kind != ProductKind::Trip);
        let names = Vec::from_iter(places.map(|(place, _)| {
            performance.seat_name(self.language.locale(), self.tag, map, tables, *place, place.section)
        }));
        let counted = names.chunk_by(|a, b| a == b).map(|same| match same {
            [name] => name.clone(),
            _ => format!("{} × {}", same.len(), same[0]),
        });
        counted.collect()
    }

    /// Names an offered ticket without its number, which staff accept at the entrance.
    fn gift_seat(&self, number: TicketNumber) -> String {
        let item = self.facts.tickets.iter().find(|it| it.ticket.number == number);
        item.map(|it| self.context.seat_label(&it.ticket, self.tag)).unwrap_or_default()
    }

    /// Classifies the event's last rescheduling. Tickets for fixed time slots are not affected by a new date.
    fn change(&self) -> EventChange {
        let last = self.context.performance.last_move.as_ref();
        // A rescheduling records the previous value of whatever it changed. Without a record, assume a new date.
        let has_new_date = last.is_none_or(|last| last.previous_starts_at_ms.is_some()) && !self.facts.has_slots;
        let has_new_venue = last.is_some_and(|last| last.previous_venue.is_some());
        match (has_new_date, has_new_venue) {
            (true, _) if self.visits().is_empty() => EventChange::DateRemoved,
            (true, true) => EventChange::DateAndVenue,
            (true, false) => EventChange::Date,
            (false, true) if !self.context.performance.venue.is_empty() => EventChange::Venue,
            (false, _) => EventChange::Other,
        }
    }

    fn moved(&self) -> NoticeKind {
        let date = self.start_time();
        let venue = &self.context.performance.venue;
        let until_ms = self.facts.purchase.as_ref().and_then(|purchase| purchase.refund_until_ms);
        NoticeKind::Moved {
            to: match self.change() {
                EventChange::Venue => self.language.list(&[venue, &self.context.performance.address]),
                EventChange::DateAndVenue => self.language.list(&[&date, venue]),
                _ => date,
            },
            answer_until: until_ms.map(|at_ms| self.time(at_ms)).unwrap_or_default(),
        }
    }

    /// Tells the recipient of a gift card who has sent it, and with which message.
    fn greeting(&self, to: &Person) -> Vec<String> {
        let Some(greeting) = &to.greeting else {
            return Vec::new();
        };
        // The buyer chooses both the words and the address, and the email goes out in the organiser's name.
        let sentence = |key: &str, name: &str, value: &str| {
            let value = without_links(value);
            (!value.is_empty()).then(|| self.language.fill(key, &[(name, value.as_str())]))
        };
        let giver = sentence("gift_card_received.giver", "giver", &self.facts.card_giver);
        Vec::from_iter(giver.into_iter().chain(sentence("gift_card_received.message", "text", &greeting.message)))
    }

    /// Returns the extra sentences that apply to this message.
    fn remarks(&self, about: &NoticeKind) -> Vec<String> {
        let (facts, language, mut remarks) = (self.facts, self.language, Vec::new());
        let is_moved = matches!(about, NoticeKind::Moved { .. });
        if let Occasion::SlowPayment(payment) = &facts.occasion {
            remarks = self.unpaid_move_remarks(payment).unwrap_or_default();
        }
        if (is_moved || !remarks.is_empty())
            && let Some(last) = &self.context.performance.last_move
        {
            // Mention the previous date only if there was one, and the tickets have no start time of their own.
            if let Some(at_ms @ 1..) = last.previous_starts_at_ms
                && facts.own_starts_ms.is_empty()
            {
                let time = self.time(at_ms as u64);
                remarks.push(language.fill("remark.previous_date", &[("time", &time)]));
            }
            if let Some(venue) = last.previous_venue.as_deref().filter(|it| !it.is_empty()) {
                remarks.push(language.fill("remark.previous_venue", &[("venue", venue)]));
            }
        }
        if let Occasion::Reversal(reversal, status) = &facts.occasion
            && reversal.tickets > 0
            && facts.goods.is_none()
            && *status != EventStatus::Cancelled
        {
            if let NoticeKind::Reversal { tickets, .. } = about
                && matches!(tickets, TicketOutcome::Returned)
            {
                let key = if reversal.tickets == 1 { "remark.returned_one" } else { "remark.returned" };
                remarks.push(language.fill(key, &[("count", &reversal.tickets.to_string())]));
            }
            let returned = self.returned_names();
            if !facts.is_section_cancelled && (1..=NoticeTicket::SHOWN_MAX).contains(&returned.len()) {
                remarks.push(language.fill("remark.removed", &[("tickets", &returned.join("; "))]));
            }
            if (1..=NoticeTicket::SHOWN_MAX).contains(&facts.tickets.len()) {
                let names = Vec::from_iter(facts.tickets.iter().map(|it| self.ticket_name(it.ticket.number)));
                remarks.push(language.fill("remark.remaining", &[("tickets", &names.join("; "))]));
            }
        }
        let purchase = facts.purchase.as_ref();
        let has_codes = facts.occasion.has_codes();
        if let (Occasion::Reversal(reversal, _), Some(code)) = (&facts.occasion, &facts.refund_card)
            && reversal.to_voucher > 0
        {
            remarks.push(language.fill("gift_card.refund", &[("code", code)]));
            remarks.push(language.text("gift_card.use").to_owned());
        } else if has_codes && !facts.gift_cards.is_empty() {
            remarks.push(language.text("gift_card.use").to_owned());
        }
        if let Some(until_ms) = facts.gift_refund_until_ms.filter(|_| has_codes) {
            let key = if purchase.is_some() { "remark.giver_refund" } else { "remark.recipient_refund" };
            remarks.push(language.fill(key, &[("time", &self.time(until_ms))]));
        }
        let has_hidden = purchase.is_some_and(|it| it.has_hidden_tickets);
        let is_refunded = *about == NoticeKind::Cancelled && purchase.is_some_and(|it| it.is_refunded);
        let is_changed = matches!(facts.occasion, Occasion::Issued(IssueReason::Changed));
        let updates_calendar = (is_moved || is_changed) && self.format == Format::Email && !self.visits().is_empty();
        let has_new_seats = is_moved && facts.has_new_seats && self.change() != EventChange::Date;
        let conditional = [
            ("remark.new_seats", has_new_seats),
            ("remark.test_mode", self.context.test_mode),
            ("remark.rotating_only", has_codes && facts.is_rotating_only && !facts.online.is_only_online),
            ("remark.group_waiting", has_codes && facts.group == Some(GroupStage::Waiting)),
            ("remark.group_failed", facts.group == Some(GroupStage::LetGo)),
            ("remark.not_shown", has_hidden),
            ("remark.refund_follows", is_refunded),
            ("remark.calendar", updates_calendar),
        ];
        let keys = conditional.into_iter().filter(|(_, applies)| *applies);
        remarks.extend(keys.map(|(key, _)| language.text(key).to_owned()));
        remarks
    }

    fn organiser(&self) -> Organiser {
        let profile = &self.context.profile;
        let message = if self.facts.occasion.has_codes() { profile.message(self.tag) } else { "" };
        let resources = &self.context.resources;
        Organiser {
            message: message.to_owned(),
            ..resources.organiser(profile, self.tag, self.format == Format::Email)
        }
    }

    fn order_number(&self) -> String {
        self.facts.purchase.as_ref().map(|purchase| (u64::from(purchase.number) + 1).to_string()).unwrap_or_default()
    }

    /// Names a ticket by its seat, and by its number if the seat does not identify it or has left the order.
    fn ticket_name(&self, number: TicketNumber) -> String {
        let Some(item) = self.facts.tickets.iter().find(|it| it.ticket.number == number) else {
            return TicketId::short(number);
        };
        let seat = self.context.seat_label(&item.ticket, self.tag);
        let sections = &self.context.map.sections;
        match sections.get(usize::from(item.ticket.place.section)) {
            // A section without rows is a standing area, whose tickets all have the same label.
            Some(section) if !section.rows.is_empty() => seat,
            // The reader may have given the ticket away, and must not learn the new check letters of its number.
            _ if item.ticket.generation > 0 => self.language.list(&[seat, TicketId::short(number)]),
            _ => {
                let (event_id, order) = (self.context.event_id, item.ticket.order);
                self.language.list(&[seat, TicketId::current_number(event_id, number, order, item.number_ending)])
            }
        }
    }

    fn type_name(&self, names: &TypeNames) -> String {
        let (performance, language) = (&self.context.performance, self.language.locale());
        names
            .split_last()
            .map_or_else(String::new, |((_, id), names)| performance.type_name(language, self.tag, id, names))
    }
}

#[cfg(test)]
mod tests;
