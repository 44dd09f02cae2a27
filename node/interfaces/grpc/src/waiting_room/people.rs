//! Encrypts the ticket holders of a join and the contacts of the waiting list, and builds their commands.

use domain::command::{CommandKind, Service};
use onsale_engine::input::{EncryptedCommand, Violations};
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
) -> Result<EncryptedCommand, Status> {
    let mut violations = Violations::default();
    let visitor = violations.visitor("visitor", &join.visitor);
    let class = violations.byte("priority_class", join.priority_class);
    let people = violations.holders("holders", &join.holders, u32::MAX);
    if ![0, join.holders.len()].contains(&(join.party_size as usize)) {
        violations.add("party_size", "must be the number of holders, or 0");
    }
    let mut holders = Vec::new();
    for (_, person) in violations.finish(people).map_err(status::bad_request)? {
        holders.push(seal_person(port, call, join.event_id, &person, LEVEL).await?);
    }
    Ok(EncryptedCommand {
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
) -> Result<EncryptedCommand, Status> {
    let mut violations = Violations::default();
    let party = violations.byte("party_size", join.party_size.max(1));
    let person = violations.notification_contact("contact", &join.contact.unwrap_or_default());
    let person = violations.finish(person).map_err(status::bad_request)?;
    let contact = seal_person(port, call, join.event_id, &person, LEVEL).await?;
    Ok(EncryptedCommand {
        event_id: join.event_id,
        key: None,
        service: Service::JoinWaitlist { contact, party },
    })
}
