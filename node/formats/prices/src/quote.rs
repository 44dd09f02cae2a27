//! What tickets of a list cost together, and why.

use std::borrow::Cow;

use domain::ids::ChannelId;
use domain::price::{
    Basket, List, Price, PurchaseOptions, Scratch, Skip, Spot, Step, Stock, TICKETS_MAX,
    TicketChoice, Unpriced, Word,
};
use domain::sale::Sale;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use units::message;
use units::text::{Names, fold};

use super::fields::lower;
use super::list::{Event, PriceList};
use super::rule::unknown;

/// Tickets, and who asks for them.
#[derive(Clone, Debug, Default)]
pub struct Ask<'a> {
    pub tickets: Vec<Asked<'a>>,
    pub now_ms: u64,
    /// When the event starts, Unix milliseconds; `None`: not known.
    pub starts_at_ms: Option<i64>,
    pub channel: Option<u16>,
    pub member: Option<&'a str>,
    pub codes: Vec<String>,
    /// Tickets of each tier that were sold before.
    pub sold: u32,
    /// Orders of this buyer that have had each of the rules.
    pub used: u32,
}

/// One ticket that somebody asks for.
#[derive(Clone, Copy, Debug, Default)]
pub struct Asked<'a> {
    pub category: &'a str,
    /// `None`: the list's first type.
    pub kind: Option<&'a str>,
    /// Section of the hall; `None`: any that no rule names.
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
    pub why: Cow<'static, str>,
}

/// Why tickets have no price.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct NoPrice(pub String);

/// An order whose names are resolved, so that a sale can price it quickly.
pub struct Preview {
    list: List,
    categories: Vec<String>,
    wishes: PurchaseOptions,
    spots: Vec<Spot>,
    stock: Vec<Stock>,
    channel: ChannelId,
    now_ms: u64,
    /// The promo codes and each ticket's type as they were typed.
    codes: Vec<String>,
    kinds: Vec<String>,
}

impl PriceList {
    /// Prices an order by the file alone.
    pub fn quote(&self, ask: &Ask<'_>) -> Result<Quote, NoPrice> {
        self.preview(ask, None)?.quote(None)
    }

    /// Resolves an order's names against an event, or against the file alone.
    pub fn preview(&self, ask: &Ask<'_>, event: Option<&Event<'_>>) -> Result<Preview, NoPrice> {
        if !(1..=TICKETS_MAX).contains(&ask.tickets.len()) {
            return Err(NoPrice(format!(
                "an order must have 1 to {TICKETS_MAX} tickets"
            )));
        }
        let wishes = wishes(ask, &self.list)?;
        let in_plan = event.map(|event| Names::new(event.sections));
        let own = Event {
            categories: &Vec::from_iter(self.categories.iter().map(String::as_str)),
            sections: &self.sections_of(ask),
            starts_at_ms: None,
        };
        let mut event = *event.unwrap_or(&own);
        event.starts_at_ms = ask.starts_at_ms.or(event.starts_at_ms);
        let categories = Names::new(event.categories);
        let spot = |(at, asked): (usize, &Asked<'_>)| {
            let category = categories.find(asked.category).ok_or_else(|| {
                let (name, known) = (asked.category, event.categories.join(", "));
                NoPrice(format!(
                    "unknown category {name:?}, expected one of: {known}"
                ))
            })?;
            let section = match (&in_plan, asked.section) {
                (None, _) => Some(at),
                (Some(_), None) => None,
                (Some(known), Some(name)) => Some(*known.all(name).first().ok_or_else(|| {
                    NoPrice(format!("the event's seating plan has no section {name:?}"))
                })?),
            };
            Ok(Spot {
                category: category as u16,
                section: section.map(|at| at as u16),
            })
        };
        let stock = self.list.limits.iter().map(|limits| Stock {
            sold: ask.sold,
            budget: limits.budget,
            is_had: limits.uses_per_buyer.is_some_and(|most| ask.used >= most),
        });
        Ok(Preview {
            list: self.for_event(&event).0,
            categories: event
                .categories
                .iter()
                .map(|name| (*name).to_owned())
                .collect(),
            wishes,
            spots: ask
                .tickets
                .iter()
                .enumerate()
                .map(spot)
                .collect::<Result<_, _>>()?,
            stock: stock.collect(),
            channel: ChannelId(ask.channel.unwrap_or(0)),
            now_ms: ask.now_ms,
            codes: ask.codes.clone(),
            kinds: ask
                .tickets
                .iter()
                .map(|asked| asked.kind.unwrap_or_default().to_owned())
                .collect(),
        })
    }

    /// Returns each ticket's section, spelled as the rules have it. A preview has no plan, so these stand in for one.
    fn sections_of<'a>(&'a self, ask: &Ask<'a>) -> Vec<&'a str> {
        let named = self.sections.iter().map(|known| known.name.as_str());
        let names = Names::new(named.clone());
        let asked = ask
            .tickets
            .iter()
            .map(|asked| asked.section.unwrap_or_default());
        let asked = asked.map(|name| names.find(name).map_or(name, |at| &self.sections[at].name));
        // With the rules' own sections present, none of them is mistaken for a similar one.
        asked.chain(named).take(u16::MAX.into()).collect()
    }
}

impl Preview {
    /// Prices the order. A sale contributes its add-ons, its added promo codes and the use of its rules so far.
    pub fn quote(&self, sale: Option<&Sale>) -> Result<Quote, NoPrice> {
        Ok(self.price(sale)?.0)
    }

    /// Works like `quote`, and also returns the price as a sale would keep it, with its list.
    pub fn price(&self, sale: Option<&Sale>) -> Result<(Quote, Price, &List), NoPrice> {
        let (list, channel) = (&self.list, self.channel);
        let basket = Basket {
            now_ms: self.now_ms,
            channel,
            wishes: &self.wishes,
            spots: &self.spots,
            fares: &[],
            add_ons: &[],
            stock: &self.stock,
        };
        let mut skipped = Vec::new();
        let tell = |step| {
            if let Step::Skipped { rule, why } = step {
                skipped.push(Skipped {
                    rule: rule_id(list, rule),
                    why: said(why).into(),
                });
            }
        };
        let price = match sale {
            Some(sale) => sale.preview(list, &basket, tell),
            None => list.price(&basket, &mut Scratch::default(), tell),
        };
        let price = price.map_err(|why| self.words(why))?;
        let tickets = price.tickets.iter().zip(&self.spots);
        let tickets = tickets.zip(price.listed().into_iter().zip(price.off_by_ticket()));
        let tickets = tickets.map(|((paid, spot), (listed, off))| Quoted {
            category: self.categories[usize::from(spot.category)].clone(),
            kind: list.types[usize::from(paid.kind)].id.clone(),
            list: listed,
            off: off
                .into_iter()
                .map(|off| (rule_id(list, off.rule), off.amount))
                .collect(),
            price: paid.price,
            fees: Vec::new(),
        });
        let (mut tickets, mut fees): (Vec<Quoted>, _) = (tickets.collect(), Vec::new());
        for line in list.fee_lines(&price.tickets, channel) {
            let fees = line.ticket.map_or(&mut fees, |at| &mut tickets[at].fees);
            fees.push((line.fee.name.clone(), line.amount));
        }
        let quote = Quote {
            currency: list.currency.clone(),
            tickets,
            fees,
            skipped,
            tax: price.tax,
            total: price.total,
        };
        Ok((quote, price, list))
    }

    /// Says why tickets have no price, with the names that were asked for.
    fn words(&self, why: Unpriced) -> NoPrice {
        let id = |kind: u16| &self.list.types[usize::from(kind)].id;
        NoPrice(match why {
            Unpriced::UnknownType { at } => unknown(&self.kinds[usize::from(at)], &self.list.types),
            Unpriced::UnknownCode { at } => {
                message!("terms.code", self.codes[usize::from(at)])
            }
            Unpriced::CodeUsedUp { at } => {
                message!("terms.used", self.codes[usize::from(at)])
            }
            Unpriced::NotSoldHere { category, kind } => {
                let category = &self.categories[usize::from(category)];
                message!("terms.band", id(kind), category)
            }
            Unpriced::NotNow { kind } => message!("terms.time", id(kind)),
            Unpriced::ForOthers { kind } => {
                message!("terms.others", id(kind))
            }
            Unpriced::TooMany { kind, most } => message!("terms.most", most, id(kind)),
            // Each ticket is asked for with its type.
            Unpriced::Uneven { named, tickets } => {
                format!("{named} ticket types were given for {tickets} tickets")
            }
        })
    }
}

/// Returns the options, with names and codes in the list's spelling.
fn wishes(ask: &Ask<'_>, list: &List) -> Result<PurchaseOptions, NoPrice> {
    let of_types = list.types.iter().map(|kind| &kind.who);
    let audiences = of_types.chain(list.limits.iter().map(|limits| &limits.who));
    let types = Vec::from_iter(list.types.iter().map(|kind| &kind.id));
    let members = Vec::from_iter(audiences.clone().flat_map(|who| &who.members));
    let codes = Vec::from_iter(
        audiences
            .filter(|_| !ask.codes.is_empty())
            .flat_map(|who| &who.codes),
    );
    let (types, members) = ((Names::new(&types), types), (Names::new(&members), members));
    let codes = (Names::of_codes(&codes), codes);
    let word = |text: &str, (index, known): &(Names, Vec<&String>)| {
        let text = index.find(text).map_or(text, |at| known[at].as_str());
        let long = || {
            NoPrice(format!(
                "{text:?} is too long for a ticket type, member class or promo code"
            ))
        };
        Word::new(&lower(text)).ok_or_else(long)
    };
    let ticket = |asked: &Asked<'_>| {
        let kind = word(asked.kind.unwrap_or_default(), &types)?;
        Ok(TicketChoice { kind, count: 1 })
    };
    Ok(PurchaseOptions {
        trip: None,
        tickets: ask.tickets.iter().map(ticket).collect::<Result<_, _>>()?,
        codes: ask
            .codes
            .iter()
            .map(|code| match fold(code) {
                // A sale keeps its generated and imported codes in this form.
                folded if codes.0.find(code).is_none() && !folded.is_empty() => {
                    word(&folded, &codes)
                }
                _ => word(code, &codes),
            })
            .collect::<Result<_, _>>()?,
        member: word(ask.member.unwrap_or_default(), &members)?,
        total_max: None,
    })
}

fn rule_id(list: &List, rule: u8) -> String {
    list.limits[usize::from(rule)].id.clone()
}

/// Says for a person why a rule did not apply.
pub fn said(why: Skip) -> &'static str {
    match why {
        Skip::NotOpen => message!("terms.skip.open"),
        Skip::Time => message!("terms.skip.time"),
        Skip::Slot => message!("terms.skip.slot"),
        Skip::Section => message!("terms.skip.section"),
        Skip::MinCount => message!("terms.skip.count"),
        Skip::MinTotal => message!("terms.skip.total"),
        Skip::Budget => message!("terms.skip.budget"),
        Skip::UsesPerBuyer => "the buyer has reached its usage limit, or is not identified",
        Skip::Incomplete => message!("terms.skip.types"),
        Skip::BestOf => message!("terms.skip.best"),
        Skip::Floor => message!("terms.skip.floor"),
    }
}
