//! Tracks an order's posted, retained and refunded money, starting with its first reversal (such as a return).
//!
//! An order's *funds* are the amounts that pay for its tickets, by source. An order's *shares* are the parts of its
//! price that go to the organiser, partners, tax and the platform. A *goodwill* refund returns money while the tickets
//! stay valid.

use onsale_core::ids::OrderId;
use onsale_core::outcome::SeatRun;
use onsale_core::price::sum;
use onsale_core::stored;

use super::Fund;
use crate::money::ledger::PostedShares;

/// Exists from log level 3 on. Amounts are in minor units.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OrderMoney {
    /// The ledger shares that are posted for the order's funds.
    pub posted: PostedShares,
    /// The money that was not refunded when its tickets were returned, such as a cancellation fee.
    pub kept: Vec<Fund>,
    pub posted_for_kept: PostedShares,
    /// How `kept` was divided among tax rates, in millionths, when it last grew.
    pub kept_by_rate: Vec<(u32, i64)>,
    /// The goodwill refunds for tickets that the order still has.
    pub goodwill: i64,
    /// The order's funds just before it was cancelled.
    pub last_funds: Option<i64>,
    pub premium: Option<Premium>,
    /// The refunds that the order's partner has yet to pay to the buyer.
    pub unpaid: i64,
    /// The resale profit that was paid out to the buyer.
    pub profit_paid: i64,
    /// The index and gross price of each leased ticket that was returned unsold, sorted.
    pub unsold: Vec<(u16, i64)>,
    /// Oldest first.
    pub reversals: Vec<Reversal>,
    /// Standing places that stay sold because their visitors were inside when their tickets were cancelled.
    pub occupied: Vec<SeatRun>,
    /// The discount before the order first changed. Only reports read it.
    pub first_discount: i64,
}

/// The amount above face value that the buyer of a resold ticket paid, less any refund of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Premium {
    pub seller: OrderId,
    pub fund: Fund,
}

/// Tickets or money that left an order in one command.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reversal {
    pub at_ms: u64,
    pub reason: ReversalReason,
    pub tickets: u32,
    pub to_provider: i64,
    /// The part of `to_provider` that had to wait for an open dispute.
    pub on_hold: i64,
    pub to_voucher: i64,
    /// The refund of money that the order's partner collected.
    pub by_partner: i64,
    /// The money that pays for the new order of an exchange.
    pub credit: i64,
    /// The money that a lost dispute took.
    pub disputed: i64,
    /// The reduction of the partner's first collection by unsold leased tickets. Negative if later reported as sold.
    pub uncollected: i64,
    /// The seller's profit, if the ticket was resold.
    pub resale_profit: Option<i64>,
    /// The section and the seat of each ticket.
    pub seats: Vec<(u16, u32)>,
    /// The number of the encrypted record (*envelope*) that holds the explanation given by staff.
    pub note: Option<u32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReversalReason {
    /// The order's partner asked for a return or an exchange.
    Requested,
    /// Caused by staff, a cancelled event, a failed group or a resale.
    #[default]
    Imposed,
    /// Money was refunded, and the tickets stay valid.
    Goodwill,
    /// Staff cancelled tickets without a refund.
    Voided,
    Dispute,
    /// Leased tickets that nobody bought.
    Unsold,
    /// The buyer used the statutory right of withdrawal. Needs `Feature::Withdrawals`.
    Withdrawn,
}

stored!(OrderMoney: posted kept posted_for_kept kept_by_rate goodwill last_funds premium unpaid profit_paid unsold
    reversals occupied first_discount);
stored!(Premium: seller fund);
stored!(Reversal: at_ms reason tickets to_provider on_hold to_voucher by_partner credit disputed uncollected resale_profit seats
    note);
stored!(ReversalReason: 1 Requested, 2 Imposed, 3 Goodwill, 4 Voided, 5 Dispute, 6 Unsold, 7 Withdrawn);

impl ReversalReason {
    /// Returns whether the order's partner made the call, in which it repays what it has collected.
    pub(crate) fn is_requested(self) -> bool {
        matches!(self, ReversalReason::Requested | ReversalReason::Withdrawn)
    }
}

impl Reversal {
    pub fn amount(&self) -> i64 {
        sum([self.to_provider, self.to_voucher, self.by_partner])
    }
}
