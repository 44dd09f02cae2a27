//! How far each payment account's records have been compared with its provider's. The comparison (`money::comparison`)
//! runs daily, and after every *rewind*: a restore or a takeover that may have lost payments.

use std::sync::Arc;

use onsale_log::v1::ProviderComparison;
use prost::Message as _;

use super::{Map, MapRejection};

const BYTES_MAX: usize = 512 << 10;

impl Map {
    /// Returns the time of the last rewind, if the account's provider has not been read up to it yet.
    pub fn uncompared_rewind_ms(&self, account: &str) -> Option<u64> {
        let rewound_at_ms = self.recovery.as_ref()?.started_at_ms;
        let comparison = self.comparisons.get(account).filter(|it| it.rewound_at_ms == rewound_at_ms);
        comparison.is_none_or(|it| it.compared_until_ms < rewound_at_ms).then_some(rewound_at_ms)
    }

    /// Only one of two concurrent changes is accepted. The account may exist only in a node's configuration.
    pub(super) fn put_comparison(&mut self, put: &ProviderComparison) -> Result<(), MapRejection> {
        let stored = self.comparisons.get(&put.account);
        if stored.is_some_and(|it| **it == *put) {
            return Ok(());
        }
        if stored.map_or(0, |it| it.revision).checked_add(1) != Some(put.revision) {
            return Err(MapRejection::EpochMoved);
        }
        if put.account.is_empty() || put.encoded_len() > BYTES_MAX {
            return Err(MapRejection::BadValue);
        }
        self.comparisons.insert(put.account.clone(), Arc::new(put.clone()));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::Recovery;

    use super::*;

    #[test]
    fn comparison_covers_a_rewind_only_once_it_has_noticed_and_passed_it() {
        let mut map = Map::default();
        let put = |revision, rewound_at_ms, compared_until_ms| ProviderComparison {
            account: "own".into(),
            revision,
            rewound_at_ms,
            compared_until_ms,
            ..Default::default()
        };
        map.put_comparison(&put(1, 0, 9)).unwrap();
        assert_eq!(map.put_comparison(&put(1, 0, 8)), Err(MapRejection::EpochMoved));
        assert_eq!(map.uncompared_rewind_ms("own"), None);
        map.begin_recovery(Recovery { started_at_ms: 5, ..Default::default() });
        assert_eq!(map.uncompared_rewind_ms("own"), Some(5));
        map.put_comparison(&put(2, 5, 4)).unwrap();
        assert_eq!(map.uncompared_rewind_ms("own"), Some(5));
        map.put_comparison(&put(3, 5, 5)).unwrap();
        assert_eq!(Map::decode(map.encode()).unwrap().uncompared_rewind_ms("own"), None);
    }
}
