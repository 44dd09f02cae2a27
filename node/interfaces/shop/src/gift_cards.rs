//! `/e/{event}/gift-card`: shows the balance of a gift card of the event's organiser. The code is posted, so that it
//! stays out of URLs and logs.

use crate::checkout::limit_code_attempts;
use crate::prelude::*;
use crate::voucher;

pub fn routes(routes: &mut Routes) {
    routes.get_and_post("/e/{event}/gift-card", page);
}

async fn page(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    crate::offer::from_path(&cx).await?;
    let (mut card, mut error) = (None, None);
    if cx.is_post() {
        match limit_code_attempts(&cx, 1, find(&cx, event_id)).await {
            Ok(found) => card = Some(found),
            Err(Error::Refused(refusal)) if refusal.is("UNKNOWN_CODE") => {
                error = Some(cx.t("gift_card.unknown").to_owned())
            }
            Err(other) => error = Some(cx.form_error_message(other)?),
        }
    }
    let body = html! {
        h1 { (cx.t("gift_card.title")) }
        @if let Some(card) = &card {
            @let money = |amount| cx.money(amount, &card.currency, card.decimals);
            section.card id="balance" role="status" {
                h2 { (cx.tf("gift_card.balance", &[("amount", &money(card.balance))])) }
                @if card.is_blocked { (ui::notice(Tone::Warning, cx.t("gift_card.blocked"))) }
                @if card.reserved > 0 { p { (cx.tf("gift_card.reserved", &[("amount", &money(card.reserved))])) } }
                p.muted { (cx.t("gift_card.use")) }
            }
        }
        section.card {
            (cx.form(cx.path(), html! {
                (Field::new(&cx, "code", cx.t("gift_card.code")).autocomplete("off").max(64).required().error(error.as_deref()))
                button.button.primary { (cx.t("gift_card.check")) }
            }))
        }
    };
    Page::new(&cx, cx.t("gift_card.title")).event(event_id).narrow().show(body).await
}

async fn find(cx: &Context, event_id: u64) -> Result<api::GiftCard, Error> {
    let card = match voucher::quote(cx, event_id, &[], cx.value("code")).await {
        Err(Error::Refused(refusal)) if !refusal.is_unavailable() => None,
        quote => quote?.gift_card,
    };
    card.ok_or_else(|| Refusal::new("UNKNOWN_CODE").into())
}
