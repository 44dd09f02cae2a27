//! Parses the discount rules of a price list. There are six kinds, which share one set of conditions. Conditions that
//! depend on the event's sections or start time are resolved later, in `list`.
//!
//! A *slot* is the weekdays and hours in which a performance must start. The *step* is the smallest amount that can be
//! charged, and the *floor* is the lowest price after discounts.

use std::cell::Cell;
use std::collections::BTreeSet;

use onsale_core::price::{Audience, Kind, Limits, Rule, TicketType, WHOLE_PPM};
use onsale_core::promo_codes::UNLIMITED;
use onsale_units::text::Names;

use super::empty::has_empty_value;
use super::fields::{Fields, Reader, Value, lowercase_non_ascii};
use super::section::Sections;
use super::slot::Slot;
use super::{Currency, reach};

const COUNT_MAX: u32 = 1_000;
/// The valid values of a limit on uses or on tickets sold.
const LIMIT_RANGE: std::ops::Range<u32> = 1..10_000_001;

/// The parts of a price list that rules and fees refer to.
pub struct Scope<'a> {
    pub currency: &'a Currency,
    pub types: &'a [TicketType],
    pub type_names: Names,
    /// The names of the `best_of` groups so far. Within a group, only the best rule applies.
    pub best_of: Vec<String>,
    pub sections: Sections,
    /// Whether the list has a time zone, which slots require.
    pub has_zone: bool,
    /// Whether the floor and the amounts of all rules so far are multiples of the step.
    pub is_in_steps: Cell<bool>,
}

impl Scope<'_> {
    /// Reads the price floor or a rule's amount. The corrected calculation discounts in whole steps, so any other
    /// amount switches the list to the calculation of release 0.2, which applies it exactly.
    pub(crate) fn discount_amount(&self, value: &Value<'_>, reader: &mut Reader<'_>) -> Option<i64> {
        let amount = reader.amount(value, self.currency)?;
        let effect = "The whole list therefore calculates as onsale 0.2 did: for example, a bundle applies once in \
                      an order, and free tickets pay fees. To avoid this, round the amount or lower `step`";
        if !reader.check_step(value, amount, self.currency, effect) {
            self.is_in_steps.set(false);
        }
        Some(amount)
    }

    /// Finds the ticket type that a name refers to, in any spelling.
    pub(crate) fn find_type(&self, id: &str) -> Option<u16> {
        type_index(id, self.types).or_else(|| u16::try_from(self.type_names.find(id)?).ok())
    }
}

/// A rule that is not yet resolved against an event.
pub struct ParsedRule {
    pub limits: Limits,
    /// Its sections are indices into `Scope::sections`.
    pub rule: Rule,
    pub slot: Option<Slot>,
    /// The file omits `tickets_per_use`, and the rule has the default of a single-use code.
    pub has_default_limit: bool,
}

/// Returns the tickets that a single-use code covers unless its list says otherwise: the fewest that get the discount.
/// Returns `None` for any other rule, and for a fixed amount, which does not grow with the order.
pub fn personal_code_size(rule: &Rule, limits: &Limits) -> Option<u16> {
    let audience = &limits.audience;
    let is_single_use = audience.uses_per_code == Some(1) || audience.needs_code() && limits.uses == Some(1);
    let size = match &rule.kind {
        Kind::Amount { .. } => return None,
        Kind::Percent { .. } | Kind::Set { .. } | Kind::First { .. } => rule.min_count,
        Kind::Cheapest { group, .. } => *group,
        Kind::Bundle { of, .. } => of.iter().fold(0, |all: u16, (_, count)| all.saturating_add(*count)),
    };
    is_single_use.then_some(size.max(1))
}

/// Parses one rule. An invalid field is reported and replaced by a placeholder, so that all errors are found at once.
pub fn read(value: &Value<'_>, scope: &mut Scope<'_>, reader: &mut Reader<'_>) -> Option<ParsedRule> {
    let mut fields = reader.table(value)?;
    let errors = reader.error_count();
    let id = fields.require("id", reader).and_then(|id| reader.id(id));
    let kind = kind(&mut fields, scope, reader);
    let slot = fields.get("slot");
    if let Some(slot) = slot
        && !scope.has_zone
    {
        let message = "a slot needs a time zone: add a line like zone = \"Europe/Berlin\" at the top of the file";
        reader.error(slot.span(), message);
    }
    let slot = slot.and_then(|slot| Slot::read(slot, reader));
    let sections = fields.get("sections");
    let types = types(fields.get("types"), scope, reader);
    let (from_ms, until_ms) = reader.period(&mut fields);
    let mut rule = Rule {
        kind: kind.unwrap_or(Kind::Percent { off_ppm: 0 }),
        types,
        sections: sections.map_or(Vec::new(), |names| scope.sections.read(names, reader)),
        // No slot matches until the event's start time is known.
        misses_slot: slot.is_some(),
        add_on_slots: None,
        from_ms,
        until_ms,
        min_count: count(fields.get("min_count"), reader),
        min_total: (fields.get("min_total")).and_then(|total| reader.amount(total, scope.currency)).unwrap_or(0),
        best_of: fields.get("best_of").and_then(|name| {
            let name = reader.text(name)?;
            let at = scope.best_of.iter().position(|it| *it == name);
            let at = at.unwrap_or_else(|| {
                scope.best_of.push(name);
                scope.best_of.len() - 1
            });
            u8::try_from(at).ok()
        }),
        // Whether the rest of the budget is granted when it no longer covers a full discount.
        gives_rest: reader.flag(fields.get("give_rest")).unwrap_or(false),
        tickets_per_use: None,
    };
    let budget = fields.get("budget");
    let uses = fields.get("uses");
    let uses_per_buyer = fields.get("uses_per_buyer");
    let reopens = fields.get("reopens");
    let mut limits = Limits {
        id: id.unwrap_or_default(),
        audience: audience(&mut fields, reader),
        budget: budget.and_then(|budget| reader.amount(budget, scope.currency)),
        uses: uses.and_then(|uses| reader.count(uses, LIMIT_RANGE)),
        uses_per_buyer: uses_per_buyer.and_then(|uses| reader.count(uses, LIMIT_RANGE)),
        // Whether returned tickets restore the rule's limits.
        reopens: reader.flag(reopens).unwrap_or(true),
    };
    // An empty condition matches nobody, which is stored as a budget of 0.
    if has_empty_value(&mut fields, &["members", "channels", "types", "slot"]) {
        limits.budget = Some(0);
    }
    let size = fields.get("tickets_per_use");
    rule.tickets_per_use = match size {
        None => personal_code_size(&rule, &limits),
        Some(size) if size.get_ref().as_str().is_some_and(|it| it.eq_ignore_ascii_case("unlimited")) => None,
        Some(size) => {
            if matches!(rule.kind, Kind::Amount { .. }) {
                reader.error(size.span(), "a fixed amount does not grow with the order. Remove `tickets_per_use`");
            }
            Some(count(Some(size), reader))
        }
    };
    let has_default_limit = size.is_none() && rule.tickets_per_use.is_some();
    // Warn of settings that have no effect, unless there was an error, whose placeholders could cause false warnings.
    if reader.error_count() == errors {
        if let Some(reason) = reach::contradiction(&rule, &limits.audience, scope.types) {
            reader.warn(value.span(), format!("the rule {:?} can never apply: {reason}", limits.id));
        }
        if matches!(rule.kind, Kind::Cheapest { group, take, .. } if take > group) {
            let message = "`take` is the number of discounted tickets in a group, so it cannot exceed `group`";
            reader.warn(fields.get("take").unwrap_or(value).span(), message);
        }
        if rule.gives_rest && !matches!(rule.kind, Kind::Amount { .. }) {
            let message = "`give_rest` works only with kind = \"amount\": remove it";
            reader.warn(fields.get("give_rest").unwrap_or(value).span(), message);
        }
    }
    fields.finish(reader);
    Some(ParsedRule { limits, rule, slot, has_default_limit })
}

fn kind(fields: &mut Fields<'_, '_>, scope: &Scope<'_>, reader: &mut Reader<'_>) -> Option<Kind> {
    let value = fields.require("kind", reader)?;
    let name = reader.text(value)?.to_ascii_lowercase();
    let money = |value: Option<&Value<'_>>, reader: &mut Reader<'_>| {
        value.and_then(|value| scope.discount_amount(value, reader)).unwrap_or(0)
    };
    Some(match name.as_str() {
        "percent" => {
            Kind::Percent { off_ppm: fields.require("off", reader).and_then(|off| reader.percent(off)).unwrap_or(0) }
        }
        "amount" => Kind::Amount { off: money(fields.require("off", reader), reader) },
        "cheapest" => Kind::Cheapest {
            group: count(fields.require("group", reader), reader),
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
            until_sold: (fields.require("until_sold", reader))
                .and_then(|until| reader.count(until, LIMIT_RANGE))
                .unwrap_or(0),
            price: money(fields.require("price", reader), reader),
        },
        "bundle" => Kind::Bundle {
            of: fields.require("of", reader).map_or(Vec::new(), |value| bundle(value, scope, reader)),
            price: money(fields.require("price", reader), reader),
        },
        "set" => Kind::Set { price: money(fields.require("price", reader), reader) },
        _ => {
            let expected = "percent, amount, cheapest, first, bundle, set";
            reader.error(value.span(), format!("unknown rule kind {name:?}, expected one of: {expected}"));
            return None;
        }
    })
}

/// Reads `{ adult = 2, child = 2 }` as pairs of type index and count.
fn bundle(value: &Value<'_>, scope: &Scope<'_>, reader: &mut Reader<'_>) -> Vec<(u16, u16)> {
    let Some(table) = reader.table(value) else {
        return Vec::new();
    };
    let mut parts = Vec::new();
    for (id, span, tickets) in table.entries() {
        match scope.find_type(id) {
            Some(number) if parts.iter().any(|(it, _)| *it == number) => {
                reader.error(span, format!("{id:?} is listed twice"));
            }
            Some(number) => parts.push((number, count(Some(tickets), reader))),
            None => reader.error(span, unknown_type(id, scope.types)),
        }
    }
    if parts.is_empty() {
        reader.error(value.span(), "must name ticket types, like { adult = 2, child = 2 }");
    }
    parts
}

fn count(value: Option<&Value<'_>>, reader: &mut Reader<'_>) -> u16 {
    let count = value.and_then(|value| reader.count(value, 1..COUNT_MAX + 1));
    count.unwrap_or(0) as u16
}

/// Reads the ticket types of a rule or fee, sorted.
pub fn types(value: Option<&Value<'_>>, scope: &Scope<'_>, reader: &mut Reader<'_>) -> Vec<u16> {
    let ids = value.map_or(Vec::new(), |value| reader.non_empty(value, "to include every ticket type"));
    let types = ids.into_iter().filter_map(|id| ticket_type(id, scope, reader));
    types.collect::<BTreeSet<_>>().into_iter().collect()
}

fn ticket_type(value: &Value<'_>, scope: &Scope<'_>, reader: &mut Reader<'_>) -> Option<u16> {
    let id = reader.text(value)?;
    let found = scope.find_type(&id);
    if found.is_none() {
        reader.error(value.span(), unknown_type(&id, scope.types));
    }
    found
}

pub fn type_index(id: &str, types: &[TicketType]) -> Option<u16> {
    let id = lowercase_non_ascii(id.trim());
    let at = types.iter().position(|it| it.id.eq_ignore_ascii_case(&id))?;
    u16::try_from(at).ok()
}

pub(crate) fn unknown_type(id: &str, types: &[TicketType]) -> String {
    let expected = Vec::from_iter(types.iter().map(|it| it.id.as_str())).join(", ");
    format!("unknown ticket type {id:?}, expected one of: {expected}")
}

/// Reads the channels, member classes and promo codes to which a rule or ticket type is restricted.
pub fn audience(fields: &mut Fields<'_, '_>, reader: &mut Reader<'_>) -> Audience {
    let uses_per_code = fields.get("uses_per_code").and_then(|uses| match uses.get_ref().as_str() {
        Some(word) if word.eq_ignore_ascii_case("unlimited") => Some(UNLIMITED),
        _ => reader.count(uses, LIMIT_RANGE),
    });
    Audience {
        uses_per_code: uses_per_code.or(has_empty_value(fields, &["codes"]).then_some(UNLIMITED)),
        channels: channels(fields.get("channels"), reader),
        members: fields.get("members").map_or(Vec::new(), |names| ids(names, "to allow every buyer", reader)),
        codes: fields.get("codes").map_or(Vec::new(), |codes| promo_codes(codes, reader)),
    }
}

/// Reads promo codes in the form of `Audience::codes`.
fn promo_codes(value: &Value<'_>, reader: &mut Reader<'_>) -> Vec<String> {
    let otherwise = "if no promo code is needed. To add codes later, replace it with `uses_per_code = 1`";
    let mut codes = ids(value, otherwise, reader);
    codes.iter_mut().for_each(|code| code.make_ascii_uppercase());
    codes.sort();
    codes.dedup();
    codes
}

/// Reads promo codes or member classes. For an empty list, `otherwise` completes the advice to omit the key.
fn ids(value: &Value<'_>, otherwise: &str, reader: &mut Reader<'_>) -> Vec<String> {
    reader.non_empty(value, otherwise);
    reader.ids(value)
}

pub fn channels(value: Option<&Value<'_>>, reader: &mut Reader<'_>) -> Vec<u16> {
    let values = value.map_or(Vec::new(), |value| reader.non_empty(value, "to include every channel"));
    let channels = values.into_iter().filter_map(|value| reader.count(value, 0..65_536));
    let mut unique = BTreeSet::new();
    channels.map(|channel| channel as u16).filter(|channel| unique.insert(*channel)).collect()
}
