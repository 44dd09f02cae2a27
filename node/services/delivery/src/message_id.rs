//! Computes the fingerprint in a message's ID. After a restore, sequence numbers are reused, and the fingerprint
//! distinguishes a new message from the lost one with the same number.

use onsale_core::digest::hash_key;
use onsale_core::ids::OrderId;
use onsale_core::stored::Stored as _;
use onsale_domain::orders::outbox::OutboxEntry;

/// Hashes an outbox entry's time, subject and topic. It uses no counter that a restore or recovery could rewind.
/// Receivers store the result, so this function must never change.
pub fn fingerprint(entry: OutboxEntry, order: Option<OrderId>) -> u32 {
    let mut bytes = Vec::from(entry.at_ms.to_le_bytes());
    bytes.extend(order.map_or(entry.subject.into(), |id| id.0).to_le_bytes());
    entry.topic.put(&mut bytes);
    hash_key(bytes) as u32 >> 1
}

#[cfg(test)]
mod tests {
    use onsale_domain::orders::outbox::OutboxTopic::{Placed, Reissued};

    use super::*;

    #[test]
    fn fingerprint_depends_on_time_order_and_topic_but_not_delivery() {
        let hash = |at_ms, order, topic, delivered| {
            let entry = OutboxEntry { at_ms, subject: 0, topic, delivered, has_stable_id: true };
            fingerprint(entry, Some(OrderId(order)))
        };
        let expected = 916_362_683;
        assert_eq!(hash(1, 1, Placed, 0), expected);
        assert_eq!(hash(1, 1, Placed, 16), expected);
        assert_ne!(hash(2, 1, Placed, 0), expected);
        assert_ne!(hash(1, 2, Placed, 0), expected);
        assert_ne!(hash(1, 1, Reissued, 0), expected);
    }
}
