//! An async wrapper around an account at a real payment provider. It loads the keys once, and runs each *step* (a
//! blocking operation of one or more requests) on a bounded number of threads.
//!
//! [`PaymentTerms`] identify one payment, with its amount and currency. The [`Budget`] keeps requests within the provider's
//! rate limit.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use onsale_auth::breaker::Breaker;
use onsale_payments::account::probe::Probe;
use onsale_payments::account::wire::Message;
use onsale_payments::account::{
    Account, AccountConfig, AccountContext, Date, Failure, NextAction, PaymentTerms, Purchase, RefundRequest,
    WebhookEvent,
};
use onsale_payments::link::Link;
use onsale_payments::sandbox::PaymentStatus;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout, timeout_at};

use super::ProviderConfig;
use super::budget::{Budget, Priority};
use super::failures::FailedStarts;
use super::wire::{Https, WAIT_MAX, exhausted, is_up, run_step};

/// The maximum concurrent steps at each priority: buyer, bulk and poll. Webhooks have their own limit, because anyone
/// can send one.
const STEPS_MAX: [usize; 3] = [64, 32, 8];
const WEBHOOKS_MAX: usize = 32;
/// Apart from waiting for the budget, a step may take as long as this many requests.
const REQUESTS_PER_STEP: u32 = 6;
/// How long the requests of one read for a comparison may wait for the budget.
const COMPARISON_WAIT_MAX: Duration = Duration::from_secs(6 * 3_600);

pub struct LiveAccount {
    config: ProviderConfig,
    settings: AccountConfig,
    account: OnceLock<Result<Arc<dyn Account>, onsale_units::Message>>,
    budget: Arc<Budget>,
    steps: [Arc<Semaphore>; 3],
    webhooks: Arc<Semaphore>,
    pub(super) failed_starts: FailedStarts,
    /// Guards steps only. Webhooks are always processed.
    breaker: Breaker,
}

impl PartialEq for LiveAccount {
    fn eq(&self, other: &LiveAccount) -> bool {
        self.config == other.config
    }
}

impl Eq for LiveAccount {}

impl LiveAccount {
    pub fn misses_refund_notices(&self) -> bool {
        self.config.misses_refund_notices()
    }

    pub fn is_public(&self) -> bool {
        self.config.is_public()
    }

    /// Returns `None` for a sandbox.
    pub(super) fn new(config: &ProviderConfig, breaker: &Breaker, budget: &Arc<Budget>) -> Option<LiveAccount> {
        Some(LiveAccount {
            settings: config.account.clone()?,
            config: config.clone(),
            account: OnceLock::new(),
            budget: Arc::clone(budget),
            steps: STEPS_MAX.map(|max| Arc::new(Semaphore::new(max))),
            webhooks: Arc::new(Semaphore::new(WEBHOOKS_MAX)),
            failed_starts: FailedStarts::default(),
            breaker: breaker.clone(),
        })
    }

    pub fn connect(&self) -> Option<&onsale_payments::account::Connect> {
        match &self.settings {
            AccountConfig::Stripe { connect, .. } => connect.as_ref(),
            _ => None,
        }
    }

    pub fn kind(&self) -> &'static str {
        self.settings.kind()
    }

    /// Returns the kind of the account, if it takes this currency.
    pub fn kind_for(&self, currency: &str) -> Option<&'static str> {
        self.settings.supports_currency(currency).then(|| self.settings.kind())
    }

    pub fn accepts(&self, terms: &PaymentTerms) -> bool {
        self.settings.supports(terms)
    }

    /// Returns the public base URL of this provider's routes.
    pub fn base(&self) -> String {
        let ProviderConfig { page, name, .. } = &self.config;
        format!("{}/payments/{name}", page.trim_end_matches('/'))
    }

    /// Signs a payment link, and encodes it for a URL.
    pub fn sign_link(&self, link: &Link) -> String {
        link.sign(self.config.secret.as_bytes())
    }

    /// Verifies and decodes the result of [`LiveAccount::sign_link`].
    pub fn verify_link(&self, text: &str) -> Option<Link> {
        Link::verify(text, self.config.secret.as_bytes())
    }

    /// Returns the URL that forwards a buyer to the provider.
    pub fn checkout_url(&self, link: &Link) -> String {
        format!("{}/page/{}", self.base(), self.sign_link(link))
    }

    /// Returns the URL to which the provider sends the buyer back.
    pub fn back(&self, terms: &PaymentTerms) -> String {
        return_url(&self.base(), &self.config.secret, terms)
    }

    pub fn title(&self) -> &str {
        self.config.title.as_deref().unwrap_or("Tickets")
    }

    pub(super) fn account(&self) -> Result<Arc<dyn Account>, onsale_units::Message> {
        let open = || {
            let transport = Https::new(
                self.config.destination()?,
                self.config.timeout(),
                STEPS_MAX.iter().sum(),
                Arc::clone(&self.budget),
            );
            let (base, secret) = (self.base(), self.config.secret.clone());
            self.config.open_account(AccountContext {
                transport: Box::new(transport.map_err(|error| error.to_string())?),
                title: self.title().to_owned(),
                webhook_url: format!("{base}/news"),
                return_url: Box::new(move |terms| return_url(&base, &secret, terms)),
            })
        };
        self.account.get_or_init(open).clone()
    }

    /// Starts a payment that expires at the Unix time `until_s`, and returns what the buyer must do next.
    /// A `fee` replaces the platform's current fee.
    pub async fn begin(
        &self,
        terms: PaymentTerms,
        until_s: u64,
        purchase: Purchase,
        fee: Option<i64>,
    ) -> Result<NextAction, Failure> {
        let begin = move |account: &dyn Account| {
            // Some providers' pages need no request, only a signed URL.
            onsale_outbound::copy::check().map_err(|error| Failure::Blocked(error.to_string()))?;
            account.begin(&terms, until_s, &purchase, fee)
        };
        let result = self.step(Priority::Buyer, begin).await;
        self.failed_starts.record(result.as_ref().err(), Instant::now());
        result
    }

    pub(super) fn is_test_mode(&self) -> bool {
        self.settings.is_test_mode() || matches!(self.account.get(), Some(Ok(account)) if account.has_seen_test_mode())
    }

    pub(super) async fn probe(&self) -> Result<Vec<Probe>, Failure> {
        let stored = self.config.stored.as_ref().map(|it| it.webhook_url.clone());
        let url = stored.unwrap_or_else(|| format!("{}/webhook", self.base()));
        self.run_urgent(move |account| account.probe(&url)).await
    }

    /// Checks the credentials, permissions and payee, bypassing the circuit breaker.
    pub async fn test(&self) -> Result<(), Failure> {
        self.run_urgent(|account| account.test()).await
    }

    /// Returns whether the provider finds a charge with these credentials.
    pub async fn has_charge(&self, charge: String) -> Result<bool, Failure> {
        match self.run_urgent(move |account| account.look_up_charge(&charge)).await {
            Err(Failure::Refused(reason)) if reason.contains("HTTP 404") => Ok(false),
            found => found.map(|_| true),
        }
    }

    pub async fn poll_status(&self, terms: PaymentTerms) -> Result<PaymentStatus, Failure> {
        self.step(Priority::Poll, move |account| account.poll(&terms)).await
    }

    /// Polls despite the circuit breaker, because the buyer has just returned and polling may capture the money.
    pub async fn poll_after_return(&self, terms: PaymentTerms) -> Result<PaymentStatus, Failure> {
        self.run_urgent(move |account| account.poll(&terms)).await
    }

    /// Returns the provider's page that the buyer must visit again, if any. It makes no request.
    pub fn page_to_revisit(&self, payment: onsale_payments::PaymentId) -> Option<String> {
        self.account().ok()?.page_to_revisit(payment)
    }

    /// Returns whether the provider's page opens only from the merchant's registered domain.
    pub fn checks_referrer(&self) -> bool {
        self.settings.kind() == "wechatpay"
    }

    /// Returns whether phones get a page that opens the provider's app.
    pub fn has_mobile_page(&self) -> bool {
        matches!(
            self.settings,
            AccountConfig::Wechatpay { h5: true, .. } | AccountConfig::Alipay { mobile_web: true, .. }
        )
    }

    /// Closes a payment while its buyer waits.
    pub async fn close_for_buyer(&self, terms: PaymentTerms) -> Result<PaymentStatus, Failure> {
        self.run_urgent(move |account| account.close(&terms)).await
    }

    pub async fn close(&self, terms: PaymentTerms) -> Result<PaymentStatus, Failure> {
        self.step(Priority::Bulk, move |account| account.close(&terms)).await
    }

    pub async fn refund(&self, refund: RefundRequest) -> Result<PaymentStatus, Failure> {
        self.step(Priority::Bulk, move |account| account.refund(&refund)).await
    }

    /// Verifies and parses a webhook. Also returns the HTTP status and body to reply with once it is committed.
    pub async fn parse_webhook(&self, webhook: Message) -> Result<(WebhookEvent, (u16, &'static str)), Failure> {
        let parse = move |account: &dyn Account| Ok((account.read_webhook(&webhook)?, account.receipt(&webhook)));
        self.run(Priority::Buyer, &self.webhooks, &Breaker::default(), parse).await
    }

    /// Fetches a day's statement. It blocks, and may take minutes.
    pub fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        self.account().map_err(|it| Failure::Refused(it.into_text()))?.statement(day)
    }

    /// Runs a long read at the lowest priority. It takes no slot from the polls, and each request has its own timeout.
    pub(super) async fn read_slowly<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Account) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let account = self.account().map_err(|it| Failure::Blocked(it.into_text()))?;
        let deadline = Instant::now() + COMPARISON_WAIT_MAX;
        // The runtime waits for its blocking threads when the node stops, so this has a thread of its own.
        let (sender, result) = tokio::sync::oneshot::channel();
        let work = move || drop(sender.send(run_step(Priority::Poll, deadline, || read(&*account)).0));
        let thread = std::thread::Builder::new().name("comparison".into()).spawn(work);
        thread.map_err(|error| Failure::Unknown(format!("cannot start a thread: {error}")))?;
        result.await.map_err(|_| Failure::Unknown("the operation failed".into()))?
    }

    async fn step<T: Send + 'static>(
        &self,
        priority: Priority,
        step: impl FnOnce(&dyn Account) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        self.run(priority, &self.steps[priority as usize], &self.breaker, step).await
    }

    /// Runs a step for a caller who is waiting, even if the circuit breaker is open.
    async fn run_urgent<T: Send + 'static>(
        &self,
        step: impl FnOnce(&dyn Account) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        self.run(Priority::Buyer, &self.steps[Priority::Buyer as usize], &Breaker::default(), step).await
    }

    async fn run<T: Send + 'static>(
        &self,
        priority: Priority,
        slots: &Arc<Semaphore>,
        breaker: &Breaker,
        step: impl FnOnce(&dyn Account) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let account = self.account().map_err(|it| Failure::Blocked(it.into_text()))?;
        let mut deadline = Instant::now() + WAIT_MAX;
        let slot = timeout_at(deadline, Arc::clone(slots).acquire_owned()).await;
        let slot = slot.map_err(|_| exhausted())?;
        if priority != Priority::Buyer {
            // No buyer is waiting for this step, and giving up halfway would waste its requests.
            deadline = Instant::now() + WAIT_MAX;
        }
        let permit = breaker.admit().map_err(|deferred| Failure::Unknown(deferred.to_string()))?;
        let budget = Arc::clone(&self.budget);
        let work = tokio::task::spawn_blocking(move || {
            // The thread holds the slot, because it keeps running even if the caller times out.
            let _slot = slot;
            let (result, last) = run_step(priority, deadline, || step(&*account));
            // A step that made no request reveals nothing about the provider's health.
            if let Some(last) = last {
                permit.record_outcome(last.status.is_some_and(is_up));
                // Some providers report their rate limit in the body. Count that as a 429, unless the response already
                // was one or our own budget ran out.
                if let Err(failure @ Failure::Limited(_)) = &result
                    && last.status != Some(429)
                    && *failure != exhausted()
                {
                    budget.observe(&last.endpoint, priority, 429, "", Instant::now());
                }
            }
            result
        });
        match timeout(WAIT_MAX + self.config.timeout() * REQUESTS_PER_STEP, work).await {
            Ok(Ok(result)) => result,
            _ => Err(Failure::Unknown("the operation timed out".into())),
        }
    }
}

fn return_url(base: &str, secret: &str, terms: &PaymentTerms) -> String {
    format!("{base}/back/{}", Link::for_return(terms).sign(secret.as_bytes()))
}
