//! `LeaveTestMode`: makes the sale live, keeping only its settings. Test orders, holds, payments, vouchers, visitors
//! and personal data are deleted in the same step. Tickets get a new secret, so that test codes no longer verify.

use onsale_core::change::{Change, Fact};
use onsale_core::features::Feature;
use onsale_core::rejection::{Phase, Rejection};

use crate::command::service::{CommandResult, success};
use crate::command::{Command, Request};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn leave_test_mode(
        &mut self,
        request: &Request<'_>,
        secret: [u8; 32],
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        if !self.rules().test_mode {
            return Err(Rejection::OnlyInTestMode);
        }
        self.after_sale.header.check_not_cancelled()?;
        self.check_no_import()?;

        self.checks_passed = true;
        self.withdraw_from_baskets();
        self.release_all_holds(request, changes);
        let ends_transfers = self.has(Feature::PracticeTransfers);
        self.orders.end_test_payments(ends_transfers);
        // Force a phase in which `reopen_sale` can reset the sale. The final phase is set below.
        self.phase = Phase::Open;
        let reset = self.reopen_sale(changes);
        assert!(reset.is_ok(), "an open sale in test mode can be reset");
        for number in 0..self.vault.total_stored() {
            self.vault.remove(number);
        }
        if self.has_used_room() {
            self.room = None;
            self.after_sale.header.room_options = Default::default();
            self.seating.limit_visitors(false);
        }
        self.ticket_codes.secret = Some(secret);
        self.send_season_key();
        let mut rules = self.rules().clone();
        rules.test_mode = false;
        self.seating.set_rules(&rules);
        self.emit(changes, Fact::RulesSet);
        self.send_directory_entry();
        // Going live must not start selling. If the sales window has begun, an announced sale would open at once, so
        // pause it instead. One that waits for prices stays announced, because it must not be resumed without them.
        let phase = match self.sale_opens_ms() {
            Some(at_ms) if at_ms <= self.now_ms && !self.awaits_prices() => Phase::Paused,
            _ => Phase::Announced,
        };
        self.set_phase(phase, changes);
        success()
    }

    /// Returns whether the waiting room has had a visitor or reached its opening time.
    pub fn has_used_room(&self) -> bool {
        self.room().is_some_and(|room| room.visitor_counts().joined > 0 || room.plan().open_at_ms <= self.now_ms)
    }

    fn release_all_holds(&mut self, request: &Request<'_>, changes: &mut Vec<Change>) {
        let holds = Vec::from_iter(self.seating.holds().map(|hold| (hold.id, hold.partner, hold.channel)));
        for (hold, partner, channel) in holds {
            let release =
                Request { partner, channel, key: request.key, hash: 0, command: Command::ReleaseHold { hold } };
            let released = self.release_hold(&release, hold, changes);
            assert!(released.is_ok(), "a partner can release its own hold");
        }
    }
}
