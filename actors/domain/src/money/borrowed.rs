//! Tracks money that was paid in one event and funds an order in another. The first event records a *loan*, and the
//! second a matching *share*; see `orders::purchase`.

use std::collections::BTreeMap;

use onsale_core::ids::OrderId;
use onsale_core::price::sum;

use crate::command::Message;
use crate::money::ledger::Account;
use crate::orders::purchase::{Loan, Share, ShareId};
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource};
use crate::sale::parts::OrderBook;

const SHARES_MAX: usize = 256;

impl Sale {
    pub fn lent(&self, source: FundSource) -> i64 {
        self.order_book().lent(source)
    }

    pub(crate) fn put_loan(&mut self, order: OrderId, loan: Loan) {
        let mut loans = self.purchase_mut(order).loans.iter_mut();
        if let Some(stored) = loans.find(|it| it.id == loan.id) {
            *stored = loan;
        }
    }

    /// Lowers a share and drafts the ledger leg, without notifying the lender.
    pub(crate) fn drop_borrowed(&mut self, Fund { source, amount }: Fund) {
        self.draft(Account::Clearing, amount.saturating_neg());
        if let FundSource::Share { id } = source
            && let Some(share) = self.purchases_mut().shares.get_mut(&id)
        {
            share.left = share.left.saturating_sub(amount);
        }
    }

    pub(crate) fn send_share_balance(&mut self, id: ShareId) {
        if let Some(&share) = self.extensions.purchases.shares.get(&id) {
            self.send_share_balances([(id, share)]);
        }
    }

    pub(crate) fn send_share_balances(&mut self, shares: impl IntoIterator<Item = (ShareId, Share)>) {
        let mut by_lender = BTreeMap::<_, Vec<_>>::new();
        for (id, share) in shares {
            let (lender, _) = share.lender;
            by_lender.entry(lender).or_default().push((id, share));
        }
        for (lender, shares) in by_lender {
            for shares in shares.chunks(SHARES_MAX).map(Vec::from) {
                self.send(lender, Message::ShareBalances { shares });
            }
        }
    }
}

impl OrderBook<'_> {
    pub(crate) fn loans_from(self, source: FundSource) -> Vec<(OrderId, Loan)> {
        let orders = match source {
            FundSource::Payment { order } => self.orders_funded_by(order),
            _ => self.share_holders(source),
        };
        let of_order = |order| self.purchases.loans_of(order).iter().map(move |loan| (order, *loan));
        orders.into_iter().flat_map(of_order).filter(|(_, loan)| loan.source == source).collect()
    }

    /// Returns how much of a payment or a share is in other events.
    pub(crate) fn lent(self, source: FundSource) -> i64 {
        sum(self.loans_from(source).iter().map(|(_, loan)| loan.left))
    }

    pub(crate) fn share_holders(self, source: FundSource) -> Vec<OrderId> {
        self.purchases.borrowed(source).map_or_else(Vec::new, |it| self.with_successors(it.order))
    }

    /// Returns an order, and those that it was exchanged for in this event.
    pub(crate) fn with_successors(self, order: OrderId) -> Vec<OrderId> {
        let (mut holders, mut unvisited) = (Vec::new(), vec![order]);
        while let Some(order) = unvisited.pop() {
            let exchanges = self.after_sale_record(order).into_iter().flat_map(|it| &it.exchanges);
            unvisited.extend(exchanges.map(|(_, new)| *new));
            holders.push(order);
        }
        holders
    }
}
