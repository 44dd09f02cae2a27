//! Reports on an event's ledger, and records manual refunds and transfers. Reports are computed from a copy, outside
//! the sale's actor.

pub mod debts;
pub(crate) mod holders;
mod movements;

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::commands::OPERATOR;
use onsale_admin::logging::STAFF_ACTIONS_TARGET;
use onsale_admin::refusals::{conflict, internal};
use onsale_admin::replicas::PAGE_SIZE;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Refusal};
use onsale_api::ledger;
use onsale_api::operation::{Id, Reply};
use onsale_api::operations::money::agents::RecordAgentPayment;
use onsale_api::operations::money::ledger::{
    ClosePeriod, ExportMovements, GetBalances, ListPostings, MarkDebtPaid, MarkRefundPaid, Page, RecordTransfer,
};
use onsale_api::problem::Problem;
use onsale_api::requests::{DebtPaid, Period, RefundPaid, require_text};
use onsale_api::responses::{Applied, Balances, PostingList, Settlement};
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{IdempotencyKey, PartnerId, SaleId};
use onsale_core::price::ShortString;
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::money::Creditor;
use onsale_domain::payments::slow::Transfer;
use onsale_prices::Currency;
use onsale_units::message;

use self::debts::DebtTotals;
use self::movements::Collector;
use crate::MoneyAdmin;
use crate::payment_list::ROWS_MAX;
use crate::refunds::orders::order_path;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::record_agent_payment);
    routes.add(MoneyAdmin::get_balances);
    routes.add(MoneyAdmin::list_postings);
    routes.add(MoneyAdmin::export_movements);
    routes.add(MoneyAdmin::record_transfer);
    routes.add(MoneyAdmin::close_period);
    routes.add(MoneyAdmin::mark_debt_paid);
    routes.add(MoneyAdmin::mark_refund_paid);
}

impl MoneyAdmin {
    async fn mark_debt_paid(
        &self,
        call: &Call,
        MarkDebtPaid { event_id, debt_id: Id(id), body: DebtPaid { kind, amount, early } }: MarkDebtPaid,
    ) -> Answer<Applied> {
        check_payment_report(call, &format!("/v1/events/{event_id}/debts/{}/paid", id_text(id)), &amount)?;
        let creditor = kind.creditor(id);
        let is_profit = matches!(creditor, Creditor::Reseller { .. });
        if is_profit && !early {
            self.check_profits_are_due(event_id).await?;
        }
        let choice = (is_profit && early).then_some("a resale profit is paid before the event has ended");
        self.mark_paid(event_id, call.key, creditor, &amount, choice.as_slice()).await
    }

    async fn mark_refund_paid(
        &self,
        call: &Call,
        MarkRefundPaid { event_id, order_id: order, body: RefundPaid { amount } }: MarkRefundPaid,
    ) -> Answer<Applied> {
        check_payment_report(call, &order_path(event_id, order, "refund-paid"), &amount)?;
        self.mark_paid(event_id, call.key, Creditor::Buyer { order }, &amount, &[]).await
    }

    /// Returns a copy of the ledger, and the end of each closed period.
    pub(crate) async fn read_ledger(
        &self,
        event_id: SaleId,
    ) -> Answer<(onsale_domain::money::ledger::Ledger, Vec<u64>)> {
        let read = self.node.query(event_id, |sale, _| {
            (sale.ledger().dated(&sale.extensions().clock_offsets), sale.after_sale_header().closed_ms.clone())
        });
        read.await
    }

    async fn get_balances(&self, _: &Call, GetBalances { event_id }: GetBalances) -> Answer<Balances> {
        let (ledger, closed_ms) = self.read_ledger(event_id).await?;
        let closed = closed_ms.iter().copied().map(time_text).collect();
        let balances = ledger::legs(&ledger, ledger.balances());
        Ok(Balances { imbalance: ledger.imbalance(), closed, balances })
    }

    async fn list_postings(
        &self,
        _: &Call,
        ListPostings { event_id, query: Page { after } }: ListPostings,
    ) -> Answer<PostingList> {
        let (ledger, _) = self.read_ledger(event_id).await?;
        let rows = (after..u32::MAX).take(ROWS_MAX).map_while(|number| ledger::posting(&ledger, number));
        Ok(PostingList { postings: rows.collect() })
    }

    /// Returns the settlement of a period. By default, it starts at the end of the previous closed period.
    pub fn settlement(&self, event_id: SaleId, period: Period) -> BoxFuture<'_, Answer<Settlement>> {
        Box::pin(async move {
            let (from_ms, until_ms) = period.bounds()?;
            let unknown_holders = self.record_holders(event_id).await?;
            let (ledger, closed_ms) = self.read_ledger(event_id).await?;
            let end_ms = until_ms.unwrap_or(u64::MAX);
            let read = self.node.query(event_id, move |sale, _| {
                (Arc::clone(&sale.extensions().holders), sale.organiser_keeps_tax(end_ms))
            });
            let (holders, organiser_keeps_tax) = read.await?;
            let from_ms = from_ms.or(closed_ms.iter().copied().rfind(|closed| *closed < end_ms));
            let (map, event) = (self.node.map(), self.node.event_entry(event_id)?);
            let mut organisers =
                Vec::from_iter(event.details.past.iter().map(|it| (it.until_ms, it.organiser.clone())));
            organisers.push((u64::MAX, event.organiser.clone()));
            let parties = ledger::Parties {
                agents: map
                    .sellers
                    .agents()
                    .filter(|it| it.is_own)
                    .map(|it| (PartnerId(it.partner_id), it.organiser.clone()))
                    .collect(),
                partners: map.partners.values().map(|it| (it.id, it.name.clone())).collect(),
                organisers,
                holders,
                organiser_keeps_tax,
            };
            let period_ms = from_ms.unwrap_or(0)..end_ms;
            let replica = self.node.replica(event_id)?;
            let sums = onsale_engine::account::partner_sums(&replica, period_ms.clone()).await;
            let partners = sums.map_err(|failure| self.node.read_failed(failure))?.amounts(&parties.partners);
            let settled = blocking(move || parties.settle(&ledger, period_ms)).await?;
            // Only the current debts are known, so they are left out of a period with an end, whose report must not change.
            let debts = match until_ms {
                Some(_) => Vec::new(),
                None => {
                    let owner = event.organiser.clone();
                    self.node.query(event_id, move |sale, _| DebtTotals::read(sale).rows(sale, &owner)).await?
                }
            };
            let past = event.details.past.iter().find(|it| end_ms <= it.until_ms);
            let zone = self.node.zone(event_id);
            Ok(Settlement {
                event_id: event_id.0,
                organiser: event.organiser_at(end_ms - 1).into(),
                time_zone: Some(past.map_or(zone.name(), |it| it.zone.as_str()).into()),
                from: from_ms.map(time_text),
                until: until_ms.map(time_text),
                is_closed: closed_ms.last().is_some_and(|closed| end_ms <= *closed),
                accounts: settled.accounts,
                parties: settled.parties,
                partners,
                payouts: settled.payouts,
                debts,
                unknown_holders: Some(unknown_holders),
            })
        })
    }

    /// Closes a settlement period. Without `until`, it ends now.
    async fn close_period(&self, call: &Call, ClosePeriod { event_id, body }: ClosePeriod) -> Answer<Applied> {
        let (None, until_ms) = body.bounds()? else {
            let reason = "from: is not allowed, because a period starts where the last closed period ends";
            return Err(Problem::bad_request(reason).into());
        };
        // The dates of recent postings may still change, and a closed period must not.
        if !self.node.parts.components.wall.is_confirmed() {
            return Err(conflict("cannot close a period while the time is provisional. See `onsale ctl clock`"));
        }
        self.record_holders(event_id).await?;
        self.node.run_service(event_id, call.key, Service::ClosePeriod { until_ms: until_ms.unwrap_or(0) }).await
    }

    async fn event_currency(&self, event_id: SaleId) -> Answer<Currency> {
        let list = self.node.query(event_id, |sale, _| sale.price_list()).await?;
        let currency = list.and_then(|(_, it)| Currency::from_code(&it.list.currency));
        Ok(currency.ok_or_else(|| Problem::rejected(Rejection::NoPrices))?)
    }

    async fn mark_paid(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        creditor: Creditor,
        amount: &str,
        unsafe_choices: &[&str],
    ) -> Answer<Applied> {
        let organiser = self.node.event_entry(event_id)?.organiser;
        let settle = move |amount| Service::SettleDebts { debts: vec![(creditor, amount)] };
        let record = Box::pin(self.run_with_typed_amount(event_id, key, amount, "still owed", settle));
        self.node.choose_unsafely(&organiser, unsafe_choices, record).await
    }

    async fn check_profits_are_due(&self, event_id: SaleId) -> Answer<()> {
        match self.node.query(event_id, debts::profits_due_ms).await? {
            Some(due_ms) => Err(conflict(message!("money.early", self.node.zone(event_id).format_time(due_ms as i64)))),
            None => Ok(()),
        }
    }

    /// Refuses a transfer after which the sellers that it has paid would still be listed as unpaid.
    async fn check_pays_all_profits(&self, event_id: SaleId, amount: i64) -> Answer<()> {
        self.check_profits_are_due(event_id).await?;
        if amount < self.node.query(event_id, |sale, _| sale.profit_owed()).await? {
            let reason = "amount: pays only some of the resale profits, and names no seller, so one could be paid twice. \
                 Record each payment with `onsale ctl money mark-paid`";
            return Err(conflict(reason));
        }
        Ok(())
    }

    /// Sends a command with an amount that a person typed. `limit` describes the maximum for the error message.
    pub(crate) async fn run_with_typed_amount(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        input: &str,
        limit: &str,
        service: impl FnOnce(i64) -> Service,
    ) -> Answer<Applied> {
        let currency = self.event_currency(event_id).await?;
        let amount = onsale_prices::amount(input, &currency)
            .map_err(|reason| Problem::bad_request(reason.prefixed("amount")))?;
        if amount <= 0 {
            return Err(Problem::bad_request(message!("money.positive").prefixed("amount")).into());
        }
        self.run_explaining_amount(event_id, key, service(amount), amount, limit).await
    }

    /// Sends a command, and says why its amount is refused.
    async fn run_explaining_amount(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        service: Service,
        amount: i64,
        limit: &str,
    ) -> Answer<Applied> {
        let order = match &service {
            Service::RefundAmount { order, .. } => Some(*order),
            Service::SettleDebts { debts } => debts.first().and_then(|(creditor, _)| creditor.order()),
            _ => None,
        };
        let mut answer = self.node.run_service(event_id, key, service).await;
        // `in_the_way` holds the rejection's details, in which `most` is the highest amount allowed.
        if let Err(Refusal::Problem(problem)) = &mut answer
            && problem.reason == "AMOUNT_NOT_ALLOWED"
            && let Some(max) = problem.in_the_way.get("most")
            && let Ok(max) = max.parse::<i64>()
        {
            let currency = self.event_currency(event_id).await?;
            let shown = currency.format_amount(max);
            // An amount within the maximum was refused for not being a multiple of the price step, which is the
            // rounding unit. For example, a step of 0.05 rules out 1.02.
            problem.detail = if max == 0 {
                format!("amount: nothing is {limit}. Check the ID, and whether it was already paid").into()
            } else if amount.saturating_abs() > max {
                message!("money.most", shown, limit)
            } else {
                problem.in_the_way.remove("most");
                let step = self.node.query(event_id, move |sale, _| sale.price_step(order));
                let step = currency.format_amount(step.await?);
                message!("money.step", step).prefixed("amount")
            };
        }
        answer
    }

    async fn record_transfer(
        &self,
        call: &Call,
        RecordTransfer { event_id, body: request }: RecordTransfer,
    ) -> Answer<Applied> {
        let currency = self.event_currency(event_id).await?;
        self.record_holders(event_id).await?;
        let holders = self.node.query(event_id, |sale, _| Arc::clone(&sale.extensions().holders)).await?;
        // The last fees and payouts of an account arrive after it was deleted.
        let provider = request.provider.as_deref().map(|name| {
            let known = holders.records.iter().find(|it| it.iban.is_empty() && it.provider.is(name));
            known.map_or_else(|| self.provider(event_id, name), |it| Ok(it.provider))
        });
        let provider = provider.transpose()?;
        let organiser = request.organiser.clone();
        let partner = request.partner_id.map(|id| self.partner_id(id)).transpose()?;
        let code = request.code.clone().unwrap_or_default();
        let mut service = request.into_service(&currency, provider, partner)?;
        if let Some(organiser) = organiser {
            self.direct_payout(event_id, &mut service, organiser.trim()).await?;
        }
        if let Service::RecordTransfer { transfer: Transfer::ResaleProfitPaid, amount: amount @ 1.., .. } = service {
            self.check_pays_all_profits(event_id, amount).await?;
        }
        // A voucher is identified by a key that is derived from its code, which needs the sale's state.
        if let Service::RecordTransfer { transfer: Transfer::VoucherSold { key: voucher, .. }, amount, .. } =
            &mut service
        {
            let lookup = self.node.query(event_id, move |sale, _| onsale_api::voucher::key_in(sale, &code));
            *voucher = lookup.await?;
            let amount = *amount;
            let limit = if amount < 0 { "left on the voucher" } else { "allowed" };
            return self.run_explaining_amount(event_id, call.key, service, amount, limit).await;
        }
        let applied = self.node.run_service(event_id, call.key, service).await?;
        // The account may be new to this event.
        self.record_holders(event_id).await?;
        Ok(applied)
    }

    /// An organiser may record this itself, because it cannot change what the platform owes.
    async fn record_agent_payment(
        &self,
        call: &Call,
        RecordAgentPayment { event_id, body: request }: RecordAgentPayment,
    ) -> Answer<Applied> {
        require_text("reference", &request.reference)?;
        let (map, event, id) = (self.node.map(), self.node.event_entry(event_id)?, request.partner_id);
        let is_own = map.sellers.owner(id).is_some_and(|it| call.caller.can_access(it) && event.has_belonged_to(it));
        if !is_own {
            let reason = "partner_id: is not one of the organiser's own agents. Other partners settle with the \
                 platform, so ask the operator to record their payments";
            return Err(Problem::bad_request(reason).into());
        }
        let currency = self.event_currency(event_id).await?;
        let amount = onsale_prices::signed_amount(&request.amount, &currency)
            .map_err(|reason| Problem::bad_request(reason.prefixed("amount")))?;
        let service = Service::RecordTransfer {
            // The prefix keeps these apart from the platform's references.
            reference: format!("agent {id}: {}", request.reference.trim()),
            transfer: Transfer::AgentPaidIn { partner: PartnerId(id) },
            amount,
        };
        self.node.run_service(event_id, call.key, service).await
    }

    /// Finds a provider that serves the event. An empty name selects the event's default.
    fn provider(&self, event_id: SaleId, name: &str) -> Result<ShortString, Problem> {
        let mut providers = self.node.providers().all();
        providers.retain(|provider| self.node.providers().serves(provider, event_id));
        let names: Vec<&str> = providers.iter().map(|it| it.name.as_str()).collect();
        let default = self.node.providers().of_event(event_id).into_iter().next();
        let unknown = || {
            Problem::bad_request(format!("provider: must be one of the configured providers: [{}]", names.join(", ")))
        };
        let found = providers.iter().find(|it| it.name.is(name)).or(default.as_ref().filter(|_| name.is_empty()));
        found.map(|it| it.name).ok_or_else(unknown)
    }

    /// Checks the ID of a seller that collects money, which includes the organiser's own counter.
    fn partner_id(&self, id: u32) -> Result<PartnerId, Problem> {
        let is_known = PartnerId(id) == OPERATOR || self.node.map().partners.contains_key(&id);
        is_known.then_some(PartnerId(id)).ok_or_else(|| Problem::bad_request("partner_id: there is no such partner"))
    }

    /// Returns Onsale's side of a reconciliation as NDJSON, with one order on each line.
    async fn export_movements(&self, _: &Call, ExportMovements { event_id, query }: ExportMovements) -> Answer<Reply> {
        let collector = match (query.partner_id, query.provider) {
            (Some(_), Some(_)) => {
                return Err(Problem::bad_request("specify either provider or partner_id, not both").into());
            }
            (Some(id), None) => Collector::Partner(self.partner_id(id)?),
            (None, Some(name)) if name == onsale_core::orders::Payment::BANK_TRANSFER => Collector::Provider(name),
            (None, name) => {
                // Prefer a provider named in the ledger, as its account may have been deleted. Then accept any
                // configured one, as a statement is also compared with events that its provider does not serve.
                let name = name.unwrap_or_default();
                let used = self.node.query(event_id, |sale, _| sale.ledger().providers()).await?;
                let found = used.into_iter().find(|it| it.is(&name));
                let found = found.or_else(|| Some(self.node.providers().get(&name)?.name));
                let provider = found.map_or_else(|| self.provider(event_id, &name), Ok)?;
                Collector::Provider(provider.as_str().to_owned())
            }
        };
        let replica = self.node.fresh_replica(event_id).await?;
        let (ledger, _) = self.read_ledger(event_id).await?;
        let times = Arc::new(blocking(move || movements::posting_times(&ledger)).await?);
        let mut lines = Vec::new();
        for first in (0..).step_by(PAGE_SIZE as usize) {
            let (collector, times) = (collector.clone(), Arc::clone(&times));
            let page = self.node.read(&replica, move |sale, _| {
                let orders =
                    (first..first + PAGE_SIZE).filter_map(|index| collector.order_at(event_id, sale, index, &times));
                // `None` ends the loop. An empty page does not, because all of its orders may belong to other
                // collectors.
                (first < collector.count(sale)).then(|| orders.collect::<Vec<_>>())
            });
            let Some(orders) = page.await? else { break };
            for order in orders {
                serde_json::to_writer(&mut lines, &order).map_err(internal)?;
                lines.push(b'\n');
            }
        }
        Ok(Reply::file("application/x-ndjson", lines))
    }
}

/// Validates and logs a report that a buyer was paid.
fn check_payment_report(call: &Call, path: &str, amount: &str) -> Result<(), Problem> {
    require_text("amount", amount)?;
    tracing::info!(target: STAFF_ACTIONS_TARGET, operator = call.caller.key_id, path, amount, "payment to a buyer reported");
    Ok(())
}
