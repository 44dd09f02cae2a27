//! `/o/TOKEN`: an order with its tickets, its amounts, and the actions available to its buyer.

use futures::future::{join, join_all, join3};

use super::{cards, confirmation, event, invoice, no_tickets_texts, recent, ticket_card};
use crate::order_link::{Order, OrderLink, ticket_position, ticket_title};
use crate::prelude::*;
use crate::terms;
use crate::timetable::at_ticket_time;

/// The page of one order. `path` is the page's URL path, including the language.
struct View<'a> {
    cx: &'a Context,
    order: &'a Order,
    event: &'a api::Event,
    path: String,
}

pub async fn page(cx: Context) -> Reply {
    let link = OrderLink::from_path(&cx)?;
    let event = event(&cx, link.event_id).await;
    let fetched = terms::of_order(&cx, link.event_id, link.id());
    let (order, fetched) = join(Box::pin(Order::open(&cx)), fetched).await;
    let order = match order {
        Err(Error::Refused(refusal)) if refusal.is("UNKNOWN_ORDER") => {
            return unpaid(&cx, link, &event).await;
        }
        order => order?,
    };
    recent::add(&cx, order.link);
    let can_withdraw =
        fetched.as_ref().is_ok_and(|it| it.withdraw_until_ms.is_some() || it.withdrawal_awaits_collection);
    let has_goods = order.details.collection.as_ref().is_some_and(|it| !it.items.is_empty());
    let terms = async {
        match order.details.season_event_id {
            _ if order.details.is_read_only => Markup::default(),
            _ if has_goods => terms::for_goods(&cx, &fetched, &event.time_zone),
            _ if order.tickets.iter().any(|it| !it.gift_card_code.is_empty()) => {
                terms::for_gift_card(&cx, &fetched, &event.time_zone)
            }
            // 0 means that the order is not part of a season ticket.
            0 => terms::render(&cx, link.event_id, fetched.as_ref(), &event.time_zone).await,
            _ => terms::for_season_order(&cx, link.event_id, fetched, &event.time_zone).await,
        }
    };
    let profile = cx.profile(link.event_id, cx.language());
    let (terms, dates, profile) = join3(terms, season_dates(&cx, &order), profile).await;
    let invoiced = Vec::from_iter(order.details.invoices.first().map(|_| link.event_id));
    let invoices = invoice::links(&cx, order.link, invoiced).await;
    let view = View { cx: &cx, order: &order, event: &event, path: cx.url(order.link.path(&cx)) };
    let has_tickets = !order.tickets.is_empty();
    let is_donation = event.sale_kind() == api::SaleKind::Donations;
    let donated = order.order.price.as_ref().filter(|_| is_donation && no_tickets_texts(&cx, &order.order).is_none());
    let is_new = has_tickets && cx.value("done") == "paid";
    let title = match no_tickets_texts(&cx, &order.order) {
        Some([label, _]) => label,
        None if is_donation => cx.t("donation.thanks"),
        None if has_goods => cx.t("goods.yours"),
        None if order.tickets.iter().any(|it| !it.gift_card_code.is_empty()) => cx.t("gift_card.yours"),
        None if order.details.tickets.iter().any(|it| it.membership.is_some()) => cx.t("members.yours"),
        None if is_new => cx.t("orders.thanks"),
        None => cx.t("orders.your_tickets"),
    };
    let body = html! {
        div.order-head.no-print {
            @if is_new { span.status-mark.good { (ui::icon("check")) } }
            div {
                p.eyebrow { (cx.tf("orders.number", &[("number", &order.order.number)])) }
                h1 { (title) }
            }
        }
        @if is_new && !order.contact.mail.is_empty() {
            p.muted.no-print {
                (cx.tf("orders.booked_for", &[("email", &order.contact.mail)])) " "
                a href={ (view.path) "/contact" } { (cx.t("orders.wrong_address")) }
            }
        }
        (confirmation(&cx))
        (dates)
        (basket_parts(&cx, &order).await)
        div.split.order {
            div.stack {
                (view.status())
                (invitation(&cx, &order, &event).await)
                (successors(&cx, &order).await)
                @if let Some(price) = donated {
                    (crate::donations::receipt(&cx, &event, &order.money(&cx, price.total), &order.contact))
                }
                (Box::pin(crate::goods::collection(&cx, &event, order.details.collection.as_ref())).await)
                (view.tickets())
                @if order.details.has_linked_orders {
                    p.muted.no-print { (cx.t("kinds.later_linked")) " " a href=(cx.url("/orders")) { (cx.t("orders.title")) } }
                }
                (crate::questions::summary(&cx, &order.details.answers))
                @if has_tickets && !profile.message.is_empty() { div.card { (ui::paragraphs(&profile.message)) } }
            }
            div.stack.no-print {
                (view.actions())
                @if can_withdraw {
                    a.button.wide id="withdraw" href={ (view.path) "/withdraw" } { (ui::icon("undo")) (cx.t("withdrawal.button")) }
                }
                @if has_tickets && order.details.is_read_only { p.muted { (cx.t("orders.contact.box_office")) } }
                (view.money(&invoices))
                (view.contact())
                @if (has_tickets || has_goods) && !terms.0.is_empty() { section.card { h2 { (cx.t("orders.terms")) } (terms) } }
            }
        }
    };
    let page = Page::new(&cx, format!("{title} · {}", cx.title(&event))).event(link.event_id).style("orders.css");
    let page = if is_new { page.step(Progress::Done) } else { page };
    page.show(body).await
}

/// Shows the payment of an order that has not been placed.
async fn unpaid(cx: &Context, link: OrderLink, event: &api::Event) -> Reply {
    // The payment of a basket is in its first event.
    let (event_id, order_id) = (link.event_id, link.id());
    let basket = cx.call(api::GetBasketRequest { event_id, order_id }).await;
    let parts = basket.map(|it| it.parts).unwrap_or_default();
    let first = parts.first().map(|it| it.event_id);
    if let Some(first) = first.filter(|first| *first != event_id) {
        return cx.redirect(link.related(first, &link.order_id).path(cx));
    }
    let payment = link.payment(cx).await?;
    // Bank transfers and direct debits take days, and have their own page. It redirects back here with `ended` once the
    // seats are no longer held, and with `ended=paid` if another payment bought them.
    let is_slow = payment.was_processing;
    if is_slow && !cx.has("ended") {
        return cx.redirect(format!("{}/payment", link.path(cx)));
    }
    let is_over = payment.state() == api::PaymentState::Over || crate::order_link::is_lapsed_transfer(&payment);
    let is_replaced = is_slow && cx.value("ended") == "paid";
    let has_refund = payment.refund_due + payment.refunded > 0;
    let is_transfer = payment.transfer.is_some();
    let (title, text) = match (is_over, is_transfer) {
        (true, _) if is_replaced => ("pending.replaced", "pending.replaced_hint"),
        (true, true) if has_refund => ("checkout.released", "pending.transfer.late"),
        (true, true) => ("checkout.released", "pending.transfer.ended"),
        (true, false) if has_refund => ("orders.unpaid.over", "orders.unpaid.refunded"),
        (true, false) if is_slow => ("orders.unpaid.over", "pending.debit.ended"),
        (true, false) => ("orders.unpaid.over", "orders.unpaid.unchanged"),
        (false, false) if is_slow => ("pending.debit.title", "pending.debit.overdue"),
        (false, _) => ("orders.unpaid.checking", "orders.unpaid.wait"),
    };
    let mut invoices = html! {};
    if is_over
        && is_transfer
        && let Ok((order, _)) = Order::open_contact(cx, link).await
    {
        let mut event_ids = vec![event_id];
        event_ids.extend(parts.iter().skip(1).map(|it| it.event_id));
        invoices = invoice::links(cx, order.link, event_ids).await;
    }
    let should_poll = !is_over && (!is_slow || is_transfer);
    let body = html! {
        (ui::event_header(cx, event))
        h1 { (cx.t(title)) }
        p.lead role="status" { (cx.t(text)) }
        @if !invoices.0.is_empty() { div.card.stack.tight { (invoices) } }
        @if is_over {
            div.row {
                a.button.primary href=(cx.url("/orders")) { (cx.t("orders.title")) }
                @if !is_replaced {
                    a.button href=(cx.event_url(link.event_id)) { (cx.t("checkout.choose_others")) }
                }
            }
        }
    };
    let page = Page::new(cx, cx.t(title)).event(link.event_id).narrow();
    let page = if should_poll { page.refresh(3) } else { page };
    page.show(body).await
}

/// Links to the orders that this one's tickets were exchanged for.
async fn successors(cx: &Context, order: &Order) -> Markup {
    let same_date = order.order.successor_order_ids.iter().map(|id| (order.link.event_id, id));
    let other_dates = order.details.other_dates.iter().map(|it| (it.event_id, &it.order_id));
    let (successors, mut links) = (Vec::from_iter(same_date.chain(other_dates)), Vec::new());
    for (event_id, order_id) in successors {
        // Changing the email address revokes older links. If the successor's contact has been erased since such a
        // change, nothing shows whether this link should still open it, so it is omitted.
        if order.details.email_changes > 0 {
            let request = api::GetOrderDetailsRequest { event_id, order_id: order_id.clone(), with_actions: false };
            let details = cx.call(request).await;
            if !details.is_ok_and(|it| it.contact.is_some() || it.email_changes == 0) {
                continue;
            }
        }
        links.push(cx.url(order.link.related(event_id, order_id).path(cx)));
    }
    html! {
        @if !links.is_empty() && !order.tickets.is_empty() { p.no-print { (cx.t("orders.partly_exchanged")) } }
        @for link in links { a.button.primary.wide.no-print href=(link) { (ui::icon("swap")) (cx.t("orders.successor")) } }
    }
}

async fn basket_parts(cx: &Context, order: &Order) -> Markup {
    let (link, mut ids) = (order.link, order.details.basket_event_ids.clone());
    ids.retain(|id| *id != link.event_id);
    let mut events = Vec::new();
    for id in ids {
        let tickets = crate::order_link::tickets(cx, id, link.id(), Vec::new()).await;
        let event = event(cx, id).await;
        events.push(at_ticket_time(&event, &tickets.unwrap_or_default()));
    }
    html! {
        @if !events.is_empty() {
            section.card.no-print id="bought-with" {
                h2 { (cx.t("basket.bought_with")) }
                div.order-menu {
                    @for event in &events {
                        a href=(cx.url(link.related(event.event_id, &link.order_id).path(cx))) {
                            (ui::icon("ticket")) span { b { (cx.title(event)) } " " (cx.event_dates(event)) }
                        }
                    }
                }
            }
        }
    }
}

async fn invitation(cx: &Context, order: &Order, event: &api::Event) -> Markup {
    let (event_id, group) = (order.link.event_id, order.details.group.clone());
    if !order.details.is_waiting_for_group || group.is_empty() || no_tickets_texts(cx, &order.order).is_some() {
        return Markup::default();
    }
    let query = encode_query([("group", &group)]);
    let group = cx.call(api::GetGroupRequest { event_id, group }).await;
    html! {
        @if let Ok(group) = group {
            h2 { (cx.tn("checkout.group.missing", group.buyers_needed.saturating_sub(group.order_ids.len() as u32))) }
            p { (cx.tf_time("checkout.group.deadline", group.until_ms, &event.time_zone)) }
        }
        p { (cx.t("orders.group_invite")) " " span.code { (cx.absolute_url(format!("/e/{event_id}/tickets?{query}"))) } }
    }
}

async fn season_dates(cx: &Context, order: &Order) -> Markup {
    let (link, event_id) = (order.link, order.details.season_event_id);
    if event_id == 0 {
        return Markup::default();
    }
    let request = |with_orders: bool| api::GetSeasonRequest { event_id, order_id: link.id(), with_orders };
    // The links must not depend on every date being available.
    let season = match cx.call(request(true)).await {
        Ok(season) => season,
        Err(_) => cx.call(request(false)).await.unwrap_or_default(),
    };
    let total: Option<i64> = season.parts.iter().map(|part| Some(part.order.as_ref()?.price.as_ref()?.total)).sum();
    let parts = season.parts.into_iter();
    let mut events = join_all(parts.map(|part| event(cx, part.event_id))).await;
    events.sort_by_key(|event| event.starts_at_ms);
    html! {
        @if let Some(total) = total.filter(|total| *total > 0) {
            p.no-print id="season-total" { b { (cx.tf("orders.season_total", &[("total", &order.money(cx, total))])) } }
        }
        @let (next, code) = (order.details.renewal_event_id, hex::encode(&order.details.renewal_code));
        @if next != 0 {
            p.no-print { a.button.primary href=(cx.url(format!("/e/{next}/renew/{code}"))) { (cx.t("kinds.renewal_link")) } }
        }
        @if order.tickets.iter().any(|it| !it.season_code.is_empty()) {
            p.no-print { (cx.t("orders.season_code_hint")) }
        } @else if order.tickets.iter().any(|it| it.rotating.is_some()) {
            p.no-print { (cx.t("orders.season_hint")) }
        }
        nav.chips.no-print aria-label=(cx.t("orders.season")) {
            @for event in &events {
                a.chip href=(cx.url(link.related(event.event_id, &link.order_id).path(cx)))
                    aria-current=[(event.event_id == link.event_id).then_some("page")] {
                    @if event.starts_at_ms == 0 { (cx.title(event)) } @else { (cx.date(event.starts_at_ms, &event.time_zone)) }
                }
            }
        }
    }
}

impl View<'_> {
    fn status(&self) -> Markup {
        let cx = self.cx;
        let Order { order, details, .. } = self.order;
        html! {
            @if let Some([_, text]) = no_tickets_texts(cx, order) {
                div.card { (ui::event_header(cx, self.event)) p { (text) } }
            } @else {
                (ticket_card::warnings(cx, self.event, details))
            }
        }
    }

    fn tickets(&self) -> Markup {
        let cx = self.cx;
        // Tickets that were given away or are offered for resale have no rotating code.
        let tickets = self.order.tickets.iter();
        let (usable, others): (Vec<_>, Vec<_>) = tickets.partition(|it| it.rotating.is_some());
        html! {
            @if usable.is_empty() && !others.is_empty() { (ui::event_header(cx, &at_ticket_time(self.event, &self.order.tickets))) }
            @if !usable.is_empty() { div.tickets { @for ticket in usable { (self.ticket(ticket)) } } }
            @for ticket in others {
                section.card.no-print {
                    h2 { (ticket_title(cx, self.event, ticket)) }
                    @if let (false, Some(price)) = (ticket.is_given, ticket.offered_at) {
                        p { (cx.tf("orders.ticket.offered", &[("price", &self.order.money(cx, price))])) }
                        p { a.button.small href={ (self.path) "/resell?place=" (ticket_position(ticket)) } { (cx.t("orders.manage_offer")) } }
                    } @else {
                        p { (ui::badge(Tone::Info, cx.t("orders.ticket.given"))) " " (ticket.holder) }
                    }
                    (self.gift(ticket))
                }
            }
        }
    }

    fn gift(&self, ticket: &api::Ticket) -> Markup {
        let (cx, place) = (self.cx, ticket_position(ticket));
        let Some(gift) = self.order.actions(place).gift else {
            return Markup::default();
        };
        let text = match (&gift.recipient, gift.is_pending) {
            (Some(to), true) => cx.tf("gift.pending", &[("email", &to.mail)]),
            (Some(to), false) => cx.tf("gift.accepted", &[("email", &to.mail)]),
            (None, false) if gift.can_recall => cx.t("gift.unreachable").to_owned(),
            (None, _) => String::new(),
        };
        html! {
            @if !text.is_empty() { p.small { (text) } }
            @if gift.can_recall {
                (cx.form(format!("{}/recall", self.path), html! {
                    input type="hidden" name="place" value=(place);
                    input type="hidden" name="gift" value=(gift.id);
                    button.button.small { (ui::icon("undo")) (cx.t("gift.recall")) }
                }))
            }
        }
    }

    fn ticket(&self, ticket: &api::Ticket) -> Markup {
        let (cx, order) = (self.cx, self.order);
        if !ticket.gift_card_code.is_empty() {
            let value = order.money(cx, ticket.gift_card_value);
            let recipient = order.details.gift_card_recipients.iter().find(|it| it.place == ticket_position(ticket));
            return ticket_card::gift_card(cx, self.event, ticket, &value, recipient);
        }
        let actions = order.actions(ticket_position(ticket));
        let own_page = cx.url(order.link.ticket(ticket).path(cx));
        let code = if ticket.code.is_empty() {
            html! { p.ticket-note { (cx.t("orders.ticket.rotating_only")) } }
        } else {
            ticket_card::static_code(cx, ticket)
        };
        let buttons = html! {
            (super::online::button(cx, order.link.event_id, &order.link.order_id, ticket))
            a.button.primary.wide href=(own_page) { (ui::icon("ticket")) (cx.t("orders.ticket.open")) }
            (ticket_card::wallet_buttons(cx, &order.details, &own_page))
            (self.gift(ticket))
            @if actions.can_give && actions.gift.is_none() {
                a.button.small href={ (self.path) "/give?place=" (actions.place) } { (ui::icon("gift")) (cx.t("orders.give")) }
            }
            @if actions.can_resell {
                a.button.small href={ (self.path) "/resell?place=" (actions.place) } { (ui::icon("tag")) (cx.t("orders.resell")) }
            }
        };
        match cards::of_ticket(&order.details, ticket) {
            Some(card) => cards::member_card(cx, self.event, ticket, card, &order.contact.name, code, buttons),
            None => ticket_card::card(cx, self.event, ticket, &order.contact.name, code, buttons),
        }
    }

    fn actions(&self) -> Markup {
        let (cx, order, details) = (self.cx, self.order, &self.order.details);
        html! {
            @if !order.tickets.is_empty() && !details.is_event_cancelled {
                div.card.order-menu {
                    @if order.tickets.iter().any(|ticket| !ticket.code.is_empty()) {
                        button.js-only type="button" data-print { (ui::icon("print")) (cx.t("orders.print")) }
                        p.no-js-only { (ui::icon("print")) (cx.t("orders.print_hint")) }
                    }
                    @if self.event.starts_at_ms != 0 && order.tickets.iter().all(|ticket| ticket.trip.is_none() || ticket.departs_ms > 0) {
                        a href={ (self.path) "/event.ics" } { (ui::icon("calendar")) (cx.t("orders.calendar")) }
                    }
                    a href=(cx.event_url(self.event.event_id)) { (ui::icon("info")) (cx.t("orders.event")) }
                    @if !details.add_ons_allowed.is_empty() && self.event.phase() == api::EventPhase::Open {
                        a href={ (self.path) "/add-ons" } { (ui::icon("plus")) (cx.t("kinds.buy_add_ons")) }
                    }
                    @if details.tickets.iter().any(|ticket| ticket.can_exchange) {
                        a href={ (self.path) "/exchange" } { (ui::icon("swap")) (cx.t("orders.exchange")) }
                    }
                    @if details.tickets.iter().any(|ticket| ticket.can_return) {
                        a href={ (self.path) "/return" } { (ui::icon("undo")) (cx.t("orders.return")) }
                    } @else if details.season_event_id != 0 {
                        a href={ (self.path) "/return" } { (ui::icon("undo")) (cx.t("after.return.season")) }
                    }
                }
            }
        }
    }

    fn money(&self, invoices: &Markup) -> Markup {
        let (cx, order, details) = (self.cx, self.order, &self.order.details);
        let Some(price) = &order.order.price else {
            return Markup::default();
        };
        let row = |label: &str, amount: i64| html! { @if amount != 0 { div { dt { (label) } dd { (order.money(cx, amount)) } } } };
        let tickets: i64 = price.tickets.iter().map(|ticket| ticket.price).sum();
        let is_tax_added = price.total > tickets + price.fees.iter().map(|fee| fee.amount).sum::<i64>();
        let refund_due = details.payment.as_ref().map_or(0, |it| it.refund_due);
        let pending_refund = (refund_due + details.refund_due_elsewhere).min(details.returned);
        let items = if details.tickets.iter().any(|it| it.membership.is_some()) {
            "members.count"
        } else if details.collection.is_some() {
            "goods.count"
        } else {
            "orders.tickets"
        };
        let has_items = !order.tickets.is_empty() || details.collection.as_ref().is_some_and(|it| !it.items.is_empty());
        let has_changed = details.returned > 0 || !order.order.successor_order_ids.is_empty();
        html! {
            section.card {
                h2 { @if details.season_event_id == 0 { (cx.t("orders.summary")) } @else { (cx.t("orders.season_share")) } }
                p.muted.small { (cx.tf("orders.placed", &[("date", &cx.date_time(order.order.placed_at_ms, &self.event.time_zone))])) }
                dl.totals {
                    @if self.event.sale_kind() == api::SaleKind::Donations {
                        (row(cx.t("donation.item"), tickets))
                    } @else {
                        (row(&cx.tn(items, price.tickets.len()), tickets))
                    }
                    @for fee in &price.fees { (row(cx.name(self.event, &fee.name), fee.amount)) }
                    @if is_tax_added { (row(cx.t("orders.tax"), price.tax)) }
                    div.total { dt { (cx.t("orders.total")) } dd { (order.money(cx, price.total)) } }
                    @if !is_tax_added { (row(cx.t("orders.tax_included"), price.tax)) }
                    (row(cx.t("gift_card.paid"), details.paid_by_gift_cards))
                    (row(cx.t("orders.refund_pending"), pending_refund))
                    (row(cx.t("orders.refunded"), (details.returned - pending_refund - details.refunded_to_gift_cards).max(0)))
                    (row(cx.t("gift_card.refunded"), details.refunded_to_gift_cards))
                    (row(cx.t("orders.resale_profit"), details.resale_profit))
                }
                @if (has_changed && has_items) || details.returned > price.total {
                    p.muted.small { (cx.t("orders.remaining_total")) }
                }
                div.order-menu {
                    (invoices)
                    @if price.total > 0 && has_items && !order.contact.mail.is_empty() && !details.is_read_only {
                        a href={ (self.path) "/invoice" } { (ui::icon("plus")) (invoice::request_title(cx, order)) }
                    }
                }
            }
        }
    }

    fn contact(&self) -> Markup {
        let (cx, tickets) = (self.cx, &self.order.tickets);
        let (contact, details) = (&self.order.contact, &self.order.details);
        html! {
            @if !contact.mail.is_empty() {
                section.card {
                    h2 { (cx.t("orders.contact.title")) }
                    p { (contact.name) br; (contact.mail) }
                    @if !contact.paper_to.is_empty() { p { (cx.tf("orders.by_post", &[("address", &contact.paper_to)])) } }
                    @if !details.tracking_number.is_empty() { p { (cx.tf("orders.tracking", &[("number", &details.tracking_number)])) } }
                    p.muted.small { (cx.t("orders.keep_private")) }
                    @if !tickets.is_empty() || details.collection.as_ref().is_some_and(|it| !it.items.is_empty()) {
                        div.order-menu { a href={ (self.path) "/contact" } { (ui::icon("mail")) (cx.t("orders.contact.change")) } }
                    }
                    (super::disown::link(cx, self.order))
                }
            }
        }
    }
}
