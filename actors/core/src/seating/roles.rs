//! Indexes each section's role in the policy's *inventory*: ordinary, multi-day pass, add-on, tables, or one leg of a
//! coach. The index is built when the policy is set, and is not stored. An event without an inventory has no index, and
//! pays only one branch for the feature.

use std::sync::Arc;

use crate::ids::ChannelId;
use crate::inventory::{CorporateChannel, Inventory, SEAT_LEGS_MAX, Slot};
use crate::outcome::SeatRun;
use crate::product::ProductKind;
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::seats::{Layout, Section};
use crate::venue::{SectionPlan, Venue};

#[derive(Debug)]
pub struct SectionRoles {
    pub inventory: Inventory,
    sections: Vec<SectionInfo>,
    /// The capacity of the pass and add-on sections, which channel quotas do not count.
    pub(super) uncounted: u32,
}

#[derive(Clone, Debug, Default)]
pub(super) struct SectionInfo {
    pub(super) role: Role,
    pub(super) slot: Option<Slot>,
    /// Indexes into `Inventory::batches`.
    pub(super) batches: Vec<usize>,
    /// Indexes into `Layout::pools`.
    pub(super) pools: Vec<usize>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum Role {
    #[default]
    Plain,
    Pass {
        /// The sections in which each pass also takes a place.
        includes: Vec<u16>,
    },
    AddOn {
        /// The sections whose tickets qualify for the add-on. Empty means any.
        with: Vec<u16>,
    },
    /// The tables in seat order.
    Tables(Vec<SeatRun>),
    Leg {
        coach: usize,
        leg: u16,
    },
}

/// Validated roles to pass to `set_roles`.
#[must_use]
pub struct NewRoles(Option<Arc<SectionRoles>>);

impl SectionRoles {
    /// Returns `None` if a section is missing, of the wrong kind, or has two roles.
    fn new(inventory: &Inventory, venue: &Venue, layout: &Layout) -> Option<SectionRoles> {
        let mut roles = SectionRoles {
            inventory: inventory.clone(),
            sections: vec![SectionInfo::default(); venue.sections.len()],
            uncounted: 0,
        };
        let plan = |section: u16| venue.sections.get(usize::from(section));
        let capacity = |section: u16| match plan(section)? {
            SectionPlan::General { capacity, .. } => Some(*capacity),
            SectionPlan::Seated { .. } => None,
        };
        for pass in &inventory.passes {
            let includes = pass.includes.clone();
            roles.assign(pass.section, Role::Pass { includes })?;
            roles.uncounted = roles.uncounted.saturating_add(capacity(pass.section)?);
        }
        for add_on in &inventory.additions {
            let with = add_on.with.clone();
            // Every qualifying section must exist.
            with.iter().try_for_each(|with| plan(*with).map(drop))?;
            roles.assign(add_on.section, Role::AddOn { with })?;
            roles.uncounted = roles.uncounted.saturating_add(capacity(add_on.section)?);
        }
        for section in &inventory.tables {
            roles.assign(*section, Role::Tables(tables(*section, plan(*section)?)?))?;
        }
        roles.assign_legs(inventory, layout)?;
        // A pass may include only general-admission sections without a role of their own.
        for included in inventory.passes.iter().flat_map(|pass| &pass.includes) {
            capacity(*included).filter(|_| *roles.role(*included) == Role::Plain)?;
        }
        for slot in &inventory.slots {
            roles.info_mut(slot.section)?.slot = Some(*slot);
        }
        for (at, batch) in inventory.batches.iter().enumerate() {
            for section in &batch.sections {
                roles.info_mut(*section)?.batches.push(at);
            }
        }
        for (at, pool) in layout.pools.iter().enumerate() {
            roles.info_mut(pool.section)?.pools.push(at);
        }
        Some(roles)
    }

    /// Assigns the legs of each coach, which must all have the same number of seats or all be standing room.
    fn assign_legs(&mut self, inventory: &Inventory, layout: &Layout) -> Option<()> {
        // Returns `None` for a missing section, and `Some(None)` for standing room.
        let seats = |section: &u16| match layout.sections.get(usize::from(*section))? {
            Section::Seated { seats, .. } => Some(Some(*seats)),
            Section::General { .. } => Some(None),
        };
        let mut seat_legs = 0_u32;
        let coaches = inventory.line.iter().flat_map(|line| &line.coaches);
        for (coach, sections) in coaches.enumerate() {
            let first = seats(sections.first()?)?;
            for (leg, section) in (0_u16..).zip(sections) {
                seats(section).filter(|seats| *seats == first)?;
                seat_legs = seat_legs.saturating_add(first.unwrap_or(0));
                self.assign(*section, Role::Leg { coach, leg })?;
            }
        }
        (seat_legs <= SEAT_LEGS_MAX).then_some(())
    }

    fn assign(&mut self, section: u16, role: Role) -> Option<()> {
        let before = core::mem::replace(&mut self.info_mut(section)?.role, role);
        (before == Role::Plain).then_some(())
    }

    fn info_mut(&mut self, section: u16) -> Option<&mut SectionInfo> {
        self.sections.get_mut(usize::from(section))
    }

    pub(super) fn info(&self, section: u16) -> Option<&SectionInfo> {
        self.sections.get(usize::from(section))
    }

    pub(super) fn role(&self, section: u16) -> &Role {
        self.info(section).map_or(&Role::Plain, |info| &info.role)
    }

    /// Returns the sections of a coach, leg by leg.
    pub(super) fn coach(&self, coach: usize) -> &[u16] {
        let line = self.inventory.line.as_ref();
        line.and_then(|line| line.coaches.get(coach)).map_or(&[], Vec::as_slice)
    }

    pub(super) fn corporate(&self, channel: ChannelId) -> Option<CorporateChannel> {
        self.inventory.corporate.iter().copied().find(|terms| terms.channel == channel)
    }
}

/// Treats each row of a seated section as one table.
fn tables(section: u16, plan: &SectionPlan) -> Option<Vec<SeatRun>> {
    let SectionPlan::Seated { rows, .. } = plan else {
        return None;
    };
    let mut first = 0_u32;
    let tables = rows.iter().filter(|row| !row.seats.is_empty()).map(|row| {
        let table = SeatRun { section, count: row.seats.len() as u16, first };
        first = first.saturating_add(table.count.into());
        table
    });
    Some(tables.collect())
}

impl Seating {
    #[inline]
    pub fn has_inventory(&self) -> bool {
        self.roles.is_some()
    }

    /// Returns a section's role with its related sections, or `None` for an ordinary section.
    pub fn product_role(&self, section: u16) -> Option<(ProductKind, &[u16])> {
        let roles = self.roles.as_ref()?;
        match roles.role(section) {
            Role::Plain => None,
            Role::Pass { includes } => Some((ProductKind::Pass, includes)),
            Role::AddOn { with } => Some((ProductKind::AddOn, with)),
            Role::Tables(_) => Some((ProductKind::Tables, &[])),
            Role::Leg { coach, .. } => Some((ProductKind::Trip, roles.coach(*coach))),
        }
    }

    /// Checks that an inventory fits the venue and does not change the meaning of existing tickets.
    pub fn check_inventory(&self, inventory: &Inventory, venue: &Venue) -> Result<NewRoles, Rejection> {
        let plain = Inventory::default();
        let roles = (*inventory != plain).then(|| {
            let roles = SectionRoles::new(inventory, venue, &self.seats.layout);
            roles.map(Arc::new).ok_or(Rejection::RulesInvalid)
        });
        let roles = roles.transpose()?;
        let current = self.roles.as_ref().map_or(&plain, |roles| &roles.inventory);
        let is_used = self.holds_len() > 0 || self.sold_len() > 0;
        if is_used && !inventory.has_same_tickets(current) {
            return Err(Rejection::InventoryInUse);
        }
        Ok(NewRoles(roles))
    }

    pub fn set_roles(&mut self, NewRoles(roles): NewRoles) {
        self.roles = roles;
    }

    /// Returns the held and sold places that no quota counts.
    pub(super) fn taken_uncounted(&self) -> u64 {
        let Some(SectionRoles { inventory, .. }) = self.roles.as_deref() else {
            return 0;
        };
        let passes = inventory.passes.iter().map(|pass| pass.section);
        let sections = passes.chain(inventory.additions.iter().map(|it| it.section));
        let generals = sections.filter_map(|section| self.seats.general(section));
        (generals.map(|general| u64::from(general.held.saturating_add(general.sold)))).sum()
    }

    pub(super) fn corporate(&self, channel: ChannelId) -> Option<CorporateChannel> {
        self.roles.as_ref()?.corporate(channel)
    }
}
