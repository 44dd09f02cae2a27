//! The step of the waiting-room test that joins, queries status and presents a pass over a session stream.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::{
    JoinRequest, Place, RejectionReason, SessionCall, SessionRequest, StatusManyRequest, VisitorPhase, session_call,
};
use onsale_tools::load::call::Id;
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::load::packed::{Answers, CallHeader, Writer};
use onsale_tools::load::{Call, Line};

use super::{Partner, TIMEOUT};

/// The number of visitors who join in this step.
pub const JOINED: usize = 2;

/// Uses both forms of call: nested protobuf messages, and the packed binary format.
pub async fn check_calls(event_id: u64, partner: &Partner, keys: &mut IdGenerator) {
    let (single, party) = (keys.next_id(), keys.next_id());
    let mut writer = Writer::default();
    let head = |call_id, key| CallHeader { call_id, event: event_id, key };
    // Calls 1 and 2 are packed: a join, and a hold with an invalid pass. Calls 3 to 5 are nested: a party's join, the
    // status of a known and an unknown visitor, and an invalid empty query.
    writer.join(head(1, [0; 16]), &single, 0);
    let key = keys.next_id();
    let hold =
        Call::PlaceHold { pass: "of.no.key".into(), hold: key, buyer: single, ttl_s: 0, lines: vec![Line::best(1)] };
    writer.call(head(2, key), &hold);
    let bytes = |id: &Id| bytes::Bytes::copy_from_slice(id);
    let join = session_call::Call::Join(JoinRequest {
        event_id,
        visitor: bytes(&party),
        party_size: 3,
        ..JoinRequest::default()
    });
    let status = |visitors: Vec<bytes::Bytes>| {
        session_call::Call::Status(StatusManyRequest { event_id, visitors, linearizable: true })
    };
    let call = |call_id, call| SessionCall { call_id, call: Some(call) };
    let query = call(4, status(vec![bytes(&partner.ids[0]), bytes(&[9; 16])]));
    let calls = vec![call(3, join), query.clone(), call(5, status(Vec::new()))];
    let (mut nested, packed) = exchange(partner, SessionRequest { calls, packed: writer.take() }).await;
    // On a busy machine, the leader may not hear from its followers in time for a linearizable read.
    let deadline = Instant::now() + TIMEOUT;
    while let Outcome::Failed(failed) = &nested[&4]
        && failed.retry_after_ms > 0
        && Instant::now() < deadline
    {
        tokio::time::sleep(Duration::from_millis(failed.retry_after_ms.into())).await;
        let retry = SessionRequest { calls: vec![query.clone()], ..SessionRequest::default() };
        nested.extend(exchange(partner, retry).await.0);
    }
    assert!(packed[&1].starts_with("Done"), "{packed:?}");
    let invalid = format!("reason: {}", RejectionReason::PassInvalid as i32);
    assert!(packed[&2].contains(&invalid), "{packed:?}");
    assert!(matches!(nested[&3], Outcome::Done(_)), "{nested:?}");
    let Outcome::Status(status) = &nested[&4] else {
        panic!("{nested:?}");
    };
    let phases: Vec<VisitorPhase> = status.places.iter().map(Place::phase).collect();
    assert_eq!(phases, [VisitorPhase::Lobby, VisitorPhase::Unknown]);
    assert!(matches!(nested[&5], Outcome::Failed(_)), "{nested:?}");
    let places = partner.visitors.places(event_id, &[single, party]).await;
    let parties: Vec<u32> = places.unwrap().iter().map(|p| p.party_size).collect();
    assert_eq!(parties, [1, 3]);
}

/// Sends one session message. Returns the results of its nested calls and the debug text of its packed calls' results,
/// by call ID.
pub async fn exchange(partner: &Partner, message: SessionRequest) -> (BTreeMap<u32, Outcome>, BTreeMap<u32, String>) {
    let (requests, queued) = tokio::sync::mpsc::channel(1);
    requests.send(message).await.unwrap();
    let mut session = partner.session.clone();
    let stream = tokio_stream::wrappers::ReceiverStream::new(queued);
    let mut responses = session.session(stream).await.unwrap().into_inner();
    drop(requests);
    let (mut nested, mut packed) = (BTreeMap::new(), BTreeMap::new());
    while let Some(response) = responses.message().await.unwrap() {
        for result in response.results {
            nested.insert(result.call_id, result.result.unwrap());
        }
        for answer in Answers::new(&response.packed) {
            let answer = answer.unwrap();
            packed.insert(answer.call_id, format!("{:?}", answer.outcome));
        }
    }
    (nested, packed)
}
