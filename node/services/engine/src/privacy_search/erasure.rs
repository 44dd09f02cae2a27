//! Erases the entries that a search has found, in an order that is safe to interrupt.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use onsale_api::privacy::Criterion;
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;
use onsale_domain::command::Service;
use onsale_domain::orders::vault::Origin;
use tokio::time::Instant;

use super::{Chunk, Entry, Findings, Search, SearchFailure, chunks};
use crate::routing::Router;

const SEARCH_TIMEOUT: Duration = Duration::from_secs(5);

impl Findings {
    /// Erases the entries with `send`, which runs commands in their events. Both return each command's event ID and
    /// log index. `None` means that the erasure may be incomplete.
    pub async fn erase<F, E>(
        &self,
        router: Arc<dyn Router>,
        send: impl Fn(Vec<(SaleId, Service)>) -> F,
    ) -> Option<Vec<(SaleId, u64)>>
    where
        F: Future<Output = Result<Vec<(SaleId, u64)>, E>>,
    {
        let mut applied = Vec::new();
        for round in self.erasures(&*router) {
            applied.extend(send(round).await.ok()?);
        }
        let paid = self.paid_meanwhile(Arc::clone(&router)).await.ok()?;
        if !paid.entries.is_empty() {
            paid.keep_invoices(&*router).await.ok()?;
            for round in paid.erasures(&*router) {
                applied.extend(send(round).await.ok()?);
            }
        }
        Some(applied)
    }

    /// Returns the entries of unpaid orders that have new numbers, because a payment has arrived since the search.
    async fn paid_meanwhile(&self, router: Arc<dyn Router>) -> Result<Findings, SearchFailure> {
        let identity = |it: &Entry| (it.event_id, it.kept.origin.order(), it.kept.envelope.fingerprint);
        let unpaid = Vec::from_iter(self.entries().filter(|it| matches!(it.kept.origin, Origin::Checkout { .. })));
        let wanted = set_of(unpaid.iter().copied().map(identity));
        let master = router.master_file().read().ok();
        let direct = Search::new(router, |_| true, None, Instant::now() + SEARCH_TIMEOUT);
        // Answers have no tags, and are found only through their contact.
        let searches = [direct.following_owners(), direct];
        let mut paid = Findings::default();
        for entry in unpaid {
            let tag = entry.kept.envelope.tags.all().next();
            let old = Criterion::Entry(entry.event_id, entry.number);
            for search in &searches {
                let mut found = search.tagged(entry.event_id, master.as_deref(), &old, tag).await?;
                found.entries.retain(|_, it| wanted.contains(&identity(it)));
                found.matched.retain(|it| found.entries.contains_key(it));
                paid.add(found);
            }
        }
        Ok(paid)
    }

    /// Returns the commands that erase the entries, in rounds. A round may be sent only when the one before is done.
    ///
    /// Every other Raft group with personal data gets an empty command, which makes it scrub its files too. They may
    /// still contain data that an earlier attempt erased, or that came with a rejected call.
    fn erasures(&self, router: &dyn Router) -> Vec<Vec<(SaleId, Service)>> {
        let mut rounds = rounds(self.entries.keys(), &self.matched);
        let group = |event_id: &SaleId| group_of(router, *event_id);
        let erased = self.entries.keys().map(|(event_id, _)| group(event_id));
        let mut covered = set_of(erased);
        let mut empty = Vec::new();
        for (event_id, has_data) in &self.events {
            if *has_data && covered.insert(group(event_id)) {
                empty.push((*event_id, Vec::new()));
            }
        }
        // Even if no event has personal data, send one command, so that there is a receipt.
        if covered.is_empty() {
            let first = self.events.keys().next();
            empty.extend(first.map(|event_id| (*event_id, Vec::new())));
        }
        rounds.push(empty);
        let erase = |(event_id, numbers)| (event_id, Service::EraseEnvelopes { numbers });
        rounds.into_iter().map(|round| round.into_iter().map(erase).collect()).collect()
    }
}

/// Orders an erasure so that a retry still finds everything that a failure left: an entry outlives those found through
/// it. Direct matches therefore go last, and within an event older entries go first.
fn rounds<'a>(entries: impl Iterator<Item = &'a (SaleId, u32)>, matched: &BTreeSet<(SaleId, u32)>) -> Vec<Vec<Chunk>> {
    let reached = entries.filter(|entry| !matched.contains(*entry));
    // Stage 0 has the indirect matches and stage 1 the direct ones. Within a stage, round N takes the Nth chunk of
    // every event, so different events can be erased concurrently.
    let mut rounds = BTreeMap::<_, Vec<Chunk>>::new();
    for (stage, chunks) in [chunks(reached), chunks(matched)].iter().enumerate() {
        for same_event in chunks.chunk_by(|chunk, next| chunk.0 == next.0) {
            for (index, chunk) in same_event.iter().enumerate() {
                rounds.entry((stage, index)).or_default().push(chunk.clone());
            }
        }
    }
    rounds.into_values().collect()
}

fn group_of(router: &dyn Router, event_id: SaleId) -> Option<u32> {
    Some(router.cluster()?.map().sales.get(&event_id.0)?.group)
}

#[cfg(test)]
mod tests {
    use onsale_domain::orders::vault::ENVELOPES_PER_COMMAND_MAX;

    use super::*;

    #[test]
    fn entry_is_erased_after_those_found_through_it() {
        let (first, second) = (SaleId(1), SaleId(2));
        let full = ENVELOPES_PER_COMMAND_MAX as u32;
        let mut entries: BTreeSet<_> = (0..=full).map(|number| (second, number)).collect();
        entries.extend([(first, 0), (first, 1)]);
        let expected =
            [vec![(first, vec![0]), (second, (0..full).collect())], vec![(second, vec![full])], vec![(first, vec![1])]];
        assert_eq!(rounds(entries.iter(), &[(first, 1)].into()), expected);
    }
}
