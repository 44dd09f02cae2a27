//! Redirects buyers to a payment provider, and handles their return and the provider's webhooks. Any node can serve
//! these requests.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::Payment;
use onsale_core::rejection::Rejection;
use onsale_domain::event::queries::EventQuery as _;
use onsale_domain::money::ledger::account_query::{GetPaymentAccounts, PaymentAccounts};
use onsale_domain::money::ledger::fee_query::{Fee, GetFee};
use onsale_engine::providers::unsettled::Work;
use onsale_engine::providers::{LiveAccount, Provider, Providers};
use onsale_payments::PaymentId;
use onsale_payments::account::wire::Message;
use onsale_payments::account::{Failure, NextAction, PaymentTerms, WebhookEvent, is_signature_test};
use onsale_payments::link::Link;
use onsale_payments::sandbox::PaymentStatus;

use crate::MoneyAdmin;
use crate::payment_outcome::Progress;

const READ_TIMEOUT: Duration = Duration::from_secs(2);
const CATCH_UP_DELAY: Duration = Duration::from_millis(20);
/// A buyer who comes straight from the shop arrives within this time.
const FIRST_VISIT_S: u64 = 5;

/// A payment provider other than the sandbox.
#[derive(Clone)]
pub struct Checkout {
    pub(crate) provider: Arc<Provider>,
    /// The client for the provider's account.
    pub real: Arc<LiveAccount>,
}

impl MoneyAdmin {
    pub fn checkout(&self, name: &str) -> Option<Checkout> {
        let provider = self.node.providers().get(name).filter(|_| !name.is_empty())?;
        Some(Checkout { real: Arc::clone(provider.live_account()?), provider })
    }

    /// Starts the payment of a link, and returns the page or QR code at which the buyer pays.
    ///
    /// The error is `Busy` at a rate limit, `BadRequest` if the provider has refused the payment permanently,
    /// `Conflict` if the account currently takes no payments, and `AlreadyExists` if the payment is open on another
    /// device.
    pub fn start_payment<'a>(
        &'a self,
        checkout: &'a Checkout,
        link: &'a Link,
    ) -> BoxFuture<'a, Result<NextAction, Problem>> {
        Box::pin(async move {
            let is_late = self.node.now_ms() / 1_000 >= link.until_s;
            if is_late || self.has_payment_ended(&link.terms).await {
                return Ok(NextAction::Ended);
            }
            // The link already carries the provider's QR code, so no call is needed.
            if !link.code.is_empty() {
                return Ok(NextAction::Code(link.code.clone()));
            }
            let fee = self.recorded_fee(checkout, &link.terms).await?;
            let result = checkout.real.begin(link.terms.clone(), link.until_s, link.purchase.clone(), fee).await;
            // The link may be older than the account's key, and the response may be the first sign of test mode.
            if self.node.providers().is_barred(&checkout.provider, SaleId(link.terms.id.event)) {
                return self.end_refused(checkout, &link.terms, Providers::BARRED.into()).await;
            }
            match result {
                Ok(target) => {
                    // `mobile_ip` is set for a phone, which should get the mobile payment page (WeChat Pay's "H5").
                    if matches!(target, NextAction::Code(_))
                        && link.purchase.mobile_ip.is_some()
                        && checkout.real.has_mobile_page()
                    {
                        tracing::warn!(
                            provider = checkout.provider.name.as_str(), payment = %link.terms.id,
                            "a phone got a QR code because H5 was refused. Unless the payment began on a \
                             computer, check the account's H5 contract, and that the proxy sends X-Forwarded-For"
                        );
                    }
                    Ok(target)
                }
                Err(failure @ Failure::BegunElsewhere) => Err(Problem::new(Reason::AlreadyExists, failure.to_string())),
                Err(failure) => {
                    let problem = checkout.to_problem(&failure);
                    match failure {
                        Failure::Refused(reason) => self.end_refused(checkout, &link.terms, reason).await,
                        Failure::Blocked(_) => Err(Problem::new(Reason::Conflict, problem.detail)),
                        _ => Err(problem),
                    }
                }
            }
        })
    }

    /// Returns whether a payment is known to have ended. A first visit does not wait for another node to say so.
    async fn has_payment_ended(&self, terms: &PaymentTerms) -> bool {
        let is_first_visit = (self.node.now_ms() / 1_000).saturating_sub(terms.started_s) < FIRST_VISIT_S;
        if is_first_visit && self.node.router().sales.get(SaleId(terms.id.event)).is_none() {
            return false;
        }
        self.payment_progress(terms.id).await.is_some_and(|it| !it.is_awaited)
    }

    /// Returns the platform's fee that the ledger will post, or `None` if that is certainly the account's current one.
    async fn recorded_fee(&self, checkout: &Checkout, terms: &PaymentTerms) -> Result<Option<i64>, Problem> {
        if checkout.real.connect().is_none() {
            return Ok(None);
        }
        // An account in the configuration file has no time of change, and may differ between nodes.
        let changed_ms =
            (self.node.map().payment_accounts).get(checkout.provider.name.as_str()).map(|it| it.changed_at_ms);
        if changed_ms.is_some_and(|at_ms| at_ms == 0 || at_ms / 1_000 < terms.started_s) {
            return Ok(None);
        }
        let (event, order) = (SaleId(terms.id.event), OrderId(terms.id.order));
        let read = async {
            loop {
                match self.read_fee(event, GetFee { order, changed_ms }).await? {
                    Ok(Fee::Recorded { amount }) => return Some(Some(amount)),
                    Ok(Fee::Current) | Err(_) => return Some(None),
                    // The event's payment worker is about to record it.
                    Ok(Fee::Unrecorded) => tokio::time::sleep(CATCH_UP_DELAY).await,
                }
            }
        };
        let fee = tokio::time::timeout(READ_TIMEOUT, read).await.ok().flatten();
        let reason = "the payment's fee has not been recorded yet. Try again shortly";
        fee.ok_or_else(|| Problem::new(Reason::Busy, reason))
    }

    /// Asks this node's replica, or the event's leader if no replica here knows the payment.
    async fn read_fee(&self, event: SaleId, query: GetFee) -> Option<Result<Fee, Rejection>> {
        if let Some(replica) = self.node.router().sales.get(event)
            && let Ok(Ok(fee)) = replica.read(move |sale| query.run(sale, 0)).await
        {
            return Some(Ok(fee));
        }
        Box::pin(self.node.try_event_query(event, query)).await.ok()
    }

    /// Ends a payment that the provider refuses. Its hold stays, so the buyer can choose another method.
    async fn end_refused(
        &self,
        checkout: &Checkout,
        terms: &PaymentTerms,
        reason: String,
    ) -> Result<NextAction, Problem> {
        // An earlier visit may have opened a page, which may even be paid.
        let mut status = match checkout.real.close_for_buyer(terms.clone()).await {
            Ok(status) => status,
            Err(Failure::Refused(_)) => PaymentStatus { payment: terms.id.to_string(), ..PaymentStatus::default() },
            Err(failure) => return Err(checkout.to_problem(&failure)),
        };
        let is_unpaid = status.charges.is_empty() && !status.is_processing;
        status.refusal = is_unpaid.then(|| reason.clone());
        self.record_status(&checkout.provider, status).await?;
        if is_unpaid { Err(Problem::bad_request(reason)) } else { Ok(NextAction::Ended) }
    }

    /// Polls the provider when a buyer returns from its page, so that the shop sees the order as paid.
    /// Returns whether the provider confirms that no money is paid or on its way.
    pub fn record_return<'a>(
        &'a self,
        checkout: &'a Checkout,
        terms: PaymentTerms,
    ) -> BoxFuture<'a, Result<bool, Problem>> {
        Box::pin(async move {
            // Polling may capture the money. If the payment cannot be read, leave that to the leader's payment worker.
            if self.awaited_terms(terms.id).await.is_none() {
                return Ok(false);
            }
            let status =
                checkout.real.poll_after_return(terms).await.map_err(|failure| checkout.to_problem(&failure))?;
            let is_unpaid = status.charges.is_empty() && !status.is_processing;
            self.record_status(&checkout.provider, status).await?;
            Ok(is_unpaid)
        })
    }

    /// Records a webhook, and returns the HTTP status and body that the provider expects.
    pub fn handle_webhook<'a>(
        &'a self,
        checkout: &'a Checkout,
        webhook: Message,
    ) -> BoxFuture<'a, Result<(u16, &'static str), Problem>> {
        Box::pin(async move {
            let is_test = is_signature_test(&webhook);
            let event = checkout.real.parse_webhook(webhook).await;
            match &event {
                Ok(_) => checkout.provider.note_accepted_webhook(),
                // The provider will retry, and that may succeed.
                Err(Failure::Unknown(_) | Failure::Limited(_)) => {}
                Err(Failure::Signature(_)) if is_test => {}
                Err(failure @ Failure::Signature(_)) => checkout.provider.note_rejected_webhook(failure),
                // The webhook is genuine, so the account is the cause.
                Err(failure) => {
                    checkout.provider.note_rejected_webhook(failure);
                    let name = checkout.provider.name.as_str();
                    self.node.providers().unsettled().record(name, Work::Webhook, None, Some(failure));
                }
            }
            let (event, receipt) = event.map_err(|failure| match failure {
                Failure::Signature(error) => Problem::new(Reason::Unauthenticated, error.to_string()),
                failure => checkout.to_problem(&failure),
            })?;
            match event {
                // The webhook reports the payment's current status.
                WebhookEvent::Status(status) => self.record_reported(&checkout.provider, status).await?,
                WebhookEvent::Approved(payment) => {
                    // If the payment cannot be read, the leader's payment worker captures it.
                    if let Some(terms) = self.awaited_terms(payment).await
                        && self.may_report(&checkout.provider, payment).await?
                    {
                        self.record_return(checkout, terms).await?;
                    }
                }
                WebhookEvent::Nothing => {}
            }
            Ok(receipt)
        })
    }

    /// Records a webhook's status. Money that cannot be recorded raises an alert, because no poll may ever find it.
    async fn record_reported(&self, provider: &Provider, status: PaymentStatus) -> Result<(), Problem> {
        let paid = status.payment.parse::<PaymentId>().ok().filter(|_| !status.charges.is_empty());
        let result = self.record_status(provider, status).await;
        if paid.is_some() {
            let (unsettled, name) = (self.node.providers().unsettled(), provider.name.as_str());
            let failure = result.as_ref().err().map(|it| Failure::Unknown(it.detail.to_string()));
            unsettled.record(name, Work::Webhook, paid, failure.as_ref());
            if result.is_ok() {
                unsettled.record(name, Work::Payment, paid, None);
            }
        }
        result
    }

    async fn awaited_terms(&self, id: PaymentId) -> Option<PaymentTerms> {
        let Progress { is_awaited, amount, currency, started_s, .. } = self.payment_progress(id).await?;
        is_awaited.then_some(PaymentTerms { id, amount, currency, started_s })
    }

    /// Reads a payment from this node's replica, which may lag or be missing.
    pub(crate) async fn local_payment(&self, id: PaymentId) -> Option<Payment> {
        let replica = self.node.router().sales.get(SaleId(id.event))?;
        let read = replica.read(move |sale| sale.payment(OrderId(id.order)).cloned());
        tokio::time::timeout(READ_TIMEOUT, read).await.ok()?.ok()?
    }

    /// Returns the account that receives a webhook. A Stripe platform's endpoint serves all its connected accounts.
    pub fn webhook_receiver(&self, endpoint: Checkout, webhook: &Message) -> Checkout {
        let connected = self.node.providers().connected_account(endpoint.provider.name.as_str(), webhook);
        connected.and_then(|name| self.checkout(&name)).unwrap_or(endpoint)
    }

    /// Returns whether to trust an account's report on a payment. A valid signature is not enough, because the
    /// account's organiser knows its secrets.
    pub(crate) async fn may_report(&self, provider: &Provider, id: PaymentId) -> Result<bool, Problem> {
        let (providers, sale, map) = (self.node.providers(), SaleId(id.event), self.node.map());
        let may_collect = providers.may_collect(provider, sale);
        // Without organisers' own accounts, every account is from the operator's configuration, and trusted.
        if may_collect && map.payment_accounts.is_empty() {
            return Ok(true);
        }
        if !providers.serves(provider, sale) {
            return Ok(false);
        }
        let mut accounts = self.local_payment(id).await.as_ref().map(PaymentAccounts::of);
        // The answer may depend on which account the payment used. A node without a replica asks the event's leader.
        if accounts.is_none()
            && (!may_collect || providers.is_ambiguous(provider, sale))
            && map.sales.contains_key(&id.event)
            && self.node.router().sales.get(sale).is_none()
        {
            let read = Box::pin(self.node.try_event_query(sale, GetPaymentAccounts { order: OrderId(id.order) })).await;
            let unanswered = |_| Problem::new(Reason::NotReady, "the event's leader did not answer. Try again");
            accounts = read.map_err(unanswered)?.ok();
        }
        let Some(PaymentAccounts { own, collectors }) = accounts else { return Ok(may_collect) };
        let name = provider.name.as_str();
        let is_payments_account = own == name || collectors.iter().any(|it| it == name);
        // Another account may report only if neither it nor the payment's account belongs to an organiser. An organiser
        // can connect one merchant twice. Each charge would then be reported twice, and refunded as a duplicate.
        let involves_organiser_account = [own.as_str(), name].iter().any(|it| map.payment_accounts.contains_key(*it));
        Ok(is_payments_account || may_collect && !involves_organiser_account)
    }
}

impl Checkout {
    fn to_problem(&self, failure: &Failure) -> Problem {
        let provider = self.provider.name.as_str();
        if let Failure::Limited(_) = failure {
            let detail = format!("the payment provider {provider:?} is at its rate limit. Try again shortly");
            return Problem::new(Reason::Busy, detail);
        }
        tracing::warn!(provider, why = %failure, "a call to a payment provider failed");
        let detail =
            format!("the payment provider {provider:?} did not respond or refused the request. Try again later");
        Problem::new(Reason::NodeUnreachable, detail)
    }
}
