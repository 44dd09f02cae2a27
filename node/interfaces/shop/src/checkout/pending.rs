//! The page of a basket whose payment takes days: the instructions for a bank transfer, or a pending direct debit.

use super::basket::{Basket, BasketId};
use super::details::FormErrors;
use super::state::{self, HeldBasket, is_hold_gone};
use super::summary;
use crate::order_link::OrderLink;
use crate::prelude::*;
use crate::{format, orders};

/// Leads from the order link in an email back to the basket, on any device.
pub async fn reopen(cx: Context) -> Reply {
    let link = OrderLink::from_path(&cx)?;
    let link = orders::open_awaited(&cx, link).await?.link;
    let (event_id, payment) = (link.event_id, link.payment(&cx).await?);
    let id = BasketId::new(event_id, &payment.hold_id);
    match id.read(&cx, event_id).await {
        // Reopen only if the link belongs to a transfer or debit that this hold's basket started.
        Ok(_) if payment.was_processing && id.payment_attempt_ids(&cx).contains(&link.id()) => {}
        Err(refusal) if !is_hold_gone(&refusal) => return Err(refusal.into()),
        // Another attempt paid for the hold. It may have another email address, so this link does not open its tickets.
        Err(refusal) if refusal.is("HOLD_CONFIRMED") => {
            return cx.redirect(format!("{}?ended=paid", link.path(&cx)));
        }
        _ => return cx.redirect(format!("{}?ended=1", link.path(&cx))),
    }
    let basket = state::rebuild(&cx, id, link.browser(&cx)).await?;
    cx.redirect(format!("{}?returned=1", basket.path(&cx)))
}

/// Refuses a visitor who got the basket's link through an email address that has since been corrected.
pub async fn open_order(
    cx: &Context,
    basket: &Basket,
    payment: &api::Payment,
) -> Result<crate::order_link::Order, Error> {
    let link = OrderLink::new(basket.id.event_id, &payment.order_id, basket.browser);
    orders::open_awaited(cx, link).await
}

pub async fn show(
    cx: &Context,
    basket: &Basket,
    held: &HeldBasket,
    payment: &api::Payment,
    problems: &FormErrors,
) -> Reply {
    let order = open_order(cx, basket, payment).await?;
    let link = order.link;
    let transfer = payment.transfer.as_deref();
    let until = summary::deadline(cx, held, payment.pay_until_ms);
    let is_overdue = payment.pay_until_ms < held.hold.now_ms;
    let (title, lead) = match transfer {
        None => (cx.t("pending.debit.title"), "pending.debit.lead"),
        Some(_) if is_overdue => (cx.t("pending.transfer.title"), "pending.transfer.overdue"),
        Some(_) => (cx.t("pending.transfer.title"), "pending.transfer.lead"),
    };
    let (mut notices, mut has_moved) = (Vec::new(), false);
    for part in Vec::from_iter(held.parts()) {
        let event = &part.sale.event;
        let until_ms = crate::terms::full_refund_until_ms(cx, event.event_id, part.hold.hold_id.clone()).await;
        notices.push(crate::terms::change_notice(cx, event, until_ms));
        has_moved |= until_ms.is_some();
    }
    let mut invoices = html! {};
    if transfer.is_some() && !held.parts().all(HeldBasket::is_donation) {
        let event_ids = Vec::from_iter(basket.parts().map(|part| part.id.event_id));
        invoices = orders::advance_card(cx, &order, event_ids).await;
    }
    let can_switch = transfer.is_some_and(|it| it.received == 0)
        && held.providers(basket).iter().any(|it| it.name != super::BANK_TRANSFER);
    let body = html! {
        div.stack.tight {
            h1 { (title) }
            p.lead id="pending" { (cx.tf(lead, &[("time", &until)])) }
        }
        (problems.notice()) (summary::unused_choice_notice(cx))
        @for notice in notices { (notice) }
        @if let Some(transfer) = transfer { (instructions(cx, held, payment, transfer)) }
        @if held.credit > 0 { (ui::notice(Tone::Info, cx.t("pending.voucher"))) }
        p.muted {
            @if held.sale.offer.sends_email { (cx.t("pending.by_email")) } @else {
                (cx.t("pending.on_screen")) " " a href=(cx.url(link.path(cx))) { (cx.t("checkout.summary")) }
            }
        }
        section.card { h2 { (cx.t("checkout.summary")) } (summary::totals(cx, basket, held)) }
        (invoices)
        (orders::awaited_card(cx, &order))
        @if transfer.is_some() || has_moved {
            details.card.no-print {
                summary { (cx.t("pending.transfer.other_way")) }
                @if can_switch {
                    (cx.form(cx.url(basket.path(cx)), html! {
                        input type="hidden" name="transfer" value="1";
                        p.muted { (cx.t("pending.transfer.switch_hint")) }
                        button id="switch" class="button wide" name="do" value="switch" { (cx.t("checkout.switch")) }
                    }))
                }
                (cx.form(cx.url(basket.path(cx)), html! {
                    p.muted { @if has_moved { (cx.t("pending.changed.cancel_hint")) } @else { (cx.t("pending.transfer.cancel_hint")) } }
                    button id="release" class="button wide" name="do" value="withdraw" {
                        (cx.t("pending.transfer.cancel"))
                    }
                }))
            }
        }
    };
    summary::page(cx, basket, title).narrow().show(body).await
}

fn instructions(cx: &Context, held: &HeldBasket, payment: &api::Payment, transfer: &api::BankTransfer) -> Markup {
    let due = payment.amount - transfer.received;
    let plain_amount = format::decimal(due, held.price.decimals);
    // An IBAN starts with a country code. Otherwise the field holds a domestic account number.
    let (account_kind, account) = if transfer.iban.starts_with(char::is_alphabetic) {
        ("iban", in_groups_of_four(&transfer.iban))
    } else {
        ("number", transfer.iban.clone())
    };
    let (reference, holder) = (&transfer.reference, &transfer.account_holder);
    // Each row has its name, what it shows, and what its button copies.
    let rows = [
        ("amount", held.money(cx, due), plain_amount.as_str()),
        ("reference", in_groups_of_four(reference), reference),
        ("holder", holder.clone(), holder),
        (account_kind, account, &transfer.iban),
        ("bic", transfer.bic.clone(), &transfer.bic),
        ("bank", transfer.bank_name.clone(), ""),
    ];
    let code = sepa_code(transfer, &payment.currency, &plain_amount)
        .filter(|_| account_kind == "iban")
        .and_then(|text| orders::text_code(&text, cx.t("pending.transfer.scan")));
    html! {
        @if held.sale.event.test_mode { (ui::notice(Tone::Warning, cx.t("pending.transfer.test"))) }
        @if transfer.received > 0 {
            (ui::notice(Tone::Warning,
                cx.tf("pending.transfer.received", &[("amount", &held.money(cx, transfer.received))])))
        }
        section.card {
            ul.list.bank-details {
                @for (name, shown, copied) in rows.iter().filter(|(_, shown, _)| !shown.is_empty()) {
                    @let label = cx.t(&format!("pending.transfer.{name}"));
                    li {
                        div.grow { span.small.muted { (label) } b id=(name) translate="no" { (shown) } }
                        @if !copied.is_empty() {
                            button.button.small.js-only.no-print type="button" data-copy=(copied)
                                data-done=(cx.t("pending.copied")) {
                                (cx.t("pending.copy")) span.sr-only { " " (label) }
                            }
                        }
                    }
                }
            }
            (ui::notice(Tone::Info, cx.t("pending.transfer.reference_hint")))
            @if let Some(code) = code { details { summary { (cx.t("pending.transfer.scan")) } div.qr { (code) } } }
        }
    }
}

fn in_groups_of_four(text: &str) -> String {
    let characters = Vec::from_iter(text.chars());
    Vec::from_iter(characters.chunks(4).map(String::from_iter)).join(" ")
}

/// Returns the text of an EPC QR code, from which banking apps fill in a transfer in euros.
fn sepa_code(transfer: &api::BankTransfer, currency: &str, amount: &str) -> Option<String> {
    let api::BankTransfer { account_holder: holder, iban, bic, reference, .. } = transfer;
    let fits = holder.chars().count() <= 70 && !holder.contains(char::is_control);
    // The reference is in the free-text field, because not every app or CSV statement has the structured one.
    (currency == "EUR" && fits)
        .then(|| format!("BCD\n002\n1\nSCT\n{bic}\n{holder}\n{iban}\nEUR{amount}\n\n\n{reference}"))
}
