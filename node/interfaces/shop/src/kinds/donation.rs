//! The page on which a donor chooses an amount.

use crate::browse::Status;
use crate::checkout::{self, Selection};
use crate::donations;
use crate::offer::Sale;
use crate::prelude::*;

/// Shows the amounts. When its form is posted, holds the donation and redirects to the checkout.
pub(super) async fn page(cx: &Context, sale: &Sale, terms: &api::DonationTerms) -> Reply {
    let (event, mut error) = (&sale.event, None);
    if cx.is_post() {
        let placed = match donations::line(cx, sale, terms, cx.value("give"), "amount") {
            Ok(line) => {
                checkout::place(cx, Selection { event_id: event.event_id, lines: vec![line], ..Selection::default() })
                    .await
            }
            Err(invalid) => Err(invalid),
        };
        match placed {
            Ok(checkout) => return Ok(Response::redirect(&checkout)),
            Err(failure) => error = Some(cx.form_error_message(failure)?),
        }
    }
    let form = html! {
        // Enter in the field presses the first button.
        button hidden name="give" value="" {}
        (donations::choices(cx, sale, terms, "give", "", "amount"))
    };
    let body = html! {
        h1 { (cx.title(event)) }
        (ui::paragraphs(cx.description(event)))
        (ui::error_notice(error.as_deref()))
        @if Status::from_event(event) == Status::OnSale {
            section.card { (cx.form(cx.url(format!("/e/{}/tickets", event.event_id)), form)) }
        } @else {
            (ui::notice(Tone::Info, cx.t("donation.closed")))
        }
    };
    let page = Page::new(cx, cx.title(event)).event(event.event_id).narrow().show(body).await?;
    Ok(if error.is_some() { page.status(422) } else { page })
}
