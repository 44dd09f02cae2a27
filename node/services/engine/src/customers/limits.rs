//! Applies the limits per buyer that one event cannot count alone. See `onsale_domain::holds::buyer_limits::elsewhere`.

use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use onsale_actors::codec::answer::FailureReason;
use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored as _;
use onsale_domain::Sale;
use onsale_domain::customers::{FindCustomers, Lookup, NodeCall};
use onsale_domain::holds::buyer_limits::EmailTags;
use onsale_domain::holds::buyer_limits::elsewhere::{Demand, Purchase, Usage};
use onsale_domain::promotions::shared_codes::offers::ListOffers;
use tokio::time::timeout;

use super::{Customers, Unavailable, address_key, belongs_to, leading_replica, run_all};
use crate::archive::ArchiveSummary;
use crate::organisers::Freshness;
use crate::privacy::MasterKeys;
use crate::routing::{Router as _, read_failed};

/// A checkout waits this long to learn of merged addresses. An organiser without a leader must not stop a sale.
const MERGES_TIMEOUT: Duration = Duration::from_millis(500);

/// How a purchase exceeds its buyer's limits.
pub enum Excess {
    Tickets(Rejection),
    /// The rules of its price that the buyer has used up.
    Discounts(Vec<u8>),
}

struct EventLimits {
    has_limits: bool,
    /// Whether a discount's limit per buyer may span other events.
    may_share: bool,
}

impl Customers {
    /// Checks a purchase whose contact, with this `address`, the event has just stored.
    pub async fn find_excess(
        &self,
        event: SaleId,
        purchase: &Purchase,
        address: &str,
    ) -> Result<Option<Excess>, Unavailable> {
        let map = self.cluster.map();
        let entry = map.sales.get(&event.0).filter(|_| Feature::BuyersAcrossEvents.is_active_at(map.log_level()));
        let (Some(entry), Ok(master)) = (entry, self.router.master_file().read()) else {
            return Ok(None);
        };
        let EventLimits { has_limits, may_share } = self.limits_in(event).await;
        if !has_limits || address.is_empty() {
            return Ok(None);
        }
        let merged = timeout(MERGES_TIMEOUT, self.merged_addresses(&master, &entry.organiser, address).boxed()).await;
        let mut addresses = merged.ok().flatten().unwrap_or_default();
        if addresses.is_empty() && !may_share {
            return Ok(None);
        }
        addresses.push(address.to_owned());
        let demand = self.ask_event::<Option<Demand>>(event, NodeCall::Demand { purchase: purchase.clone() });
        let Some(demand) = demand.await? else {
            return Ok(None);
        };
        let sharing_events = self.sharing_events(&entry.organiser, event, &demand).await?;
        if addresses.len() == 1 && sharing_events.is_empty() {
            return Ok(None);
        }

        let usage_in = |event: SaleId| {
            let inboxes = Vec::from_iter(addresses.iter().map(|it| master.inbox(event, it)));
            self.ask_event::<Usage>(event, NodeCall::Usage { purchase: purchase.clone(), inboxes }).boxed()
        };
        let mut usage = usage_in(event).await?;
        if let Err(rejection) = demand.check_tickets(&usage) {
            return Ok(Some(Excess::Tickets(rejection)));
        }
        let reads = Vec::from_iter(sharing_events.iter().map(|(event, _)| usage_in(*event)));
        let found = run_all(reads).await;
        for ((_, rule), other) in sharing_events.iter().zip(found) {
            usage.discounts.extend(other?.discounts.into_iter().filter(|(id, _)| id == rule));
        }
        let used = demand.used_up(&usage);
        Ok((!used.is_empty()).then_some(Excess::Discounts(used)))
    }

    async fn limits_in(&self, event: SaleId) -> EventLimits {
        let unknown = EventLimits { has_limits: true, may_share: true };
        let Some(replica) = self.router.replica(event) else {
            return unknown;
        };
        let read = replica.read_now(|sale, _| EventLimits {
            has_limits: sale.has_person_limits(),
            may_share: sale.has_discounts_per_buyer() && sale.shared_offers().next().is_some(),
        });
        read.await.unwrap_or(unknown)
    }

    /// Returns the other addresses of the customer who has this one.
    async fn merged_addresses(&self, master: &MasterKeys, organiser: &str, address: &str) -> Option<Vec<String>> {
        let key = address_key(master, organiser, address)?;
        let find = FindCustomers { lookup: Lookup::Keys { keys: vec![key] }, contacts_max: 1 };
        let (_, mut found) = self.organisers.query(organiser, &find, Freshness::Any).await.ok()?;
        let mut customer = found.pop().filter(|it| it.addresses.len() > 1)?;
        customer.addresses.retain(|it| it.key != key);
        let (contacts, _) = self.contacts(organiser, &[customer], None).await;
        Some(Vec::from_iter(contacts.into_iter().map(|it| it.person.mail).filter(|it| !it.is_empty())))
    }

    /// Returns the other events that share one of a purchase's limited discounts, each with that rule's ID.
    async fn sharing_events(
        &self,
        organiser: &str,
        event: SaleId,
        demand: &Demand,
    ) -> Result<Vec<(SaleId, String)>, Unavailable> {
        if demand.discounts.iter().all(|it| it.offer.is_none()) {
            return Ok(Vec::new());
        }
        let overview = self.query(organiser, &ListOffers { series: None, with_members: true }).await?;
        let (map, mut sharing_events) = (self.cluster.map(), Vec::new());
        let is_test = map.sales.get(&event.0).is_some_and(|it| it.test_mode);
        for discount in &demand.discounts {
            for offer in overview.offers.iter().filter(|it| Some(it.id) == discount.offer) {
                let members = offer.members.iter().filter(|it| {
                    it.event != event
                        && it.is_test == is_test
                        && (it.is_offered || it.uses > 0)
                        && belongs_to(&map, it.event, organiser)
                });
                sharing_events.extend(members.map(|it| (it.event, discount.id.clone())));
            }
        }
        Ok(sharing_events)
    }

    pub(super) async fn read_usage(
        &self,
        event: SaleId,
        purchase: Purchase,
        inboxes: Vec<EmailTags>,
    ) -> Result<Bytes, FailureReason> {
        let replica = leading_replica(&self.router, event).await?;
        let tags = Vec::from_iter(inboxes.iter().flat_map(|it| [it.mailbox, it.mail]));
        // An archived event is loaded only if it may know the person.
        let archived =
            move |summary: &ArchiveSummary| (!tags.iter().any(|it| summary.vault.may_have(*it))).then(Usage::default);
        let usage = replica.read_or_cached(move |sale: &Sale, _| sale.usage_beside(&purchase, &inboxes), archived);
        usage.await.map(|it| Bytes::from(it.to_bytes())).map_err(read_failed)
    }
}
