//! Encrypts the ticket holders of a join and the contacts of the waiting list, and builds their commands.

use domain::command::{CommandKind, Service};
use onsale_engine::input::{Prepared, Violations};
use proto::channel::v1 as pb;
use tonic::Status;

use crate::call::Call;
use crate::privacy::seal_person;
use crate::{Port, status};

const LEVEL: u32 = CommandKind::JoinWithNames.about().level;

/// Returns the command for a join that has holders.
pub async fn named_join(
    port: &Port,
    call: &Call,
    join: &pb::JoinRequest,
) -> Result<Prepared, Status> {
    let mut check = Violations::default();
    let visitor = check.visitor("visitor", &join.visitor);
    let class = check.byte("priority_class", join.priority_class);
    let people = check.holders("holders", &join.holders, u32::MAX);
    if ![0, join.holders.len()].contains(&(join.party_size as usize)) {
        check.add("party_size", "must be the number of holders, or 0");
    }
    let mut holders = Vec::new();
    for (_, person) in check.finish(people).map_err(status::bad_request)? {
        holders.push(seal_person(port, call, join.event_id, &person, LEVEL).await?);
    }
    Ok(Prepared {
        event_id: join.event_id,
        key: None,
        service: Service::JoinWithNames {
            visitor,
            class,
            holders,
        },
    })
}

pub async fn waitlist_entry(
    port: &Port,
    call: &Call,
    join: pb::JoinWaitlistRequest,
) -> Result<Prepared, Status> {
    let mut check = Violations::default();
    let party = check.byte("party_size", join.party_size.max(1));
    let person = check.reachable("contact", &join.contact.unwrap_or_default());
    let person = check.finish(person).map_err(status::bad_request)?;
    let contact = seal_person(port, call, join.event_id, &person, LEVEL).await?;
    Ok(Prepared {
        event_id: join.event_id,
        key: None,
        service: Service::JoinWaitlist { contact, party },
    })
}
