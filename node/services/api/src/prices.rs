//! The price of a hold or an order as a partner's message.

use domain::ids::ChannelId;
use domain::price::Skip;
use domain::promo_codes::{CodeState, EnteredCode};
use domain::sale::Priced;
use proto::channel::v1::{Price, PricePart, SkipReason, TicketPrice, UnusedCode};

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
    let lines = list.fee_lines(&price.tickets, channel);
    let mut lines = lines.filter(|_| !is_waived).peekable();
    // A goodwill refund can exceed the ticket prices, and then reduces the fees too.
    let added_tax = if list.taxes.included { 0 } else { price.tax };
    let for_tickets: i64 = price.tickets.iter().map(|paid| paid.price).sum();
    let mut for_fees = (price.total - added_tax - for_tickets).max(0);
    let fees = std::iter::from_fn(|| {
        let first = lines.next()?;
        let mut amount = first.amount;
        while let Some(line) = lines.next_if(|line| std::ptr::eq(line.fee, first.fee)) {
            amount = amount.saturating_add(line.amount);
        }
        amount = amount.min(for_fees);
        for_fees -= amount;
        let name = first.fee.name.clone();
        Some(PricePart { name, amount })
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

fn unused_code(entry: &EnteredCode) -> Option<UnusedCode> {
    let (reason, why) = match entry.state {
        CodeState::Used | CodeState::Spent => return None,
        CodeState::UsedUp => (
            SkipReason::UsedUp,
            "it is used up, or is in use by another hold",
        ),
        CodeState::Redundant => (
            SkipReason::AnotherIsBetter,
            "another code in this order is for the same offer",
        ),
        CodeState::Superseded => (
            SkipReason::AnotherIsBetter,
            "the exchange keeps the old tickets' discount, which is at least as large",
        ),
        CodeState::TypeNotChosen => (
            SkipReason::Incomplete,
            "it unlocks a ticket type that is not in this order",
        ),
        CodeState::Skipped { why: Skip::NotOpen } => (
            SkipReason::NotOpen,
            "it needs another channel or member class",
        ),
        CodeState::Skipped { why } => (skip_reason(why), prices::said(why)),
    };
    let code = crate::promo_codes::display(&entry.code);
    Some(UnusedCode {
        index: entry.at.into(),
        message: format!("the promo code {code} was not applied: {why}"),
        code,
        name: entry.target.id.clone(),
        reason: reason.into(),
    })
}

pub fn skip_reason(why: Skip) -> SkipReason {
    match why {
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
