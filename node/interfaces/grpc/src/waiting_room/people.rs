//! Encrypts the ticket holders of a join and the contacts of the waiting list, and builds their commands.

use onsale_core::ids::{BuyerId, HoldId, SaleId};
use onsale_core::price::ShortString;
use onsale_domain::command::Service;
use onsale_domain::exchanges::waitlist::Wanted;
use onsale_engine::input::{EncryptedCommand, Violations};
use onsale_proto::channel::v1 as pb;
use tonic::Status;

use crate::call::Call;
use crate::privacy::seal_person;
use crate::{Port, status};

pub(crate) async fn named_join(port: &Port, call: &Call, join: &pb::JoinRequest) -> Result<EncryptedCommand, Status> {
    let mut violations = Violations::default();
    let visitor = violations.visitor("visitor", &join.visitor);
    let class = violations.byte("priority_class", join.priority_class);
    let people = violations.holders("holders", &join.holders, u32::MAX);
    if ![0, join.holders.len()].contains(&(join.party_size as usize)) {
        violations.add("party_size", "must be the number of holders, or 0");
    }
    let event_id = SaleId(join.event_id);
    let mut holders = Vec::new();
    for (_, person) in violations.finish(people).map_err(status::bad_request)? {
        holders.push(seal_person(port, call, event_id, &person).await?);
    }
    Ok(EncryptedCommand { event_id, key: None, service: Service::JoinWithNames { visitor, class, holders } })
}

pub(crate) async fn waitlist_entry(
    port: &Port,
    call: &Call,
    join: pb::JoinWaitlistRequest,
) -> Result<EncryptedCommand, Status> {
    let mut violations = Violations::default();
    let party = violations.byte("party_size", join.party_size.max(1));
    let is_verified = (join.contact.as_ref()).is_some_and(|it| it.buyer_check() == pb::BuyerCheck::Verified);
    let reservation = (!join.hold_id.is_empty()).then(|| reservation(&join, party, &mut violations));
    let person = violations.notification_contact("contact", &join.contact.unwrap_or_default());
    let person = violations.finish(person).map_err(status::bad_request)?;
    let event_id = SaleId(join.event_id);
    let contact = seal_person(port, call, event_id, &person).await?;
    Ok(EncryptedCommand {
        event_id,
        key: None,
        service: match reservation {
            Some((hold, buyer, wanted)) => Service::WaitForTickets { hold, buyer, contact, is_verified, wanted },
            None => Service::JoinWaitlist { contact, party },
        },
    })
}

fn reservation(join: &pb::JoinWaitlistRequest, tickets: u8, violations: &mut Violations) -> (HoldId, BuyerId, Wanted) {
    let hold = violations.uuid("hold_id", &join.hold_id);
    // The buyer defaults to the hold's ID. A long hold without a buyer would count as the box office's reservation.
    let buyer = match violations.buyer("buyer", &join.buyer) {
        0 => hold,
        key => key,
    };
    // A name that is too long matches no stop, which the sale rejects.
    let stop = |name: &str| ShortString::new(name).unwrap_or_default();
    let wanted = Wanted {
        tickets,
        section: join.section.map(|it| violations.section("section", it)),
        trip: (join.trip.as_ref()).map(|it| (stop(&it.from_stop), stop(&it.to_stop)).into()),
    };
    (HoldId(hold), BuyerId(buyer), wanted)
}
