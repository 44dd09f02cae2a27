//! An event's policy: the organiser's rules for inventory, check-in, refunds, transfers, commission and notifications.
//!
//! An order keeps the rules about money and transfers that applied when it was placed. Inventory, check-in,
//! notifications and the event's start always follow the newest policy.

use std::sync::Arc;

use onsale_core::bounds::ROWS_MAX;
use onsale_core::check_in::CheckInPolicy;
use onsale_core::ids::PartnerId;
use onsale_core::inventory::Inventory;
use onsale_core::orders::payments::BankAccount;
use onsale_core::price::{AMOUNT_MAX, List, Price, TYPES_MAX, WHOLE_PPM, prorate};
use onsale_core::stored;

use crate::event::schedule::DAY_MS;

/// The most sellers and referral codes of one policy.
pub const PARTNERS_MAX: usize = 1_000;

/// The most buyers that a group may need.
pub const GROUP_MAX: u16 = 100;

/// The default is the behaviour of an event without a policy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Policy {
    /// The source file, verbatim.
    pub source: String,
    /// The event's start, Unix milliseconds.
    pub starts_at_ms: u64,
    pub entry: CheckInPolicy,
    /// `None` allows returns and exchanges at any time, at full value.
    pub returns: Option<ReturnPolicy>,
    /// Whether tickets may be given away or resold.
    pub transfer: TransferPolicy,
    pub sellers: Vec<Seller>,
    pub referrals: Vec<Referral>,
    pub suppliers: Vec<Supplier>,
    /// Ids of price rules whose discount the platform bears; the organiser gets the full price.
    pub platform_pays: Vec<String>,
    /// The names of the configured destinations that get this event's notifications.
    pub destinations: Vec<String>,
    /// The file has an empty list of destinations, which turns the default email off.
    pub is_silent: bool,
    /// Buyers get no static codes. An order keeps the value that held when it was placed.
    pub is_rotating_only: bool,
    /// The time at which reminders are sent, or 0 if the policy sets none.
    pub remind_at_ms: u64,
    pub opens_at_ms: u64,
    pub watch: AnomalyThresholds,
    pub inventory: Inventory,
    pub groups: Option<GroupBuyingPolicy>,
    /// How long a pending debit keeps its seats. With 0, providers do not offer such methods.
    pub slow_payment_ms: u64,
    pub bank_transfer: Option<BankTransferPolicy>,
    /// The text on buyers' card statements. If it is empty, the event's name is used.
    pub statement_descriptor: String,
}

/// The longest that seats are kept for a slow payment: 45 days, because a hold's TTL is 32 bits of milliseconds.
pub const SLOW_PAYMENT_MAX_MS: u64 = 45 * DAY_MS;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BankTransferPolicy {
    pub account: Arc<BankAccount>,
    /// The time from the checkout to the buyer's deadline.
    pub within_ms: u64,
    /// 0 for no reminder.
    pub remind_before_ms: u64,
    /// Seats are kept this long past the deadline, so that the statement can arrive.
    pub grace_ms: u64,
}

impl BankTransferPolicy {
    pub fn keep_ms(&self) -> u64 {
        self.within_ms.saturating_add(self.grace_ms)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReturnPolicy {
    /// The refund tiers, earliest first. No returns are accepted after the last one.
    pub refund_tiers: Vec<RefundTier>,
    /// Whether booking fees are refunded with their tickets.
    pub with_fees: bool,
    /// Ticket types that can be neither returned nor exchanged.
    pub never: Vec<String>,
    /// `None`: no exchanges.
    pub exchange: Option<RefundTier>,
}

/// Refund terms that apply until `before_ms` before the event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RefundTier {
    pub before_ms: u64,
    /// The share of the price that is refunded, in millionths.
    pub share_ppm: u32,
    /// The amount kept for each ticket.
    pub fee: i64,
}

impl RefundTier {
    /// The terms of an event without a policy: a full refund until the event ends. It applies from log level 3 on.
    pub const UNTIL_END: RefundTier = RefundTier { before_ms: u64::MAX, share_ppm: WHOLE_PPM, fee: 0 };
    pub const UNTIL_START: RefundTier = RefundTier { before_ms: 0, share_ppm: WHOLE_PPM, fee: 0 };

    /// Returns what this tier would refund for a whole new order at a price.
    pub fn refund_of(&self, list: &List, price: &Price, with_fees: bool) -> i64 {
        // Only partial refunds are rounded to the list's price step, and only if its own amounts follow that step.
        let rounded = |part: i64, whole: i64| {
            if part < whole && !list.has_off_step_amount() { list.round_down_to_step(part) } else { part.min(whole) }
        };
        let tickets = list.gross(&list.prices_with_tax_rates(price));
        let fees = if with_fees { price.total.saturating_sub(tickets) } else { 0 };
        // Two tickets of 100 at an 80% share, with a refund fee of 5 each, refund 160 - 10 = 150.
        let refund_fees = self.fee.saturating_mul(price.tickets.len() as i64);
        let share = prorate(tickets, self.share_ppm.into(), WHOLE_PPM.into());
        let for_tickets = rounded(share.saturating_sub(refund_fees).max(0), tickets);
        rounded(for_tickets.saturating_add(fees), price.total)
    }
}

/// The ways in which a ticket may change hands. Each includes those before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum TransferPolicy {
    None,
    #[default]
    Gift,
    /// Resale for at most what the ticket cost.
    FaceValue,
    /// Resale at any price.
    Free,
}

/// A partner's kind and commission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seller {
    pub partner: PartnerId,
    pub kind: SellerKind,
    /// The share of the tickets' price without tax.
    pub share_ppm: u32,
    pub per_ticket: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SellerKind {
    Site,
    Reseller,
    /// The only kind that may lease seats.
    PointOfSale,
}

/// A code that earns a partner commission on an order, regardless of who sold it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Referral {
    pub code: String,
    pub partner: PartnerId,
    pub share_ppm: u32,
}

/// Another seller whose allotment is sold here, and who gets a share of what it brings in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Supplier {
    pub partner: PartnerId,
    pub sections: Vec<u16>,
    pub share_ppm: u32,
}

/// Group buying: an order with a ticket of these types is refunded unless enough buyers come together in time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupBuyingPolicy {
    pub types: Vec<String>,
    pub buyers: u16,
    /// Counted from the order that founds the group.
    pub within_ms: u64,
}

/// The thresholds above which an order is flagged as unusual. 0 disables a threshold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AnomalyThresholds {
    pub paying_max_ms: u64,
    /// Payments that one buyer may begin without finishing one.
    pub tries_max: u32,
    /// The most orders for one postal or email address.
    pub per_address_max: u32,
}

stored!(Policy: source starts_at_ms entry returns transfer sellers referrals suppliers platform_pays destinations
    remind_at_ms opens_at_ms watch inventory groups; added 21: is_silent is_rotating_only slow_payment_ms bank_transfer
    statement_descriptor);
stored!(BankTransferPolicy: account within_ms remind_before_ms grace_ms);
stored!(GroupBuyingPolicy: types buyers within_ms);
stored!(ReturnPolicy: refund_tiers with_fees never exchange);
stored!(RefundTier: before_ms share_ppm fee);
stored!(TransferPolicy: 1 None, 2 Gift, 3 FaceValue, 4 Free);
stored!(Seller: partner kind share_ppm per_ticket);
stored!(SellerKind: 1 Site, 2 Reseller, 3 PointOfSale);
stored!(Referral: code partner share_ppm);
stored!(Supplier: partner sections share_ppm);
stored!(AnomalyThresholds: paying_max_ms tries_max per_address_max);

impl Policy {
    /// Checks the bounds that keep the work of a command small.
    pub fn is_sound(&self) -> bool {
        let returns = self.returns.as_ref();
        let tiers = returns.map_or(&[][..], |returns| &returns.refund_tiers);
        let exchange = returns.and_then(|returns| returns.exchange.as_ref());
        let all_tiers = tiers.iter().chain(exchange);
        // Refunds and commissions have the same bounds, so check them all as pairs of a share and a fixed amount.
        let mut terms = (all_tiers.map(|tier| (tier.share_ppm, tier.fee)))
            .chain(self.sellers.iter().map(|it| (it.share_ppm, it.per_ticket)))
            .chain(self.referrals.iter().map(|it| (it.share_ppm, 0)))
            .chain(self.suppliers.iter().map(|it| (it.share_ppm, 0)));
        let (entry_rules, transfer) = (&self.entry.rules, self.bank_transfer.as_ref());
        let rows = [
            tiers.len(),
            // Each time slot has an entry rule of its own, which does not count towards the limit.
            entry_rules.len().saturating_sub(self.inventory.slots.len()),
            self.suppliers.len(),
            self.platform_pays.len(),
            self.destinations.len(),
        ];
        terms.all(|(share, amount)| share <= WHOLE_PPM && (0..=AMOUNT_MAX).contains(&amount))
            && tiers.is_sorted_by(|a, b| a.before_ms > b.before_ms)
            && rows.iter().all(|rows| *rows <= ROWS_MAX)
            && self.sellers.len().max(self.referrals.len()) <= PARTNERS_MAX
            && self.entry.offsets.is_sorted()
            && self.inventory.is_sound()
            && self.slow_payment_ms <= SLOW_PAYMENT_MAX_MS
            && transfer.is_none_or(|it| it.keep_ms() <= SLOW_PAYMENT_MAX_MS)
            && self
                .groups
                .as_ref()
                .is_none_or(|groups| (2..=GROUP_MAX).contains(&groups.buyers) && groups.types.len() <= TYPES_MAX)
    }

    pub fn seller(&self, partner: PartnerId) -> Option<&Seller> {
        self.sellers.iter().find(|seller| seller.partner == partner)
    }

    /// Returns whether a partner's buyers get only rotating codes. The box office and points of sale print tickets.
    pub fn is_rotating_only_for(&self, partner: PartnerId) -> bool {
        let is_box_office = partner == PartnerId(0);
        let is_point_of_sale = |seller: &Seller| seller.kind == SellerKind::PointOfSale;
        self.is_rotating_only && !is_box_office && !self.seller(partner).is_some_and(is_point_of_sale)
    }

    pub fn referral(&self, code: &str) -> Option<&Referral> {
        self.referrals.iter().find(|referral| referral.code.eq_ignore_ascii_case(code))
    }

    /// Returns the refund tiers, and whether booking fees are refunded.
    pub(crate) fn refund_tiers(&self) -> (&[RefundTier], bool) {
        match &self.returns {
            None => (&[RefundTier::UNTIL_END][..], true),
            Some(returns) => (&returns.refund_tiers[..], returns.with_fees),
        }
    }

    /// Returns whether a ticket type can be neither returned nor exchanged.
    pub(crate) fn is_final(&self, ticket_type: &str) -> bool {
        let mut final_types = self.returns.iter().flat_map(|returns| &returns.never);
        final_types.any(|it| it.eq_ignore_ascii_case(ticket_type))
    }
}
