//! Compares an event with its event file, and plans the steps of `events apply`.
//!
//! The *queue* is the waiting room, and `EnableQueue` is the request that enables it. *High demand* is its mode against
//! touts, which limits the tickets per buyer. An *announced* event is not on sale yet.

use std::collections::HashSet;
use std::fmt;

use anyhow::{Result, anyhow, bail};
use onsale_api::listing::Listing;
use onsale_api::local_time::at_venue;
use onsale_api::online::OnlineEdit;
use onsale_api::requests::{Ceiling, ChangeEvent, EnableQueue, MoveQueue, QueueLane, QueueSettings, Rules};
use onsale_api::responses::{self, EventSummary, Queue};
use onsale_api::{policy_file, price_list, timestamp};
use onsale_core::ids::SaleId;
use onsale_prices::PriceList;
use onsale_proto::channel::v1::SeatMap;

use super::file::{DesiredEvent, Prices};
use super::performance;
use super::source::Source;
use crate::client::Client;
use crate::{api, files, waiting_room};

#[derive(Debug)]
pub enum Step {
    Create {
        places: u32,
        starts_at: Option<String>,
        test_mode: bool,
    },
    UpdateDetails {
        change: Box<ChangeEvent>,
        has_buyers: bool,
    },
    Listing(Listing),
    Online(OnlineEdit),
    Sellers {
        invited_only: bool,
    },
    /// Comes last, so that nothing is sold before the prices and the policy are set.
    OpenAt(String),
    Rules {
        from: Rules,
        to: Rules,
    },
    Prices {
        text: String,
        changes: Vec<String>,
    },
    Policy(String),
    Note(String),
    Season(String),
    EnableQueue(EnableQueue),
    MoveQueue(MoveQueue),
    Admission(QueueSettings),
    Fair(bool),
    HighDemand(bool),
    Open,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Create { places, starts_at, test_mode } => {
                let places = crate::tables::pluralise(places, "place");
                write!(f, "create the event with {places}")?;
                if let Some(starts_at) = starts_at {
                    write!(f, ", starting at {}", at_venue(starts_at))?;
                }
                f.write_str(if *test_mode { ", in test mode" } else { "" })
            }
            Step::UpdateDetails { change, has_buyers } => {
                write!(f, "update the details: {}", performance::describe(change))?;
                if *has_buyers && (change.starts_at.is_some() || change.venue.is_some() || change.address.is_some()) {
                    f.write_str(" (a new date or venue notifies the buyers and offers them a refund)")?;
                }
                Ok(())
            }
            Step::Listing(_) => write!(f, "set the listing"),
            Step::Online(_) => write!(f, "set the online link and its sections"),
            Step::Sellers { invited_only: true } => write!(f, "admit only invited partners"),
            Step::Sellers { invited_only: false } => write!(f, "admit all partners"),
            Step::OpenAt(time) => write!(f, "open the sale at {}", at_venue(time)),
            Step::Rules { from, to } => write!(f, "set rules: {}", rule_changes(from, to)),
            Step::Prices { changes, .. } if changes.is_empty() => write!(f, "set the price list"),
            Step::Prices { changes, .. } => {
                let listed = &changes[..changes.len().min(LISTED_MAX)];
                write!(f, "update the price list: {}", listed.join(", "))?;
                match changes.len().saturating_sub(LISTED_MAX) {
                    0 => Ok(()),
                    more => write!(f, " and {more} more"),
                }
            }
            Step::Policy(_) => write!(f, "set the policy (its entry rules also apply to sold tickets)"),
            Step::Note(note) if note.is_empty() => write!(f, "remove the box office note"),
            Step::Note(_) => write!(f, "set the box office note"),
            Step::EnableQueue(queue) => {
                let (lobby, opens) = (at_venue(&queue.lobby_at), at_venue(&queue.opens_at));
                write!(f, "open a waiting room at {lobby}, and the sale at {opens}")?;
                f.write_str(if queue.high_demand { ", with high demand on" } else { "" })
            }
            Step::MoveQueue(times) => {
                let (lobby, opens) = (at_venue(&times.lobby_at), at_venue(&times.opens_at));
                write!(f, "move the waiting room to {lobby}, and the sale to {opens}")
            }
            Step::Admission(_) => write!(f, "set the waiting room's admission limits and lane weights"),
            Step::Fair(is_fair) => {
                write!(f, "switch the waiting room's fairness {}", if *is_fair { "on" } else { "off" })
            }
            Step::HighDemand(is_on) => write!(f, "switch high demand {}", if *is_on { "on" } else { "off" }),
            Step::Season(name) => write!(f, "add it to the season {name:?}"),
            Step::Open => write!(f, "open the sale"),
        }
    }
}

/// The maximum number of price changes that are listed individually.
const LISTED_MAX: usize = 12;

/// Describes the rules that differ, under their names in the event file.
fn rule_changes(from: &Rules, to: &Rules) -> String {
    let fields = |rules: &Rules| serde_json::to_value(rules).unwrap_or_default();
    let (from, to) = (fields(from), fields(to));
    let to = to.as_object().into_iter().flatten();
    let changed = to.filter(|(name, value)| from.get(name) != Some(value));
    let changes = changed.map(|(name, value)| match from.get(name) {
        Some(current) => format!("{name} from {current} to {value}"),
        None => format!("{name} {value}"),
    });
    let changes = changes.collect::<Vec<_>>().join(", ");
    // `Rules` is serialised as in responses.
    changes.replace("hold_life_max_s", "hold_lifetime_max_s")
}

pub(crate) fn plan_creation(desired: &DesiredEvent) -> Result<Vec<Step>> {
    let DesiredEvent { spec, prices, .. } = desired;
    spec.first_rules().into_domain(spec.test_mode)?;
    if let Some(starts_at) = &spec.starts_at
        && !is_future(starts_at)
    {
        bail!("starts_at is in the past: {starts_at}");
    }
    let mut steps =
        vec![Step::Create { places: desired.places, starts_at: spec.starts_at.clone(), test_mode: spec.test_mode }];
    steps.extend(prices.as_ref().map(|prices| Step::Prices { text: prices.text.clone(), changes: Vec::new() }));
    steps.extend(desired.policy.clone().map(Step::Policy));
    if let Some(online) = &spec.online {
        online.to_change(&desired.map).map_err(|problem| anyhow!("online: {}", problem.detail))?;
        steps.push(Step::Online(online.clone()));
    }
    steps.extend(spec.listing.clone().map(Step::Listing));
    steps.extend(spec.invited_only.map(|invited_only| Step::Sellers { invited_only }));
    steps.extend(spec.note.clone().map(Step::Note));
    steps.extend(spec.season_name.clone().map(Step::Season));
    steps.extend(spec.queue.as_ref().map(enable_queue).transpose()?);
    let opens_at = spec.sale_opens_at.clone().filter(|time| !time.is_empty());
    let open_now = spec.open.then_some(Step::Open);
    steps.extend(opens_at.map(Step::OpenAt).or(open_now));
    Ok(steps)
}

fn is_future(time: &str) -> bool {
    timestamp::parse(time).is_some_and(|at| at > files::now_ms() as i64)
}

/// A waiting room collects visitors before its sale opens, so the opening must be in the future.
fn enable_queue(queue: &EnableQueue) -> Result<Step> {
    if !is_future(&queue.opens_at) {
        bail!("opens_at is in the past: {}", queue.opens_at);
    }
    Ok(Step::EnableQueue(queue.clone()))
}

/// Fails if the file's test mode or seating plan differs from the event's, because it cannot change them.
fn check_fixed_parts(client: &Client, desired: &DesiredEvent, event: &EventSummary) -> Result<()> {
    let (id, plan) = (SaleId(event.entry.event_id), desired.plan.display());
    if u64::from(desired.places) != event.seats.total {
        bail!(
            "event {id} has {} places, but {plan} has {}. Change its seating plan with \
             `onsale ctl events revise`. To create a new event, use another name or start time",
            event.seats.total,
            desired.places
        );
    }
    if desired.spec.test_mode != event.entry.test_mode {
        let reason = if event.entry.test_mode {
            format!(
                "event {id} is in test mode, and a file does not end that, because it deletes the orders. Leave test \
                 mode on the event's checklist or with `POST /v1/events/{id}/leave-test-mode`, or set `test_mode = true`"
            )
        } else {
            format!("event {id} is real, and cannot return to test mode. Remove the key")
        };
        return Err(desired.source.locate(anyhow!("test_mode: {reason}")));
    }
    let current = client.send(&api::GetLayout { event_id: id, query: Default::default() })?;
    let is_same = if current.plan_version == 0 {
        is_same_plan(&desired.map, &current.layout)
    } else {
        crate::revision::has_places(client, id, &desired.map)?
    };
    let difference = if !is_same {
        "has other categories, sections, rows or seat numbers than"
    } else if desired.blocks_seats && crate::revision::blocks_more(client, id, &desired.plan)? {
        "blocks seats that are on sale in"
    } else {
        return Ok(());
    };
    bail!(
        "{plan} {difference} event {id}. Apply it with `onsale ctl events revise {id} --plan {plan}`, or change it to \
         match the event"
    )
}

/// Returns the invited partners, whose allotments and commissions stay unless the file names them.
fn invited_partners(client: &Client, event: SaleId) -> Result<Vec<InvitedPartner>> {
    let mut list = client.json(&api::ListSellers { event_id: event })?;
    let mut partners: Vec<InvitedPartner> = serde_json::from_value(list["sellers"].take())?;
    partners.retain(|it| it.invited_to.is_some());
    Ok(partners)
}

#[derive(serde::Deserialize)]
struct InvitedPartner {
    partner_id: u32,
    name: String,
    channel: Option<u16>,
    invited_to: Option<String>,
}

/// Plans the update of an existing event. Fails if the file states something that cannot be applied.
pub(crate) fn plan_update(client: &Client, desired: &DesiredEvent, event: &EventSummary) -> Result<Vec<Step>> {
    let DesiredEvent { spec, source, .. } = desired;
    let id = SaleId(event.entry.event_id);
    check_fixed_parts(client, desired, event)?;
    let invited = invited_partners(client, id)?;
    // Plan the details, rules, prices, policy and waiting room, in the order in which they are applied.
    let mut steps = Vec::new();
    let mut change = Box::new(performance::difference(spec, &event.entry));
    // An opening time in the past opens the sale at once, so defer it until the prices and the policy are set.
    let opens_at =
        change.sale_opens_at.take_if(|time| event.phase == "announced" && !time.is_empty() && !is_future(time));
    let has_buyers = event.orders > 0;
    steps.extend((*change != ChangeEvent::default()).then_some(Step::UpdateDetails { change, has_buyers }));
    let mut to = spec.rules.apply_to(&event.rules, |channel| invited.iter().any(|it| it.channel == Some(channel)));
    // High demand caps the buyer limit, where 0 means unlimited. The file's rules must not lift that cap.
    let limit = u32::from(onsale_core::waiting_room::options::HIGH_DEMAND_TICKETS);
    if spec.queue.as_ref().is_some_and(|queue| queue.high_demand) && !(1..=limit).contains(&to.buyer_limit) {
        to.buyer_limit = limit;
    }
    let mut from = event.rules.clone();
    from.channels.sort_by_key(|channel| channel.channel);
    if to != from {
        to.clone().into_domain(spec.test_mode).map_err(|problem| source.locate(problem))?;
        steps.push(Step::Rules { from, to });
    }
    if let Some(prices) = &desired.prices {
        let current = client.send_optional("NO_PRICES", &api::GetPrices { event_id: id, query: Default::default() })?;
        steps.extend(price_step(prices, current.as_ref()));
    }
    if let Some(text) = &desired.policy {
        let current = client.json(&api::GetPolicy { event_id: id })?;
        let stored = current["source"].as_str().unwrap_or_default();
        let partners = Vec::from_iter(invited.into_iter().map(|it| (it.partner_id, it.name)));
        let is_same = policy_file::keep_sellers(text, stored, &partners) == stored;
        if !is_same && policy_file::is_empty(text) && !policy_file::is_empty(stored) {
            return Err(source.locate(anyhow!("policy: {}", onsale_units::message!("terms.empty_policy"))));
        }
        let is_moved = performance::is_rescheduled(spec, &event.entry);
        if is_moved {
            performance::check_entry(text, is_same, spec, &event.entry).map_err(|error| source.locate(error))?;
        }
        // Rescheduling shifts the stored entry times, so set the policy again to restore those in the file.
        steps.extend((is_moved || !is_same).then(|| Step::Policy(text.clone())));
    }
    if let Some(online) = &spec.online {
        steps.extend(crate::online::differs(client, id, online)?.then(|| Step::Online(online.clone())));
    }
    let has_opened = event.phase != "announced" || event.has_waiting_room;
    steps.extend(performance::changed_listing(client, spec, id, has_opened)?.map(Step::Listing));
    if let Some(invited_only) = spec.invited_only {
        let current = client.json(&api::ListSellers { event_id: id })?;
        steps.extend((current["invited_only"] != invited_only).then_some(Step::Sellers { invited_only }));
    }
    steps.extend(spec.note.clone().filter(|note| *note != event.note).map(Step::Note));
    if spec.season_name != event.entry.season {
        steps.extend(spec.season_name.clone().map(Step::Season));
    }
    if let Some(queue) = &spec.queue {
        let current = client.send_optional("NO_ROOM", &api::GetQueue { event_id: id })?;
        steps.extend(queue_steps(queue, current, &event.phase, source).map_err(|error| source.locate(error))?);
    }
    steps.extend(opens_at.map(Step::OpenAt));
    // `open = true` opens the sale now only if no opening is scheduled.
    let stored_opening = event.entry.sale_opens_at.as_ref();
    let scheduled_opening = spec.sale_opens_at.as_ref().or(stored_opening);
    if spec.open && event.phase == "announced" && scheduled_opening.is_none_or(String::is_empty) {
        steps.push(Step::Open);
    }
    Ok(steps)
}

/// Plans the changes to the waiting room. `current` is `None` if the event has none yet.
fn queue_steps(desired: &EnableQueue, current: Option<Queue>, phase: &str, source: &Source) -> Result<Vec<Step>> {
    let Some(current) = current else {
        if phase != "announced" {
            bail!("queue: the sale is already {phase}, so a waiting room cannot be added. Remove the table");
        }
        return Ok(vec![enable_queue(desired)?]);
    };
    check_fixed_settings(desired, &current, source)?;
    let mut steps = Vec::from_iter(changed_times(desired, &current).map(Step::MoveQueue));
    steps.extend(changed_admission(desired, &current, source).map(Step::Admission));
    steps.extend(desired.fair.filter(|fair| *fair != current.fair).map(Step::Fair));
    if source.has_queue_key("high_demand") && desired.high_demand != current.high_demand {
        steps.push(Step::HighDemand(desired.high_demand));
    }
    Ok(steps)
}

fn is_same_plan(map: &SeatMap, layout: &responses::Layout) -> bool {
    let categories = map.categories.iter().map(|category| &category.name);
    let mut sections = map.sections.iter().zip(&layout.sections);
    categories.eq(layout.categories.iter().map(|category| &category.name))
        && map.sections.len() == layout.sections.len()
        && sections.all(|(section, old)| {
            let mut rows = section.rows.iter().zip(&old.rows);
            section.name == old.name
                && section.rows.len() == old.rows.len()
                && (!section.rows.is_empty() || (section.capacity, section.category) == (old.capacity, old.category))
                && rows.all(|(row, old)| {
                    let seats = row.seats.iter().map(|seat| (&seat.number, seat.category));
                    let old_seats = old.seats.iter().map(|seat| (&seat.number, seat.category));
                    row.label == old.label && seats.eq(old_seats)
                })
        })
}

fn price_step(desired: &Prices, current: Option<&responses::Prices>) -> Option<Step> {
    let text = desired.text.clone();
    let changes = match current {
        None => Vec::new(),
        // An outdated list was stored under an earlier way of calculating prices. Sending it again updates it.
        Some(current) if current.file == text && current.outdated => {
            vec!["fees and discounts switch to the current calculation".to_owned()]
        }
        Some(current) if current.file == text => return None,
        Some(current) => match price_list::read_stored(&current.file) {
            Ok(list) => [price_changes(&list, &desired.list), other_changes(&list, &desired.list)].concat(),
            Err(_) => Vec::new(),
        },
    };
    Some(Step::Prices { text, changes })
}

/// Describes the changes to a price list other than its amounts.
fn other_changes(from: &PriceList, to: &PriceList) -> Vec<String> {
    let (from, to) = (&from.list, &to.list);
    let parts = [
        (from.currency == to.currency, "currency changed"),
        (from.taxes == to.taxes && from.types == to.types, "taxes or ticket types changed"),
        (from.fees == to.fees, "fees changed"),
        (from.limits == to.limits && from.terms == to.terms, "rules changed"),
    ];
    let changed = parts.into_iter().filter(|(is_same, _)| !is_same);
    changed.map(|(_, note)| note.to_owned()).collect()
}

fn price_changes(from: &PriceList, to: &PriceList) -> Vec<String> {
    let price = |list: &PriceList, category: Option<usize>, kind: &str| {
        let category = category?;
        let kind = list.list.types.iter().position(|it| it.id.eq_ignore_ascii_case(kind))?;
        let price = list.list.prices.get(category)?.get(kind).copied().flatten();
        price.map(|price| list.currency().format_amount(price))
    };
    let mut changes = Vec::new();
    // Compare every category and ticket type of either list, so that added and removed prices are reported too.
    let [before, after] = [from, to].map(|list| onsale_units::text::Names::new(&list.categories));
    let removed = from.categories.iter().filter(|name| after.find(name).is_none());
    let mut seen = HashSet::new();
    let types = to.list.types.iter().chain(&from.list.types).map(|kind| kind.id.to_lowercase());
    let types: Vec<String> = types.filter(|kind| seen.insert(kind.clone())).collect();
    for category in to.categories.iter().chain(removed) {
        let rows = [(from, before.find(category)), (to, after.find(category))];
        for kind in &types {
            let prices = rows.map(|(list, row)| price(list, row, kind));
            let [from, to] = prices.map(|price| price.unwrap_or_else(|| "not sold".into()));
            if from != to {
                changes.push(format!("{category} {kind} from {from} to {to}"));
            }
        }
    }
    changes
}

/// Fails if the file gives a waiting room another value for something that is fixed once it is enabled.
fn check_fixed_settings(desired: &EnableQueue, current: &Queue, source: &Source) -> Result<()> {
    let members = |lane: &QueueLane| (lane.channel, lane.class);
    let same_lanes = desired.lanes.iter().map(members).eq(current.lanes.iter().map(|lane| members(&lane.rules)));
    // High demand overrides the tickets per pass and the lanes.
    for (key, is_same) in [
        ("pass_ttl_s", desired.pass_ttl_s == current.pass_life_s),
        ("pass_tickets", current.high_demand || desired.pass_tickets == Some(current.pass_tickets)),
        ("beacon", desired.beacon == current.beacon),
        ("lanes", current.high_demand || desired.lanes.is_empty() || same_lanes),
    ] {
        if !is_same && source.has_queue_key(key) {
            bail!("{key}: cannot be changed once the waiting room is enabled. Restore its value, or remove the key");
        }
    }
    Ok(())
}

/// Returns the waiting room's admission limits and lane weights with the file's values, if that changes any.
fn changed_admission(desired: &EnableQueue, current: &Queue, source: &Source) -> Option<QueueSettings> {
    let weights = Vec::from_iter(desired.lanes.iter().map(|lane| lane.weight));
    let keeps_weights = current.high_demand || weights.iter().eq(current.lanes.iter().map(|lane| &lane.rules.weight));
    let before = waiting_room::settings_of(current);
    let after = QueueSettings {
        per_minute: Some(Ceiling(desired.per_minute.or(current.per_minute))),
        max_active: Some(Ceiling(desired.max_active.or(current.at_the_desk_max))),
        hold_ms: if source.has_queue_key("hold_ms") { desired.hold_ms } else { before.hold_ms },
        weights: if keeps_weights { Vec::new() } else { weights },
        ..before
    };
    (after != before).then_some(after)
}

fn changed_times(desired: &EnableQueue, current: &Queue) -> Option<MoveQueue> {
    let (lobby_at, opens_at) = (desired.lobby_at.clone(), desired.opens_at.clone());
    let same = |a: &str, b: &str| timestamp::parse(a) == timestamp::parse(b);
    let is_same = same(&lobby_at, &current.lobby_at) && same(&opens_at, &current.opens_at);
    (!is_same).then_some(MoveQueue { lobby_at, opens_at })
}
