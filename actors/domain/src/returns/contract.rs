//! The facts about a purchase from which the seller's legal duties follow. The seller's country is not among them,
//! because the cluster map has it.

use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::stored;

use crate::event::policy::SellerKind;
use crate::orders::till::HOUSE_BOX_OFFICE;
use crate::sale::Sale;

/// What a sale sells, as far as the law tells it apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContractKind {
    Admission,
    Membership,
    GiftCard,
    Donation,
    Goods,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contract {
    pub kind: ContractKind,
    /// Empty if the sale has no prices.
    pub currency: String,
    /// Whether a right of withdrawal can apply: the buyer ordered at a distance, and from the organiser.
    pub is_withdrawable: bool,
    /// When the buyer accepted the terms of sale, which can be days before the money arrived.
    pub accepted_at_ms: u64,
    /// When the buyer got what they bought, which starts the time to withdraw. `None` while goods await collection.
    pub received_at_ms: Option<u64>,
}

stored!(ContractKind: 1 Admission, 2 Membership, 3 GiftCard, 4 Donation, 5 Goods);
stored!(Contract: kind currency is_withdrawable accepted_at_ms received_at_ms);

impl Sale {
    pub fn contract_kind(&self) -> ContractKind {
        if self.sells_gift_cards() {
            ContractKind::GiftCard
        } else if self.membership_plan().is_some() {
            ContractKind::Membership
        } else if self.donation_terms().is_some() {
            ContractKind::Donation
        } else if self.goods_terms().is_some() {
            ContractKind::Goods
        } else {
            ContractKind::Admission
        }
    }

    /// Returns the contract of an order that a partner would place now.
    pub fn offered_contract(&self, partner: PartnerId, now_ms: u64) -> Contract {
        let is_counter = [PartnerId(0), HOUSE_BOX_OFFICE].contains(&partner)
            || self.policy().seller(partner).is_some_and(|it| it.kind == SellerKind::PointOfSale);
        Contract {
            kind: self.contract_kind(),
            currency: self.price_list().map(|(_, it)| it.list.currency.clone()).unwrap_or_default(),
            is_withdrawable: !is_counter && self.has(Feature::Withdrawals),
            accepted_at_ms: now_ms,
            received_at_ms: self.goods_terms().is_none().then_some(now_ms),
        }
    }

    /// Returns `None` for an imported order, which was placed on another system's terms.
    pub fn contract(&self, order: OrderId) -> Option<Contract> {
        let record = self.orders.get(order).filter(|_| !self.is_imported(order))?;
        let mut contract = self.offered_contract(record.partner, record.placed_at_ms);
        let asked_at_ms = self.payment(order).map(|it| it.asked_at_ms);
        contract.accepted_at_ms = asked_at_ms.unwrap_or_else(|| self.order_book().chosen_at_ms(order));
        // Only exchanges and resales set `chosen_at_ms`, and they start no new period.
        let is_first = self.after_sale_record(order).is_none_or(|it| it.chosen_at_ms.is_none());
        contract.is_withdrawable &= is_first && !self.is_sold_in_house(order, record.partner);
        if let Some(collection) = self.collection(order) {
            // The last item counts. An order that has no items left counts from its date.
            let mut times = collection.items.iter().map(|it| it.collected_at_ms);
            contract.received_at_ms = times.try_fold(record.placed_at_ms, |last_ms, at_ms| Some(last_ms.max(at_ms?)));
        }
        Some(contract)
    }
}
