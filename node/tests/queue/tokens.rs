//! The steps of the waiting-room test that check passes, which let an admitted visitor hold seats, and the tokens that
//! a partner signs with its own trusted key. `crowd` and `club` are the test's two partners.

use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ed25519_dalek::{Signer as _, SigningKey};
use onsale_api::requests::TrustPurpose;
use onsale_cluster::components::WallClock as _;
use onsale_proto::channel::v1::{JoinManyRequest, JoinManyResponse, JoinRequest, RejectionReason, VisitorPhase};
use onsale_tools::load::Pass;
use onsale_tools::load::call::Id;
use onsale_tools::load::connect::MachineClock;
use onsale_tools::load::keys::IdGenerator;
use onsale_tools::local::api::Api;

use super::{HoldResult, PASS_TICKETS, Partner, TIMEOUT};
use crate::support::partner::error_reason;

/// The number of visitors who join with a token after the lobby has closed.
pub const JOINED: usize = 2;

/// A pass works only unaltered, for its own visitor and through its own partner.
pub async fn check_pass_ownership(
    event: u64,
    crowd: &Partner,
    club: &Partner,
    keys: &mut IdGenerator,
    admitted: &[(Id, Pass)],
) {
    let invalid = Err(RejectionReason::PassInvalid);
    let [(owner, pass), (other, other_pass), ..] = admitted else {
        panic!("too few visitors were admitted");
    };
    let mut forged = pass.text.clone();
    let flipped = if forged.ends_with('A') { "B" } else { "A" };
    forged.replace_range(forged.len() - 1.., flipped);
    let forged = crowd.hold(event, keys.next_id(), *owner, &forged, 1).await;
    assert_eq!(forged, invalid);
    let borrowed = crowd.hold(event, keys.next_id(), *owner, &other_pass.text, 1).await;
    assert_eq!(borrowed, invalid);
    let via_club = club.hold(event, keys.next_id(), *owner, &pass.text, 1).await;
    assert_eq!(via_club, invalid);
    let without = crowd.hold(event, keys.next_id(), *other, "", 1).await;
    assert_eq!(without, Err(RejectionReason::QueueRequired));
    let reclaimed = crowd.visitors.claim(event, owner).await.unwrap();
    assert_eq!(reclaimed.unwrap().text, pass.text);
}

/// Presents one pass on all nodes at once. Together, the holds must not exceed its ticket limit.
pub async fn check_pass_limit(event: u64, crowd: &Partner, keys: &mut IdGenerator, visitor: Id, pass: &Pass) {
    let hold_keys: Vec<Id> = (0..6).map(|_| keys.next_id()).collect();
    let holds = hold_keys.iter().map(|key| crowd.hold(event, *key, visitor, &pass.text, 2));
    let held = futures::future::join_all(holds).await;
    let done = held.iter().filter(|held| held.is_ok()).count();
    assert_eq!(done, usize::from(PASS_TICKETS / 2), "{held:?}");
    let spent = |held: &&HoldResult| **held == Err(RejectionReason::PassSpent);
    assert_eq!(held.iter().filter(spent).count(), 6 - done, "{held:?}");
}

/// The club runs an external waiting room. Once its key is trusted, its token buys as many tickets as it claims.
pub async fn check_external_room(api: &Api, event: u64, club: &Partner, partner_id: u32, keys: &mut IdGenerator) {
    let key = SigningKey::from_bytes(&[5; 32]);
    let buyer = keys.next_id();
    let token = token(&key, event, &buyer, r#""max":3"#);
    let untrusted = club.hold(event, keys.next_id(), buyer, &token, 1).await;
    assert_eq!(untrusted, Err(RejectionReason::PassInvalid));
    let public = key.verifying_key().to_bytes();
    api.trust(event, partner_id, &public, TrustPurpose::Room).unwrap();
    let deadline = Instant::now() + TIMEOUT;
    // A node may learn of the key with a short delay.
    while club.hold(event, keys.next_id(), buyer, &token, 2).await.is_err() {
        assert!(Instant::now() < deadline, "the token is not accepted");
    }
    let more = club.hold(event, keys.next_id(), buyer, &token, 2).await;
    assert_eq!(more, Err(RejectionReason::PassSpent));
    let last = club.hold(event, keys.next_id(), buyer, &token, 1).await;
    assert_eq!(last, Ok(()));
}

/// Once the club's key is trusted for enqueue tokens, none of its visitors can join without one, on any node. Such a
/// token is not valid as a pass.
pub async fn check_enqueue_tokens(api: &Api, event_id: u64, club: &Partner, partner_id: u32, keys: &mut IdGenerator) {
    let key = SigningKey::from_bytes(&[6; 32]);
    let public = key.verifying_key().to_bytes();
    api.trust(event_id, partner_id, &public, TrustPurpose::Enqueue).unwrap();
    let ids: Vec<Id> = (0..JOINED + 1).map(|_| keys.next_id()).collect();
    let bytes = |id: &Id| bytes::Bytes::copy_from_slice(id);
    // The claim `cls` is the visitor's class, and class 1 selects the members' lane.
    let member = |id: &Id| token(&key, event_id, id, r#""cls":1"#);
    let good =
        JoinRequest { event_id, visitor: bytes(&ids[0]), enqueue_token: member(&ids[0]), ..JoinRequest::default() };
    let wrong = ["", "no.good.token", &member(&ids[1])]
        .map(|token| JoinRequest { enqueue_token: token.to_owned(), ..good.clone() });
    let deadline = Instant::now() + TIMEOUT;
    for node in &club.nodes {
        let mut node = node.clone();
        // A node may learn of the key with a short delay. Until then, it refuses tokens that it cannot verify.
        while node.join(good.clone()).await.is_err() {
            assert!(Instant::now() < deadline, "the token is not accepted");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        for wrong in wrong.clone() {
            assert_eq!(error_reason(node.join(wrong).await), "PASS_INVALID");
        }
    }
    let many = JoinManyRequest {
        event_id,
        visitors: ids[1..].iter().map(bytes).collect(),
        enqueue_tokens: vec![member(&ids[1])],
        ..JoinManyRequest::default()
    };
    let response = club.nodes[2].clone().join_many(many).await.unwrap();
    let JoinManyResponse { joined, refused } = response.into_inner();
    let reasons: Vec<&str> = refused.iter().map(|it| it.reason.as_str()).collect();
    assert_eq!((joined, reasons), (1, vec!["PASS_INVALID"]));
    let places = club.visitors.places(event_id, &ids).await.unwrap();
    assert_eq!([places[0].lane, places[1].lane], [0, 0], "members' lane");
    assert_eq!(places[JOINED].phase(), VisitorPhase::Unknown);
    let as_pass = member(&ids[0]);
    let held = club.hold(event_id, keys.next_id(), ids[0], &as_pass, 1).await;
    assert_eq!(held, Err(RejectionReason::PassInvalid));
}

/// Signs a partner's JWT for a visitor, with one extra claim.
fn token(key: &SigningKey, event: u64, visitor: &Id, claim: &str) -> String {
    let expiry = MachineClock.now_ms() / 1000 + 600;
    let sub = hex::encode(visitor);
    let body = format!(r#"{{"evt":{event},"sub":"{sub}","exp":{expiry},{claim}}}"#);
    let part = |text: &str| URL_SAFE_NO_PAD.encode(text);
    let signed = format!("{}.{}", part(r#"{"alg":"EdDSA","typ":"JWT"}"#), part(&body));
    let signature = URL_SAFE_NO_PAD.encode(key.sign(signed.as_bytes()).to_bytes());
    format!("{signed}.{signature}")
}
