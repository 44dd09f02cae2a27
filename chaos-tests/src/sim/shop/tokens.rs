//! Signs the partners' own tokens for sales that trust their keys: enqueue tokens, which allow a visitor to join, and
//! passes from the shop's own waiting room. Both have the same claims as an ordinary pass.

use onsale_auth::pass::{Claims, PassKey, sign};
use onsale_core::ids::{ChannelId, PartnerId, SaleId, VisitorId};
use onsale_proto::channel::v1 as pb;
use rand::rngs::StdRng;

use super::Shop;
use super::admission::QueueOutcome;
use super::connections::Partner;
use super::request::id;
use crate::sim::computer::START_MS;
use crate::sim::setup::room::{CLUB, PartnerKeys, SHOP};

/// Nodes check expiry by their wall clocks, so this must exceed any simulated clock error.
const ENQUEUE_TTL_MS: u64 = 24 * 3_600_000;

impl Shop {
    /// Returns whether this partner's visitors need a token to join.
    pub(super) fn needs_token(&self, partner: Partner, sale: u64) -> bool {
        self.enqueue_key(partner, sale).is_some()
    }

    /// Returns an empty string if no token is required.
    pub(super) fn enqueue_token(&self, partner: Partner, sale: u64, visitor: u128) -> String {
        let key = self.enqueue_key(partner, sale);
        let ends_ms = self.now_ms() + ENQUEUE_TTL_MS;
        key.map_or_else(String::new, |key| self.token(key, CLUB, sale, visitor, 1, ends_ms))
    }

    /// Returns a token for each visitor in order, or none if tokens are not required.
    pub(super) fn enqueue_tokens(&self, partner: Partner, sale: u64, visitors: &[u128]) -> Vec<String> {
        if !self.needs_token(partner, sale) {
            return Vec::new();
        }
        let token = |visitor: &u128| self.enqueue_token(partner, sale, *visitor);
        visitors.iter().map(token).collect()
    }

    /// Checks that a join is refused if its required token is missing or belongs to another visitor.
    pub(super) async fn join_without_token(&self, rng: &mut StdRng, partner: Partner, event_id: u64, visitor: u128) {
        let foreign = self.enqueue_token(partner, event_id, visitor ^ 1 << 64);
        for enqueue_token in [String::new(), foreign] {
            let body = pb::JoinRequest { event_id, visitor: id(visitor), enqueue_token, ..pb::JoinRequest::default() };
            match self.send_join(rng, partner, visitor, body).await {
                QueueOutcome::Rejected(reason) if reason == "PASS_INVALID" => {}
                QueueOutcome::Failed | QueueOutcome::Unknown => {}
                outcome => self.report_violation(format!(
                    "sale {event_id}: visitor {visitor:x} joins without a token and gets {outcome:?}"
                )),
            }
        }
    }

    /// Signs a pass from the shop's own waiting room. Returns `None` if the shop has no room for this sale.
    pub(super) fn own_token(&self, sale: u64, visitor: u128, tickets: u16, ends_ms: u64) -> Option<String> {
        let key = PartnerKeys::draw(&self.inner.plan, sale).own_room?;
        Some(self.token(key, SHOP, sale, visitor, tickets, ends_ms))
    }

    /// Records a token's ticket allowance. Call it before the token's first use.
    pub(super) fn note_token(&self, sale: u64, visitor: u128, tickets: u32) {
        let tokens = &mut self.history().queue.tokens;
        tokens.insert((sale, visitor), tickets);
    }

    fn enqueue_key(&self, partner: Partner, sale: u64) -> Option<PassKey> {
        let keys = PartnerKeys::draw(&self.inner.plan, sale);
        keys.enqueue.filter(|_| partner == Partner::Club)
    }

    /// Signs a token that expires `ends_ms` after the start of the run.
    fn token(&self, key: PassKey, partner: u16, sale: u64, visitor: u128, tickets: u16, ends_ms: u64) -> String {
        let now_ms = START_MS + self.now_ms();
        let claims = Claims {
            event: SaleId(sale),
            visitor: VisitorId(visitor),
            partner: PartnerId(partner.into()),
            channel: ChannelId(partner),
            tickets,
            from_ms: now_ms,
            ends_ms: START_MS + ends_ms,
            number: 0,
        };
        sign(&[key], &claims, now_ms).unwrap_or_default()
    }
}
