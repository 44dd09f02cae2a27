//! An account at a real provider as a node uses it: its keys are read once, and its blocking calls run on a bounded number
//! of threads.

use std::sync::{Arc, OnceLock};

use onsale_auth::breaker::Breaker;
use payments::account::wire::Message;
use payments::account::{
    Account, AccountConfig, Begun, Date, Failure, Heard, Purchase, Refunding, Shop, Terms,
};
use payments::link::Link;
use payments::sandbox::Standing;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout, timeout_at};

use super::ProviderConfig;
use super::budget::{Budget, Priority};
use super::failures::FailedStarts;
use super::wire::{Https, PATIENCE, exhausted, is_up, watched};

/// Steps under way at once, by priority. Callbacks have turns of their own, for anybody can send one.
const STEPS_MAX: [usize; 3] = [64, 32, 8];
const CALLBACKS_MAX: usize = 32;
/// Apart from waiting for the budget, a step may take as long as this many requests.
const REQUESTS_A_STEP: u32 = 6;

pub struct Real {
    config: ProviderConfig,
    settings: AccountConfig,
    account: OnceLock<Result<Arc<dyn Account>, String>>,
    budget: Arc<Budget>,
    steps: [Arc<Semaphore>; 3],
    callbacks: Arc<Semaphore>,
    pub(super) failed_starts: FailedStarts,
    /// For steps. Callbacks are always heard.
    breaker: Breaker,
}

impl PartialEq for Real {
    fn eq(&self, other: &Real) -> bool {
        self.config == other.config
    }
}

impl Eq for Real {}

impl Real {
    /// Returns `None` for a sandbox.
    pub(super) fn of(
        config: &ProviderConfig,
        breaker: &Breaker,
        budget: &Arc<Budget>,
    ) -> Option<Real> {
        Some(Real {
            settings: config.account.clone()?,
            config: config.clone(),
            account: OnceLock::new(),
            budget: Arc::clone(budget),
            steps: STEPS_MAX.map(|most| Arc::new(Semaphore::new(most))),
            callbacks: Arc::new(Semaphore::new(CALLBACKS_MAX)),
            failed_starts: FailedStarts::default(),
            breaker: breaker.clone(),
        })
    }

    pub(super) fn kind(&self) -> &'static str {
        self.settings.kind()
    }

    /// Returns the kind of the account, if it takes this currency.
    pub fn kind_for(&self, currency: &str) -> Option<&'static str> {
        self.settings
            .takes_currency(currency)
            .then(|| self.settings.kind())
    }

    pub fn takes(&self, terms: &Terms) -> bool {
        self.settings.takes(terms)
    }

    /// Returns the public address below which this provider's routes are.
    pub fn base(&self) -> String {
        let ProviderConfig { page, name, .. } = &self.config;
        format!("{}/payments/{name}", page.trim_end_matches('/'))
    }

    pub fn seal(&self, link: &Link) -> String {
        link.seal(self.config.secret.as_bytes())
    }

    pub fn unseal(&self, text: &str) -> Option<Link> {
        Link::open(text, self.config.secret.as_bytes())
    }

    /// Returns the address at which a buyer is sent on to the provider.
    pub fn page(&self, link: &Link) -> String {
        format!("{}/page/{}", self.base(), self.seal(link))
    }

    /// Returns the address to which the provider sends the buyer back.
    pub fn back(&self, terms: &Terms) -> String {
        back(&self.base(), &self.config.secret, terms)
    }

    pub fn title(&self) -> &str {
        self.config.title.as_deref().unwrap_or("Tickets")
    }

    pub(super) fn account(&self) -> Result<Arc<dyn Account>, String> {
        let open = || {
            let wire = Https::new(
                self.config.destination()?,
                self.config.timeout(),
                STEPS_MAX.iter().sum(),
                Arc::clone(&self.budget),
            );
            let (base, secret) = (self.base(), self.config.secret.clone());
            self.config.open_account(Shop {
                wire: Box::new(wire.map_err(|error| error.to_string())?),
                title: self.title().to_owned(),
                news: format!("{base}/news"),
                back: Box::new(move |terms| back(&base, &secret, terms)),
            })
        };
        self.account.get_or_init(open).clone()
    }

    pub async fn begin(&self, terms: Terms, until_s: u64) -> Result<Begun, Failure> {
        self.begin_for(terms, until_s, Purchase::default()).await
    }

    /// Like [`Real::begin`], and tells the provider what is bought.
    pub async fn begin_for(
        &self,
        terms: Terms,
        until_s: u64,
        purchase: Purchase,
    ) -> Result<Begun, Failure> {
        let begin = move |account: &dyn Account| account.begin_for(&terms, until_s, &purchase);
        let begun = self.step(Priority::Buyer, begin).await;
        let failure = begun.as_ref().err();
        self.failed_starts.record(failure, Instant::now());
        begun
    }

    /// Checks the credentials, whatever the breaker says.
    pub async fn test(&self) -> Result<(), Failure> {
        self.urgently(|account| account.test()).await
    }

    pub async fn ask(&self, terms: Terms) -> Result<Standing, Failure> {
        self.step(Priority::Poll, move |account| account.ask(&terms))
            .await
    }

    /// Asks whatever the breaker says: the buyer has just been at the provider, and asking may capture the money.
    pub async fn ask_after_buyer(&self, terms: Terms) -> Result<Standing, Failure> {
        self.urgently(move |account| account.ask(&terms)).await
    }

    /// Returns the page at which the provider wants the buyer again. It makes no request.
    pub fn page_to_revisit(&self, payment: payments::PaymentId) -> Option<String> {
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
            AccountConfig::Wechatpay { h5: true, .. }
                | AccountConfig::Alipay {
                    mobile_web: true,
                    ..
                }
        )
    }

    /// Closes a payment while its buyer waits.
    pub async fn close_for_buyer(&self, terms: Terms) -> Result<Standing, Failure> {
        self.urgently(move |account| account.close(&terms)).await
    }

    pub async fn close(&self, terms: Terms) -> Result<Standing, Failure> {
        self.step(Priority::Bulk, move |account| account.close(&terms))
            .await
    }

    pub async fn refund(&self, refund: Refunding) -> Result<Standing, Failure> {
        self.step(Priority::Bulk, move |account| account.refund(&refund))
            .await
    }

    /// Returns what a callback means, and the answer that its sender wants once that is in the log.
    pub async fn hear(&self, news: Message) -> Result<(Heard, (u16, &'static str)), Failure> {
        let hear = move |account: &dyn Account| Ok((account.hear(&news)?, account.receipt()));
        self.run(Priority::Buyer, &self.callbacks, &Breaker::default(), hear)
            .await
    }

    /// Fetches a day's statement. It blocks, and may take minutes.
    pub fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        self.account().map_err(Failure::Refused)?.statement(day)
    }

    async fn step<T: Send + 'static>(
        &self,
        priority: Priority,
        step: impl FnOnce(&dyn Account) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        self.run(
            priority,
            &self.steps[priority as usize],
            &self.breaker,
            step,
        )
        .await
    }

    async fn urgently<T: Send + 'static>(
        &self,
        step: impl FnOnce(&dyn Account) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let turns = &self.steps[Priority::Buyer as usize];
        self.run(Priority::Buyer, turns, &Breaker::default(), step)
            .await
    }

    async fn run<T: Send + 'static>(
        &self,
        priority: Priority,
        turns: &Arc<Semaphore>,
        breaker: &Breaker,
        step: impl FnOnce(&dyn Account) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let account = self.account().map_err(Failure::Blocked)?;
        let mut deadline = Instant::now() + PATIENCE;
        let turn = timeout_at(deadline, Arc::clone(turns).acquire_owned()).await;
        let turn = turn.map_err(|_| exhausted())?;
        if priority != Priority::Buyer {
            // Nobody waits for this step, and giving up halfway would waste its requests.
            deadline = Instant::now() + PATIENCE;
        }
        let permit = breaker.admit();
        let permit = permit.map_err(|deferred| Failure::Unknown(deferred.to_string()))?;
        let budget = Arc::clone(&self.budget);
        let work = tokio::task::spawn_blocking(move || {
            // The thread keeps the turn, for it goes on when nobody waits for it any more.
            let _turn = turn;
            let (done, last) = watched(priority, deadline, || step(&*account));
            // A step that makes no request says nothing of the provider.
            if let Some(last) = last {
                permit.settle(last.status.is_some_and(is_up));
                // Some providers report their rate limit in the body.
                if let Err(why @ Failure::Limited(_)) = &done
                    && last.status != Some(429)
                    && *why != exhausted()
                {
                    budget.observe(&last.endpoint, priority, 429, "", Instant::now());
                }
            }
            done
        });
        match timeout(PATIENCE + self.config.timeout() * REQUESTS_A_STEP, work).await {
            Ok(Ok(done)) => done,
            _ => Err(Failure::Unknown("the operation timed out".into())),
        }
    }
}

fn back(base: &str, secret: &str, terms: &Terms) -> String {
    format!("{base}/back/{}", Link::bare(terms).seal(secret.as_bytes()))
}
