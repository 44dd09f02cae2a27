//! What the shop's pages show and read of goods: the articles at the checkout, and the collection of an order.

use std::collections::BTreeMap;

use crate::offer::{self, Sale};
use crate::prelude::*;

/// How a variant is sold now.
struct Stock<'a> {
    ticket_type: &'a str,
    total: i64,
    is_available: bool,
}

/// Returns `None` for a section that has no price, or is closed.
fn stock(sale: &Sale, section: u32) -> Option<Stock<'_>> {
    if sale.offer.closed_sections.contains(&section) {
        return None;
    }
    (0..).zip(&sale.offer.categories).find_map(|(index, category)| {
        let part = category.sections.iter().find(|it| it.section == section)?;
        Some(Stock {
            ticket_type: &category.prices.first()?.ticket_type,
            total: sale.price(index, Some(section))?,
            is_available: part.tickets.min(category.tickets) > 0,
        })
    })
}

/// Renders each article that is in stock, with a button for each variant. A button's value is the `prefix` and the
/// variant's section. It is empty if nothing is in stock.
pub(crate) fn choices(cx: &Context, sale: &Sale, terms: &api::GoodsTerms, button: &str, prefix: &str) -> Markup {
    html! {
        @for article in &terms.articles {
            @let variants = Vec::from_iter(article.variants.iter().filter_map(|it| Some((it, stock(sale, it.section)?))));
            @if variants.iter().any(|(_, it)| it.is_available) {
                @let name = cx.name(&sale.event, &article.name);
                div.stack.tight role="group" aria-label=(name) {
                    b { (name) }
                    div.row {
                        @for (variant, sold) in &variants {
                            button.button name=(button) value={ (prefix) (variant.section) } formnovalidate disabled[!sold.is_available] {
                                @if sold.is_available { (ui::icon("plus")) }
                                @if !variant.name.is_empty() { (cx.name(&sale.event, &variant.name)) " · " }
                                @if sold.is_available { (sale.money(cx, sold.total)) } @else { (cx.t("kinds.sold_out")) }
                            }
                        }
                    }
                }
            }
        }
    }
}

/// Reads a button of `choices` as one item. The sale decides whether it is still in stock.
pub(crate) fn line(sale: &Sale, choice: &str) -> Option<api::HoldLine> {
    let section: u32 = choice.parse().ok()?;
    let ticket_type = stock(sale, section)?.ticket_type.to_owned();
    Some(api::HoldLine {
        line: Some(api::hold_line::Line::GeneralAdmission(api::GeneralAdmission { section, quantity: 1 })),
        tickets: vec![api::TicketCount { ticket_type, count: 1, amount: None }],
    })
}

/// Renders an order's collection code and items, unless all of them have been refunded.
pub(crate) async fn collection(cx: &Context, event: &api::Event, collection: Option<&api::Collection>) -> Markup {
    let Some(collection) = collection.filter(|it| !it.items.is_empty()) else {
        return html! {};
    };
    // The code must show even while the names cannot be read.
    let sale = offer::load(cx, event.event_id).await.ok();
    let mut counts = BTreeMap::<(u32, Option<u64>), u32>::new();
    for item in &collection.items {
        *counts.entry((item.section, item.collected_at_ms)).or_default() += 1;
    }
    let is_withdrawn = collection.withdrawn_at_ms.is_some();
    let is_waiting = !is_withdrawn && collection.items.iter().any(|it| it.collected_at_ms.is_none());
    html! {
        section.card id="collection" {
            h2 { (cx.title(event)) }
            @if let Some(at_ms) = collection.withdrawn_at_ms {
                p { (cx.tf_time("withdrawal.received", at_ms, &event.time_zone)) " " (cx.t("goods.bring_back")) }
            }
            @if is_waiting { p { (cx.t("goods.show_code")) " " b.code id="collection-code" { (collection.code) } } }
            @if is_waiting || is_withdrawn { p { (cx.name(event, &collection.instructions)) } }
            ul.list {
                @for ((section, collected_at_ms), count) in &counts {
                    li {
                        div.grow {
                            (count) " × "
                            @if let Some(name) = sale.as_ref().and_then(|it| it.section_name(*section)) { (cx.name(event, name)) }
                        }
                        @if let Some(at_ms) = collected_at_ms {
                            span.muted { (cx.tf_time("goods.collected", *at_ms, &event.time_zone)) }
                        } @else if is_waiting {
                            (ui::badge(Tone::Info, cx.t("goods.waiting")))
                        }
                    }
                }
            }
        }
    }
}
