//! Prices of tickets: those of the list, less what rules take off, one after the other, with fees and taxes. A sale asks
//! for them when it places a hold (`orders/prices.rs`).
//!
//! Each rule sees what those before it have left. All amounts are whole minor units of one currency. The caller decides
//! who may have a rule at all (a channel, members, a code), and says which are open.
//!
//! A list keeps the arithmetic with which it was set: `discount` for corrected lists, and `legacy::discounts` for
//! those of log level 2.

mod carry;
mod discount;
mod fee;
mod groups;
mod list;
mod marks;
mod offer;
mod options;
mod packing;
mod plain;
mod share;
mod solver;
mod tax;
mod whole;

#[doc(hidden)]
pub use crate::compat::in_price::*;
pub(crate) use carry::{Located, Unearned};
pub use fee::{Fee, FeeLine, FeePer};
pub use list::{
    CATEGORIES_MAX, FEES_MAX, ID_MAX, Limits, List, TYPES_MAX, TicketType, Unpriced, Who,
};
pub use marks::Marks;
pub use options::{PurchaseOptions, TicketChoice, Word};
pub(crate) use plain::{part_of, sum};
pub(crate) use share::share;
pub use tax::{Per, Round, Taxes};
pub(crate) use whole::times;
pub use whole::{Basket, Off, Paid, Price, Spot};

/// The largest amount in a price list: thousands of them still add up to a whole number of 64 bits.
pub const AMOUNT_MAX: i64 = 1_000_000_000_000_000;
/// Tickets of an order that has a price.
pub const TICKETS_MAX: usize = 1_000;
/// A ticket's rules are a mask of 64 bits.
pub const RULES_MAX: usize = 64;
/// Shares are counted in millionths.
pub const WHOLE_PPM: u32 = 1_000_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The smallest amount that can be charged.
    step: i64,
    /// No ticket is sold below it, whatever the rules say.
    floor: i64,
    /// In the sequence in which they apply.
    rules: Vec<Rule>,
    is_corrected: bool,
}

/// Why there are no such terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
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
    /// Types of tickets it looks at; empty: all.
    pub types: Vec<u16>,
    /// Sections of the hall whose tickets it looks at, sorted; empty: all.
    pub sections: Vec<u16>,
    /// The event starts on another day or at another hour than the rule is for, so nobody has it. Worked out before the
    /// list is put, because it takes a time zone.
    pub misses_slot: bool,
    /// Set if the rule is for certain days or hours, and the plan has sections with and without a time slot.
    pub add_on_slots: Option<AddOnSlots>,
    /// From this log time on, and before that; 0: always.
    pub from_ms: u64,
    pub until_ms: u64,
    /// Least number of tickets, and the least that is left of their prices when its turn comes.
    pub min_count: u16,
    pub min_total: i64,
    /// Rules with one name here stand side by side, and only the one that takes off most applies.
    pub best_of: Option<u8>,
    /// Gives what is left of its budget rather than nothing.
    pub gives_rest: bool,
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
    /// Off each ticket.
    Percent { off_ppm: u32 },
    /// Off the order, shared by price.
    Amount { off: i64 },
    /// In each full group so many tickets are reduced: the cheapest, and of equal ones the earlier.
    Cheapest { group: u16, take: u16, off_ppm: u32 },
    /// Tickets cost this until so many were sold.
    First { until_sold: u32, price: i64 },
    /// So many tickets of these types cost this together.
    Bundle { of: Vec<(u16, u16)>, price: i64 },
    /// Each ticket costs this.
    Set { price: i64 },
}

/// The limits of the rules in one order.
#[derive(Clone, Copy, Debug)]
pub struct Given<'a> {
    pub now_ms: u64,
    /// The rules that this order may have at all, as bits.
    pub open: u64,
    /// Stock of each rule. Rules beyond its end have no limit.
    pub stock: &'a [Stock],
    /// The tickets stay of an order of which others came back: they keep the tiers among their rules, and get no others.
    pub are_rest: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stock {
    /// Tickets of its tier that were sold before.
    pub sold: u32,
    /// What is left of its budget; `None`: no limit.
    pub budget: Option<i64>,
    /// The buyer has had it in as many orders as one buyer may.
    pub is_had: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket {
    pub kind: u16,
    /// Section of its place; `None`: not known.
    pub section: Option<u16>,
    /// Its price in the list, then what is left of it.
    pub price: i64,
    /// The rules that have changed the price.
    pub rules: u64,
}

/// Why a rule did not apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Skip {
    NotOpen,
    Time,
    /// The event starts at a time that it is not for.
    Slot,
    /// No ticket is in one of its sections.
    Section,
    MinCount,
    MinTotal,
    Budget,
    /// This buyer has had it as often as one may.
    UsesPerBuyer,
    /// Too few tickets of its types.
    Incomplete,
    /// Another of the same name takes off more.
    BestOf,
    /// Nothing could be taken off any more.
    Floor,
}

/// One rule's part in one price.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Off { rule: u8, ticket: u16, amount: i64 },
    Skipped { rule: u8, why: Skip },
}

/// Buffers that are used again from order to order.
#[derive(Clone, Debug, Default)]
pub struct Scratch {
    /// What the present rule takes off each ticket.
    pub(crate) off: Vec<i64>,
    /// Of several that stand side by side, the best.
    pub(crate) best: Vec<i64>,
    pub(crate) order: Vec<u16>,
    pub(crate) rests: Vec<share::Rest>,
    pub(crate) weights: Vec<i64>,
    pub(crate) shares: Vec<i64>,
    items: Vec<discount::Item>,
    taken: Vec<Off>,
}

impl Given<'_> {
    pub(crate) fn stock_of(&self, rule: u8) -> Stock {
        self.stock
            .get(usize::from(rule))
            .copied()
            .unwrap_or_default()
    }
}

impl Rule {
    /// Checks the conditions that do not depend on the tickets.
    pub(crate) fn check_open(&self, number: u8, given: &Given<'_>) -> Result<(), Skip> {
        if given.open.wrapping_shr(number.into()) & 1 == 0 {
            Err(Skip::NotOpen)
        } else if given.now_ms < self.from_ms || (1..=given.now_ms).contains(&self.until_ms) {
            Err(Skip::Time)
        } else if self.misses_slot && self.add_on_slots.is_none() {
            Err(Skip::Slot)
        } else if given.stock_of(number).is_had {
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
    /// Without rules.
    fn default() -> Terms {
        Terms {
            step: 1,
            floor: 0,
            rules: Vec::new(),
            is_corrected: false,
        }
    }
}

impl Terms {
    pub fn new(step: i64, floor: i64, rules: Vec<Rule>) -> Result<Terms, Fault> {
        if rules.len() > RULES_MAX {
            return Err(Fault::TooManyRules);
        }
        let amounts = rules
            .iter()
            .flat_map(|rule| [rule.kind.amount(), rule.min_total]);
        let is_amount = |amount: i64| (0..=AMOUNT_MAX).contains(&amount);
        if step < 1 || ![step, floor].into_iter().chain(amounts).all(is_amount) {
            return Err(Fault::Amount);
        }
        for (at, rule) in rules.iter().enumerate().skip(1) {
            let before = rules.get(..at).unwrap_or_default();
            let is_known = before.iter().any(|known| known.best_of == rule.best_of);
            let is_next = before
                .last()
                .is_some_and(|last| last.best_of == rule.best_of);
            if rule.best_of.is_some() && is_known && !is_next {
                return Err(Fault::BestOfApart { rule: at });
            }
        }
        Ok(Terms {
            step,
            floor,
            rules,
            is_corrected: false,
        })
    }

    /// The same terms for an event: of each rule its sections there, and whether the event starts at a time that it is not
    /// for.
    pub fn for_event(mut self, of_rule: impl Fn(usize, &Rule) -> (Vec<u16>, bool)) -> Terms {
        for (at, rule) in self.rules.iter_mut().enumerate() {
            (rule.sections, rule.misses_slot) = of_rule(at, rule);
        }
        self
    }

    /// Sets each rule's `add_on_slots`.
    pub fn with_add_on_slots(
        mut self,
        slots: impl IntoIterator<Item = Option<AddOnSlots>>,
    ) -> Terms {
        for (rule, slots) in self.rules.iter_mut().zip(slots) {
            rule.add_on_slots = slots;
        }
        self
    }

    /// Returns whether the list uses the arithmetic of log level 3. The list decides, not the sale's level, so an order
    /// that was priced before an upgrade keeps its meaning.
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

    /// In the sequence in which they apply.
    pub fn rules(&self) -> &[Rule] {
        &self.rules
    }

    /// Puts each ticket's price where its list price was, and tells every step.
    pub fn price(
        &self,
        given: &Given<'_>,
        tickets: &mut [Ticket],
        scratch: &mut Scratch,
        tell: impl FnMut(Step),
    ) {
        self.price_in(
            (given, &discount::Context::default()),
            tickets,
            scratch,
            tell,
        );
    }

    fn price_in(
        &self,
        (given, context): (&Given<'_>, &discount::Context<'_>),
        tickets: &mut [Ticket],
        scratch: &mut Scratch,
        tell: impl FnMut(Step),
    ) {
        if !self.is_corrected {
            self.discount_at_level_2(given, tickets, scratch, tell);
        } else if !self.rules.is_empty() {
            self.discount((given, context), tickets, scratch, tell);
        }
    }

    /// What a percentage takes off a price: the rest is rounded to a step, halves up.
    pub(crate) fn part(&self, price: i64, off_ppm: u32) -> i64 {
        let left_ppm = i64::from(WHOLE_PPM.saturating_sub(off_ppm));
        let step = self.step.max(1);
        let whole = i64::from(WHOLE_PPM).saturating_mul(step);
        let (steps, rest) = share::divided(price, left_ppm, whole);
        let rounded = steps.saturating_add(i64::from(rest >= whole.saturating_sub(rest)));
        price.saturating_sub(rounded.saturating_mul(step))
    }
}
