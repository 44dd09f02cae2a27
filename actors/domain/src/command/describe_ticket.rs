//! `DescribeTicket`: a ticket gets its holder's name, or a medium by which it enters. `None` leaves one as it is.
//!
//! A name is given once; another holder needs `GiveTicket`. An empty medium unbinds the one that was lost.

use super::service::{Served, served, short};
use crate::entry::folded;
use crate::gate::TicketNumber;
use crate::ids::{OrderId, PartnerId};
use crate::office::Mark;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    pub(super) fn describe_ticket(
        &mut self,
        partner: PartnerId,
        (order, place): (OrderId, u16),
        holder: Option<&String>,
        medium: Option<&String>,
    ) -> Served {
        short(holder.into_iter().chain(medium))?;
        self.till.check_paid(order, partner)?;
        let number = self.ticket_of(order, place)?.number;
        let known = self.stub(number).map_or("", |stub| &stub.holder);
        if !known.is_empty() && holder.is_some_and(|holder| folded(holder) != folded(known)) {
            return Err(Rejection::AlreadyNamed);
        }
        let bound = medium.and_then(|id| {
            self.marked(Mark::medium(id), TicketNumber::default())
                .next()
        });
        if bound.is_some_and(|other| other != number) {
            return Err(Rejection::MediumInUse);
        }

        self.changing = true;
        self.office.stubs.change(number, |stub| {
            holder.inspect(|holder| stub.holder.clone_from(holder));
            medium.inspect(|medium| stub.medium.clone_from(medium));
        });
        self.note_change(order);
        served()
    }
}
