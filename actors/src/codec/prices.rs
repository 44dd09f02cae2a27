//! Converts price lists and locked prices to and from their stored forms. The sale validates a list's cross-references.
//!
//! Some stored names are terse. A list's `step` is its rounding increment, `floor` its minimum price, and `corrected`
//! selects the current arithmetic. A ticket type's `most` is its maximum per order. A rule `misses_slot` if the event
//! is outside its days or hours, `gives_rest` if it grants a partial discount when its budget runs low, and `reopens`
//! if a return gives its use back.
//!
//! A *locked price* is the one that a hold or order keeps. Its `origin` links the orders that share one purchase's
//! discounts.

use std::sync::Arc;

use bytes::BufMut as _;
use onsale_core::orders::PriceList;
use onsale_core::price::{
    AddOnSlots, AppliedDiscount, Audience, Fee, FeePer, Kind, Limits, List, Price, PricedTicket, Rule, TaxRounding,
    TaxRoundingLevel, Taxes, Terms, TicketType,
};
use onsale_core::stored::Stored;
use onsale_log::v1 as log;
use onsale_log::v1::price_rule::Kind as RuleKind;

use super::FieldReader;

const NOT_SOLD: i64 = -1;
/// Set in a price's number of discounts if its promo codes follow.
const HAS_CODES: u32 = 1 << 31;

pub fn to_proto(price_list: &PriceList) -> log::PriceList {
    let PriceList { list, source } = price_list;
    let List { currency, decimals, taxes, types, prices, fees, limits, terms, presale_until_ms } = list;
    let Taxes { included, per, round } = taxes;
    let row = |row: &Vec<Option<i64>>| log::CategoryPrices {
        prices: row.iter().map(|price| price.unwrap_or(NOT_SOLD)).collect(),
    };
    let rules = terms.rules().iter().zip(limits);
    log::PriceList {
        source: source.clone(),
        currency: currency.clone(),
        decimals: u32::from(*decimals),
        tax_included: *included,
        tax_per_ticket: *per == TaxRoundingLevel::Ticket,
        tax_rounds_down: *round == TaxRounding::Down,
        step: terms.step(),
        floor: terms.floor(),
        corrected: terms.is_corrected(),
        presale_until_ms: *presale_until_ms,
        types: types.iter().map(type_to_proto).collect(),
        prices: prices.iter().map(row).collect(),
        fees: fees.iter().map(fee_to_proto).collect(),
        rules: rules.map(|(rule, limits)| rule_to_proto(rule, limits)).collect(),
    }
}

pub fn from_proto(stored: &log::PriceList) -> Option<PriceList> {
    let log::PriceList {
        source,
        currency,
        decimals,
        tax_included,
        tax_per_ticket,
        tax_rounds_down,
        step,
        floor,
        corrected,
        presale_until_ms,
        types,
        prices,
        fees,
        rules,
    } = stored;
    let rules = rules.iter().map(rule_from_proto);
    let (rules, limits) = rules.collect::<Option<Vec<_>>>()?.into_iter().unzip();
    let row = |row: &log::CategoryPrices| {
        row.prices.iter().copied().map(|price| (price != NOT_SOLD).then_some(price)).collect()
    };
    let mut terms = Terms::new(*step, *floor, rules).ok()?;
    terms.set_corrected(*corrected);
    let list = List {
        currency: currency.clone(),
        decimals: u8::try_from(*decimals).ok()?,
        taxes: Taxes {
            included: *tax_included,
            per: if *tax_per_ticket { TaxRoundingLevel::Ticket } else { TaxRoundingLevel::Rate },
            round: if *tax_rounds_down { TaxRounding::Down } else { TaxRounding::HalfUp },
        },
        types: types.iter().map(type_from_proto).collect::<Option<_>>()?,
        prices: prices.iter().map(row).collect(),
        fees: fees.iter().map(fee_from_proto).collect::<Option<_>>()?,
        limits,
        terms,
        presale_until_ms: *presale_until_ms,
    };
    Some(PriceList { list, source: source.clone() })
}

fn widen(numbers: &[u16]) -> Vec<u32> {
    numbers.iter().copied().map(u32::from).collect()
}

fn narrow(numbers: &[u32]) -> Option<Vec<u16>> {
    numbers.iter().map(|number| u16::try_from(*number).ok()).collect()
}

fn buyers_to_proto(buyers: &Audience) -> Option<log::Buyers> {
    let Audience { channels, members, codes, uses_per_code } = buyers;
    (*buyers != Audience::default()).then(|| log::Buyers {
        channels: widen(channels),
        uses_per_code: *uses_per_code,
        members: members.clone(),
        codes: codes.clone(),
    })
}

fn buyers_from_proto(buyers: Option<&log::Buyers>) -> Option<Audience> {
    let Some(buyers) = buyers else {
        return Some(Audience::default());
    };
    let log::Buyers { channels, members, codes, uses_per_code } = buyers;
    Some(Audience {
        channels: narrow(channels)?,
        uses_per_code: *uses_per_code,
        members: members.clone(),
        codes: codes.clone(),
    })
}

fn type_to_proto(kind: &TicketType) -> log::TicketType {
    let TicketType { id, names, tax_ppm, most, from_ms, until_ms, audience: buyers, pay_up_to } = kind;
    let name = |(language, name): &(String, String)| log::LocalName { language: language.clone(), name: name.clone() };
    log::TicketType {
        id: id.clone(),
        names: names.iter().map(name).collect(),
        tax: *tax_ppm,
        most: u32::from(*most),
        from_ms: *from_ms,
        until_ms: *until_ms,
        buyers: buyers_to_proto(buyers),
        pay_up_to: *pay_up_to,
    }
}

fn type_from_proto(stored: &log::TicketType) -> Option<TicketType> {
    let log::TicketType { id, names, tax, most, from_ms, until_ms, buyers, pay_up_to } = stored;
    let name = |name: &log::LocalName| (name.language.clone(), name.name.clone());
    Some(TicketType {
        id: id.clone(),
        names: names.iter().map(name).collect(),
        tax_ppm: *tax,
        most: u16::try_from(*most).ok()?,
        from_ms: *from_ms,
        until_ms: *until_ms,
        audience: buyers_from_proto(buyers.as_ref())?,
        pay_up_to: *pay_up_to,
    })
}

fn fee_to_proto(fee: &Fee) -> log::Fee {
    let Fee { ref name, amount, per, tax_ppm, ref channels, share_ppm, ref types, on_free_tickets, by_post } = *fee;
    log::Fee {
        name: name.clone(),
        amount,
        share: share_ppm,
        types: widen(types),
        on_free_tickets,
        by_post,
        per_order: per == FeePer::Order,
        tax: tax_ppm,
        channels: widen(channels),
    }
}

fn fee_from_proto(stored: &log::Fee) -> Option<Fee> {
    let log::Fee { name, amount, per_order, tax, channels, share, types, on_free_tickets, by_post } = stored;
    Some(Fee {
        name: name.clone(),
        amount: *amount,
        share_ppm: *share,
        types: narrow(types)?,
        on_free_tickets: *on_free_tickets,
        by_post: *by_post,
        per: if *per_order { FeePer::Order } else { FeePer::Ticket },
        tax_ppm: *tax,
        channels: narrow(channels)?,
    })
}

fn rule_to_proto(rule: &Rule, limits: &Limits) -> log::PriceRule {
    let Rule {
        ref kind,
        ref types,
        ref sections,
        misses_slot,
        ref add_on_slots,
        from_ms,
        until_ms,
        min_count,
        min_total,
        best_of,
        gives_rest,
        tickets_per_use,
    } = *rule;
    let Limits { ref id, ref audience, budget, uses, uses_per_buyer, reopens } = *limits;
    let kind = match kind {
        Kind::Percent { off_ppm } => RuleKind::Percent(*off_ppm),
        Kind::Amount { off } => RuleKind::Amount(*off),
        Kind::Cheapest { group, take, off_ppm } => {
            RuleKind::Cheapest(log::CheapestRule { group: u32::from(*group), take: u32::from(*take), off: *off_ppm })
        }
        Kind::First { until_sold, price } => RuleKind::First(log::FirstRule { until_sold: *until_sold, price: *price }),
        Kind::Bundle { of: items, price } => RuleKind::Bundle(log::BundleRule {
            types: items.iter().map(|(kind, _)| u32::from(*kind)).collect(),
            counts: items.iter().map(|(_, count)| u32::from(*count)).collect(),
            price: *price,
        }),
        Kind::Set { price } => RuleKind::Set(*price),
    };
    log::PriceRule {
        id: id.clone(),
        buyers: buyers_to_proto(audience),
        budget,
        uses,
        stays_used: !reopens,
        types: widen(types),
        sections: widen(sections),
        add_on_slots: add_on_slots
            .as_ref()
            .map(|add_ons| log::AddOnSlots { untimed: widen(&add_ons.untimed), slots: widen(&add_ons.slots) }),
        misses_slot,
        uses_per_buyer,
        from_ms,
        until_ms,
        min_count: u32::from(min_count),
        min_total,
        best_of: best_of.map(u32::from),
        gives_rest,
        tickets_per_use: tickets_per_use.map(u32::from),
        kind: Some(kind),
    }
}

fn rule_from_proto(stored: &log::PriceRule) -> Option<(Rule, Limits)> {
    let log::PriceRule {
        ref id,
        ref buyers,
        budget,
        uses,
        stays_used,
        ref types,
        ref sections,
        misses_slot,
        ref add_on_slots,
        uses_per_buyer,
        from_ms,
        until_ms,
        min_count,
        min_total,
        best_of,
        gives_rest,
        tickets_per_use,
        ref kind,
    } = *stored;
    let kind = match kind.as_ref()? {
        RuleKind::Percent(off_ppm) => Kind::Percent { off_ppm: *off_ppm },
        RuleKind::Amount(off) => Kind::Amount { off: *off },
        RuleKind::Cheapest(log::CheapestRule { group, take, off }) => {
            Kind::Cheapest { group: u16::try_from(*group).ok()?, take: u16::try_from(*take).ok()?, off_ppm: *off }
        }
        RuleKind::First(log::FirstRule { until_sold, price }) => Kind::First { until_sold: *until_sold, price: *price },
        RuleKind::Bundle(log::BundleRule { types, counts, price }) => {
            let (types, counts) = (narrow(types)?, narrow(counts)?);
            if types.len() != counts.len() {
                return None;
            }
            let items = types.into_iter().zip(counts).collect();
            Kind::Bundle { of: items, price: *price }
        }
        RuleKind::Set(price) => Kind::Set { price: *price },
    };
    let rule = Rule {
        kind,
        types: narrow(types)?,
        sections: narrow(sections)?,
        add_on_slots: match add_on_slots {
            Some(log::AddOnSlots { untimed, slots }) => {
                Some(AddOnSlots { untimed: narrow(untimed)?, slots: narrow(slots)? })
            }
            None => None,
        },
        misses_slot,
        from_ms,
        until_ms,
        min_count: u16::try_from(min_count).ok()?,
        min_total,
        best_of: best_of.map(u8::try_from).transpose().ok()?,
        gives_rest,
        tickets_per_use: tickets_per_use.map(u16::try_from).transpose().ok()?,
    };
    let limits = Limits {
        id: id.clone(),
        audience: buyers_from_proto(buyers.as_ref())?,
        budget,
        uses,
        uses_per_buyer,
        reopens: !stays_used,
    };
    Some((rule, limits))
}

/// A marker that precedes a price's origin. It takes the place of the ticket count, which is never this high.
const ORIGIN_FOLLOWS: u16 = u16::MAX;

/// Appends the price of a hold or an order under its id.
pub(crate) fn put_price(id: u128, price: &Price, out: &mut Vec<u8>) {
    let Price { version, origin, at_ms, eligible_rules, tickets, discounts, tax, total, codes } = price;
    out.put_u128(id);
    out.put_u32_le(*version);
    for word in [*at_ms, *eligible_rules, *tax as u64, *total as u64] {
        out.put_u64_le(word);
    }
    if *origin > 0 {
        out.put_u16_le(ORIGIN_FOLLOWS);
        out.put_u32_le(*origin);
    }
    out.put_u16_le(tickets.len() as u16);
    for paid in tickets {
        out.put_u16_le(paid.packed_kind());
        out.put_i64_le(paid.price);
    }
    let flags = if codes.is_empty() { 0 } else { HAS_CODES };
    out.put_u32_le(discounts.len() as u32 | flags);
    if !codes.is_empty() {
        codes.put(out);
    }
    for AppliedDiscount { rule, ticket, amount } in discounts {
        out.push(*rule);
        out.put_u16_le(*ticket);
        out.put_i64_le(*amount);
    }
}

pub(crate) fn price(fields: &mut FieldReader<'_>) -> Option<(u128, Arc<Price>)> {
    let id = fields.id()?;
    let mut price = Price {
        version: fields.u32()?,
        at_ms: fields.u64()?,
        eligible_rules: fields.u64()?,
        tax: fields.u64()? as i64,
        total: fields.u64()? as i64,
        ..Price::default()
    };
    let mut tickets = fields.u16()?;
    if tickets == ORIGIN_FOLLOWS {
        price.origin = fields.u32().filter(|origin| *origin > 0)?;
        tickets = fields.u16()?;
    }
    for _ in 0..tickets {
        price.tickets.push(PricedTicket::unpack(fields.u16()?, fields.u64()? as i64));
    }
    let count = fields.u32()?;
    if count & HAS_CODES != 0 {
        price.codes = Stored::take(&mut fields.0)?;
    }
    for _ in 0..count & !HAS_CODES {
        price.discounts.push(AppliedDiscount {
            rule: fields.u8()?,
            ticket: fields.u16()?,
            amount: fields.u64()? as i64,
        });
    }
    Some((id, Arc::new(price)))
}
