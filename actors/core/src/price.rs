//! The pricing engine: list prices, less discount rules, plus fees and taxes. `orders/prices.rs` calls it for each
//! hold.
//!
//! Rules apply in order, each to the prices that the earlier ones have left. Amounts are minor units of one currency.
//! The caller decides which rules are *open* to a buyer, by channel, membership or promo code.
//!
//! A list keeps the arithmetic with which it was set: `discount` for lists set since `Feature::CorrectedPrices`, and
//! `price::old_discounts` for older ones.

mod carry;
mod discount;
mod encoding;
mod fee;
mod groups;
mod list;
mod marks;
mod net_price;
mod offer;
mod old_discounts;
mod options;
mod order_price;
mod packing;
mod plain;
mod share;
mod solver;
mod tax;

pub use carry::{PriceWithSections, UnearnedDiscounts};
pub(crate) use discount::bit;
pub use fee::{Fee, FeeLine, FeePer};
pub use list::{
    Audience, CATEGORIES_MAX, FEES_MAX, ID_MAX, Limits, List, PricingError, SEASON_CLASS, TYPES_MAX, TicketType,
};
pub use marks::TicketFlags;
pub use options::{PurchaseOptions, ShortString, TicketChoice};
pub use order_price::{AppliedDiscount, Basket, Price, PriceLocation, PricedTicket, apply_fare};
pub use plain::{prorate, sum};
pub(crate) use share::share;
pub use tax::{TaxRounding, TaxRoundingLevel, Taxes};

/// The largest amount in a price list. Thousands of them can be added without overflowing an `i64`.
pub const AMOUNT_MAX: i64 = 1_000_000_000_000_000;
/// The most tickets in a priced order.
pub const TICKETS_MAX: usize = 1_000;
/// The most rules in a list, because sets of rules are 64-bit masks.
pub const RULES_MAX: usize = 64;
/// Shares are counted in millionths.
pub const WHOLE_PPM: u32 = 1_000_000;

/// A price list's discount rules and rounding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The smallest unit that can be charged.
    step: i64,
    /// The minimum price of a ticket after discounts.
    floor: i64,
    /// In the order in which they apply.
    rules: Vec<Rule>,
    is_corrected: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TermsError {
    TooManyRules,
    /// An amount below 0 or above `AMOUNT_MAX`, or a step of 0.
    Amount,
    /// Rules with one `best_of` are not next to one another.
    BestOfApart {
        rule: usize,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rule {
    pub kind: Kind,
    /// The ticket types to which the rule applies, or empty for all.
    pub types: Vec<u16>,
    /// The sorted sections to which the rule applies, or empty for all.
    pub sections: Vec<u16>,
    /// The event starts outside the rule's days or hours, so the rule never applies. This is computed before the list
    /// is set, because it needs a time zone.
    pub misses_slot: bool,
    /// Set if the rule is for certain days or hours, and the plan has sections with and without a time slot.
    pub add_on_slots: Option<AddOnSlots>,
    /// The rule applies from this log time until `until_ms`, exclusive. 0 means no bound.
    pub from_ms: u64,
    pub until_ms: u64,
    /// The minimum number of tickets.
    pub min_count: u16,
    /// The minimum total of the tickets after earlier rules.
    pub min_total: i64,
    /// Adjacent rules with the same value compete, and only the largest discount applies.
    pub best_of: Option<u8>,
    /// Whether to grant the rest of the budget when it does not cover the full discount.
    pub gives_rest: bool,
    /// The most tickets of an order that it covers, the most expensive first. It has no effect on a fixed amount. Needs
    /// `Feature::TicketsPerUse`.
    pub tickets_per_use: Option<u16>,
}

/// Lets an add-on follow the time slot of the ticket that it is bought with. Both lists are sorted sections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddOnSlots {
    /// The rule's sections that have no time slot. The policy says which of them are add-ons.
    pub untimed: Vec<u16>,
    /// The time slots that start in the rule's days and hours.
    pub slots: Vec<u16>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A percentage off each ticket.
    Percent { off_ppm: u32 },
    /// A fixed amount off the order, divided among its tickets by price.
    Amount { off: i64 },
    /// Discounts the cheapest `take` of every `group` tickets, as in "three for two". Ties go to the earlier ticket.
    Cheapest { group: u16, take: u16, off_ppm: u32 },
    /// An early-bird tier: the first `until_sold` tickets cost `price`.
    First { until_sold: u32, price: i64 },
    /// A set of tickets, given as (type, count) pairs, costs `price` in total.
    Bundle { of: Vec<(u16, u16)>, price: i64 },
    /// A fixed price for each ticket.
    Set { price: i64 },
}

/// The circumstances of an order that decide which rules it can get.
#[derive(Clone, Copy, Debug)]
pub struct RuleInputs<'a> {
    pub now_ms: u64,
    /// The bit mask of the rules for which the buyer is eligible.
    pub eligible_rules: u64,
    /// Stock of each rule. Rules beyond its end have no limit.
    pub stock: &'a [RuleStock],
    /// Whether these tickets remain after a partial return. They then keep their early-bird tiers, and get no new ones.
    pub is_remainder: bool,
}

/// The remaining availability of a rule.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RuleStock {
    /// The number of tickets already sold in its tier.
    pub sold: u32,
    /// The remaining budget, or `None` if it is unlimited.
    pub budget: Option<i64>,
    /// Whether the buyer has reached the per-buyer limit.
    pub is_at_buyer_limit: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket {
    pub kind: u16,
    /// `None` if the section is unknown.
    pub section: Option<u16>,
    /// The list price on input, and the discounted price on output.
    pub price: i64,
    /// The bit mask of the rules that have changed the price.
    pub rules: u64,
}

/// Why a rule did not apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Skip {
    NotOpen,
    Time,
    /// The event starts outside the rule's days or hours.
    Slot,
    /// No ticket is in one of its sections.
    Section,
    MinCount,
    MinTotal,
    Budget,
    /// The buyer has reached the per-buyer limit.
    UsesPerBuyer,
    /// Too few tickets of its types.
    Incomplete,
    /// A competing rule gives a larger discount.
    BestOf,
    /// The prices could not be reduced any further.
    Floor,
}

/// A step in the explanation of a price.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Off { rule: u8, ticket: u16, amount: i64 },
    Skipped { rule: u8, why: Skip },
}

/// Buffers that are reused across orders.
#[derive(Clone, Debug, Default)]
pub struct Scratch {
    /// The current rule's discount on each ticket.
    pub(crate) amounts: Vec<i64>,
    /// The discounts of the best competing rule so far.
    pub(crate) best: Vec<i64>,
    pub order: Vec<u16>,
    pub(crate) remainders: Vec<share::Remainder>,
    pub weights: Vec<i64>,
    pub shares: Vec<i64>,
    items: Vec<discount::Item>,
    discounts: Vec<AppliedDiscount>,
}

impl RuleInputs<'_> {
    pub(crate) fn stock_of(&self, rule: u8) -> RuleStock {
        self.stock.get(usize::from(rule)).copied().unwrap_or_default()
    }
}

impl Rule {
    /// Checks the conditions that do not depend on the tickets.
    pub(crate) fn check_open(&self, number: u8, inputs: &RuleInputs<'_>) -> Result<(), Skip> {
        let has_ended = self.until_ms != 0 && self.until_ms <= inputs.now_ms;
        if inputs.eligible_rules & bit(number) == 0 {
            Err(Skip::NotOpen)
        } else if inputs.now_ms < self.from_ms || has_ended {
            Err(Skip::Time)
        } else if self.misses_slot && self.add_on_slots.is_none() {
            Err(Skip::Slot)
        } else if inputs.stock_of(number).is_at_buyer_limit {
            Err(Skip::UsesPerBuyer)
        } else {
            Ok(())
        }
    }
}

impl Kind {
    fn amount(&self) -> i64 {
        match self {
            Kind::Percent { .. } | Kind::Cheapest { .. } => 0,
            Kind::Amount { off: amount }
            | Kind::First { price: amount, .. }
            | Kind::Bundle { price: amount, .. }
            | Kind::Set { price: amount } => *amount,
        }
    }
}

impl Default for Terms {
    fn default() -> Terms {
        Terms { step: 1, floor: 0, rules: Vec::new(), is_corrected: false }
    }
}

impl Terms {
    pub fn new(step: i64, floor: i64, rules: Vec<Rule>) -> Result<Terms, TermsError> {
        if rules.len() > RULES_MAX {
            return Err(TermsError::TooManyRules);
        }
        let amounts = rules.iter().flat_map(|rule| [rule.kind.amount(), rule.min_total]);
        let is_amount = |amount: i64| (0..=AMOUNT_MAX).contains(&amount);
        if step < 1 || ![step, floor].into_iter().chain(amounts).all(is_amount) {
            return Err(TermsError::Amount);
        }
        for (at, rule) in rules.iter().enumerate().skip(1) {
            let before = rules.get(..at).unwrap_or_default();
            let is_repeated = before.iter().any(|it| it.best_of == rule.best_of);
            let is_adjacent = before.last().is_some_and(|it| it.best_of == rule.best_of);
            if rule.best_of.is_some() && is_repeated && !is_adjacent {
                return Err(TermsError::BestOfApart { rule: at });
            }
        }
        Ok(Terms { step, floor, rules, is_corrected: false })
    }

    /// Binds the rules to an event. `resolve` returns each rule's `sections` and `misses_slot`.
    pub fn for_event(mut self, resolve: impl Fn(usize, &Rule) -> (Vec<u16>, bool)) -> Terms {
        for (at, rule) in self.rules.iter_mut().enumerate() {
            (rule.sections, rule.misses_slot) = resolve(at, rule);
        }
        self
    }

    pub fn with_add_on_slots(mut self, slots: impl IntoIterator<Item = Option<AddOnSlots>>) -> Terms {
        for (rule, slots) in self.rules.iter_mut().zip(slots) {
            rule.add_on_slots = slots;
        }
        self
    }

    /// Lets a rule cover any number of tickets.
    pub fn remove_ticket_limit(&mut self, rule: usize) {
        if let Some(rule) = self.rules.get_mut(rule) {
            rule.tickets_per_use = None;
        }
    }

    /// Returns whether the list uses the current arithmetic. This is stored per list, so an order that was priced
    /// before an upgrade keeps its meaning.
    pub fn is_corrected(&self) -> bool {
        self.is_corrected
    }

    pub fn set_corrected(&mut self, is_corrected: bool) {
        self.is_corrected = is_corrected;
    }

    pub fn step(&self) -> i64 {
        self.step
    }

    pub fn floor(&self) -> i64 {
        self.floor
    }

    pub fn rules(&self) -> &[Rule] {
        &self.rules
    }

    /// Discounts the tickets in place, and reports every step.
    pub fn price(
        &self,
        inputs: &RuleInputs<'_>,
        tickets: &mut [Ticket],
        scratch: &mut Scratch,
        on_step: impl FnMut(Step),
    ) {
        self.price_in(inputs, &discount::Context::default(), tickets, scratch, on_step);
    }

    fn price_in(
        &self,
        inputs: &RuleInputs<'_>,
        context: &discount::Context<'_>,
        tickets: &mut [Ticket],
        scratch: &mut Scratch,
        on_step: impl FnMut(Step),
    ) {
        if !self.is_corrected {
            self.discount_at_level_2(inputs, tickets, scratch, on_step);
        } else if !self.rules.is_empty() {
            self.discount(inputs, context, tickets, scratch, on_step);
        }
    }

    /// Returns a percentage discount, such that the remaining price is rounded half up to a step.
    pub(crate) fn percent_off(&self, price: i64, off_ppm: u32) -> i64 {
        // Example: 15% off 999 leaves 849.15. With a step of 5 that rounds to 850, so the discount is 149.
        let left_ppm = i64::from(WHOLE_PPM.saturating_sub(off_ppm));
        let step = self.step.max(1);
        let whole = i64::from(WHOLE_PPM).saturating_mul(step);
        let (steps, remainder) = share::mul_div_rem(price, left_ppm, whole);
        let rounded = steps.saturating_add(i64::from(remainder >= whole.saturating_sub(remainder)));
        price.saturating_sub(rounded.saturating_mul(step))
    }
}
