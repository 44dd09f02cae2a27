//! Converts the price of a hold or an order to its message in the partner API.

use onsale_core::ids::ChannelId;
use onsale_core::price::Skip;
use onsale_core::promo_codes::{CodeState, EnteredCode};
use onsale_domain::event::PriceWithList;
use onsale_proto::channel::v1::{Price, PricePart, SkipReason, TicketPrice, UnusedCode};

/// Itemises a price. `channel` is the sales channel of the hold or order, which determines the fees.
pub fn price_message(priced: &PriceWithList, channel: ChannelId) -> Price {
    let (price, list) = (&priced.price, &priced.price_list.list);
    let tickets = price.tickets.iter().zip(price.list_prices());
    let tickets = tickets.zip(price.discounts_by_ticket());
    let tickets = tickets.map(|((paid, listed), discounts)| TicketPrice {
        ticket_type: list.types[usize::from(paid.kind)].id.clone(),
        list: listed,
        is_amount_chosen: list.types[usize::from(paid.kind)].pay_up_to.is_some(),
        price: paid.price,
        off: discounts
            .into_iter()
            .map(|discount| PricePart {
                name: list.limits[usize::from(discount.rule)].id.clone(),
                amount: discount.amount,
            })
            .collect(),
    });

    let is_waived = list.waives_fees(price, channel);
    let lines = list.fee_lines(&price.tickets, channel);
    let mut lines = lines.filter(|_| !is_waived).peekable();
    // A goodwill refund can exceed the ticket prices, and then reduces the fees too.
    let added_tax = if list.taxes.included { 0 } else { price.tax };
    let ticket_total: i64 = price.tickets.iter().map(|paid| paid.price).sum();
    let mut fees_left = (price.total - added_tax - ticket_total).max(0);
    // Consecutive lines of the same fee are merged into one item.
    let fees = std::iter::from_fn(|| {
        let first = lines.next()?;
        let mut amount = first.amount;
        while let Some(line) = lines.next_if(|line| std::ptr::eq(line.fee, first.fee)) {
            amount = amount.saturating_add(line.amount);
        }
        amount = amount.min(fees_left);
        fees_left -= amount;
        Some(PricePart { name: first.fee.name.clone(), amount })
    });
    Price {
        currency: list.currency.clone(),
        decimals: list.decimals.into(),
        total: price.total,
        tax: price.tax,
        tickets: tickets.collect(),
        fees: fees.collect(),
        list_version: price.version,
        unused_codes: price.codes.unused().filter_map(unused_code).collect(),
    }
}

/// Explains why a promo code that the buyer entered had no effect. Returns `None` if it was applied.
fn unused_code(entry: &EnteredCode) -> Option<UnusedCode> {
    let (reason, detail) = match entry.state {
        CodeState::Used | CodeState::Spent => return None,
        CodeState::UsedUp => (SkipReason::UsedUp, "it is used up, or is in use by another hold".into()),
        CodeState::Redundant => {
            (SkipReason::AnotherIsBetter, "another code in this order is for the same offer".into())
        }
        CodeState::Superseded => (
            SkipReason::AnotherIsBetter,
            "the exchange keeps the old tickets' discount, which is at least as large".into(),
        ),
        CodeState::TypeNotChosen => {
            (SkipReason::Incomplete, "it unlocks a ticket type that is not in this order".into())
        }
        CodeState::Skipped { why: Skip::NotOpen } => {
            (SkipReason::NotOpen, "it needs another channel or member class".into())
        }
        CodeState::Skipped { why } => (skip_reason(why), onsale_prices::skip_message(why)),
    };
    let code = crate::promo_codes::display(&entry.code);
    Some(UnusedCode {
        index: entry.at.into(),
        message: format!("the promo code {code} was not applied: {detail}"),
        code,
        name: entry.target.id.clone(),
        reason: reason.into(),
    })
}

pub fn skip_reason(skip: Skip) -> SkipReason {
    match skip {
        Skip::NotOpen => SkipReason::NotOpen,
        Skip::Time => SkipReason::Time,
        Skip::Slot => SkipReason::Slot,
        Skip::Section => SkipReason::Section,
        Skip::UsesPerBuyer => SkipReason::UsedUpByBuyer,
        Skip::MinCount => SkipReason::TooFewTickets,
        Skip::MinTotal => SkipReason::TotalTooSmall,
        Skip::Budget => SkipReason::UsedUp,
        Skip::Incomplete => SkipReason::Incomplete,
        Skip::BestOf => SkipReason::AnotherIsBetter,
        Skip::Floor => SkipReason::NothingLeft,
    }
}
