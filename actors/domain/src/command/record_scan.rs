//! `RecordScan`: a ticket passes a gate. The node that made the record has checked the code's signature.
//!
//! A gate with a network asks, and the log decides between two that ask at once. A gate without one reports what it did: such
//! a scan is always kept, with its own time, and may show up as a conflict.

use super::service::{Served, at_most, served, short};
use crate::bugs::{Bug, planted};
use crate::check_in::{Reason, Scan};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::ticket::TicketNumber;

/// Enough for a yearly card that goes in and out every day.
pub(super) const SCANS_MAX: usize = 1_000;

impl Sale {
    pub(super) fn check_issued(&self, number: TicketNumber) -> Result<(), Rejection> {
        let issued = self
            .nth_order(number.order)
            .map_or(0, |order| self.issued(order));
        if u32::from(number.place) >= issued {
            return Err(Rejection::UnknownTicket);
        }
        Ok(())
    }

    pub(super) fn record_scan(
        &mut self,
        number: TicketNumber,
        generation: u16,
        scan: &Scan,
    ) -> Served {
        short([&scan.gate])?;
        self.check_issued(number)?;
        if self
            .stub(number)
            .is_some_and(|record| record.has_undone(scan))
        {
            return if scan.is_offline {
                served()
            } else {
                Err(Rejection::EntryRefused)
            };
        }
        let before = self.stub(number).map_or(&[][..], |stub| &stub.scans);
        if before.iter().any(|known| known.is_same(scan)) && !planted(Bug::UploadCountsTwice) {
            return served();
        }
        at_most(before.len().saturating_add(1), SCANS_MAX)?;
        let ticket = self.good_ticket(number, generation);
        let at_ms = if scan.is_offline {
            scan.at_ms.min(self.now_ms)
        } else {
            self.now_ms
        };
        // The code was good when it was shown: a new one must not make the ticket unused.
        let was_good = ticket == Err(Reason::Revoked)
            && self
                .stub(number)
                .is_some_and(|stub| at_ms < stub.reissued_ms);
        let scan = Scan {
            at_ms,
            fault: ticket.err().filter(|_| !was_good),
            ..scan.clone()
        };
        let entry = &self.policy().entry;
        let passes =
            ticket.is_ok_and(|ticket| entry.judge(self.bearer(&ticket), before, &scan).is_ok());
        if !passes && !scan.is_offline {
            return Err(Rejection::EntryRefused);
        }
        let is_first = scan.is_entry() && !before.iter().any(Scan::is_entry);

        self.changing = true;
        let tally = &mut self.after_sale.desk.tally;
        tally.entered = tally.entered.saturating_add(is_first.into());
        self.after_sale.ticket_records.change(number, |stub| {
            stub.offer.take_if(|_| is_first);
            stub.scans.reserve_exact(1);
            stub.scans.push(scan);
            // Within a millisecond, uploads stand by their ids and the others by the log.
            stub.scans.sort_by_key(|scan| {
                (
                    scan.at_ms,
                    !scan.is_offline,
                    scan.is_offline.then_some(scan.id),
                )
            });
        });
        served()
    }
}
