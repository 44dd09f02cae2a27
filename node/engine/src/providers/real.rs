//! An account at a real provider as a node uses it: its keys are read once, and its blocking calls run on a bounded number
//! of threads.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use onsale_auth::breaker::Breaker;
use payments::account::wire::Message;
use payments::account::{
    Account, AccountConfig, Begun, Date, Failure, Heard, Refunding, Shop, Terms,
};
use payments::link::Link;
use payments::sandbox::Standing;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::ProviderConfig;
use super::wire::{Https, watched};

/// Steps under way at once. Callbacks have turns of their own, for anybody can send one.
const STEPS_MAX: usize = 64;
const CALLBACKS_MAX: usize = 32;
/// A step may take as long as this many requests, its wait for a turn included.
const REQUESTS_A_STEP: u32 = 6;

pub struct Real {
    config: ProviderConfig,
    settings: AccountConfig,
    account: OnceLock<Result<Arc<dyn Account>, String>>,
    steps: Arc<Semaphore>,
    callbacks: Arc<Semaphore>,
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
    pub(super) fn of(config: &ProviderConfig, breaker: &Breaker) -> Option<Real> {
        Some(Real {
            settings: config.account.clone()?,
            config: config.clone(),
            account: OnceLock::new(),
            steps: Arc::new(Semaphore::new(STEPS_MAX)),
            callbacks: Arc::new(Semaphore::new(CALLBACKS_MAX)),
            breaker: breaker.clone(),
        })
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
            let wire = Https::new(self.config.timeout(), STEPS_MAX);
            let (base, secret) = (self.base(), self.config.secret.clone());
            self.settings.open(Shop {
                wire: Box::new(wire.map_err(|error| error.to_string())?),
                title: self.title().to_owned(),
                news: format!("{base}/news"),
                back: Box::new(move |terms| back(&base, &secret, terms)),
            })
        };
        self.account.get_or_init(open).clone()
    }

    pub async fn begin(&self, terms: Terms, until_s: u64) -> Result<Begun, Failure> {
        self.step(move |account| account.begin(&terms, until_s))
            .await
    }

    pub async fn ask(&self, terms: Terms) -> Result<Standing, Failure> {
        self.step(move |account| account.ask(&terms)).await
    }

    /// Asks whatever the breaker says: the buyer has just been at the provider, and asking may capture the money.
    pub async fn ask_after_buyer(&self, terms: Terms) -> Result<Standing, Failure> {
        let ask = move |account: &dyn Account| account.ask(&terms);
        self.run(&self.steps, ask).await
    }

    pub async fn close(&self, terms: Terms) -> Result<Standing, Failure> {
        self.step(move |account| account.close(&terms)).await
    }

    pub async fn refund(&self, refund: Refunding) -> Result<Standing, Failure> {
        self.step(move |account| account.refund(&refund)).await
    }

    /// Returns what a callback means, and the answer that its sender wants once that is in the log.
    pub async fn hear(&self, news: Message) -> Result<(Heard, (u16, &'static str)), Failure> {
        let hear = move |account: &dyn Account| Ok((account.hear(&news)?, account.receipt()));
        self.run(&self.callbacks, hear).await
    }

    /// Fetches a day's statement. It blocks, and may take minutes.
    pub fn statement(&self, day: Date) -> Result<Vec<u8>, Failure> {
        self.account().map_err(Failure::Refused)?.statement(day)
    }

    async fn step<T: Send + 'static>(
        &self,
        step: impl FnOnce(&dyn Account) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let permit = self.breaker.admit();
        let permit = permit.map_err(|deferred| Failure::Unknown(deferred.to_string()))?;
        // A step that gets no turn, or makes no request, says nothing of the provider.
        let judged = move |account: &dyn Account| {
            let (done, was_up) = watched(|| step(account));
            if let Some(was_up) = was_up {
                permit.settle(was_up);
            }
            done
        };
        self.run(&self.steps, judged).await
    }

    async fn run<T: Send + 'static>(
        &self,
        turns: &Arc<Semaphore>,
        step: impl FnOnce(&dyn Account) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let account = self.account().map_err(Failure::Refused)?;
        let whole = async {
            let turn = Arc::clone(turns).acquire_owned().await.ok()?;
            // The thread keeps the turn, for it goes on when nobody waits for it any more.
            let work = move || (step(&*account), turn).0;
            tokio::task::spawn_blocking(work).await.ok()
        };
        let limit: Duration = self.config.timeout() * REQUESTS_A_STEP;
        let done = timeout(limit, whole).await.ok().flatten();
        done.unwrap_or_else(|| Err(Failure::Unknown("the operation timed out".into())))
    }
}

fn back(base: &str, secret: &str, terms: &Terms) -> String {
    format!("{base}/back/{}", Link::bare(terms).seal(secret.as_bytes()))
}
