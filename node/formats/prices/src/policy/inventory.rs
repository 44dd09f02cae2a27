//! Parses the parts of a policy that shape the inventory: passes, add-ons, tables, time slots, batches and group sales.
//! See `docs/organiser/ticket-types.md`. Time slots become timestamps here, so that a sale needs no time zone database.
//!
//! A *pass* is one ticket for several sections, such as all days of a festival. An add-on (`AddOn`) is sold with
//! another ticket. A *batch* puts sections on sale for a period or up to a quantity. A *line* is a transport route,
//! with a section for each *leg* of each coach.

use std::collections::{BTreeMap, BTreeSet};

use jiff::tz::TimeZoneDatabase;
use onsale_core::bounds::ROWS_MAX;
use onsale_core::check_in::{CheckInPolicy, EntryRule};
use onsale_core::ids::ChannelId;
use onsale_core::inventory::{AddOn, Batch, CorporateChannel, Inventory, Pass, Slot};
use onsale_domain::event::policy::{GROUP_MAX, GroupBuyingPolicy};
use onsale_units::slot::SlotStart;

use super::Parser;
use crate::fields::{Fields, Value};

/// A hold's TTL must fit in 32 bits of milliseconds.
const HOLD_MAX_MS: u64 = 45 * 86_400_000;
const YEAR_MS: u64 = 366 * 86_400_000;

/// How long before and after a time slot's start its tickets are admitted, and how long after it they are sold.
struct Window {
    early_ms: u64,
    lasts_ms: u64,
    sold_for_ms: u64,
}

/// The kind of section that a key accepts.
#[derive(Clone, Copy, PartialEq)]
enum Accepts {
    Any,
    Seated,
    Standing,
}

/// Returns the sections of each timed product, by its lowercase name.
pub(super) fn timed_products(starts: &[Option<SlotStart>]) -> BTreeMap<String, Vec<u16>> {
    let mut products: BTreeMap<String, Vec<u16>> = BTreeMap::new();
    for (slot, section) in starts.iter().zip(0..=u16::MAX) {
        if let Some(slot) = slot {
            products.entry(slot.product.to_lowercase()).or_default().push(section);
        }
    }
    products
}

impl Parser<'_> {
    /// Reads the inventory, and adds a rule to `entry` for each time slot.
    pub(super) fn inventory(&mut self, fields: &mut Fields<'_, '_>, entry: &mut CheckInPolicy) -> Inventory {
        let (passes, tables) = (fields.get("pass"), fields.get("tables"));
        let inventory = Inventory {
            passes: self.rows(passes, ROWS_MAX, Self::pass),
            additions: self.rows(fields.get("addition"), ROWS_MAX, Self::add_on),
            tables: self.sections(tables, Accepts::Seated),
            line: self.table(fields.get("line"), Self::line),
            slots: self.slots(fields, entry),
            batches: self.rows(fields.get("batch"), ROWS_MAX, Self::batch),
            corporate: self.rows(fields.get("corporate"), ROWS_MAX, Self::corporate),
        };
        self.check_roles(&inventory);
        inventory
    }

    /// Checks that no section has two roles, such as pass and add-on, and that no corporate channel is listed twice.
    fn check_roles(&mut self, inventory: &Inventory) {
        let passes = inventory.passes.iter();
        let legs = inventory.line.iter().flat_map(|line| line.coaches.concat());
        let included = BTreeSet::from_iter(passes.clone().flat_map(|pass| pass.includes.clone()));
        let roles = (passes.map(|pass| (pass.section, "a pass")))
            .chain(inventory.additions.iter().map(|it| (it.section, "an add-on")))
            .chain(inventory.tables.iter().map(|section| (*section, "tables")))
            .chain(legs.map(|section| (section, "a leg")))
            .chain(included.into_iter().map(|it| (it, "included in a pass")));
        let mut assigned = BTreeMap::new();
        for (section, role) in roles {
            if let Some(before) = assigned.insert(section, role) {
                let name = &self.cx.sections[usize::from(section)];
                self.error(0..0, format!("{name:?} cannot be both {before} and {role}"));
            }
        }
        let mut channels: Vec<_> = inventory.corporate.iter().map(|it| it.channel).collect();
        channels.sort_unstable();
        if let Some(pair) = channels.windows(2).find(|pair| pair[0] == pair[1]) {
            self.error(0..0, format!("the corporate channel {} is listed twice", pair[0].0));
        }
    }

    /// Reads a sorted set of sections.
    fn sections(&mut self, value: Option<&Value<'_>>, accepts: Accepts) -> Vec<u16> {
        let (mut sections, mut products) = (Vec::new(), BTreeSet::new());
        for item in self.list(value) {
            // The name of a timed product stands for all its slots, unless a section has that name.
            let name = item.get_ref().as_str().filter(|name| !self.sections.contains(name));
            let name = name.map(|name| name.trim().to_lowercase());
            match name.and_then(|name| self.products.get_key_value(&name)) {
                Some((name, slots)) if products.insert(name.clone()) => sections.extend_from_slice(slots),
                Some(_) => {}
                None => sections.extend(self.sections.find(item, &mut self.reader)),
            }
        }
        sections.sort_unstable();
        sections.dedup();
        for section in sections.iter().map(|section| usize::from(*section)) {
            // A standing section has no seat count.
            let is_standing = self.cx.seats.get(section).is_some_and(Option::is_none);
            let (opposite, has) =
                if is_standing { (Accepts::Seated, "no seats") } else { (Accepts::Standing, "seats") };
            if let Some(value) = value.filter(|_| accepts == opposite) {
                let name = &self.cx.sections[section];
                let reason = "tables need seated sections, and passes and add-ons need standing sections";
                self.error(value.span(), format!("{name:?} has {has}: {reason}"));
            }
        }
        sections
    }

    /// Reports a timed product in an entry rule, which would admit its tickets outside their slots.
    pub(super) fn refuse_timed_products(&mut self, value: &Value<'_>) -> bool {
        let mut names = self.list(Some(value)).into_iter().filter_map(|it| it.get_ref().as_str());
        let timed =
            names.find(|name| !self.sections.contains(name) && self.products.contains_key(&name.trim().to_lowercase()));
        if let Some(name) = timed {
            self.error(value.span(), onsale_units::message!("slots.entry", name));
        }
        timed.is_some()
    }

    /// Reads a key that has to name at least one section.
    fn required_sections(
        &mut self,
        fields: &mut Fields<'_, '_>,
        key: &'static str,
        accepts: Accepts,
    ) -> Option<Vec<u16>> {
        let value = fields.require(key, &mut self.reader)?;
        if self.list(Some(value)).is_empty() {
            self.error(value.span(), "must name a section");
        }
        Some(self.sections(Some(value), accepts)).filter(|sections| !sections.is_empty())
    }

    fn single_section(&mut self, fields: &mut Fields<'_, '_>) -> Option<u16> {
        let sections = self.required_sections(fields, "section", Accepts::Standing)?;
        if sections.len() > 1 {
            self.error(fields.span(), "`section` must name exactly one section");
        }
        sections.first().copied()
    }

    fn pass(&mut self, fields: &mut Fields<'_, '_>) -> Option<Pass> {
        let section = self.single_section(fields);
        let includes = self.required_sections(fields, "includes", Accepts::Standing);
        if includes.as_ref().is_some_and(|all| all.len() > ROWS_MAX) {
            self.error(fields.span(), format!("a pass can include at most {ROWS_MAX} sections"));
        }
        Some(Pass { section: section?, includes: includes? })
    }

    fn add_on(&mut self, fields: &mut Fields<'_, '_>) -> Option<AddOn> {
        let with = self.restriction(fields.get("with"), "section");
        let with = self.sections(with, Accepts::Any);
        let section = self.single_section(fields)?;
        Some(AddOn { section, with })
    }

    fn batch(&mut self, fields: &mut Fields<'_, '_>) -> Option<Batch> {
        let (from_ms, until_ms) = self.reader.period(fields);
        let channels = self.restriction(fields.get("channels"), "channel");
        let channels = self.list(channels).into_iter().filter_map(|value| self.channel(value)).collect();
        let up_to = fields.get("up_to").and_then(|value| self.reader.count(value, 1..u32::MAX));
        Some(Batch {
            sections: self.required_sections(fields, "sections", Accepts::Any)?,
            channels,
            from_ms,
            until_ms,
            up_to: up_to.unwrap_or(0),
        })
    }

    fn channel(&mut self, value: &Value<'_>) -> Option<ChannelId> {
        let number = self.reader.count(value, 0..1 << 16)?;
        Some(ChannelId(number as u16))
    }

    fn corporate(&mut self, fields: &mut Fields<'_, '_>) -> Option<CorporateChannel> {
        let channel = fields.require("channel", &mut self.reader).and_then(|value| self.channel(value));
        let hold_ms = self.duration_up_to(fields, "hold", HOLD_MAX_MS, "45 days");
        let tickets = fields.require("tickets", &mut self.reader);
        let tickets_max = self.count(tickets);
        Some(CorporateChannel { channel: channel?, hold_ms: hold_ms? as u32, tickets_max })
    }

    /// Also returns whether group tickets may be returned.
    pub(super) fn groups(&mut self, fields: &mut Fields<'_, '_>) -> Option<(GroupBuyingPolicy, bool)> {
        let types = fields.require("types", &mut self.reader);
        if let Some(types) = types.filter(|types| self.list(Some(types)).is_empty()) {
            self.error(types.span(), "must name a ticket type");
        }
        let types = self.names(types, &self.cx.types);
        let buyers = fields.require("buyers", &mut self.reader);
        let buyers = buyers.and_then(|value| self.reader.count(value, 2..u32::from(GROUP_MAX) + 1));
        let is_returnable = self.reader.flag(fields.get("returnable"));
        let is_returnable = is_returnable.unwrap_or(!self.cx.defaults.group_tickets_are_final);
        let within_ms = self.duration_up_to(fields, "within", YEAR_MS, "a year")?;
        Some((GroupBuyingPolicy { types, buyers: buyers? as u16, within_ms }, is_returnable))
    }

    /// Reads a required, non-zero duration.
    pub(super) fn duration_up_to(
        &mut self,
        fields: &mut Fields<'_, '_>,
        key: &'static str,
        max_ms: u64,
        max_text: &str,
    ) -> Option<u64> {
        let value = fields.require(key, &mut self.reader)?;
        let duration_ms = self.duration(Some(value));
        if !(1..=max_ms).contains(&duration_ms) {
            self.error(value.span(), format!("must be longer than zero and at most {max_text}"));
        }
        Some(duration_ms)
    }

    fn window(&mut self, fields: &mut Fields<'_, '_>) -> Option<Window> {
        let (early, sold_for) = (fields.get("early"), fields.get("sold_for"));
        let lasts_ms = self.duration_up_to(fields, "lasts", YEAR_MS, "a year")?;
        let sold_for_ms = sold_for.map_or(lasts_ms, |value| self.duration(Some(value)));
        if sold_for_ms > lasts_ms {
            let message = "`sold_for` must not be longer than `lasts`, or tickets would be sold after entry has closed";
            self.error(fields.span(), message);
        }
        Some(Window { early_ms: self.duration(early), lasts_ms, sold_for_ms })
    }

    /// Creates a time slot for each section that has a start time, and an entry rule that admits its tickets
    /// once, around that time.
    fn slots(&mut self, fields: &mut Fields<'_, '_>, entry: &mut CheckInPolicy) -> Vec<Slot> {
        let (value, zone) = (fields.get("slots"), fields.get("time_zone"));
        let Some((value, window)) = value.zip(self.table(value, Self::window)) else {
            return Vec::new();
        };
        let zone = zone.and_then(|zone| TimeZoneDatabase::bundled().get(zone.get_ref().as_str()?.trim()).ok());
        let Some(zone) = zone else {
            self.error(value.span(), "time slots need a time_zone, like \"Europe/Berlin\"");
            return Vec::new();
        };
        let (mut slots, mut untimed_sections) = (Vec::new(), Vec::new());
        for (slot, section) in self.starts.iter().zip(0..=u16::MAX) {
            match slot.as_ref().and_then(|slot| zone.to_timestamp(slot.start).ok()) {
                Some(start) => slots.push((section, start.as_millisecond().max(0) as u64)),
                None => untimed_sections.push(section),
            }
        }
        if slots.is_empty() {
            let message = "time slots need sections with a start time, but the plan has none: add opening hours";
            self.error(value.span(), message);
        }
        // Without rules, every ticket is admitted once. Spell that default out, so that the untimed sections keep it.
        if entry.rules.is_empty() {
            entry.rules.push(EntryRule { entries_max: 1, ..EntryRule::default() });
        }
        // A rule for all sections would admit a slot's tickets at any time, so limit it to the other sections.
        entry.rules.retain_mut(|rule| {
            if rule.sections.is_empty() {
                rule.sections.clone_from(&untimed_sections);
            }
            !rule.sections.is_empty()
        });
        entry.rules.extend(slots.iter().map(|(section, starts_ms)| EntryRule {
            sections: vec![*section],
            from_ms: starts_ms.saturating_sub(window.early_ms),
            until_ms: starts_ms + window.lasts_ms,
            entries_max: 1,
            ..EntryRule::default()
        }));
        let slot = |(section, starts_ms)| Slot { section, starts_ms, sold_until_ms: starts_ms + window.sold_for_ms };
        slots.into_iter().map(slot).collect()
    }
}
