//! `RecordManualRefund`: staff have paid a buyer from other funds, or in the dashboard of a provider that does not report it.

use super::record_outside_refund::ENTRIES_MAX;
use super::service::{Served, at_most, served, short};
use crate::after_sale::OutboxTopic;
use crate::change::Change;
use crate::ids::OrderId;
use crate::orders::{ChargeName, OutsideKind, OutsideRefund, Payment};
use crate::price::sum;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    /// An `amount` of 0 stands for all that is due. Without `force`, other funds only pay what the provider is not asked for.
    pub(super) fn record_manual_refund(
        &mut self,
        (order, name): (OrderId, &ChargeName),
        (amount, reference): (i64, &String),
        (at_provider, force): (bool, bool),
        changes: &mut Vec<Change>,
    ) -> Served {
        short([reference])?;
        let (place, charge) = self.orders.payments_mut()?.charge(order, name)?;
        let is_transfer = name.provider.is(Payment::BANK_TRANSFER);
        let (at_provider, force) = (at_provider && !is_transfer, force || is_transfer);
        let outside = charge.outside();
        let known = if at_provider {
            &outside.refunds
        } else {
            &outside.manual
        };
        if let Some((_, known)) = known
            .iter()
            .find(|(_, it)| !reference.is_empty() && it.reference == *reference)
        {
            let is_repeat = [0, known.amount].contains(&amount) && !known.has_failed;
            return if is_repeat {
                served()
            } else {
                Err(Rejection::AmountNotAllowed { most: 0 })
            };
        }
        at_most(known.len().saturating_add(1), ENTRIES_MAX)?;
        if charge.is_disputed() && !force {
            return Err(Rejection::OrderDisputed);
        }
        // Staff most likely mean a refund that is counted already.
        if at_provider && !force && outside.reported() > 0 {
            return Err(Rejection::AmountNotAllowed { most: 0 });
        }
        let stopped = sum(charge.stopped().map(|(refund, _)| refund.amount));
        let due = charge.unmatched().saturating_add(if force || at_provider {
            charge.owed()
        } else {
            stopped
        });
        let most = if at_provider {
            let lost = if charge.is_lost() {
                charge.disputed()
            } else {
                0
            };
            charge
                .money
                .amount
                .saturating_sub(sum([charge.refunded(), lost]))
                .max(0)
        } else {
            due
        };
        let amount = if amount == 0 { due } else { amount };
        if !(1..=most).contains(&amount) {
            return Err(Rejection::AmountNotAllowed {
                most: most.unsigned_abs(),
            });
        }

        let refund = OutsideRefund {
            reference: reference.clone(),
            amount,
            kind: OutsideKind::Recorded,
            has_failed: false,
        };
        if at_provider {
            return self.record_outside_refund(order, name, &refund, changes);
        }
        let now_ms = self.now_ms;
        self.change_charge(order, place, |charge| charge.pay_manually(refund, now_ms));
        self.note_change(order);
        self.tell(order, OutboxTopic::PaymentChanged);
        served()
    }
}
