//! The registry of payment accounts, and the rules for which of them an event may use. An account is either
//! *configured* in the node's file, or *stored* in the cluster map.
//!
//! A configured account without an organiser is *shared* by all organisers. A *platform* is the operator's Stripe
//! Connect account, which takes no payments itself but holds the keys of the accounts connected to it. To *open* an
//! account is to load its keys and build its [`Provider`].

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use onsale_auth::breaker::{Breaker, Breakers, Kind};
use onsale_core::ids::SaleId;
use onsale_domain::money::ledger::holders::{Holding, PlatformFee};
use onsale_log::v1::PutPaymentAccount;
use onsale_map::Map;
use onsale_payments::account::Connect;
use onsale_payments::account::wire::Message;
use onsale_units::lock;
use tokio::time::Instant;

use super::unsettled::Unsettled;
use super::webhooks::Misaddressed;
use super::{PaymentConfig, Provider, stored};
use crate::privacy::MasterKeys;
use crate::routing::{ClusterRouter, Router as _};

/// The pause before another attempt to open an account.
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// The most charges for unknown events that a stored account may report. The cluster's list of them is shared.
const UNMATCHED_MAX: usize = 100;

/// Clones share their accounts, and with them each account's request budget.
#[derive(Clone, Default)]
pub struct Providers {
    /// In the order of the configuration, each with its organiser unless it is shared.
    configured: Vec<(Arc<Provider>, Option<String>)>,
    breakers: Breakers,
    allow_private: Vec<String>,
    router: Arc<OnceLock<Weak<ClusterRouter>>>,
    opened: Arc<Mutex<BTreeMap<String, Opened>>>,
    pub(super) misaddressed: Arc<Misaddressed>,
    unsettled: Arc<Unsettled>,
    pub(super) has_public_shop: bool,
    pub(super) has_remote_partners: bool,
    pub(super) allows_test_payments: bool,
}

/// A stored account, which is opened at its first use and again after it or its platform has changed.
struct Opened {
    account: Arc<PutPaymentAccount>,
    platform: Option<Arc<PutPaymentAccount>>,
    /// How often signed links had been revoked. Each revocation changes the secret of payment links.
    link_revocations: u32,
    /// `None` if it could not be opened.
    provider: Option<Arc<Provider>>,
    opened_at: Instant,
}

impl From<&PaymentConfig> for Providers {
    /// Creates a registry without circuit breakers.
    fn from(config: &PaymentConfig) -> Providers {
        Providers::new(config, |_| Breaker::default())
    }
}

impl Providers {
    /// Creates a registry whose providers use the node's circuit breakers.
    pub fn with_breakers(config: &PaymentConfig, breakers: &Breakers) -> Providers {
        Providers {
            breakers: breakers.clone(),
            ..Providers::new(config, |name| breakers.get_or_create(Kind::Payment, name))
        }
    }

    fn new(config: &PaymentConfig, breaker_of: impl Fn(&str) -> Breaker) -> Providers {
        let configured = config.providers.iter().map(|config| {
            let provider = Provider::new(config, breaker_of(&config.name));
            (Arc::new(provider), config.organiser.clone())
        });
        Providers { configured: configured.collect(), ..Providers::default() }
    }

    /// Counts a webhook for an unknown account as rejected.
    pub fn note_misaddressed_webhook(&self, name: &str) {
        self.misaddressed.note(name);
    }

    pub fn unsettled(&self) -> &Unsettled {
        &self.unsettled
    }

    /// Sets the private addresses that organisers' accounts may call.
    pub fn allowing(self, allow_private: Vec<String>) -> Providers {
        Providers { allow_private, ..self }
    }

    /// Adds the accounts in the cluster map, for all clones.
    pub fn follow(&self, router: &Arc<ClusterRouter>) {
        self.router.get_or_init(|| Arc::downgrade(router));
    }

    /// Reads the keys of all configured accounts, so that a node with a wrong file does not start.
    pub fn open(&self) -> anyhow::Result<()> {
        self.configured.iter().try_for_each(|(provider, _)| provider.open())
    }

    /// Finds a configured account by name. An empty name selects the first.
    pub fn find(&self, name: &str) -> Option<&Arc<Provider>> {
        let mut configured = self.configured.iter().map(|(provider, _)| provider);
        configured.find(|provider| name.is_empty() || provider.name.is(name))
    }

    pub fn names(&self) -> Vec<&str> {
        self.configured.iter().map(|(provider, _)| provider.name.as_str()).collect()
    }

    /// Finds any account by its name. A stored account hides a configured one, so its money is never redirected.
    pub fn get(&self, name: &str) -> Option<Arc<Provider>> {
        self.get_in(&self.map(), name)
    }

    pub fn all(&self) -> Vec<Arc<Provider>> {
        let map = self.map();
        let configured = self.visible_configured(&map).map(|(name, _)| name);
        let names = configured.chain(map.payment_accounts.keys().map(String::as_str));
        names.filter_map(|name| self.get_in(&map, name)).collect()
    }

    /// Returns the accounts at which an event takes new payments. The first is the default.
    pub fn of_event(&self, sale: SaleId) -> Vec<Arc<Provider>> {
        let mut providers = self.named_by_event(sale);
        providers.retain(|it| !self.is_barred(it, sale));
        providers
    }

    /// Like [`Providers::of_event`], but includes the accounts that are barred because they take test money.
    pub fn named_by_event(&self, sale: SaleId) -> Vec<Arc<Provider>> {
        let map = self.map();
        let organiser = map.sales.get(&sale.0).map_or("", |sale| &sale.organiser);
        let names: Vec<&str> = match map.payment_bindings.get(&sale.0) {
            Some(bound) => {
                // An explicit binding may also name shared accounts, which `true` includes.
                let allowed = self.allowed(&map, organiser, true);
                let bound = bound.iter().map(String::as_str);
                bound.filter(|name| allowed.contains(name)).collect()
            }
            None => self.defaults(&map, organiser),
        };
        names.into_iter().filter_map(|name| self.get_in(&map, name)).collect()
    }

    /// Returns the accounts used by an organiser's events that are not bound to specific ones.
    pub fn defaults<'a>(&'a self, map: &'a Map, organiser: &'a str) -> Vec<&'a str> {
        // Shared accounts are the default only for the operator (an empty name) and for organisers without an account.
        // Even a disabled account counts, so that the organiser's money does not quietly go to the operator.
        let has_own = map.payment_accounts_of(organiser).any(|it| it.kind != stored::PLATFORM)
            || self.visible_configured(map).any(|(_, owner)| owner == Some(organiser));
        self.allowed(map, organiser, organiser.is_empty() || !has_own)
    }

    /// Returns whether an organiser's events would default to shared accounts if this one were deleted.
    pub fn is_replaced_by_shared(&self, account: &PutPaymentAccount) -> bool {
        let (map, organiser) = (self.map(), account.organiser.as_str());
        let owners = Vec::from_iter(self.visible_configured(&map).map(|(_, owner)| owner));
        !organiser.is_empty()
            && account.kind != stored::PLATFORM
            && map.payment_accounts_of(organiser).all(|it| it.name == account.name || it.kind == stored::PLATFORM)
            && owners.contains(&None)
            && !owners.contains(&Some(organiser))
    }

    /// Returns the accounts to which an organiser's events can be bound.
    pub fn allowed<'a>(&'a self, map: &'a Map, organiser: &'a str, with_shared: bool) -> Vec<&'a str> {
        let configured =
            self.visible_configured(map).filter(|(_, owner)| owner.map_or(with_shared, |owner| owner == organiser));
        // Switching a platform off also disables its connected accounts.
        let own = map.payment_accounts_of(organiser).filter(|it| {
            let platform = map.payment_accounts.get(&it.platform);
            it.is_active && it.kind != stored::PLATFORM && platform.is_none_or(|it| it.is_active)
        });
        configured.map(|(name, _)| name).chain(own.map(|it| it.name.as_str())).collect()
    }

    /// Finds the account of a payment that an event has already begun.
    pub fn for_event(&self, sale: SaleId, name: &str) -> Option<Arc<Provider>> {
        self.get(name).filter(|provider| self.serves(provider, sale))
    }

    /// Returns who holds one of an event's accounts today, and the platform's fee for payments in `currency`.
    pub fn holding(&self, sale: SaleId, name: &str, currency: &str) -> Option<Holding> {
        let (provider, map) = (self.for_event(sale, name)?, self.map());
        let (organiser, from_ms) = match map.payment_accounts.get(provider.name.as_str()) {
            Some(account) => (account.organiser.clone(), account.changed_at_ms),
            None => {
                let (_, owner) = self.configured.iter().find(|(provider, _)| provider.name.is(name))?;
                (owner.clone().unwrap_or_default(), 0)
            }
        };
        let connect = provider.live_account().and_then(|it| it.connect());
        Some(Holding {
            provider: provider.name,
            organiser,
            fee: connect.map(|it| PlatformFee {
                basis_points: it.fee_basis_points,
                fixed: it.fee_fixed,
                step: Connect::fee_step(currency),
            }),
            from_ms,
            ..Holding::default()
        })
    }

    /// Returns whether an account may hold an event's payments. Configured accounts are always trusted.
    pub fn serves(&self, provider: &Provider, sale: SaleId) -> bool {
        let map = self.map();
        let account = map.payment_accounts.get(provider.name.as_str());
        match (account, map.sales.get(&sale.0)) {
            (Some(account), Some(event)) => {
                account.organiser == event.organiser || account.former_sale_ids.contains(&sale.0)
            }
            _ => true,
        }
    }

    /// Returns whether an account may report new payments for an event. It must be shared, or the organiser's own.
    pub fn may_collect(&self, provider: &Provider, sale: SaleId) -> bool {
        let (map, name) = (self.map(), provider.name.as_str());
        let organiser = map.sales.get(&sale.0).map(|sale| sale.organiser.as_str());
        match (map.payment_accounts.get(name), organiser) {
            (Some(account), _) if account.kind == stored::PLATFORM => false,
            (Some(account), Some(organiser)) => account.organiser == organiser,
            // The event is unknown, so the payment would join the cluster's unmatched payments.
            (Some(_), None) => map.unmatched_payments.keys().filter(|id| id.provider == name).count() < UNMATCHED_MAX,
            // A configured account qualifies if it is shared, the event is unknown, or the event's organiser owns it.
            (None, _) => self
                .visible_configured(&map)
                .any(|(other, owner)| other == name && (owner.is_none() || organiser.is_none() || owner == organiser)),
        }
    }

    /// Returns whether two of an event's accounts could be the same merchant, so that both receive every webhook.
    pub fn is_ambiguous(&self, provider: &Provider, sale: SaleId) -> bool {
        let map = self.map();
        let organiser = map.sales.get(&sale.0).map_or("", |sale| &sale.organiser);
        let kind = match map.payment_accounts.get(provider.name.as_str()) {
            Some(account) => Some(account.kind.as_str()),
            None => provider.live_account().map(|real| real.kind()),
        };
        let stored = map.payment_accounts_of(organiser).filter(|it| Some(it.kind.as_str()) == kind).count();
        let is_configured = self
            .configured
            .iter()
            .any(|(other, _)| other.live_account().map(|real| real.kind()) == kind && self.may_collect(other, sale));
        // Accounts of the same kind, such as Stripe, may be one merchant. All configured ones together count as one.
        stored + usize::from(is_configured) > 1
    }

    /// Returns the connected account that a webhook to a Stripe platform concerns. That account verifies the webhook.
    pub fn connected_account(&self, platform: &str, webhook: &Message) -> Option<String> {
        let map = self.map();
        map.payment_accounts.get(platform).filter(|it| it.kind == stored::PLATFORM)?;
        let id = onsale_payments::account::connected_account(webhook)?;
        Some(stored::connected(&map, platform, &id)?.name.clone())
    }

    /// Opens an account that need not be stored yet, without connecting. An error starts with the field's name.
    pub fn open_stored(
        &self,
        account: &PutPaymentAccount,
        master: &MasterKeys,
    ) -> Result<Provider, onsale_units::Message> {
        let config = stored::config(account, &self.map(), master, &self.allow_private)?;
        stored::check_addresses(account, &self.allow_private)?;
        let provider = Provider::new(&config, Breaker::default());
        // Load the keys now, so that invalid ones are reported.
        if let Some(live) = provider.live_account() {
            live.account()?;
        }
        Ok(provider)
    }

    pub(super) fn router(&self) -> Option<Arc<ClusterRouter>> {
        self.router.get()?.upgrade()
    }

    pub(super) fn is_reinstating(&self) -> bool {
        self.router().is_some_and(|router| router.cluster().is_some_and(|it| it.is_reinstating()))
    }

    pub(super) fn map(&self) -> Arc<Map> {
        self.router().and_then(|it| it.map()).unwrap_or_default()
    }

    /// Returns the name and organiser of each configured account that no stored one hides.
    fn visible_configured<'a>(&'a self, map: &'a Map) -> impl Iterator<Item = (&'a str, Option<&'a str>)> {
        let all = self.configured.iter().map(|(provider, owner)| (provider.name.as_str(), owner.as_deref()));
        all.filter(|(name, _)| !map.payment_accounts.contains_key(&name.to_ascii_lowercase()))
    }

    fn get_in(&self, map: &Map, name: &str) -> Option<Arc<Provider>> {
        let Some(account) = map.payment_accounts.get(&name.trim().to_ascii_lowercase()) else {
            // Fall back to the configured accounts. `find` would take an empty name to mean the first one.
            return self.find(name).filter(|_| !name.is_empty()).cloned();
        };
        let platform = map.payment_accounts.get(&account.platform).cloned();
        let link_revocations = map.keyring.as_ref().map_or(0, |it| it.link_revocations);
        let mut opened = lock(&self.opened);
        // Reuse the cached result if nothing that it was built from has changed. A failure is cached only briefly.
        if let Some(cached) = opened
            .get(&account.name)
            .filter(|it| it.account == *account && it.platform == platform)
            .filter(|it| it.link_revocations == link_revocations)
            .filter(|it| it.provider.is_some() || it.opened_at.elapsed() < RETRY_AFTER)
        {
            return cached.provider.clone();
        }
        let master = self.router()?.master_file().read();
        let provider = master
            .map_err(|error| format!("cannot read the master key: {error:#}").into())
            .and_then(|master| stored::config(account, map, &master, &self.allow_private))
            .inspect_err(|error| {
                tracing::error!(
                    provider = account.name,
                    why = error.as_str(),
                    "this node cannot use a payment account"
                );
            })
            .map(|config| Arc::new(Provider::new(&config, self.breakers.get_or_create(Kind::Payment, &account.name))))
            .ok();
        opened.retain(|name, _| map.payment_accounts.contains_key(name));
        opened.insert(
            account.name.clone(),
            Opened {
                account: Arc::clone(account),
                platform,
                link_revocations,
                provider: provider.clone(),
                opened_at: Instant::now(),
            },
        );
        provider
    }
}

impl PartialEq for Providers {
    fn eq(&self, other: &Providers) -> bool {
        self.configured == other.configured
    }
}

impl Eq for Providers {}

impl std::fmt::Debug for Providers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(&self.configured).finish()
    }
}
