//! `DescribeTicket`: a ticket gets its holder's name, or a medium by which it enters. `None` leaves one as it is.
//!
//! A name is given once; another holder needs `GiveTicket`, also after an erasure. The same holder may add a subject,
//! and once a document number. An empty medium unbinds the one that was lost.

use std::sync::Arc;

use super::service::{Served, served, short};
use crate::after_sale::{Mark, OutboxTopic};
use crate::features::Feature;
use crate::ids::{OrderId, PartnerId};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::ticket::TicketNumber;
use crate::vault::{Envelope, Origin, Tags};

impl Sale {
    /// Describes a ticket, and sends it again if that gives it a name.
    pub(super) fn describe_sent_ticket(
        &mut self,
        by: (PartnerId, bool),
        (order, place): (OrderId, u16),
        holder: Option<&Arc<Envelope>>,
        medium: Option<&String>,
    ) -> Served {
        let number = self
            .ticket_of(order, place)
            .ok()
            .map(|ticket| ticket.number);
        let unnamed = number.filter(|number| self.holder(*number).is_none());
        let done = self.describe_ticket(by, (order, place), holder, medium)?;
        if let Some(number) =
            unnamed.filter(|_| self.has(Feature::TicketNotifications) && holder.is_some())
        {
            if self.recipient(number).is_some() {
                self.send_gift(number);
            } else if self.contact(order).is_some() {
                self.tell(order, OutboxTopic::HolderNamed { place });
            }
        }
        Ok(done)
    }

    pub(super) fn describe_ticket(
        &mut self,
        (partner, by_staff): (PartnerId, bool),
        (order, place): (OrderId, u16),
        holder: Option<&Arc<Envelope>>,
        medium: Option<&String>,
    ) -> Served {
        short(medium)?;
        holder.map_or(Ok(()), |holder| self.check_holder(holder))?;
        self.orders.check_paid(order, partner)?;
        let ticket = self.ticket_of(order, place)?;
        let number = ticket.number;
        let named = self.stub(number).and_then(|stub| stub.holder);
        let known = self.holder(number);
        let is_other = |new: &Arc<Envelope>| known.is_none_or(|old| !adds_to(&new.tags, &old.tags));
        if named.is_some() && holder.is_some_and(is_other) {
            return Err(Rejection::AlreadyNamed);
        }
        let holder = holder.filter(|new| known.is_none_or(|old| old.print != new.print));
        holder.map_or(Ok(()), |holder| self.check_document(&ticket, holder))?;
        let bound = medium.and_then(|id| {
            self.marked(Mark::medium(id), TicketNumber::default())
                .next()
        });
        if bound.is_some_and(|other| other != number) {
            return Err(Rejection::MediumInUse);
        }

        self.changing = true;
        let origin = Origin::Ticket { order, place };
        let holder =
            holder.map(|holder| self.keep((partner, by_staff), origin, holder, named, Vec::new()));
        self.after_sale.ticket_records.change(number, |stub| {
            stub.holder = holder.or(stub.holder);
            medium.inspect(|medium| stub.medium.clone_from(medium));
        });
        self.note_change(order);
        served()
    }
}

/// Returns whether the new tags say all that the old ones do. A document is never compared: that would allow guessing.
fn adds_to(new: &Tags, old: &Tags) -> bool {
    new.name == old.name && old.document == 0 && [0, new.subject].contains(&old.subject)
}
