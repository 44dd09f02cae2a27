//! The backup that an operator has set up through the API, and whether sales may open without one. The proposing
//! node tests the destination and encrypts its secrets.

use onsale_log::v1::{PutBackup, SalesClearance};

use super::{Map, MapRejection};
use crate::level;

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

    /// Returns whether real sales may open whatever the state of the backup. Once true, it stays so.
    pub fn has_cleared_sales(&self) -> bool {
        self.log_level() < level::PROTECTED_BACKUPS || self.sales_clearance != SalesClearance::Unspecified
    }

    /// Records why real sales may open. Only the first reason is kept.
    pub(super) fn clear_sales(&mut self, clearance: i32) -> Result<(), MapRejection> {
        let clearance = SalesClearance::try_from(clearance).map_err(|_| MapRejection::BadValue)?;
        if self.sales_clearance == SalesClearance::Unspecified {
            self.sales_clearance = clearance;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::map_change::Change;

    use super::*;

    #[test]
    fn only_a_new_installation_waits_for_clearance_and_a_restore_keeps_it() {
        let raised = |levels: &[level::Level]| {
            let mut map = Map::default();
            for level in levels {
                map.apply(&Change::RaiseLevel(level::to_proto(*level).unwrap())).unwrap();
            }
            map
        };
        assert!(raised(&[level::SERVED]).has_cleared_sales());
        assert!(raised(&[level::SERVED, level::PROTECTED_BACKUPS]).has_cleared_sales());
        let mut restored = raised(&[level::PROTECTED_BACKUPS]);
        assert!(!restored.has_cleared_sales());

        let mut later = restored.clone();
        later.apply(&Change::ClearSales(SalesClearance::Waived.into())).unwrap();
        restored.rewind(&Map::decode(later.encode()).unwrap(), &Default::default());
        assert!(restored.has_cleared_sales());
    }

    #[test]
    fn only_one_of_two_concurrent_destinations_is_stored() {
        let put = |location: &str| PutBackup { revision: 1, location: location.into(), ..Default::default() };
        let mut map = Map::default();
        let results = ["/a", "/a", "/b"].map(|it| map.put_backup(&put(it)).is_ok());
        assert_eq!(results, [true, true, false]);
        assert_eq!(Map::decode(map.encode()).unwrap().backup, Some(put("/a")));
    }
}
