//! Refreshes an organiser's customers and reads their contacts, with one call to the leader of each group.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use onsale_actors::codec::answer::FailureReason;
use onsale_api::call::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::SaleId;
use onsale_core::stored::Stored as _;
use onsale_domain::customers::{Contact, NodeCall, Selection, Viewer};
use onsale_log::peer::v1::call_actor_request::Call;
use onsale_map::GroupId;
use serde::{Deserialize, Serialize};

use super::{Customers, reads};
use crate::outages::is_actor_down;
use crate::query::{Freshness, Query, Share, wire};

pub(super) fn register(customers: &Arc<Customers>) {
    let (feeder, reader) = (Arc::downgrade(customers), Arc::downgrade(customers));
    customers.router.handlers.add(move || feeder.upgrade(), feed);
    customers.router.handlers.add(move || reader.upgrade(), read_contacts);
}

/// Brings the organiser's mirrors of the events up to date. A quick feed may look only for new contacts.
#[derive(Serialize, Deserialize)]
pub(super) struct Feed {
    pub organiser: String,
    pub is_quick: bool,
}

impl Query for Feed {
    const NAME: &'static str = "customers.feed";
    type Part = ();

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }

    fn older_call(&self, _: GroupId, events: &[SaleId]) -> Option<Call> {
        let (organiser, events) = (self.organiser.clone(), events.to_vec());
        Some(Call::Customers(NodeCall::Feed { organiser, events, is_quick: self.is_quick }.to_bytes().into()))
    }

    fn older_part(_: Bytes) -> Option<()> {
        Some(())
    }
}

async fn feed(customers: &Customers, query: &Feed, share: &Share) -> Answer<()> {
    let failures = customers.feed_replicas(&query.organiser, &share.events, query.is_quick).await;
    let is_futile = is_actor_down(&*customers.router, SaleId::of_organiser(&query.organiser));
    for (event, reason) in failures {
        if !is_futile && matches!(reason, FailureReason::NoLeader | FailureReason::Unspecified) {
            return Err(ask_again());
        }
        share.skip(event);
    }
    Ok(())
}

/// Reads contacts by their numbers in each event.
#[derive(Serialize, Deserialize)]
pub(super) struct ReadContacts {
    #[serde(with = "wire::stored")]
    pub numbers: BTreeMap<SaleId, Vec<u32>>,
    #[serde(with = "wire::stored")]
    pub viewer: Option<Viewer>,
}

/// One event's contacts, which are still encrypted.
#[derive(Serialize, Deserialize)]
pub(super) struct EventContacts {
    #[serde(with = "wire::stored")]
    pub event: SaleId,
    #[serde(with = "wire::stored")]
    pub contacts: Vec<Contact>,
}

impl Query for ReadContacts {
    const NAME: &'static str = "customers.contacts";
    type Part = Vec<EventContacts>;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
}

async fn read_contacts(customers: &Customers, query: &ReadContacts, share: &Share) -> Answer<Vec<EventContacts>> {
    let mut all = Vec::new();
    for replica in &share.events {
        let (event, viewer) = (replica.id(), query.viewer);
        let selection = Selection::Numbers { numbers: query.numbers.get(&event).cloned().unwrap_or_default() };
        let contacts = if share.log_index.is_some() {
            match reads::read(&customers.router, replica, selection, viewer).await {
                Err(FailureReason::NoLeader) => return Err(ask_again()),
                result => result.ok(),
            }
        } else {
            // This follower stands in for a leader of release 0.4. It may lag, and an erasure must miss nothing.
            customers.ask_event::<Vec<Contact>>(event, NodeCall::Read { selection, viewer }).await.ok()
        };
        match contacts {
            Some(contacts) => all.push(EventContacts { event, contacts }),
            None => share.skip(event),
        }
    }
    Ok(all)
}

/// Makes the query layer repeat the call, after looking for the group's leader and for moved events.
fn ask_again() -> Refusal {
    Problem::new(Reason::NoLeader, "a leader is changing. Try again shortly").into()
}
