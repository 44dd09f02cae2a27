//! `CheckOut`: records an exit for each of some tickets that is still inside, even if it was refunded or blocked since.

use super::service::{Served, at_most, served};
use crate::after_sale::TicketRecord;
use crate::check_in::{CHECK_OUT_MAX, Scan};
use crate::sale::Sale;
use crate::ticket::TicketNumber;

impl Sale {
    pub(super) fn check_out(&mut self, tickets: &[TicketNumber]) -> Served {
        at_most(tickets.len(), CHECK_OUT_MAX)?;

        self.changing = true;
        let at_ms = self.now_ms;
        for ticket in tickets {
            if self.stub(*ticket).is_some_and(TicketRecord::is_inside) {
                self.after_sale.ticket_records.change(*ticket, |record| {
                    record.scans.reserve_exact(1);
                    record.scans.push(Scan {
                        id: at_ms,
                        at_ms,
                        gate: "check-out".into(),
                        is_exit: true,
                        ..Scan::default()
                    });
                });
            }
        }
        served()
    }
}
