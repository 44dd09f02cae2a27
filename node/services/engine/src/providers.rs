//! The configured payment providers: their checkout pages, their webhooks, and the calls that a sale's payment worker
//! makes to them. Sandbox providers are called from here, and real ones through [`LiveAccount`].

mod budget;
pub mod built_in;
mod changes;
pub mod comparison;
mod config;
mod failures;
pub mod page;
mod probe;
mod real;
mod refunds;
mod registry;
pub mod stored;
mod test_money;
pub mod unsettled;
pub mod watch;
mod webhooks;
mod wire;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use onsale_actors::payment_worker;
use onsale_auth::breaker::{Breaker, BreakerState};
use onsale_cluster::components::Net;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{ChargeName, Dispute, DisputeStage, Money};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_domain::command::{Command, Service};
use onsale_domain::money::ledger::holders::Holding;
use onsale_domain::orders::PaymentTask;
use onsale_payments::account::{Failure, PaymentTerms, Purchase, RefundRequest};
use onsale_payments::link::Link;
use onsale_payments::sandbox::{
    CreateRefund, DisputeState, PAGE, PAYMENTS, PaymentRequest, PaymentStatus, REFUNDS, RefundState,
};
use onsale_payments::signature::VerifyError;
use onsale_payments::signature::standard::{self, Headers, Key};
use onsale_payments::units::Units;
use onsale_payments::{ParsePaymentIdError, PaymentId};
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep_until, timeout};

use self::budget::{Budget, Priority};
pub use self::config::{PaymentConfig, ProviderConfig};
pub use self::real::LiveAccount;
pub use self::registry::Providers;
use self::unsettled::Work;
pub use self::webhooks::WebhookCounts;
use crate::forward::{ForwardedRequest, HttpForwarder};

/// Longer responses are discarded.
const RESPONSE_BYTES_MAX: usize = 1 << 20;

#[derive(Clone)]
pub struct Provider {
    pub name: ShortString,
    /// The base URL for buyers' browsers.
    page: String,
    /// The `host:port` that nodes call.
    address: String,
    key: Key,
    secret: String,
    units: Units,
    timeout: Duration,
    /// `None` for a sandbox.
    real: Option<Arc<LiveAccount>>,
    breaker: Breaker,
    budget: Arc<Budget>,
    webhooks: Arc<Mutex<webhooks::Webhooks>>,
}

impl PartialEq for Provider {
    fn eq(&self, other: &Provider) -> bool {
        let [left, right] = [self, other].map(|it| {
            let sandbox = (&it.address, &it.secret, &it.units, it.timeout);
            (it.name, &it.page, sandbox, &it.real, &it.breaker)
        });
        left == right
    }
}

impl Eq for Provider {}

impl std::fmt::Debug for Provider {
    /// Omits the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?} at {}", self.name, self.address)
    }
}

/// The settings of a checkout page, other than its price.
#[derive(Clone, Debug, Default)]
pub struct PageOptions {
    /// The URL to which the buyer returns.
    pub back: String,
    /// A query string of provider-specific options.
    pub options: String,
    pub purchase: Purchase,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WebhookError {
    #[error("{0}")]
    Signature(#[from] VerifyError),
    #[error("the provider's message has no valid payment status")]
    Unreadable,
    #[error("{0}")]
    NotOurs(#[from] ParsePaymentIdError),
}

impl Provider {
    pub fn new(config: &ProviderConfig, breaker: Breaker) -> Provider {
        let kind = config.account.as_ref().map(|account| account.kind());
        let budget = Arc::new(Budget::new(kind, config.requests_per_s));
        Provider {
            name: ShortString::new(&config.name).unwrap_or_default(),
            page: config.page.trim_end_matches('/').to_owned(),
            address: config.address.clone(),
            key: Key::read(&config.secret),
            secret: config.secret.clone(),
            units: Units(config.decimals.clone()),
            timeout: config.timeout(),
            real: LiveAccount::new(config, &breaker, &budget).map(Arc::new),
            breaker,
            budget,
            webhooks: Arc::default(),
        }
    }

    pub fn live_account(&self) -> Option<&Arc<LiveAccount>> {
        self.real.as_ref()
    }

    /// Returns whether an operator has opened the circuit breaker, so that no new payment may start.
    pub fn is_manually_disabled(&self) -> bool {
        self.breaker.current_state() == BreakerState::HeldOpen
    }

    /// Returns whether the provider does not respond, or does not let buyers start to pay.
    pub fn is_failing(&self) -> bool {
        let refuses = |real: &Arc<LiveAccount>| real.failed_starts.is_failing(Instant::now());
        match self.breaker.current_state() {
            BreakerState::Open | BreakerState::HalfOpen => true,
            BreakerState::Closed => self.live_account().is_some_and(refuses),
            BreakerState::HeldOpen => false,
        }
    }

    /// Loads the account's keys, if this is a real provider.
    pub fn open(&self) -> anyhow::Result<()> {
        match self.real.as_ref().map(|real| real.account()) {
            Some(Err(error)) => anyhow::bail!("payment provider {}: {error}", self.name.as_str()),
            _ => Ok(()),
        }
    }

    /// Returns the URL of an order's checkout page, or `None` if the provider cannot charge the amount.
    pub fn checkout_url(&self, terms: PaymentTerms, until_ms: u64, options: &PageOptions) -> Option<String> {
        if let Some(real) = &self.real {
            let link = Link {
                terms,
                until_s: until_ms / 1_000,
                back: options.back.clone(),
                code: String::new(),
                purchase: options.purchase.clone(),
            };
            return real.accepts(&link.terms).then(|| real.checkout_url(&link));
        }
        let request = PaymentRequest {
            payment: terms.id.to_string(),
            amount: self.units.to_provider(&terms.currency, terms.amount)?,
            currency: terms.currency,
            until_s: until_ms / 1_000,
            back: options.back.clone(),
            options: options.options.clone(),
        };
        let query = request.to_query(self.key.secret());
        Some(format!("{}{PAGE}?{query}", self.page))
    }

    /// Verifies a sandbox's webhook, and converts it to commands.
    pub fn read_sandbox_webhook(
        &self,
        headers: Headers<'_>,
        body: &[u8],
        now_ms: u64,
    ) -> Result<(PaymentId, Vec<Command<'static>>), WebhookError> {
        self.commands(&self.verify(headers, body, now_ms)?)
    }

    /// Checks the signature of a sandbox's webhook, and parses it.
    pub fn verify(&self, headers: Headers<'_>, body: &[u8], now_ms: u64) -> Result<PaymentStatus, WebhookError> {
        standard::check(&self.key, headers, body, now_ms / 1_000)?;
        serde_json::from_slice(body).map_err(|_| WebhookError::Unreadable)
    }

    /// Converts a payment's status to commands. Refunds are matched only by number: see [`Provider::check_refunds`].
    pub fn commands(&self, status: &PaymentStatus) -> Result<(PaymentId, Vec<Command<'static>>), WebhookError> {
        let id: PaymentId = status.payment.parse()?;
        let order = OrderId(id.order);
        let mut commands = Vec::with_capacity(1);
        for (remaining, charge) in (0..status.charges.len()).rev().zip(&status.charges) {
            let reference = PaymentReference::new(charge.id.as_bytes()).ok_or(WebhookError::Unreadable)?;
            let money = match self.units.from_provider(&charge.currency, charge.amount) {
                Some(amount) => Money::new(&charge.currency, amount),
                // The amount is not a whole number of our minor units, so it must not match any price.
                None => Money::new("", charge.amount),
            };
            let name = Box::new(ChargeName { provider: self.name, reference });
            commands.push(Command::RecordCharge {
                order,
                charge: name.clone(),
                money,
                // A closed payment is no longer polled. Only the last charge closes it, so that an interrupted
                // recording cannot miss one.
                is_open: status.is_open || remaining > 0,
            });
            commands.extend(refunds::failure_reason(order, &name, charge));
            // Refunds that were made directly at the provider.
            let outside = self.outside_refunds(order, &name, charge);
            for refund in charge.refunds.iter().filter(|it| it.state != RefundState::Pending) {
                let is_done = refund.state == RefundState::Done;
                commands.push(Command::RecordRefund { order, charge: name.clone(), number: refund.number, is_done });
            }
            if let Some(reported) = charge.dispute {
                let convert =
                    |amount| self.units.from_provider(&charge.currency, amount).ok_or(WebhookError::Unreadable);
                let stage = match reported.state {
                    DisputeState::Open => DisputeStage::Open,
                    DisputeState::Won => DisputeStage::Won,
                    DisputeState::Lost => DisputeStage::Lost,
                };
                let dispute = Dispute { stage, amount: convert(reported.amount)?, fee: convert(reported.fee)? };
                commands.push(Command::from(Service::RecordDispute { order, charge: *name, dispute }));
            }
            commands.extend(outside);
        }
        let refused = status.refusal.as_deref().map(onsale_domain::payments::PaymentNote::refused);
        let pending = status.is_processing.then_some(onsale_domain::payments::PaymentNote::Pending);
        for note in refused.into_iter().chain(pending) {
            commands.push(Command::from(Service::NotePayment { order, provider: self.name, note }));
        }
        if !status.is_open && status.charges.is_empty() {
            commands.push(Command::ClosePayment { order, provider: self.name });
        }
        Ok((id, commands))
    }
}

/// Calls providers for the payment workers of the sales that this node leads.
pub struct ProviderClient {
    pub providers: Providers,
    /// Private, because it has no TLS and so must not call other nodes.
    forward: HttpForwarder,
}

impl ProviderClient {
    pub fn new(providers: Providers, net: Arc<dyn Net>) -> ProviderClient {
        ProviderClient { providers, forward: HttpForwarder::new(net) }
    }

    /// Calls a sandbox provider, within its rate limit and circuit breaker. Returns `None` on any failure.
    async fn request<T: DeserializeOwned>(
        &self,
        provider: &Provider,
        method: &str,
        path: String,
        body: Bytes,
    ) -> Option<T> {
        let bearer = format!("Bearer {}", provider.secret);
        let request = ForwardedRequest {
            method: method.to_owned(),
            path_and_query: path.clone(),
            headers: vec![("authorization".into(), bearer), ("content-type".into(), "application/json".into())],
            body,
        };
        let priority = if method == "GET" { Priority::Poll } else { Priority::Bulk };
        let (budget, now) = (&provider.budget, Instant::now());
        let slot = budget.reserve(method, priority, now, now + wire::WAIT_MAX).ok()?;
        if slot > now {
            sleep_until(slot).await;
        }
        let permit = provider.breaker.admit_behind_probe().await.ok()?;
        if !budget.spend(method, priority, Instant::now()) {
            return None;
        }
        let mut has_answered = false;
        let fetch = async {
            let mut response = self.forward.send(&provider.address, request).await.ok()?;
            let mut text = Vec::new();
            while let Some(part) = response.body.recv().await {
                text.extend_from_slice(&part);
                if text.len() > RESPONSE_BYTES_MAX {
                    return None;
                }
            }
            has_answered = wire::is_up(response.status);
            let retry_after = response.headers.iter().find(|(name, _)| name == "retry-after");
            let retry_after = retry_after.map_or("", |(_, value)| value);
            let now = Instant::now();
            budget.observe(method, priority, response.status, retry_after, now);
            if response.status == 429 {
                return None;
            }
            if response.status != 200 {
                let (provider, status) = (provider.name.as_str(), response.status);
                tracing::warn!(provider, status, asked = path, "a payment provider refused a request");
                return None;
            }
            serde_json::from_slice(&text).ok()
        };
        let status = timeout(provider.timeout, fetch).await.ok().flatten();
        permit.record_outcome(has_answered);
        status
    }
}

#[async_trait]
impl payment_worker::Providers for ProviderClient {
    fn holdings(&self, sale: SaleId, currency: &str) -> Vec<Holding> {
        let offered = self.providers.of_event(sale).into_iter();
        offered.filter_map(|it| self.providers.holding(sale, it.name.as_str(), currency)).collect()
    }

    fn has_limits(&self, sale: SaleId) -> bool {
        self.providers.of_event(sale).iter().any(|it| it.budget.is_limited())
    }

    /// Returns the highest payment rate that keeps every provider within its limit. `recent` lists the providers that
    /// recent buyers chose.
    fn payments_per_minute(&self, sale: SaleId, recent: &[ShortString], is_admitting: bool) -> Option<u32> {
        let providers = self.providers.of_event(sale).into_iter();
        let rates = providers.filter_map(|provider| {
            // Until buyers have chosen, any account may get all of them.
            let share = match recent.iter().filter(|name| **name == provider.name).count() {
                _ if recent.is_empty() => 1.0,
                0 => return None,
                chosen => chosen as f64 / recent.len() as f64,
            };
            let budget = &provider.budget;
            let per_s = budget.payments_per_s(sale, is_admitting, Instant::now()) / share;
            per_s.is_finite().then(|| (per_s * 60.0).ceil() as u32)
        });
        rates.min()
    }

    async fn settle(
        &self,
        sale: SaleId,
        due: &PaymentTask,
        details: payment_worker::PaymentLookup,
    ) -> Option<Vec<Command<'static>>> {
        // A payment would take the number of a lost order, and a refund may have been paid already.
        if self.providers.is_reinstating() {
            return None;
        }
        if due.provider().is(onsale_core::orders::Payment::BANK_TRANSFER) {
            let reason = "this was paid by bank transfer. Transfer the money back, and record the refund";
            return Some(refunds::stop_commands(due, reason));
        }
        if due.provider().is(built_in::NAME) {
            return Some(built_in::settle(due));
        }
        let payment = PaymentId { event: sale.0, order: due.order().0 };
        let name = due.provider();
        let Some(provider) = self.providers.for_event(sale, name.as_str()) else {
            let reason = "the account was removed, or this node cannot open it";
            let failure = Failure::Unknown(reason.into());
            self.providers.unsettled().record(name.as_str(), Work::of(due), Some(payment), Some(&failure));
            return None;
        };
        let provider = &*provider;
        if self.providers.may_repeat_lost_refund(provider, due, details) {
            let reason = "UnionPay could pay a refund again that a restore has lost. This one follows as soon as its \
                statement for the day of the restore is compared";
            return Some(refunds::delay_commands(due, reason));
        }
        let mut status = match self.call(provider, payment, due, details).await? {
            Reply::Status(status) => status,
            Reply::Refused(reason) => return Some(refunds::stop_commands(due, &reason)),
            // The provider did respond, so other payments need not back off. This task remains due.
            Reply::Blocked(reason) => return Some(refunds::delay_commands(due, &reason)),
        };
        let mut lost = Vec::new();
        for charge in &mut status.charges {
            lost.extend(provider.check_due_refund(due, charge));
        }
        let (_, mut commands) = self.providers.commands(provider, &status).ok()?;
        commands.extend(lost);
        Some(commands)
    }
}

enum Reply {
    Status(PaymentStatus),
    /// The provider rejected the request, so it is not retried.
    Refused(String),
    /// The provider cannot execute the request yet, so it is retried later.
    Blocked(String),
}

impl ProviderClient {
    /// Polls, closes or refunds a payment at its provider. Returns `None` without a usable response.
    async fn call(
        &self,
        provider: &Provider,
        payment: PaymentId,
        due: &PaymentTask,
        details: payment_worker::PaymentLookup,
    ) -> Option<Reply> {
        if let Some(real) = &provider.real {
            // This only waits for the circuit breaker. The call acquires its own permit.
            drop(provider.breaker.admit_behind_probe().await.ok()?);
            let result = settle_at(real, payment, due, details).await;
            let (name, failure) = (provider.name.as_str(), result.as_ref().err());
            self.providers.unsettled().record(name, Work::of(due), Some(payment), failure);
            return match result {
                Ok(status) => Some(Reply::Status(status)),
                Err(Failure::Limited(_)) => None,
                Err(failure) => {
                    let provider = provider.name.as_str();
                    tracing::warn!(provider, %payment, why = %failure, "a call to a payment provider failed");
                    match failure {
                        Failure::Refused(reason) => Some(Reply::Refused(reason)),
                        Failure::Blocked(reason) => Some(Reply::Blocked(reason)),
                        _ => None,
                    }
                }
            };
        }
        let status: PaymentStatus = match due {
            // `Ask` polls the payment's status, or closes the payment if its time is over.
            PaymentTask::Poll { is_over: true, .. } => {
                self.request(provider, "POST", format!("{PAYMENTS}/{payment}/close"), Bytes::new()).await?
            }
            PaymentTask::Poll { is_over: false, .. } => {
                self.request(provider, "GET", format!("{PAYMENTS}/{payment}"), Bytes::new()).await?
            }
            PaymentTask::Refund { reference, number, money, is_part, .. } => {
                let refund = CreateRefund {
                    payment: payment.to_string(),
                    charge: String::from_utf8_lossy(reference.as_bytes()).into_owned(),
                    number: *number,
                    amount: if *is_part {
                        Some(provider.units.to_provider(money.currency(), money.amount)?)
                    } else {
                        None
                    },
                };
                let body = serde_json::to_vec(&refund).ok()?;
                self.request(provider, "POST", REFUNDS.to_owned(), body.into()).await?
            }
        };
        (status.payment.parse() == Ok(payment)).then_some(Reply::Status(status))
    }
}

async fn settle_at(
    real: &LiveAccount,
    payment: PaymentId,
    due: &PaymentTask,
    details: payment_worker::PaymentLookup,
) -> Result<PaymentStatus, Failure> {
    let terms = terms(payment, details.money, details.started_ms);
    match due {
        PaymentTask::Poll { is_over: false, .. } => real.poll_status(terms).await,
        PaymentTask::Poll { is_over: true, .. } => real.close(terms).await,
        PaymentTask::Refund { reference, number, money, .. } => {
            let refund = RefundRequest {
                terms,
                charge: String::from_utf8_lossy(reference.as_bytes()).into_owned(),
                number: *number,
                amount: money.amount,
                numbered_s: details.numbered_ms / 1_000,
            };
            real.refund(refund).await
        }
    }
}

/// Describes a payment in the form that providers take.
pub fn terms(id: PaymentId, money: Money, started_ms: u64) -> PaymentTerms {
    PaymentTerms { id, amount: money.amount, currency: money.currency().to_owned(), started_s: started_ms / 1_000 }
}

/// Encodes options as a query string.
pub fn options(named: &BTreeMap<&str, &str>) -> String {
    serde_urlencoded::to_string(named).unwrap_or_default()
}
