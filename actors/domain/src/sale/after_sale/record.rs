//! The after-sale record of an order: its returns, funds, contact and invoices. Most orders have none.
//!
//! A ticket's *place* is its index in the order.
//!
//! A *reversal* records tickets or money that left an order, as in a return or refund. An *envelope* is an encrypted
//! record of personal data in the sale's vault. An order's *shares* are the parts of its price that go to the
//! organiser, partners, tax and the platform.

use onsale_core::ids::OrderId;
use onsale_core::outcome::SeatRun;
use onsale_core::price::sum;
use onsale_core::stored;

use super::OrderMoney;
use crate::money::invoicing::Invoice;
use crate::money::ledger::{Account, PostedShares};
use crate::orders::purchase::ShareId;
use crate::orders::till::TillEntry;
use crate::orders::{GroupMembership, Lineage};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AfterSaleRecord {
    /// The sorted places of the tickets that were returned in partial returns. The other tickets keep their places.
    pub gone: Vec<u16>,
    /// The money that pays for the remaining tickets. Refunds go to its sources, starting with the last.
    pub funds: Vec<Fund>,
    /// Orders that this order's payment has paid for through exchanges.
    pub funded_orders: Vec<OrderId>,
    /// The amount refunded to the buyer, including pending refunds.
    pub returned: i64,
    /// The resale profit. It cannot be sent as a refund, so the operator pays it out.
    pub profit: i64,
    /// The time and amount of each sum that the partner collected (positive) or must refund (negative).
    pub at_partner: Vec<(u64, i64)>,
    /// When the buyer chose the tickets, if this order inherited that in an exchange. See `OrderBook::chosen_at_ms`.
    pub chosen_at_ms: Option<u64>,
    pub referral: String,
    /// The number of the envelope with the buyer's addresses.
    pub contact: Option<u32>,
    /// Each destination's latest receipt for this order, such as a tracking or invoice number.
    pub receipts: Vec<(String, String)>,
    pub lease: Option<Lease>,
    /// The order's state in group buying.
    pub group_membership: Option<Box<GroupMembership>>,
    pub money: Option<Box<OrderMoney>>,
    pub lineage: Option<Box<Lineage>>,
    /// Invoices and credit notes, oldest first.
    pub invoices: Vec<Invoice>,
    /// For each exchange, the index of the reversal that returned the old tickets, and the new order.
    pub exchanges: Vec<(u32, OrderId)>,
    /// How often the partner has changed the email address. It outlives an erasure, and an exchange inherits it.
    pub email_changes: u32,
    /// The shares of an imported order, which are in another system's ledger. An exchange inherits it, without shares.
    pub imported: Option<Box<PostedShares>>,
    /// The payments at a counter, oldest first.
    pub till: Vec<TillEntry>,
    /// The amount that other partners' counters collected for the order, unless its own partner had collected a part.
    /// An exchange inherits it.
    pub taken_elsewhere: i64,
    /// The exchanges for tickets of other events.
    pub rebooked: Vec<crate::exchanges::RebookDecision>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fund {
    pub source: FundSource,
    pub amount: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FundSource {
    /// Collected by the order's partner.
    Partner,
    /// Collected by a payment provider, for this order or for one that was exchanged.
    Payment {
        order: OrderId,
    },
    Voucher {
        key: u128,
    },
    /// This event's share of money that pays for several events. `Purchases::borrowed` finds the share of a basket or
    /// an exchange. Any other is that of a season ticket, and has the ID of its order.
    Share {
        id: ShareId,
    },
}

/// An order on consignment: a box office sells its tickets without a network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lease {
    /// The box office sells nothing after this.
    pub until_ms: u64,
    pub stage: LeaseStage,
    /// The places that were reported as sold, sorted.
    pub sold: Vec<u16>,
    /// The places that were reported as sold after they had been reclaimed. Their buyers have invalid codes.
    pub lost: Vec<u16>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseStage {
    Open,
    Reported,
    /// An operator ended it without the last report.
    Forced,
}

stored!(AfterSaleRecord: gone funds funded_orders returned profit at_partner chosen_at_ms referral
    contact receipts lease group_membership;
    added 1: money lineage invoices exchanges email_changes imported till taken_elsewhere rebooked);
stored!(Fund: source amount);
stored!(FundSource: 1 Partner, 2 Payment { order }, 3 Voucher { key }, 4 Share { id });
stored!(Lease: until_ms stage sold lost);
stored!(LeaseStage: 1 Open, 2 Reported, 3 Forced);

impl AfterSaleRecord {
    /// Returns the order's total funds. For a cancelled order, returns the funds just before cancellation, if recorded.
    pub(crate) fn paid(&self, is_cancelled: bool) -> Option<i64> {
        if is_cancelled {
            return self.money.as_ref()?.last_funds;
        }
        Some(Fund::total(&self.funds))
    }

    /// Returns the resale profit that has not been marked as paid.
    pub(crate) fn unmarked_profit(&self) -> i64 {
        let paid = self.money.as_ref().map_or(0, |money| money.profit_paid);
        self.profit.saturating_sub(paid).max(0)
    }

    /// Returns the resale profit that was paid out and later reversed.
    pub(crate) fn overpaid_profit(&self) -> i64 {
        let paid = self.money.as_ref().map_or(0, |money| money.profit_paid);
        paid.saturating_sub(self.profit).max(0)
    }

    /// Returns the retained money that covers a discount for which related orders no longer qualify. It counts as
    /// sales.
    pub fn withheld(&self) -> i64 {
        // Later refunds may have used up some of the retained (`kept`) money, so that caps the amount.
        let both = self.lineage.as_ref().zip(self.money.as_ref());
        both.map_or(0, |(lineage, money)| lineage.withheld.min(Fund::total(&money.kept)))
    }

    pub(crate) fn withheld_tax(&self) -> i64 {
        self.money.as_ref().map_or(0, |money| {
            let posted = money.posted_for_kept.portion(self.withheld());
            sum(posted.credits().filter(|(account, _)| matches!(account, Account::Tax { .. })).map(|(_, tax)| tax))
        })
    }

    /// Returns the standing places that stay sold although their tickets were cancelled.
    pub fn occupied(&self) -> &[SeatRun] {
        self.money.as_ref().map_or(&[], |money| &money.occupied)
    }
}

impl Fund {
    pub fn total(funds: &[Fund]) -> i64 {
        sum(funds.iter().map(|fund| fund.amount))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sale::encoding_tests::assert_bytes;

    #[test]
    fn share_of_a_payment_keeps_its_bytes() {
        assert_bytes(FundSource::Share { id: OrderId(7) }, &[[4, 7].as_slice(), &[0; 15]].concat());
    }
}
