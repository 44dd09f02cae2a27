//! Rules out the events that have nothing for a search, with one call for each group. The search then reads the others.
//! A group that does not answer rules out nothing, so an outage can delay or fail a search, but never shorten it.

use std::sync::Arc;

use onsale_actors::SaleHandle;
use onsale_actors::sale::ReadFailure;
use onsale_api::call::Answer;
use onsale_api::privacy::{Criterion, Field};
use onsale_core::ids::{PartnerId, SaleId};
use onsale_domain::Sale;
use onsale_domain::orders::vault::{Envelope, Tag};
use onsale_log::peer::v1::FindEnvelopesRequest;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::{Findings, Search, tags_to_search};
use crate::archive::ArchiveSummary;
use crate::privacy::MasterKeys;
use crate::query::{Freshness, Queries, Query, Share, wire};
use crate::routing::{ClusterRouter, Router as _};

/// What a look at an event's vault shows.
pub(super) struct Probe {
    /// Also set if the event uses another master key, which reading it reports.
    pub may_match: bool,
    pub has_taken_any: bool,
    /// The envelopes with an email address, unless there were too many to copy.
    pub addressed: Option<Vec<Arc<Envelope>>>,
    /// The checksum of the contacts, if the envelopes were copied or the event is archived.
    pub checksum: Option<u64>,
}

/// Returns `None` if the event uses another master key.
pub(super) fn archived_checksum(summary: &ArchiveSummary, master: u64) -> Option<u64> {
    summary.vault.master.is_none_or(|it| it == master).then_some(summary.vault.mirror.checksum)
}

/// Looks for tags without loading an archived event. It copies a vault that has ever had at most `copied_max` entries.
pub(super) async fn probe(
    event: &SaleHandle,
    master: u64,
    tags: Arc<[Tag]>,
    copied_max: u32,
) -> Result<Probe, ReadFailure> {
    let archived_tags = Arc::clone(&tags);
    let live = move |sale: &Sale, _: u64| {
        let vault = sale.vault();
        let envelopes = (0..vault.total_stored()).filter_map(|number| vault.envelope(Some(number)));
        Probe {
            may_match: vault.check_master(master).is_err()
                || tags.iter().any(|tag| vault.tagged(*tag, 0).next().is_some()),
            has_taken_any: vault.total_stored() > 0,
            addressed: (vault.total_stored() <= copied_max)
                .then(|| envelopes.filter(|it| it.tags.mail != 0).cloned().collect()),
            checksum: (vault.total_stored() <= copied_max).then(|| sale.customer_mirror().checksum),
        }
    };
    let archived = move |summary: &ArchiveSummary| {
        // No entry has this number, so the request only checks the key.
        let request = FindEnvelopesRequest { master, from: u32::MAX, ..Default::default() };
        let page = summary.vault.answer(&request)?;
        Some(Probe {
            may_match: page.is_err() || archived_tags.iter().any(|tag| summary.vault.may_have(*tag)),
            has_taken_any: page.map_or(true, |it| it.has_taken_any),
            addressed: summary.vault.master.is_none().then(Vec::new),
            checksum: archived_checksum(summary, master),
        })
    };
    event.read_or_cached(live, archived).await
}

#[derive(Serialize, Deserialize)]
struct RuleOut {
    /// The ID of the asking node's master key, or 0.
    master: u64,
    /// Without a text, only the key is checked.
    text: Option<SearchedText>,
}

#[derive(Serialize, Deserialize)]
struct SearchedText {
    #[serde(with = "FieldName")]
    field: Field,
    text: String,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Field")]
enum FieldName {
    Subject(#[serde(with = "wire::stored")] PartnerId),
    Name,
    Mail,
    Phone,
    PhoneTail,
    Address,
    Document,
    Word,
}

#[derive(Serialize, Deserialize)]
struct RuledOut {
    event_id: u64,
    has_taken_any: bool,
}

impl Query for RuleOut {
    const NAME: &'static str = "privacy.rule_out";
    type Part = Vec<RuledOut>;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
}

pub(super) fn register(router: &Arc<ClusterRouter>) {
    let weak = Arc::downgrade(router);
    router.handlers.add(move || weak.upgrade(), rule_out_in_group);
}

async fn rule_out_in_group(router: &ClusterRouter, query: &RuleOut, share: &Share) -> Answer<Vec<RuledOut>> {
    let master = router.master_file().read().ok().filter(|it| it.id() == query.master);
    let mut ruled_out = Vec::new();
    if share.log_index.is_none() || query.text.is_some() && master.is_none() {
        return Ok(ruled_out);
    }
    for event in &share.events {
        let tags: Arc<[Tag]> = match (&query.text, &master) {
            (Some(it), Some(master)) => tags_to_search(master, event.id(), it.field, &it.text).into_iter().collect(),
            _ => Arc::default(),
        };
        if let Ok(Probe { may_match: false, has_taken_any, .. }) = probe(event, query.master, tags, 0).await {
            ruled_out.push(RuledOut { event_id: event.id().0, has_taken_any });
        }
    }
    Ok(ruled_out)
}

impl Search {
    /// Records in `findings` the events that have nothing wanted, and returns the others. It takes at most half of the
    /// remaining time.
    pub(super) async fn rule_out(
        &self,
        master: Option<&MasterKeys>,
        wanted: &Criterion,
        mut events: Vec<SaleId>,
        findings: &mut Findings,
    ) -> Vec<SaleId> {
        let text = match (wanted, master) {
            (Criterion::Text(field, text), Some(_)) => Some(SearchedText { field: *field, text: text.clone() }),
            _ => None,
        };
        let query = RuleOut { master: master.map_or(0, MasterKeys::id), text };
        let limit = self.deadline.saturating_duration_since(Instant::now()) / 2;
        let queries = Queries::new(&*self.router).within(limit).without_retries();
        let parts = queries.ask(query, events.clone()).await.map(|it| it.parts).unwrap_or_default();
        let mut ruled_out = Findings::default();
        ruled_out.events.extend(parts.into_iter().flatten().map(|it| (SaleId(it.event_id), it.has_taken_any)));
        if let Criterion::Entry(event_id, _) = wanted {
            ruled_out.events.remove(event_id);
        }
        events.retain(|id| !ruled_out.events.contains_key(id));
        findings.add(ruled_out);
        events
    }
}
