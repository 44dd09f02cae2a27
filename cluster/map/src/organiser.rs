//! The directory of organiser actors. They are reserved, opened and moved by the same changes as events, but are listed
//! separately, so that nothing mistakes one for an event. Here, *actor* means an event or an organiser.

use std::collections::BTreeSet;
use std::ops::Range;

use onsale_log::v1 as pb;

use super::{Map, MapRejection, SaleEntry, SaleState};
use crate::GroupId;

impl SaleEntry {
    /// Returns the entry of an organiser whose actor exists.
    pub fn of_organiser(id: u64, group: GroupId, name: &str) -> SaleEntry {
        let reserve =
            pb::ReserveSale { sale_id: id, group_id: group, organiser: name.to_owned(), ..Default::default() };
        SaleEntry::from_proto(&reserve, SaleState::Opened)
    }
}

impl Map {
    pub const ORGANISER_IDS: Range<u64> = 1 << 52..1 << 53;

    pub fn actor(&self, id: u64) -> Option<&SaleEntry> {
        self.sales.get(&id).or_else(|| self.organisers.get(&id))
    }

    pub fn actor_mut(&mut self, id: u64) -> Option<&mut SaleEntry> {
        self.sales.get_mut(&id).or(self.organisers.get_mut(&id))
    }

    pub fn actors(&self) -> impl Iterator<Item = &SaleEntry> {
        self.sales.values().chain(self.organisers.values())
    }

    pub fn insert_actor(&mut self, entry: SaleEntry) {
        if Map::ORGANISER_IDS.contains(&entry.sale_id) {
            self.organisers.insert(entry.sale_id, entry);
        } else {
            self.sales.insert(entry.sale_id, entry);
        }
    }

    /// Returns the organisers that still have cash sessions or halls in the map.
    pub fn owners_of_records(&self) -> BTreeSet<&str> {
        let tills = self.tills.iter().map(|till| till.organiser.as_str());
        let halls = self.halls.of(None).map(|hall| hall.organiser.as_str());
        tills.chain(halls).collect()
    }

    pub fn has_records_of(&self, organiser: &str) -> bool {
        self.halls.of(Some(organiser)).next().is_some() || self.tills.iter().any(|till| till.organiser == organiser)
    }

    pub(super) fn has_actor_for(&self, organiser: &str) -> bool {
        self.organisers.values().any(|it| it.organiser == organiser)
    }

    /// Deletes the cash sessions and halls that an organiser's actor has taken over from the map.
    pub(super) fn drop_migrated(&mut self, organiser: &str) -> Result<(), MapRejection> {
        if !self.has_actor_for(organiser) {
            return Err(MapRejection::BadValue);
        }
        self.tills.remove_all_of(organiser);
        self.halls.remove_all_of(organiser);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use pb::map_change::Change;

    use super::*;

    #[test]
    fn organiser_is_placed_and_surveyed_but_is_not_an_event() {
        let (mut map, id) = (Map::default(), Map::ORGANISER_IDS.start);
        map.insert_actor(SaleEntry::of_organiser(id, 2, ""));
        assert!(map.sales.is_empty());
        assert_eq!(map.assignment(id).unwrap().group, 2);
        assert_eq!(map.inventory().listed.len(), 1);
        assert_eq!(Map::decode(map.encode()).unwrap(), map);
    }

    #[test]
    fn records_are_read_only_once_their_organiser_has_an_actor() {
        let hall = |organiser: &str| {
            Change::PutHall(pb::PutHall {
                id: organiser.into(),
                organiser: organiser.into(),
                version: 1,
                ..Default::default()
            })
        };
        let drop = Change::DropMigrated(pb::DropMigrated { organiser: "a".into() });
        let mut map = Map::default();
        map.apply(&hall("a")).unwrap();
        map.apply(&hall("b")).unwrap();
        map.tills.insert(pb::Till { organiser: "a".into(), ..Default::default() });
        assert_eq!(map.apply(&drop), Err(MapRejection::BadValue));
        map.insert_actor(SaleEntry::of_organiser(Map::ORGANISER_IDS.start, 1, "a"));
        assert_eq!(map.apply(&hall("a")), Err(MapRejection::EpochMoved));
        map.apply(&drop).unwrap();
        assert_eq!(map.owners_of_records(), ["b"].into());
    }
}
