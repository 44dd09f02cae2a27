//! `WithdrawOrder`: ends an order under its buyer's statutory right of withdrawal, and refunds it with its fees,
//! whatever the policy says. The proposer has decided that the right exists, and until when.
//!
//! A gift card loses what is left on it. The order keeps the money for what the card has bought.
//!
//! If the buyer has collected goods, only the statement is recorded. Staff refund the order when the goods come back.

use std::sync::Arc;

use onsale_core::change::Change;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::contract::Contract;
use super::removal::Removal;
use crate::command::service::{CommandResult, success};
use crate::event::queries::EventQuery;
use crate::money::gift_cards::EntryId;
use crate::orders::outbox::OutboxTopic;
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;

pub struct QuoteWithdrawal {
    pub order: OrderId,
    pub partner: PartnerId,
    /// The balance of each of `WithdrawalQuote::cards`. A card that is not listed counts as unspent.
    pub balances: Vec<(u128, i64)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WithdrawalQuote {
    pub contract: Contract,
    /// Set if the buyer has withdrawn already. `refund` is then what they got, or will get for their goods.
    pub withdrawn_at_ms: Option<u64>,
    pub refund: i64,
    /// The part of the price that pays for what was spent from gift cards.
    pub kept: i64,
    /// The keys by which the organiser finds the order's gift cards.
    pub cards: Vec<u128>,
}

stored!(QuoteWithdrawal: order partner balances);
stored!(WithdrawalQuote: contract withdrawn_at_ms refund kept cards);

struct Withdrawal {
    removal: Removal,
    /// Each card with the amount that its debits reach.
    limits: Vec<(EntryId, i64)>,
    cards: Vec<u128>,
}

impl EventQuery for QuoteWithdrawal {
    const NUMBER: u32 = 460;
    type Output = WithdrawalQuote;

    fn run(&self, sale: &Sale, _: u64) -> Result<WithdrawalQuote, Rejection> {
        let contract = sale.check_withdrawable(self.order, self.partner)?;
        if let Some(done) = sale.order_book().withdrawal(self.order) {
            let (withdrawn_at_ms, kept) = (Some(done.at_ms), sale.retained_amount(self.order));
            return Ok(WithdrawalQuote { contract, withdrawn_at_ms, refund: done.amount(), kept, cards: Vec::new() });
        }
        let Withdrawal { removal, cards, .. } = sale.plan_withdrawal(self.order, &self.balances)?;
        Ok(WithdrawalQuote {
            contract,
            withdrawn_at_ms: sale.extensions.goods_withdrawals.get(&self.order).copied(),
            refund: removal.refund(),
            kept: removal.retained(),
            cards,
        })
    }
}

impl Sale {
    pub(crate) fn withdraw_order(
        &mut self,
        partner: PartnerId,
        order: OrderId,
        until_ms: u64,
        balances: &[(u128, i64)],
        refund_least: i64,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        self.check_withdrawable(order, partner)?;
        if self.order_book().withdrawal(order).is_some() || self.extensions.goods_withdrawals.contains_key(&order) {
            return success();
        }
        if self.now_ms > until_ms {
            return Err(Rejection::NotReturnable { until_ms });
        }
        let Withdrawal { removal, limits, .. } = self.plan_withdrawal(order, balances)?;
        if removal.refund() < refund_least {
            return Err(Rejection::RefundTooSmall { refund: removal.refund().unsigned_abs() });
        }
        if self.collection(order).is_some_and(|it| it.is_begun()) {
            self.checks_passed = true;
            Arc::make_mut(&mut self.extensions.goods_withdrawals).insert(order, self.now_ms);
            self.notify(order, OutboxTopic::GoodsWithdrawn);
            return success();
        }
        // The organiser refuses if a card has less than `balances` says. Posting the refund takes the reserved money.
        self.reserve_card_debits(&limits)?;
        Ok(self.refund(removal, changes))
    }

    fn check_withdrawable(&self, order: OrderId, partner: PartnerId) -> Result<Contract, Rejection> {
        match self.orders.check_paid(order, partner) {
            Ok(_) => {}
            Err(Rejection::OrderCancelled) if self.order_book().withdrawal(order).is_some() => {}
            Err(rejection) => return Err(rejection),
        }
        self.contract(order).ok_or(Rejection::NotReturnable { until_ms: 0 })
    }

    fn plan_withdrawal(&self, order: OrderId, balances: &[(u128, i64)]) -> Result<Withdrawal, Rejection> {
        let mut removal = self.check_staff_refund(order, &[])?.with_reason(ReversalReason::Withdrawn);
        let (mut limits, mut cards, mut spent) = (Vec::new(), Vec::new(), 0_i64);
        for id in removal.tickets.iter().filter_map(|it| self.stored_value().sold_card_id(it)) {
            let Some(entry) = self.stored_value().gift_entry(id) else {
                continue;
            };
            let (key, value) = (entry.current_key(id.1), entry.net().max(0));
            let left = balances.iter().find(|(card, _)| *card == key).map_or(value, |(_, it)| (*it).clamp(0, value));
            spent = spent.saturating_add(value.saturating_sub(left));
            limits.push((id, entry.debited.saturating_add(left)));
            cards.push(key);
        }
        if spent > 0 {
            removal.ticket_refund = removal.ticket_refund.saturating_sub(spent).max(0);
            let refund = self.pricing().round_down_to_step(order, removal.price_refund());
            removal.fee_refund = removal.fee_refund.min(refund);
            removal.ticket_refund = refund.saturating_sub(removal.fee_refund);
        }
        Ok(Withdrawal { removal, limits, cards })
    }
}
