//! The list of sales, and the group that holds each. A sale's state only advances: it is reserved in the map, opened
//! once its group has created it, and finally closed. Every step is idempotent. Its description may change at any time.

use onsale_log::v1 as pb;

use super::{Map, MapRejection};
use crate::GroupId;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SaleState {
    Reserved,
    Opened,
    Closed,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaleEntry {
    pub sale_id: u64,
    pub group: GroupId,
    pub name: String,
    pub venue: String,
    pub organiser: String,
    pub starts_at_ms: i64,
    pub test_mode: bool,
    pub state: SaleState,
    /// A copy of the sale's own kind. Below `level::SALE_KINDS`, every sale is listed as an event.
    pub kind: pb::SaleKind,
    pub details: pb::SaleDetails,
}

impl SaleEntry {
    pub fn to_reserve_change(&self) -> pb::ReserveSale {
        let SaleEntry { sale_id, group, name, venue, organiser, starts_at_ms, test_mode, state: _, kind: _, details } =
            self;
        pb::ReserveSale {
            sale_id: *sale_id,
            group_id: *group,
            name: name.clone(),
            venue: venue.clone(),
            organiser: organiser.clone(),
            starts_at_ms: *starts_at_ms,
            test_mode: *test_mode,
            details: non_empty(details),
        }
    }

    pub fn to_describe_change(&self) -> pb::DescribeSale {
        pb::DescribeSale {
            sale_id: self.sale_id,
            name: self.name.clone(),
            venue: self.venue.clone(),
            organiser: self.organiser.clone(),
            starts_at_ms: self.starts_at_ms,
            details: non_empty(&self.details),
        }
    }

    /// Returns the organiser that owned the event at a log time, and so owns the money taken then.
    pub fn organiser_at(&self, at_ms: u64) -> &str {
        let period = self.details.past.iter().find(|it| at_ms < it.until_ms);
        period.map_or(&self.organiser, |it| &it.organiser)
    }

    pub fn has_belonged_to(&self, organiser: &str) -> bool {
        self.organiser == organiser || self.details.past.iter().any(|it| it.organiser == organiser)
    }

    /// Returns the time until which the organiser and the time zone are fixed.
    pub fn past_until_ms(&self) -> u64 {
        self.details.past.last().map_or(0, |it| it.until_ms)
    }

    fn set_date_and_place(&mut self, venue: &str, starts_at_ms: i64, details: pb::SaleDetails) {
        venue.clone_into(&mut self.venue);
        self.starts_at_ms = starts_at_ms;
        let old = std::mem::take(&mut self.details);
        self.details = pb::SaleDetails {
            zone: old.zone,
            file_zone: old.file_zone,
            // Only an upgrade sets this, so a description that was read before it must not clear it.
            open_ended: old.open_ended,
            past: old.past,
            ..details
        };
    }

    pub(super) fn from_proto(reserve: &pb::ReserveSale, state: SaleState) -> Self {
        let pb::ReserveSale { sale_id, group_id, name, venue, organiser, starts_at_ms, test_mode, details } = reserve;
        SaleEntry {
            sale_id: *sale_id,
            group: *group_id,
            name: name.clone(),
            venue: venue.clone(),
            organiser: organiser.clone(),
            starts_at_ms: *starts_at_ms,
            test_mode: *test_mode,
            state,
            kind: pb::SaleKind::Unspecified,
            details: details.clone().unwrap_or_default(),
        }
    }
}

/// Omits empty details, so that such a sale has the bytes that it had before log level 3.
fn non_empty(details: &pb::SaleDetails) -> Option<pb::SaleDetails> {
    (*details != pb::SaleDetails::default()).then(|| details.clone())
}

impl SaleState {
    pub(super) fn to_proto(self) -> pb::SaleState {
        match self {
            SaleState::Reserved => pb::SaleState::Reserved,
            SaleState::Opened => pb::SaleState::Opened,
            SaleState::Closed => pb::SaleState::Closed,
        }
    }

    pub(super) fn from_proto(state: pb::SaleState) -> Result<Self, MapRejection> {
        match state {
            pb::SaleState::Reserved => Ok(SaleState::Reserved),
            pb::SaleState::Opened => Ok(SaleState::Opened),
            pb::SaleState::Closed => Ok(SaleState::Closed),
            pb::SaleState::Unspecified => Err(MapRejection::BadValue),
        }
    }
}

impl Map {
    pub(super) fn reserve_sale(&mut self, reserve: &pb::ReserveSale) -> Result<(), MapRejection> {
        if reserve.sale_id == 0 {
            return Err(MapRejection::BadValue);
        }
        if let Some(stored) = self.actor(reserve.sale_id) {
            let is_retry = stored.to_reserve_change() == *reserve;
            return is_retry.then_some(()).ok_or(MapRejection::SaleExists);
        }
        if !self.groups.contains_key(&reserve.group_id) {
            return Err(MapRejection::UnknownGroup);
        }
        let sale = SaleEntry::from_proto(reserve, SaleState::Reserved);
        self.inherit_payment_accounts(sale.sale_id);
        self.insert_actor(sale);
        Ok(())
    }

    pub(super) fn describe_sale(&mut self, describe: &pb::DescribeSale) -> Result<(), MapRejection> {
        let pb::DescribeSale { sale_id, name, venue, organiser, starts_at_ms, details } = describe;
        let sale = self.sales.get_mut(sale_id).ok_or(MapRejection::UnknownSale)?;
        sale.name.clone_from(name);
        let old_organiser = std::mem::replace(&mut sale.organiser, organiser.clone());
        let details = details.clone().unwrap_or_default();
        for period in &details.past {
            if period.until_ms > sale.past_until_ms() {
                sale.details.past.push(period.clone());
            }
        }
        // A description without a time zone leaves the stored one unchanged.
        if !details.zone.is_empty() {
            sale.details.zone.clone_from(&details.zone);
        }
        sale.details.file_zone.clone_from(&details.file_zone);
        // Once the sale has a versioned schedule, only `schedule_sale` changes the date and place.
        if sale.details.version == 0 {
            sale.set_date_and_place(venue, *starts_at_ms, details);
        }
        if old_organiser != *organiser {
            self.release_payment_accounts(*sale_id, &old_organiser);
        }
        Ok(())
    }

    /// Stores the date and place that a sale has decided, unless the map has a later version.
    pub fn schedule_sale(&mut self, schedule: &pb::ScheduleSale) -> Result<(), MapRejection> {
        let sale = self.sales.get_mut(&schedule.sale_id).ok_or(MapRejection::UnknownSale)?;
        let details = schedule.details.clone().unwrap_or_default();
        if details.version >= sale.details.version {
            sale.set_date_and_place(&schedule.venue, schedule.starts_at_ms, details);
            sale.test_mode = schedule.test_mode;
        }
        Ok(())
    }

    /// Exempts existing events from the default end time that schedules introduce, since they had no way to set one.
    pub(super) fn keep_sales_open_ended(&mut self) {
        for sale in self.sales.values_mut() {
            sale.details.open_ended = sale.state == SaleState::Opened;
        }
    }

    pub(super) fn set_test_mode(&mut self, set: &pb::SetTestMode) -> Result<(), MapRejection> {
        self.sales.get_mut(&set.sale_id).ok_or(MapRejection::UnknownSale)?.test_mode = set.test_mode;
        Ok(())
    }

    pub(super) fn set_sale_kind(&mut self, set: &pb::SetSaleKind) -> Result<(), MapRejection> {
        let kind = pb::SaleKind::try_from(set.kind).map_err(|_| MapRejection::BadValue)?;
        self.sales.get_mut(&set.sale_id).ok_or(MapRejection::UnknownSale)?.kind = kind;
        Ok(())
    }

    pub(super) fn remove_sale(&mut self, remove: &pb::RemoveSale) -> Result<(), MapRejection> {
        let assignment = self.assignment(remove.sale_id).ok_or(MapRejection::UnknownSale)?;
        // If the sale has moved, the group that deleted it may no longer be the one that holds it.
        if assignment.moves != remove.moves || assignment.moving.is_some() {
            return Err(MapRejection::EpochMoved);
        }
        self.sales.remove(&remove.sale_id);
        self.organisers.remove(&remove.sale_id);
        self.assignments.remove(&remove.sale_id);
        self.listings.remove(&remove.sale_id);
        self.rehearsals.remove(&remove.sale_id);
        self.payment_bindings.remove(&remove.sale_id);
        self.remove_series_member(remove.sale_id);
        self.remove_sellers_of(remove.sale_id);
        self.trusts.retain(|(sale_id, _), _| *sale_id != remove.sale_id);
        Ok(())
    }

    pub(super) fn set_sale_state(&mut self, set: &pb::SetSaleState) -> Result<(), MapRejection> {
        let state = SaleState::from_proto(set.state())?;
        let sale = self.actor_mut(set.sale_id).ok_or(MapRejection::UnknownSale)?;
        if state < sale.state {
            return Err(MapRejection::BadSaleState);
        }
        sale.state = state;
        Ok(())
    }
}
