//! The part that each section has in the event's inventory, found once when the policy is set. It is derived, and in no
//! snapshot. An event without an inventory has no roles, and pays one branch for all of this.

use std::sync::Arc;

use crate::ids::ChannelId;
use crate::inventory::{Corporate, Inventory, SEAT_LEGS_MAX, Slot};
use crate::outcome::SeatRun;
use crate::rejection::Rejection;
use crate::seating::Seating;
use crate::seating::seats::{Layout, Section};
use crate::venue::{SectionPlan, Venue};

#[derive(Debug)]
pub(crate) struct Roles {
    pub(super) inventory: Inventory,
    sections: Vec<Cast>,
    /// The capacity of the sections that no quota counts.
    pub(super) uncounted: u32,
}

/// All that the inventory says of one section.
#[derive(Clone, Debug, Default)]
pub(super) struct Cast {
    pub(super) role: Role,
    pub(super) slot: Option<Slot>,
    /// Places in the inventory's list.
    pub(super) batches: Vec<usize>,
    pub(super) pools: Vec<usize>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum Role {
    #[default]
    Plain,
    Pass {
        includes: Vec<u16>,
    },
    Addition {
        with: Vec<u16>,
    },
    /// The tables in the sequence of their seats.
    Tables(Vec<SeatRun>),
    Leg {
        coach: usize,
        leg: u16,
    },
}

/// Roles that a check has found to fit, for the change that may follow.
#[must_use]
pub(crate) struct NewRoles(Option<Arc<Roles>>);

impl Roles {
    /// Returns `None` if a section is missing, of the wrong kind, or has two roles.
    fn new(inventory: &Inventory, venue: &Venue, layout: &Layout) -> Option<Roles> {
        let mut roles = Roles {
            inventory: inventory.clone(),
            sections: vec![Cast::default(); venue.sections.len()],
            uncounted: 0,
        };
        let plan = |section: u16| venue.sections.get(usize::from(section));
        let capacity = |section: u16| match plan(section)? {
            SectionPlan::General { capacity, .. } => Some(*capacity),
            SectionPlan::Seated { .. } => None,
        };
        for pass in &inventory.passes {
            let includes = pass.includes.clone();
            roles.give(pass.section, Role::Pass { includes })?;
            roles.uncounted = roles.uncounted.saturating_add(capacity(pass.section)?);
        }
        for addition in &inventory.additions {
            let with = addition.with.clone();
            with.iter().try_for_each(|with| plan(*with).map(drop))?;
            roles.give(addition.section, Role::Addition { with })?;
            roles.uncounted = roles.uncounted.saturating_add(capacity(addition.section)?);
        }
        for section in &inventory.tables {
            roles.give(*section, Role::Tables(tables(*section, plan(*section)?)?))?;
        }
        roles.give_legs(inventory, layout)?;
        for included in inventory.passes.iter().flat_map(|pass| &pass.includes) {
            capacity(*included).filter(|_| *roles.role(*included) == Role::Plain)?;
        }
        for slot in &inventory.slots {
            roles.cast_mut(slot.section)?.slot = Some(*slot);
        }
        for (at, batch) in inventory.batches.iter().enumerate() {
            for section in &batch.sections {
                roles.cast_mut(*section)?.batches.push(at);
            }
        }
        for (at, pool) in layout.pools.iter().enumerate() {
            roles.cast_mut(pool.section)?.pools.push(at);
        }
        Some(roles)
    }

    /// A coach has the same seats in every leg, or is standing room in every leg.
    fn give_legs(&mut self, inventory: &Inventory, layout: &Layout) -> Option<()> {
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
                self.give(*section, Role::Leg { coach, leg })?;
            }
        }
        (seat_legs <= SEAT_LEGS_MAX).then_some(())
    }

    fn give(&mut self, section: u16, role: Role) -> Option<()> {
        let before = core::mem::replace(&mut self.cast_mut(section)?.role, role);
        (before == Role::Plain).then_some(())
    }

    fn cast_mut(&mut self, section: u16) -> Option<&mut Cast> {
        self.sections.get_mut(usize::from(section))
    }

    pub(super) fn cast(&self, section: u16) -> Option<&Cast> {
        self.sections.get(usize::from(section))
    }

    pub(super) fn role(&self, section: u16) -> &Role {
        self.cast(section).map_or(&Role::Plain, |cast| &cast.role)
    }

    /// Returns the sections of a coach, leg by leg.
    pub(super) fn coach(&self, coach: usize) -> &[u16] {
        let line = self.inventory.line.as_ref();
        let found = line.and_then(|line| line.coaches.get(coach));
        found.map_or(&[], Vec::as_slice)
    }

    pub(super) fn corporate(&self, channel: ChannelId) -> Option<Corporate> {
        let mut all = self.inventory.corporate.iter().copied();
        all.find(|terms| terms.channel == channel)
    }
}

fn tables(section: u16, plan: &SectionPlan) -> Option<Vec<SeatRun>> {
    let SectionPlan::Seated { rows, .. } = plan else {
        return None;
    };
    let mut first = 0_u32;
    let tables = rows.iter().filter(|row| !row.seats.is_empty()).map(|row| {
        let table = SeatRun {
            section,
            count: row.seats.len() as u16,
            first,
        };
        first = first.saturating_add(table.count.into());
        table
    });
    Some(tables.collect())
}

impl Seating {
    /// Returns whether the event sells anything but single places that are all on sale to everybody.
    #[inline]
    pub(crate) fn has_roles(&self) -> bool {
        self.roles.is_some()
    }

    /// Checks that an inventory fits the venue, and leaves the tickets that there are as they are.
    pub(crate) fn check_inventory(
        &self,
        inventory: &Inventory,
        venue: &Venue,
    ) -> Result<NewRoles, Rejection> {
        let plain = Inventory::default();
        let roles = (*inventory != plain).then(|| {
            let roles = Roles::new(inventory, venue, &self.seats.layout);
            roles.map(Arc::new).ok_or(Rejection::RulesInvalid)
        });
        let roles = roles.transpose()?;
        let present = self.roles.as_ref().map_or(&plain, |roles| &roles.inventory);
        let is_used = self.holds_len() > 0 || self.sold_len() > 0;
        if is_used && !inventory.makes_tickets_as(present) {
            return Err(Rejection::InventoryInUse);
        }
        Ok(NewRoles(roles))
    }

    pub(crate) fn set_roles(&mut self, NewRoles(roles): NewRoles) {
        self.roles = roles;
    }

    /// Returns the held and sold places that no quota counts.
    pub(super) fn taken_uncounted(&self) -> u64 {
        let Some(Roles { inventory, .. }) = self.roles.as_deref() else {
            return 0;
        };
        let passes = inventory.passes.iter().map(|pass| pass.section);
        let sections = passes.chain(inventory.additions.iter().map(|one| one.section));
        let generals = sections.filter_map(|section| self.seats.general(section));
        (generals.map(|general| u64::from(general.held.saturating_add(general.sold)))).sum()
    }

    pub(super) fn corporate(&self, channel: ChannelId) -> Option<Corporate> {
        self.roles.as_ref()?.corporate(channel)
    }
}
