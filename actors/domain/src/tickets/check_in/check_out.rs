//! `CheckOut`: records an exit for each listed ticket that is still inside, even if it has been refunded or blocked.

use onsale_core::check_in::{CHECK_OUT_MAX, Scan};
use onsale_core::orders::FeedTag;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;

use crate::command::service::{CommandResult, check_len, success};
use crate::orders::TicketRecord;
use crate::sale::Sale;

const GATE: &str = "check-out";

impl Sale {
    pub(crate) fn check_out(&mut self, tickets: &[TicketNumber]) -> CommandResult {
        check_len(tickets.len(), CHECK_OUT_MAX)?;
        // An exit would let a refund put collected goods back in stock.
        if self.goods_terms().is_some() {
            return Err(Rejection::EntryRefused);
        }

        self.checks_passed = true;
        let at_ms = self.now_ms;
        for ticket in tickets {
            if self.ticket_record(*ticket).is_some_and(TicketRecord::is_inside) {
                self.edit_orders().feed_scan(FeedTag::Scan, *ticket, at_ms, GATE);
                self.after_sale.ticket_records.update(*ticket, |record| {
                    record.scans.reserve_exact(1);
                    record.scans.push(Scan { id: at_ms, at_ms, gate: GATE.into(), is_exit: true, ..Scan::default() });
                });
            }
        }
        success()
    }
}
