//! The rules of a price list: six kinds, with conditions that all of them may have. What depends on the event, its
//! sections and when it starts, is decided in `list`.

use std::cell::Cell;
use std::collections::BTreeSet;

use domain::price::{Kind, Limits, Rule, TicketType, WHOLE_PPM, Who};
use units::text::Names;

use super::fields::{Fields, Reader, Value, lower};
use super::section::Sections;
use super::slot::Slot;
use super::{Currency, reach};

const COUNT_MAX: u32 = 1_000;

/// What rules refer to.
pub struct Known<'a> {
    pub currency: &'a Currency,
    pub types: &'a [TicketType],
    pub type_names: Names,
    /// Names of which one rule may win.
    pub best_of: Vec<String>,
    pub sections: Sections,
    /// The list says by whose clocks slots are meant.
    pub has_zone: bool,
    /// Whether the floor and the amounts of all rules so far are multiples of the step.
    pub is_in_steps: Cell<bool>,
}

impl Known<'_> {
    /// Reads the floor or an amount of a rule. The corrected calculation discounts in whole steps, so only that of 0.2
    /// gives any other amount as it is written.
    pub fn discount_amount(&self, value: &Value<'_>, reader: &mut Reader<'_>) -> Option<i64> {
        let amount = reader.amount(value, self.currency)?;
        let result = "The whole list therefore calculates as onsale 0.2 did: for example, a bundle applies once in \
                      an order, and free tickets pay fees. To avoid this, round the amount or lower `step`";
        if !reader.check_step(value, amount, self.currency, result) {
            self.is_in_steps.set(false);
        }
        Some(amount)
    }

    /// Finds the ticket type that a name refers to, in any spelling.
    pub fn find_type(&self, id: &str) -> Option<u16> {
        position(id, self.types).or_else(|| u16::try_from(self.type_names.find(id)?).ok())
    }
}

/// A rule as it stands in the file.
pub struct Read {
    pub limits: Limits,
    /// Its sections are places in `Known::sections`.
    pub rule: Rule,
    pub slot: Option<Slot>,
}

pub fn read(value: &Value<'_>, known: &mut Known<'_>, reader: &mut Reader<'_>) -> Option<Read> {
    let mut fields = reader.table(value)?;
    let faults = reader.fault_count();
    let id = fields.need("id", reader).and_then(|id| reader.id(id));
    let kind = kind(&mut fields, known, reader);
    let slot = fields.get("slot");
    if let Some(slot) = slot
        && !known.has_zone
    {
        let what = "a slot needs a time zone: add a line like zone = \"Europe/Berlin\" at the top of \
             the file";
        reader.fault(slot.span(), what);
    }
    let slot = slot.and_then(|slot| Slot::read(slot, reader));
    let sections = fields.get("sections");
    let types = types(fields.get("types"), known, reader);
    let (from_ms, until_ms) = reader.period(&mut fields);
    let rule = Rule {
        kind: kind.unwrap_or(Kind::Percent { off_ppm: 0 }),
        types,
        sections: sections.map_or(Vec::new(), |names| known.sections.read(names, reader)),
        // Of an event that starts at no known time.
        misses_slot: slot.is_some(),
        add_on_slots: None,
        from_ms,
        until_ms,
        min_count: count(fields.get("min_count"), reader),
        min_total: {
            let total = fields.get("min_total");
            total
                .and_then(|total| reader.amount(total, known.currency))
                .unwrap_or(0)
        },
        best_of: fields.get("best_of").and_then(|name| {
            let name = reader.text(name)?;
            let at = known.best_of.iter().position(|known| *known == name);
            let at = at.unwrap_or_else(|| {
                known.best_of.push(name);
                known.best_of.len() - 1
            });
            u8::try_from(at).ok()
        }),
        gives_rest: fields
            .get("give_rest")
            .and_then(|flag| reader.flag(flag))
            .unwrap_or(false),
    };
    let budget = fields.get("budget");
    let uses = fields.get("uses");
    let uses_per_buyer = fields.get("uses_per_buyer");
    let reopens = fields.get("reopens");
    let limits = Limits {
        id: id.unwrap_or_default(),
        who: who(&mut fields, reader),
        budget: budget.and_then(|budget| reader.amount(budget, known.currency)),
        uses: uses.and_then(|uses| reader.count(uses, 1..10_000_001)),
        uses_per_buyer: uses_per_buyer.and_then(|uses| reader.count(uses, 1..10_000_001)),
        reopens: reopens.and_then(|flag| reader.flag(flag)).unwrap_or(true),
    };
    // After an error, the rule holds placeholders that could contradict each other.
    if reader.fault_count() == faults {
        if let Some(why) = reach::contradiction(&rule, &limits.who, known.types) {
            reader.warn(
                value.span(),
                format!("the rule {:?} can never apply: {why}", limits.id),
            );
        }
        if matches!(rule.kind, Kind::Cheapest { group, take, .. } if take > group) {
            let what = "`take` is the number of discounted tickets in a group, so it cannot exceed `group`";
            reader.warn(fields.get("take").unwrap_or(value).span(), what);
        }
        if rule.gives_rest && !matches!(rule.kind, Kind::Amount { .. }) {
            let what = "`give_rest` works only with kind = \"amount\": remove it";
            reader.warn(fields.get("give_rest").unwrap_or(value).span(), what);
        }
    }
    fields.end(reader);
    Some(Read { limits, rule, slot })
}

fn kind(fields: &mut Fields<'_, '_>, known: &Known<'_>, reader: &mut Reader<'_>) -> Option<Kind> {
    let value = fields.need("kind", reader)?;
    let name = reader.text(value)?.to_ascii_lowercase();
    let money = |value: Option<&Value<'_>>, reader: &mut Reader<'_>| {
        value
            .and_then(|value| known.discount_amount(value, reader))
            .unwrap_or(0)
    };
    Some(match name.as_str() {
        "percent" => Kind::Percent {
            off_ppm: fields
                .need("off", reader)
                .and_then(|off| reader.percent(off))
                .unwrap_or(0),
        },
        "amount" => Kind::Amount {
            off: money(fields.need("off", reader), reader),
        },
        "cheapest" => Kind::Cheapest {
            group: count(fields.need("group", reader), reader),
            take: match fields.get("take") {
                None => 1,
                take => count(take, reader),
            },
            off_ppm: match fields.get("off") {
                None => WHOLE_PPM,
                Some(off) => reader.percent(off).unwrap_or(0),
            },
        },
        "first" => Kind::First {
            until_sold: {
                let until = fields.need("until_sold", reader);
                until
                    .and_then(|until| reader.count(until, 1..10_000_001))
                    .unwrap_or(0)
            },
            price: money(fields.need("price", reader), reader),
        },
        "bundle" => Kind::Bundle {
            of: fields
                .need("of", reader)
                .map_or(Vec::new(), |of| bundle(of, known, reader)),
            price: money(fields.need("price", reader), reader),
        },
        "set" => Kind::Set {
            price: money(fields.need("price", reader), reader),
        },
        _ => {
            let what = format!(
                "unknown rule kind {name:?}, expected one of: percent, amount, cheapest, \
                 first, bundle, set"
            );
            reader.fault(value.span(), what);
            return None;
        }
    })
}

/// `{ adult = 2, child = 2 }`.
fn bundle(value: &Value<'_>, known: &Known<'_>, reader: &mut Reader<'_>) -> Vec<(u16, u16)> {
    let Some(table) = reader.table(value) else {
        return Vec::new();
    };
    let mut of = Vec::new();
    for (id, at, tickets) in table.all() {
        match known.find_type(id) {
            Some(number) if of.iter().any(|(known, _)| *known == number) => {
                reader.fault(at, format!("{id:?} is listed twice"));
            }
            Some(number) => of.push((number, count(Some(tickets), reader))),
            None => reader.fault(at, unknown(id, known.types)),
        }
    }
    if of.is_empty() {
        reader.fault(
            value.span(),
            "must name ticket types, like { adult = 2, child = 2 }",
        );
    }
    of
}

fn count(value: Option<&Value<'_>>, reader: &mut Reader<'_>) -> u16 {
    let count = value.and_then(|value| reader.count(value, 1..COUNT_MAX + 1));
    count.unwrap_or(0) as u16
}

/// Reads the ticket types of a rule or fee, sorted.
pub fn types(value: Option<&Value<'_>>, known: &Known<'_>, reader: &mut Reader<'_>) -> Vec<u16> {
    let ids = value.map_or(Vec::new(), |value| {
        reader.non_empty(value, "to include every ticket type")
    });
    let types = ids
        .into_iter()
        .filter_map(|id| ticket_type(id, known, reader));
    types.collect::<BTreeSet<_>>().into_iter().collect()
}

fn ticket_type(value: &Value<'_>, known: &Known<'_>, reader: &mut Reader<'_>) -> Option<u16> {
    let id = reader.text(value)?;
    let found = known.find_type(&id);
    if found.is_none() {
        reader.fault(value.span(), unknown(&id, known.types));
    }
    found
}

pub fn position(id: &str, types: &[TicketType]) -> Option<u16> {
    let id = lower(id.trim());
    let at = types
        .iter()
        .position(|known| known.id.eq_ignore_ascii_case(&id))?;
    u16::try_from(at).ok()
}

pub fn unknown(id: &str, types: &[TicketType]) -> String {
    let known: Vec<&str> = types.iter().map(|known| known.id.as_str()).collect();
    format!(
        "unknown ticket type {id:?}, expected one of: {}",
        known.join(", ")
    )
}

pub fn who(fields: &mut Fields<'_, '_>, reader: &mut Reader<'_>) -> Who {
    Who {
        uses_per_code: fields
            .get("uses_per_code")
            .and_then(|uses| match uses.get_ref().as_str() {
                Some(word) if word.eq_ignore_ascii_case("unlimited") => {
                    Some(domain::promo_codes::UNLIMITED)
                }
                _ => reader.count(uses, 1..10_000_001),
            }),
        channels: channels(fields.get("channels"), reader),
        members: fields.get("members").map_or(Vec::new(), |names| {
            ids(names, "to allow every buyer", reader)
        }),
        codes: {
            let codes = fields.get("codes");
            let mut codes = codes.map_or(Vec::new(), |codes| ids(codes, "if no promo code is needed. To add codes later, replace it with `uses_per_code = 1`", reader));
            codes
                .iter_mut()
                .for_each(|code| code.make_ascii_uppercase());
            codes.sort();
            codes.dedup();
            codes
        },
    }
}

/// Reads promo codes or member classes. `otherwise` says what leaving the key out means.
fn ids(value: &Value<'_>, otherwise: &str, reader: &mut Reader<'_>) -> Vec<String> {
    reader.non_empty(value, otherwise);
    reader.ids(value)
}

pub fn channels(value: Option<&Value<'_>>, reader: &mut Reader<'_>) -> Vec<u16> {
    let values = value
        .map_or(Vec::new(), |value| {
            reader.non_empty(value, "to include every channel")
        })
        .into_iter();
    let channels = values.filter_map(|value| reader.count(value, 0..65_536));
    let mut seen = BTreeSet::new();
    channels
        .map(|channel| channel as u16)
        .filter(|channel| seen.insert(*channel))
        .collect()
}
