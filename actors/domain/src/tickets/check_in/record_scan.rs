//! `RecordScan`: records a ticket's entry or exit. The node that submitted the command has verified the code's
//! signature.
//!
//! An online scan may be refused, and log order decides between concurrent ones. An offline scan has already happened,
//! so it is always stored, with its own timestamp, and may be reported as a conflict.
//!
//! `planted` is true only in mutation tests.

use onsale_core::bugs::{Bug, planted};
use onsale_core::check_in::{Reason, Scan};
use onsale_core::orders::FeedTag;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::TicketNumber;

use crate::command::service::{CommandResult, check_len, check_texts, success};
use crate::sale::Sale;
use crate::sale::parts::OrderBook;

/// Enough for an annual pass that enters and exits every day.
pub(crate) const SCANS_MAX: usize = 1_000;

impl Sale {
    /// `generation` is the version of the scanned code, which a reissue raises.
    pub(crate) fn record_scan(&mut self, number: TicketNumber, generation: u16, scan: &Scan) -> CommandResult {
        check_texts([&scan.gate])?;
        self.order_book().check_issued(number)?;
        if self.goods_terms().is_some() {
            return Err(Rejection::EntryRefused);
        }
        let record = self.ticket_record(number);
        // A scan that staff have undone must not come back through a retry or a repeated upload.
        if record.is_some_and(|it| it.has_undone(scan)) {
            return if scan.is_offline { success() } else { Err(Rejection::EntryRefused) };
        }
        let earlier_scans = record.map_or(&[][..], |record| &record.scans);
        if earlier_scans.iter().any(|it| it.is_same(scan)) && !planted(Bug::UploadCountsTwice) {
            return success();
        }
        check_len(earlier_scans.len().saturating_add(1), SCANS_MAX)?;
        let ticket = self.valid_ticket(number, generation);
        // The system clock and log time (`now_ms`) differ while the node's clock awaits confirmation.
        let system_ms = self.date_of(self.now_ms);
        let at_ms = if scan.is_offline {
            scan.at_ms.min(system_ms)
        } else if earlier_scans.last().is_some_and(|it| it.at_ms > self.now_ms) {
            system_ms
        } else {
            self.now_ms
        };
        // A code that was valid when it was scanned counts, or reissuing the ticket would make it unused again.
        let was_valid = ticket == Err(Reason::Revoked) && record.is_some_and(|it| at_ms < it.reissued_ms);
        let mut scan = Scan { at_ms, fault: ticket.err().filter(|_| !was_valid), ..scan.clone() };
        let entry_rules = &self.policy().entry;
        let accepts = |scan: &Scan| {
            ticket.is_ok_and(|ticket| {
                let class = self.ticket_class(&ticket);
                let rules = self.entry_rules(class.section.unwrap_or(0));
                entry_rules.accepts(rules, class, earlier_scans, scan, self.reserved_doors())
            })
        };
        let mut is_allowed = accepts(&scan);
        if !is_allowed && !scan.is_offline && at_ms < system_ms && self.may_scan_by_system_clock(number) {
            scan.at_ms = system_ms;
            is_allowed = accepts(&scan);
        }
        if !is_allowed && !scan.is_offline {
            return Err(Rejection::EntryRefused);
        }
        let is_first_entry = scan.is_entry() && !earlier_scans.iter().any(Scan::is_entry);

        self.checks_passed = true;
        self.edit_orders().feed_scan(FeedTag::Scan, number, scan.id, &scan.gate);
        let tally = &mut self.after_sale.header.tally;
        tally.entered = tally.entered.saturating_add(is_first_entry.into());
        self.after_sale.ticket_records.update(number, |record| {
            // A used ticket can no longer be resold.
            record.offer.take_if(|_| is_first_entry);
            record.scans.reserve_exact(1);
            record.scans.push(scan);
            // Within one millisecond, offline scans come first, by ID, and online scans keep their log order.
            record.scans.sort_by_key(|scan| {
                let offline_id = scan.is_offline.then_some(scan.id);
                (scan.at_ms, !scan.is_offline, offline_id)
            });
        });
        success()
    }

    /// Returns whether a gate that refuses a ticket by log time may judge it by the system clock. A ticket keeps to one
    /// of the two times, so that it cannot use a day's entry twice.
    pub fn may_scan_by_system_clock(&self, ticket: TicketNumber) -> bool {
        let open_span = self.extensions.clock_offsets.spans.last().filter(|span| span.until_ms.is_none());
        let last_scan = self.ticket_record(ticket).and_then(|record| record.scans.last());
        open_span.zip(last_scan).is_none_or(|(span, scan)| !(span.from_ms..=self.now_ms).contains(&scan.at_ms))
    }
}

impl OrderBook<'_> {
    pub(crate) fn check_issued(self, number: TicketNumber) -> Result<(), Rejection> {
        let issued = self.orders.nth(number.order).map_or(0, |it| self.issued_ticket_count(it));
        if u32::from(number.place) >= issued {
            return Err(Rejection::UnknownTicket);
        }
        Ok(())
    }
}
