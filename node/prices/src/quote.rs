//! What tickets of a list cost together, and why.

use domain::ids::ChannelId;
use domain::price::{
    Basket, List, PurchaseOptions, Scratch, Skip, Spot, Step, Stock, TICKETS_MAX, TicketChoice,
    Unpriced, Word,
};
use schemars::JsonSchema;
use serde::Serialize;
use units::text::Names;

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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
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

#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Skipped {
    pub rule: String,
    pub why: &'static str,
}

/// Why tickets have no price.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct NoPrice(pub String);

impl PriceList {
    pub fn quote(&self, ask: &Ask<'_>) -> Result<Quote, NoPrice> {
        if !(1..=TICKETS_MAX).contains(&ask.tickets.len()) {
            return Err(NoPrice(format!(
                "an order must have 1 to {TICKETS_MAX} tickets"
            )));
        }
        let wishes = wishes(ask, &self.list)?;
        let (sections, categories) = (self.sections_of(ask), Names::new(&self.categories));
        let list = &self.at(ask.starts_at_ms, &sections);
        let spots = (0..)
            .zip(&ask.tickets)
            .map(|(section, asked)| self.spot(asked, section, &categories));
        let spots = spots.collect::<Result<Vec<Spot>, _>>()?;
        let stock = list.limits.iter().map(|limits| Stock {
            sold: ask.sold,
            budget: limits.budget,
            is_had: limits.uses_per_buyer.is_some_and(|most| ask.used >= most),
        });
        let channel = ChannelId(ask.channel.unwrap_or(0));
        let basket = Basket {
            now_ms: ask.now_ms,
            channel,
            wishes: &wishes,
            spots: &spots,
            fares: &[],
            add_ons: &[],
            stock: &stock.collect::<Vec<_>>(),
        };
        let mut skipped = Vec::new();
        let tell = |step| {
            if let Step::Skipped { rule, why } = step {
                skipped.push(Skipped {
                    rule: rule_id(list, rule),
                    why: said(why),
                });
            }
        };
        let price = list.price(&basket, &mut Scratch::default(), tell);
        let price = price.map_err(|why| self.words(ask, why))?;
        let tickets = price.tickets.iter().zip(&spots);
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
        Ok(Quote {
            currency: list.currency.clone(),
            tickets,
            fees,
            skipped,
            tax: price.tax,
            total: price.total,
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

    /// The list for an event of its own categories and these sections that starts at this moment.
    fn at(&self, starts_at_ms: Option<i64>, sections: &[&str]) -> List {
        let categories: Vec<&str> = self.categories.iter().map(String::as_str).collect();
        let event = Event {
            categories: &categories,
            sections,
            starts_at_ms,
        };
        self.for_event(&event).0
    }

    fn spot(&self, asked: &Asked<'_>, section: u16, categories: &Names) -> Result<Spot, NoPrice> {
        let name = asked.category;
        let category = categories.find(name).ok_or_else(|| {
            let known = self.categories.join(", ");
            NoPrice(format!(
                "unknown category {name:?}, expected one of: {known}"
            ))
        })?;
        Ok(Spot {
            category: category as u16,
            section: Some(section),
        })
    }

    /// Says why tickets have no price, with the names that were asked for.
    fn words(&self, ask: &Ask<'_>, why: Unpriced) -> NoPrice {
        let id = |kind: u16| &self.list.types[usize::from(kind)].id;
        NoPrice(match why {
            Unpriced::UnknownType { at } => {
                let asked = ask.tickets[usize::from(at)].kind;
                unknown(asked.unwrap_or_default(), &self.list.types)
            }
            Unpriced::UnknownCode { at } => {
                format!("unknown promo code {:?}", ask.codes[usize::from(at)])
            }
            Unpriced::CodeUsedUp { at } => {
                format!("the promo code {:?} is used up", ask.codes[usize::from(at)])
            }
            Unpriced::NotSoldHere { category, kind } => {
                let category = &self.categories[usize::from(category)];
                format!("{} is not sold in {category}", id(kind))
            }
            Unpriced::NotNow { kind } => format!("{} is not on sale at that time", id(kind)),
            Unpriced::ForOthers { kind } => {
                format!(
                    "{} is restricted to certain channels, members or promo codes",
                    id(kind)
                )
            }
            Unpriced::TooMany { kind, most } => format!(
                "an order can have at most {most} tickets of type {}",
                id(kind)
            ),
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
            .map(|code| word(code, &codes))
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
        Skip::NotOpen => "it needs another channel, member class or promo code",
        Skip::Time => "it is not valid at this time",
        Skip::Slot => "the event starts outside its slot, or has no start time",
        Skip::Section => "no ticket is in one of its sections or time slots",
        Skip::MinCount => "too few tickets",
        Skip::MinTotal => "the order is below its minimum total",
        Skip::Budget => "its budget, uses or ticket allowance have run out",
        Skip::UsesPerBuyer => "the buyer has reached its usage limit, or is not identified",
        Skip::Incomplete => "the order has too few tickets of the required types",
        Skip::BestOf => "another rule gives a larger discount",
        Skip::Floor => "it would not lower the price",
    }
}
