//! The result of each event's latest *rehearsal*: a dry run of its sale, which moves no money and holds no seat. The
//! map only stores the results, and drops the oldest when it is full.

use std::sync::Arc;

use onsale_log::v1::PutRehearsal;
use prost::Message as _;

use super::{Map, MapRejection};

const COUNT_MAX: usize = 256;
const BYTES_MAX: usize = 32 << 10;

impl Map {
    pub(super) fn put_rehearsal(&mut self, put: &PutRehearsal) -> Result<(), MapRejection> {
        if !self.sales.contains_key(&put.sale_id) {
            return Err(MapRejection::UnknownSale);
        }
        if put.encoded_len() > BYTES_MAX {
            return Err(MapRejection::BadValue);
        }
        self.keep_rehearsal(put);
        Ok(())
    }

    fn keep_rehearsal(&mut self, put: &PutRehearsal) {
        self.rehearsals.remove(&put.sale_id);
        let ages = self.rehearsals.values().map(|it| (it.at_ms, it.sale_id));
        if let Some((_, oldest)) = ages.min()
            && self.rehearsals.len() >= COUNT_MAX
        {
            self.rehearsals.remove(&oldest);
        }
        self.rehearsals.insert(put.sale_id, Arc::new(put.clone()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latest_rehearsals_survive_a_snapshot_but_not_a_rewind() {
        let (mut map, mut put) = (Map::default(), PutRehearsal::default());
        assert_eq!(map.put_rehearsal(&put), Err(MapRejection::UnknownSale));
        for at_ms in 0..=COUNT_MAX as u64 {
            (put.sale_id, put.at_ms) = (1_000 - at_ms, at_ms);
            map.keep_rehearsal(&put);
        }
        assert_eq!(map.rehearsals.len(), COUNT_MAX);
        assert!(!map.rehearsals.contains_key(&1_000));
        let copy = Map::decode(map.encode()).unwrap();
        assert_eq!(copy, map);
        map.rewind(&copy, &Default::default());
        assert!(map.rehearsals.is_empty());
    }
}
