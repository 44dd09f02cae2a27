//! Tracks the money of a purchase whose orders are in several events, after a basket or an exchange between events.
//!
//! Money stays in the event that took it. That event records a `loan`, and the order in the other event holds a `share`
//! with the same ID. A refund lowers the share, and the lender then repays the source. Disputes and refunds at the
//! provider travel the other way. A share can be lent again, so each message concerns only two neighbours. Amounts only
//! fall and statuses only advance, so any message can safely be sent again.
//!
//! The money passes through `Account::Clearing`, which sums to zero across events while nothing is under way. A
//! purchase that stays in one event has no record here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{Charge, Money, Repayment, Span};
use onsale_core::stored;
use onsale_core::stored::Stored;

use crate::event::policy::Policy;
use crate::orders::till::{Method, Purpose};
use crate::protocol::orphans::Link;
use crate::sale::Sale;
use crate::sale::after_sale::FundSource;
use crate::sale::parts::{Commitments, OrderBook};

/// The name of a loan in reports of discrepancies.
pub const SUBJECT: &str = "shared payment";

pub type ShareId = OrderId;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Purchases {
    pub orders: BTreeMap<OrderId, Arc<Purchase>>,
    pub shares: BTreeMap<ShareId, Share>,
    /// The claims that have overtaken the decision which creates their share.
    pub early_claims: BTreeMap<ShareId, Claim>,
    /// The refunds of each loan that a lost dispute has replaced.
    pub replaced: BTreeMap<ShareId, Vec<Span>>,
    /// Needs `Feature::SuspendedTickets`.
    pub suspensions: Suspensions,
}

/// What connects one order to other events.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Purchase {
    /// The order of the checkout, unless that is this one or its ancestor in this event.
    pub id: Option<Link>,
    /// The order that was exchanged for this one, or that has the basket's payment.
    pub parent: Option<Link>,
    /// The orders from which the parent descends, nearest first.
    pub earlier: Vec<Link>,
    /// The money that came from the parent.
    pub credit: i64,
    /// Some of that money was paid by bank transfer.
    pub has_borrowed_transfer: bool,
    /// How the buyer last paid at a counter, before the exchange.
    pub method: Option<Method>,
    /// After an exchange, a policy with only the return terms that the buyer accepted.
    pub terms: Option<Arc<Policy>>,
    /// The orders whose parent this is, each with the exchange fee that is still kept for it.
    pub children: Vec<(Link, i64)>,
    pub loans: Vec<Loan>,
    /// The money of this order's payment that waits for a transaction's decision.
    pub parked: Option<i64>,
    /// Whom the refunds of this order's shares were for.
    pub repayments: Vec<(ShareId, Repayment)>,
}

/// Money of one source that pays for an order in another event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Loan {
    pub id: ShareId,
    pub borrower: Link,
    pub source: FundSource,
    pub amount: i64,
    pub left: i64,
    pub claim: Claim,
    /// The refunds that came back while the source was disputed.
    pub on_hold: i64,
}

/// The borrower's side of a loan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Share {
    pub lender: Link,
    /// The order that got it. Exchanges within this event pass it on.
    pub order: OrderId,
    pub kind: SourceKind,
    /// The part of its refunds that has not been paid out yet.
    pub refund_due: i64,
    pub amount: i64,
    pub left: i64,
    pub status: SourceStatus,
}

/// What a lender reports to its borrower about the source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    pub status: SourceStatus,
    /// The most that the borrower may keep. The buyer already has the rest, through a refund at the provider.
    pub limit: i64,
    /// Once a dispute is lost, the part of the share's refunds that had been paid. The chargeback replaces the rest.
    pub refunded: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SourceKind {
    /// A card or another provider's payment.
    Provider,
    BankTransfer,
    Voucher,
    /// Money that a partner or a counter collected. It can pay that back in any event, so there is no share.
    Seller,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SourceStatus {
    Undisputed,
    Disputed,
    Won,
    /// All of the money has gone back to the buyer.
    Refunded,
    Lost,
}

stored!(Purchases: [632 bounded: 1 replaced, 2 suspensions] orders shares early_claims);
stored!(Purchase: [633: 1 repayments] id parent earlier credit has_borrowed_transfer method terms children loans parked);
stored!(Loan: id borrower source amount left claim on_hold);
stored!(Share: lender order kind refund_due amount left status);
stored!(Claim: status limit refunded);
stored!(SourceKind: 1 Provider, 2 Voucher, 3 Seller, 4 BankTransfer);
stored!(SourceStatus: 1 Undisputed, 2 Disputed, 3 Won, 4 Refunded, 5 Lost);

impl SourceStatus {
    /// Returns whether the money is gone, so that it pays for no tickets.
    pub(crate) fn has_ended(self) -> bool {
        self >= SourceStatus::Refunded
    }
}

/// Returns the ID of the `index`th loan between two orders.
pub(crate) fn share_id(lender: Link, borrower: Link, index: u32) -> ShareId {
    let bytes = ((lender, borrower), index).to_bytes();
    OrderId(xxhash_rust::xxh3::xxh3_128(&bytes))
}

impl Loan {
    pub(crate) fn repaid_before_dispute(&self) -> i64 {
        let repaid = self.amount.saturating_sub(self.left);
        repaid.saturating_sub(self.on_hold).max(0)
    }

    /// Returns the amount that was claimed and has not come back yet.
    pub(crate) fn claimed(&self) -> i64 {
        self.left.saturating_sub(self.claim.limit).max(0)
    }

    /// Returns the part of a charge's unpaid refunds that may be for this loan.
    pub(crate) fn owed_by(&self, charge: &Charge) -> i64 {
        let of_loan = |all: &[Repayment]| Span::total(&Repayment::of_loan(all, self.id));
        let unpaid = charge.unpaid_spans();
        // If a refund has no recorded payee or position, all that is owed may be for this loan.
        if of_loan(charge.repayments()) < self.amount.saturating_sub(self.left) || unpaid.iter().any(|it| it.from < 0) {
            return charge.owed();
        }
        of_loan(&Repayment::within(charge.repayments(), &unpaid))
    }
}

impl Purchases {
    pub fn loans(&self) -> impl Iterator<Item = &Loan> {
        self.orders.values().flat_map(|it| &it.loans)
    }

    pub(crate) fn purchase(&self, order: OrderId) -> Option<&Purchase> {
        self.orders.get(&order).map(Arc::as_ref)
    }

    /// Returns the old order and the credit of an exchange from another event. Only such an order has `terms`.
    pub(crate) fn exchanged_from(&self, order: OrderId) -> Option<(Link, i64)> {
        let purchase = self.purchase(order).filter(|it| it.terms.is_some())?;
        Some((purchase.parent?, purchase.credit))
    }

    /// Returns the money that an order has passed to other events.
    pub(crate) fn loans_of(&self, order: OrderId) -> &[Loan] {
        self.purchase(order).map_or(&[], |it| &it.loans)
    }

    /// Returns the share behind a fund, if its money is in another event. A season ticket keeps its own record.
    pub(crate) fn borrowed(&self, source: FundSource) -> Option<&Share> {
        match source {
            FundSource::Share { id } => self.shares.get(&id),
            _ => None,
        }
    }

    pub(crate) fn has_share_status(&self, source: FundSource, status: SourceStatus) -> bool {
        self.borrowed(source).is_some_and(|it| it.status == status)
    }
}

/// The sources of money that are suspended. Gift cards record this in their own entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Suspensions {
    pub(crate) transfers: BTreeMap<OrderId, OpenDebits>,
    /// A share may be listed before it exists.
    pub(crate) shares: BTreeSet<ShareId>,
}

/// The debits for one order that wait for a decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OpenDebits {
    /// The organiser whose bank bookings list them.
    pub(crate) organiser: SaleId,
    pub(crate) debits: Vec<Money>,
    pub(crate) is_reversal: bool,
}

stored!(Suspensions: transfers shares);
stored!(OpenDebits: organiser debits is_reversal);

impl Sale {
    pub fn purchase(&self, order: OrderId) -> Option<&Purchase> {
        self.extensions.purchases.purchase(order)
    }

    pub fn purchase_id(&self, order: OrderId) -> Option<Link> {
        self.order_book().purchase_id(order)
    }

    pub fn linked_orders(&self, order: OrderId) -> Vec<Link> {
        self.commitments().linked_orders(order)
    }

    pub fn exchanged_from(&self, order: OrderId) -> Option<(Link, i64)> {
        self.extensions.purchases.exchanged_from(order)
    }

    /// Returns how the buyer last paid at a counter, for this order or the purchase that it descends from.
    pub fn counter_method(&self, order: OrderId) -> Option<Method> {
        let first = self.order_book().first_order(order);
        let mut entries = self.till_entries(first).chain(self.till_entries(order));
        // Before log level 4, the credit of an exchange was recorded as `Method::Other`.
        let paid =
            entries.rfind(|it| it.amount > 0 && (it.purpose, it.tender.method) != (Purpose::Exchange, Method::Other));
        paid.map(|it| it.tender.method).or_else(|| self.purchase(first)?.method)
    }

    /// Returns the policy whose return terms the buyer accepted.
    pub(crate) fn return_policy(&self, order: OrderId) -> &Arc<Policy> {
        let purchase = self.purchase(self.order_book().first_order(order));
        let inherited = purchase.and_then(|it| it.terms.as_ref());
        inherited.unwrap_or_else(|| self.accepted_policy(self.order_book().terms_number(order)))
    }

    pub(crate) fn purchases_mut(&mut self) -> &mut Purchases {
        self.checks_passed = true;
        Arc::make_mut(&mut self.extensions.purchases)
    }

    pub(crate) fn purchase_mut(&mut self, order: OrderId) -> &mut Purchase {
        Arc::make_mut(self.purchases_mut().orders.entry(order).or_default())
    }

    pub fn loans(&self, order: OrderId) -> &[Loan] {
        self.extensions.purchases.loans_of(order)
    }

    pub fn source_kind(&self, source: FundSource) -> SourceKind {
        self.order_book().source_kind(source)
    }
}

impl OrderBook<'_> {
    /// Returns the order of the checkout, if the purchase came to this order from another event.
    pub(crate) fn purchase_id(self, order: OrderId) -> Option<Link> {
        self.purchases.purchase(self.first_order(order))?.id
    }

    /// Returns where a refund of this source ends up.
    pub(crate) fn source_kind(self, source: FundSource) -> SourceKind {
        match source {
            FundSource::Partner => SourceKind::Seller,
            FundSource::Voucher { .. } => SourceKind::Voucher,
            FundSource::Payment { order } if self.payment(order).and_then(|it| it.transfer()).is_some() => {
                SourceKind::BankTransfer
            }
            FundSource::Payment { .. } | FundSource::Share { .. } => {
                self.purchases.borrowed(source).map_or(SourceKind::Provider, |it| it.kind)
            }
        }
    }
}

impl Commitments<'_> {
    /// Returns the orders in other events that are directly connected to this one, in either direction.
    pub(crate) fn linked_orders(self, order: OrderId) -> Vec<Link> {
        // An exchange from before log level 4 has only its decision.
        let decisions = self.book.after_sale_record(order).into_iter().flat_map(|it| &it.rebooked);
        let accepted = decisions.filter(|it| it.reversal.is_some());
        let mut links = Vec::from_iter(accepted.map(|it| (it.event, it.order)));
        if let Some(purchase) = self.book.purchases.purchase(order) {
            links.extend(purchase.parent);
            links.extend(purchase.children.iter().map(|(child, _)| *child));
        }
        // A basket's parts are connected while its payment is awaited too.
        match self.coordinated_basket(order) {
            Some(basket) => links.extend(basket.others().map(|part| (part.event, order))),
            None => links.extend(self.basket(order).map(|basket| (basket.first(), order))),
        }
        links.sort_unstable();
        links.dedup();
        links
    }
}
