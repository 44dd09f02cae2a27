//! The rules of a price list: six kinds, with conditions that all of them may have. What depends on the event, its
//! sections and when it starts, is decided in `list`.

use domain::price::{Kind, Limits, Rule, TicketType, WHOLE_PPM, Who};

use super::Currency;
use super::fields::{Fields, Reader, Value, lower};
use super::section::Sections;
use super::slot::Slot;

const COUNT_MAX: u32 = 1_000;

/// What rules refer to.
pub struct Known<'a> {
    pub currency: &'a Currency,
    pub types: &'a [TicketType],
    /// Names of which one rule may win.
    pub best_of: Vec<String>,
    pub sections: Sections,
    /// The list says by whose clocks slots are meant.
    pub has_zone: bool,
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
    let rule = Rule {
        kind: kind.unwrap_or(Kind::Percent { off_ppm: 0 }),
        types: fields.get("types").map_or(Vec::new(), |value| {
            let types = reader.list(value).into_iter();
            types
                .filter_map(|id| ticket_type(id, known, reader))
                .collect()
        }),
        sections: sections.map_or(Vec::new(), |names| known.sections.read(names, reader)),
        // Of an event that starts at no known time.
        misses_slot: slot.is_some(),
        from_ms: fields
            .get("from")
            .and_then(|at| reader.moment(at))
            .unwrap_or(0),
        until_ms: fields
            .get("until")
            .and_then(|at| reader.moment(at))
            .unwrap_or(0),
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
    fields.end(reader);
    Some(Read { limits, rule, slot })
}

fn kind(fields: &mut Fields<'_, '_>, known: &Known<'_>, reader: &mut Reader<'_>) -> Option<Kind> {
    let value = fields.need("kind", reader)?;
    let name = reader.text(value)?.to_ascii_lowercase();
    let money = |value: Option<&Value<'_>>, reader: &mut Reader<'_>| {
        value
            .and_then(|value| reader.amount(value, known.currency))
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
        match position(id, known.types) {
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

fn ticket_type(value: &Value<'_>, known: &Known<'_>, reader: &mut Reader<'_>) -> Option<u16> {
    let id = reader.text(value)?;
    let found = position(&id, known.types);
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
        channels: channels(fields.get("channels"), reader),
        members: fields
            .get("members")
            .map_or(Vec::new(), |names| reader.ids(names)),
        codes: {
            let codes = fields.get("codes");
            let mut codes = codes.map_or(Vec::new(), |codes| reader.ids(codes));
            codes
                .iter_mut()
                .for_each(|code| code.make_ascii_uppercase());
            codes.sort();
            codes.dedup();
            codes
        },
    }
}

pub fn channels(value: Option<&Value<'_>>, reader: &mut Reader<'_>) -> Vec<u16> {
    let values = value
        .map_or(Vec::new(), |value| reader.list(value))
        .into_iter();
    let channels = values.filter_map(|value| reader.count(value, 0..65_536));
    channels.map(|channel| channel as u16).collect()
}
