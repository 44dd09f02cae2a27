//! Says what an invoice's ticket lines sell: the kind of product, its days and its discount.

use std::collections::BTreeMap;

use onsale_api::time_zone::Zone;
use onsale_core::ids::OrderId;
use onsale_core::product::{Product, ProductKind, SaleKind};
use onsale_core::ticket::Ticket;
use onsale_domain::Sale;
use onsale_domain::event::PriceWithList;
use onsale_domain::money::invoicing::{Days, Draft, InvoiceItem, Sold, SoldKind, Source};
use onsale_domain::promotions::memberships::{Period, Term};
use onsale_domain::sale::after_sale::ReversalReason;

const DAY_MS: i64 = 86_400_000;

/// Describes the lines of a draft. `price` is that of the order, or of its hold before payment.
pub(super) fn describe(
    sale: &Sale,
    order: OrderId,
    draft: &Draft,
    price: Option<&PriceWithList>,
    zone: &Zone,
) -> BTreeMap<InvoiceItem, Sold> {
    let tickets = sale.tickets(order).unwrap_or_default();
    let listed = price.map(|it| it.price.list_prices()).unwrap_or_default();
    let is_withdrawn = sale.reversals(order).iter().any(|it| it.reason == ReversalReason::Withdrawn);
    let lines = draft.amounts.lines.iter().filter_map(|line| {
        // A withdrawal is free of charge. What stays with the order pays for what its cards have bought.
        if line.item == InvoiceItem::Retained && is_withdrawn && sale.kind() == SaleKind::GiftCards {
            return Some((line.item, Sold { kind: SoldKind::GiftCard, days: None, discount: 0 }));
        }
        let InvoiceItem::Ticket { place, kind: type_index, section, .. } = line.item else {
            return None;
        };
        // A price lists only the tickets that the order still has.
        let index = match draft.source {
            Source::Advance { .. } => Some(usize::from(place)),
            Source::Issued { .. } | Source::Void => tickets.iter().position(|it| it.number.place == place),
        };
        let ticket = index.and_then(|it| tickets.get(it));
        let (kind, days) = match sale.kind() {
            // A donation sells nothing, so it is never invoiced.
            SaleKind::Donations => return None,
            SaleKind::GiftCards => (SoldKind::GiftCard, None),
            SaleKind::Goods => (SoldKind::Goods, None),
            SaleKind::Membership => (SoldKind::Membership, card_days(sale, ticket)),
            SaleKind::Event => {
                let ticket_type = price.and_then(|it| it.price_list.list.types.get(usize::from(type_index?)));
                // The line names the section that was bought, so it serves only while there is no ticket.
                let product = match ticket {
                    Some(ticket) => sale.product_of_ticket(ticket),
                    None => sale.product_of_type(section, ticket_type.map_or("", |it| it.id.as_str())),
                };
                (SoldKind::Ticket, entry_days(&product, zone))
            }
        };
        // After a refund of a part, the difference from the list price is no longer the discount.
        let discount = index.zip(price).and_then(|(index, priced)| {
            let paid = priced.price.tickets.get(index)?.price;
            (!draft.is_credit_note && paid == line.amount).then_some(listed.get(index)? - paid)
        });
        Some((line.item, Sold { kind, days, discount: discount.unwrap_or(0).max(0) }))
    });
    lines.collect()
}

/// Returns a member's period. Before payment, only a plan with fixed dates has one.
fn card_days(sale: &Sale, ticket: Option<&Ticket>) -> Option<Days> {
    let fixed = match sale.membership_plan()?.term {
        Term::Fixed { period } => Some(period),
        Term::FromPurchase { .. } => None,
    };
    let Period { first, last } = ticket.and_then(|it| sale.card_period(it)).or(fixed)?;
    Some(Days { first: first.into(), last: last.into() })
}

/// Returns the days of a pass, or the day of a product that has its own start.
fn entry_days(product: &Product<'_>, zone: &Zone) -> Option<Days> {
    let day = |at_ms: u64| zone.local(at_ms as i64).clock_ms().div_euclid(DAY_MS).max(0) as u32;
    let (from_ms, until_ms) = product.validity();
    if product.kind == ProductKind::Pass && from_ms != 0 && from_ms < until_ms {
        Some(Days { first: day(from_ms), last: day(until_ms - 1) })
    } else {
        product.starts_ms.map(day).map(|first| Days { first, last: first })
    }
}
