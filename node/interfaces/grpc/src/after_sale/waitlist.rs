//! Reads and changes a party's place on the waiting list.

use domain::Sale;
use domain::command::Service;
use domain::ids::HoldId;
use domain::rejection::Rejection;
use onsale_engine::input::{EncryptedCommand, Violations};
use onsale_engine::routing::peer::ReaderIdentity;
use proto::channel::v1 as pb;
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
        if (place.party.hold, place.party.partner) == (hold, reader.partner) {
            return Ok(pb::GetWaitlistPlaceResponse {
                party_size: place.party.wanted.tickets.into(),
                parties_ahead,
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
    if message.leave != (message.party_size == 0) {
        violations.add(
            "party_size",
            "must be 0 with leave, and otherwise at least 1",
        );
    }
    let command = EncryptedCommand {
        event_id: message.event_id,
        key: None,
        service: Service::ChangeWaitlistPlace { hold, tickets },
    };
    violations.finish(command).map_err(status::bad_request)
}
