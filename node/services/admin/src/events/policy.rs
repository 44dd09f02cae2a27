//! An event's policy, and its cancellation.

use std::sync::Arc;

use cluster::map::SaleEntry;
use domain::Feature;
use domain::after_sale::EventStatus;
use domain::command::Service;
use domain::ids::{IdempotencyKey, PartnerId};
use domain::policy::Policy;
use domain::price::List;
use onsale_api::ledger::DebtKind;
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::Problem;
use onsale_api::{price_list, responses, timestamp};
use prices::policy::Known;
use proto::channel::v1::SeatMap;
use serde_json::{Value, json};

use crate::Admin;
use crate::events::prices::must_be_original;
use crate::money::ledger::DebtTotals;
use crate::notifications::dispatcher::{STORED_SERVER, serves};

impl Admin {
    /// Returns the policy's file, without its referral codes unless the caller may read them.
    pub async fn read_policy(&self, by: &Operator, event_id: u64) -> Answer<Value> {
        let mut source = self
            .report(event_id, |sale, _| sale.policy().source.clone())
            .await?;
        if !by.reads_codes() {
            source = self
                .parse(event_id, move || prices::redact(&source))
                .await?;
        }
        Ok(json!({ "source": source }))
    }

    pub async fn set_policy(
        &self,
        by: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        file: &[u8],
    ) -> Answer<responses::Applied> {
        let source = price_list::policy_text(file)?;
        self.leading_replica(event_id)?;
        let _turn = self.editing.lock(event_id).await;
        self.put_policy(by, event_id, key, source).await
    }

    /// Sets a policy. The caller holds the event's lock.
    pub(crate) async fn put_policy(
        &self,
        by: &Operator,
        event_id: u64,
        key: IdempotencyKey,
        source: String,
    ) -> Answer<responses::Applied> {
        must_be_original(&source)?;
        let replica = self.proved(event_id).await?;
        // Letters carry codes, so the event has to have its secret.
        let venue = self.venue(&replica, key).await?;
        let (prices, before) = self
            .look(&replica, |sale, _| {
                (sale.price_list(), Arc::clone(sale.policy()))
            })
            .await?;
        let (event, list) = (
            self.entry(event_id)?,
            prices.as_ref().map(|(_, known)| &known.list),
        );
        let known = self.policy_names(&event, &venue.map, list, &before);
        let read = move || prices::policy::read_with_warnings(&source, &known, timestamp::read);
        let read = self.parse(event_id, read).await?;
        let (mut policy, warnings) =
            read.map_err(|faults| Problem::bad_request(faults.to_string().replace('\n', "; ")))?;
        if policy.slow_payment_ms > 0 || policy.bank_transfer.is_some() {
            self.require_feature(Feature::SlowPayments)?;
        }
        if policy.is_rotating_only || !policy.statement_descriptor.is_empty() {
            self.require_feature(Feature::ExtendedPolicies)?;
        }
        // Only an event from log level 3 has a default email to turn off.
        let has_default = self
            .look(&replica, |sale, _| !sale.desk().default_email.is_empty())
            .await?;
        policy.is_silent &= has_default;
        if policy
            .inventory
            .line
            .as_ref()
            .is_some_and(|line| line.has_added_fields())
        {
            self.require_feature(Feature::ExtendedPolicies)?;
        }
        let no_email = self.default_email_warning(&event.organiser, &policy.destinations);
        let policy = Arc::new(policy);
        if let Some(funding) = self.funding(by, event_id).await? {
            funding.check_policy(&policy)?;
        }
        let mut applied = self
            .serve(event_id, key, Service::SetPolicy { policy })
            .await?;
        applied
            .warnings
            .extend(warnings.iter().map(|warning| format!("policy, {warning}")));
        applied.warnings.extend(no_email.filter(|_| has_default));
        Ok(self.with_file_warnings(applied).await)
    }

    /// Returns the names that an event's next policy may use.
    pub(crate) fn policy_names(
        &self,
        event: &SaleEntry,
        map: &SeatMap,
        list: Option<&List>,
        before: &Policy,
    ) -> Known {
        let destinations = self
            .parts
            .settings
            .destinations
            .iter()
            .filter(|one| serves(one, &event.organiser));
        let mut known = Known {
            currency: list.and_then(|list| prices::Currency::of(&list.currency)),
            types: list
                .iter()
                .flat_map(|list| &list.types)
                .map(|kind| kind.id.clone())
                .collect(),
            rules: list
                .iter()
                .flat_map(|list| &list.limits)
                .map(|rule| rule.id.clone())
                .collect(),
            sections: map
                .sections
                .iter()
                .map(|section| section.name.clone())
                .collect(),
            seats: (map.sections.iter())
                .map(|section| section.rows.iter().map(|row| row.seats.len() as u32).sum())
                .map(|seats: u32| (seats > 0).then_some(seats))
                .collect(),
            partners: self
                .parts
                .cluster
                .map()
                .partners
                .values()
                .map(|one| (PartnerId(one.id), one.name.clone()))
                .collect(),
            destinations: destinations
                .map(|one| one.name.clone())
                .chain(
                    self.parts
                        .courier
                        .stored_server(&event.organiser)
                        .map(|_| STORED_SERVER.to_owned()),
                )
                .collect(),
            starts_at_ms: u64::try_from(event.starts_at_ms).unwrap_or(0),
        };
        // A funded rule may have left the price list, and an organiser cannot remove its ID here.
        for id in &before.platform_pays {
            if !known.rules.iter().any(|rule| rule.eq_ignore_ascii_case(id)) {
                known.rules.push(id.clone());
            }
        }
        known
    }

    /// Cancels the event, if the caller has its name right: nothing undoes this.
    pub async fn cancel_event(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        name: &str,
    ) -> Answer<Value> {
        self.leading_replica(event_id)?;
        let known = self.entry(event_id)?.name;
        if !units::text::same_in_order(&known, name) {
            return Err(
                Problem::bad_request(units::message!("input.name", known, event_id)).into(),
            );
        }
        self.serve(event_id, key, Service::CancelEvent).await?;
        self.returns(event_id).await
    }

    /// Reports the tickets that came back, and how far a cancellation has got.
    pub async fn returns(&self, event_id: u64) -> Answer<Value> {
        let report = self.report(event_id, |sale, _| {
            let (fate, answer_until) = match sale.desk().fate {
                EventStatus::AsPlanned => ("as planned", None),
                EventStatus::Postponed {
                    answer_until_ms, ..
                } => ("postponed", Some(timestamp::show(answer_until_ms as i64))),
                EventStatus::Cancelled => ("cancelled", None),
            };
            let (tally, debts) = (sale.desk().tally, DebtTotals::of(sale));
            json!({
                "fate": fate,
                "answer_until": answer_until,
                "orders": sale.orders_placed(),
                "orders_to_go": sale.unswept(),
                "refunds_under_way": sale.payment_counts().owing,
                "unpaid_refunds": debts.count(DebtKind::Refund),
                "unpaid_vouchers": debts.count(DebtKind::Voucher),
                "unpaid_resale_profits": debts.count(DebtKind::ResaleProfit),
                "returned_tickets": tally.returned,
                "exchanged": tally.exchanged,
                "resold": tally.resold,
            })
        });
        report.await
    }
}
