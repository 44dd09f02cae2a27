//! Converts a buyer's `Intent` into the protobuf request for a unary call or a session.

use bytes::Bytes;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::session_call::Call as Request;
use onsale_tools::load::{self, Call, unary};

use super::history::{Basket, Intent, Line, SEATED, STANDING};
use crate::sim::inventory::STOPS;
use crate::sim::setup::prices::{ADULT, CHILD};

pub(super) fn request(event_id: u64, key: u128, hold: u128, intent: &Intent, ttl_s: u32) -> Request {
    let hold = hold.to_be_bytes();
    let call = match intent {
        // A `Call` has no ticket types, codes or trips.
        Intent::Place { lines, ttl_s, admitted, basket } => {
            return Request::PlaceHold(pb::PlaceHoldRequest {
                pass_token: admitted.as_ref().map_or_else(String::new, |admitted| admitted.pass.clone()),
                event_id,
                idempotency_key: id(key),
                hold_id: Bytes::copy_from_slice(&hold),
                buyer: match admitted {
                    Some(admitted) => id(admitted.visitor),
                    None => Bytes::from_static(b"buyer"),
                },
                ttl_s: *ttl_s,
                lines: lines.iter().map(|it| line(it, basket.as_ref())).collect(),
                codes: basket.and_then(|basket| basket.code).map(str::to_owned).into_iter().collect(),
                trip: lines.iter().find_map(trip),
                ..Default::default()
            });
        }
        Intent::Extend => Call::ExtendHold { hold, ttl_s },
        Intent::Release => Call::ReleaseHold { hold },
        Intent::Confirm { order } => Call::ConfirmHold { hold, order: order.to_be_bytes(), payment: "paid".into() },
        Intent::Cancel { order } => Call::CancelOrder { order: order.to_be_bytes() },
    };
    unary::request(event_id, key.to_be_bytes(), &call)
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
    let kind = match *line {
        Line::Best(quantity) | Line::Trip { quantity, .. } => load::Line::best_in(SEATED, quantity as u16),
        Line::Seat(seat) => load::Line::Seats(vec![(SEATED, seat)]),
        Line::Places { section, quantity } => {
            load::Line::General { section: section as u16, quantity: quantity as u16 }
        }
        Line::Standing(quantity) => load::Line::General { section: STANDING, quantity: quantity as u16 },
    };
    let tickets = basket.map_or_else(Vec::new, |basket| {
        let kinds = [(ADULT, basket.adults), (CHILD, basket.children)];
        let counts = kinds.into_iter().filter(|(_, count)| *count > 0);
        let counts = counts.map(|(kind, count)| pb::TicketCount { ticket_type: kind.to_owned(), count, amount: None });
        counts.collect()
    });
    pb::HoldLine { tickets, ..unary::line(&kind) }
}
