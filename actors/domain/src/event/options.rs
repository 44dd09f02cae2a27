//! The settings of a policy file that have no versions. They apply to everybody at once, whereas an order keeps the
//! `Policy` under which it was placed.

use onsale_core::stored;

use crate::event::questions::{self, Question};
use crate::event::schedule::DAY_MS;
use crate::sale::Sale;
use crate::sale::after_sale::AfterSaleHeader;

/// The default is the behaviour of an event without a policy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EventOptions {
    pub questions: Vec<Question>,
    pub limits: CheckoutLimits,
    /// How long tickets are reserved for a party of the waiting list. Without it, the list only notifies.
    pub waitlist_reserve_ms: Option<u64>,
    /// Season tickets show one code for all events. A scanner that checks only signatures cannot read it.
    pub shows_season_code: bool,
    /// How long before the start ticket holders get a reminder.
    pub reminder_ms: Option<u64>,
    /// The first mail server to be configured is added to the destinations that the policy lists.
    pub awaits_mail_server: bool,
    /// Outside test mode, neither its opening time nor its waiting room opens the sale before it has prices.
    pub opening_needs_prices: bool,
    /// A partner gets the codes of a ticket that was given away only by naming that ticket.
    pub hides_given_codes: bool,
}

stored!(EventOptions:
    limits
    [824: 1 awaits_mail_server, 2 opening_needs_prices, 3 hides_given_codes]
    waitlist_reserve_ms
    questions
    shows_season_code
    reminder_ms
);

impl EventOptions {
    pub(crate) fn is_valid(&self) -> bool {
        questions::are_valid(&self.questions)
            && self.reminder_ms.is_none_or(|it| (1..=REMINDER_MS_MAX).contains(&it))
            && self.waitlist_reserve_ms.is_none_or(|it| (1..=RESERVE_MS_MAX).contains(&it))
    }
}

/// Limits on slow payments and on delivery by post. `None` stands for the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CheckoutLimits {
    /// The most tickets per buyer, and share of all places, that may wait for a bank transfer or a debit.
    pub awaited_per_buyer: Option<u32>,
    pub awaited_percent: Option<u32>,
    pub post_cutoff_days: Option<u32>,
}

stored!(CheckoutLimits: awaited_per_buyer awaited_percent post_cutoff_days);

impl CheckoutLimits {
    pub fn post_cutoff_ms(&self) -> u64 {
        u64::from(self.post_cutoff_days.unwrap_or(DEFAULT_POST_CUTOFF_DAYS)).saturating_mul(DAY_MS)
    }
}

const DEFAULT_POST_CUTOFF_DAYS: u32 = 5;
pub const REMINDER_MS_MAX: u64 = 30 * DAY_MS;

pub const RESERVE_MS_MAX: u64 = 7 * DAY_MS;

impl Sale {
    pub fn options(&self) -> &EventOptions {
        &self.extensions.options
    }

    pub fn is_high_demand(&self) -> bool {
        self.after_sale.header.is_high_demand()
    }
}

impl AfterSaleHeader {
    pub(crate) fn is_high_demand(&self) -> bool {
        self.room_options.is_high_demand
    }
}
