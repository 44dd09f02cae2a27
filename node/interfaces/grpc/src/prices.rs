//! `PricesService`: what tickets cost and why; and prices of holds and orders in partners' words.

use domain::PriceList;
use domain::ids::{BuyerId, ChannelId, SaleId};
use domain::price::{FeePer, PurchaseOptions, Skip, Spot, Step, TICKETS_MAX};
use domain::rejection::Rejection;
use domain::sale::Enquiry;
use onsale_api::prices::{price_message, skip_reason};
use onsale_engine::input::{Violations, read_buyer, read_trip, read_types};
use onsale_engine::offer::Offer;
use onsale_engine::routing::peer::passed_on;
use proto::channel::v1::prices_service_client::PricesServiceClient;
use proto::channel::v1::prices_service_server::PricesService;
use proto::channel::v1::{
    CategoryPrices, Fee, GetPriceListRequest, GetPriceListResponse, QuoteTicketsRequest,
    QuoteTicketsResponse, SkippedRule, TicketType, TypePrice,
};
use tonic::{Request, Response, Status};

use crate::reads::{self, Consistency, Location};
use crate::{Entrance, Lane, status};

#[derive(Clone)]
pub struct Prices(pub(crate) Entrance);

#[tonic::async_trait]
impl PricesService for Prices {
    async fn get_price_list(
        &self,
        request: Request<GetPriceListRequest>,
    ) -> Result<Response<GetPriceListResponse>, Status> {
        let (reader, until) = reads::read(&self.0, Lane::Reporting, &request)?;
        let message = request.into_inner();
        let sale = SaleId(message.event_id);
        let replica = match reads::find(&self.0, reader, sale, Consistency::Any, until).await? {
            Location::Here(replica) => replica,
            Location::There(channel) => {
                let request = passed_on(message, reader, Some(until));
                let mut client = PricesServiceClient::new(channel);
                return reads::told_in_time(until, client.get_price_list(request)).await;
            }
        };
        let read = replica.read_now(move |sale, now_ms| {
            (sale.price_list(), Offer::of(sale, reader.channel, now_ms))
        });
        let (known, offer) = reads::in_time(until, read).await?;
        let (version, known) = known.ok_or_else(|| status::rejected(Rejection::NoPrices, 0))?;
        let mut list = list_message(version, &known, reader.channel);
        for (listed, offered) in list.categories.iter_mut().zip(offer.categories()) {
            for price in &mut listed.prices {
                let all_in = offered
                    .prices
                    .iter()
                    .find(|one| one.ticket_type == price.ticket_type);
                price.all_in = all_in.map(|one| one.total);
            }
        }
        Ok(Response::new(list))
    }

    async fn quote_tickets(
        &self,
        request: Request<QuoteTicketsRequest>,
    ) -> Result<Response<QuoteTicketsResponse>, Status> {
        let (reader, until) = reads::read(&self.0, Lane::Selling, &request)?;
        let message = request.into_inner();
        let Asked {
            spots,
            wishes,
            buyer,
        } = read_quote(&message).map_err(status::bad_request)?;
        let sale = SaleId(message.event_id);
        let replica = match reads::find(&self.0, reader, sale, Consistency::Any, until).await? {
            Location::Here(replica) => replica,
            Location::There(channel) => {
                let request = passed_on(message, reader, Some(until));
                let mut client = PricesServiceClient::new(channel);
                return reads::told_in_time(until, client.quote_tickets(request)).await;
            }
        };
        let channel = reader.channel;
        let quoted = replica.read_with_options(wishes, move |sale, now_ms, wishes| {
            let mut skipped = Vec::new();
            let tell = |step| {
                if let Step::Skipped { rule, why } = step {
                    skipped.push((rule, why));
                }
            };
            let enquiry = Enquiry {
                now_ms,
                partner: reader.partner,
                channel,
                buyer,
                wishes: &wishes,
                spots: &spots,
            };
            let quoted = sale.quote(&enquiry, tell);
            quoted.map(|priced| (priced, skipped))
        });
        let quoted = reads::in_time(until, quoted).await?;
        let (priced, mut skipped) = quoted.map_err(|why| status::rejected(why, 0))?;
        let limits = &priced.by.list.limits;
        // The name of a rule must not reveal its promo code to a buyer who has not entered it.
        skipped.retain(|(rule, why)| {
            let rule = &limits[usize::from(*rule)];
            *why != Skip::NotOpen
                || rule
                    .who
                    .codes
                    .binary_search(&rule.id.to_uppercase())
                    .is_err()
        });
        let skipped = skipped.into_iter().map(|(rule, why)| SkippedRule {
            name: limits[usize::from(rule)].id.clone(),
            reason: skip_reason(why).into(),
        });
        Ok(Response::new(QuoteTicketsResponse {
            price: Some(price_message(&priced, channel)),
            skipped: skipped.collect(),
        }))
    }
}

/// What the price of tickets depends on.
struct Asked {
    /// One for each ticket.
    spots: Vec<Spot>,
    wishes: PurchaseOptions,
    buyer: BuyerId,
}

fn read_quote(message: &QuoteTicketsRequest) -> Result<Asked, Vec<tonic_types::FieldViolation>> {
    let mut check = Violations::default();
    let (mut spots, mut wishes) = (Vec::new(), PurchaseOptions::default());
    for (index, line) in message.lines.iter().take(TICKETS_MAX + 1).enumerate() {
        let field = format!("lines[{index}]");
        let Some(tickets) = &line.tickets else {
            check.add(&field, "must specify tickets");
            continue;
        };
        let category = u16::try_from(line.category).unwrap_or_else(|_| {
            check.add(&field, "there is no such category");
            0
        });
        let section = (line.section).map(|section| check.section(&field, section));
        let of_line = std::slice::from_ref(tickets);
        let named = wishes.tickets.len();
        read_types(of_line, &field, &mut wishes.tickets, &mut check);
        let count = wishes.tickets.get(named).map_or(0, |wish| wish.count);
        if spots.len() <= TICKETS_MAX {
            let spot = Spot { category, section };
            spots.extend(std::iter::repeat_n(spot, count.into()));
        }
    }
    if !(1..=TICKETS_MAX).contains(&spots.len()) {
        check.add("lines", format!("must contain 1 to {TICKETS_MAX} tickets"));
    }
    read_buyer(&message.codes, &message.member, &mut wishes, &mut check);
    wishes.trip = read_trip(message.trip.as_ref(), &mut check);
    let buyer = BuyerId(check.padded("buyer", &message.buyer));
    check.none(Asked {
        spots,
        wishes,
        buyer,
    })
}

fn list_message(version: u32, known: &PriceList, channel: ChannelId) -> GetPriceListResponse {
    let list = &known.list;
    let types = list.types.iter().map(|kind| TicketType {
        ticket_type: kind.id.clone(),
        names: kind.names.iter().cloned().collect(),
        most: kind.most.into(),
        from_ms: kind.from_ms,
        until_ms: kind.until_ms,
        restricted: kind.who != Default::default(),
    });
    let prices = list.prices.iter().map(|row| {
        let sold = list.types.iter().zip(row);
        let sold = sold.filter_map(|(kind, price)| {
            Some(TypePrice {
                ticket_type: kind.id.clone(),
                price: (*price)?,
                all_in: None,
            })
        });
        CategoryPrices {
            prices: sold.collect(),
        }
    });
    let fees = list.fees_in(channel).map(|fee| Fee {
        name: fee.name.clone(),
        amount: fee.amount,
        per_order: fee.per == FeePer::Order,
        share_ppm: fee.share_ppm,
        ticket_types: (fee.types.iter())
            .map(|kind| list.types[usize::from(*kind)].id.clone())
            .collect(),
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
