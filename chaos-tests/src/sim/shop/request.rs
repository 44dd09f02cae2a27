//! Converts a buyer's `Intent` into the protobuf request for a unary call or a session.

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;

use super::history::{Basket, Intent, Line, SEATED, STANDING};
use crate::sim::inventory::STOPS;
use crate::sim::setup::prices::{ADULT, CHILD};

pub(super) enum Request {
    Place(pb::PlaceHoldRequest),
    Extend(pb::ExtendHoldRequest),
    Release(pb::ReleaseHoldRequest),
    Confirm(pb::ConfirmHoldRequest),
    Cancel(pb::CancelOrderRequest),
}

impl Request {
    pub(super) fn new(event_id: u64, key: u128, hold: u128, intent: &Intent, ttl_s: u32) -> Request {
        let idempotency_key = id(key);
        let hold_id = id(hold);
        match intent {
            Intent::Place { lines, ttl_s, admitted, basket } => Request::Place(pb::PlaceHoldRequest {
                pass_token: admitted.as_ref().map_or_else(String::new, |admitted| admitted.pass.clone()),
                event_id,
                idempotency_key,
                hold_id,
                buyer: match admitted {
                    Some(admitted) => id(admitted.visitor),
                    None => Bytes::from_static(b"buyer"),
                },
                ttl_s: *ttl_s,
                lines: lines.iter().map(|it| line(it, basket.as_ref())).collect(),
                codes: basket.and_then(|basket| basket.code).map(str::to_owned).into_iter().collect(),
                trip: lines.iter().find_map(trip),
                ..Default::default()
            }),
            Intent::Extend => Request::Extend(pb::ExtendHoldRequest {
                event_id,
                idempotency_key,
                hold_id,
                ttl_s,
                ..Default::default()
            }),
            Intent::Release => {
                Request::Release(pb::ReleaseHoldRequest { event_id, idempotency_key, hold_id, ..Default::default() })
            }
            Intent::Confirm { order } => Request::Confirm(pb::ConfirmHoldRequest {
                event_id,
                idempotency_key,
                hold_id,
                order_id: id(*order),
                payment_reference: "paid".into(),
                ..Default::default()
            }),
            Intent::Cancel { order } => Request::Cancel(pb::CancelOrderRequest {
                event_id,
                idempotency_key,
                order_id: id(*order),
                ..Default::default()
            }),
        }
    }
}

pub(super) fn id(id: u128) -> Bytes {
    Bytes::copy_from_slice(&id.to_be_bytes())
}

fn trip(line: &Line) -> Option<pb::Trip> {
    let Line::Trip { legs, .. } = line else {
        return None;
    };
    Some(pb::Trip { from_stop: STOPS[legs.start as usize].into(), to_stop: STOPS[legs.end as usize].into() })
}

pub(super) fn line(line: &Line, basket: Option<&Basket>) -> pb::HoldLine {
    use pb::hold_line::Line as To;
    let kind = match line {
        Line::Best(quantity) | Line::Trip { quantity, .. } => To::BestAvailable(pb::BestAvailable {
            quantity: *quantity,
            allow_split: true,
            sections: vec![SEATED],
            ..pb::BestAvailable::default()
        }),
        Line::Seat(seat) => To::Seats(pb::ChosenSeats {
            seats: vec![pb::SeatRef { section: SEATED, seat: *seat }],
            ..Default::default()
        }),
        Line::Places { section, quantity } => {
            To::GeneralAdmission(pb::GeneralAdmission { section: *section, quantity: *quantity })
        }
        Line::Standing(quantity) => {
            To::GeneralAdmission(pb::GeneralAdmission { section: STANDING, quantity: *quantity })
        }
    };
    let tickets = basket.map_or_else(Vec::new, |basket| {
        let kinds = [(ADULT, basket.adults), (CHILD, basket.children)];
        let counts = kinds.into_iter().filter(|(_, count)| *count > 0);
        let counts = counts.map(|(kind, count)| pb::TicketCount { ticket_type: kind.to_owned(), count });
        counts.collect()
    });
    pb::HoldLine { line: Some(kind), tickets }
}
