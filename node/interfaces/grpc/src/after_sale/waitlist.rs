//! `GetWaitlistPlace` and `ChangeWaitlistPlace`. A party on the waiting list is identified by a hold ID.

use onsale_core::ids::{HoldId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_engine::input::{EncryptedCommand, Violations};
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_proto::channel::v1 as pb;
use tonic::Status;

use crate::sales::parse_id;
use crate::status;

pub(super) fn place(
    sale: &Sale,
    message: pb::GetWaitlistPlaceRequest,
    reader: ReaderIdentity,
    now_ms: u64,
) -> Result<pb::GetWaitlistPlaceResponse, Status> {
    let hold = HoldId(parse_id("hold_id", &message.hold_id)?);
    let mut parties_ahead = 0;
    for place in sale.waitlist_places() {
        if (place.party.id, place.party.partner) == (hold, reader.partner) {
            return Ok(pb::GetWaitlistPlaceResponse {
                party_size: place.party.wanted.tickets.into(),
                parties_ahead,
                hold_id: crate::output::id(place.party.hold.0),
                reserved_until_ms: place.reservation.map_or(0, |hold| hold.deadline_ms),
            });
        }
        parties_ahead += u32::from(place.reservation.is_none());
    }
    Err(status::rejected(Rejection::UnknownVisitor, now_ms))
}

pub(super) fn change(message: &pb::ChangeWaitlistPlaceRequest) -> Result<EncryptedCommand, Status> {
    let mut violations = Violations::default();
    let hold = HoldId(violations.uuid("hold_id", &message.hold_id));
    let tickets = violations.byte("party_size", message.party_size);
    let new_hold =
        (!message.new_hold_id.is_empty()).then(|| HoldId(violations.uuid("new_hold_id", &message.new_hold_id)));
    let changes = u8::from(message.party_size > 0) + u8::from(message.leave) + u8::from(new_hold.is_some());
    if changes != 1 {
        violations.add("party_size", "set exactly one of party_size, leave and new_hold_id");
    }
    let command = EncryptedCommand {
        event_id: SaleId(message.event_id),
        key: None,
        service: Service::ChangeWaitlistPlace { hold, tickets, new_hold },
    };
    violations.finish(command).map_err(status::bad_request)
}
