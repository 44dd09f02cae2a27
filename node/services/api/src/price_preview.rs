//! Previews a price list without activating it: summarises its contents, and prices a sample order.
//!
//! `onsale ctl prices` and the HTTP API share this code, so it reads neither files nor the clock.

use anyhow::{Context as _, bail};
use onsale_core::price::TICKETS_MAX;
use onsale_prices::{Event, Preview, PriceList, Quote, QuoteRequest, TicketRequest, Unmatched};
use onsale_proto::channel::v1::SeatMap;
use onsale_units::Message;
use schemars::JsonSchema;
use serde::Serialize;

use crate::timestamp;

/// The contents of a price list.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "PriceListReport")]
pub struct Report {
    pub currency: String,
    pub types: Vec<String>,
    /// The tax rate of each ticket type, in percent.
    pub taxes: Vec<String>,
    /// Each category with its prices by ticket type, as text. Null means that the type is not sold there.
    pub categories: Vec<(String, Vec<Option<String>>)>,
    pub fees: Vec<String>,
    pub rules: Vec<String>,
    /// What each fee charges, in English, in the order of `fees`.
    pub fee_descriptions: Vec<String>,
    /// What each rule does, in English, in the order of `rules`.
    pub rule_descriptions: Vec<String>,
    /// Categories of the seating plan that have no prices.
    pub without_price: Vec<String>,
    pub not_in_plan: Vec<String>,
    /// Sections that rules refer to but that are not in the seating plan.
    pub unknown_sections: Vec<String>,
    /// Likely mistakes, such as rules that give no discount.
    pub warnings: Vec<Message>,
}

/// Summarises a price list, and compares it with the seating plan if there is one.
pub fn report(list: PriceList, map: Option<&SeatMap>) -> Report {
    let (unmatched, unknown_sections) = map.map(|map| compare(&list, map)).unwrap_or_default();
    let (fee_descriptions, rule_descriptions) = (list.describe_fees(), list.describe_rules());
    let warnings = match map {
        Some(map) => with_event(map, 0, |event| list.rule_warnings(Some(event), &onsale_plan::slots::starts(map))),
        None => list.rule_warnings(None, &[]),
    };
    let currency = list.currency();
    let show = |price: &Option<i64>| price.map(|price| currency.format_amount(price));
    let PriceList { list, categories, .. } = list;
    let rows = categories.into_iter().zip(&list.prices);
    Report {
        currency: list.currency.clone(),
        types: list.types.iter().map(|kind| kind.id.clone()).collect(),
        taxes: (list.types.iter()).map(|kind| onsale_prices::show_percent(kind.tax_ppm)).collect(),
        categories: rows.map(|(name, prices)| (name, prices.iter().map(show).collect())).collect(),
        fees: list.fees.iter().map(|fee| fee.name.clone()).collect(),
        rules: list.limits.iter().map(|rule| rule.id.clone()).collect(),
        fee_descriptions,
        rule_descriptions,
        without_price: unmatched.without_price,
        not_in_plan: unmatched.not_in_plan,
        unknown_sections,
        warnings,
    }
}

/// Compares a price list with a seating plan. Also returns the messages about unknown sections.
fn compare(list: &PriceList, map: &SeatMap) -> (Unmatched, Vec<String>) {
    with_event(map, 0, |event| {
        let (_, unmatched) = list.for_event(event, &onsale_plan::slots::starts(map));
        let unknown = unmatched.section_errors(event);
        (unmatched, unknown)
    })
}

/// Calls `read` with the event data that a price list depends on. `starts_at_ms` is 0 if the event has no date.
pub fn with_event<T>(map: &SeatMap, starts_at_ms: i64, read: impl FnOnce(&Event<'_>) -> T) -> T {
    let categories = map.categories.iter().map(|it| it.name.as_str());
    let sections = map.sections.iter().map(|it| it.name.as_str());
    read(&Event {
        categories: &categories.collect::<Vec<_>>(),
        sections: &sections.collect::<Vec<_>>(),
        starts_at_ms: (starts_at_ms != 0).then_some(starts_at_ms),
    })
}

/// An order to be priced, in the words of `onsale ctl prices explain`.
#[derive(Debug, Default, JsonSchema)]
pub struct Question {
    /// The tickets, each as `CATEGORY[:TYPE[:COUNT[:SECTION]]]`.
    #[schemars(rename = "ticket")]
    pub tickets: Vec<String>,
    pub at: Option<String>,
    pub starts_at: Option<String>,
    pub channel: Option<u16>,
    pub member: Option<String>,
    #[schemars(rename = "code", default)]
    pub codes: Vec<String>,
    #[schemars(default)]
    pub sold: u32,
    #[schemars(default)]
    pub used: u32,
}

/// Prices a sample order. Uses `now_ms` unless the question has a time.
pub fn explain(list: &PriceList, question: Question, now_ms: i64) -> anyhow::Result<Quote> {
    Ok(preview(list, None, question, now_ms)?.quote(None)?)
}

/// Parses a sample order and prepares its preview, for an event or for the price list alone.
pub fn preview(
    list: &PriceList,
    event: Option<&Event<'_>>,
    question: Question,
    now_ms: i64,
) -> anyhow::Result<Preview> {
    let parse = |text: String| {
        timestamp::parse(&text)
            .with_context(|| format!("{text:?} is not a valid timestamp, such as 2026-09-01T19:30:00Z"))
    };
    let starts_at_ms = question.starts_at.map(parse).transpose()?;
    let now_ms = question.at.map(parse).transpose()?.unwrap_or(now_ms);
    let mut tickets = Vec::new();
    for text in &question.tickets {
        let mut parts = text.splitn(4, ':');
        let (category, kind, count) = (parts.next().unwrap_or(text), parts.next(), parts.next());
        let count = count.unwrap_or("1");
        let count: usize = count.parse().with_context(|| format!("{text:?}: {count:?} is not a valid number"))?;
        if count > TICKETS_MAX - tickets.len() {
            bail!("{text:?}: an order has at most {TICKETS_MAX} tickets");
        }
        let ticket = TicketRequest { category, kind: kind.filter(|kind| !kind.is_empty()), section: parts.next() };
        tickets.extend(std::iter::repeat_n(ticket, count));
    }
    let request = QuoteRequest {
        tickets,
        now_ms: u64::try_from(now_ms).unwrap_or(0),
        starts_at_ms,
        channel: question.channel,
        member: question.member.as_deref(),
        codes: question.codes,
        sold: question.sold,
        used: question.used,
    };
    Ok(list.preview(&request, event)?)
}
