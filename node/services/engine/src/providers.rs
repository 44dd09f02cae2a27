//! Payment providers as the nodes are configured with them: where buyers pay, what their news say, and what a sale's
//! cashier does there. The sandbox is called from here, and real providers through [`Real`].

mod budget;
pub mod built_in;
mod config;
mod failures;
pub mod page;
mod real;
mod refunds;
mod registry;
pub mod stored;
pub mod watch;
mod webhooks;
mod wire;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use actors::payment_worker;
use async_trait::async_trait;
use bytes::Bytes;
use domain::command::{Command, PaymentReference, Service};
use domain::ids::{OrderId, SaleId};
use domain::price::Word;
use domain::sale::Due;
use domain::{ChargeName, Dispute, DisputeStage, Money};
use onsale_auth::breaker::{Breaker, Standing as BreakerStanding};
use payments::account::{Failure, Purchase, Refunding, Terms};
use payments::link::Link;
use payments::sandbox::{
    Ask, AskRefund, DisputeState, PAGE, PAYMENTS, REFUNDS, Refund, RefundState, Standing,
};
use payments::signature::Fault;
use payments::signature::standard::{self, Headers, Key};
use payments::units::Units;
use payments::{NoPaymentId, PaymentId};
use tokio::time::{Instant, sleep_until, timeout};

use self::budget::{Budget, Priority};
use crate::forward::{Forward, Hop};

pub use self::config::PaymentConfig;
pub use self::config::ProviderConfig;
pub use self::real::Real;
pub use self::registry::Providers;
pub use self::webhooks::WebhookCounts;

const LOG_TARGET: &str = "onsale::providers";

/// Longer answers are none.
const ANSWER_BYTES_MAX: usize = 1 << 20;

#[derive(Clone)]
pub struct Provider {
    pub name: Word,
    /// Where buyers' browsers find it.
    page: String,
    /// Where nodes do: `host:port`.
    address: String,
    key: Key,
    secret: String,
    units: Units,
    /// The time that a sandbox may take to answer.
    answer_limit: Duration,
    /// `None`: it is a sandbox.
    real: Option<Arc<Real>>,
    breaker: Breaker,
    budget: Arc<Budget>,
    webhooks: Arc<Mutex<webhooks::Webhooks>>,
}

impl PartialEq for Provider {
    fn eq(&self, other: &Provider) -> bool {
        let [ours, theirs] = [self, other].map(|it| {
            let sandbox = (&it.address, &it.units, it.answer_limit);
            (
                it.name,
                &it.page,
                &it.secret,
                sandbox,
                &it.real,
                &it.breaker,
            )
        });
        ours == theirs
    }
}

impl Eq for Provider {}

impl std::fmt::Debug for Provider {
    /// Without its secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?} at {}", self.name, self.address)
    }
}

/// What a buyer's page is to say beside the price.
#[derive(Clone, Debug, Default)]
pub struct PageOptions {
    pub back: String,
    /// As `name=value&…`.
    pub options: String,
    pub purchase: Purchase,
}

/// Why news of a provider are not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotTaken {
    #[error("{0}")]
    Signature(#[from] Fault),
    #[error("the provider's message has no valid payment status")]
    Unreadable,
    #[error("{0}")]
    NotOurs(#[from] NoPaymentId),
}

impl Provider {
    pub fn new(config: &ProviderConfig, breaker: Breaker) -> Provider {
        let kind = config.account.as_ref().map(|account| account.kind());
        let budget = Arc::new(Budget::new(kind, config.requests_per_s));
        Provider {
            name: Word::new(&config.name).unwrap_or_default(),
            page: config.page.trim_end_matches('/').to_owned(),
            address: config.address.clone(),
            key: Key::read(&config.secret),
            secret: config.secret.clone(),
            units: Units(config.decimals.clone()),
            answer_limit: config.timeout(),
            real: Real::of(config, &breaker, &budget).map(Arc::new),
            breaker,
            budget,
            webhooks: Arc::default(),
        }
    }

    pub fn real(&self) -> Option<&Arc<Real>> {
        self.real.as_ref()
    }

    /// Returns whether an operator has opened its breaker: no payment is to begin there.
    pub fn is_held_off(&self) -> bool {
        self.breaker.standing() == BreakerStanding::HeldOpen
    }

    /// Returns whether the provider does not respond, or does not let buyers start to pay.
    #[doc(hidden)]
    pub fn is_failing(&self) -> bool {
        let refuses = |real: &Arc<Real>| real.failed_starts.is_failing(Instant::now());
        match self.breaker.standing() {
            BreakerStanding::Open | BreakerStanding::HalfOpen => true,
            BreakerStanding::Closed => self.real().is_some_and(refuses),
            BreakerStanding::HeldOpen => false,
        }
    }

    /// Reads the keys of its account, if it has one.
    pub fn open(&self) -> anyhow::Result<()> {
        match self.real.as_ref().map(|real| real.account()) {
            Some(Err(why)) => anyhow::bail!("payment provider {}: {why}", self.name.as_str()),
            _ => Ok(()),
        }
    }

    /// Returns the address of the page on which an order is paid; `None`: the provider cannot take such an amount.
    pub fn page(&self, terms: Terms, until_ms: u64, wishes: &PageOptions) -> Option<String> {
        if let Some(real) = &self.real {
            let link = Link {
                terms,
                until_s: until_ms / 1_000,
                back: wishes.back.clone(),
                code: String::new(),
                purchase: wishes.purchase.clone(),
            };
            return real.takes(&link.terms).then(|| real.page(&link));
        }
        let ask = Ask {
            payment: terms.id.to_string(),
            amount: self.units.to_provider(&terms.currency, terms.amount)?,
            currency: terms.currency,
            until_s: until_ms / 1_000,
            back: wishes.back.clone(),
            options: wishes.options.clone(),
        };
        let query = ask.to_query(self.key.secret());
        Some(format!("{}{PAGE}?{query}", self.page))
    }

    /// Reads the news of a sandbox, if they are its own.
    pub fn read(
        &self,
        headers: Headers<'_>,
        body: &[u8],
        now_ms: u64,
    ) -> Result<(PaymentId, Vec<Command<'static>>), NotTaken> {
        self.commands(&self.verify(headers, body, now_ms)?)
    }

    /// Checks the signature of a sandbox's webhook, and parses it.
    pub fn verify(
        &self,
        headers: Headers<'_>,
        body: &[u8],
        now_ms: u64,
    ) -> Result<Standing, NotTaken> {
        standard::check(&self.key, headers, body, now_ms / 1_000)?;
        serde_json::from_slice(body).map_err(|_| NotTaken::Unreadable)
    }

    /// Says what a sale has to record of a payment. Refunds go by their numbers alone: see [`Provider::check_refunds`].
    pub fn commands(
        &self,
        standing: &Standing,
    ) -> Result<(PaymentId, Vec<Command<'static>>), NotTaken> {
        let id: PaymentId = standing.payment.parse()?;
        let order = OrderId(id.order);
        let mut commands = Vec::with_capacity(1);
        for (left, charge) in (0..standing.charges.len()).rev().zip(&standing.charges) {
            let reference = PaymentReference::new(charge.id.as_bytes());
            let reference = reference.ok_or(NotTaken::Unreadable)?;
            let amount = self.units.from_provider(&charge.currency, charge.amount);
            let money = match amount {
                Some(amount) => Money::new(&charge.currency, amount),
                // No whole number of ours, so it fits no price.
                None => Money::new("", charge.amount),
            };
            let name = Box::new(ChargeName {
                provider: self.name,
                reference,
            });
            commands.push(Command::RecordCharge {
                order,
                charge: name.clone(),
                money,
                // Nobody asks about a payment that is closed: only the last charge closes it, so that none is missed when
                // recording breaks off.
                is_open: standing.is_open || left > 0,
            });
            commands.extend(refunds::failure_reason(order, &name, charge));
            let outside = self.outside_refunds(order, &name, charge);
            let ended =
                charge
                    .refunds
                    .iter()
                    .filter_map(|Refund { number, state, .. }| match state {
                        RefundState::Pending => None,
                        RefundState::Done => Some((*number, true)),
                        RefundState::Failed => Some((*number, false)),
                    });
            commands.extend(ended.map(|(number, is_done)| Command::RecordRefund {
                order,
                charge: name.clone(),
                number,
                is_done,
            }));
            if let Some(told) = charge.dispute {
                let ours = |amount| {
                    self.units
                        .from_provider(&charge.currency, amount)
                        .ok_or(NotTaken::Unreadable)
                };
                let stage = match told.state {
                    DisputeState::Open => DisputeStage::Open,
                    DisputeState::Won => DisputeStage::Won,
                    DisputeState::Lost => DisputeStage::Lost,
                };
                let dispute = Dispute {
                    stage,
                    amount: ours(told.amount)?,
                    fee: ours(told.fee)?,
                };
                commands.push(
                    Service::RecordDispute {
                        order,
                        charge: *name,
                        dispute,
                    }
                    .into(),
                );
            }
            commands.extend(outside);
        }
        let refused = standing
            .refusal
            .as_deref()
            .map(domain::PaymentNote::refused);
        let pending = standing
            .is_processing
            .then_some(domain::PaymentNote::Pending);
        for note in refused.into_iter().chain(pending) {
            commands.push(
                Service::NotePayment {
                    order,
                    provider: self.name,
                    note,
                }
                .into(),
            );
        }
        if !standing.is_open && standing.charges.is_empty() {
            let provider = self.name;
            commands.push(Command::ClosePayment { order, provider });
        }
        Ok((id, commands))
    }
}

/// Calls providers for the cashiers of the sales that this node leads.
pub struct ProviderClient {
    pub providers: Providers,
    pub forward: Forward,
}

impl ProviderClient {
    async fn ask(
        &self,
        provider: &Provider,
        method: &str,
        path: String,
        body: Bytes,
    ) -> Option<Standing> {
        let asked = path.clone();
        let hop = Hop {
            method: method.to_owned(),
            path_and_query: path,
            headers: vec![
                (
                    "authorization".into(),
                    format!("Bearer {}", provider.secret),
                ),
                ("content-type".into(), "application/json".into()),
            ],
            body,
        };
        let priority = if method == "GET" {
            Priority::Poll
        } else {
            Priority::Bulk
        };
        let (budget, now) = (&provider.budget, Instant::now());
        let turn = budget
            .reserve(method, priority, now, now + wire::PATIENCE)
            .ok()?;
        if turn > now {
            sleep_until(turn).await;
        }
        let permit = provider.breaker.admit_behind_probe().await.ok()?;
        if !budget.spend(method, priority, Instant::now()) {
            return None;
        }
        let mut has_answered = false;
        let whole = async {
            let mut passed = self.forward.send(&provider.address, hop).await.ok()?;
            let mut text = Vec::new();
            while let Some(part) = passed.body.recv().await {
                text.extend_from_slice(&part);
                if text.len() > ANSWER_BYTES_MAX {
                    return None;
                }
            }
            has_answered = wire::is_up(passed.status);
            let retry_after = passed
                .headers
                .iter()
                .find(|(name, _)| name == "retry-after");
            let retry_after = retry_after.map_or("", |(_, value)| value);
            budget.observe(method, priority, passed.status, retry_after, Instant::now());
            if passed.status == 429 {
                return None;
            }
            if passed.status != 200 {
                let (provider, status) = (provider.name.as_str(), passed.status);
                tracing::warn!(target: LOG_TARGET, provider, status, asked, "a payment provider refused a request");
                return None;
            }
            serde_json::from_slice(&text).ok()
        };
        let standing = timeout(provider.answer_limit, whole).await.ok().flatten();
        permit.settle(has_answered);
        standing
    }
}

#[async_trait]
impl payment_worker::Providers for ProviderClient {
    fn has_limits(&self, sale: SaleId) -> bool {
        self.providers
            .of_event(sale)
            .iter()
            .any(|it| it.budget.is_limited())
    }

    fn payments_per_minute(
        &self,
        sale: SaleId,
        recent: &[Word],
        is_admitting: bool,
    ) -> Option<u32> {
        let rates = self
            .providers
            .of_event(sale)
            .into_iter()
            .filter_map(|provider| {
                // Until buyers have chosen, any account may get all of them.
                let share = match recent.iter().filter(|name| **name == provider.name).count() {
                    _ if recent.is_empty() => 1.0,
                    0 => return None,
                    chosen => chosen as f64 / recent.len() as f64,
                };
                let per_s = provider
                    .budget
                    .payments_per_s(sale.0, is_admitting, Instant::now())
                    / share;
                per_s.is_finite().then(|| (per_s * 60.0).ceil() as u32)
            });
        rates.min()
    }

    async fn settle(
        &self,
        sale: SaleId,
        due: &Due,
        told: payment_worker::Terms,
    ) -> Option<Vec<Command<'static>>> {
        if due.provider().is(domain::Payment::BANK_TRANSFER) {
            let reason =
                "this was paid by bank transfer. Transfer the money back, and record the refund";
            return Some(refunds::stop(due, reason));
        }
        if due.provider().is(built_in::NAME) {
            return Some(built_in::settle(due));
        }
        let provider = &*self.providers.for_event(sale, due.provider().as_str())?;
        let order = due.order().0;
        let payment = PaymentId {
            event: sale.0,
            order,
        };
        let mut standing = match self.call(provider, payment, due, told).await? {
            Reply::Stands(standing) => standing,
            Reply::Refused(why) => return Some(refunds::stop(due, &why)),
            // This is an answer, so other payments go on at full pace. The step stays due.
            Reply::Blocked(why) => return Some(refunds::delay(due, &why)),
        };
        for charge in &mut standing.charges {
            let paid = self.paid_refund(provider, payment, due, told, charge).await;
            // Every other refund that is owed has a step of its own, which knows its amount.
            refunds::keep_paid(charge, |refund| Some(refund.number) == paid);
        }
        Some(provider.commands(&standing).ok()?.1)
    }
}

enum Reply {
    Stands(Standing),
    Refused(String),
    Blocked(String),
}

impl ProviderClient {
    /// Takes one step at a provider. Returns `None` without a usable answer.
    async fn call(
        &self,
        provider: &Provider,
        payment: PaymentId,
        due: &Due,
        told: payment_worker::Terms,
    ) -> Option<Reply> {
        if let Some(real) = &provider.real {
            // Gives the permit back: the step takes its own.
            drop(provider.breaker.admit_behind_probe().await.ok()?);
            return match settle_at(real, payment, due, told).await {
                Ok(standing) => Some(Reply::Stands(standing)),
                Err(Failure::Limited(_)) => None,
                Err(why) => {
                    let provider = provider.name.as_str();
                    tracing::warn!(target: LOG_TARGET, provider, %payment, %why, "a call to a payment provider failed");
                    match why {
                        Failure::Refused(why) => Some(Reply::Refused(why)),
                        Failure::Blocked(why) => Some(Reply::Blocked(why)),
                        _ => None,
                    }
                }
            };
        }
        let standing = match due {
            Due::Ask { is_over, .. } => {
                let path = format!("{PAYMENTS}/{payment}");
                match is_over {
                    false => self.ask(provider, "GET", path, Bytes::new()).await?,
                    true => {
                        let path = format!("{path}/close");
                        self.ask(provider, "POST", path, Bytes::new()).await?
                    }
                }
            }
            Due::Refund {
                reference,
                number,
                money,
                is_part,
                ..
            } => {
                let ask = AskRefund {
                    payment: payment.to_string(),
                    charge: String::from_utf8_lossy(reference.as_bytes()).into_owned(),
                    number: *number,
                    amount: if *is_part {
                        Some(provider.units.to_provider(money.currency(), money.amount)?)
                    } else {
                        None
                    },
                };
                let body = serde_json::to_vec(&ask).ok()?;
                self.ask(provider, "POST", REFUNDS.to_owned(), body.into())
                    .await?
            }
        };
        (standing.payment.parse() == Ok(payment)).then_some(Reply::Stands(standing))
    }
}

async fn settle_at(
    real: &Real,
    payment: PaymentId,
    due: &Due,
    told: payment_worker::Terms,
) -> Result<Standing, Failure> {
    let terms = terms(payment, told.money, told.started_ms);
    match due {
        Due::Ask { is_over: false, .. } => real.ask(terms).await,
        Due::Ask { is_over: true, .. } => real.close(terms).await,
        Due::Refund {
            reference,
            number,
            money,
            ..
        } => {
            let refund = Refunding {
                terms,
                charge: String::from_utf8_lossy(reference.as_bytes()).into_owned(),
                number: *number,
                amount: money.amount,
                numbered_s: told.numbered_ms / 1_000,
            };
            real.refund(refund).await
        }
    }
}

/// Returns a payment as providers are told it.
pub fn terms(id: PaymentId, money: Money, started_ms: u64) -> Terms {
    Terms {
        id,
        amount: money.amount,
        currency: money.currency().to_owned(),
        started_s: started_ms / 1_000,
    }
}

/// Options of a payment as a page takes them.
pub fn options(named: &BTreeMap<&str, &str>) -> String {
    serde_urlencoded::to_string(named).unwrap_or_default()
}
