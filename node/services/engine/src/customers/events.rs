//! Selects the events to search for a buyer's orders: the current ones, and the finished ones that have their contact.
//!
//! The organiser's copy of the contacts may lag, or may have lost updates in a restore. Unless its checksum equals that
//! of the finished events on this node, all of the organiser's events are searched.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::FutureExt as _;
use onsale_core::ids::SaleId;
use onsale_domain::customers::FindEvents;
use tokio::time::{Instant, timeout_at};

use super::{Customers, address_key, run_all};
use crate::organisers::Freshness;
use crate::routing::Router as _;

/// A buyer's tickets must open even while an organiser is unavailable.
const TIMEOUT: Duration = Duration::from_secs(1);

impl Customers {
    /// Returns `None` if the address has no key, so that every event must be searched.
    pub(crate) async fn events_to_search(&self, organisers: &BTreeSet<String>, address: &str) -> Option<Vec<SaleId>> {
        let master = self.router.master_file().read().ok()?;
        let deadline = Instant::now() + TIMEOUT;
        let (mut events, mut lookups) = (BTreeSet::new(), Vec::new());
        let mut lists = Vec::new();
        {
            let timeline = self.router.timeline()?;
            for name in organisers {
                lists.push((name, timeline.current(Some(name.as_str())), timeline.finished_checksum(name)));
            }
        }
        for (organiser, current, checksum) in lists {
            if checksum != 0 {
                let query = FindEvents {
                    key: address_key(&master, organiser, address)?,
                    except: current.iter().copied().collect(),
                };
                lookups.push(self.finished_events(organiser, query, checksum, deadline).boxed());
            }
            events.extend(current);
        }
        for found in run_all(lookups).await {
            events.extend(found?);
        }
        Some(Vec::from_iter(events))
    }

    async fn finished_events(
        &self,
        organiser: &str,
        query: FindEvents,
        checksum: u64,
        deadline: Instant,
    ) -> Option<Vec<SaleId>> {
        let lookup = self.organisers.query(organiser, &query, Freshness::Any);
        match timeout_at(deadline, lookup).await {
            Ok(Ok((mirrored, events))) if mirrored == checksum => Some(Vec::from_iter(events)),
            _ => Some(self.router.timeline()?.all(Some(organiser))),
        }
    }
}
