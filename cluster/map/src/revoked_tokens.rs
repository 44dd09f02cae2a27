//! Signed tokens that end before they expire: sessions that were signed out, and sign-in emails that were used.
//!
//! A record lasts until its token expires. A full list drops its oldest record, and then refuses every token of that age
//! or older, so that the bound never brings a token back.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_log::v1 as pb;

use super::MapRejection;

const TOKENS_MAX: usize = 100_000;

/// Identifies a token within its scope. Older tokens sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TokenId {
    pub issued_at_ms: u64,
    pub nonce: u64,
}

/// Each scope has a list of its own, so that one partner cannot end the sessions of another, or of staff.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TokenScope {
    pub kind: pb::TokenKind,
    /// `None` for the cluster's own tokens.
    pub partner: Option<u32>,
}

impl TokenScope {
    pub const STAFF: TokenScope = TokenScope { kind: pb::TokenKind::StaffSession, partner: None };

    /// Describes the revocation of a token. `claim` identifies the request.
    pub fn revocation(self, id: TokenId, expires_at_ms: u64, claim: u64) -> pb::TokenRevocation {
        let token = pb::RevokedToken { issued_at_ms: id.issued_at_ms, nonce: id.nonce, expires_at_ms, claim };
        pb::TokenRevocation { kind: self.kind.into(), partner_id: self.partner, token: Some(token) }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TokenList {
    /// All earlier tokens are revoked.
    pub valid_from_ms: u64,
    tokens: BTreeMap<TokenId, pb::RevokedToken>,
}

impl TokenList {
    pub fn ids(&self) -> impl Iterator<Item = TokenId> {
        self.tokens.keys().copied()
    }

    fn insert(&mut self, token: pb::RevokedToken) {
        let id = TokenId { issued_at_ms: token.issued_at_ms, nonce: token.nonce };
        if id.issued_at_ms >= self.valid_from_ms {
            self.tokens.entry(id).or_insert(token);
        }
    }

    fn shrink(&mut self, now_ms: u64) {
        self.tokens.retain(|_, token| now_ms < token.expires_at_ms);
        while self.tokens.len() > TOKENS_MAX
            && let Some((oldest, _)) = self.tokens.pop_first()
        {
            // A token that is dated in the future must not end those that have yet to be issued.
            self.valid_from_ms = self.valid_from_ms.max(oldest.issued_at_ms.min(now_ms).saturating_add(1));
        }
    }
}

/// Copies of the map share the lists that they have not changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RevokedTokens(BTreeMap<TokenScope, Arc<TokenList>>);

impl RevokedTokens {
    pub fn list(&self, scope: TokenScope) -> Option<&TokenList> {
        self.0.get(&scope).map(Arc::as_ref)
    }

    pub fn contains(&self, scope: TokenScope, id: TokenId) -> bool {
        self.list(scope).is_some_and(|list| id.issued_at_ms < list.valid_from_ms || list.tokens.contains_key(&id))
    }

    /// Returns the claim of the request that revoked a token first.
    pub fn claim(&self, scope: TokenScope, id: TokenId) -> Option<u64> {
        Some(self.list(scope)?.tokens.get(&id)?.claim)
    }

    pub(super) fn revoke(&mut self, revoke: &pb::RevokeTokens) -> Result<(), MapRejection> {
        let mut by_scope = BTreeMap::<TokenScope, Vec<pb::RevokedToken>>::new();
        for revocation in &revoke.revocations {
            let scope = TokenScope { kind: revocation.kind(), partner: revocation.partner_id };
            let token = revocation.token.filter(|_| scope.kind != pb::TokenKind::Unspecified);
            by_scope.entry(scope).or_default().push(token.ok_or(MapRejection::BadValue)?);
        }
        for (scope, tokens) in by_scope {
            let list = Arc::make_mut(self.0.entry(scope).or_default());
            tokens.into_iter().for_each(|token| list.insert(token));
            list.shrink(revoke.now_ms);
        }
        Ok(())
    }

    pub(super) fn to_proto(&self) -> Vec<pb::RevokedTokenList> {
        let lists = self.0.iter().map(|(scope, list)| pb::RevokedTokenList {
            kind: scope.kind.into(),
            partner_id: scope.partner,
            valid_from_ms: list.valid_from_ms,
            tokens: list.tokens.values().copied().collect(),
        });
        lists.collect()
    }

    pub(super) fn from_proto(lists: Vec<pb::RevokedTokenList>) -> RevokedTokens {
        let lists = lists.into_iter().map(|stored| {
            let scope = TokenScope { kind: stored.kind(), partner: stored.partner_id };
            let mut list = TokenList::default();
            stored.tokens.into_iter().for_each(|token| list.insert(token));
            list.valid_from_ms = stored.valid_from_ms;
            (scope, Arc::new(list))
        });
        RevokedTokens(lists.collect())
    }
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::map_change::Change;

    use super::*;
    use crate::Map;

    const SHOP: TokenScope = TokenScope { kind: pb::TokenKind::BuyerSignIn, partner: Some(1) };
    const LIFETIME_MS: u64 = 1_000_000;

    fn id(issued_at_ms: u64) -> TokenId {
        TokenId { issued_at_ms, nonce: 7 }
    }

    fn revoke(map: &mut Map, now_ms: u64, issued: impl IntoIterator<Item = u64>, claim: u64) {
        let revocations = issued.into_iter().map(|at_ms| SHOP.revocation(id(at_ms), at_ms + LIFETIME_MS, claim));
        map.apply(&Change::RevokeTokens(pb::RevokeTokens { now_ms, revocations: revocations.collect() })).unwrap();
    }

    #[test]
    fn first_claim_survives_snapshot_and_restore_until_the_token_expires() {
        let (mut later, mut restored) = (Map::default(), Map::default());
        revoke(&mut later, 10, [5], 1);
        revoke(&mut later, 10, [5], 2);
        restored.rewind(&Map::decode(later.encode()).unwrap(), &BTreeMap::new());
        assert_eq!(restored.revoked_tokens.claim(SHOP, id(5)), Some(1));
        assert!(!restored.revoked_tokens.contains(TokenScope { partner: Some(2), ..SHOP }, id(5)));
        revoke(&mut restored, 5 + LIFETIME_MS, [6], 3);
        assert_eq!(Vec::from_iter(restored.revoked_tokens.list(SHOP).unwrap().ids()), [id(6)]);
    }

    #[test]
    fn full_list_brings_no_token_back() {
        let mut map = Map::default();
        revoke(&mut map, LIFETIME_MS, 1..=TOKENS_MAX as u64 + 2, 1);
        let tokens = Map::decode(map.encode()).unwrap().revoked_tokens;
        assert_eq!(tokens.list(SHOP).unwrap().ids().count(), TOKENS_MAX);
        assert!((1..=3).all(|at_ms| tokens.contains(SHOP, id(at_ms))));
        assert!(!tokens.contains(SHOP, TokenId { issued_at_ms: 3, nonce: 8 }));
    }
}
