//! The pages that a buyer uses after paying: the order list, an order, a ticket, and their personal data.

mod cards;
mod contact;
mod disown;
mod invoice;
mod list;
mod online;
mod order;
mod personal_data;
mod qr;
mod recent;
mod sign_in_pages;
mod ticket;
mod ticket_card;

pub(crate) use contact::{awaited_card, open_awaited};
pub(crate) use invoice::advance_card;
pub(crate) use qr::text_code;
pub use recent::all as recent_orders;

use crate::order_link::Order;
use crate::prelude::*;

pub fn routes(routes: &mut Routes) {
    routes.get("/sign-in", sign_in_pages::address_page);
    routes.post("/sign-in", sign_in_pages::send);
    routes.get_and_post("/sign-in/code/{token}", sign_in_pages::code_page);
    routes.get_and_post("/sign-in/link/{token}", sign_in_pages::link_page);
    routes.post("/sign-out", sign_in_pages::sign_out);
    routes.get("/orders", list::page);
    routes.get("/orders/export", personal_data::export);
    routes.get_and_post("/orders/erase", personal_data::erase);
    routes.get("/o/{token}", order::page);
    routes.get_and_post("/o/{token}/contact", contact::address_page);
    routes.get_and_post("/o/{token}/not-mine", disown::page);
    routes.get_and_post("/o/{token}/invoice", contact::billing_page);
    routes.get("/o/{token}/invoice/{number}", invoice::page);
    routes.get("/o/{token}/invoice/{number}/pdf", invoice::pdf);
    routes.get("/o/{token}/invoice/{number}/xml", invoice::xml);
    routes.public("/t/worker.js", TtlSecs(60), ticket::worker);
    routes.get("/t/{token}", ticket::page);
    routes.get_and_post("/t/{token}/gift", ticket::gift::page);
    routes.get("/t/{token}/apple", ticket::apple_pass);
    routes.get("/t/{token}/google", ticket::google_pass);
    routes.get("/j/{token}", online::join);
}

/// Returns an event, or a stand-in: tickets must open even while the catalogue is unavailable.
async fn event(cx: &Context, event_id: u64) -> Arc<api::Event> {
    cx.event(event_id).await.unwrap_or_else(|_| {
        let name = cx.tf("orders.unnamed_event", &[("number", &event_id)]);
        Arc::new(api::Event { event_id, name, ..Default::default() })
    })
}

fn back_to_order(cx: &Context, order: &Order) -> Markup {
    html! { p.order-back.no-print { a.button.quiet.small href=(cx.url(order.link.path(cx))) { (ui::icon("left")) (cx.t("orders.back")) } } }
}

/// Returns the label and the explanation for an order without tickets.
fn no_tickets_texts(cx: &Context, order: &api::GetOrderResponse) -> Option<[&'static str; 2]> {
    let ending = order.ending().as_str_name();
    let name = ending.trim_start_matches("ORDER_ENDING_").to_ascii_lowercase();
    let texts = ["label", "text"].map(|part| cx.text(&format!("orders.ending.{name}.{part}")).unwrap_or_default());
    (order.state() == api::OrderState::Cancelled).then_some(texts)
}

/// Returns the confirmation that the query parameter `done` names.
fn confirmation(cx: &Context) -> Markup {
    html! {
        @if let Some(text) = cx.text(&format!("orders.done.{}", cx.value("done"))) {
            div.no-print { (ui::notice(Tone::Success, text)) }
        }
    }
}
