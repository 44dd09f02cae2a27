//! The events in the groups' snapshots, unpacked so that commands can be applied to them offline.
//!
//! An *envelope* is a numbered record of encrypted personal data in a sale's vault.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use onsale_actors::codec::snapshot;
use onsale_core::ids::{ChannelId, IdempotencyKey, SaleId};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::orders::vault::ENVELOPES_PER_COMMAND_MAX;
use onsale_log::v1::{GroupSnapshot, SaleSnapshot};
use onsale_map::level::Level;
use onsale_map::{CollectMap as _, level};

use crate::carry_over::{OPERATOR, apply};
use crate::cut::{Groups, unpack};
use crate::scratch::share_unchanged;

/// The number of events that stay unpacked, which exceeds the dates of a season. Tests pack them again all the time.
const UNPACKED_MAX: usize = if cfg!(test) { 2 } else { 128 };

pub struct Events<'a> {
    stored: BTreeMap<SaleId, (&'a SaleSnapshot, &'a GroupSnapshot)>,
    /// The changed events that were packed again to save memory.
    packed: BTreeMap<SaleId, SaleSnapshot>,
    unpacked: BTreeMap<SaleId, Sale>,
    /// The changed events, each with the number of envelopes that its vault had before the change.
    changed: BTreeMap<SaleId, u32>,
}

impl<'a> Events<'a> {
    /// Takes the newest copy of an event that is being moved.
    pub fn new(groups: &'a Groups) -> Events<'a> {
        let mut copies =
            Vec::from_iter(groups.values().flat_map(|state| state.sales.iter().map(move |it| (it, state))));
        copies.sort_by_key(|(copy, _)| copy.applied_index);
        let stored = copies.into_iter().map(|(copy, group)| (SaleId(copy.sale_id), (copy, group))).collect_map();
        Events { stored, ..Events::from_unpacked(BTreeMap::new()) }
    }

    pub(crate) fn from_unpacked(unpacked: BTreeMap<SaleId, Sale>) -> Events<'a> {
        Events { stored: BTreeMap::new(), packed: BTreeMap::new(), unpacked, changed: BTreeMap::new() }
    }

    pub(crate) fn into_unpacked(self) -> BTreeMap<SaleId, Sale> {
        self.unpacked
    }

    /// Returns the actors that meet a condition, without keeping them in memory.
    pub fn find(&self, matches: impl Fn(&Sale) -> bool) -> Result<BTreeSet<SaleId>> {
        let unpacked = self.unpacked.iter().filter(|(_, it)| matches(it));
        let mut actors = BTreeSet::from_iter(unpacked.map(|(id, _)| *id));
        for (id, (stored, _)) in &self.stored {
            let stored = self.packed.get(id).unwrap_or(*stored);
            if !self.unpacked.contains_key(id) && matches(&unpack(stored)?) {
                actors.insert(*id);
            }
        }
        Ok(actors)
    }

    /// Unpacks every event as it is stored, one at a time.
    pub fn for_each(&self, mut visit: impl FnMut(SaleId, &Sale)) -> Result<()> {
        for (event, (stored, _)) in &self.stored {
            visit(*event, &unpack(stored)?);
        }
        Ok(())
    }

    pub fn get(&mut self, event: SaleId) -> Result<Option<&Sale>> {
        if !self.unpacked.contains_key(&event)
            && let Some(&(stored, _)) = self.stored.get(&event)
        {
            self.make_room()?;
            let sale = unpack(self.packed.remove(&event).as_ref().unwrap_or(stored))?;
            self.unpacked.insert(event, sale);
        }
        Ok(self.unpacked.get(&event))
    }

    /// Packs all events once there are too many. Organisers stay, because most messages reach one.
    fn make_room(&mut self) -> Result<()> {
        let events = Vec::from_iter(self.unpacked.keys().copied().filter(|id| !id.is_organiser()));
        if events.len() < UNPACKED_MAX {
            return Ok(());
        }
        for event in events {
            if let Some(&(stored, group)) = self.stored.get(&event)
                && let Some(sale) = self.unpacked.remove(&event)
                && self.changed.contains_key(&event)
            {
                let level = level::of_group(group)?;
                self.packed.insert(event, pack(&sale, level, stored));
            }
        }
        Ok(())
    }

    pub(crate) fn takes_commands(&self, event: SaleId) -> bool {
        self.stored.get(&event).map_or(self.unpacked.contains_key(&event), |(it, _)| it.frozen.is_none())
    }

    /// Starts to change an event, unless it is missing or frozen.
    pub fn get_mut(&mut self, event: SaleId) -> Result<Option<&mut Sale>> {
        self.get(event)?;
        let takes_commands = self.takes_commands(event);
        let sale = self.unpacked.get_mut(&event).filter(|_| takes_commands);
        if let Some(sale) = &sale {
            self.changed.entry(event).or_insert(sale.vault().total_stored());
        }
        Ok(sale)
    }

    /// Applies a command no earlier than `at_ms`, unless the event is missing or frozen. The state shows the outcome.
    pub(crate) fn apply_command(&mut self, event: SaleId, at_ms: u64, command: Service) -> Result<()> {
        if let Some(sale) = self.get_mut(event)? {
            advance_clock(sale, at_ms);
            apply(sale, OPERATOR, command.into());
        }
        Ok(())
    }

    /// Erases the personal data that the commands have stored and that the later state no longer has.
    pub fn repeat_erasures(&mut self, later: &mut Events<'_>) -> Result<()> {
        for (event, first) in self.changed.clone() {
            let remaining = later.get(event)?.into_iter().flat_map(|sale| envelopes(sale, first));
            let remaining: BTreeSet<Vec<u8>> = remaining.map(|(_, bytes)| bytes).collect();
            let stored = self.get(event)?.into_iter().flat_map(|sale| envelopes(sale, first));
            let erased: Vec<u32> =
                stored.filter(|(_, bytes)| !remaining.contains(bytes)).map(|(number, _)| number).collect();
            for numbers in erased.chunks(ENVELOPES_PER_COMMAND_MAX).map(Vec::from) {
                self.apply_command(event, 0, Service::EraseEnvelopes { numbers })?;
            }
        }
        Ok(())
    }

    pub(crate) fn into_changed(mut self) -> Changed {
        self.unpacked.retain(|event, _| self.changed.contains_key(event));
        Changed { packed: self.packed, unpacked: self.unpacked }
    }
}

pub struct Changed {
    packed: BTreeMap<SaleId, SaleSnapshot>,
    unpacked: BTreeMap<SaleId, Sale>,
}

impl Changed {
    pub fn store(self, groups: &mut Groups) -> Result<()> {
        for stored in groups.values_mut().flat_map(|state| &mut state.sales) {
            if let Some(packed) = self.packed.get(&SaleId(stored.sale_id)).cloned() {
                (stored.contents, stored.chapters) = (packed.contents, packed.chapters);
            }
        }
        store(groups, &self.unpacked)
    }
}

fn pack(sale: &Sale, level: Level, before: &SaleSnapshot) -> SaleSnapshot {
    share_unchanged(snapshot::write(&sale.export(), level), before)
}

pub(crate) fn advance_clock(sale: &mut Sale, at_ms: u64) {
    let command = Command::ExpireHolds;
    let tick = Request { partner: OPERATOR, channel: ChannelId(0), key: IdempotencyKey::NONE, hash: 0, command };
    // A time in the future comes from a wrong clock.
    let at_ms = at_ms.min(crate::now_ms()).max(sale.now_ms());
    sale.apply(at_ms, &tick, &mut Vec::new());
}

/// Returns the ciphertext of each envelope from number `first` on.
fn envelopes(sale: &Sale, first: u32) -> impl Iterator<Item = (u32, Vec<u8>)> {
    (first..sale.vault().total_stored())
        .filter_map(move |number| Some((number, sale.vault().get(number)?.envelope.sealed.clone())))
}

/// Replaces the stored states of these events.
pub fn store(groups: &mut Groups, changed: &BTreeMap<SaleId, Sale>) -> Result<()> {
    for state in groups.values_mut() {
        let level = level::of_group(state)?;
        for stored in &mut state.sales {
            if let Some(sale) = changed.get(&SaleId(stored.sale_id)) {
                let encoded = pack(sale, level, stored);
                (stored.contents, stored.chapters) = (encoded.contents, encoded.chapters);
            }
        }
    }
    Ok(())
}
