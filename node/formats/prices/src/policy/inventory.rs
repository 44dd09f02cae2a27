//! Reads the kinds of tickets of a policy: `docs/organiser/ticket-types.md`. Time slots become moments here, so no sale
//! looks up a time zone.

use domain::check_in::{CheckInPolicy, EntryRule};
use domain::ids::ChannelId;
use domain::inventory::{Addition, Batch, Corporate, Inventory, Pass, SLOTS_MAX, Slot};
use domain::policy::{GROUP_MAX, Groups, ROWS_MAX};
use jiff::tz::TimeZoneDatabase;

use super::Reading;
use crate::fields::{Fields, Value};

/// A hold's life is counted in 32 bits of milliseconds.
const HOLD_MAX_MS: u64 = 45 * 86_400_000;
const GROUP_LIFE_MAX_MS: u64 = 366 * 86_400_000;

/// The spans around the start of each time slot.
struct Window {
    early_ms: u64,
    lasts_ms: u64,
    sold_for_ms: u64,
}

impl Reading<'_> {
    /// Also gives each time slot its way in.
    pub(super) fn inventory(
        &mut self,
        fields: &mut Fields<'_, '_>,
        entry: &mut CheckInPolicy,
    ) -> Inventory {
        let (passes, tables) = (fields.get("pass"), fields.get("tables"));
        let inventory = Inventory {
            passes: self.rows(passes, ROWS_MAX, Self::pass),
            additions: self.rows(fields.get("addition"), ROWS_MAX, Self::addition),
            tables: self.sections(tables, Some(false)),
            line: self.rows(fields.get("line"), 1, Self::line).pop(),
            slots: self.slots(fields, entry),
            batches: self.rows(fields.get("batch"), ROWS_MAX, Self::batch),
            corporate: self.rows(fields.get("corporate"), ROWS_MAX, Self::corporate),
        };
        self.check_roles(&inventory);
        inventory
    }

    /// A section is one thing at most, and what a pass includes is nothing else.
    fn check_roles(&mut self, inventory: &Inventory) {
        let passes = inventory.passes.iter();
        let legs = inventory.line.iter().flat_map(|line| line.coaches.concat());
        let mut included: Vec<u16> = passes
            .clone()
            .flat_map(|pass| pass.includes.clone())
            .collect();
        included.sort_unstable();
        included.dedup();
        let roles = (passes.map(|pass| (pass.section, "a pass")))
            .chain((inventory.additions.iter()).map(|one| (one.section, "an add-on")))
            .chain(inventory.tables.iter().map(|section| (*section, "tables")))
            .chain(legs.map(|section| (section, "a leg")))
            .chain(
                included
                    .into_iter()
                    .map(|section| (section, "included in a pass")),
            );
        let mut known = std::collections::BTreeMap::new();
        for (section, role) in roles {
            if let Some(before) = known.insert(section, role) {
                let name = &self.known.sections[usize::from(section)];
                (self.reader).fault(0..0, format!("{name:?} cannot be both {before} and {role}"));
            }
        }
        let mut channels: Vec<_> = inventory.corporate.iter().map(|one| one.channel).collect();
        channels.sort_unstable();
        if let Some(pair) = channels.windows(2).find(|pair| pair[0] == pair[1]) {
            (self.reader).fault(
                0..0,
                format!("the corporate channel {} is listed twice", pair[0].0),
            );
        }
    }

    /// Reads sections as a sorted set; `standing` says of which kind they must be.
    fn sections(&mut self, value: Option<&Value<'_>>, standing: Option<bool>) -> Vec<u16> {
        let mut sections = self.places(value);
        sections.sort_unstable();
        sections.dedup();
        for section in sections.iter().map(|section| usize::from(*section)) {
            let is_standing = self.known.seats.get(section).is_some_and(Option::is_none);
            if let Some(value) = value.filter(|_| standing == Some(!is_standing)) {
                let (name, has) = (&self.known.sections[section], ["seats", "no seats"]);
                let what = format!(
                    "{name:?} has {}: tables need seated sections, and passes and add-ons \
                     need standing sections",
                    has[usize::from(is_standing)]
                );
                self.reader.fault(value.span(), what);
            }
        }
        sections
    }

    /// Reads a key that has to name at least one section.
    fn some_sections(
        &mut self,
        fields: &mut Fields<'_, '_>,
        key: &'static str,
        standing: Option<bool>,
    ) -> Option<Vec<u16>> {
        let value = fields.need(key, &mut self.reader)?;
        if self.list(Some(value)).is_empty() {
            self.reader.fault(value.span(), "must name a section");
        }
        Some(self.sections(Some(value), standing)).filter(|sections| !sections.is_empty())
    }

    fn own_section(&mut self, fields: &mut Fields<'_, '_>) -> Option<u16> {
        let sections = self.some_sections(fields, "section", Some(true))?;
        if sections.len() > 1 {
            self.reader
                .fault(fields.at(), "`section` must name exactly one section");
        }
        sections.first().copied()
    }

    fn pass(&mut self, fields: &mut Fields<'_, '_>) -> Option<Pass> {
        let (section, includes) = (
            self.own_section(fields),
            self.some_sections(fields, "includes", Some(true)),
        );
        if includes.as_ref().is_some_and(|all| all.len() > ROWS_MAX) {
            (self.reader).fault(
                fields.at(),
                format!("a pass can include at most {ROWS_MAX} sections"),
            );
        }
        Some(Pass {
            section: section?,
            includes: includes?,
        })
    }

    fn addition(&mut self, fields: &mut Fields<'_, '_>) -> Option<Addition> {
        let with = self.filter(fields.get("with"), "section");
        let with = self.sections(with, None);
        let section = self.own_section(fields)?;
        Some(Addition { section, with })
    }

    fn batch(&mut self, fields: &mut Fields<'_, '_>) -> Option<Batch> {
        let (from_ms, until_ms) = self.reader.period(fields);
        let channels = self.filter(fields.get("channels"), "channel");
        let channels = self.list(channels).into_iter();
        let channels = channels.filter_map(|value| self.channel(value)).collect();
        let up_to = (fields.get("up_to")).and_then(|value| self.reader.count(value, 1..u32::MAX));
        Some(Batch {
            sections: self.some_sections(fields, "sections", None)?,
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

    fn corporate(&mut self, fields: &mut Fields<'_, '_>) -> Option<Corporate> {
        let channel =
            (fields.need("channel", &mut self.reader)).and_then(|value| self.channel(value));
        let hold_ms = self.span_up_to(fields, "hold", (HOLD_MAX_MS, "45 days"));
        let tickets = fields.need("tickets", &mut self.reader);
        let tickets_max = self.count(tickets);
        Some(Corporate {
            channel: channel?,
            hold_ms: hold_ms? as u32,
            tickets_max,
        })
    }

    pub(super) fn groups(&mut self, fields: &mut Fields<'_, '_>) -> Option<Groups> {
        let types = fields.need("types", &mut self.reader);
        if let Some(types) = types.filter(|types| self.list(Some(types)).is_empty()) {
            self.reader.fault(types.span(), "must name a ticket type");
        }
        let types = self.names(types, &self.known.types);
        let buyers = fields.need("buyers", &mut self.reader);
        let buyers = buyers.and_then(|value| self.reader.count(value, 2..u32::from(GROUP_MAX) + 1));
        let within_ms = self.span_up_to(fields, "within", (GROUP_LIFE_MAX_MS, "a year"))?;
        Some(Groups {
            types,
            buyers: buyers? as u16,
            within_ms,
        })
    }

    /// Reads a span that has to be there and is not zero.
    fn span_up_to(
        &mut self,
        fields: &mut Fields<'_, '_>,
        key: &'static str,
        (most_ms, most): (u64, &str),
    ) -> Option<u64> {
        let value = fields.need(key, &mut self.reader)?;
        let span_ms = self.span(Some(value));
        if !(1..=most_ms).contains(&span_ms) {
            (self.reader).fault(
                value.span(),
                format!("must be longer than zero and at most {most}"),
            );
        }
        Some(span_ms)
    }

    fn window(&mut self, fields: &mut Fields<'_, '_>) -> Option<Window> {
        let (early, sold_for) = (fields.get("early"), fields.get("sold_for"));
        let lasts_ms = self.span_up_to(fields, "lasts", (GROUP_LIFE_MAX_MS, "a year"))?;
        let sold_for_ms = sold_for.map_or(lasts_ms, |value| self.span(Some(value)));
        if sold_for_ms > lasts_ms {
            (self.reader).fault(
                fields.at(),
                "`sold_for` must not be longer than `lasts`, or tickets would be sold after \
                 entry has closed",
            );
        }
        Some(Window {
            early_ms: self.span(early),
            lasts_ms,
            sold_for_ms,
        })
    }

    fn slots(&mut self, fields: &mut Fields<'_, '_>, entry: &mut CheckInPolicy) -> Vec<Slot> {
        let (value, zone) = (fields.get("slots"), fields.get("time_zone"));
        let Some((value, window)) = value.zip(self.rows(value, 1, Self::window).pop()) else {
            return Vec::new();
        };
        let zone = zone.and_then(|zone| {
            TimeZoneDatabase::bundled()
                .get(zone.get_ref().as_str()?.trim())
                .ok()
        });
        let Some(zone) = zone else {
            (self.reader).fault(
                value.span(),
                "time slots need a time_zone, like \"Europe/Berlin\"",
            );
            return Vec::new();
        };
        let (mut slots, mut others) = (Vec::new(), Vec::new());
        for (name, section) in self.known.sections.iter().zip(0..=u16::MAX) {
            let start = crate::slot::start_of_section(name);
            match start.and_then(|start| zone.to_timestamp(start).ok()) {
                Some(start) => slots.push((section, start.as_millisecond().max(0) as u64)),
                None => others.push(section),
            }
        }
        if !(1..=SLOTS_MAX).contains(&slots.len()) {
            let what = format!(
                "time slots need 1 to {SLOTS_MAX} sections whose names end in a start time \
                 like \"2027-03-02 10:00\", but the plan has {}",
                slots.len()
            );
            self.reader.fault(value.span(), what);
        }
        if entry.ways.is_empty() {
            entry.ways.push(EntryRule {
                entries_max: 1,
                ..EntryRule::default()
            });
        }
        // A way for all sections would let a slot's tickets in at any time.
        entry.ways.retain_mut(|way| {
            if way.sections.is_empty() {
                way.sections.clone_from(&others);
            }
            !way.sections.is_empty()
        });
        entry
            .ways
            .extend(slots.iter().map(|(section, starts_ms)| EntryRule {
                sections: vec![*section],
                from_ms: starts_ms.saturating_sub(window.early_ms),
                until_ms: starts_ms + window.lasts_ms,
                entries_max: 1,
                ..EntryRule::default()
            }));
        let slot = |(section, starts_ms)| Slot {
            section,
            starts_ms,
            sold_until_ms: starts_ms + window.sold_for_ms,
        };
        slots.into_iter().map(slot).collect()
    }
}
