//! The part of a message's ID that tells it from a lost message with the same sequence number.

use domain::after_sale::{OutboxEntry, key_of};
use domain::ids::OrderId;
use domain::stored::Stored as _;

/// Hashes what happened, and when. It needs no counter that a restore or a recovery could rewind. Receivers store the
/// result, so it must never change.
pub fn fingerprint(entry: OutboxEntry, order: Option<OrderId>) -> u32 {
    let mut bytes = Vec::from(entry.at_ms.to_le_bytes());
    bytes.extend(order.map_or(entry.subject.into(), |id| id.0).to_le_bytes());
    entry.what.put(&mut bytes);
    key_of(bytes) as u32 >> 1
}

#[cfg(test)]
mod tests {
    use domain::after_sale::OutboxTopic::{Placed, Reissued};

    use super::*;

    #[test]
    fn fingerprint_follows_the_time_order_and_topic_but_not_delivery() {
        let of = |at_ms, order, what, delivered| {
            let entry = OutboxEntry {
                at_ms,
                subject: 0,
                what,
                delivered,
            };
            fingerprint(entry, Some(OrderId(order)))
        };
        assert_eq!(
            [of(1, 1, Placed, 0), of(1, 1, Placed, 16)],
            [916_362_683; 2]
        );
        assert!(
            ![
                of(2, 1, Placed, 0),
                of(1, 2, Placed, 0),
                of(1, 1, Reissued, 0)
            ]
            .contains(&of(1, 1, Placed, 0))
        );
    }
}
