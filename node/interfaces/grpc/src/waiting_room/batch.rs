//! `JoinBatch`: screens many joins, submits them together, and reads their places.

use onsale_core::ids::{SaleId, VisitorId};
use onsale_domain::command::CommandKind;
use onsale_engine::input::{CallerIdentity, ToRecord as _};
use onsale_engine::routing::LeaderLocation;
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_proto::channel::v1::{JoinBatchRequest, JoinRequest, JoinResult, Place, VisitorPhase};
use tokio::time::Instant;
use tonic::{Request, Status};
use tonic_types::StatusExt as _;

use super::{Rooms, TOKENS_AT_ONCE, VISITORS_MAX, parse_visitor, position};
use crate::reads::Consistency;
use crate::{Partners, policy, status, unary};

pub async fn join(rooms: &Rooms, request: Request<JoinBatchRequest>) -> Result<Vec<JoinResult>, Status> {
    let partners = rooms.port.partners()?;
    let caller = partners.caller(&request)?;
    let deadline = partners.deadline(&request)?;
    let span = crate::call_span(&request);
    let JoinBatchRequest { event_id, joins } = request.into_inner();
    let sale = SaleId(event_id);
    partners.check_visible(&caller, sale)?;
    if !(1..=VISITORS_MAX).contains(&joins.len()) {
        return Err(status::bad_field("joins", format!("must have 1 to {VISITORS_MAX} entries")));
    }
    let mut results = vec![JoinResult::default(); joins.len()];
    let (mut records, mut accepted) = (Vec::new(), Vec::new());
    for (index, mut join) in joins.into_iter().enumerate() {
        if !join.enqueue_token.is_empty() && index.is_multiple_of(TOKENS_AT_ONCE as usize) {
            tokio::task::yield_now().await;
        }
        join.event_id = event_id;
        let length = records.len();
        match encode(partners, CallerIdentity::of(&caller), join, &mut records) {
            Ok(visitor) => accepted.push((index, visitor)),
            Err(error) => {
                records.truncate(length);
                results[index] = refusal(&error);
            }
        }
    }
    if accepted.is_empty() {
        return Ok(results);
    }
    let is_leader = || matches!(partners.router.leader_location(sale), LeaderLocation::Here);
    let was_leader = is_leader();
    let answers = unary::submit_all(&partners.gateway, sale, records, accepted.len(), deadline, span).await;
    let (mut joined, mut visitors, now_ms) = (Vec::new(), Vec::new(), partners.clock.now_ms());
    for ((index, visitor), answer) in accepted.into_iter().zip(answers) {
        match status::into_result(answer, now_ms) {
            Ok(_) => {
                joined.push(index);
                visitors.push(visitor);
            }
            Err(error) => results[index] = refusal(&error),
        }
    }
    if !joined.is_empty() {
        let places =
            read_places(rooms, ReaderIdentity::of(&caller), sale, visitors, was_leader && is_leader(), deadline).await;
        // The read's own error would claim that the call had no effect.
        let places = places.map_err(|_| status::unknown_outcome())?;
        for (index, place) in joined.into_iter().zip(places) {
            results[index].place = Some(place);
        }
    }
    Ok(results)
}

/// Applies the checks of `Join`, and appends the command record.
fn encode(
    partners: &Partners,
    identity: CallerIdentity,
    mut join: JoinRequest,
    records: &mut Vec<u8>,
) -> Result<VisitorId, Status> {
    let class = policy::class_of_packed(CommandKind::JoinRoom);
    partners.shedder.admit(class).map_err(status::shed)?;
    partners.call_limit.check(identity.partner, 1).map_err(status::over_limit)?;
    if join.rejoin
        || join.contact.is_some()
        || !join.holders.is_empty()
        || !join.captcha_token.is_empty()
        || partners.screen_join(identity, &mut join)?.is_some()
    {
        return Err(status::bad_field(
            "joins",
            "cannot have a contact, holders, a CAPTCHA token or `rejoin`. Call Join instead",
        ));
    }
    join.to_record(identity, records).map_err(status::bad_request)?;
    parse_visitor(&join.visitor)
}

/// A node that has just committed the joins itself needs no further proof of leadership to show them.
async fn read_places(
    rooms: &Rooms,
    reader: ReaderIdentity,
    sale: SaleId,
    visitors: Vec<VisitorId>,
    has_committed: bool,
    deadline: Instant,
) -> Result<Vec<Place>, Status> {
    if has_committed {
        let places = rooms.read(reader, sale, visitors.clone(), Consistency::Leader, deadline).await?;
        let is_queued = |it: &Place| it.phase() != VisitorPhase::Unknown && !position::is_final(it);
        if places.iter().all(is_queued) {
            return Ok(places);
        }
    }
    rooms.read(reader, sale, visitors, Consistency::Linearizable, deadline).await
}

fn refusal(error: &Status) -> JoinResult {
    let info = error.get_details_error_info();
    let (reason, metadata) = info.map(|it| (it.reason, it.metadata)).unwrap_or_default();
    JoinResult { place: None, reason, metadata, message: error.message().to_owned() }
}
