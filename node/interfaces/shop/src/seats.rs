//! The page on which a buyer chooses tickets, and the two files that its map loads.

mod selection;

use crate::offer::{self, Sale};
use crate::picker::{Area, Choice, Picker, picker, standing_areas};
use crate::plan::availability::Availability;
use crate::plan::{compact, outline, plan};
use crate::prelude::*;
use crate::queue::{Gate, Pass, gate};
use crate::{checkout, kinds, repeats, total};

const STICKY_PARAMS: [&str; 3] = ["basket", "group", "place"];

pub fn routes(routes: &mut Routes) {
    routes.get("/e/{event}/tickets", tickets);
    routes.post("/e/{event}/tickets", |cx| checkout::with_current_prices(cx, tickets));
    routes.public("^/plans/{event}/{version}", TtlSecs(600), plan_file);
    routes.public("^/seats/{event}", TtlSecs(1), seats_file);
}

async fn tickets(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    let sale = offer::from_path(&cx).await?;
    let pass = match gate(&cx, event_id).await? {
        Gate::Open(pass) => pass,
        Gate::Queue(path) if cx.value("basket").is_empty() => {
            kinds::keep_invitation(&cx, event_id);
            return Ok(Response::redirect(&path));
        }
        // A buyer who adds to a basket has already passed the waiting room.
        Gate::Queue(_) => None,
    };
    if let Some(exchange) = crate::after_sale::resume_exchange(&cx, event_id) {
        return Ok(exchange);
    }
    if let Some(path) = kinds::resume_invitation(&cx, event_id) {
        return cx.redirect(path);
    }
    // Special kinds of event, such as those with time slots, have their own picker.
    if let Some(response) = kinds::picker(&cx, event_id).await? {
        return Ok(response);
    }
    let sale = checkout::on_sale(&cx, sale).await?;
    if total::is_requested(&cx) {
        let selection = selection::read(&cx, &sale, &Choice::read(&cx)).await;
        return total::reply(&cx, &sale, selection.map(|(selection, _)| selection)).await;
    }
    if !cx.is_post() {
        let page = show(&cx, &sale, pass, None).await?;
        return Ok(repeats::compress(&cx, page));
    }
    let choice = Choice::read(&cx);
    // A post without tickets only changes the view, so show the page again with that choice in its URL.
    if choice.lines().is_empty() {
        return Ok(Response::redirect(&choice.url(&link(&cx, event_id, "tickets"))));
    }
    let mut shown_total = None;
    let placed = async {
        let selection;
        (selection, shown_total) = selection::read(&cx, &sale, &choice).await?;
        checkout::place(&cx, selection).await
    };
    let error = match placed.await {
        Ok(path) => return Ok(Response::redirect(&path)),
        Err(error) => error,
    };
    if matches!(&error, Error::Refused(refusal) if refusal.is("SOLD_OUT")) {
        offer::mark_outdated(&cx, &sale);
    }
    let failure = Failure::new(&cx, &sale, error, shown_total)?;
    show(&cx, &sale, pass, Some(failure)).await
}

struct Failure {
    message: String,
    refusal: Option<Refusal>,
    /// A higher total, which the buyer accepts by continuing.
    new_total: Option<i64>,
}

impl Failure {
    fn new(cx: &Context, sale: &Sale, error: Error, shown_total: Option<i64>) -> Result<Failure, Error> {
        let refusal = match &error {
            Error::Refused(refusal) => Some(refusal.clone()),
            _ => None,
        };
        let too_high = refusal.as_ref().filter(|refusal| refusal.is("PRICE_ABOVE_MAXIMUM"));
        let new_total = too_high.and_then(|refusal| refusal.number("total"));
        let is_full =
            refusal.as_ref().is_some_and(|refusal| refusal.is("SOLD_OUT") || refusal.is("NOT_ENOUGH_ADJACENT"));
        let money = |amount| sale.money(cx, amount);
        let message = match new_total.zip(shown_total) {
            Some((total, shown)) => cx.tf("seats.price_changed", &[("total", &money(total)), ("shown", &money(shown))]),
            None if is_full && matches!(Choice::read(cx).area, Area::Wheelchair(_)) => {
                cx.t("seats.no_wheelchair_place").to_owned()
            }
            None => cx.form_error_message(error)?,
        };
        Ok(Failure { message, refusal, new_total })
    }
}

async fn show(cx: &Context, sale: &Sale, pass: Option<Pass>, failure: Option<Failure>) -> Reply {
    let (event, offer, event_id) = (&sale.event, &sale.offer, sale.event.event_id);
    let basket = cx.value("basket");
    let is_token = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    let is_adding = !basket.is_empty() && basket.bytes().all(is_token);
    let (title, submit) = if is_adding {
        (cx.t("seats.add_title"), cx.t("seats.add"))
    } else {
        (cx.t("seats.title"), cx.t("seats.continue"))
    };
    // A waiting-room pass proves that the sale is open, even if the cached phase is stale.
    let is_open = !event.cancelled && (event.phase() == api::EventPhase::Open || pass.is_some());
    let held = if is_adding { Vec::new() } else { checkout::held_seats(cx, event_id).await };
    let is_open = is_open && !sale.is_closed_to_viewer();
    let body = if is_open && (offer.tickets > 0 || !held.is_empty()) {
        let url = link(cx, event_id, "tickets");
        let options = Picker {
            event_id,
            url: &url,
            submit,
            held: &held,
            is_quoted: true,
            viewer: sale.viewer.clone(),
            default_quantity: pass.as_ref().map(|pass| pass.party),
            quantity_max: pass.map(|pass| pass.tickets_max),
            extra: Some(extra_fields(cx, sale, failure.as_ref())),
            refusal: failure.as_ref().and_then(|failure| failure.refusal.as_ref()),
            ..Picker::default()
        };
        picker(cx, options).await?
    } else {
        nothing_to_buy(cx, sale, is_open)
    };
    let has_resale = offer::has_resale_offers(cx, event_id, TtlSecs(5)).await;
    let has_standing = offer.has_inventory && standing_areas(offer).next().is_some();
    let content = html! {
        (ui::event_header(cx, event))
        h1.sr-only[!is_adding] { (title) }
        @if let Some(failure) = &failure { (ui::notice(Tone::Danger, failure.message.as_str())) }
        (crate::members::notices(cx, sale))
        @if !held.is_empty() { (ui::notice(Tone::Info, cx.t("seats.replaces"))) }
        (body)
        @if is_adding || has_standing || has_resale {
            div.row {
                @if is_adding { a.button href=(cx.url(format!("/c/{basket}"))) { (cx.t("seats.back_to_basket")) } }
                @if has_standing { a.button href=(link(cx, event_id, "places")) { (cx.t("kinds.standing_link")) } }
                @if has_resale { a.button href=(link(cx, event_id, "resale")) { (cx.t("seats.resale")) } }
            }
        }
    };
    let page = Page::new(cx, format!("{title} · {}", cx.title(event))).event(event_id).step(Progress::Tickets);
    page.rejected_if(failure.is_some()).show(content).await
}

fn extra_fields(cx: &Context, sale: &Sale, failure: Option<&Failure>) -> Markup {
    let others = sale.offer.ticket_types.iter().skip(1);
    let others: Vec<_> = others.map(|other| sale.type_name(cx, &other.ticket_type)).collect();
    let has_code = !cx.value("code").is_empty();
    html! {
        input type="hidden" name="shown" value=(selection::shown_prices(&sale.offer));
        @if let Some(total) = failure.and_then(|failure| failure.new_total) {
            input type="hidden" name="accepted" value=(total);
        }
        @if sale.offer.takes_codes || has_code {
            details.card open[has_code || sale.offer.ticket_types.is_empty()] {
                summary { (cx.t("gift_card.have_code")) }
                (Field::new(cx, "code", cx.t("gift_card.any_code")).hint(cx.t("seats.code_hint")).autocomplete("off").max(64))
            }
        }
        @if !others.is_empty() { p.muted.small { (cx.tf("seats.types_hint", &[("types", &others.join(" / "))])) } }
    }
}

fn nothing_to_buy(cx: &Context, sale: &Sale, is_open: bool) -> Markup {
    let (event, next_batch_ms) = (&sale.event, sale.offer.next_batch_ms);
    let title = if is_open { cx.t("seats.none_left") } else { cx.t("seats.not_on_sale") };
    ui::empty_state(
        "ticket",
        title,
        html! {
            @if is_open && next_batch_ms > 0 {
                p { (cx.tf_time("seats.next_batch", next_batch_ms, &event.time_zone)) }
            } @else if is_open {
                p { (cx.t("seats.none_left_hint")) }
                @if event.waiting_room.is_none() {
                    a.button.primary href=(link(cx, event.event_id, "waitlist")) { (cx.t("seats.waitlist")) }
                }
            }
            a.button href=(cx.event_url(event.event_id)) { (cx.t("seats.back_to_event")) }
        },
    )
}

fn link(cx: &Context, event_id: u64, page: &str) -> String {
    let params = STICKY_PARAMS.into_iter().map(|name| (name, cx.value(name)));
    let params: Vec<_> = params.filter(|(_, value)| !value.is_empty()).collect();
    let query = encode_query(params);
    cx.url(format!("/e/{event_id}/{page}?{query}").trim_end_matches('?'))
}

async fn plan_file(cx: Context) -> Reply {
    let event_id = cx.id("event")?;
    offer::load(&cx, event_id).await?;
    let plan = plan(&cx, event_id).await?;
    // Reject queries, because each distinct one would encode and cache the plan again.
    let picture = cx.param("version").strip_suffix(".svg");
    if picture.unwrap_or(cx.param("version")) != plan.version || !cx.query_string().is_empty() {
        return Err(Error::NotFound);
    }
    if picture.is_some() {
        return Ok(Response::new("image/svg+xml", outline::file(&plan.map, plan.frame)).immutable());
    }
    Ok(Response::json(&compact::encode(&plan.map)).immutable())
}

async fn seats_file(cx: Context) -> Reply {
    if !cx.query_string().is_empty() {
        return Err(Error::NotFound);
    }
    let sale = offer::from_path(&cx).await?;
    let seats = Availability::load(&cx, sale.event.event_id, &sale.offer).await?;
    // A page that has an earlier plan cannot read these bits, and reloads itself.
    let response = Response::new("application/octet-stream", seats.to_bytes());
    Ok(response.header("plan-version", &sale.offer.plan_version.to_string()))
}
