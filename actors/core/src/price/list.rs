//! A price list: the price of each ticket type in each category, eligibility, discount rules, fees and taxes.
//!
//! A numeric `kind` is the index of a ticket type.

use super::{
    AMOUNT_MAX, Fee, Kind, Price, PurchaseOptions, ShortString, TaxRounding, TaxRoundingLevel, Taxes, Terms, WHOLE_PPM,
};
use crate::features::Feature;
use crate::ids::ChannelId;
use crate::promo_codes::{EnteredCodes, TargetKind};

pub const TYPES_MAX: usize = 100;
pub const CATEGORIES_MAX: usize = 1_000;
pub const FEES_MAX: usize = 20;
/// The longest type ID, rule ID or promo code, in bytes.
pub const ID_MAX: usize = ShortString::LEN_MAX;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct List {
    /// An ISO 4217 code, such as `EUR`.
    pub currency: String,
    /// The currency's decimal places. With 2, the amount 1234 means 12.34.
    pub decimals: u8,
    pub taxes: Taxes,
    /// The first type is the default.
    pub types: Vec<TicketType>,
    /// Indexed by category and then by type. `None` if the type is not sold there.
    pub prices: Vec<Vec<Option<i64>>>,
    pub fees: Vec<Fee>,
    /// One entry for each rule of `terms`, in the same order.
    pub limits: Vec<Limits>,
    pub terms: Terms,
    /// The end of the presale in Unix milliseconds, or 0 without one. Needs `Feature::Presale`.
    pub presale_until_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TicketType {
    pub id: String,
    /// Pairs of a language and a display name. An empty language is the fallback.
    pub names: Vec<(String, String)>,
    /// The tax rate in millionths.
    pub tax_ppm: u32,
    /// The maximum per order, or 0 for no limit.
    pub most: u16,
    /// The sales period, in Unix milliseconds of log time. 0 means no bound.
    pub from_ms: u64,
    pub until_ms: u64,
    pub audience: Audience,
    /// If set, the buyer chooses the price, from the list price up to this. Needs `Feature::ChosenAmounts`.
    pub pay_up_to: Option<i64>,
}

/// The buyers who are eligible for a ticket type or a discount. An empty list means no restriction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Audience {
    pub channels: Vec<u16>,
    /// Membership classes.
    pub members: Vec<String>,
    /// Promo codes, of which one must be entered. Uppercase, sorted and unique.
    pub codes: Vec<String>,
    /// The number of purchases for which each code is valid. If it is set, a code is needed even if `codes` is empty.
    pub uses_per_code: Option<u32>,
}

/// A rule's ID, audience and usage limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Usage is counted under this ID, across versions of the list.
    pub id: String,
    pub audience: Audience,
    /// The limit on the sum of all its discounts.
    pub budget: Option<i64>,
    /// The most orders that may use it.
    pub uses: Option<u32>,
    /// The most orders of one buyer that may use it.
    pub uses_per_buyer: Option<u32>,
    /// Whether a cancelled order's usage becomes available again.
    pub reopens: bool,
}

/// The reason why tickets cannot be priced. `kind` is an index into the list's types, and `at` one into the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PricingError {
    /// The counts of the chosen types do not add up to the number of tickets.
    Uneven {
        named: u32,
        tickets: u32,
    },
    UnknownType {
        at: u16,
    },
    UnknownCode {
        at: u16,
    },
    CodeUsedUp {
        at: u16,
    },
    NotSoldHere {
        category: u16,
        kind: u16,
    },
    NotNow {
        kind: u16,
    },
    ForOthers {
        kind: u16,
    },
    TooMany {
        kind: u16,
        most: u16,
    },
    /// The chosen amount is out of range or off the step. `most` is the highest price of the ticket.
    AmountNotAllowed {
        kind: u16,
        most: i64,
    },
}

impl Limits {
    /// Returns whether the rule has promo codes or limits, so that another order might not get it.
    pub fn is_restricted(&self) -> bool {
        self.audience.needs_code() || self.budget.is_some() || self.uses.is_some() || self.uses_per_buyer.is_some()
    }
}

impl Audience {
    pub fn has(&self, channel: ChannelId, options: &PurchaseOptions) -> bool {
        self.admits(channel, options)
            && (!self.needs_code() || options.codes.iter().any(|code| self.contains_code(code)))
    }

    /// Checks the conditions other than promo codes.
    pub fn admits(&self, channel: ChannelId, options: &PurchaseOptions) -> bool {
        (self.channels.is_empty() || self.channels.contains(&channel.0))
            && (self.members.is_empty() || self.members.iter().any(|it| options.member.is(it)))
    }

    /// Returns whether `codes` contains a code, ignoring ASCII case.
    pub fn contains_code(&self, code: &ShortString) -> bool {
        let uppercase = || code.as_str().bytes().map(|it| it.to_ascii_uppercase());
        let compare = |listed: &String| listed.bytes().cmp(uppercase());
        self.codes.binary_search_by(compare).is_ok()
    }

    fn is_valid(&self) -> bool {
        let is_uppercase = |code: &String| !code.bytes().any(|byte| byte.is_ascii_lowercase());
        self.codes.iter().all(is_uppercase)
            && self.codes.is_sorted_by(|a, b| a < b)
            && self.codes.iter().chain(&self.members).all(|id| is_id(id))
    }
}

/// Returns whether no two items are the same. It takes quadratic time.
fn are_distinct<'a, T: 'a>(mut all: impl Iterator<Item = &'a T> + Clone, is_same: impl Fn(&T, &T) -> bool) -> bool {
    while let Some(item) = all.next() {
        if all.clone().any(|other| is_same(item, other)) {
            return false;
        }
    }
    true
}

fn is_id(id: &str) -> bool {
    (1..=ID_MAX).contains(&id.len())
}

impl List {
    /// Returns a list with one ticket type and one price per category, in euros and without fees, taxes or rules.
    pub fn plain(prices: &[i64]) -> List {
        let adult = TicketType {
            id: "adult".into(),
            names: Vec::new(),
            tax_ppm: 0,
            most: 0,
            from_ms: 0,
            until_ms: 0,
            audience: Audience::default(),
            pay_up_to: None,
        };
        List {
            currency: "EUR".into(),
            decimals: 2,
            taxes: Taxes { included: true, per: TaxRoundingLevel::Rate, round: TaxRounding::HalfUp },
            types: vec![adult],
            prices: prices.iter().map(|price| vec![Some(*price)]).collect(),
            fees: Vec::new(),
            limits: Vec::new(),
            terms: Terms::default(),
            presale_until_ms: 0,
        }
    }

    /// Returns the lowest log level that can hold the list.
    pub fn level(&self) -> u32 {
        if self.types.iter().any(|it| it.pay_up_to.is_some()) {
            Feature::ChosenAmounts.level()
        } else if self.presale_until_ms > 0 {
            Feature::Presale.level()
        } else if self.terms.rules.iter().any(|it| it.tickets_per_use.is_some()) {
            Feature::TicketsPerUse.level()
        } else if self.terms.is_corrected() || self.has_level_3_keys() {
            Feature::CorrectedPrices.level()
        } else {
            Feature::Prices.level()
        }
    }

    /// Returns whether the list uses any setting that was introduced at log level 3.
    fn has_level_3_keys(&self) -> bool {
        self.fees.iter().any(Fee::has_level_3_keys)
            || self.limits_codes()
            || self.terms.rules.iter().any(|it| it.add_on_slots.is_some())
    }

    /// Checks the bounds and cross-references on which pricing relies.
    pub fn is_sound(&self) -> bool {
        let types = self.types.len();
        let is_amount = |amount: &i64| (0..=AMOUNT_MAX).contains(amount);
        let is_tax = |tax_ppm: u32| tax_ppm <= WHOLE_PPM;
        let is_type = |kind: &u16| usize::from(*kind) < types;
        (1..=TYPES_MAX).contains(&types)
            && self.prices.len() <= CATEGORIES_MAX
            && self.fees.len() <= FEES_MAX
            && self.fees.iter().all(|fee| fee.is_valid(types))
            && self.prices.iter().all(|row| row.len() == types && row.iter().flatten().all(is_amount))
            && self.limits.len() == self.terms.rules().len()
            && self.terms.rules().iter().all(|rule| {
                let bundled = match &rule.kind {
                    Kind::Bundle { of, .. } => of.as_slice(),
                    _ => &[],
                };
                let bundled = bundled.iter().map(|(kind, _)| kind);
                rule.types.iter().all(is_type)
                    && rule.sections.is_sorted_by(|a, b| a < b)
                    && bundled.clone().all(is_type)
                    && are_distinct(bundled, |a, b| a == b)
            })
            && are_distinct(self.limits.iter(), |a, b| a.id.eq_ignore_ascii_case(&b.id))
            && self.types.iter().all(|kind| is_id(&kind.id) && kind.audience.is_valid() && is_tax(kind.tax_ppm))
            && self.types.iter().all(|kind| kind.pay_up_to.as_ref().is_none_or(is_amount))
            && self.fees.iter().all(|fee| is_amount(&fee.amount) && is_tax(fee.tax_ppm))
            && self.limits.iter().all(|limits| is_id(&limits.id) && limits.audience.is_valid())
    }

    /// Returns whether every section that a rule names exists in a venue with this number of sections.
    pub fn fits_sections(&self, sections: usize) -> bool {
        let mut named = self.terms.rules().iter().flat_map(|rule| &rule.sections);
        named.all(|section| usize::from(*section) < sections)
    }

    /// Returns the type index of each ticket, in request order.
    pub fn kinds(&self, options: &PurchaseOptions, tickets: usize) -> Result<Vec<u16>, PricingError> {
        if options.tickets.is_empty() {
            return Ok(vec![0; tickets]);
        }
        // Expand the counts: two adults and one child become the indexes of adult, adult, child.
        let mut kinds = Vec::with_capacity(tickets);
        let counts = options.tickets.iter().map(|choice| u32::from(choice.count));
        let named = counts.fold(0, u32::saturating_add);
        if usize::try_from(named) != Ok(tickets) {
            let tickets = u32::try_from(tickets).unwrap_or(u32::MAX);
            return Err(PricingError::Uneven { named, tickets });
        }
        for (at, choice) in (0_u16..).zip(&options.tickets) {
            let mut types = (0_u16..).zip(&self.types);
            let found = match choice.kind.as_str() {
                // An empty name selects the default type.
                "" => Some(0),
                _ => types.find(|(_, it)| choice.kind.is(&it.id)).map(|(kind, _)| kind),
            };
            let kind = found.ok_or(PricingError::UnknownType { at })?;
            kinds.extend(core::iter::repeat_n(kind, choice.count.into()));
        }
        Ok(kinds)
    }

    pub fn list_price(&self, category: u16, kind: u16) -> Option<i64> {
        let row = self.prices.get(usize::from(category))?;
        row.get(usize::from(kind)).copied().flatten()
    }

    /// Checks the amount that a buyer has chosen for a ticket whose list price is `listed`.
    pub(super) fn check_amount(&self, kind: u16, listed: i64, amount: i64) -> Result<(), PricingError> {
        let up_to = self.types.get(usize::from(kind)).and_then(|it| it.pay_up_to);
        let most = up_to.map_or(listed, |up_to| up_to.max(listed));
        let is_allowed =
            amount == listed || (listed..=most).contains(&amount) && self.round_down_to_step(amount) == amount;
        if is_allowed { Ok(()) } else { Err(PricingError::AmountNotAllowed { kind, most }) }
    }

    /// Returns when a type goes on sale to a buyer. A type that needs neither a membership nor a code waits for the end
    /// of the presale. Season tickets are priced regardless, because only the sale knows who may hold them.
    pub fn sale_starts_ms(&self, kind: &TicketType, buyer: &PurchaseOptions) -> u64 {
        let waits = self.presale_until_ms > kind.from_ms
            && kind.audience.members.is_empty()
            && !kind.audience.needs_code()
            && !buyer.member.is(SEASON_CLASS);
        if waits { self.presale_until_ms } else { kind.from_ms }
    }

    pub fn is_on_sale(&self, kind: &TicketType, buyer: &PurchaseOptions, now_ms: u64) -> bool {
        self.sale_starts_ms(kind, buyer) <= now_ms && (kind.until_ms == 0 || now_ms < kind.until_ms)
    }

    /// Checks that the buyer may have tickets of these types now.
    pub fn check_buyer(
        &self,
        kinds: &[u16],
        options: &PurchaseOptions,
        channel: ChannelId,
        now_ms: u64,
        codes: &EnteredCodes,
    ) -> Result<(), PricingError> {
        for (kind, ticket_type) in (0_u16..).zip(&self.types) {
            let count = kinds.iter().filter(|other| **other == kind).count();
            if count == 0 {
                continue;
            }
            if !self.is_on_sale(ticket_type, options, now_ms) {
                return Err(PricingError::NotNow { kind });
            }
            if !ticket_type.audience.admits(channel, options) {
                return Err(PricingError::ForOthers { kind });
            }
            if ticket_type.audience.needs_code() {
                codes.check_type(kind, &ticket_type.id)?;
            }
            let most = ticket_type.most;
            if most > 0 && count > usize::from(most) {
                return Err(PricingError::TooMany { kind, most });
            }
        }
        Ok(())
    }

    /// Returns the bit mask of the rules for which the buyer is eligible.
    pub fn eligible_rules(&self, options: &PurchaseOptions, channel: ChannelId, codes: &EnteredCodes) -> u64 {
        let eligible = (0_u32..).zip(&self.limits).filter(|(_, limits)| {
            limits.audience.admits(channel, options)
                && (!limits.audience.needs_code() || codes.unlocks(TargetKind::Rule, &limits.id))
        });
        eligible.fold(0, |mask, (rule, _)| mask | 1_u64.wrapping_shl(rule))
    }

    /// Returns a channel's mandatory fees, without those for delivery by post.
    pub fn fees_in(&self, channel: ChannelId) -> impl Iterator<Item = &Fee> {
        self.all_fees_in(channel).filter(|fee| !fee.by_post)
    }

    pub(super) fn all_fees_in(&self, channel: ChannelId) -> impl Iterator<Item = &Fee> {
        self.fees.iter().filter(move |fee| fee.channels.is_empty() || fee.channels.contains(&channel.0))
    }

    /// Recomputes a price's tax and total from its tickets and fees.
    pub fn recompute_totals(&self, price: &mut Price, channel: ChannelId) {
        let mut taxed = Vec::with_capacity(price.tickets.len().saturating_mul(2));
        for ticket in &price.tickets {
            let kind = self.types.get(usize::from(ticket.kind));
            taxed.push((ticket.price, kind.map_or(0, |kind| kind.tax_ppm)));
        }
        let fees = self.fee_lines(&price.tickets, channel);
        fees.for_each(|line| taxed.push((line.amount, line.fee.tax_ppm)));
        let sum = taxed.iter().map(|(amount, _)| *amount).fold(0, i64::saturating_add);
        price.tax = self.tax(&taxed);
        price.total = if self.taxes.included { sum } else { sum.saturating_add(price.tax) };
    }

    /// A donation is one amount of the donor's choice, above 0, with no fee, tax or discount.
    pub fn suits_donations(&self) -> bool {
        self.fees.is_empty()
            && self.limits.is_empty()
            && self.list_price(0, 0).is_some_and(|least| least > 0)
            && matches!(&self.types[..], [only] if only.tax_ppm == 0 && only.pay_up_to.is_some())
    }

    /// Tax is due when a card is spent, not when it is sold. A card is worth its list price, so nobody may pay more.
    pub fn suits_gift_cards(&self) -> bool {
        self.types.iter().all(|it| it.tax_ppm == 0 && it.pay_up_to.is_none())
    }
}

/// Season tickets are priced with this class.
pub const SEASON_CLASS: &str = "season";
