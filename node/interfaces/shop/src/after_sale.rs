//! Returning, exchanging, giving away and reselling tickets, and buying a resale offer.
//!
//! Each page shows a quote, and its form carries the quoted amounts, which are checked again. A resubmitted form must
//! reach the engine with its idempotency key, so POST handlers do not require the tickets to still be in the order. A
//! ticket's *place* is its position in the order.

mod best_seats;
mod deal;
mod exchange;
mod gift;
mod new_places;
mod offers;
mod other_date;
mod refund;
mod resell;
mod reservation;
mod withdrawal;

pub(crate) use other_date::resume_exchange;

use crate::offer::{self, Sale};
use crate::order_link::{Order, ticket_position, ticket_title};
use crate::prelude::*;
use crate::timetable::at_ticket_time;
use crate::{sign_in, terms};

/// The engine reports the allowed actions for at most this many tickets of an order.
const TICKETS_MAX: usize = 100;
const NAME_MAX: usize = 100;

pub fn routes(routes: &mut Routes) {
    routes.get_and_post("/o/{token}/return", refund::page);
    routes.get_and_post("/o/{token}/withdraw", withdrawal::page);
    routes.get_and_post("/o/{token}/exchange", exchange::choose);
    routes.get_and_post("/o/{token}/exchange/{proposal}", exchange::confirm);
    routes.get_and_post("/o/{token}/exchange-date/{choice}", exchange::confirm_date);
    routes.get_and_post("/o/{token}/give", gift::page);
    routes.post("/o/{token}/recall", gift::recall);
    routes.get_and_post("/o/{token}/resell", resell::page);
    routes.public("/e/{event}/resale", TtlSecs(1), offers::list);
    routes.get_and_post("/e/{event}/resale/{ticket}", offers::page);
    routes.get("/deal/{token}", deal::outcome);
}

struct OrderChange<'a> {
    cx: &'a Context,
    event_id: u64,
    order: Order,
    sale: Arc<Sale>,
    /// Why the buyer's last step failed.
    error: Option<String>,
}

impl<'a> OrderChange<'a> {
    async fn open(cx: &'a Context) -> Result<OrderChange<'a>, Error> {
        let order = Order::open(cx).await?;
        let event_id = order.link.event_id;
        let sale = offer::load_complete(cx, event_id).await?;
        // An exchange shows the seat map.
        sale.admit(cx);
        Ok(OrderChange { cx, event_id, order, sale, error: None })
    }

    /// Unwraps a result. If the buyer can fix the error, this stores the first one for the page and returns `None`.
    fn ok_or_show_error<T>(&mut self, result: Result<T, impl Into<Error>>) -> Result<Option<T>, Error> {
        match result.map_err(Into::<Error>::into) {
            Ok(value) => Ok(Some(value)),
            // An add-on, such as parking, would be left without a ticket.
            Err(Error::Refused(refusal)) if refusal.is("ADDITION_ALONE") => {
                self.error.get_or_insert(self.cx.t("after.add_on_alone").into());
                Ok(None)
            }
            Err(error) => {
                self.error.get_or_insert(self.cx.form_error_message(error)?);
                Ok(None)
            }
        }
    }

    /// Returns the path of one of the order's pages, without a language.
    fn path(&self, suffix: &str) -> String {
        self.order.link.path(self.cx) + suffix
    }

    fn money(&self, amount: i64) -> String {
        self.sale.money(self.cx, amount)
    }

    fn refund_changed(&self, was: i64) -> Error {
        Error::Invalid(self.cx.tf("after.refund_changed", &[("was", &self.money(was))]))
    }

    /// Returns the places of the selected tickets, or that of the only ticket.
    fn selected(&self) -> Vec<u32> {
        let submitted = self.cx.values("ticket").into_iter();
        let submitted = submitted.filter_map(|place| place.parse().ok());
        let mut places: Vec<u32> = submitted.take(TICKETS_MAX).collect();
        if let ([], [only]) = (&places[..], &self.order.tickets[..]) {
            return vec![ticket_position(only)];
        }
        places.sort_unstable();
        places.dedup();
        places
    }

    /// Rejects two selections that the engine would accept: an empty one, which means all tickets, and a ticket that
    /// was given away.
    fn check_own(&self, places: &[u32]) -> Result<(), Error> {
        if places.is_empty() {
            return Err(self.cx.invalid("after.select_one"));
        }
        let mut tickets = places.iter().filter_map(|place| self.order.ticket(*place));
        if tickets.any(|ticket| ticket.is_given) {
            return Err(self.cx.invalid("after.given_away"));
        }
        Ok(())
    }

    fn label(&self, ticket: &api::Ticket) -> Markup {
        html! {
            span.grow {
                b { (ticket_title(self.cx, &self.sale.event, ticket)) } br;
                span.small.muted {
                    (self.cx.type_name(&self.sale.event, &ticket.ticket_type, &ticket.ticket_type_names))
                    @if !ticket.holder.is_empty() { " · " (ticket.holder) }
                }
            }
        }
    }

    fn list(&self, places: &[u32]) -> Markup {
        let tickets = places.iter().filter_map(|place| self.order.ticket(*place));
        html! { ul.list { @for ticket in tickets { li { (ui::icon("ticket")) (self.label(ticket)) } } } }
    }

    async fn selection(&self, is_allowed: fn(&api::TicketActions) -> bool, question: &str, submit: &str) -> Markup {
        let cx = self.cx;
        let (order_id, zone) = (&self.order.link.order_id, &self.sale.event.time_zone);
        let terms = terms::for_order(cx, self.event_id, order_id, zone).await;
        let actions = self.order.details.tickets.iter();
        let allowed = actions.filter(|actions| is_allowed(actions));
        let tickets: Vec<_> = allowed.filter_map(|actions| self.order.ticket(actions.place)).collect();
        let selected = self.selected();
        html! {
            @if !tickets.is_empty() {
                form.card action=(cx.path()) {
                    fieldset.choices {
                        legend { (question) }
                        @for ticket in tickets {
                            (ui::choice("checkbox", "ticket", &ticket_position(ticket).to_string(), selected.contains(&ticket_position(ticket)), self.label(ticket)))
                        }
                    }
                    input type="hidden" name="selected" value="1";
                    button.button.primary.wide id="continue" { (submit) }
                }
            } @else if self.error.is_none() {
                (ui::notice(Tone::Info, cx.t("after.not_possible")))
            }
            @if !self.order.tickets.is_empty() { section.card { h2 { (cx.t("orders.terms")) } (terms) } }
        }
    }

    async fn show(&self, title: &str, body: Markup) -> Reply {
        self.show_in(Page::new(self.cx, title).narrow(), title, body).await
    }

    async fn show_in(&self, page: Page, title: &str, body: Markup) -> Reply {
        let cx = self.cx;
        let body = html! {
            h1 { (title) }
            (ui::event_header(cx, &at_ticket_time(&self.sale.event, &self.order.tickets)))
            (ui::error_notice(self.error.as_deref()))
            (body)
            (ui::back_link(&cx.url(self.path("")), cx.t("after.back")))
        };
        page.event(self.event_id).rejected_if(self.error.is_some()).show(body).await
    }
}

fn totals(cx: &Context, sale: &Sale, rows: &[(&str, i64)], label: &str, total: i64) -> Markup {
    html! {
        dl.totals {
            @for (name, amount) in rows.iter().filter(|(_, amount)| *amount != 0) {
                div { dt { (name) } dd { @if *amount < 0 { "−" } (sale.money(cx, amount.abs())) } }
            }
            div.total { dt { (label) } dd id="quoted" { (sale.money(cx, total)) } }
        }
    }
}

fn quoted_amount(cx: &Context, name: &str) -> Result<i64, Error> {
    cx.value(name).parse().map_err(|_| cx.invalid("after.incomplete"))
}

/// The form fields that identify the recipient of a ticket.
struct Person<'a> {
    cx: &'a Context,
    offer: &'a api::SaleOffer,
    /// Whether the recipient is the browser's own user. Only then is autofill enabled.
    is_visitor: bool,
}

impl Person<'_> {
    fn problem(&self, field: &str) -> Option<&'static str> {
        let (cx, value) = (self.cx, self.cx.value(field));
        let is_missing = !value.contains(char::is_alphanumeric);
        match field {
            _ if !cx.is_post() => None,
            "email" => sign_in::normalize_email(value).is_none().then(|| cx.t("checkout.email_invalid")),
            "name" if is_missing => Some(cx.t("checkout.holder_missing")),
            "document" if is_missing && self.offer.real_names => Some(cx.t("checkout.document_missing")),
            _ => (value.chars().count() > NAME_MAX).then(|| cx.t("checkout.too_long")),
        }
    }

    fn contact(&self) -> Result<api::Contact, Error> {
        let cx = self.cx;
        if ["name", "email", "document"].iter().any(|field| self.problem(field).is_some()) {
            return Err(cx.invalid("after.check_details"));
        }
        let mail = sign_in::normalize_email(cx.value("email")).unwrap_or_default();
        Ok(api::Contact { name: cx.value("name").into(), ..sign_in::contact(cx, &mail, String::new()) })
    }

    fn fields(&self) -> Markup {
        let cx = self.cx;
        let field = |name: &str, label: &str| {
            let purpose = if self.is_visitor && name != "document" { name } else { "off" };
            Field::new(cx, name, label).required().autocomplete(purpose).error(self.problem(name))
        };
        html! {
            (field("name", cx.t("checkout.name")).max(NAME_MAX))
            @let email = field("email", cx.t("checkout.email")).kind("email").max(254);
            @if self.offer.sends_email { (email.hint(cx.t("after.email_hint"))) } @else { (email) }
            @if self.offer.real_names { (field("document", cx.t("checkout.document")).max(NAME_MAX)) }
        }
    }
}
