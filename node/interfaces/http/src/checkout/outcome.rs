//! Shows a payment's outcome to a buyer without the shop's cookie. Payment apps return to the phone's default browser,
//! which may not be the one in which the purchase began.

use actix_web::HttpRequest;
use actix_web::http::StatusCode;
use onsale_money::payment_outcome::Outcome;
use onsale_payments::PaymentId;

use super::{REFRESH_S, html_response, pages_for};
use crate::call::Response;
use crate::state::AppState;

pub(crate) const RELOAD_QUERY: &str = "outcome";

pub async fn show(request: &HttpRequest, app: &AppState, payment: PaymentId, has_given_up: bool) -> Response {
    let mut found = app.run(|admin| async move { admin.money.payment_return(payment).await }).await?;
    if has_given_up && found.outcome == Outcome::Awaited {
        found.outcome = Outcome::Cancelled;
    }
    let pages = pages_for(request, app, "");
    let [heading, text] = ["title", "text"].map(|part| pages.text(&format!("{}.{part}", name(found.outcome))));
    let mut lines = vec![found.event.as_str(), found.organiser.as_str(), text];
    let mut links = Vec::new();
    if let Some(shop) = &found.shop_url {
        if !matches!(found.outcome, Outcome::Cancelled | Outcome::Unpaid | Outcome::Refunded | Outcome::InReview) {
            lines.push(pages.text("find_order"));
            links.push((pages.text("my_tickets"), format!("{shop}/orders")));
        }
        links.push((pages.text("back"), format!("{shop}/e/{}", payment.event)));
    }
    let mut response = html_response(StatusCode::OK);
    if matches!(found.outcome, Outcome::Awaited | Outcome::Unknown) {
        response.insert_header(("refresh", format!("{REFRESH_S}; url=?{RELOAD_QUERY}")));
    }
    Ok(response.body(pages.outcome(heading, &lines, &links)))
}

fn name(outcome: Outcome) -> &'static str {
    match outcome {
        Outcome::Paid => "paid",
        Outcome::Awaited => "awaited",
        Outcome::Cancelled => "cancelled",
        Outcome::Processing => "processing",
        Outcome::Unpaid => "unpaid",
        Outcome::Refunded => "refunded",
        Outcome::InReview => "in_review",
        Outcome::Unknown => "unknown",
    }
}
