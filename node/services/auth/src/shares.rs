//! A node-wide limit on concurrent work that no single tenant or key can use up.
//!
//! A tenant gets up to two thirds of the permits that other tenants leave, and a key up to half of those that other
//! keys leave. A node with one tenant therefore uses most of its capacity, and a newcomer still finds room.

use std::sync::{Arc, Mutex, Weak};

use onsale_units::lock;

pub struct TenantSemaphore {
    total: usize,
    holders: Mutex<Vec<Weak<Holder>>>,
}

struct Holder {
    tenant: String,
    key: String,
}

/// Counts against the limits until it is dropped.
pub struct Permit {
    _holder: Arc<Holder>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Exhausted {
    #[error("this node has reached its limit")]
    Node,
    #[error("your organisation has reached its share")]
    Tenant,
    #[error("this key has reached its share")]
    Key,
}

impl TenantSemaphore {
    pub fn new(total: usize) -> TenantSemaphore {
        TenantSemaphore { total, holders: Mutex::default() }
    }

    pub fn take(&self, tenant: &str, key: &str) -> Result<Permit, Exhausted> {
        let mut holders = lock(&self.holders);
        holders.retain(|holder| holder.strong_count() > 0);
        let available = self.total - holders.len();
        let live = holders.iter().filter_map(Weak::upgrade);
        let own = live.filter(|holder| holder.tenant == tenant);
        // Others leave `held + available` permits, so `held` is two thirds of them at `2 * available`, and half of them
        // at `available`.
        if available == 0 {
            Err(Exhausted::Node)
        } else if own.clone().count() >= 2 * available {
            Err(Exhausted::Tenant)
        } else if own.filter(|holder| holder.key == key).count() >= available {
            Err(Exhausted::Key)
        } else {
            let holder = Arc::new(Holder { tenant: tenant.into(), key: key.into() });
            holders.push(Arc::downgrade(&holder));
            Ok(Permit { _holder: holder })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_and_tenants_leave_room_for_others() {
        let shares = TenantSemaphore::new(12);
        let take_all = |tenant, key| std::iter::from_fn(|| shares.take(tenant, key).ok()).collect::<Vec<_>>();
        let first = take_all("opera", "a");
        assert_eq!(shares.take("opera", "a").err(), Some(Exhausted::Key));
        let second = take_all("opera", "b");
        assert_eq!(shares.take("opera", "c").err(), Some(Exhausted::Tenant));
        let other = take_all("circus", "d");
        assert_eq!([first.len(), second.len(), other.len()], [6, 2, 2]);
        drop(first);
        assert!(shares.take("opera", "c").is_ok());
    }
}
