//! Collects a partner's statement from all events. It fails rather than leave one out.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use onsale_account_proto::{AccountPart, AccountQuery, EventPeriod};
use onsale_actors::SaleHandle;
use onsale_actors::codec::answer::FailureReason::{self, DeadlinePassed, NoLeader, SaleFrozen};
use onsale_actors::sale::ReadFailure;
use onsale_api::accounting::LocalPeriod;
use onsale_api::call::Answer;
use onsale_api::ledger::statement::{PartnerSums, line, totals};
use onsale_api::performance::zone_of;
use onsale_api::problem::{Problem, Reason};
use onsale_api::time_zone::Zone;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_domain::money::ledger;
use onsale_domain::money::partner_money::PartnerSummary;
use onsale_log::peer::v1::call_actor_request::Call;
use onsale_map::{GroupId, Map, SaleEntry, SaleState};
use onsale_proto::channel::v1::{StatementAmounts, StatementLine};
use prost::Message as _;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::{Account, AccountError, GroupPart, started_cluster};
use crate::query::{Freshness, Queries, Query, Share, wire};
use crate::routing::{ClusterRouter, Router};

/// The orders and postings that one read adds up inside an actor.
const STEP: u32 = 2_000;

#[derive(Serialize, Deserialize)]
struct ReadStatement {
    partner_id: u32,
    /// Sorted by event, and then by time.
    #[serde(with = "wire::protos")]
    periods: Vec<EventPeriod>,
}

impl Query for ReadStatement {
    const NAME: &'static str = "account.statement";
    const EVENTS_PER_CALL: usize = 200;
    type Part = GroupPart;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }

    fn older_call(&self, group_id: GroupId, events: &[SaleId]) -> Option<Call> {
        let statement = self.periods_of(events);
        let query = AccountQuery { group_id, partner_id: self.partner_id, statement, ..AccountQuery::default() };
        Some(Call::Account(query.encode_to_vec().into()))
    }

    fn older_part(result: Bytes) -> Option<GroupPart> {
        GroupPart::from_protobuf(result)
    }
}

impl ReadStatement {
    fn periods_of(&self, events: &[SaleId]) -> Vec<EventPeriod> {
        let mut periods = Vec::new();
        for event in events {
            let first = self.periods.partition_point(|it| it.event_id < event.0);
            periods.extend(self.periods[first..].iter().take_while(|it| it.event_id == event.0).copied());
        }
        periods
    }
}

pub(super) fn register(router: &Arc<ClusterRouter>) {
    let weak = Arc::downgrade(router);
    router.handlers.add(move || weak.upgrade(), read_group);
}

async fn read_group(router: &ClusterRouter, query: &ReadStatement, share: &Share) -> Answer<GroupPart> {
    let periods = query.periods_of(&Vec::from_iter(share.ids()));
    let part = read(router, share.group, PartnerId(query.partner_id), periods).await;
    Ok(GroupPart(part.map_err(|reason| Problem::failed(reason, 0))?))
}

impl Account {
    /// Returns the lines of the real events, or of those in test mode, by event ID.
    pub async fn statement(
        &self,
        router: &dyn Router,
        period: &LocalPeriod,
        test_mode: bool,
        deadline: Instant,
    ) -> Result<Vec<StatementLine>, AccountError> {
        let period_ms = crate::timeline::in_any_zone(in_zone(period, &Zone::default())?);
        let cluster = started_cluster(router)?;
        let (map, mut periods) = (cluster.map(), Vec::new());
        if cluster.is_stale(onsale_map::ROOT_GROUP) {
            return Err(AccountError::Failed(NoLeader));
        }

        // List the period to read in each event.
        let mut organisers = BTreeMap::new();
        let queries = Queries::new(router).until(deadline);
        for id in queries.active_events(self.organiser.as_deref(), period_ms, Some(self.partner)).await {
            let Some(event) = map.sales.get(&id.0) else {
                continue;
            };
            if event.state != SaleState::Reserved
                && event.test_mode == test_mode
                && self.organiser.as_ref().is_none_or(|it| event.has_belonged_to(it))
            {
                let whole = event_period(&map, event, period)?;
                let last = event.organiser_at(whole.until_ms.saturating_sub(1));
                organisers.insert(event.sale_id, self.organiser.as_deref().unwrap_or(last));
                match &self.organiser {
                    Some(organiser) => periods.extend(owned_parts(event, whole, organiser)),
                    None => periods.push(whole),
                }
            }
        }

        // Ask the groups' leaders for those periods.
        let events = Vec::from_iter(periods.iter().map(|it| SaleId(it.event_id)));
        let parts = match queries.ask_whole(ReadStatement { partner_id: self.partner.0, periods }, events).await {
            Ok(parts) => parts,
            Err(problem) if problem.is(Reason::SaleFrozen) => return Err(AccountError::Failed(SaleFrozen)),
            Err(_) if Instant::now() >= deadline => return Err(AccountError::Failed(DeadlinePassed)),
            Err(_) => return Err(AccountError::Failed(NoLeader)),
        };
        let mut lines = Vec::from_iter(parts.into_iter().flat_map(|GroupPart(part)| part.lines));
        join_parts(&mut lines);
        for line in &mut lines {
            if let Some(event) = map.sales.get(&line.event_id)
                && let Some(&organiser) = organisers.get(&line.event_id)
            {
                line.event_name.clone_from(&event.name);
                line.organiser = organiser.into();
                line.starts_at_ms = event.starts_at_ms;
            }
        }
        Ok(lines)
    }
}

/// Returns the parts of a period in which the event belonged to an organiser, oldest first.
fn owned_parts(event: &SaleEntry, whole: EventPeriod, organiser: &str) -> Vec<EventPeriod> {
    let (mut parts, mut from_ms) = (Vec::new(), whole.from_ms);
    for end_ms in event.details.past.iter().map(|it| it.until_ms).chain([u64::MAX]) {
        let until_ms = end_ms.min(whole.until_ms);
        if from_ms < until_ms && event.organiser_at(from_ms) == organiser {
            parts.push(EventPeriod { from_ms, until_ms, ..whole });
        }
        from_ms = from_ms.max(until_ms);
    }
    parts
}

/// Sorts the lines, and leaves one for each event and currency. An event's parts must come oldest first.
fn join_parts(lines: &mut Vec<StatementLine>) {
    let key = |line: &StatementLine| (line.event_id, line.amounts.as_ref().map(|it| it.currency.clone()));
    lines.sort_by_cached_key(key);
    lines.dedup_by(|later, earlier| {
        if key(later) != key(earlier) {
            return false;
        }
        // The later part's balances include the earlier one's.
        let carried = earlier.amounts.as_ref().map_or(0, |it| it.owed);
        earlier.amounts = totals(&[earlier.clone(), later.clone()]).pop();
        if let Some(sums) = &mut earlier.amounts {
            sums.opening = sums.opening.wrapping_sub(carried);
            sums.owed = sums.owed.wrapping_sub(carried);
        }
        true
    });
}

fn in_zone(period: &LocalPeriod, zone: &Zone) -> Result<Range<u64>, AccountError> {
    period.at(zone).map_err(|problem| {
        let (field, why) = problem.detail.split_once(": ").unwrap_or_default();
        let field = if field == "from" { "from" } else { "until" };
        AccountError::Invalid { field, why: why.to_owned() }
    })
}

/// Reads each end of the period in the time zone that the event had then.
fn event_period(map: &Map, event: &SaleEntry, period: &LocalPeriod) -> Result<EventPeriod, AccountError> {
    let listed = map.listings.get(&event.sale_id).map_or("", |it| it.0.zone.as_str());
    let mut range = in_zone(period, &zone_of(&event.details, listed).unwrap_or_default())?;
    for past in event.details.past.iter().rev() {
        let then = in_zone(period, &Zone::find(&past.zone).unwrap_or_default())?;
        for (bound, at_ms) in [(&mut range.start, then.start), (&mut range.end, then.end)] {
            if at_ms <= past.until_ms {
                *bound = at_ms;
            }
        }
    }
    Ok(EventPeriod { event_id: event.sale_id, from_ms: range.start, until_ms: range.end })
}

/// Reads events of a group that this node leads.
pub(super) async fn read(
    router: &dyn Router,
    group: GroupId,
    partner: PartnerId,
    events: Vec<EventPeriod>,
) -> Result<AccountPart, FailureReason> {
    let mut part = AccountPart::default();
    for EventPeriod { event_id, from_ms, until_ms } in events {
        let sale = router.replica(SaleId(event_id)).filter(|it| it.group() == group).ok_or(NoLeader)?;
        let summary = sale.archived_partners().await;
        let lines = match summary.and_then(|it| archived_lines(&it, partner, from_ms..until_ms)) {
            Some(lines) => lines,
            None => match partner_sums(&sale, from_ms..until_ms).await {
                Ok(sums) => sums.lines().filter(|(id, _)| *id == partner).map(|(_, line)| line).collect(),
                Err(ReadFailure::Frozen) => return Err(SaleFrozen),
                Err(_) => return Err(NoLeader),
            },
        };
        part.lines.extend(lines.into_iter().map(|line| StatementLine { event_id, ..line }));
    }
    Ok(part)
}

/// Returns `None` if the event has to be loaded, because the partner may have had business in the period.
fn archived_lines(summary: &PartnerSummary, partner: PartnerId, period_ms: Range<u64>) -> Option<Vec<StatementLine>> {
    if !summary.partners.contains(&partner) || period_ms.end <= summary.period_ms.start {
        return Some(Vec::new());
    }
    let account = ledger::Account::Partner { partner };
    let lines = summary.balances.iter().filter(|it| it.account == account).map(|it| {
        let sums = StatementAmounts { opening: it.amount, owed: it.amount, ..Default::default() };
        line(&summary.sellers, partner, it.currency, sums)
    });
    (summary.period_ms.end <= period_ms.start).then(|| lines.collect())
}

/// Adds up all partners' amounts in an event.
pub async fn partner_sums(sale: &SaleHandle, period_ms: Range<u64>) -> Result<PartnerSums, ReadFailure> {
    // Only an archived event has this summary. It is read in one step, because each step would load it again.
    let step = sale.archived_partners().await.map_or(STEP, |_| u32::MAX);
    let (mut is_complete, mut sums) = (false, PartnerSums::new(period_ms));
    while !is_complete {
        (is_complete, sums) = sale.peek(move |sale| (sums.step(sale, step), sums)).await?;
    }
    Ok(sums)
}
