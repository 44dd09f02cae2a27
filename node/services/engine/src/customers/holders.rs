//! Finds the customers who hold tickets for some events. The organiser lists them, and each event filters its own.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use onsale_actors::codec::answer::FailureReason;
use onsale_core::ids::SaleId;
use onsale_core::stored::Stored as _;
use onsale_domain::customers::mailings::{Events, Filter, Holder, Holders};
use onsale_domain::customers::{FindContacts, Key, KeyRange, NodeCall};

use super::{Customers, Unavailable, leading_replica, run_all};
use crate::routing::read_failed;

pub struct FoundHolder {
    pub key: Key,
    pub event: SaleId,
    /// See `Holders::destinations`.
    pub destinations: Option<Arc<[String]>>,
    pub holder: Holder,
}

impl Customers {
    /// Waits until the organiser has every acknowledged contact of these events.
    pub async fn refresh_events(&self, organiser: &str, events: BTreeSet<SaleId>) -> Result<(), Unavailable> {
        let mut calls = Vec::new();
        for event in events {
            let feed = NodeCall::Feed { organiser: organiser.to_owned(), events: vec![event], is_quick: true };
            calls.push(self.call_with_retries(event, feed));
        }
        run_all(calls).await.into_iter().try_for_each(|it| it.map(drop))
    }

    /// Asks the events' leaders for their start times, and whether they are cancelled.
    pub async fn event_states(&self, events: BTreeSet<SaleId>) -> Result<Events, Unavailable> {
        let mut calls = Vec::new();
        for event in &events {
            let call = NodeCall::Holders { numbers: Vec::new(), filter: Filter::default(), with_envelopes: false };
            calls.push(self.call_with_retries(*event, call));
        }
        let (answers, mut states) = (run_all(calls).await, Events::new());
        for (event, answer) in events.into_iter().zip(answers) {
            let holders = Holders::from_bytes(&answer?).ok_or(Unavailable(event))?;
            states.insert(event, holders.state);
        }
        Ok(states)
    }

    /// Returns the matching contacts, and the start of the next page. A page has no envelopes.
    pub async fn holders(
        &self,
        organiser: &str,
        query: FindContacts,
        filter: &Filter,
    ) -> Result<(Vec<FoundHolder>, Option<Key>), Unavailable> {
        let with_envelopes = matches!(query.range, KeyRange::Exactly { .. });
        let (by_event, next): (BTreeMap<_, _>, _) = self.query(organiser, &query).await?;
        let mut calls = Vec::new();
        for (event, keys) in &by_event {
            let call =
                NodeCall::Holders { numbers: keys.keys().copied().collect(), filter: filter.clone(), with_envelopes };
            calls.push(self.call_with_retries(*event, call));
        }
        let (answers, mut all) = (run_all(calls).await, Vec::new());
        for ((event, keys), answer) in by_event.into_iter().zip(answers) {
            let holders = Holders::from_bytes(&answer?).ok_or(Unavailable(event))?;
            let destinations: Option<Arc<[String]>> = holders.destinations.map(Arc::from);
            all.extend(holders.found.into_iter().filter_map(|holder| {
                Some(FoundHolder { key: *keys.get(&holder.number)?, event, destinations: destinations.clone(), holder })
            }));
        }
        Ok((all, next))
    }

    pub(super) async fn read_holders(
        &self,
        event: SaleId,
        numbers: Vec<u32>,
        filter: Filter,
        with_envelopes: bool,
    ) -> Result<Bytes, FailureReason> {
        let replica = leading_replica(&self.router, event).await?;
        // This keeps an archived event in memory, because more reads follow.
        let read = replica.read_now(move |sale, now_ms| sale.ticket_holders(&numbers, &filter, now_ms));
        let mut holders = read.await.map_err(read_failed)?;
        if !with_envelopes {
            holders.found.iter_mut().for_each(|it| it.envelope = None);
        }
        Ok(holders.to_bytes().into())
    }
}
