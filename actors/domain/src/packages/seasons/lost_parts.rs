//! Records a refund for the parts of a counter-sold season ticket that a loss of data destroyed, once its purchase is
//! reversed. An event that lost its part has no order to refund, so the next event that has one takes over the debt.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::price::sum;
use onsale_core::stored;

use crate::command::Message;
use crate::orders::outbox::OutboxTopic;
use crate::orders::season_part::SeasonStatus;
use crate::orders::till::{Purpose, Tender};
use crate::sale::Sale;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostPart {
    pub order: OrderId,
    pub event: SaleId,
    /// In minor units.
    pub price: i64,
    pub tender: Tender,
}

stored!(LostPart: order event price tender);

impl Sale {
    pub(super) fn pass_on_lost_part(&mut self, part: LostPart, events: &[SaleId]) {
        if let Some((next, rest)) = events.split_first() {
            self.send(*next, Message::LostSeasonPart { part, rest: rest.to_vec() });
        }
    }

    pub(crate) fn receive_lost_season_part(&mut self, part: LostPart, rest: &[SaleId]) {
        let Some(mut season) = self.season(part.order).filter(|it| it.standing != SeasonStatus::Unsold).cloned() else {
            return self.pass_on_lost_part(part, rest);
        };
        if season.lost_parts.iter().all(|(event, _)| *event != part.event) {
            season.lost_parts.push((part.event, part.price));
            self.put_season(part.order, season);
            self.owe_lost_parts(part.order, &part.tender);
        }
    }

    /// Adds the lost parts to the refund of this event's own, once that is cancelled.
    pub(super) fn owe_lost_parts(&mut self, order: OrderId, tender: &Tender) {
        let Some(mut season) = self.season(order).filter(|it| it.standing == SeasonStatus::Cancelled).cloned() else {
            return;
        };
        let due = sum(season.lost_parts.iter_mut().map(|(_, price)| core::mem::take(price)));
        if due <= 0 || self.orders.get(order).is_none() {
            return;
        }
        let mut money = self.money_of(order);
        let Some(reversal) = money.reversals.last_mut() else { return };
        reversal.by_partner = reversal.by_partner.saturating_add(due);
        money.unpaid = money.unpaid.saturating_add(due);
        let number = money.reversals.len().saturating_sub(1) as u32;
        self.put_season(order, season);
        self.edit_orders().put_money(order, money);
        // The record that the clerk took this money was lost with the parts.
        let flows = [due, due.saturating_neg()].map(|amount| (self.now_ms, amount));
        self.change_after_sale_record(order, |record| {
            record.at_partner.extend(flows);
            record.returned = record.returned.saturating_add(due);
        });
        self.add_till_entry(tender, Purpose::Sale, order, due);
        self.mark_order_changed(order);
        self.edit_orders().feed_refund(order, number);
        self.notify(order, OutboxTopic::PaymentChanged);
    }
}
