//! Drives the demo's waiting room: visitors join through one of the partners, and each admitted visitor claims a pass
//! and becomes a buyer. Afterwards, the order of admission is audited.
//!
//! The API calls the lobby's shuffle the *draw*, and a queue position a `place`. The *evidence* is the signed list of
//! visitors that the node publishes. In it, `released_as` is a visitor's number in the order of admission, and
//! `passed_with` is the number of seats that were left when their party was skipped.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use onsale_api::queue_evidence::{Content, Evidence, Visitor};
use onsale_api::requests::EnableQueue;
use onsale_proto::channel::v1::{Place, VisitorPhase};
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::report::Admissions;
use crate::load::call::Id;
use crate::load::visitors::BATCH;
use crate::load::{GaveUp, Pass, WaitingRoomClient};
use crate::local::api::time_in;

/// The number of join calls in flight for each partner.
const JOINS_AT_ONCE: usize = 8;
/// The lobby stays open for this long, plus the time that the joins take at `JOINS_PER_S`.
const LOBBY_MIN: Duration = Duration::from_secs(3);
const JOINS_PER_S: u64 = 60_000;
const POLL_INTERVAL: Duration = Duration::from_millis(150);
/// Passes must outlast the delays caused by kills and elections.
const PASS_TTL_S: u32 = 60;
pub const PASS_TICKETS: u16 = 8;
/// Longer than any failover takes.
const CALL_LIMIT: Duration = Duration::from_secs(90);

/// Visitors of one partner.
#[derive(Clone)]
pub struct Crowd {
    pub visitors: Arc<WaitingRoomClient>,
    pub ids: Vec<Id>,
}

/// A visitor who has been admitted.
pub struct Admitted {
    /// The index of the visitor's `Crowd`.
    pub crowd: usize,
    pub visitor: Id,
    pub pass: Pass,
}

/// Returns how long the lobby stays open.
pub(crate) fn lobby_time(visitors: u64) -> Duration {
    LOBBY_MIN + Duration::from_millis(visitors * 1000 / JOINS_PER_S)
}

/// Returns the settings of a waiting room that admits at most `per_s` visitors a second.
pub fn room(visitors: u64, per_s: f64) -> EnableQueue {
    EnableQueue {
        fair: None,
        high_demand: false,
        lobby_at: time_in(Duration::ZERO),
        opens_at: time_in(lobby_time(visitors)),
        beacon: false,
        pass_ttl_s: PASS_TTL_S,
        pass_tickets: Some(PASS_TICKETS),
        per_minute: Some((per_s * 60.0).ceil() as u32),
        // There is no limit on the number of visitors with an unused pass.
        max_active: None,
        hold_ms: 1_000,
        lanes: Vec::new(),
    }
}

/// Adds all visitors to the lobby with their party sizes, and returns how long that took.
pub async fn join_all(event: u64, crowds: &[Crowd], party: &impl Fn(&Id) -> u8) -> anyhow::Result<Duration> {
    let start = Instant::now();
    let batches = crowds.iter().flat_map(|crowd| {
        let batches = crowd.ids.chunks(BATCH);
        batches.map(|batch| (Arc::clone(&crowd.visitors), batch))
    });
    stream::iter(batches)
        .map(|(visitors, batch)| async move {
            let with_party = |id: &Id| (*id, party(id));
            let batch: Vec<(Id, u8)> = batch.iter().map(with_party).collect();
            let priority_class = 0;
            let joined = visitors.join(event, &batch, priority_class);
            with_timeout(joined).await.context("visitors cannot join the waiting room")
        })
        .buffer_unordered(JOINS_AT_ONCE * crowds.len())
        .try_collect::<()>()
        .await?;
    Ok(start.elapsed())
}

/// Streams each crowd's admitted visitors in queue order, until the receiver is dropped.
pub fn admissions(event: u64, crowds: Vec<Crowd>) -> mpsc::Receiver<anyhow::Result<Admitted>> {
    let (sender, receiver) = mpsc::channel(BATCH);
    for (crowd_index, crowd) in crowds.into_iter().enumerate() {
        let sender = sender.clone();
        tokio::spawn(async move {
            if let Err(error) = watch(event, crowd_index, crowd, &sender).await {
                let _closed = sender.send(Err(error)).await;
            }
        });
    }
    receiver
}

/// Polls the front of one crowd's queue, and claims a pass for each visitor who has been admitted.
async fn watch(
    event: u64,
    crowd_index: usize,
    crowd: Crowd,
    sender: &mpsc::Sender<anyhow::Result<Admitted>>,
) -> anyhow::Result<()> {
    let Crowd { visitors, ids } = crowd;
    let mut queue: VecDeque<Id> = sort_by_position(event, &visitors, ids).await?.into();
    // Parties that were skipped because too few seats were left. They may still be admitted later.
    let mut skipped: Vec<Id> = Vec::new();
    while !sender.is_closed() && (!queue.is_empty() || !skipped.is_empty()) {
        // Look up the skipped parties and the next batch. Stop at the first visitor who is simply still waiting.
        let rechecked = skipped.len();
        let window = skipped.drain(..).chain(queue.iter().take(BATCH).copied());
        let window: Vec<Id> = window.collect();
        let places = with_timeout(visitors.places(event, &window)).await?;
        let mut admitted = Vec::new();
        let mut advanced = 0;
        for (at, (visitor, place)) in window.into_iter().zip(&places).enumerate() {
            match place.phase() {
                VisitorPhase::Admitted => admitted.push(visitor),
                _ if has_left_queue(place) => {}
                // A skipped party does not hold up the visitors behind it.
                _ if at < rechecked || place.passed_over_with.is_some() => skipped.push(visitor),
                _ => break,
            }
            // Only the entries after the rechecked ones came from `queue`.
            advanced += usize::from(at >= rechecked);
        }
        queue.drain(..advanced);
        let none_admitted = admitted.is_empty();
        let claims = stream::iter(admitted)
            .map(|visitor| {
                let visitors = Arc::clone(&visitors);
                async move { (visitor, with_timeout(visitors.claim(event, &visitor)).await) }
            })
            .buffered(JOINS_AT_ONCE);
        let mut claims = std::pin::pin!(claims);
        while let Some((visitor, claimed)) = claims.next().await {
            let Ok(pass) = claimed? else { continue };
            let admitted = Admitted { crowd: crowd_index, visitor, pass };
            if sender.send(Ok(admitted)).await.is_err() {
                return Ok(());
            }
        }
        if none_admitted {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
    Ok(())
}

/// Waits for the draw, and returns the visitors in queue order.
async fn sort_by_position(event: u64, visitors: &WaitingRoomClient, ids: Vec<Id>) -> anyhow::Result<Vec<Id>> {
    let deadline = Instant::now() + CALL_LIMIT;
    loop {
        let places = with_timeout(visitors.places(event, &ids)).await?;
        let is_drawn = |place: &Place| place.phase() != VisitorPhase::Lobby;
        if places.iter().all(is_drawn) {
            // Visitors who are already admitted have no position, and so sort first.
            let mut queue: Vec<(Option<u32>, Id)> = places.iter().map(|place| place.place).zip(ids).collect();
            queue.sort_by_key(|(place, _)| *place);
            return Ok(queue.into_iter().map(|(_, id)| id).collect());
        }
        if Instant::now() > deadline {
            bail!("the waiting room's draw did not take place");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn has_left_queue(place: &Place) -> bool {
    matches!(place.phase(), VisitorPhase::Served | VisitorPhase::Expired | VisitorPhase::Left | VisitorPhase::Removed)
}

async fn with_timeout<T>(call: impl Future<Output = Result<T, GaveUp>>) -> Result<T, GaveUp> {
    tokio::time::timeout(CALL_LIMIT, call).await.unwrap_or(Err(GaveUp::TimedOut))
}

/// Compares the acknowledged joins with the waiting room's published evidence. That lists aliases, so each visitor is
/// also looked up by ID.
pub async fn audit(event: u64, file: &[u8], crowds: &[Crowd]) -> anyhow::Result<Admissions> {
    let (mut joined, mut lost) = (0, 0);
    for Crowd { visitors, ids } in crowds {
        let places = with_timeout(visitors.places(event, ids)).await?;
        joined += ids.len();
        lost += places.iter().filter(|place| place.phase() == VisitorPhase::Unknown).count();
    }
    let evidence: Evidence = serde_json::from_slice(file).context("cannot parse the draw evidence")?;
    let Content { visitors, .. } = &evidence.content;
    let listed: HashSet<&str> = visitors.iter().map(|it| it.visitor.as_str()).collect();
    let admitted = visitors.iter().filter(|entry| entry.released_as.is_some());
    Ok(Admissions {
        visitors: joined as u64,
        listed: visitors.len() as u64,
        admitted: admitted.count() as u64,
        out_of_order: count_overtakers(visitors),
        join_lost: lost.max(listed.len().abs_diff(joined)) as u64,
        passes_spent_twice: 0,
        is_verified: onsale_audit::waiting_room::verify(file, None).is_ok(),
    })
}

/// Counts the visitors who were admitted before someone ahead of them. With one lane and no departures, admission must
/// follow the queue order, except for parties that were skipped because too few seats were left.
fn count_overtakers(visitors: &[Visitor]) -> u64 {
    let was_skipped = |entry: &&Visitor| entry.passed_with.is_some_and(|left| left < entry.party);
    let mut by_place: Vec<&Visitor> = visitors.iter().filter(|it| !was_skipped(it)).collect();
    by_place.sort_unstable_by_key(|entry| entry.place);
    let mut last_turn: Option<u64> = None;
    let mut someone_waits = false;
    let mut overtakers = 0;
    for entry in by_place {
        match entry.released_as {
            Some(turn) if someone_waits || last_turn.is_some_and(|last_turn| last_turn >= turn) => overtakers += 1,
            Some(turn) => last_turn = Some(turn),
            None => someone_waits = true,
        }
    }
    overtakers
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(place: u32, party: u8, passed_with: Option<u8>, released_as: Option<u64>) -> Visitor {
        Visitor { visitor: String::new(), lane: 0, place, party, passed_with, released_as }
    }

    #[test]
    fn overtaking_is_counted_unless_the_skip_was_justified() {
        let queue = [
            entry(2, 2, None, Some(1)),
            entry(0, 1, None, Some(0)),
            entry(1, 4, Some(3), Some(2)),
            entry(3, 2, None, None),
            entry(4, 8, Some(2), None),
        ];
        assert_eq!(count_overtakers(&queue), 0);
        let needlessly = [entry(0, 2, Some(2), None), entry(1, 1, None, Some(0))];
        assert_eq!(count_overtakers(&needlessly), 1);
        let swapped = [entry(0, 1, None, Some(1)), entry(1, 1, None, Some(0))];
        assert_eq!(count_overtakers(&swapped), 1);
        let skipped = [entry(0, 1, None, None), entry(1, 1, None, Some(0))];
        assert_eq!(count_overtakers(&skipped), 1);
    }
}
