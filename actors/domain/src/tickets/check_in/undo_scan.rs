//! `UndoScan`: staff remove a scan that was made by mistake.
//!
//! The ticket remembers the scan's ID and gate, so an upload that is repeated or arrives later does not bring it back.

use onsale_core::orders::FeedTag;
use onsale_core::ticket::TicketNumber;

use super::record_scan::SCANS_MAX;
use crate::command::service::{CommandResult, check_len, check_texts, success};
use crate::sale::Sale;

impl Sale {
    /// `scan` is a scan's ID and gate, or `None` for the ticket's last scan.
    pub(crate) fn undo_scan(&mut self, number: TicketNumber, scan: Option<&(u64, String)>) -> CommandResult {
        self.order_book().check_issued(number)?;
        let mut record = self.ticket_record(number).cloned().unwrap_or_default();
        let last = record.last_scan().map(|last| (last.id, last.gate.clone()));
        let Some((id, gate)) = scan.cloned().or(last).filter(|scan| !record.undone.contains(scan)) else {
            return success();
        };
        check_texts([&gate])?;
        check_len(record.undone.len().saturating_add(1), SCANS_MAX)?;
        let had_entered = record.has_entered();
        record.undo((id, gate.clone()));
        let is_unused_again = had_entered && !record.has_entered();

        self.checks_passed = true;
        self.edit_orders().feed_scan(FeedTag::ScanUndone, number, id, &gate);
        let tally = &mut self.after_sale.header.tally;
        tally.entered = tally.entered.saturating_sub(is_unused_again.into());
        self.after_sale.ticket_records.update(number, |stored| *stored = record);
        success()
    }
}
