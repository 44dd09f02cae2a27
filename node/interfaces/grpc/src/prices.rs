//! `PricesService`: price lists, and quotes that also explain which pricing rules were skipped.

use onsale_api::prices::{price_message, skip_reason};
use onsale_core::ids::{BuyerId, ChannelId, SaleId};
use onsale_core::orders::PriceList;
use onsale_core::price::{FeePer, PriceLocation, PurchaseOptions, Skip, Step, TICKETS_MAX};
use onsale_core::promo_codes::shared::Allowance;
use onsale_core::rejection::Rejection;
use onsale_domain::event::QuoteQuery;
use onsale_engine::input::{Violations, read_buyer, read_trip, read_types};
use onsale_engine::offer::Offer;
use onsale_engine::shared_codes;
use onsale_proto::channel::v1::{
    CategoryPrices, Fee, GetPriceListRequest, GetPriceListResponse, QuoteTicketsRequest, QuoteTicketsResponse,
    SkippedRule, TicketType, TypePrice,
};
use tonic::{Request, Status};

use crate::reads::{self, Consistency, Location};
use crate::{CallCategory, Port, peer, status};

#[derive(Clone)]
pub struct Prices {
    pub(crate) port: Port,
}

impl Prices {
    pub async fn get_price_list(&self, request: Request<GetPriceListRequest>) -> Result<GetPriceListResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Reporting, &request)?;
        let message = request.into_inner();
        let sale = SaleId(message.event_id);
        let replica = match reads::find_offer(&self.port, reader, sale, Consistency::Any, deadline).await? {
            Location::Local(replica) => replica,
            Location::Remote(channel) => return peer::forward(channel, message, reader, deadline).await,
        };
        let read =
            replica.read_now(move |sale, now_ms| (sale.price_list(), Offer::of(sale, None, reader.channel, now_ms)));
        let (price_list, offer) = reads::await_local(deadline, read).await?;
        let (version, price_list) = price_list.ok_or_else(|| status::refused(Rejection::NoPrices))?;
        let mut list = list_message(version, &price_list, reader.channel);
        // Add the all-in price, which includes fees, to each base price that is on offer.
        for (listed, offered) in list.categories.iter_mut().zip(offer.categories()) {
            for price in &mut listed.prices {
                let mut on_offer = offered.prices.iter();
                let all_in = on_offer.find(|it| it.ticket_type == price.ticket_type);
                price.all_in = all_in.map(|it| it.total);
            }
        }
        Ok(list)
    }

    pub async fn quote_tickets(&self, request: Request<QuoteTicketsRequest>) -> Result<QuoteTicketsResponse, Status> {
        let (reader, deadline) = reads::admit(&self.port, CallCategory::Selling, &request)?;
        let message = request.into_inner();
        let QuoteInput { locations, options, buyer } = parse_quote(&message).map_err(status::bad_request)?;
        let sale = SaleId(message.event_id);
        let replica = match reads::find_offer(&self.port, reader, sale, Consistency::Any, deadline).await? {
            Location::Local(replica) => replica,
            Location::Remote(channel) => return peer::forward(channel, message, reader, deadline).await,
        };
        let channel = reader.channel;
        // An allowance says how much is left of a promo code that events share.
        let quote_with = |allowances: Vec<Allowance>| {
            let locations = locations.clone();
            replica.read_with_options(options.clone(), move |sale, now_ms, options| {
                let mut skipped = Vec::new();
                let on_step = |step| {
                    if let Step::Skipped { rule, why: reason } = step {
                        skipped.push((rule, reason));
                    }
                };
                let query = QuoteQuery {
                    now_ms,
                    partner: reader.partner,
                    channel,
                    buyer,
                    options: &options,
                    spots: &locations,
                };
                let quote = sale.quote(&query, &allowances, on_step);
                quote.map(|priced| (sale.allowance_queries(&priced.price), priced, skipped))
            })
        };
        let mut quote = reads::await_local(deadline, quote_with(Vec::new())).await?;
        // If the price uses such a code, fetch its allowance and quote again.
        if let Ok((queries, ..)) = &mut quote
            && !queries.is_empty()
        {
            let left = shared_codes::allowances(self.port.router().as_ref(), std::mem::take(queries)).await;
            quote = reads::await_local(deadline, quote_with(left)).await?;
        }
        let (_, priced, skipped) = quote.map_err(status::refused)?;
        // `limits` are the price list's rules.
        let rules = &priced.price_list.list.limits;
        let skipped = skipped.into_iter().map(|(rule, reason)| {
            let rule = &rules[usize::from(rule)];
            // A code often resembles the ID of its rule, so a buyer who lacks the code must not see that.
            let is_secret = reason == Skip::NotOpen && rule.audience.needs_code();
            SkippedRule {
                name: if is_secret { String::new() } else { rule.id.clone() },
                reason: skip_reason(reason).into(),
            }
        });
        Ok(QuoteTicketsResponse { price: Some(price_message(&priced, channel)), skipped: skipped.collect() })
    }
}

struct QuoteInput {
    /// The category and section of each ticket.
    locations: Vec<PriceLocation>,
    options: PurchaseOptions,
    buyer: BuyerId,
}

fn parse_quote(message: &QuoteTicketsRequest) -> Result<QuoteInput, Vec<tonic_types::FieldViolation>> {
    let mut violations = Violations::default();
    let (mut locations, mut options) = (Vec::new(), PurchaseOptions::default());
    for (index, line) in message.lines.iter().take(TICKETS_MAX + 1).enumerate() {
        let field = format!("lines[{index}]");
        let Some(tickets) = &line.tickets else {
            violations.add(&field, "must specify tickets");
            continue;
        };
        let category = u16::try_from(line.category).unwrap_or_else(|_| {
            violations.add(&field, "there is no such category");
            0
        });
        let section = (line.section).map(|section| violations.section(&field, section));
        let line_types = std::slice::from_ref(tickets);
        let next = options.tickets.len();
        read_types(line_types, &field, &mut options, &mut violations);
        let count = options.tickets.get(next).map_or(0, |it| it.count);
        if locations.len() <= TICKETS_MAX {
            let location = PriceLocation { category, section };
            locations.extend(std::iter::repeat_n(location, count.into()));
        }
    }
    if !(1..=TICKETS_MAX).contains(&locations.len()) {
        violations.add("lines", format!("must contain 1 to {TICKETS_MAX} tickets"));
    }
    read_buyer(&message.codes, &message.member, &mut options, &mut violations);
    options.trip = read_trip(message.trip.as_ref(), &mut violations);
    let buyer = BuyerId(violations.buyer("buyer", &message.buyer));
    violations.finish(QuoteInput { locations, options, buyer })
}

fn list_message(version: u32, price_list: &PriceList, channel: ChannelId) -> GetPriceListResponse {
    let list = &price_list.list;
    let types = list.types.iter().map(|kind| TicketType {
        ticket_type: kind.id.clone(),
        names: kind.names.iter().cloned().collect(),
        most: kind.most.into(),
        from_ms: list.sale_starts_ms(kind, &PurchaseOptions::default()),
        until_ms: kind.until_ms,
        restricted: kind.audience != Default::default(),
        pay_up_to: kind.pay_up_to,
    });
    let prices = list.prices.iter().map(|row| {
        let prices = list.types.iter().zip(row);
        let prices = prices.filter_map(|(kind, price)| {
            Some(TypePrice { ticket_type: kind.id.clone(), price: (*price)?, all_in: None })
        });
        CategoryPrices { prices: prices.collect() }
    });
    let fees = list.fees_in(channel).map(|fee| Fee {
        name: fee.name.clone(),
        amount: fee.amount,
        per_order: fee.per == FeePer::Order,
        share_ppm: fee.share_ppm,
        ticket_types: (fee.types.iter()).map(|kind| list.types[usize::from(*kind)].id.clone()).collect(),
        on_free_tickets: list.charges_free_tickets(fee),
    });
    GetPriceListResponse {
        list_version: version,
        currency: list.currency.clone(),
        decimals: list.decimals.into(),
        without_tax: !list.taxes.included,
        ticket_types: types.collect(),
        categories: prices.collect(),
        fees: fees.collect(),
    }
}
