//! `RecordDispute`: a buyer's bank has taken a charge back, or the dispute about it is decided. While it is open its tickets
//! are blocked and its refunds wait. If it is lost, every order that the charge pays for is cancelled, and the
//! buyer gets what they cost beyond the disputed amount.
//!
//! A dispute only moves forward, so news may come twice and in any sequence.

use super::service::{Served, served};
use crate::after_sale::{OutboxTopic, Source};
use crate::change::Change;
use crate::ids::OrderId;
use crate::ledger::Cause;
use crate::orders::{ChargeDisposition, ChargeName, Dispute, DisputeStage};
use crate::price::sum;
use crate::sale::{Rest, Sale};

impl Sale {
    pub(super) fn record_dispute(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        dispute: Dispute,
        changes: &mut Vec<Change>,
    ) -> Served {
        let (place, charge) = self.orders.payments_mut()?.charge(order, name)?;
        let is_decided = charge.is_disputed() && dispute.stage != DisputeStage::Open;
        if charge.dispute().is_some() && !is_decided {
            return served();
        }
        let pays = charge.lot == ChargeDisposition::Pays;
        let heirs = self.case(order).into_iter().flat_map(|case| &case.heirs);
        let funded = [&order].into_iter().chain(heirs).filter_map(|paid| {
            let fund = self
                .funds(*paid)
                .into_iter()
                .find(|fund| pays && fund.source == Source::Payment { order })?;
            Some((*paid, fund.amount))
        });
        let funded: Vec<(OrderId, i64)> = funded.collect();

        self.changing = true;
        let now_ms = self.now_ms;
        let of_season = if pays && dispute.stage == DisputeStage::Lost {
            self.lose_season_money(order)
        } else {
            0
        };
        self.with_cash(order, |orders| {
            if let Ok(payments) = orders.payments_mut() {
                payments.record_dispute(
                    order,
                    place,
                    dispute,
                    sum(funded.iter().map(|(_, amount)| *amount).chain([of_season])),
                    now_ms,
                );
            }
        });
        if pays
            && self
                .funds(order)
                .iter()
                .any(|fund| fund.source == Source::Season { order })
        {
            self.note_change(order);
            self.tell(order, OutboxTopic::PaymentChanged);
        }
        for (paid, _) in funded {
            self.note_change(paid);
            self.tell(paid, OutboxTopic::PaymentChanged);
            if dispute.stage == DisputeStage::Lost
                && let Ok(leaving) = self.check_leaving(paid, &[], Rest::AsItIs)
            {
                self.take_back(leaving, 0, changes);
            }
        }
        if dispute.stage == DisputeStage::Lost {
            self.after_sale.ledger.draft_loss();
        }
        self.post(Cause::Dispute, order);
        self.revoke_if_charged_back(order, changes)
    }
}
