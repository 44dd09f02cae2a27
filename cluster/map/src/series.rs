//! Records which events are performances of which series.
//!
//! A performance is entered here before its event is created. A repeated or concurrent request for the same date
//! therefore finds it, and finishes that event instead of creating a second one.

use onsale_log::v1::PutSeriesMember;

use super::{Map, MapRejection};

impl Map {
    pub fn series_of(&self, sale_id: u64) -> Option<u64> {
        self.series.get(&sale_id).map(|member| member.series_id)
    }

    /// Includes the performances whose events do not exist yet.
    pub fn series_members(&self, series_id: u64) -> impl Iterator<Item = &PutSeriesMember> {
        self.series.values().filter(move |member| member.series_id == series_id)
    }

    pub(super) fn put_series_member(&mut self, put: &PutSeriesMember) -> Result<(), MapRejection> {
        // A member with a creation key reserves a date for a new event. One without it adds an existing event.
        let is_planned = !put.creation_key.is_empty();
        if put.sale_id == 0 || put.series_id == 0 || is_planned && put.creation_key.len() != 16 {
            return Err(MapRejection::BadValue);
        }
        let event_exists = self.sales.contains_key(&put.sale_id);
        let current_series = self.series_of(put.sale_id);
        if is_planned {
            let is_date_taken =
                self.series_members(put.series_id).any(|member| member.planned_start_ms == put.planned_start_ms);
            if event_exists || current_series.is_some() || is_date_taken {
                return Err(MapRejection::SaleExists);
            }
        } else if !event_exists {
            return Err(MapRejection::UnknownSale);
        } else if current_series.is_some_and(|series_id| series_id != put.series_id) {
            return Err(MapRejection::SaleExists);
        }
        self.series.insert(put.sale_id, put.clone());
        Ok(())
    }

    /// Removes a deleted event. A series ends with its last event.
    pub(super) fn remove_series_member(&mut self, sale_id: u64) {
        let Some(PutSeriesMember { series_id, .. }) = self.series.remove(&sale_id) else {
            return;
        };
        let has_event = |member: &PutSeriesMember| self.sales.contains_key(&member.sale_id);
        if !self.series_members(series_id).any(has_event) {
            self.series.retain(|_, it| it.series_id != series_id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn date_is_planned_once_and_survives_a_snapshot() {
        let planned = |sale_id, planned_start_ms| PutSeriesMember {
            sale_id,
            series_id: 1,
            planned_start_ms,
            creation_key: vec![7; 16].into(),
            details_version: 0,
        };
        let mut map = Map::default();
        assert_eq!(map.put_series_member(&planned(2, 100)), Ok(()));
        let conflict = Err(MapRejection::SaleExists);
        assert_eq!(map.put_series_member(&planned(3, 100)), conflict);
        assert_eq!(map.put_series_member(&planned(2, 200)), conflict);
        assert_eq!(map.put_series_member(&planned(3, 200)), Ok(()));
        assert_eq!(Map::decode(map.encode()).unwrap(), map);
        map.remove_series_member(2);
        assert!(map.series.is_empty());
    }
}
