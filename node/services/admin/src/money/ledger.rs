//! The books of an event. Reports are worked out from a copy, beside the sale.

mod debts;
mod movements;

use std::sync::Arc;

use domain::after_sale::Creditor;
use domain::command::{Service, Transfer};
use domain::ids::{IdempotencyKey, OrderId, PartnerId};
use domain::price::Word;
use domain::rejection::Rejection;
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{BookTransfer, Collected, Period};
use onsale_api::{ledger, responses, timestamp};
use serde_json::{Value, json};
use units::message;

pub(crate) use self::debts::DebtTotals;
use self::movements::Collector;
use crate::Admin;
use crate::commands::OPERATOR;
use crate::erased::apart;
use crate::money::payment_list::ROWS_MAX;
use crate::replicas::LOOKED_AT;

impl Admin {
    pub(crate) async fn books(&self, event_id: u64) -> Answer<(domain::ledger::Ledger, Vec<u64>)> {
        self.report(event_id, |sale, _| {
            (sale.books().clone(), sale.desk().closed_ms.clone())
        })
        .await
    }

    pub async fn balances(&self, event_id: u64) -> Answer<Value> {
        let (books, closed_ms) = self.books(event_id).await?;
        let closed: Value = closed_ms
            .iter()
            .map(|end_ms| timestamp::show(*end_ms as i64))
            .collect();
        let balances = ledger::legs(&books, books.balances());
        Ok(json!({ "imbalance": books.imbalance(), "closed": closed, "balances": balances }))
    }

    pub async fn postings(&self, event_id: u64, after: u32) -> Answer<Value> {
        let (books, _) = self.books(event_id).await?;
        let rows = (after..u32::MAX)
            .take(ROWS_MAX)
            .map_while(|number| ledger::posting(&books, number));
        Ok(json!({ "postings": rows.collect::<Value>() }))
    }

    /// Settles a period. It begins by default where the closed one before it ends.
    pub async fn settlement(&self, event_id: u64, period: Period) -> Answer<Value> {
        let (from_ms, until_ms) = period.bounds()?;
        let (books, closed_ms) = self.books(event_id).await?;
        let end_ms = until_ms.unwrap_or(u64::MAX);
        let from_ms = from_ms.or(closed_ms.iter().copied().rfind(|closed| *closed < end_ms));
        let map = self.parts.cluster.map();
        let partners = map.partners.values().map(|one| (one.id, one.name.clone()));
        let (partners, period_ms) = (partners.collect(), from_ms.unwrap_or(0)..end_ms);
        let mut settlement =
            apart(move || ledger::full_settlement(&books, period_ms, &partners)).await?;
        // Debts have no history, and a closed period must not change.
        let debts = match until_ms {
            Some(_) => json!([]),
            None => {
                self.report(event_id, |sale, _| DebtTotals::of(sale).json())
                    .await?
            }
        };
        let shown = |at_ms: Option<u64>| at_ms.map(|at_ms| timestamp::show(at_ms as i64));
        Ok(json!({
            "event_id": event_id,
            "organiser": self.entry(event_id)?.organiser,
            "from": shown(from_ms),
            "until": shown(until_ms),
            "is_closed": closed_ms.last().is_some_and(|closed| end_ms <= *closed),
            "accounts": settlement["accounts"].take(),
            "parties": settlement["parties"].take(),
            "payouts": settlement["payouts"].take(),
            "debts": debts,
        }))
    }

    async fn event_currency(&self, event_id: u64) -> Answer<prices::Currency> {
        let list = self.report(event_id, |sale, _| sale.price_list()).await?;
        let currency = list.and_then(|(_, known)| prices::Currency::of(&known.list.currency));
        Ok(currency.ok_or_else(|| Problem::rejected(Rejection::NoPrices))?)
    }

    /// Refunds an amount and leaves the order's tickets as they are.
    pub async fn refund_goodwill(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        order: OrderId,
        amount: &str,
    ) -> Answer<responses::Applied> {
        let refund = move |amount| Service::RefundAmount { order, amount };
        self.serve_amount(event_id, key, amount, "left to refund", refund)
            .await
    }

    pub async fn mark_paid(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        creditor: Creditor,
        amount: &str,
    ) -> Answer<responses::Applied> {
        let settle = move |amount| Service::SettleDebts {
            debts: vec![(creditor, amount)],
        };
        self.serve_amount(event_id, key, amount, "still owed", settle)
            .await
    }

    /// Sends a command with an amount that a person typed. `limit` describes the maximum in a refusal.
    async fn serve_amount(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        typed: &str,
        limit: &str,
        service: impl FnOnce(i64) -> Service,
    ) -> Answer<responses::Applied> {
        let currency = self.event_currency(event_id).await?;
        let amount = prices::amount(typed, &currency)
            .map_err(|why| Problem::bad_request(format!("amount: {why}")))?;
        if amount <= 0 {
            return Err(
                Problem::bad_request(format!("amount: {}", message!("money.positive"))).into(),
            );
        }
        self.serve_explained(event_id, key, service(amount), amount, limit)
            .await
    }

    /// Sends a command, and says why its amount is refused.
    async fn serve_explained(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        service: Service,
        amount: i64,
        limit: &str,
    ) -> Answer<responses::Applied> {
        let order = match &service {
            Service::RefundAmount { order, .. } => Some(*order),
            Service::SettleDebts { debts } => {
                debts.first().and_then(|(creditor, _)| creditor.order())
            }
            _ => None,
        };
        let mut answer = self.serve(event_id, key, service).await;
        if let Err(Refusal::Problem(problem)) = &mut answer
            && problem.reason == "AMOUNT_NOT_ALLOWED"
            && let Some(most) = problem
                .in_the_way
                .get("most")
                .and_then(|most| most.parse::<i64>().ok())
        {
            let currency = self.event_currency(event_id).await?;
            let shown = currency.show(most);
            problem.detail = if most == 0 {
                format!("amount: nothing is {limit}. Check the ID, and whether it was already paid")
            } else if amount.saturating_abs() > most {
                message!("money.most", shown, limit)
            } else {
                problem.in_the_way.remove("most");
                let step = self.report(event_id, move |sale, _| sale.price_step(order));
                let step = currency.show(step.await?);
                format!("amount: {}", message!("money.step", step))
            };
        }
        answer
    }

    pub async fn book_transfer(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        ask: BookTransfer,
    ) -> Answer<responses::Applied> {
        let currency = self.event_currency(event_id).await?;
        let provider = ask
            .provider
            .as_deref()
            .map(|name| self.provider(event_id, name))
            .transpose()?;
        let partner = ask.partner_id.map(|id| self.partner_id(id)).transpose()?;
        let code = ask.code.clone().unwrap_or_default();
        let mut service = ask.into_service(&currency, provider, partner)?;
        if let Service::RecordTransfer {
            transfer: Transfer::VoucherSold { key: voucher, .. },
            amount,
            ..
        } = &mut service
        {
            let level = self.parts.cluster.map().log_level();
            *voucher = self
                .report(event_id, move |sale, _| {
                    onsale_api::voucher::key_in(sale, &code, level)
                })
                .await?;
            let amount = *amount;
            let limit = if amount < 0 {
                "left on the voucher"
            } else {
                "allowed"
            };
            return self
                .serve_explained(event_id, key, service, amount, limit)
                .await;
        }
        self.serve(event_id, key, service).await
    }

    fn provider(&self, event_id: u64, name: &str) -> Result<Word, Problem> {
        let sale = domain::ids::SaleId(event_id);
        let mut providers = self.providers().all();
        providers.retain(|provider| self.providers().serves(provider, sale));
        let names: Vec<&str> = providers.iter().map(|it| it.name.as_str()).collect();
        let default = self.providers().of_event(sale).into_iter().next();
        let unknown = || {
            Problem::bad_request(format!(
                "provider: must be one of the configured providers: [{}]",
                names.join(", ")
            ))
        };
        providers
            .iter()
            .find(|provider| provider.name.is(name))
            .or(default.as_ref().filter(|_| name.is_empty()))
            .map(|provider| provider.name)
            .ok_or_else(unknown)
    }

    /// Checks the ID of a seller that collects money, which includes the organiser's own counter.
    fn partner_id(&self, id: u32) -> Result<PartnerId, Problem> {
        let is_known =
            PartnerId(id) == OPERATOR || self.parts.cluster.map().partners.contains_key(&id);
        is_known
            .then_some(PartnerId(id))
            .ok_or_else(|| Problem::bad_request("partner_id: there is no such partner"))
    }

    /// Returns our side of a reconciliation, an order a line.
    pub async fn movements(&self, event_id: u64, by: Collected) -> Answer<Vec<u8>> {
        let collector = match (by.partner_id, by.provider) {
            (Some(_), Some(_)) => {
                return Err(Problem::bad_request(
                    "specify either provider or partner_id, not both",
                )
                .into());
            }
            (Some(id), None) => Collector::Partner(self.partner_id(id)?),
            (None, Some(name)) if name == domain::Payment::BANK_TRANSFER => {
                Collector::Provider(name)
            }
            (None, name) => {
                // A statement is compared with every event, and its account may have been deleted.
                let name = name.unwrap_or_default();
                let used = self
                    .report(event_id, |sale, _| sale.books().providers().to_vec())
                    .await?;
                let known = used
                    .into_iter()
                    .find(|it| it.is(&name))
                    .or_else(|| Some(self.providers().get(&name)?.name));
                Collector::Provider(
                    known
                        .map_or_else(|| self.provider(event_id, &name), Ok)?
                        .as_str()
                        .to_owned(),
                )
            }
        };
        let (replica, (books, _)) = (self.proved(event_id).await?, self.books(event_id).await?);
        let times = Arc::new(apart(move || movements::times(&books)).await?);
        let mut lines = Vec::new();
        for first in (0..).step_by(LOOKED_AT as usize) {
            let (collector, times) = (collector.clone(), Arc::clone(&times));
            let page = self.look(&replica, move |sale, _| {
                let orders = (first..first + LOOKED_AT)
                    .filter_map(|place| collector.order_at((event_id, sale), place, &times));
                (first < collector.places(sale)).then(|| orders.collect::<Vec<_>>())
            });
            let Some(orders) = page.await? else { break };
            for order in orders {
                serde_json::to_writer(&mut lines, &order)
                    .map_err(|fault| Problem::new(Reason::Internal, fault.to_string()))?;
                lines.push(b'\n');
            }
        }
        Ok(lines)
    }
}
