//! The backup that an operator has set up through the API. The proposing node tests it and encrypts its secrets.

use onsale_proto::log::v1::PutBackup;

use super::{Map, MapRejection};

impl Map {
    pub fn active_backup(&self) -> Option<&PutBackup> {
        self.backup.as_ref().filter(|it| it.is_on)
    }

    pub(super) fn put_backup(&mut self, put: &PutBackup) -> Result<(), MapRejection> {
        let stored = self.backup.as_ref();
        // Two concurrent changes would give one location two keys. A repeated change is harmless.
        let next = stored.map_or(0, |it| it.revision).checked_add(1);
        if next != Some(put.revision) && stored != Some(put) {
            return Err(MapRejection::KeyExists);
        }
        self.backup = Some(put.clone());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_of_two_concurrent_destinations_is_stored() {
        let put = |location: &str| PutBackup { revision: 1, location: location.into(), ..Default::default() };
        let mut map = Map::default();
        let results = ["/a", "/a", "/b"].map(|it| map.put_backup(&put(it)).is_ok());
        assert_eq!(results, [true, true, false]);
        assert_eq!(Map::decode(map.encode()).unwrap().backup, Some(put("/a")));
    }
}
