//! Rate-limits waiting-room joins by visitor, IP address, event and node, before they reach the log. A visitor who has
//! already joined keeps their position if a repeated join is refused.

use onsale_core::ids::{PartnerId, SaleId, VisitorId};

use crate::limit::{OverLimit, RateLimit};

/// A rate of 0 means no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JoinLimits {
    pub visitor_per_min: u32,
    pub address_per_min: u32,
    pub event_per_s: u32,
    pub node_per_s: u32,
}

pub struct JoinLimiter {
    visitor: RateLimit<(SaleId, PartnerId, VisitorId)>,
    address: RateLimit<u128>,
    event: RateLimit<SaleId>,
    node: RateLimit<()>,
}

impl JoinLimiter {
    pub fn new(limits: JoinLimits) -> JoinLimiter {
        JoinLimiter {
            visitor: RateLimit::per_minute(limits.visitor_per_min),
            address: RateLimit::per_minute(limits.address_per_min),
            event: RateLimit::per_second(limits.event_per_s),
            node: RateLimit::per_second(limits.node_per_s),
        }
    }

    /// Counts one join. The narrow limits come first, so that a join that exceeds them does not use up the shared ones.
    pub fn check(
        &self,
        event: SaleId,
        partner: PartnerId,
        visitor: VisitorId,
        address: Option<u128>,
    ) -> Result<(), OverLimit> {
        self.visitor.check((event, partner, visitor), 1)?;
        if let Some(address) = address {
            self.address.check(address, 1)?;
        }
        self.event.check(event, 1)?;
        self.node.check((), 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn flood_from_one_address_or_visitor_does_not_affect_others() {
        let joins =
            JoinLimiter::new(JoinLimits { visitor_per_min: 5, address_per_min: 30, event_per_s: 0, node_per_s: 0 });
        let join = |id, address| joins.check(SaleId(1), PartnerId(1), VisitorId(id), address);
        assert_eq!((0..100).filter(|id| join(*id, Some(9)).is_ok()).count(), 30);
        assert_eq!(join(500, Some(1)), Ok(()));
        assert_eq!(join(501, None), Ok(()));
        assert_eq!((0..100).filter(|_| join(500, None).is_ok()).count(), 4);
        tokio::time::advance(join(500, None).unwrap_err().retry_after).await;
        assert_eq!(join(500, None), Ok(()));
    }
}
