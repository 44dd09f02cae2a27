//! `RecordDispute`: a buyer's bank has taken a charge back, or the dispute about it is decided. While it is open its tickets
//! are blocked and its refunds wait. If it is lost, every order that the charge pays for is cancelled.
//!
//! A dispute only moves forward, so news may come twice and in any sequence.

use super::service::{Served, served};
use crate::books::Cause;
use crate::change::Change;
use crate::ids::OrderId;
use crate::office::{Source, What};
use crate::sale::{Rest, Sale};
use crate::till::{ChargeName, Dispute, DisputeStage, Lot};

impl Sale {
    pub(super) fn record_dispute(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        dispute: Dispute,
        changes: &mut Vec<Change>,
    ) -> Served {
        let (place, charge) = self.till.payments_mut()?.charge(order, name)?;
        let is_decided = charge.is_disputed() && dispute.stage != DisputeStage::Open;
        if charge.dispute().is_some() && !is_decided {
            return served();
        }
        let pays = charge.lot == Lot::Pays;

        self.changing = true;
        self.with_cash(order, |till| {
            if let Ok(payments) = till.payments_mut() {
                payments.record_dispute(order, place, dispute);
            }
        });
        let heirs = self.case(order).map(|case| case.heirs.clone());
        for paid in [order].into_iter().chain(heirs.unwrap_or_default()) {
            let funds = self.funds(paid);
            if !pays
                || funds
                    .iter()
                    .all(|fund| fund.source != Source::Payment { order })
            {
                continue;
            }
            self.note_change(paid);
            self.tell(paid, What::PaymentChanged);
            if dispute.stage == DisputeStage::Lost
                && let Ok(leaving) = self.check_leaving(paid, &[], Rest::AsItIs)
            {
                self.take_back(leaving, 0, changes);
            }
        }
        if dispute.stage == DisputeStage::Lost {
            self.office.books.draft_loss();
        }
        self.post(Cause::Dispute, order);
        served()
    }
}
