//! Records what a provider has and the events lack. Each such *gap* becomes a repair if its commands close it, and
//! otherwise a *difference* for staff to settle.

use std::collections::BTreeMap;
use std::ops::Range;

use futures::future::BoxFuture;
use futures::{FutureExt as _, StreamExt as _};
use onsale_actors::codec::answer::Answer as Outcome;
use onsale_api::call::Refusal;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{ChargeDisposition, Money, TicketMatch};
use onsale_domain::command::Command;
use onsale_domain::reconciliation::payment_records::{ChargeRecord, GetPaymentRecords, PaymentRecord};
use onsale_engine::providers::Provider;
use onsale_engine::providers::comparison::{Gap, is_unfinished};
use onsale_log::v1::ProviderFindingKind as Kind;
use onsale_payments::PaymentId;
use onsale_payments::sandbox::{Charge, PaymentStatus};

use super::state::{Findings, finding};
use super::{detail, state};
use crate::MoneyAdmin;

/// The payments of one read, which blocks the event's actor.
const BATCH: usize = 200;
/// The charges that are repaired at once.
const CONCURRENCY: usize = 32;
/// A refund stops at its third failure, and each failure can uncover more gaps.
const ROUNDS_MAX: usize = 4;

/// What a comparison may repair.
#[derive(PartialEq, Eq)]
pub(super) enum Scope {
    /// Only the platform's fees of recorded charges.
    Fees,
    /// Everything about the payments that the events know.
    Changes,
    /// Also the payments that may have begun in this period, which a rewind has lost.
    AfterLoss(Range<u64>),
}

struct ChargeGaps<'a> {
    payment: PaymentId,
    status: &'a PaymentStatus,
    charge: &'a Charge,
    gaps: Vec<Gap>,
}

impl MoneyAdmin {
    /// Repairs the payments of this installation's events. An event that is unavailable fails the call, but does not
    /// delay the others.
    pub(super) async fn repair(
        &self,
        provider: &Provider,
        statuses: Vec<PaymentStatus>,
        scope: &Scope,
    ) -> Result<Findings, String> {
        let mut events: BTreeMap<SaleId, Vec<(PaymentId, PaymentStatus)>> = BTreeMap::new();
        for status in statuses {
            if let Ok(payment) = status.payment.parse::<PaymentId>() {
                events.entry(SaleId(payment.event)).or_default().push((payment, status));
            }
        }
        let (mut found, mut failure) = (Findings::default(), None);
        for (event, payments) in events {
            let mut result = Ok(());
            if !self.has_event(event) {
                // Any other unknown event is another installation's, which shares the account.
                if matches!(scope, Scope::AfterLoss(loss) if loss.contains(&created_at_ms(event))) {
                    result = self.list_as_unmatched(provider, payments, &mut found).await;
                }
            } else if self.node.providers().serves(provider, event) {
                for batch in payments.chunks(BATCH) {
                    if result.is_ok() {
                        result = self.repair_batch(provider, event, batch, scope, &mut found).await;
                    }
                }
            }
            failure = failure.or(result.err().map(|reason| format!("event {event}: {reason}")));
        }
        let Some(failure) = failure else { return Ok(found) };
        // The retry cannot find again what was repaired now.
        let store =
            self.update_comparison(provider.name.as_str(), |it, _| state::replace(it, &Default::default(), &found));
        store.await.map_err(detail)?;
        Err(failure)
    }

    /// Leaves the payments of an event that a rewind may have lost to staff, because nothing proves that it was ours.
    async fn list_as_unmatched(
        &self,
        provider: &Provider,
        payments: Vec<(PaymentId, PaymentStatus)>,
        found: &mut Findings,
    ) -> Result<(), String> {
        for (payment, status) in payments {
            let mut charges = status.charges.iter();
            if let Some(charge) = charges.find(|it| it.amount > 0 && it.remaining_amount() > 0) {
                let money = Money::new(&charge.currency, charge.amount);
                found.add_difference(finding(Kind::UnknownOrder, payment, charge, money, self.node.now_ms()));
                self.record_status(provider, status).await.map_err(detail)?;
            }
        }
        Ok(())
    }

    async fn repair_batch(
        &self,
        provider: &Provider,
        event: SaleId,
        batch: &[(PaymentId, PaymentStatus)],
        scope: &Scope,
        found: &mut Findings,
    ) -> Result<(), String> {
        let records =
            self.payment_records(event, Vec::from_iter(batch.iter().map(|(id, _)| OrderId(id.order)))).await?;
        let mut entries = Vec::new();
        for ((payment, status), record) in batch.iter().zip(&records) {
            for charge in &status.charges {
                let entry = ChargeGaps { payment: *payment, status, charge, gaps: Vec::new() };
                entries.extend(self.find_gaps(provider, entry, record.as_ref(), scope, found));
            }
        }
        if entries.is_empty() {
            return Ok(());
        }
        let orders = Vec::from_iter(entries.iter().map(|it| OrderId(it.payment.order)));
        let mut commands = Vec::from_iter(entries.iter().map(|it| commands_of(&it.gaps)));
        let (mut result, mut records) = (Ok(()), Vec::new());
        for _ in 0..ROUNDS_MAX {
            let repairs = Vec::from_iter(commands.into_iter().map(|it| self.apply_repairs(event, it)));
            let mut results = futures::stream::iter(repairs).buffer_unordered(CONCURRENCY);
            while let Some(next) = results.next().await {
                result = result.and(next);
            }
            records = self.payment_records(event, orders.clone()).await?;
            commands = self.uncover_gaps(provider, &mut entries, &records);
            if commands.is_empty() {
                break;
            }
        }
        for (entry, record) in entries.iter().zip(&records) {
            let record = charge_record(record.as_ref(), provider, entry.charge);
            self.report_gaps(provider, entry, record, result.is_ok(), found);
        }
        result
    }

    /// Adds the gaps that show only once a refund has failed, such as a lost refund for which its charge had no room.
    /// Returns each such charge's commands.
    fn uncover_gaps(
        &self,
        provider: &Provider,
        entries: &mut [ChargeGaps<'_>],
        records: &[Option<PaymentRecord>],
    ) -> Vec<Vec<Command<'static>>> {
        let mut commands = Vec::new();
        for (entry, record) in entries.iter_mut().zip(records) {
            if entry.gaps.iter().all(|it| it.kind != Kind::FailedRefund) {
                continue;
            }
            let record = charge_record(record.as_ref(), provider, entry.charge);
            let gaps = self.node.providers().gaps(provider, entry.status, entry.charge, record).unwrap_or_default();
            commands.extend((!gaps.is_empty()).then(|| commands_of(&gaps)));
            for gap in gaps {
                if entry.gaps.iter().all(|it| (it.kind, it.money) != (gap.kind, gap.money)) {
                    entry.gaps.push(gap);
                }
            }
        }
        commands
    }

    /// Returns the charge with its gaps, if it has any and this account may repair them.
    fn find_gaps<'a>(
        &self,
        provider: &Provider,
        entry: ChargeGaps<'a>,
        record: Option<&PaymentRecord>,
        scope: &Scope,
        found: &mut Findings,
    ) -> Option<ChargeGaps<'a>> {
        let ChargeGaps { payment, status, charge, .. } = entry;
        let recorded = charge_record(record, provider, charge);
        if *scope == Scope::Fees {
            let mut gaps = self.node.providers().gaps(provider, status, charge, Some(recorded?)).ok()?;
            gaps.retain(|it| it.kind == Kind::PlatformFee);
            return (!gaps.is_empty()).then_some(ChargeGaps { gaps, ..entry });
        }
        let is_own = match record {
            // Two accounts can be one merchant, and the other one compares this payment.
            Some(record) => record.provider == provider.name || recorded.is_some(),
            None => self.node.providers().may_collect(provider, SaleId(payment.event)),
        };
        if !is_own {
            return None;
        }
        let money = Money::new(&charge.currency, charge.amount);
        let difference = |kind| finding(kind, payment, charge, money, self.node.now_ms());
        // Without a loss, the order is probably that of another installation which was restored from the same backup.
        if record.is_none() && *scope == Scope::Changes {
            if charge.remaining_amount() > 0 {
                found.add_difference(difference(Kind::UnknownOrder));
            }
            return None;
        }
        if charge.unknown_status.is_some() {
            found.add_difference(difference(Kind::UnknownStatus));
        }
        if is_unfinished(charge) {
            found.add_unfinished(payment, &charge.id);
        }
        // A row that cannot be read names no charge.
        if charge.id.is_empty() {
            return None;
        }
        let Ok(gaps) = self.node.providers().gaps(provider, status, charge, recorded) else {
            found.add_difference(difference(Kind::Charge));
            return None;
        };
        (!gaps.is_empty()).then_some(ChargeGaps { gaps, ..entry })
    }

    /// Reports closed gaps as repairs. The others are differences, but only if the event answered every command.
    fn report_gaps(
        &self,
        provider: &Provider,
        entry: &ChargeGaps<'_>,
        record: Option<&ChargeRecord>,
        is_answered: bool,
        found: &mut Findings,
    ) {
        let finding = |kind, money| finding(kind, entry.payment, entry.charge, money, self.node.now_ms());
        let remaining = self.node.providers().gaps(provider, entry.status, entry.charge, record).unwrap_or_default();
        let remains = |gap: &Gap| remaining.iter().any(|it| (it.kind, it.money) == (gap.kind, gap.money));
        for gap in &entry.gaps {
            if !remains(gap) {
                found.add_repair(finding(gap.kind, gap.money));
            } else if is_answered {
                found.add_difference(finding(gap.kind, gap.money));
            }
        }
        if let Some(ChargeRecord { charge, .. }) = record
            && remaining.iter().all(|it| it.kind != Kind::Refund)
            && charge.disposition == ChargeDisposition::Pays
            && !charge.is_lost()
            && charge.refunded() + charge.owed() < charge.money.amount
        {
            for gap in &entry.gaps {
                let kind = match gap.lost_refund().and_then(|number| charge.lost_refund(number)).map(|it| it.tickets) {
                    Some(TicketMatch::Guessed) => Kind::GuessedTickets,
                    Some(TicketMatch::None) => Kind::RefundWithoutTickets,
                    Some(TicketMatch::Certain) | None => continue,
                };
                found.add_difference(finding(kind, gap.money));
            }
        }
    }

    /// Sends one charge's commands in order. One that the event rejects, or does not know yet, leaves its gap.
    fn apply_repairs(&self, event: SaleId, commands: Vec<Command<'static>>) -> BoxFuture<'_, Result<(), String>> {
        let apply = async move {
            for command in commands {
                if self.node.require_level(command.kind().about().level).is_ok()
                    && let Outcome::Failed { .. } | Outcome::Unknown =
                        self.send_update(event, command).await.map_err(detail)?
                {
                    return Err("it did not record a change".to_owned());
                }
            }
            Ok(())
        };
        apply.boxed()
    }

    pub(super) async fn payment_records(
        &self,
        event: SaleId,
        orders: Vec<OrderId>,
    ) -> Result<Vec<Option<PaymentRecord>>, String> {
        Box::pin(self.node.event_query(event, GetPaymentRecords { orders })).await.map_err(|refusal| match refusal {
            Refusal::Problem(problem) => detail(problem),
            Refusal::Elsewhere { .. } => "its leader has changed".to_owned(),
        })
    }

    /// Raises a difference for each status of a webhook that this version does not know.
    pub(crate) async fn note_unknown_statuses(&self, provider: &Provider, status: &PaymentStatus) {
        let Some(payment) = status.payment.parse::<PaymentId>().ok().filter(|it| self.has_event(SaleId(it.event)))
        else {
            return;
        };
        let mut found = Findings::default();
        for charge in status.charges.iter().filter(|it| it.unknown_status.is_some()) {
            let money = Money::new(&charge.currency, charge.amount);
            found.add_difference(finding(Kind::UnknownStatus, payment, charge, money, self.node.now_ms()));
        }
        // If this fails, the next comparison finds the status again.
        let add =
            self.update_comparison(provider.name.as_str(), |it, _| state::replace(it, &Default::default(), &found));
        let _stored = add.await;
    }
}

fn commands_of(gaps: &[Gap]) -> Vec<Command<'static>> {
    gaps.iter().flat_map(|it| it.commands.clone()).collect()
}

/// Returns the timestamp with which an event's ID begins. Its last 11 bits are random.
pub(super) fn created_at_ms(event_id: SaleId) -> u64 {
    event_id.0 >> 11
}

fn charge_record<'a>(
    record: Option<&'a PaymentRecord>,
    provider: &Provider,
    charge: &Charge,
) -> Option<&'a ChargeRecord> {
    let mut charges = record?.charges.iter();
    charges.find(|it| it.provider == provider.name && it.charge.reference.as_bytes() == charge.id.as_bytes())
}
