//! The response of `GetHold`.

use onsale_actors::codec::payment;
use onsale_api::prices::price_message;
use onsale_core::hold::Hold;
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::holds::HeldTicket;
use onsale_proto::channel::v1 as pb;

use crate::output;

/// A response that still lacks the labels of its seats, which the sale does not know.
pub(super) struct Unlabelled {
    pub response: pb::GetHoldResponse,
    /// The seats to label, two for each ticket. Each leg of a route is a section, so these are the ticket's seat on the
    /// first and last leg of its trip. For other events, the two are the same.
    pub end_seats: SeatRuns,
}

impl Unlabelled {
    pub fn read(sale: &Sale, hold: &Hold, now_ms: u64) -> Unlabelled {
        let rejection = sale.check_checkout_at(hold, now_ms).err();
        let (details, priced) = (sale.hold_details(hold), sale.price_of_hold(hold.id));
        let trip = details.trip.zip(sale.inventory().line.as_ref());
        let promo_codes = priced.iter().flat_map(|priced| priced.price.codes.all());
        let mut codes: Vec<_> = promo_codes.map(|it| onsale_api::promo_codes::display(&it.code)).collect();
        codes.sort_unstable();
        codes.dedup();
        let ticket_type = |index: usize| {
            let priced = priced.as_ref()?;
            let kind = priced.price.tickets.get(index)?.kind;
            Some(priced.price_list.list.types.get(usize::from(kind))?.id.as_str())
        };
        let tickets = details
            .tickets
            .iter()
            .enumerate()
            .map(|(index, ticket)| ticket_message(sale, ticket, ticket_type(index).unwrap_or_default()));
        let response = pb::GetHoldResponse {
            hold_id: output::id(hold.id.0),
            buyer: output::id(hold.buyer.0),
            deadline_ms: hold.deadline_ms,
            latest_deadline_ms: details.latest_deadline_ms,
            now_ms,
            seats: output::runs(&hold.seats),
            names: Vec::new(),
            tickets: tickets.collect(),
            trip: trip.map(|(trip, line)| pb::Trip {
                from_stop: line.stops[usize::from(trip.from)].clone(),
                to_stop: line.stops[usize::from(trip.to)].clone(),
            }),
            codes,
            by_post: priced.as_ref().is_some_and(|it| it.price.is_by_post()),
            referral: sale.referral_of_hold(hold.id).unwrap_or_default().into(),
            postage: details.postage,
            basket: (sale.basket_of_hold(hold.id)).map(|basket| payment::basket(sale, basket)),
            price: priced.map(|priced| price_message(&priced, hold.channel)),
            open_payment: details.awaited.and_then(|order| payment::status(sale, order, hold.partner).ok()),
            is_event_cancelled: rejection == Some(Rejection::EventCancelled),
            has_no_entry: rejection == Some(Rejection::NoEntry),
            entry_ended_ms: match rejection {
                Some(Rejection::EntryEnded { until_ms }) => Some(until_ms),
                _ => None,
            },
        };
        let end_seats = details.tickets.iter().flat_map(|ticket| {
            [ticket.place.section, ticket.last_section].map(|section| SeatRun {
                section,
                first: ticket.place.seat,
                count: 1,
            })
        });
        Unlabelled { response, end_seats: SeatRuns::from_slice(&end_seats.collect::<Vec<_>>()) }
    }

    /// Adds the labels of the hold's seats and those of `end_seats`. Both lists may be empty.
    pub(crate) fn with_labels(
        mut self,
        seats: Vec<pb::NamedSeats>,
        end_seats: &[pb::NamedSeats],
    ) -> pb::GetHoldResponse {
        let tickets = self.response.tickets.iter_mut();
        for (ticket, [first, last]) in tickets.zip(end_seats.as_chunks::<2>().0) {
            ticket.name.insert(first.clone()).extend_to(last);
        }
        self.response.names = seats;
        self.response
    }
}

fn ticket_message(sale: &Sale, ticket: &HeldTicket, ticket_type: &str) -> pb::HeldTicket {
    let description = sale.describe_place(ticket.place.section, Some(ticket_type));
    let times = description.times;
    pb::HeldTicket {
        section: ticket.place.section.into(),
        seat: (!ticket.is_standing).then_some(ticket.place.seat),
        category: ticket.category.into(),
        is_add_on: ticket.is_add_on,
        name: None,
        entry: crate::inventory::entry_period(description.kind, times.validity()),
        starts_ms: Some(times.starts_ms.unwrap_or(0)),
        is_undated: times.is_undated,
        is_timed: times.is_timed(),
        departure: times.departure.map(crate::inventory::stop_time_message),
    }
}
