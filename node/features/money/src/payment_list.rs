//! Describes payments and the state of their refunds to staff.
//!
//! A payment has one charge each time money was collected. A refund that the provider refuses is *delayed* if it will
//! be retried, and *stopped* if staff must act. *Outside* refunds were made in the provider's dashboard or by bank
//! transfer.

use onsale_api::responses;
use onsale_api::responses::{OtherRefund, Payments, RefusedRefund};
use onsale_api::text::id_text;
use onsale_core::orders::{Charge, ChargeDisposition, OutsideKind, Payment, Stage};
use onsale_domain::Sale;

pub const ROWS_MAX: usize = 1_000;
/// The most refused payments in a list.
const REFUSED_MAX: usize = 20;
/// How many recent payments are searched for refused ones. The search blocks the sale's actor.
const SEARCHED_MAX: usize = 50_000;

/// Lists the unfinished payments, those with stopped refunds first, and the latest that a provider refused.
pub(crate) fn list(sale: &Sale) -> Payments {
    let counts = sale.payment_counts();
    let others = sale.unsettled_payments().filter(|it| !it.has_stopped_refund());
    let newest_slots = (0..sale.payment_slot_count()).rev().take(SEARCHED_MAX);
    let recent = newest_slots.filter_map(|index| sale.payment_at(index));
    let mut refused = Vec::from_iter(recent.filter(|it| it.charges.is_empty() && !it.refusal().is_empty()));
    refused.sort_by_key(|it| std::cmp::Reverse(it.asked_at_ms));
    let payments = sale.stopped_payments().chain(others);
    Payments {
        refused: refused.into_iter().take(REFUSED_MAX).map(row).collect(),
        open: counts.open,
        owing: counts.owing,
        unmatched: counts.unmatched,
        stopped: sale.stopped_payments().count() as u32,
        payments: payments.take(ROWS_MAX).map(row).collect(),
    }
}

pub fn row(payment: &Payment) -> responses::Payment {
    let state = match payment.stage {
        _ if payment.is_processing() => "processing",
        Stage::Awaiting => "awaiting",
        Stage::Paid => "paid",
        Stage::Over => "over",
        Stage::Unknown => "unknown",
    };
    responses::Payment {
        event_id: None,
        order_id: id_text(payment.order.0),
        state: state.to_owned(),
        provider: payment.provider.as_str().to_owned(),
        amount: payment.money.amount,
        // A payment that the event never started has no price.
        currency: payment.money.currency().trim_matches('\0').to_owned(),
        is_open: payment.is_open,
        refusal: payment.refusal().to_owned(),
        charges: Vec::from_iter(payment.charges.iter().map(|it| charge(payment, it))),
    }
}

fn charge(payment: &Payment, charge: &Charge) -> responses::Charge {
    let state = match charge.disposition {
        _ if charge.stopped_refunds().next().is_some() => "refund stopped",
        ChargeDisposition::Pays if charge.owed() > 0 => "part due back",
        ChargeDisposition::Owed if charge.owed() > 0 => "refund due",
        // If a lost dispute has replaced a full refund, the charge is like any other that was charged back.
        ChargeDisposition::Pays | ChargeDisposition::Owed if charge.refunded() < charge.money.amount => "pays",
        ChargeDisposition::Pays | ChargeDisposition::Owed | ChargeDisposition::Refunded => "refunded",
        ChargeDisposition::Unmatched => "unmatched",
    };
    let refused = |is_temporary: bool| {
        let matching = charge.refused().filter(|(_, stop)| stop.is_temporary == is_temporary);
        Vec::from_iter(matching.map(|(refund, stop)| RefusedRefund {
            amount: refund.amount,
            reason: stop.reason.clone(),
            request_id: stop.request_id.clone(),
            at_ms: stop.at_ms,
            is_unconfirmed: stop.has_timed_out,
        }))
    };
    let outside = charge.outside_refunds();
    let reported = outside.refunds.iter().map(|it| ("provider", it));
    let others = reported.chain(outside.manual.iter().map(|it| ("bank", it)));
    let others = others.map(|(method, (at_ms, it))| OtherRefund {
        method: if it.kind == OutsideKind::Reversal { "reversal" } else { method }.to_owned(),
        reference: it.reference.clone(),
        amount: it.amount,
        has_failed: it.has_failed,
        at_ms: *at_ms,
    });
    responses::Charge {
        charge: String::from_utf8_lossy(charge.reference.as_bytes()).into_owned(),
        amount: charge.money.amount,
        currency: charge.money.currency().to_owned(),
        state: state.to_owned(),
        // The stored counter also advances for partial and withdrawn refunds, which are not failures.
        failed_refunds: charge
            .next_refund_number
            .saturating_sub((charge.partial_refunds().len() + outside.withdrawn.len()) as u16),
        provider: payment.provider_of(charge).as_str().to_owned(),
        refund_due: charge.owed(),
        refunded: charge.refunded(),
        stopped_refunds: refused(false),
        delayed_refunds: refused(true),
        other_refunds: others.collect(),
    }
}
