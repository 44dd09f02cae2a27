//! Contents of a price list: what a ticket of each type costs in each category, who may have what, fees, taxes.

use super::options::{PurchaseOptions, Word};
use super::{AMOUNT_MAX, Fee, Kind, Per, Price, Round, Taxes, Terms, WHOLE_PPM};
use crate::features::Feature;
use crate::ids::ChannelId;
use crate::promo_codes::{EnteredCodes, TargetKind};

pub const TYPES_MAX: usize = 100;
pub const CATEGORIES_MAX: usize = 1_000;
pub const FEES_MAX: usize = 20;
/// Longest id of a type or a rule, and longest code, in bytes: as long as a `Word` may be.
pub const ID_MAX: usize = Word::LEN_MAX;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct List {
    /// Of ISO 4217, like `EUR`.
    pub currency: String,
    /// Its decimals: 1234 with 2 of them is 12.34.
    pub decimals: u8,
    pub taxes: Taxes,
    /// The first is that of buyers who name none.
    pub types: Vec<TicketType>,
    /// By category, then by type; `None`: not sold there.
    pub prices: Vec<Vec<Option<i64>>>,
    pub fees: Vec<Fee>,
    /// Beside the rules of `terms`, in the same sequence.
    pub limits: Vec<Limits>,
    pub terms: Terms,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TicketType {
    pub id: String,
    /// By language; an empty one is for all others.
    pub names: Vec<(String, String)>,
    /// Its tax in millionths.
    pub tax_ppm: u32,
    /// Most in one order; 0: no limit.
    pub most: u16,
    /// When it is sold, log time in Unix milliseconds; 0: always.
    pub from_ms: u64,
    pub until_ms: u64,
    pub who: Who,
}

impl TicketType {
    pub(crate) fn is_on_sale(&self, now_ms: u64) -> bool {
        self.from_ms <= now_ms && (self.until_ms == 0 || now_ms < self.until_ms)
    }
}

/// Who may have a ticket or a discount; an empty list is everybody.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Who {
    pub channels: Vec<u16>,
    /// Classes of members.
    pub members: Vec<String>,
    /// One of these has to be given. In capital letters, sorted, each once.
    pub codes: Vec<String>,
    /// The number of purchases for which each code is valid. If it is set, a code is needed even if `codes` is empty.
    pub uses_per_code: Option<u32>,
}

/// What the terms do not know of a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// What it has given away counts under this name, also by later lists.
    pub id: String,
    pub who: Who,
    /// The most it may give away in all.
    pub budget: Option<i64>,
    /// The most orders that may have it.
    pub uses: Option<u32>,
    /// The most orders of one buyer that may have it.
    pub uses_per_buyer: Option<u32>,
    /// Whether others may have what a cancelled order had of it.
    pub reopens: bool,
}

/// Why tickets have no price. Types are told by their place in the list, what was named by its place in the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unpriced {
    /// Types are named for another number of tickets than are asked for.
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
}

impl Limits {
    /// Returns whether the rule has promo codes or limits, so that another order might not get it.
    pub fn is_restricted(&self) -> bool {
        self.who.needs_code()
            || self.budget.is_some()
            || self.uses.is_some()
            || self.uses_per_buyer.is_some()
    }
}

impl Who {
    pub fn has(&self, channel: ChannelId, wishes: &PurchaseOptions) -> bool {
        self.admits(channel, wishes)
            && (!self.needs_code() || wishes.codes.iter().any(|code| self.knows(code)))
    }

    /// Checks the conditions other than promo codes.
    pub(crate) fn admits(&self, channel: ChannelId, wishes: &PurchaseOptions) -> bool {
        (self.channels.is_empty() || self.channels.contains(&channel.0))
            && (self.members.is_empty() || {
                let is_meant = |class: &String| wishes.member.is(class);
                self.members.iter().any(is_meant)
            })
    }

    /// Returns whether the code is one of these.
    pub fn knows(&self, code: &Word) -> bool {
        let capital = |letter: &u8| letter.to_ascii_uppercase();
        let known = |known: &String| {
            let letters = code.as_str().as_bytes().iter().map(capital);
            known.bytes().cmp(letters)
        };
        self.codes.binary_search_by(known).is_ok()
    }

    fn is_sound(&self) -> bool {
        let is_capital = |code: &String| !code.bytes().any(|letter| letter.is_ascii_lowercase());
        self.codes.iter().all(is_capital)
            && self.codes.is_sorted_by(|a, b| a < b)
            && self.codes.iter().chain(&self.members).all(|id| is_id(id))
    }
}

/// Returns whether no two are the same. For short lists.
fn are_distinct<'a, T: 'a>(
    mut all: impl Iterator<Item = &'a T> + Clone,
    is_same: impl Fn(&T, &T) -> bool,
) -> bool {
    while let Some(one) = all.next() {
        if all.clone().any(|other| is_same(one, other)) {
            return false;
        }
    }
    true
}

fn is_id(id: &str) -> bool {
    (1..=ID_MAX).contains(&id.len())
}

impl List {
    /// One type of ticket at one price a category, in euros and without fees, taxes and rules.
    pub fn plain(prices: &[i64]) -> List {
        let adult = TicketType {
            id: "adult".into(),
            names: Vec::new(),
            tax_ppm: 0,
            most: 0,
            from_ms: 0,
            until_ms: 0,
            who: Who::default(),
        };
        List {
            currency: "EUR".into(),
            decimals: 2,
            taxes: Taxes {
                included: true,
                per: Per::Rate,
                round: Round::HalfUp,
            },
            types: vec![adult],
            prices: prices.iter().map(|price| vec![Some(*price)]).collect(),
            fees: Vec::new(),
            limits: Vec::new(),
            terms: Terms::default(),
        }
    }

    /// Returns the lowest log level that can hold the list.
    pub fn level(&self) -> u32 {
        if self.terms.is_corrected() || self.has_level_3_keys() {
            Feature::CorrectedPrices.level()
        } else {
            Feature::Prices.level()
        }
    }

    fn has_level_3_keys(&self) -> bool {
        self.fees.iter().any(Fee::has_level_3_keys)
            || self.limits_codes()
            || self
                .terms
                .rules()
                .iter()
                .any(|rule| rule.add_on_slots.is_some())
    }

    /// Checks what the parts say of one another: `price` relies on it.
    pub fn is_sound(&self) -> bool {
        let types = self.types.len();
        let is_amount = |amount: &i64| (0..=AMOUNT_MAX).contains(amount);
        let is_tax = |tax_ppm: u32| tax_ppm <= WHOLE_PPM;
        let mut prices = self.prices.iter();
        let mut rules = self.terms.rules().iter();
        let is_type = |kind: &u16| usize::from(*kind) < types;
        (1..=TYPES_MAX).contains(&types)
            && self.prices.len() <= CATEGORIES_MAX
            && self.fees.len() <= FEES_MAX
            && self.fees.iter().all(|fee| fee.is_sound(types))
            && prices.all(|row| row.len() == types && row.iter().flatten().all(is_amount))
            && self.limits.len() == self.terms.rules().len()
            && rules.all(|rule| {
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
            && (self.types.iter())
                .all(|kind| is_id(&kind.id) && kind.who.is_sound() && is_tax(kind.tax_ppm))
            && (self.fees.iter()).all(|fee| is_amount(&fee.amount) && is_tax(fee.tax_ppm))
            && (self.limits.iter()).all(|limits| is_id(&limits.id) && limits.who.is_sound())
    }

    /// Returns whether a venue with so many sections has all that rules name.
    pub(crate) fn fits_sections(&self, sections: usize) -> bool {
        let mut named = self.terms.rules().iter().flat_map(|rule| &rule.sections);
        named.all(|section| usize::from(*section) < sections)
    }

    /// Returns the types of the tickets, one each, in the sequence in which they are asked for.
    pub(crate) fn kinds(
        &self,
        wishes: &PurchaseOptions,
        tickets: usize,
    ) -> Result<Vec<u16>, Unpriced> {
        if wishes.tickets.is_empty() {
            return Ok(vec![0; tickets]);
        }
        let mut kinds = Vec::with_capacity(tickets);
        let counts = wishes.tickets.iter().map(|wish| u32::from(wish.count));
        let named = counts.fold(0, u32::saturating_add);
        if usize::try_from(named) != Ok(tickets) {
            let tickets = u32::try_from(tickets).unwrap_or(u32::MAX);
            return Err(Unpriced::Uneven { named, tickets });
        }
        for (at, wish) in (0_u16..).zip(&wishes.tickets) {
            let mut types = (0_u16..).zip(&self.types);
            let found = match wish.kind.as_str() {
                "" => Some(0),
                _ => types
                    .find(|(_, known)| wish.kind.is(&known.id))
                    .map(|(kind, _)| kind),
            };
            let kind = found.ok_or(Unpriced::UnknownType { at })?;
            kinds.extend(core::iter::repeat_n(kind, wish.count.into()));
        }
        Ok(kinds)
    }

    /// Returns the list price of a ticket, if it is sold there.
    pub fn listed(&self, category: u16, kind: u16) -> Option<i64> {
        let row = self.prices.get(usize::from(category))?;
        row.get(usize::from(kind)).copied().flatten()
    }

    /// Checks that the buyer may have tickets of these types now.
    pub(super) fn check_buyer(
        &self,
        kinds: &[u16],
        wishes: &PurchaseOptions,
        channel: ChannelId,
        now_ms: u64,
        codes: &EnteredCodes,
    ) -> Result<(), Unpriced> {
        for (kind, known) in (0_u16..).zip(&self.types) {
            let count = kinds.iter().filter(|other| **other == kind).count();
            if count == 0 {
                continue;
            }
            if !known.is_on_sale(now_ms) {
                return Err(Unpriced::NotNow { kind });
            }
            if !known.who.admits(channel, wishes) {
                return Err(Unpriced::ForOthers { kind });
            }
            if known.who.needs_code() {
                codes.check_type(kind, &known.id)?;
            }
            let most = known.most;
            if most > 0 && count > usize::from(most) {
                return Err(Unpriced::TooMany { kind, most });
            }
        }
        Ok(())
    }

    /// Returns the rules that the buyer may have at all, as bits.
    pub(super) fn open_to(
        &self,
        wishes: &PurchaseOptions,
        channel: ChannelId,
        codes: &EnteredCodes,
    ) -> u64 {
        let open = (0_u32..)
            .zip(&self.limits)
            .filter(|(_, limits)| limits.who.admits(channel, wishes))
            .filter(|(_, limits)| {
                !limits.who.needs_code() || codes.unlock(TargetKind::Rule, &limits.id)
            });
        open.fold(0, |open, (rule, _)| open | 1_u64.wrapping_shl(rule))
    }

    /// Returns a channel's mandatory fees, without those for delivery by post.
    pub fn fees_in(&self, channel: ChannelId) -> impl Iterator<Item = &Fee> {
        self.all_fees_in(channel).filter(|fee| !fee.by_post)
    }

    /// Returns a channel's fees for delivery by post.
    pub fn postage_in(&self, channel: ChannelId) -> impl Iterator<Item = &Fee> {
        self.all_fees_in(channel).filter(|fee| fee.by_post)
    }

    pub(super) fn all_fees_in(&self, channel: ChannelId) -> impl Iterator<Item = &Fee> {
        let fees = self.fees.iter();
        fees.filter(move |fee| fee.channels.is_empty() || fee.channels.contains(&channel.0))
    }

    /// Adds up what the tickets of a price come to with fees and taxes.
    pub(crate) fn add_up(&self, price: &mut Price, channel: ChannelId) {
        let mut taxed = Vec::with_capacity(price.tickets.len().saturating_mul(2));
        for ticket in &price.tickets {
            let kind = self.types.get(usize::from(ticket.kind));
            taxed.push((ticket.price, kind.map_or(0, |kind| kind.tax_ppm)));
        }
        let fees = self.fee_lines(&price.tickets, channel);
        fees.for_each(|line| taxed.push((line.amount, line.fee.tax_ppm)));
        let amounts = taxed.iter().map(|(amount, _)| *amount);
        let sum = amounts.fold(0, i64::saturating_add);
        price.tax = self.tax(&taxed);
        price.total = match self.taxes.included {
            true => sum,
            false => sum.saturating_add(price.tax),
        };
    }
}
