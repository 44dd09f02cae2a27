//! Prices a hypothetical order, and explains each discount, each fee and each rule that did not apply.
//!
//! In the domain's types, `kind` is a ticket type.

use onsale_core::ids::ChannelId;
use onsale_core::price::{
    Basket, List, Price, PriceLocation, PricingError, PurchaseOptions, RuleStock, Scratch, ShortString, Skip, Step,
    TICKETS_MAX, TicketChoice,
};
use onsale_domain::Sale;
use onsale_units::text::{Names, fold};
use onsale_units::{Message, message};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::fields::lowercase_non_ascii;
use super::list::{Event, PriceList};
use super::rule::unknown_type;

/// The tickets to price, and the circumstances of the purchase.
#[derive(Clone, Debug, Default)]
pub struct QuoteRequest<'a> {
    pub tickets: Vec<TicketRequest<'a>>,
    pub now_ms: u64,
    /// The event's start in Unix milliseconds, if it is set.
    pub starts_at_ms: Option<i64>,
    pub channel: Option<u16>,
    pub member: Option<&'a str>,
    pub codes: Vec<String>,
    /// The number of tickets to assume were already sold under each rule.
    pub sold: u32,
    /// The number of times to assume that this buyer has already used each rule.
    pub used: u32,
}

/// One ticket of a [`QuoteRequest`].
#[derive(Clone, Copy, Debug, Default)]
pub struct TicketRequest<'a> {
    pub category: &'a str,
    /// The ticket type. Defaults to the list's first type.
    pub kind: Option<&'a str>,
    /// The section. `None` stands for one that no rule names.
    pub section: Option<&'a str>,
}

/// A price preview. Amounts are in minor units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Quote {
    pub currency: String,
    pub tickets: Vec<Quoted>,
    /// Fees of the order as a whole.
    pub fees: Vec<(String, i64)>,
    pub skipped: Vec<Skipped>,
    /// The tax included in the total.
    pub tax: i64,
    pub total: i64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Quoted {
    pub category: String,
    pub kind: String,
    /// The list price.
    pub list: i64,
    /// The discount from each rule.
    pub off: Vec<(String, i64)>,
    /// The price after all rules.
    pub price: i64,
    pub fees: Vec<(String, i64)>,
}

/// A rule that did not apply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Skipped {
    pub rule: String,
    pub why: Message,
}

/// The reason why an order cannot be priced.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct QuoteError(pub Message);

/// An order whose names are resolved, so that a sale can price it quickly.
pub struct Preview {
    list: List,
    categories: Vec<String>,
    options: PurchaseOptions,
    /// Each ticket's category and section.
    locations: Vec<PriceLocation>,
    /// The multiple of the list price that each ticket costs. Missing entries count as 1.
    fares: Vec<u16>,
    /// Each rule's assumed usage: tickets sold, budget left, and whether the buyer has reached their limit.
    stock: Vec<RuleStock>,
    channel: ChannelId,
    now_ms: u64,
    /// The promo codes and each ticket's type as they were typed.
    codes: Vec<String>,
    type_names: Vec<String>,
}

impl PriceList {
    /// Prices an order by the file alone.
    pub fn quote(&self, request: &QuoteRequest<'_>) -> Result<Quote, QuoteError> {
        self.preview(request, None)?.quote(None)
    }

    /// Resolves an order's names against an event, or against the file alone.
    pub fn preview(&self, request: &QuoteRequest<'_>, event: Option<&Event<'_>>) -> Result<Preview, QuoteError> {
        if !(1..=TICKETS_MAX).contains(&request.tickets.len()) {
            return Err(QuoteError(format!("an order must have 1 to {TICKETS_MAX} tickets").into()));
        }
        let options = purchase_options(request, &self.list)?;
        let plan_sections = event.map(|event| Names::new(event.sections));
        // Without an event, make one up from the categories and sections that the price list and the request name.
        let from_file = Event {
            categories: &Vec::from_iter(self.categories.iter().map(String::as_str)),
            sections: &self.sections_of(request),
            starts_at_ms: None,
        };
        let mut event = *event.unwrap_or(&from_file);
        event.starts_at_ms = request.starts_at_ms.or(event.starts_at_ms);
        let categories = Names::new(event.categories);
        let locate = |(at, ticket): (usize, &TicketRequest<'_>)| {
            let category = categories.find(ticket.category).ok_or_else(|| {
                let (name, expected) = (ticket.category, event.categories.join(", "));
                QuoteError(format!("unknown category {name:?}, expected one of: {expected}").into())
            })?;
            let section = match (&plan_sections, ticket.section) {
                // Without a plan, `sections_of` has listed one section for each ticket, in order.
                (None, _) => Some(at),
                (Some(_), None) => None,
                (Some(plan), Some(name)) => {
                    let missing = || QuoteError(format!("the event's seating plan has no section {name:?}").into());
                    Some(*plan.all(name).first().ok_or_else(missing)?)
                }
            };
            Ok(PriceLocation { category: category as u16, section: section.map(|at| at as u16) })
        };
        let stock = self.list.limits.iter().map(|limits| RuleStock {
            sold: request.sold,
            budget: limits.budget,
            is_at_buyer_limit: limits.uses_per_buyer.is_some_and(|max| request.used >= max),
        });
        let locations = request.tickets.iter().enumerate().map(locate);
        let kinds = request.tickets.iter().map(|it| it.kind.unwrap_or_default());
        Ok(Preview {
            list: self.for_event(&event, &crate::SlotStart::from_names(event.sections)).0,
            categories: event.categories.iter().map(|it| (*it).to_owned()).collect(),
            options,
            locations: locations.collect::<Result<_, _>>()?,
            fares: Vec::new(),
            stock: stock.collect(),
            channel: ChannelId(request.channel.unwrap_or(0)),
            now_ms: request.now_ms,
            codes: request.codes.clone(),
            type_names: kinds.map(str::to_owned).collect(),
        })
    }

    /// Returns each ticket's section, spelled as the rules have it. A preview has no plan, so these stand in for one.
    fn sections_of<'a>(&'a self, request: &QuoteRequest<'a>) -> Vec<&'a str> {
        let in_rules = self.sections.iter().map(|it| it.name.as_str());
        let names = Names::new(in_rules.clone());
        let requested = request.tickets.iter().map(|ticket| {
            let name = ticket.section.unwrap_or_default();
            names.find(name).map_or(name, |at| &self.sections[at].name)
        });
        // Append the sections that rules name, so that each matches exactly and not a similarly named requested one.
        requested.chain(in_rules).take(u16::MAX.into()).collect()
    }
}

impl Preview {
    /// Makes every ticket a trip that costs this multiple of its list price.
    #[must_use]
    pub fn with_fare(mut self, fare: u16) -> Preview {
        self.fares = vec![fare; self.locations.len()];
        self
    }

    /// Prices the order. A sale contributes its add-ons, its added promo codes and the use of its rules so far.
    pub fn quote(&self, sale: Option<&Sale>) -> Result<Quote, QuoteError> {
        Ok(self.price(sale)?.0)
    }

    /// Works like `quote`, and also returns the price as a sale would keep it, with its list.
    pub fn price(&self, sale: Option<&Sale>) -> Result<(Quote, Price, &List), QuoteError> {
        let (list, channel) = (&self.list, self.channel);
        let basket = Basket {
            now_ms: self.now_ms,
            date_ms: self.now_ms,
            channel,
            options: &self.options,
            spots: &self.locations,
            fares: &self.fares,
            add_ons: &[],
            stock: &self.stock,
        };
        let mut skipped = Vec::new();
        let on_step = |step| {
            if let Step::Skipped { rule, why: reason } = step {
                skipped.push(Skipped { rule: rule_id(list, rule), why: skip_message(reason) });
            }
        };
        let price = match sale {
            Some(sale) => sale.preview(list, &basket, on_step),
            None => list.price(&basket, &mut Scratch::default(), on_step),
        };
        let price = price.map_err(|reason| self.describe(reason))?;
        let (list_prices, discounts) = (price.list_prices(), price.discounts_by_ticket());
        let tickets = price.tickets.iter().zip(&self.locations);
        let tickets = tickets.zip(list_prices.into_iter().zip(discounts));
        let tickets = tickets.map(|((ticket, location), (list_price, discounts))| Quoted {
            category: self.categories[usize::from(location.category)].clone(),
            kind: list.types[usize::from(ticket.kind)].id.clone(),
            list: list_price,
            off: discounts.into_iter().map(|it| (rule_id(list, it.rule), it.amount)).collect(),
            price: ticket.price,
            fees: Vec::new(),
        });
        let (mut tickets, mut fees): (Vec<Quoted>, _) = (tickets.collect(), Vec::new());
        for line in list.fee_lines(&price.tickets, channel) {
            // A fee belongs either to one ticket or to the whole order.
            let fees = line.ticket.map_or(&mut fees, |at| &mut tickets[at].fees);
            fees.push((line.fee.name.clone(), line.amount));
        }
        let quote =
            Quote { currency: list.currency.clone(), tickets, fees, skipped, tax: price.tax, total: price.total };
        Ok((quote, price, list))
    }

    /// Describes an error, quoting names as the caller typed them.
    fn describe(&self, reason: PricingError) -> QuoteError {
        let id = |kind: u16| &self.list.types[usize::from(kind)].id;
        QuoteError(match reason {
            PricingError::UnknownType { at } => {
                unknown_type(&self.type_names[usize::from(at)], &self.list.types).into()
            }
            PricingError::UnknownCode { at } => message!("terms.code", self.codes[usize::from(at)]),
            PricingError::CodeUsedUp { at } => message!("terms.used", self.codes[usize::from(at)]),
            PricingError::NotSoldHere { category, kind } => {
                let category = &self.categories[usize::from(category)];
                message!("terms.band", id(kind), category)
            }
            PricingError::NotNow { kind } => message!("terms.time", id(kind)),
            PricingError::ForOthers { kind } => message!("terms.others", id(kind)),
            PricingError::TooMany { kind, most } => message!("terms.most", most, id(kind)),
            // A preview cannot cause these, because it gives every ticket a type and its list price.
            PricingError::AmountNotAllowed { kind, .. } => format!("the amount is not allowed for {}", id(kind)).into(),
            PricingError::Uneven { named, tickets } => {
                format!("{named} ticket types were given for {tickets} tickets").into()
            }
        })
    }
}

/// Returns the options, with names and codes in the list's spelling.
fn purchase_options(request: &QuoteRequest<'_>, list: &List) -> Result<PurchaseOptions, QuoteError> {
    let type_audiences = list.types.iter().map(|kind| &kind.audience);
    let audiences = type_audiences.chain(list.limits.iter().map(|limits| &limits.audience));
    let types = Vec::from_iter(list.types.iter().map(|kind| &kind.id));
    let members = Vec::from_iter(audiences.clone().flat_map(|it| &it.members));
    // A list may have many promo codes, so collect them only if the request has one to look up.
    let audiences = audiences.filter(|_| !request.codes.is_empty());
    let codes = Vec::from_iter(audiences.flat_map(|it| &it.codes));
    // Pair each list of spellings with an index that finds them from inexact input.
    let (types, members) = ((Names::new(&types), types), (Names::new(&members), members));
    let codes = (Names::of_codes(&codes), codes);
    let canonical = |text: &str, (index, spellings): &(Names, Vec<&String>)| {
        let text = index.find(text).map_or(text, |at| spellings[at].as_str());
        let too_long =
            || QuoteError(format!("{text:?} is too long for a ticket type, member class or promo code").into());
        ShortString::new(&lowercase_non_ascii(text)).ok_or_else(too_long)
    };
    let choice = |ticket: &TicketRequest<'_>| {
        let kind = canonical(ticket.kind.unwrap_or_default(), &types)?;
        Ok(TicketChoice { kind, count: 1 })
    };
    let choices = request.tickets.iter().map(choice);
    let (code_index, _) = &codes;
    let promo_codes = request.codes.iter().map(|code| {
        // A code that is not in the list may be a generated or imported one, which a sale stores in folded form.
        let folded = fold(code);
        let is_unlisted = code_index.find(code).is_none() && !folded.is_empty();
        canonical(if is_unlisted { &folded } else { code }, &codes)
    });
    Ok(PurchaseOptions {
        trip: None,
        tickets: choices.collect::<Result<_, _>>()?,
        amounts: Vec::new(),
        codes: promo_codes.collect::<Result<_, _>>()?,
        member: canonical(request.member.unwrap_or_default(), &members)?,
        total_max: None,
    })
}

fn rule_id(list: &List, rule: u8) -> String {
    list.limits[usize::from(rule)].id.clone()
}

/// Returns the message that explains why a rule did not apply.
pub fn skip_message(reason: Skip) -> Message {
    match reason {
        Skip::NotOpen => message!("terms.skip.open"),
        Skip::Time => message!("terms.skip.time"),
        Skip::Slot => message!("terms.skip.slot"),
        Skip::Section => message!("terms.skip.section"),
        Skip::MinCount => message!("terms.skip.count"),
        Skip::MinTotal => message!("terms.skip.total"),
        Skip::Budget => message!("terms.skip.budget"),
        Skip::UsesPerBuyer => "the buyer has reached its usage limit, or is not identified".into(),
        Skip::Incomplete => message!("terms.skip.types"),
        Skip::BestOf => message!("terms.skip.best"),
        Skip::Floor => message!("terms.skip.floor"),
    }
}
