//! Used sign-in emails and ended sessions, which the engine keeps for all instances.
//!
//! An instance holds a copy of the ended sessions, so that a signed-in buyer's request costs no call.

use std::sync::Mutex;

use onsale_units::lock;

use crate::prelude::*;

/// How long another instance may still accept a session that has ended.
const REFRESH_EVERY: Duration = Duration::from_secs(1);

/// Sessions that have ended, oldest first.
#[derive(Default)]
struct EndedSessions {
    tokens: Arc<[api::BuyerToken]>,
    valid_from_ms: u64,
}

/// The last list and its checksum, so that an unchanged one is not sent again.
#[derive(Default)]
struct LastList(Mutex<Option<(u64, Arc<[api::BuyerToken]>)>>);

/// Uses up a sign-in email. Returns `false` if another form has already done so.
pub(crate) async fn use_sign_in(cx: &Context, token: api::BuyerToken, remaining: Duration) -> Result<bool, Error> {
    // A double click posts the same form twice.
    let claim = nonce(&cx.keyed_hash("sign-in claim", &[&cx.idempotency_key("sign-in")[..]]));
    let kind = api::BuyerTokenKind::SignIn.into();
    let request = api::RevokeTokenRequest { kind, token: Some(token), remaining_s: remaining.as_secs() as u32, claim };
    Ok(cx.call(request).await?.is_first)
}

pub(crate) async fn used_sign_ins(shop: &Shop, among: Vec<api::BuyerToken>) -> Result<Vec<api::BuyerToken>, Error> {
    let kind = api::BuyerTokenKind::SignIn.into();
    Ok(shop.call(api::ListRevokedTokensRequest { kind, among, known_checksum: None }).await?.tokens)
}

pub(crate) async fn end_session(shop: &Shop, token: api::BuyerToken, remaining: Duration) -> Result<(), Error> {
    let (kind, remaining_s) = (api::BuyerTokenKind::Session.into(), remaining.as_secs() as u32);
    shop.call(api::RevokeTokenRequest { kind, token: Some(token), remaining_s, claim: 0 }).await?;
    shop.shorten::<EndedSessions>((), Duration::ZERO);
    Ok(())
}

pub(crate) async fn has_ended(shop: &Shop, session: api::BuyerToken) -> Result<bool, Error> {
    let ended = shop.get_or_load((), REFRESH_EVERY, load_ended(shop)).await?;
    let order = |it: &api::BuyerToken| (it.issued_at_ms, it.nonce);
    Ok(session.issued_at_ms < ended.valid_from_ms || ended.tokens.binary_search_by_key(&order(&session), order).is_ok())
}

async fn load_ended(shop: &Shop) -> Result<(EndedSessions, usize), Error> {
    let last = shop.state::<LastList>();
    let known = lock(&last.0).clone();
    let request = api::ListRevokedTokensRequest {
        kind: api::BuyerTokenKind::Session.into(),
        among: Vec::new(),
        known_checksum: known.as_ref().map(|(checksum, _)| *checksum),
    };
    let response = shop.call(request).await?;
    let tokens = match known {
        Some((checksum, tokens)) if checksum == response.checksum => tokens,
        _ => response.tokens.into(),
    };
    *lock(&last.0) = Some((response.checksum, tokens.clone()));
    let bytes = size_of_val(&*tokens);
    Ok((EndedSessions { tokens, valid_from_ms: response.valid_from_ms }, bytes))
}

pub(crate) fn nonce(hash: &[u8; 32]) -> u64 {
    u64::from_be_bytes(std::array::from_fn(|at| hash[at]))
}
