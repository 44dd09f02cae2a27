//! The checkout form. It is one form with several buttons, so that changing the basket keeps what was typed.
//!
//! [`Basket`] is the data in the checkout link, and [`HeldBasket`] is the engine's view of its tickets and price.

use super::basket::Basket;
use super::details::{DOCUMENT_MAX, FormErrors, NAME_MAX};
use super::limits::TICKETS_MAX;
use super::methods::{BANK_TRANSFER, provider_choices};
use super::state::{self, HeldBasket};
use super::summary::{self, seat_name};
use super::{answers, overview};
use crate::prelude::*;
use crate::sign_in;

/// Renders one part of a basket. The first part also renders what they share.
struct Form<'a> {
    cx: &'a Context,
    /// The basket with all its parts. `basket` and `held` are the part that this form renders.
    whole: &'a Basket,
    basket: &'a Basket,
    held: &'a HeldBasket,
    problems: &'a FormErrors,
}

pub async fn show(cx: &Context, basket: &Basket, held: &HeldBasket, problems: &FormErrors) -> Reply {
    let mut basket = basket.clone();
    held.update(&mut basket);
    let (basket, mut forms) = (&basket, Vec::new());
    for (part, held) in basket.parts().zip(held.parts()) {
        forms.push(Form { cx, whole: basket, basket: part, held, problems });
    }
    let (form, others) = (&forms[0], overview::notices(cx, basket).await);
    let conditions = summary::conditions(cx, basket, held).await;
    let opt_in = crate::consents::checkbox(cx, &held.sale, basket.details.opt_in.as_deref()).await;
    let note = note(cx, basket, held).await?;
    let group = super::group::condition_notice(cx, held).await;
    let extras = Box::pin(super::extras::offers(cx, basket, held)).await;
    let body = html! {
        @if basket.others.is_empty() { (ui::event_header(cx, &held.dated_event)) }
        form id="checkout" class="stack" method="post" action=(cx.url(basket.path(cx))) {
            // Enter in a field presses the first button, which must not be the one that costs money.
            button id="update" hidden name="do" value="update" formnovalidate {}
            div id="form-state" hidden data-live {
                (cx.form_key())
                input type="hidden" name="contents" value=(basket.fingerprint());
            }
            div.timer-bar { h1 { (cx.t("checkout.title")) } (summary::timer(cx, held)) }
            div id="notices" class="stack" data-live { (problems.notice()) (note) (group) (others) }
            template id="not-sent" { (ui::notice(Tone::Danger, cx.t("checkout.not_sent"))) }
            div.split {
                div.stack {
                    @if basket.others.is_empty() && held.is_donation() {
                        (form.donation()) (extras) (form.contact(&opt_in)) (form.questions())
                    } @else if basket.others.is_empty() {
                        (form.tickets()) (form.other_events()) (extras) (form.contact(&opt_in)) (form.holders()) (form.questions()) (form.delivery())
                    } @else {
                        @for form in &forms { (form.part()) }
                        (form.other_events()) (extras) (form.contact(&opt_in))
                    }
                    (form.providers())
                }
                aside id="summary" class="card" role="region" aria-labelledby="summary-title" data-live {
                    (form.summary(&conditions.terms, forms.iter().find_map(Form::payment_blocker)))
                    input type="hidden" name="conditions" value=(conditions.fingerprint);
                    input type="hidden" name="wording" value=(summary::RELEASE);
                }
            }
        }
    };
    summary::page(cx, basket, cx.t("checkout.title")).show(body).await
}

/// Says why the buyer is looking at the form again.
async fn note(cx: &Context, basket: &Basket, held: &HeldBasket) -> Result<Markup, Error> {
    if cx.has("returned") {
        let payments = state::payments(cx, basket).await?;
        let unused_payment = summary::unused_payment_notice(cx, basket, &payments).await?;
        let reason = match payments.iter().max_by_key(|it| it.started_at_ms) {
            Some(last) if last.was_processing => cx.t("pending.debit.failed"),
            Some(last) if !last.refusal.is_empty() => cx.t("checkout.refused"),
            _ => cx.t("checkout.not_paid"),
        };
        return Ok(unused_payment.unwrap_or_else(|| ui::notice(Tone::Warning, reason)));
    }
    Ok(match (cx.value("note"), cx.value("was").parse::<i64>()) {
        ("changed", _) => ui::notice(Tone::Info, cx.t("checkout.changed")),
        ("conditions", _) => ui::notice(Tone::Warning, cx.t("checkout.conditions_changed")),
        ("updated", _) => ui::notice(Tone::Info, cx.t("checkout.page_updated")),
        ("replaced", _) => ui::notice(Tone::Info, cx.t("checkout.replaced")),
        (_, Ok(was)) if was >= 0 && was != held.due() => {
            let (was, now) = (held.money(cx, was), held.money(cx, held.due()));
            ui::notice(Tone::Warning, cx.tf("checkout.total_changed", &[("was", &was), ("now", &now)]))
        }
        _ => html! {},
    })
}

impl Form<'_> {
    /// Returns a field's value from a rejected submission, unless the tickets have changed since.
    fn posted(&self, field: &str) -> Option<&str> {
        let is_current = || self.cx.value("contents") == self.whole.fingerprint();
        (self.cx.has(field) && is_current()).then(|| self.cx.value(field))
    }

    /// Renders everything about one of several events.
    fn part(&self) -> Markup {
        let (cx, held) = (self.cx, self.held);
        html! {
            div.part.stack role="group" aria-label=(summary::title(cx, &held.dated_event)) {
                (ui::event_header(cx, &held.dated_event))
                @if let Some(trip) = &held.trip { p { b { (trip) } } }
                @if held.is_donation() { (self.donation()) } @else { (self.tickets()) (self.holders()) }
                (self.questions())
                @if !held.is_donation() && (super::limits::can_post(held) || held.sale.offer.rotating_code_only || held.sale.offer.goods.is_some()) { (self.delivery()) }
            }
        }
    }

    /// Offers to add the organiser's other events, if this basket can take them.
    fn other_events(&self) -> Markup {
        let (cx, sale) = (self.cx, &self.held.sale);
        let has_room = self.whole.parts().count() < sale.offer.basket_events_max as usize;
        let button = |action: &str, label: &str| {
            html! {
                button id=(action) class="button small" name="do" value=(action) formnovalidate { (ui::icon("plus")) (label) }
            }
        };
        html! {
            @if has_room && !self.basket.id.is_season() && !sale.offer.has_groups {
                div.row {
                    @if sale.event.series_id != 0 { (button("other-date", cx.t("basket.other_date"))) }
                    (button("other-event", if self.held.trip.is_some() { cx.t("basket.other_trip") } else { cx.t("basket.other_event") }))
                }
            }
        }
    }

    fn questions(&self) -> Markup {
        let questionnaire = answers::questionnaire(self.cx, self.basket, self.held);
        questionnaire.render(self.cx, |field| self.problems.get(field).is_some())
    }

    fn tickets(&self) -> Markup {
        let Form { cx, basket, held, .. } = *self;
        let (count, can_change) = (basket.tickets.len() as u32, !basket.id.is_season());
        let max = basket.tickets_max.unwrap_or(TICKETS_MAX).min(held.sale.tickets_max());
        html! {
            section id=(basket.field("tickets")) class="card" data-live {
                div.row.between {
                    h2 { @if can_change { (super::summary::count(cx, held, basket.tickets.len())) } @else { (cx.tn("checkout.season_tickets", count)) } }
                    span.price { (held.money(cx, held.price.total)) }
                }
                ul.list.basket { @for at in 0..basket.tickets.len() { li { (self.ticket(at, can_change)) } } }
                (super::seat_map::render(cx, held))
                @if can_change {
                    div.row {
                        @if count < max || held.sale.offer.has_inventory {
                            button id=(basket.field("add")) class="button small" name="do" value=(basket.field("add")) formnovalidate {
                                (ui::icon("plus")) (cx.t(if held.sale.offer.membership.is_some() { "members.add" } else if held.sale.offer.goods.is_some() { "goods.add" } else { "checkout.add" }))
                            }
                        }
                        (self.update_button())
                        (self.drop_button())
                    }
                    (self.codes())
                } @else {
                    div.row {
                        button id="choose-again" class="button small" name="do" value="choose" formnovalidate {
                            (ui::icon("left")) (cx.t("checkout.choose_others"))
                        }
                    }
                }
            }
        }
    }

    fn donation(&self) -> Markup {
        let Form { cx, basket, held, problems, .. } = *self;
        html! {
            section id=(basket.field("tickets")) class="card" data-live {
                div.row.between {
                    h2 { (cx.t("donation.item")) }
                    span.price { (held.money(cx, held.price.total)) }
                }
                @for at in 0..basket.tickets.len() { (self.amount(at)) }
                div.row { (self.update_button()) (self.drop_button()) }
            }
            (super::declaration::render(cx, basket, held, problems))
        }
    }

    /// Renders the field for a price that the buyer chooses, or nothing if the ticket has a fixed one.
    fn amount(&self, at: usize) -> Markup {
        let Form { cx, basket, held, .. } = *self;
        let (ticket, offer) = (&basket.tickets[at], &held.sale.offer);
        let Some(amount) = ticket.amount else {
            return html! {};
        };
        let kind = offer.ticket_types.iter().find(|it| it.ticket_type == ticket.ticket_type);
        let hint = match (&offer.donation, kind.and_then(|it| it.pay_up_to)) {
            (Some(terms), _) => crate::donations::range(cx, &held.sale, terms),
            (None, Some(most)) => cx.tf("amount.hint", &[("most", &held.money(cx, most))]),
            (None, None) => String::new(),
        };
        let field = basket.field(&format!("amount{at}"));
        let value =
            self.posted(&field).map_or_else(|| crate::format::decimal(amount, held.price.decimals), str::to_owned);
        html! {
            div.field {
                label for=(field) { (cx.tf("amount.label", &[("currency", &held.price.currency)])) }
                input id=(field) name=(field) value=(value) inputmode="decimal" autocomplete="off" maxlength="20"
                    aria-describedby={ (field) "-note" } data-update;
                small id={ (field) "-note" } { (hint) }
            }
        }
    }

    fn drop_button(&self) -> Markup {
        let id = self.basket.field("drop");
        html! {
            @if !self.whole.others.is_empty() {
                button id=(id) class="button quiet small" name="do" value=(id) formnovalidate { (self.cx.t("basket.remove")) }
            }
        }
    }

    fn update_button(&self) -> Markup {
        html! {
            button.button.small.no-js-only name="do" value="update" formnovalidate {
                (self.cx.t("checkout.update"))
            }
        }
    }

    fn ticket(&self, at: usize, can_change: bool) -> Markup {
        let Form { cx, basket, held, .. } = *self;
        let ticket = &held.hold.tickets[at];
        let current = basket.tickets[at].ticket_type.as_str();
        let seat = seat_name(cx, held, ticket);
        let types = self.types(ticket.category as usize, current);
        let field = basket.field(&format!("type{at}"));
        let posted = self.posted(&field);
        let chosen = posted.filter(|id| types.contains(id)).unwrap_or(current);
        html! {
            div.grow {
                b { (seat) }
                @if can_change && types.len() > 1 {
                    select id=(field) name=(field)
                        aria-label=(cx.tf("checkout.type_of", &[("seat", &seat)])) data-update {
                        @for id in types { option value=(id) selected[id == chosen] { (self.type_name(id)) } }
                    }
                } @else if held.sale.offer.goods.is_none() {
                    span.muted { (self.type_name(current)) }
                }
                @if can_change { (self.amount(at)) }
            }
            @if can_change && basket.tickets.len() > 1 {
                button.button.quiet name=(basket.field("remove")) value=(at) formnovalidate
                    aria-label=(cx.tf("checkout.remove", &[("item", &seat)])) {
                    (ui::icon("close"))
                }
            }
        }
    }

    /// Returns the types of a category that everybody can buy, and those that the basket's codes unlock.
    fn types<'a>(&'a self, category: usize, current: &'a str) -> Vec<&'a str> {
        let price = &self.held.price;
        let offer = self.held.sale.offer.categories.get(category);
        let public = offer.into_iter().flat_map(|it| &it.prices);
        let mut types: Vec<&str> = public.map(|it| it.ticket_type.as_str()).collect();
        let categories = self.held.price_list.iter().filter_map(|list| list.categories.get(category));
        let listed = categories.flat_map(|it| &it.prices);
        // A type is unlocked if a code that is not applied yet names it, or if a ticket already has it.
        let unlocked = listed.map(|it| it.ticket_type.as_str()).filter(|id| {
            price.unused_codes.iter().any(|code| code.name.eq_ignore_ascii_case(id))
                || price.tickets.iter().any(|ticket| ticket.ticket_type == *id)
        });
        for id in unlocked.chain([current]) {
            if !types.contains(&id) {
                types.push(id);
            }
        }
        types
    }

    fn restricted_type(&self, id: &str) -> Option<&api::TicketType> {
        let mut types = self.held.price_list.as_ref()?.ticket_types.iter();
        types.find(|it| it.restricted && it.ticket_type.eq_ignore_ascii_case(id))
    }

    fn type_name(&self, id: &str) -> String {
        self.held.type_name(self.cx, id)
    }

    fn codes(&self) -> Markup {
        let Form { cx, basket, held, problems, .. } = *self;
        let entry = |code: &str, effect: &str, button: &str| {
            html! {
                li {
                    (ui::icon("tag"))
                    div.grow { b { (code) } span.small.muted { (effect) } }
                    button.button.quiet name=(basket.field(button)) value=(code) formnovalidate
                        aria-label=(cx.tf("checkout.remove", &[("item", &code)])) {
                        (ui::icon("close"))
                    }
                }
            }
        };
        let paying = basket.paying_codes();
        let effect = |code: &str| match held.gift_cards.iter().find(|it| it.code == code) {
            Some(paying) => cx.tf("gift_card.applied", &[("amount", &held.money(cx, paying.card.balance))]),
            None => cx.t(if held.has_own_voucher() { "checkout.voucher" } else { "gift_card.unused" }).to_owned(),
        };
        html! {
            @if !basket.codes.is_empty() || !paying.is_empty() {
                ul.list.basket {
                    @for code in &basket.codes { (entry(code, &self.code_status(code), "remove_code")) }
                    @for code in &paying { (entry(code, &effect(code), "remove_voucher")) }
                }
            }
            @if !held.hold.referral.is_empty() {
                p.small.muted id=(basket.field("referral")) {
                    (cx.tf("referral.noted", &[("code", &held.hold.referral)]))
                }
            }
            details id=(basket.field("codes")) open[!cx.value(&basket.field("code")).is_empty()] {
                summary { (cx.t("checkout.have_code")) }
                div.code-entry {
                    (Field::new(cx, &basket.field("code"), cx.t("checkout.code")).autocomplete("off").max(64)
                        .error(problems.get(&basket.field("code"))))
                    button id=(basket.field("apply")) class="button" name="do" value="update" formnovalidate {
                        (cx.t("checkout.apply"))
                    }
                }
            }
        }
    }

    fn code_status(&self, code: &str) -> String {
        use api::SkipReason::*;
        let cx = self.cx;
        let unused_codes = &self.held.price.unused_codes;
        let Some(unused) = unused_codes.iter().find(|it| it.code == code) else {
            return cx.t("checkout.code_applied").into();
        };
        let mut types = self.held.hold.tickets.iter().flat_map(|ticket| self.types(ticket.category as usize, ""));
        let is_offered = types.any(|id| id.eq_ignore_ascii_case(&unused.name));
        match unused.reason() {
            Incomplete if is_offered && self.restricted_type(&unused.name).is_some() => {
                cx.tf("checkout.code_unlocks", &[("type", &self.type_name(&unused.name))])
            }
            UsedUp | UsedUpByBuyer => cx.t("checkout.code_used_up").into(),
            Time => cx.t("checkout.code_not_now").into(),
            TooFewTickets | TotalTooSmall | Incomplete => cx.t("checkout.code_needs_more").into(),
            AnotherIsBetter | NothingLeft => cx.t("checkout.code_not_better").into(),
            _ => cx.t("checkout.code_not_for_these").into(),
        }
    }

    fn contact(&self, opt_in: &Markup) -> Markup {
        let Form { cx, basket, held, problems, .. } = *self;
        let details = &basket.details;
        let hint =
            if held.sale.offer.sends_email { cx.t("checkout.email_hint") } else { cx.t("checkout.contact_hint") };
        let email = sign_in::email(cx).filter(|_| details.email.is_empty()).unwrap_or_else(|| details.email.clone());
        html! {
            section.card {
                h2 { (cx.t("checkout.your_details")) }
                (Field::new(cx, "name", cx.t("checkout.name")).autocomplete("name").required().max(NAME_MAX)
                    .value(&details.name).error(problems.get("name")))
                (Field::email(cx, cx.t("checkout.email")).required().hint(hint).value(&email).error(problems.get("email")))
                (self.privacy_note(held.sale.offer.contact_use.as_ref()))
                div data-purchase=(basket.own_group(cx)) hidden[opt_in.0.is_empty()] { (opt_in) }
                @if held.parts().any(|part| part.price.total > 0 && !part.is_donation()) {
                    details id="billing" open[details.billing != Default::default()] {
                        summary { (cx.t("orders.invoice.wanted")) }
                        div.stack {
                            (details.billing.fields(cx, &|name| problems.get(name)))
                            p.small.muted { (cx.t("orders.data.invoices_stay")) }
                        }
                    }
                }
            }
        }
    }

    fn privacy_note(&self, terms: Option<&api::DataUse>) -> Markup {
        html! {
            @if let Some(terms) = terms {
                p.small.muted { (terms.statement) " " (self.cx.tn("checkout.kept_days", terms.keep_days)) }
            }
        }
    }

    fn holders(&self) -> Markup {
        let Form { cx, basket, held, problems, .. } = *self;
        if held.sale.offer.sells_gift_cards {
            return super::recipients::fields(cx, basket, held, problems);
        } else if held.sale.offer.goods.is_some() {
            return html! {};
        }
        let admissions = held.hold.tickets.iter().enumerate().filter(|(_, ticket)| !ticket.is_add_on);
        let fields = html! {
            @for (nth, (at, ticket)) in admissions.enumerate() { (self.holder(at, nth, &seat_name(cx, held, ticket))) }
            (self.privacy_note(held.sale.offer.holder_use.as_ref()))
        };
        html! {
            @if basket.registered.is_some() || held.sale.offer.real_names {
                section.card {
                    h2 { (cx.t("checkout.holders")) }
                    p.muted {
                        @if basket.registered.is_some() { (cx.t("checkout.holders_registered")) } @else {
                            (cx.t("checkout.holders_hint"))
                        }
                    }
                    (fields)
                }
            } @else {
                details.card open[!basket.details.holders.is_empty()] {
                    summary { (cx.t("checkout.holders_optional")) }
                    div.stack { (fields) }
                }
            }
        }
    }

    /// Returns the fields for the ticket at `at`, which is the `nth` that is not an add-on.
    fn holder(&self, at: usize, nth: usize, seat: &str) -> Markup {
        let Form { cx, basket, held, problems, .. } = *self;
        let name = basket.field(&format!("holder{at}"));
        let document = basket.field(&format!("document{at}"));
        let typed = basket.details.holder(at);
        // People who registered in the waiting room are picked from a list. `typed.name` then holds a list index.
        if let Some(registered) = &basket.registered {
            let people: Vec<_> =
                registered.iter().enumerate().map(|(at, it)| (at.to_string(), it.name.clone())).collect();
            let selected = typed.name.parse().unwrap_or(nth).to_string();
            return ui::select(cx, &name, seat, &people, &selected);
        }
        html! {
            @if held.sale.offer.real_names {
                fieldset {
                    legend { (seat) }
                    div.columns {
                        (Field::new(cx, &name, cx.t("checkout.holder")).required().max(NAME_MAX).value(&typed.name)
                            .error(problems.get(&name)))
                        (Field::new(cx, &document, cx.t("checkout.document")).autocomplete("off").required()
                            .max(DOCUMENT_MAX).value(&typed.document).error(problems.get(&document)))
                    }
                }
            } @else {
                (Field::new(cx, &name, seat).max(NAME_MAX).value(&typed.name).error(problems.get(&name)))
            }
        }
    }

    fn delivery(&self) -> Markup {
        if let Some(terms) = &self.held.sale.offer.goods {
            let instructions = self.cx.name(&self.held.sale.event, &terms.instructions);
            return html! { section.card { h2 { (self.cx.t("goods.collection")) } p { (instructions) } } };
        }
        let Form { cx, basket, held, problems, .. } = *self;
        let (offer, hold) = (&held.sale.offer, &held.hold);
        let [delivery, title, address] = ["delivery", "delivery-title", "address"].map(|it| basket.field(it));
        let by_post = self.posted(&delivery).map_or(hold.by_post, |method| method == "post");
        let digital = if !offer.sends_email {
            cx.t("checkout.on_screen")
        } else if offer.apple_wallet || offer.google_wallet {
            cx.t("checkout.by_email_and_wallet")
        } else {
            cx.t("checkout.by_email")
        };
        let method = |title: &str, hint: &str, fee: i64| {
            html! {
                span.grow { b { (title) } small { (hint) } }
                span.price { @if fee > 0 { "+" (held.money(cx, fee)) } @else { (cx.t("checkout.free")) } }
            }
        };
        html! {
            section id=(delivery) class="card delivery" {
                h2 id=(title) { (cx.t("checkout.delivery")) }
                @if super::limits::can_post(held) && !basket.id.is_season() {
                    fieldset id=(basket.field("ways")) class="choices" aria-labelledby=(title) data-update data-live {
                        (ui::choice("radio", &delivery, "email", !by_post,
                            method(cx.t("checkout.digital"), digital, 0)))
                        (ui::choice("radio", &delivery, "post", by_post,
                            method(cx.t("checkout.paper"), cx.t("checkout.by_post"), hold.postage)))
                    }
                    div.postal.stack {
                        (Field::new(cx, &address, cx.t("checkout.address")).multiline()
                            .autocomplete("street-address").hint(cx.t("checkout.address_hint"))
                            .value(&basket.details.address).error(problems.get(&address)))
                        (self.update_button())
                    }
                } @else {
                    ul.facts { (ui::fact("mail", digital)) }
                    @if offer.rotating_code_only { (ui::notice(Tone::Info, cx.t("orders.ticket.rotating_only"))) }
                }
            }
        }
    }

    fn providers(&self) -> Markup {
        let Form { cx, basket, held, .. } = *self;
        let providers = &held.providers(basket);
        let is_reduced =
            !basket.others.is_empty() && held.parts().any(|it| it.sale.offer.providers.len() > providers.len());
        let is_obvious = !is_reduced && providers.len() < 2 && providers.iter().all(|it| it.name != BANK_TRANSFER);
        html! {
            section id="providers" class="card" hidden[is_obvious || held.due() == 0] data-live {
                h2 id="providers-title" { (cx.t("checkout.payment")) }
                fieldset.choices aria-labelledby="providers-title" {
                    (provider_choices(cx, providers, &basket.details.provider))
                }
                @if is_reduced { p.small.muted { (cx.t("basket.fewer_methods")) } }
            }
        }
    }

    fn payment_blocker(&self) -> Option<String> {
        let (cx, held) = (self.cx, self.held);
        let text = if held.hold.is_event_cancelled {
            Some(cx.explain(&Refusal::new("EVENT_CANCELLED")))
        } else if held.hold.has_no_entry || held.hold.entry_ended_ms.is_some() {
            Some(cx.t("checkout.no_entry").into())
        } else if self.basket.registered.as_ref().is_some_and(Vec::is_empty) {
            // These tickets are only for people registered in the waiting room, whose names this browser does not have.
            Some(cx.t("pending.other_browser").into())
        } else {
            (held.due() > 0 && held.providers(self.basket).is_empty()).then(|| cx.t("checkout.no_provider").into())
        }?;
        if self.whole.others.is_empty() {
            return Some(text);
        }
        let event = summary::title(cx, &held.dated_event);
        Some(cx.tf("basket.about", &[("event", &event), ("text", &text)]))
    }

    fn summary(&self, terms: &Markup, blocker: Option<String>) -> Markup {
        let Form { cx, basket, held, .. } = *self;
        let can_withdraw = held.parts().any(|it| matches!(&it.terms, Some(Ok(terms)) if terms.withdrawal_days > 0));
        let legal = |page: &str| cx.url(format!("/legal/{page}?event={}", basket.id.event_id));
        html! {
            h2 id="summary-title" { (cx.t("checkout.summary")) }
            div.conditions.stack.tight.muted {
                (terms)
                p {
                    @if !can_withdraw && !cx.event_dates(&held.sale.event).is_empty() { (cx.t("checkout.no_withdrawal")) " " }
                    (cx.t("checkout.accept")) " "
                    a href=(legal("terms")) target="_blank" { (cx.t("checkout.terms")) } " · "
                    a href=(legal("privacy")) target="_blank" { (cx.t("checkout.privacy")) }
                }
            }
            (summary::totals(cx, basket, held))
            @if let Some(obstacle) = blocker {
                (ui::notice(Tone::Warning, obstacle))
            } @else {
                button id="pay" class="button primary wide" name="do" value="pay" {
                    @if held.due() > 0 {
                        (ui::icon("lock")) (cx.tf("checkout.pay", &[("total", &held.money(cx, held.due()))]))
                    } @else if held.parts().any(|it| !it.gift_cards.is_empty()) {
                        (cx.t("gift_card.pay"))
                    } @else if held.parts().any(|it| it.credit > 0) {
                        (cx.t("checkout.pay_by_voucher"))
                    } @else {
                        (cx.t("checkout.get_free"))
                    }
                }
            }
            button id="release" class="button quiet small wide" name="do" value="release" formnovalidate {
                (cx.t("checkout.release"))
            }
        }
    }
}
