//! Limits the rate of each partner's calls, so that one partner cannot crowd out the others.

use std::sync::Arc;

use onsale_api::defaults::PARTNER_CALLS_PER_S;
use onsale_auth::{OverLimit, RateLimit};
use onsale_core::ids::PartnerId;
use onsale_engine::routing::Router;
use onsale_engine::shops::is_own_shop;
use onsale_map::KeptDefault;

pub(crate) struct PartnerLimit {
    limit: RateLimit<PartnerId>,
    /// Asked only about a partner that is over the limit.
    is_exempt: Box<dyn Fn(PartnerId) -> bool + Send + Sync>,
}

impl PartnerLimit {
    /// The default limit spares the built-in shop, which limits its own visitors, and an installation from before there
    /// was one. Any other limit applies to all.
    pub fn new(per_s: u32, router: &Arc<dyn Router>) -> PartnerLimit {
        let router = Arc::clone(router);
        let is_exempt = move |partner| {
            per_s == PARTNER_CALLS_PER_S
                && (is_own_shop(router.cluster(), partner)
                    || router.cluster().is_none_or(|it| it.map().keeps(KeptDefault::UnlimitedPartners)))
        };
        PartnerLimit { limit: RateLimit::per_second(per_s), is_exempt: Box::new(is_exempt) }
    }

    pub fn is_on(&self) -> bool {
        self.limit.is_on()
    }

    /// Admits all of `calls` or none.
    pub fn check(&self, partner: PartnerId, calls: usize) -> Result<(), OverLimit> {
        self.limit.check(partner, calls).or_else(|over| if (self.is_exempt)(partner) { Ok(()) } else { Err(over) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn default_limit_stops_a_flood_unless_its_partner_is_exempt() {
        let per_s = PARTNER_CALLS_PER_S;
        let limit = PartnerLimit { limit: RateLimit::per_second(per_s), is_exempt: Box::new(|it| it == PartnerId(2)) };
        let admitted = |partner| (0..100).filter(|_| limit.check(PartnerId(partner), 1_000).is_ok()).count();
        assert_eq!([admitted(1), admitted(2)], [20, 100]);
    }
}
