//! Lists and reads the people of a mailing's audience, as they are now. Each has a `Key`, a hash of their address, and
//! a *route*: the destination that emails them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_api::call::Answer;
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::SaleId;
use onsale_customers::directory::unavailable;
use onsale_delivery::dispatcher::destination::Destination;
use onsale_delivery::links::LinkTarget;
use onsale_domain::customers::mailings::{Audience, Content, Events, Filter};
use onsale_domain::customers::{FindContacts, Key, KeyRange};
use onsale_engine::customers::holders::FoundHolder;
use onsale_engine::routing::Router as _;
use onsale_map::SaleState;
use onsale_units::{Message, message};

use crate::MessageAdmin;

const SUBSCRIBERS_PER_PAGE: u32 = 256;

#[derive(Clone, Copy)]
pub struct Recipients<'a> {
    admin: &'a MessageAdmin,
    organiser: &'a str,
    audience: &'a Audience,
}

#[derive(Clone)]
pub struct Recipient {
    pub key: Key,
    pub person: Person,
    /// The event and the start of their first matching ticket.
    pub visit: Option<(SaleId, Option<u64>)>,
    /// Empty for a gift or an unpaid order.
    pub order_number: String,
    pub unsubscribe_url: String,
    pub route: Arc<Destination>,
}

type Routed = BTreeMap<Key, (FoundHolder, Arc<Destination>)>;

/// `None` for a contact that cannot be decrypted.
type People = BTreeMap<Key, Option<Recipient>>;

impl Recipient {
    pub(crate) fn in_language(&self, language: &str) -> Recipient {
        let mut reader = self.clone();
        reader.person.language = language.to_owned();
        reader
    }
}

impl<'a> Recipients<'a> {
    pub fn new(admin: &'a MessageAdmin, organiser: &'a str, content: &'a Content) -> Self {
        Recipients { admin, organiser, audience: &content.audience }
    }

    /// Returns their number, and a `sample`.
    pub async fn count(self) -> Answer<(u32, Recipient)> {
        let sample = self.sample().await?;
        if let Audience::Subscribers { tag } = self.audience {
            let tag = tag.as_ref().map(|(id, _)| *id);
            return Ok((self.admin.customers.count_subscribers(self.organiser, tag).await?, sample));
        }
        let (mut count, mut from) = (0, Some(0));
        while let Some(key) = from {
            let (keys, next) = self.page(key).await?;
            (count, from) = (count + keys.len() as u32, next);
        }
        Ok((count, sample))
    }

    /// Returns a recipient without personal data, with the first real recipient's event and start.
    pub async fn sample(self) -> Answer<Recipient> {
        let (mut visit, mut unsubscribe_url, mut route) = (None, String::new(), self.default_route());
        if let Audience::Holders { event, filter, .. } = self.audience {
            let starts_ms = self.admin.node.event_entry(*event)?.starts_at_ms;
            visit = Some((*event, (starts_ms > 0).then_some(starts_ms as u64)));
            let mut next = Some(0);
            while let Some(from) = next {
                let (mut found, later) = self.holders(KeyRange::Page { from }, filter).await?;
                if let Some((_, (first, own_route))) = found.pop_first() {
                    visit = Some((first.event, first.holder.starts_ms));
                    route = route.or(Ok(own_route));
                    break;
                }
                next = later;
            }
        } else {
            unsubscribe_url.push_str("https://unsubscribe.example/");
        }
        let person = Person { name: "[Name]".into(), ..Person::default() };
        Ok(Recipient { key: 0, person, visit, order_number: String::new(), unsubscribe_url, route: route? })
    }

    /// Returns some ascending keys, possibly none, and the start of the next page.
    pub fn page(self, from: Key) -> BoxFuture<'a, Answer<(Vec<Key>, Option<Key>)>> {
        Box::pin(async move {
            match self.audience {
                Audience::Holders { filter, .. } => {
                    let (found, next) = self.holders(KeyRange::Page { from }, filter).await?;
                    Ok((found.into_keys().collect(), next))
                }
                Audience::Subscribers { tag } => {
                    let (tag, after) = (tag.as_ref().map(|(id, _)| *id), from.checked_sub(1));
                    let (found, last) =
                        self.admin.customers.subscribers(self.organiser, tag, after, SUBSCRIBERS_PER_PAGE).await?;
                    Ok((found.iter().map(|it| it.key).collect(), last.and_then(|it| it.checked_add(1))))
                }
            }
        })
    }

    /// Reads those who are still in the audience.
    pub fn read(self, keys: Vec<Key>) -> BoxFuture<'a, Answer<People>> {
        Box::pin(async move {
            let mut all = BTreeMap::new();
            if let Audience::Holders { filter, .. } = self.audience {
                let (found, _) = self.holders(KeyRange::Exactly { keys }, filter).await?;
                for (key, (found, route)) in found {
                    let index = found.holder.order_index.filter(|_| found.holder.gift.is_none());
                    let recipient = self.decrypt(&found).ok().map(|person| Recipient {
                        key,
                        person,
                        visit: Some((found.event, found.holder.starts_ms)),
                        order_number: index.map(|it| (u64::from(it) + 1).to_string()).unwrap_or_default(),
                        unsubscribe_url: String::new(),
                        route,
                    });
                    all.insert(key, recipient);
                }
                return Ok(all);
            }
            for key in keys {
                if let Some(found) = self.admin.customers.subscriber(self.organiser, key).await? {
                    let recipient = Recipient {
                        key,
                        person: found.person,
                        visit: None,
                        order_number: String::new(),
                        unsubscribe_url: found.unsubscribe_url,
                        route: self.default_route()?,
                    };
                    all.insert(key, Some(recipient));
                }
            }
            Ok(all)
        })
    }

    pub(crate) fn default_route(self) -> Result<Arc<Destination>, Problem> {
        if !self.admin.node.sends_email(self.organiser) {
            return Err(conflict(message!("mailing.no_server")));
        }
        self.admin.node.dispatcher().default_route(self.organiser).map_err(conflict)
    }

    /// Waits until the organiser has every acknowledged contact.
    pub fn refresh(self) -> BoxFuture<'a, Result<(), Problem>> {
        Box::pin(async move {
            let (client, events) = (self.admin.customers.customer_client()?, self.events());
            client.refresh_events(self.organiser, events).await.map(drop).map_err(unavailable)
        })
    }

    pub(crate) fn event_states(self) -> BoxFuture<'a, Result<Events, Problem>> {
        Box::pin(async move {
            let (client, events) = (self.admin.customers.customer_client()?, self.events());
            client.event_states(events).await.map_err(unavailable)
        })
    }

    /// Leaves out an event that was deleted, or given to another organiser.
    fn events(self) -> BTreeSet<SaleId> {
        let map = self.admin.node.map();
        let ids = match self.audience {
            Audience::Holders { series: Some(id), .. } => map.series_members(*id).map(|it| it.sale_id).collect(),
            Audience::Holders { event, .. } => vec![event.0],
            Audience::Subscribers { .. } => Vec::new(),
        };
        let events = ids.iter().filter_map(|id| map.sales.get(id));
        events
            .filter(|it| it.organiser == self.organiser && it.state != SaleState::Reserved)
            .map(|it| SaleId(it.sale_id))
            .collect()
    }

    fn holders(self, range: KeyRange, filter: &'a Filter) -> BoxFuture<'a, Result<(Routed, Option<Key>), Problem>> {
        Box::pin(async move {
            let (client, events) = (self.admin.customers.customer_client()?, self.events());
            if matches!(range, KeyRange::Page { from: 0 }) {
                self.refresh().await?;
            }
            let read = client.holders(self.organiser, FindContacts { events, range }, filter);
            let (found, next) = read.await.map_err(unavailable)?;
            Ok((self.route(found)?, next))
        })
    }

    /// Leaves out the buyers to whom the event sends no emails, such as those of a partner that sends its own.
    fn route(self, all: Vec<FoundHolder>) -> Result<Routed, Problem> {
        let (map, default, mut routed) = (self.admin.node.map(), self.default_route(), Routed::new());
        let dispatcher = self.admin.node.dispatcher();
        let start = |it: &FoundHolder| it.holder.starts_ms.unwrap_or(u64::MAX);
        for found in all {
            let route = match &found.destinations {
                None => Some(default.clone()?),
                Some(listed) => {
                    dispatcher.listed_route(&map, self.organiser, listed, found.holder.partner).map_err(conflict)?
                }
            };
            if let Some(route) = route
                && routed.get(&found.key).is_none_or(|(other, _)| start(&found) <= start(other))
            {
                routed.insert(found.key, (found, route));
            }
        }
        Ok(routed)
    }

    fn decrypt(self, found: &FoundHolder) -> Result<Person, Problem> {
        let (router, holder) = (self.admin.node.router(), &found.holder);
        let decryptor = onsale_engine::privacy::Decryptor::unmasked(router.master_file(), found.event);
        let mut person = decryptor.decrypt(holder.envelope.as_ref()).map_err(Problem::rejected)?;
        let target = LinkTarget {
            event_id: found.event,
            order_id: Some(holder.order.0.to_be_bytes()),
            email_changes: holder.email_changes,
            gift_place: holder.gift.map(|place| u32::from(place) + 1),
        };
        if let Some(shop) = &self.admin.node.dispatcher().own_shop
            && let Some(link) = shop.link(router, &person.order_url, holder.partner, target)
        {
            person.order_url = link;
        }
        Ok(person)
    }
}

fn conflict(reason: impl Into<Message>) -> Problem {
    Problem::new(Reason::Conflict, reason)
}
