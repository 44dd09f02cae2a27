//! The price of a hold or an order as a partner's message.

use domain::ids::ChannelId;
use domain::price::FeePer;
use domain::sale::Priced;
use proto::channel::v1::{Price, PricePart, TicketPrice};

/// Tells the price of a hold or an order of this channel.
pub fn price_message(priced: &Priced, channel: ChannelId) -> Price {
    let Priced { price, by } = priced;
    let list = &by.list;
    let tickets = price.tickets.iter().zip(price.listed());
    let tickets = tickets.zip(price.off_by_ticket());
    let tickets = tickets.map(|((paid, listed), off)| TicketPrice {
        ticket_type: list.types[usize::from(paid.kind)].id.clone(),
        list: listed,
        price: paid.price,
        off: off
            .into_iter()
            .map(|off| PricePart {
                name: list.limits[usize::from(off.rule)].id.clone(),
                amount: off.amount,
            })
            .collect(),
    });
    let is_waived = list.waives_fees(price, channel);
    let fees = list
        .fees_in(channel)
        .filter(|_| !is_waived)
        .map(|fee| PricePart {
            name: fee.name.clone(),
            amount: match fee.per {
                FeePer::Order => fee.amount,
                FeePer::Ticket => fee.amount.saturating_mul(price.tickets.len() as i64),
            },
        });
    Price {
        currency: list.currency.clone(),
        decimals: list.decimals.into(),
        total: price.total,
        tax: price.tax,
        tickets: tickets.collect(),
        fees: fees.collect(),
        list_version: price.version,
    }
}
