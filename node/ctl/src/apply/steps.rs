//! What differs between an event and its file: steps that can be done, and notes of what stays as it is.

use std::collections::HashSet;
use std::fmt;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::bail;
use onsale_api::listing::Listing;
use onsale_api::requests::{ArmQueue, ChangeEvent, MoveQueue, Rules};
use onsale_api::responses::{self, EventSummary, Queue};
use onsale_api::{local_time, price_list, timestamp};
use prices::PriceList;
use proto::channel::v1::SeatMap;

use super::file::{Prices, Wanted};
use super::performance;
use crate::client::Client;

/// One thing that differs.
#[derive(Debug)]
pub enum Step {
    Create {
        places: u32,
        starts_at: Option<String>,
        test_mode: bool,
    },
    Describe {
        change: Box<ChangeEvent>,
        has_buyers: bool,
    },
    Listing(Listing),
    /// Comes last, so that nothing is sold before the prices and the policy are set.
    OpenAt(String),
    Rules {
        from: Rules,
        to: Rules,
    },
    Prices {
        text: String,
        /// Amounts that change, in words.
        changes: Vec<String>,
    },
    Policy(String),
    Note(String),
    Season(String),
    Arm(ArmQueue),
    Move(MoveQueue),
    HighDemand,
    Open,
}

#[derive(Debug, Default)]
pub struct Plan {
    pub steps: Vec<Step>,
    /// What the file says and cannot be had any more.
    pub stays: Vec<String>,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Create {
                places,
                starts_at,
                test_mode,
            } => {
                write!(
                    f,
                    "create the event with {}",
                    crate::tables::counted(places, "place")
                )?;
                if let Some(starts_at) = starts_at {
                    write!(f, ", starting at {}", local_time::at_venue(starts_at))?;
                }
                f.write_str(if *test_mode { ", in test mode" } else { "" })
            }
            Step::Describe { change, has_buyers } => {
                write!(f, "update the details: {}", performance::in_words(change))?;
                if *has_buyers
                    && (change.starts_at.is_some()
                        || change.venue.is_some()
                        || change.address.is_some())
                {
                    f.write_str(
                        " (a new date or venue notifies the buyers and offers them a refund)",
                    )?;
                }
                Ok(())
            }
            Step::Listing(_) => write!(f, "set the listing"),
            Step::OpenAt(time) => write!(f, "open the sale at {}", local_time::at_venue(time)),
            Step::Rules { from, to } => write!(f, "set rules: {}", differing(from, to)),
            Step::Prices { changes, .. } if changes.is_empty() => {
                write!(f, "set the price list")
            }
            Step::Prices { changes, .. } => {
                let told: Vec<&str> = changes.iter().take(TOLD_MAX).map(String::as_str).collect();
                write!(f, "update the price list: {}", told.join(", "))?;
                match changes.len().saturating_sub(TOLD_MAX) {
                    0 => Ok(()),
                    more => write!(f, " and {more} more"),
                }
            }
            Step::Policy(_) => write!(f, "set the policy for new orders"),
            Step::Note(note) if note.is_empty() => write!(f, "remove the box office note"),
            Step::Note(_) => write!(f, "set the box office note"),
            Step::Arm(queue) => {
                let (lobby, opens) = (&queue.lobby_at, &queue.opens_at);
                let (lobby, opens) = (local_time::at_venue(lobby), local_time::at_venue(opens));
                write!(f, "open a waiting room at {lobby}, and the sale at {opens}")?;
                f.write_str(if queue.high_demand {
                    ", with high demand on"
                } else {
                    ""
                })
            }
            Step::Move(times) => {
                let (lobby, opens) = (&times.lobby_at, &times.opens_at);
                let (lobby, opens) = (local_time::at_venue(lobby), local_time::at_venue(opens));
                write!(
                    f,
                    "move the waiting room to {lobby}, and the sale to {opens}"
                )
            }
            Step::HighDemand => write!(f, "switch high demand on"),
            Step::Season(name) => write!(f, "add it to the season {name:?}"),
            Step::Open => write!(f, "open the sale"),
        }
    }
}

/// Changed prices that are told one by one.
const TOLD_MAX: usize = 12;

/// The rules that are not the same, as the file calls them.
fn differing(from: &Rules, to: &Rules) -> String {
    let fields = |rules: &Rules| serde_json::to_value(rules).unwrap_or_default();
    let (from, to) = (fields(from), fields(to));
    let to = to.as_object().into_iter().flatten();
    let other = to.filter(|(name, value)| from.get(name) != Some(value));
    let said = other.map(|(name, value)| match from.get(name) {
        Some(known) => format!("{name} from {known} to {value}"),
        None => format!("{name} {value}"),
    });
    let said = said.collect::<Vec<_>>().join(", ");
    said.replace("hold_life_max_s", "hold_lifetime_max_s")
}

/// Everything that the file says, of an event that is not there yet.
pub fn all(wanted: &Wanted) -> anyhow::Result<Plan> {
    let Wanted { said, prices, .. } = wanted;
    let rules = said.rules.over(&Rules::default());
    rules.into_domain(said.test_mode)?;
    if let Some(starts_at) = &said.starts_at
        && !is_to_come(starts_at)?
    {
        bail!("starts_at is in the past: {starts_at}");
    }
    let mut steps = vec![Step::Create {
        places: wanted.places,
        starts_at: said.starts_at.clone(),
        test_mode: said.test_mode,
    }];
    steps.extend(prices.as_ref().map(|prices| Step::Prices {
        text: prices.text.clone(),
        changes: Vec::new(),
    }));
    steps.extend(wanted.policy.clone().map(Step::Policy));
    steps.extend(said.listing.clone().map(Step::Listing));
    steps.extend(said.note.clone().map(Step::Note));
    steps.extend(said.season_name.clone().map(Step::Season));
    steps.extend(said.queue.as_ref().map(armed).transpose()?);
    let opens_at = said.sale_opens_at.clone().filter(|time| !time.is_empty());
    steps.extend(
        opens_at
            .map(Step::OpenAt)
            .or(said.open.then_some(Step::Open)),
    );
    let stays = Vec::new();
    Ok(Plan { steps, stays })
}

fn is_to_come(moment: &str) -> anyhow::Result<bool> {
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH)?.as_millis() as i64;
    Ok(timestamp::read(moment).is_some_and(|at| at > now_ms))
}

/// A waiting room takes visitors before its sale opens, so that must be to come.
fn armed(queue: &ArmQueue) -> anyhow::Result<Step> {
    match is_to_come(&queue.opens_at)? {
        true => Ok(Step::Arm(queue.clone())),
        false => bail!("opens_at is in the past: {}", queue.opens_at),
    }
}

/// What differs from an event that is there.
pub fn differences(client: &Client, wanted: &Wanted, event: &EventSummary) -> anyhow::Result<Plan> {
    let Wanted { said, .. } = wanted;
    let id = event.entry.event_id;
    if u64::from(wanted.places) != event.seats.total {
        bail!(
            "event {id} has {} places, but {} has {}. An event's seating plan cannot be \
             changed. To create a new event, use another name or start time",
            event.seats.total,
            wanted.plan.display(),
            wanted.places
        );
    }
    let mut plan = Plan::default();
    if said.test_mode != event.entry.test_mode {
        let is = if event.entry.test_mode { "on" } else { "off" };
        let what =
            format!("test mode is {is}, and a file can set it only when an event is created");
        plan.stays.push(what);
    }
    let layout: responses::Layout = client.get(&format!("/v1/events/{id}/layout"))?;
    if !is_same_plan(&wanted.map, &layout) {
        let what = "the seating plan, whose categories, sections, rows or seat numbers differ from the \
             file";
        plan.stays.push(what.to_owned());
    }
    let steps = &mut plan.steps;
    let mut change = Box::new(performance::difference(said, &event.entry));
    let opens_at = change.sale_opens_at.take_if(|time| {
        event.phase == "announced" && !time.is_empty() && matches!(is_to_come(time), Ok(false))
    });
    let has_buyers = event.orders > 0;
    steps.extend(
        (*change != ChangeEvent::default()).then_some(Step::Describe { change, has_buyers }),
    );
    let mut to = said.rules.over(&event.rules);
    let limit = u32::from(domain::waiting_room::options::HIGH_DEMAND_TICKETS);
    if said.queue.as_ref().is_some_and(|queue| queue.high_demand)
        && !(1..=limit).contains(&to.buyer_limit)
    {
        to.buyer_limit = limit;
    }
    let mut from = event.rules.clone();
    from.channels.sort_by_key(|channel| channel.channel);
    if to != from {
        to.clone()
            .into_domain(said.test_mode)
            .map_err(|problem| wanted.source.locate(problem))?;
        steps.push(Step::Rules { from, to });
    }
    if let Some(prices) = &wanted.prices {
        let path = format!("/v1/events/{id}/prices");
        let known: Option<responses::Prices> = client.get_unless("NO_PRICES", &path)?;
        steps.extend(other_prices(prices, known.as_ref()));
    }
    if let Some(text) = &wanted.policy {
        let known: serde_json::Value = client.get(&format!("/v1/events/{id}/policy"))?;
        let (is_same, is_moved) = (
            known["source"] == **text,
            performance::is_moved(said, &event.entry),
        );
        let policy = Step::Policy(text.clone());
        if is_moved {
            performance::check_entry(text, is_same, said, &event.entry)
                .map_err(|error| wanted.source.locate(error))?;
        }
        // A move shifts the stored entry times, but the file's must hold.
        steps.extend((is_moved || !is_same).then_some(policy));
    }
    steps.extend(performance::other_listing(client, said, id)?.map(Step::Listing));
    let note = said.note.clone().filter(|note| *note != event.note);
    steps.extend(note.map(Step::Note));
    if said.season_name != event.entry.season {
        steps.extend(said.season_name.clone().map(Step::Season));
    }
    if let Some(queue) = &said.queue {
        let path = format!("/v1/events/{id}/queue");
        let known: Option<Queue> = client.get_unless("NO_ROOM", &path)?;
        match known {
            Some(known) => {
                steps.extend(other_times(queue, &known).map(Step::Move));
                steps.extend((queue.high_demand && !known.high_demand).then_some(Step::HighDemand));
                plan.stays.extend(other_limits(queue, &known));
            }
            None if event.phase == "announced" => {
                steps.push(armed(queue).map_err(|error| wanted.source.locate(error))?)
            }
            None => {
                let what = format!(
                    "the sale is already {}, so a waiting room cannot be added",
                    event.phase
                );
                plan.stays.push(what);
            }
        }
    }
    plan.steps.extend(opens_at.map(Step::OpenAt));
    let window = said
        .sale_opens_at
        .as_ref()
        .or(event.entry.sale_opens_at.as_ref());
    if said.open && event.phase == "announced" && window.is_none_or(String::is_empty) {
        plan.steps.push(Step::Open);
    }
    Ok(plan)
}

fn is_same_plan(map: &SeatMap, layout: &responses::Layout) -> bool {
    let categories = map.categories.iter().map(|category| &category.name);
    let mut sections = map.sections.iter().zip(&layout.sections);
    categories.eq(layout.categories.iter().map(|category| &category.name))
        && map.sections.len() == layout.sections.len()
        && sections.all(|(section, known)| {
            let mut rows = section.rows.iter().zip(&known.rows);
            section.name == known.name
                && section.rows.len() == known.rows.len()
                && rows.all(|(row, known)| {
                    let seats = row.seats.iter().map(|seat| (&seat.number, seat.category));
                    let known_seats = known.seats.iter().map(|seat| (&seat.number, seat.category));
                    row.label == known.label && seats.eq(known_seats)
                })
        })
}

fn other_prices(wanted: &Prices, known: Option<&responses::Prices>) -> Option<Step> {
    let text = wanted.text.clone();
    let Some(known) = known else {
        let changes = Vec::new();
        return Some(Step::Prices { text, changes });
    };
    if known.outdated && known.file == text {
        let changes = vec!["fees and discounts switch to the current calculation".to_owned()];
        return Some(Step::Prices { text, changes });
    }
    let known = match known.file == text {
        true => return None,
        false => price_list::read_stored(&known.file).ok(),
    };
    let changes = known.map_or(Vec::new(), |known| {
        let mut changes = changes(&known, &wanted.list);
        changes.extend(other_parts(&known, &wanted.list));
        changes
    });
    Some(Step::Prices { text, changes })
}

/// What is not the same beside amounts.
fn other_parts(
    PriceList { list: from, .. }: &PriceList,
    PriceList { list: to, .. }: &PriceList,
) -> Vec<String> {
    let parts = [
        (from.currency == to.currency, "currency changed"),
        (
            from.taxes == to.taxes && from.types == to.types,
            "taxes or ticket types changed",
        ),
        (from.fees == to.fees, "fees changed"),
        (
            from.limits == to.limits && from.terms == to.terms,
            "rules changed",
        ),
    ];
    let other = parts.into_iter().filter(|(is_same, _)| !is_same);
    other.map(|(_, what)| what.to_owned()).collect()
}

/// What costs something else, in words.
fn changes(from: &PriceList, to: &PriceList) -> Vec<String> {
    let price = |list: &PriceList, category: Option<usize>, kind: &str| {
        let category = category?;
        let mut types = list.list.types.iter();
        let kind = types.position(|known| known.id.eq_ignore_ascii_case(kind))?;
        let price = list.list.prices.get(category)?.get(kind).copied().flatten();
        price.map(|price| list.currency().show(price))
    };
    let mut changes = Vec::new();
    let all = |list: &PriceList| {
        let types = list.list.types.iter().map(|kind| kind.id.to_lowercase());
        (list.categories.clone(), types.collect::<Vec<_>>())
    };
    let [before, after] = [from, to].map(|list| units::text::Names::new(&list.categories));
    let ((mut categories, mut types), (others, other_types)) = (all(to), all(from));
    categories.extend(others.into_iter().filter(|name| after.find(name).is_none()));
    types.extend(other_types);
    let mut seen = HashSet::new();
    types.retain(|kind| seen.insert(kind.clone()));
    for category in &categories {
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

/// Says which limits of the waiting room are not those of the file.
fn other_limits(wanted: &ArmQueue, known: &Queue) -> Vec<String> {
    let lanes: Vec<_> = known.lanes.iter().map(|lane| lane.rules).collect();
    let paces = wanted.per_minute == known.per_minute
        && wanted.at_the_desk == known.at_the_desk_max
        && wanted.hold_ms == known.hold_ms;
    let passes = (wanted.pass_life_s, wanted.beacon) == (known.pass_life_s, known.beacon)
        // High demand changes these two.
        && (known.high_demand
            || wanted.pass_tickets == known.pass_tickets && (wanted.lanes.is_empty() || wanted.lanes == lanes));
    let told = [
        (
            wanted.high_demand || !known.high_demand,
            "high demand is on. Switch it off with `onsale ctl queue high-demand --off`",
        ),
        (
            paces,
            "the waiting room's admission limits. Change them with `onsale ctl queue set`",
        ),
        (
            passes,
            "the waiting room's passes, lanes and beacon, which can only be set when it is \
             enabled",
        ),
    ];
    let told = told.into_iter().filter(|(is_same, _)| !is_same);
    told.map(|(_, what)| what.to_owned()).collect()
}

fn other_times(wanted: &ArmQueue, known: &Queue) -> Option<MoveQueue> {
    let (lobby_at, opens_at) = (wanted.lobby_at.clone(), wanted.opens_at.clone());
    let same = |a: &str, b: &str| timestamp::read(a) == timestamp::read(b);
    let is_same = same(&lobby_at, &known.lobby_at) && same(&opens_at, &known.opens_at);
    (!is_same).then_some(MoveQueue { lobby_at, opens_at })
}
