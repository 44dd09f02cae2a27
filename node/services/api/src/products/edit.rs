//! Applies edits of products to an event's plan, price list and policy, or builds those of a new event.

use std::collections::BTreeMap;

use onsale_core::ids::IdempotencyKey;
use onsale_core::venue::SEATS_MAX;
use onsale_map::CollectMap as _;
use onsale_plan::products::{assign_leg, rename};
use onsale_plan::slots::product_name;
use onsale_proto::channel::v1::{Leg, SeatMap};
use onsale_units::text::same_in_order;
use onsale_units::{Message, message};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::draft::{Draft, as_list, items, remove_key, strings};
use super::entry::{Validity, door_name};
use super::{EntryLimit, Kind, Product, hours, line};
use crate::call::NewEvent;
use crate::problem::{Problem, invalid};
use crate::requests::CreateEvent;
use crate::sets::set_of;
use crate::terms::Saved;
use crate::time_zone::Zone;
use crate::timestamp;

/// The most items in any list of a request.
const ITEMS_MAX: usize = 100;
const NAME_CHARS_MAX: usize = 100;

/// Changes to what an event sells. Whatever is omitted stays as it is.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ProductEdits {
    products: Vec<ProductEdit>,
    line: Option<line::LineEdit>,
    /// The currency and the included tax percentage of an event that has no price list yet.
    currency: Option<String>,
    tax: Option<String>,
    /// Ticket types to add, if they get a price.
    types: Vec<NewTicketType>,
    /// The edits are refused if the plan no longer has this version.
    pub plan_version: Option<u32>,
    /// Returns what would change, and saves nothing.
    pub preview: bool,
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewTicketType {
    id: String,
    /// A display name, or one for each language.
    name: Option<Value>,
    /// Lets the buyer choose the price, from the list price up to this amount.
    pay_up_to: Option<String>,
}

/// A new product, or changes to the one with `id`. The fields are those of a listed product.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct ProductEdit {
    id: Option<u16>,
    name: Option<String>,
    kind: Option<Kind>,
    capacity: Option<u32>,
    /// An empty price takes a ticket type off sale.
    prices: BTreeMap<String, String>,
    /// An empty time is an open end. A pass without either admits when its days do.
    from: Option<String>,
    until: Option<String>,
    entry: Option<EntryLimit>,
    /// An add-on without any gets a door with its own name.
    doors: Option<Vec<String>>,
    includes: Option<Vec<String>>,
    requires: Option<Vec<String>>,
    hours: Option<hours::OpeningHours>,
    /// Removes a product of which nothing is sold or held.
    remove: bool,
}

/// A new event, and what it sells.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EventFromProducts {
    event: NewEventDetails,
    edits: ProductEdits,
}

#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct NewEventDetails {
    name: String,
    organiser: String,
    venue: String,
    address: Option<String>,
    time_zone: String,
    /// The start and the end default to the first and the last time of entry.
    starts_at: Option<String>,
    ends_at: Option<String>,
    test_mode: bool,
}

/// The result of edits. Its files have yet to be validated.
pub struct Edited {
    pub map: SeatMap,
    pub prices: String,
    pub policy: String,
    pub warnings: Vec<Message>,
    /// The period in which the products with new times admit, apart from add-ons.
    pub span_ms: Option<(i64, i64)>,
}

impl EventFromProducts {
    pub fn build(self, key: IdempotencyKey) -> Result<(NewEvent, Edited), Problem> {
        let EventFromProducts { event, edits } = self;
        if edits.preview {
            return invalid("preview: only changes to an existing event have a preview");
        }
        let Some(zone) = Zone::find(&event.time_zone) else {
            return invalid("time_zone: use a name like Europe/Berlin");
        };
        if let Some((line, start)) = edits.line.as_ref().zip(event.starts_at.as_ref()) {
            line.check_departure(&zone, zone.parse_time(start).unwrap_or(0), &Value::Null)?;
        }
        let saved = Saved { zone, ..Saved::default() };
        // The key's time stands for the present, so that a retry builds the same plan.
        let mut edited = edits.apply(&saved, &[], key.made_at_ms())?;
        if edited.map.sections.is_empty() {
            return invalid(message!("products.none"));
        }
        edited.map.name.clone_from(&event.name);
        let (from_ms, until_ms) = edited.span_ms.unzip();
        let plan = bytes::Bytes::from(onsale_plan::write(&edited.map));
        let request = CreateEvent {
            name: event.name,
            venue: event.venue,
            organiser: event.organiser,
            starts_at: event.starts_at.or(from_ms.map(timestamp::format)),
            time_zone: Some(saved.zone.name().to_owned()),
            address: event.address,
            ends_at: event.ends_at.or(until_ms.map(timestamp::format)),
            sale_opens_at: None,
            sale_closes_at: None,
            season: None,
            test_mode: event.test_mode,
            rules: Default::default(),
            plan: serde_json::from_slice(&plan).map_err(Problem::internal)?,
            dedupe: false,
            stage: None,
        };
        Ok((request.into_event(key, &plan)?, edited))
    }
}

impl ProductEdits {
    /// `before` lists the products of the saved event.
    pub fn apply(&self, saved: &Saved, before: &[Product], now_ms: u64) -> Result<Edited, Problem> {
        let lists = self.products.iter().flat_map(|it| [&it.doors, &it.includes, &it.requires]);
        let mut lengths = lists.flatten().map(Vec::len).chain([self.products.len(), self.types.len()]);
        if lengths.any(|length| length > ITEMS_MAX) {
            return invalid(format!("a list can have at most {ITEMS_MAX} items"));
        }
        let mut draft = Draft::new(saved, now_ms);
        let added_types = self.start_price_list(&mut draft);
        if let Some(edit) = &self.line {
            edit.check_departure(&draft.zone, saved.starts_at_ms, &draft.policy)?;
            line::apply(&mut draft, edit)?;
        }

        // First change the sections and prices, because the policy refers to the sections.
        let mut steps = self.steps(before, saved.map.version)?;
        for step in &steps {
            step.write_plan_and_prices(&mut draft)?;
            // A day without a price is sold only as part of its passes.
            let mut included = self.products.iter().flat_map(|it| it.includes.iter().flatten());
            if step.old.is_none()
                && draft.has_price_list()
                && step.edit.prices.is_empty()
                && !included.any(|it| *it == step.name)
            {
                return invalid(message!("products.price", step.name));
            }
        }

        // Then write the policy. A pass takes its times from the days that it includes, so it comes after them.
        steps.sort_by_key(|step| step.kind == Kind::Pass);
        let mut changed = Vec::new();
        for step in steps.iter().filter(|step| !step.edit.remove) {
            step.write_relations(&mut draft)?;
            if step.write_entry_rules(&mut draft)? {
                changed.push(step);
            }
        }
        let mut warnings = Vec::new();
        for step in changed {
            draft.separate_days(&step.name)?;
            if step.old.is_some_and(|old| old.taken > 0) {
                warnings.push(message!("products.sold", step.name));
            }
        }

        // Drop the new ticket types that got no price.
        for id in added_types {
            let mut rows = draft.prices["prices"].as_object().into_iter().flatten();
            if rows.all(|(_, row)| row[id].is_null()) {
                as_list(&mut draft.prices["type"]).retain(|kind| kind["id"] != id);
            }
        }
        let (prices, mut policy) = draft.texts(saved);
        // New products have their own entry rules, but new vehicles do not.
        if self.products.is_empty() {
            policy = crate::revision::admit_new_sections(&policy, &saved.map, &draft.map);
        }
        Ok(Edited { map: draft.map, prices, policy, warnings, span_ms: draft.span_ms })
    }

    /// Returns the IDs of the ticket types that it added.
    fn start_price_list(&self, draft: &mut Draft) -> Vec<&str> {
        if let Some(currency) = self.currency.as_ref().filter(|_| !draft.has_price_list()) {
            draft.prices["currency"] = json!(currency);
            if let Some(rate) = self.tax.as_ref().filter(|it| !it.is_empty()) {
                draft.prices["tax"] = json!({ "rate": rate });
            }
        }
        let mut added = Vec::new();
        for NewTicketType { id, name, pay_up_to } in &self.types {
            let rows = as_list(&mut draft.prices["type"]);
            if rows.iter().all(|row| row["id"] != *id) {
                let mut row = json!({ "id": id, "name": name.clone().unwrap_or(json!(id)) });
                if let Some(most) = pay_up_to {
                    row["pay_up_to"] = json!(most);
                }
                rows.push(row);
                added.push(id.as_str());
            }
        }
        added
    }

    /// Pairs each edit with its product. Passes that follow their days get a step too, because those may change.
    fn steps<'a>(&self, before: &'a [Product], version: u32) -> Result<Vec<Step<'a>>, Problem> {
        let mut unedited = before.iter().map(|it| (it.id, it)).collect_map();
        let mut steps = Vec::new();
        for edit in &self.products {
            // Outdated edits are refused unless they change nothing, as when a retry finds the product that it added.
            let is_outdated = self.plan_version.is_some_and(|seen| seen != version);
            let added = before.iter().find(|it| is_outdated && edit.name.as_ref() == Some(&it.name));
            let id = edit.id.or(added.map(|it| it.id));
            let old = id.and_then(|id| unedited.remove(&id));
            if old.is_none() && (edit.id.is_some() || edit.remove) {
                return invalid(message!("products.unknown"));
            }
            steps.push(Step::new(edit.clone(), old));
        }
        let passes = unedited.into_values().filter(|it| it.follows_days);
        steps.extend(passes.map(|pass| Step::new(ProductEdit::default(), Some(pass))));
        Ok(steps)
    }
}

/// The edit of one product, reduced to what differs.
struct Step<'a> {
    edit: ProductEdit,
    old: Option<&'a Product>,
    name: String,
    kind: Kind,
}

impl<'a> Step<'a> {
    fn new(mut edit: ProductEdit, old: Option<&'a Product>) -> Step<'a> {
        if let Some(old) = old {
            edit.name.take_if(|it| *it == old.name);
            edit.kind.take_if(|it| *it == old.kind);
            edit.capacity.take_if(|it| *it == old.capacity);
            edit.entry.take_if(|it| *it == old.entry);
            edit.doors.take_if(|it| *it == old.doors);
            edit.includes.take_if(|it| *it == old.includes);
            edit.requires.take_if(|it| *it == old.requires);
        }
        let listed = old.cloned().unwrap_or_default();
        edit.from.take_if(|it| *it == listed.from.unwrap_or_default());
        edit.until.take_if(|it| *it == listed.until.unwrap_or_default());
        edit.prices.retain(|id, price| price.trim() != listed.prices.get(id).map_or("", String::as_str));
        Step {
            name: edit.name.as_ref().map_or(listed.name, |it| it.trim().to_owned()),
            kind: edit.kind.unwrap_or(listed.kind),
            edit,
            old,
        }
    }

    fn is_timed(&self) -> bool {
        self.old.map_or(self.edit.hours.is_some(), |old| old.slots > 0)
    }

    fn write_plan_and_prices(&self, draft: &mut Draft) -> Result<(), Problem> {
        let (edit, name) = (&self.edit, self.name.as_str());
        let section_indices = self.old.map(|old| section_indices(&draft.map, old)).unwrap_or_default();
        self.check(draft, &section_indices)?;
        let capacity = edit.capacity.or(self.old.map(|old| old.capacity)).unwrap_or(0);
        let category = match self.old {
            Some(old) if edit.remove => return remove(draft, old, &section_indices),
            Some(old) => self.change(draft, old, &section_indices)?,
            None => draft.unused_category(name),
        };
        draft.set_prices(category, &edit.prices);
        if let Some(opening_hours) = &edit.hours {
            hours::apply(draft, name, category, capacity, opening_hours)?;
        } else if self.old.is_none() {
            draft.add_standing(name, capacity, category);
        }
        Ok(())
    }

    fn check(&self, draft: &Draft, section_indices: &[usize]) -> Result<(), Problem> {
        let (edit, name, is_new) = (&self.edit, self.name.as_str(), self.old.is_none());
        if is_new || edit.name.is_some() {
            let is_reserved = |letter: char| letter.is_control() || "[]".contains(letter);
            if !(1..=NAME_CHARS_MAX).contains(&name.chars().count()) || name.contains(is_reserved) {
                return invalid(message!("products.name", NAME_CHARS_MAX));
            }
            let sections = draft.map.sections.iter().enumerate();
            let others = sections.filter(|(at, it)| !it.retired && section_indices.binary_search(at).is_err());
            let names = set_of(others.map(|(_, it)| product_name(it)));
            if names.iter().any(|other| same_in_order(other, name)) {
                return invalid(message!("products.twice", name));
            }
        }
        // A timed product keeps its kind. Any other has no hours, and can change only between these three kinds.
        let is_convertible = |kind| matches!(kind, Kind::Admission | Kind::Pass | Kind::AddOn);
        let is_valid_kind = if self.is_timed() {
            edit.kind.is_none() || is_new && self.kind == Kind::TimedEntry
        } else {
            let can_change = is_convertible(self.kind) && self.old.is_none_or(|it| is_convertible(it.kind));
            edit.hours.is_none() && (edit.kind.is_none() || can_change)
        };
        if !is_valid_kind || edit.capacity.is_some() && self.old.is_some_and(|old| old.seated) {
            invalid(message!("products.fixed", name))
        } else if edit.capacity.map_or(is_new, |it| !(1..=SEATS_MAX).contains(&it)) {
            invalid(message!("products.capacity", name, SEATS_MAX))
        } else {
            Ok(())
        }
    }

    /// Renames and resizes a product. Returns its category, which becomes its own if its prices change.
    fn change(&self, draft: &mut Draft, old: &Product, section_indices: &[usize]) -> Result<u32, Problem> {
        let today = draft.zone.civil(draft.now_ms as i64).start_of_day();
        let today_ms = onsale_units::slot::to_local_ms(today);
        let mut renames = BTreeMap::from([(old.name.clone(), Some(self.name.clone()))]);
        for at in section_indices {
            let section = &mut draft.map.sections[*at];
            // The slots of past days keep the capacity that they were sold with.
            let slot = section.slot.as_ref().filter(|_| old.slots > 0);
            if slot.is_none_or(|it| it.local_start_ms >= today_ms) {
                section.capacity = self.edit.capacity.unwrap_or(section.capacity);
            }
            if self.name != old.name {
                let old_name = section.name.clone();
                match section.slot.as_ref().filter(|_| old.slots > 0).map(|it| it.local_start_ms) {
                    Some(start_ms) => onsale_plan::slots::assign(section, &self.name, start_ms),
                    None => match section.leg.clone().filter(|_| old.kind == Kind::Trip) {
                        Some(leg) => assign_leg(section, Leg { vehicle: self.name.clone(), ..leg }),
                        None => rename(section, &old_name.replacen(&old.name, &self.name, 1)),
                    },
                }
                renames.insert(old_name, Some(section.name.clone()));
            }
        }
        draft.rename_in_terms(&renames);
        let has_new_prices = !self.edit.prices.is_empty();
        let Some(category) = old.category else {
            // Seats in several categories cannot be priced together. With no prices to set, 0 is a placeholder.
            return if has_new_prices { invalid(message!("products.fixed", self.name)) } else { Ok(0) };
        };
        if draft.sections_in(category).all(|at| section_indices.binary_search(&at).is_ok()) {
            draft.rename_category(category, &old.name, &self.name);
        } else if has_new_prices {
            return Ok(draft.split_category(category, section_indices, &self.name));
        }
        Ok(category)
    }

    /// Writes what a pass includes, or what an add-on requires.
    fn write_relations(&self, draft: &mut Draft) -> Result<(), Problem> {
        let is_own = |row: &Value| strings(&row["section"]).eq([self.name.as_str()]);
        for (kind, table, key, names) in [
            (Kind::Pass, "pass", "includes", &self.edit.includes),
            (Kind::AddOn, "addition", "with", &self.edit.requires),
        ] {
            if self.edit.kind.is_none() && names.is_none() {
                continue;
            }
            let names = names.iter().flatten().map(|name| find_name(&draft.map, name));
            let names = names.collect::<Result<Vec<_>, _>>()?;
            let rows = draft.rows(table);
            if kind != self.kind {
                if !names.is_empty() {
                    return invalid("only a pass can have `includes`, and only an add-on `requires`");
                }
                rows.retain(|row| !is_own(row));
                continue;
            }
            let mut row = json!({ "section": self.name, key: names });
            if names.is_empty() && kind == Kind::Pass {
                return invalid(message!("products.includes", self.name));
            } else if names.is_empty() {
                remove_key(&mut row, key);
            }
            match rows.iter().position(is_own) {
                Some(at) => rows[at] = row,
                None => rows.push(row),
            }
        }
        Ok(())
    }

    /// Returns whether the rules changed.
    fn write_entry_rules(&self, draft: &mut Draft) -> Result<bool, Problem> {
        let (edit, name) = (&self.edit, self.name.as_str());
        // Without a door of its own, an add-on's code would open the main gate.
        let doors = edit.doors.as_ref().or(self.old.map(|old| &old.doors));
        let needs_door = self.kind == Kind::AddOn
            && (edit.kind.is_some() || edit.doors.is_some())
            && doors.is_none_or(Vec::is_empty);
        let own_door = needs_door.then(|| vec![door_name(name)]);
        let mut validity =
            Validity { periods: None, limit: edit.entry, doors: own_door.as_deref().or(edit.doors.as_deref()) };

        // The periods are those that the edit gives, or for a pass without times, those of its days.
        let mut follows_days = self.old.is_none_or(|old| old.follows_days);
        if edit.from.is_some() || edit.until.is_some() {
            let from = edit.from.as_ref().or(self.old.and_then(|it| it.from.as_ref()));
            let until = edit.until.as_ref().or(self.old.and_then(|it| it.until.as_ref()));
            let texts = [from, until].map(|it| it.map_or("", String::as_str));
            follows_days = texts == ["", ""];
            // One period in place of several would also admit between them.
            if self.kind != Kind::Pass && self.old.is_some() && draft.periods_of(name).len() > 1 {
                return invalid(message!("products.rules", name));
            }
            validity.periods = Some(set_of([draft.read_period(name, texts)?]));
        }
        if self.kind == Kind::Pass && follows_days {
            let own = items(&draft.policy["pass"]).filter(|row| strings(&row["section"]).eq([name]));
            let days = own.flat_map(|row| strings(&row["includes"]));
            let periods = set_of(days.flat_map(|day| draft.periods_of(day)));
            validity.periods = Some(periods).filter(|it| !it.is_empty());
        }
        validity.periods.take_if(|it| *it == draft.periods_of(name));
        // A pass that admits once would be refused on its second day.
        let gains_days = validity.periods.as_ref().is_some_and(|it| it.len() > 1) && draft.periods_of(name).len() <= 1;
        if (edit.kind == Some(Kind::Pass) || gains_days) && self.old.is_none_or(|old| old.entry == EntryLimit::Once) {
            validity.limit.get_or_insert(EntryLimit::OnceADay);
        }

        // Time slots and trips get their entry rules from the timetable.
        let is_unchanged = validity == Validity::default();
        if self.is_timed() || self.kind == Kind::Trip {
            return if is_unchanged { Ok(false) } else { invalid(message!("products.rules", name)) };
        } else if is_unchanged && self.old.is_some() {
            return Ok(false);
        }
        for period in validity.periods.iter().flatten().filter(|_| self.kind != Kind::AddOn) {
            if let [Some(from_ms), Some(until_ms)] = period.each_ref().map(|it| draft.zone.parse_time(it)) {
                draft.extend_span(from_ms, until_ms);
            }
        }
        draft.set_validity(name, &validity)?;
        Ok(true)
    }
}

fn remove(draft: &mut Draft, product: &Product, section_indices: &[usize]) -> Result<(), Problem> {
    let name = product.name.as_str();
    let passes = items(&draft.policy["pass"]).filter(|row| strings(&row["includes"]).any(|it| it == name));
    let add_ons = items(&draft.policy["addition"]).filter(|row| strings(&row["with"]).eq([name]));
    if let Some(other) = passes.chain(add_ons).find_map(|row| strings(&row["section"]).next()) {
        return invalid(message!("products.needed", name, other));
    }
    let mut names = BTreeMap::from([(product.name.clone(), None)]);
    for at in section_indices {
        let section = &mut draft.map.sections[*at];
        (section.retired, section.capacity) = (true, 0);
        for seat in section.rows.iter_mut().flat_map(|row| &mut row.seats) {
            seat.retired = true;
        }
        names.insert(section.name.clone(), None);
    }
    draft.rename_in_terms(&names);
    if onsale_plan::slots::products(&draft.map).is_empty() {
        remove_key(&mut draft.policy, "slots");
    }
    Ok(())
}

/// Returns the indices of a product's sections, in ascending order.
fn section_indices(map: &SeatMap, product: &Product) -> Vec<usize> {
    let sections = (0..=u16::MAX).zip(&map.sections).filter(|(at, section)| {
        let is_slot = product.slots > 0 && section.slot.as_ref().is_some_and(|it| it.product == product.name);
        !section.retired && (is_slot || product.sections.contains(at))
    });
    sections.map(|(at, _)| usize::from(at)).collect()
}

/// Returns a product's name as the plan spells it.
fn find_name(map: &SeatMap, typed: &str) -> Result<String, Problem> {
    let live = || map.sections.iter().filter(|it| !it.retired);
    if live().any(|it| it.name == typed) {
        return Ok(typed.to_owned());
    }
    let names = Vec::from_iter(set_of(live().map(product_name)));
    match onsale_units::text::find(&names, typed) {
        Some(at) => Ok(names[at].to_owned()),
        None => invalid(message!("products.missing", typed)),
    }
}
