//! Converts partners' hold, order and waiting-room requests to commands. Each conversion adds invalid fields to
//! `violations` and still returns a command, which the caller then discards.

use onsale_actors::codec::command::place_hold::SEATS_MAX;
use onsale_auth::captcha::TOKEN_BYTES_MAX;
use onsale_core::hold_request::PlaceHold;
use onsale_core::ids::{BuyerId, HoldId, OrderId, SaleId};
use onsale_core::outcome::{SeatRun, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_domain::command::Command;
use onsale_domain::holds::ChangeHold;
use onsale_proto::channel::v1::{
    CancelOrderRequest, ChangeHoldRequest, ConfirmHoldRequest, ExtendHoldRequest, JoinRequest, LeaveRequest,
    PlaceHoldRequest, ReissueTicketRequest, ReleaseHoldRequest, ReleaseSeatsRequest, StartPaymentRequest,
};

use super::{CommandBuffers, ToRecord, Violations};

const PROOF_MAX: usize = 32;

impl ToRecord for PlaceHoldRequest {
    event_and_key!();

    fn command<'a>(&'a self, key: u128, violations: &mut Violations, lists: &'a mut CommandBuffers) -> Command<'a> {
        let hold = HoldId(violations.uuid_or("hold_id", &self.hold_id, key));
        let buyer = BuyerId(violations.buyer("buyer", &self.buyer));
        lists.read(&self.lines, violations);
        let has_options = lists.read_options(self, violations);
        Command::PlaceHold(PlaceHold {
            token: None,
            options: has_options.then_some(&lists.options),
            hold,
            buyer,
            ttl_ms: self.ttl_s.saturating_mul(1000),
            lines: &lists.lines,
            seats: &lists.seats,
            sections: &lists.sections,
        })
    }

    fn pass(&self) -> &[u8] {
        self.pass_token.as_bytes()
    }
}

impl ToRecord for ChangeHoldRequest {
    event_and_key!();

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, lists: &'a mut CommandBuffers) -> Command<'a> {
        let hold = HoldId(violations.uuid("hold_id", &self.hold_id));
        if !self.lines.is_empty() {
            lists.read(&self.lines, violations);
        } else if !self.codes.is_empty() || !self.member.is_empty() || self.trip.is_some() {
            violations
                .add("lines", "must list the hold's tickets if codes, member or trip is set. GetHold returns them");
        }
        // The pricing options are those of a new hold, so reuse its parser.
        let contents = PlaceHoldRequest {
            lines: self.lines.clone(),
            codes: self.codes.clone(),
            member: self.member.clone(),
            total_max: self.total_max,
            trip: self.trip.clone(),
            ..PlaceHoldRequest::default()
        };
        lists.read_options(&contents, violations);
        Command::ChangeHold(ChangeHold {
            hold,
            lines: &lists.lines,
            seats: &lists.seats,
            sections: &lists.sections,
            options: Some(&lists.options),
            by_post: self.by_post,
        })
    }
}

impl ToRecord for onsale_proto::channel::v1::HoldAddOnsRequest {
    event_and_key!();

    fn command<'a>(&'a self, key: u128, violations: &mut Violations, lists: &'a mut CommandBuffers) -> Command<'a> {
        let contents = PlaceHoldRequest {
            lines: self.lines.clone(),
            codes: self.codes.clone(),
            member: self.member.clone(),
            total_max: self.total_max,
            ..PlaceHoldRequest::default()
        };
        lists.read(&contents.lines, violations);
        lists.read_options(&contents, violations);
        Command::Service(Box::new(onsale_domain::command::Service::HoldAddOns {
            order: OrderId(violations.uuid("order_id", &self.order_id)),
            hold: HoldId(violations.uuid_or("hold_id", &self.hold_id, key)),
            buyer: BuyerId(violations.buyer("buyer", &self.buyer)),
            lines: lists.lines.to_vec(),
            options: Box::new(lists.options.clone()),
        }))
    }
}

impl ToRecord for ExtendHoldRequest {
    event_and_key!();

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        Command::ExtendHold {
            hold: HoldId(violations.uuid("hold_id", &self.hold_id)),
            ttl_ms: self.ttl_s.saturating_mul(1000),
        }
    }
}

impl ToRecord for ReleaseHoldRequest {
    event_and_key!();

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        Command::ReleaseHold { hold: HoldId(violations.uuid("hold_id", &self.hold_id)) }
    }
}

impl ToRecord for ReleaseSeatsRequest {
    event_and_key!();

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        let hold = HoldId(violations.uuid("hold_id", &self.hold_id));
        if self.seats.is_empty() || self.seats.len() > SEATS_MAX {
            violations.add("seats", format!("must have 1 to {SEATS_MAX} seat runs, but has {}", self.seats.len()));
            return Command::ReleaseHold { hold }; // A placeholder, never submitted.
        }
        let runs: Vec<SeatRun> = (self.seats.iter())
            .map(|run| SeatRun {
                section: violations.section("seats.section", run.section),
                count: u16::try_from(run.count).unwrap_or(u16::MAX),
                first: run.first,
            })
            .collect();
        Command::ReleaseSeats { hold, seats: SeatRuns::from_slice(&runs) }
    }
}

impl ToRecord for ConfirmHoldRequest {
    event_and_key!();

    fn command<'a>(&'a self, key: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        let hold = HoldId(violations.uuid("hold_id", &self.hold_id));
        let order = OrderId(violations.uuid_or("order_id", &self.order_id, key));
        let payment = PaymentReference::new(self.payment_reference.as_bytes());
        if (payment.as_ref()).is_none_or(|payment| payment.as_bytes().is_empty()) {
            let max = PaymentReference::LEN_MAX;
            violations.add("payment_reference", format!("must be 1 to {max} bytes"));
        }
        Command::ConfirmHold { hold, order, payment: payment.unwrap_or_default() }
    }
}

impl ToRecord for StartPaymentRequest {
    event_and_key!();

    fn command<'a>(&'a self, key: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        let hold = HoldId(violations.uuid("hold_id", &self.hold_id));
        let order = OrderId(violations.uuid_or("order_id", &self.order_id, key));
        let provider = ShortString::new(&self.provider).unwrap_or_else(|| {
            violations.add("provider", "is too long");
            ShortString::default()
        });
        Command::StartPayment { hold, order, provider }
    }
}

impl ToRecord for CancelOrderRequest {
    event_and_key!();

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        Command::CancelOrder { order: OrderId(violations.uuid("order_id", &self.order_id)) }
    }
}

impl ToRecord for ReissueTicketRequest {
    event_and_key!();

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        let order = OrderId(violations.uuid("order_id", &self.order_id));
        let place = violations.ticket_index("place", self.place);
        Command::ReissueTicket { order, place }
    }
}

impl ToRecord for JoinRequest {
    fn event_id(&self) -> SaleId {
        SaleId(self.event_id)
    }

    fn key(&self) -> Option<&[u8]> {
        None
    }

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        let visitor = violations.visitor("visitor", &self.visitor);
        violations.padded_key("address_hash", &self.address_hash);
        violations.padded_key("device_hash", &self.device_hash);
        if self.proof_of_work.len() > PROOF_MAX {
            violations.add("proof_of_work", onsale_units::message!("order.bytes", PROOF_MAX));
        }
        if self.captcha_token.len() > TOKEN_BYTES_MAX {
            violations.add("captcha_token", onsale_units::message!("order.bytes", TOKEN_BYTES_MAX));
        }
        Command::JoinRoom {
            visitor,
            class: violations.byte("priority_class", self.priority_class),
            party: violations.byte("party_size", self.party_size.max(1)),
        }
    }
}

impl ToRecord for LeaveRequest {
    fn event_id(&self) -> SaleId {
        SaleId(self.event_id)
    }

    fn key(&self) -> Option<&[u8]> {
        None
    }

    fn command<'a>(&'a self, _: u128, violations: &mut Violations, _: &'a mut CommandBuffers) -> Command<'a> {
        Command::LeaveRoom { visitor: violations.visitor("visitor", &self.visitor) }
    }
}
