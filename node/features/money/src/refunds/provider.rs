//! Lets staff retry a refund that the provider has not made, or record that it was made another way.

use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::ledger::format_amount;
use onsale_api::operations::money::payments::{GetPayment, ManualRefundMethod, RecordManualRefund, RetryStoppedRefund};
use onsale_api::problem::{Problem, Reason};
use onsale_api::{requests, responses};
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{Charge, ChargeName, Payment};
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_units::{Message, message};

use crate::MoneyAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::get_payment);
    routes.add(MoneyAdmin::retry_stopped_refund);
    routes.add(MoneyAdmin::record_manual_refund);
}

async fn payment(node: &LocalNode, event_id: SaleId, order: OrderId) -> Answer<Payment> {
    let found = node.query(event_id, move |sale, _| sale.payment(order).cloned()).await?;
    Ok(found.ok_or_else(|| Problem::rejected(Rejection::UnknownPayment))?)
}

impl MoneyAdmin {
    async fn retry_stopped_refund(
        &self,
        call: &Call,
        RetryStoppedRefund { event_id, order_id: order, body: request }: RetryStoppedRefund,
    ) -> Answer<responses::Applied> {
        let payment = payment(&self.node, event_id, order).await?;
        let (charge, _) = select_charge(&payment, request.charge.as_deref())?;
        let answer = self.node.run_service(event_id, call.key, Service::RetryRefund { order, charge }).await;
        explain(answer, |_| "no refund of this charge has stopped. It is paid, or is still being tried".into())
    }

    /// Records a refund that staff made by bank transfer or in the provider's dashboard.
    async fn record_manual_refund(
        &self,
        call: &Call,
        RecordManualRefund { event_id, order_id: order, body: request }: RecordManualRefund,
    ) -> Answer<responses::Applied> {
        let reference = request.reference.trim();
        requests::validate_text("reference", reference)?;
        if request.amount.is_some_and(|amount| amount <= 0) {
            return Err(Problem::bad_request(message!("money.positive").prefixed("amount")).into());
        }
        // A payment for an unknown event is stored in the cluster map instead of a sale, so record its refund there.
        let order_id = onsale_api::text::id_text(order.0);
        let unmatched = self.unmatched_payments(Some(event_id)).payments;
        if unmatched.iter().any(|it| it.order_id == order_id) {
            return self.mark_unmatched_refunded(event_id, order.0, request.charge.as_deref(), request.amount).await;
        }
        let payment = payment(&self.node, event_id, order).await?;
        let (name, charge) = select_charge(&payment, request.charge.as_deref())?;
        let at_provider = request.method == ManualRefundMethod::Provider;
        let is_transfer = name.provider.is(Payment::BANK_TRANSFER);
        let record = Service::RecordManualRefund {
            order,
            charge: name,
            amount: request.amount.unwrap_or(0), // 0 means all that is due.
            reference: reference.to_owned(),
            at_provider,
            force: request.force,
        };
        let choice = (request.force && !is_transfer).then_some("a refund is recorded although it may be paid twice");
        let organiser = self.node.event_entry(event_id)?.organiser;
        let command = Box::pin(self.node.command(event_id, call.key, record.into()));
        // The sale reports several causes as a refused amount, so work out which one applies.
        explain(self.node.choose_unsafely(&organiser, choice.as_slice(), command).await, |max| {
            let outside = charge.outside_refunds();
            let show = |amount| format_amount(amount, charge.money.currency());
            let mut recorded = outside.manual.iter().chain(&outside.refunds).map(|(_, it)| it);
            if let Some(earlier) = recorded.find(|it| !reference.is_empty() && it.reference == reference) {
                message!("payments.reference", show(earlier.amount))
            } else if at_provider && !request.force && outside.reported() > 0 {
                format!(
                "the provider has already reported refunds of {} for this charge, and they are counted. If yours is a \
                 further one, repeat with force",
                show(outside.reported())
            )
            .into()
            } else if !at_provider && max < charge.owed() {
                // The provider may still pay the rest, so a bank transfer could refund it twice.
                message!("payments.twice")
            } else if max == 0 {
                "no refund of this charge is due. Check whether it is already recorded, or refund the tickets first"
                    .into()
            } else {
                message!("payments.most", show(max))
            }
        })
    }

    async fn get_payment(
        &self,
        _: &Call,
        GetPayment { event_id, order_id: order }: GetPayment,
    ) -> Answer<responses::Payment> {
        Ok(crate::payment_list::row(&payment(&self.node, event_id, order).await?))
    }
}

/// Finds the charge with this reference. Without one, there must be only one charge, or only one with a refund.
fn select_charge<'a>(payment: &'a Payment, reference: Option<&str>) -> Result<(ChargeName, &'a Charge), Problem> {
    // Paid refunds count too, so that a repeated request means the same charge.
    let has_refund = |it: &Charge| it.owed() > 0 || it.refunded() > 0 || it.unmatched() > 0;
    let candidates = payment.charges.iter().filter(|it| match reference {
        Some(name) => it.reference.as_bytes() == name.trim().as_bytes(),
        None => payment.charges.len() == 1 || has_refund(it),
    });
    if reference.is_none() && payment.charges.len() > 1 && candidates.clone().count() != 1 {
        let ids = payment.charges.iter().map(|it| String::from_utf8_lossy(it.reference.as_bytes()));
        return Err(Problem::bad_request(format!(
            "charge: the order has several charges. Name one of them: {}",
            Vec::from_iter(ids).join(", ")
        )));
    }
    // Two providers may use the same ID. Prefer the charge on which the largest refund is owed.
    let charge = candidates.max_by_key(|it| it.owed()).ok_or_else(|| Problem::rejected(Rejection::UnknownPayment))?;
    let name = ChargeName { provider: payment.provider_of(charge), reference: charge.reference.clone() };
    Ok((name, charge))
}

/// Replaces the generic message for a refused amount. `describe` receives the maximum allowed amount.
fn explain<T>(mut answer: Answer<T>, describe: impl FnOnce(i64) -> Message) -> Answer<T> {
    if let Err(Refusal::Problem(problem)) = &mut answer
        && problem.reason == "AMOUNT_NOT_ALLOWED"
    {
        // `in_the_way` holds the rejection's details, in which `most` is the highest amount allowed.
        let max = problem.in_the_way.remove("most").and_then(|text| text.parse().ok()).unwrap_or(0);
        problem.detail = describe(max);
        if max == 0 {
            return Err(Problem::new(Reason::Conflict, problem.detail.clone()).into());
        }
    }
    answer
}
