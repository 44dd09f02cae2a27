//! Tells the holder of tickets for an online event how to join. A message has only the shop's link, which checks the
//! tickets, and never the organiser's link or note.

use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_domain::event::online::Attendance;
use onsale_post::Details;

use super::Writer;
use crate::links::Joiner;

#[derive(Clone, Default)]
pub struct OnlineFacts {
    /// Whether the recipient has no reason to go to the venue.
    pub is_only_online: bool,
    /// `None` unless the message has the code of a ticket that is attended online.
    pub joiner: Option<Joiner>,
    /// `None` until `Draft::renew_link`, and for another partner's order.
    pub link: Option<String>,
}

impl OnlineFacts {
    pub(super) fn read(sale: &Sale, tickets: impl Iterator<Item = Ticket>) -> OnlineFacts {
        if sale.online_access().is_none() {
            return OnlineFacts::default();
        }
        let tickets = Vec::from_iter(tickets);
        let attendance = |ticket: &Ticket| sale.section_attendance(ticket.place.section);
        let online = tickets.iter().filter(|it| attendance(it) != Attendance::InPerson);
        let online = Vec::from_iter(online.map(|it| (u32::from(it.number.place) + 1, u32::from(it.generation))));
        let order = tickets.first().and_then(|it| sale.order(it.order)).filter(|_| !online.is_empty());
        OnlineFacts {
            is_only_online: sale.attendance() == Attendance::Online
                || !tickets.is_empty() && tickets.iter().all(|it| attendance(it) == Attendance::Online),
            joiner: order.map(|order| Joiner {
                order_id: order.id.0.to_be_bytes(),
                tickets: online,
                is_sold_in_house: sale.is_sold_in_house(order.id, order.partner),
            }),
            link: None,
        }
    }
}

impl Writer<'_> {
    /// Returns the venue and its address, or "Online".
    pub(super) fn place(&self) -> (String, String) {
        let performance = &self.context.performance;
        if self.facts.online.is_only_online {
            return (self.language.text("online.place").to_owned(), String::new());
        }
        let venue = performance.translate(&performance.venue, self.tag);
        (venue.to_owned(), performance.address_or_city(self.tag).to_owned())
    }

    pub(super) fn add_online(&self, details: &mut Details) {
        let online = &self.facts.online;
        details.is_only_online = online.is_only_online;
        if online.joiner.is_some() {
            let remark = if online.link.is_some() { "online.personal" } else { "online.at_seller" };
            details.remarks.push(self.language.text(remark).to_owned());
            details.join_link = online.link.clone().unwrap_or_default();
        }
    }
}
