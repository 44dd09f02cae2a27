//! `RevokeToken` and `ListRevokedTokens`, through which a shop's instances share used sign-in emails and sign-outs.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use onsale_core::ids::PartnerId;
use onsale_engine::input::Violations;
use onsale_engine::revocations::NotRevoked;
use onsale_log::v1::TokenKind;
use onsale_map::{TokenId, TokenScope, level};
use onsale_proto::channel::v1 as pb;
use tokio::time::timeout_at;
use tonic::{Request, Status};

use crate::{Port, deadline, status};

const REMAINING_S_MAX: u32 = 45 * 24 * 3_600;
const AMONG_MAX: usize = 100;
const BUSY_RETRY_MS: u32 = 500;

pub(crate) async fn revoke(
    port: &Port,
    request: Request<pb::RevokeTokenRequest>,
) -> Result<pb::RevokeTokenResponse, Status> {
    let partners = port.partners()?;
    let (caller, message) = (partners.admit(&request)?, request.get_ref());
    let deadline = deadline::for_call(request.metadata(), port.timeout())?;
    let mut violations = Violations::default();
    let scope = scope(message.kind(), caller.partner, &mut violations);
    if message.token.is_none() {
        violations.add("token", "is required");
    }
    if !(1..=REMAINING_S_MAX).contains(&message.remaining_s) {
        violations.add("remaining_s", format!("must be 1 to {REMAINING_S_MAX}"));
    }
    violations.finish(()).map_err(status::bad_request)?;
    // Buyers must be able to sign in during a rollout, when nothing can be recorded yet.
    let Some(cluster) = partners.router.cluster().filter(|it| it.map().log_level() >= level::REVOKED_TOKENS) else {
        return Ok(pb::RevokeTokenResponse { is_first: true });
    };
    let expires_at_ms = partners.clock.now_ms() + u64::from(message.remaining_s) * 1000;
    let id = token_id(&message.token.unwrap_or_default());
    let revoked = Box::pin(partners.revocations.revoke(cluster, scope, id, expires_at_ms, message.claim));
    match timeout_at(deadline, revoked).await {
        Ok(Ok(is_first)) => Ok(pb::RevokeTokenResponse { is_first }),
        Ok(Err(NotRevoked::Busy)) => Err(status::failed(pb::FailureReason::Busy, BUSY_RETRY_MS)),
        Ok(Err(NotRevoked::NoLeader)) | Err(_) => Err(status::no_leader()),
    }
}

pub(crate) fn list(
    port: &Port,
    request: &Request<pb::ListRevokedTokensRequest>,
) -> Result<pb::ListRevokedTokensResponse, Status> {
    let partners = port.partners()?;
    let (caller, message) = (partners.admit(request)?, request.get_ref());
    let mut violations = Violations::default();
    let scope = scope(message.kind(), caller.partner, &mut violations);
    if message.among.len() > AMONG_MAX {
        violations.add("among", format!("must have at most {AMONG_MAX} tokens"));
    }
    violations.finish(()).map_err(status::bad_request)?;
    let map = partners.router.cluster().map(onsale_cluster::Cluster::map).unwrap_or_default();
    let list = map.revoked_tokens.list(scope);
    let mut ids = Vec::from_iter(message.among.iter().map(token_id));
    if ids.is_empty() {
        ids.extend(list.into_iter().flat_map(|list| list.ids()));
    } else {
        ids.retain(|id| map.revoked_tokens.contains(scope, *id));
        ids.sort_unstable();
    }
    let mut hasher = DefaultHasher::new();
    ids.iter().for_each(|id| (id.issued_at_ms, id.nonce).hash(&mut hasher));
    let checksum = hasher.finish();
    if message.known_checksum == Some(checksum) {
        ids.clear();
    }
    Ok(pb::ListRevokedTokensResponse {
        tokens: ids.iter().map(|id| pb::BuyerToken { issued_at_ms: id.issued_at_ms, nonce: id.nonce }).collect(),
        valid_from_ms: list.map_or(0, |list| list.valid_from_ms),
        checksum,
    })
}

fn scope(kind: pb::BuyerTokenKind, partner: PartnerId, violations: &mut Violations) -> TokenScope {
    let kind = match kind {
        pb::BuyerTokenKind::SignIn => TokenKind::BuyerSignIn,
        pb::BuyerTokenKind::Session => TokenKind::BuyerSession,
        pb::BuyerTokenKind::Unspecified => {
            violations.add("kind", "is required");
            TokenKind::Unspecified
        }
    };
    TokenScope { kind, partner: Some(partner.0) }
}

fn token_id(token: &pb::BuyerToken) -> TokenId {
    TokenId { issued_at_ms: token.issued_at_ms, nonce: token.nonce }
}
