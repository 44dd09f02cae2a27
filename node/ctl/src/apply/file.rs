//! Reads and validates the event file of `events apply` and the files that it refers to, before anything is changed.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, bail};
use onsale_api::listing::Listing;
use onsale_api::online::OnlineEdit;
use onsale_api::performance::{Details, named_zone};
use onsale_api::requests::{self, ChangeChannel, ChangeRules, EnableQueue, Note, QueueLane, Rules};
use onsale_api::{price_list, timestamp};
use onsale_core::ids::SaleId;
use onsale_prices::PriceList;
use onsale_proto::channel::v1::SeatMap;
use serde::{Deserialize, Deserializer};
use toml::de::{DeTable, DeValue};

use super::source::Source;
use crate::{files, plans};

const BYTES_MAX: usize = 1 << 20;

/// The content of an event file. An omitted setting keeps its current value, or its default for a new event.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EventFile {
    /// Identifies the event, together with `starts_at`.
    pub name: String,
    /// Identifies the event by ID instead.
    pub event: Option<u64>,
    /// Allows creating the event although others have the same name, or the same venue and start.
    #[serde(default)]
    pub another: bool,
    pub venue: Option<String>,
    pub organiser: Option<String>,
    pub starts_at: Option<String>,
    pub time_zone: Option<String>,
    pub address: Option<String>,
    pub ends_at: Option<String>,
    pub sale_opens_at: Option<String>,
    pub sale_closes_at: Option<String>,
    pub listing: Option<Listing>,
    pub online: Option<OnlineEdit>,
    pub invited_only: Option<bool>,
    #[serde(default)]
    pub test_mode: bool,
    /// Like all paths here, it is relative to the event file.
    pub plan: PathBuf,
    /// Assigns new IDs to seats with duplicate IDs.
    #[serde(default)]
    pub dedupe: bool,
    /// The focal point for best-available seats. Defaults to the plan's stage.
    pub stage: Option<String>,
    pub prices: Option<PathBuf>,
    pub policy: Option<PathBuf>,
    pub note: Option<String>,
    #[serde(default, with = "RulesTable")]
    pub rules: ChangeRules,
    #[serde(default, deserialize_with = "queue_table")]
    pub queue: Option<EnableQueue>,
    #[serde(default)]
    pub open: bool,
    /// The events of a season, which share the other settings.
    #[serde(default)]
    pub season: Vec<super::season::SeasonEvent>,
    /// The name in a season file, which all its events share.
    #[serde(skip)]
    pub season_name: Option<String>,
}

impl EventFile {
    pub fn first_rules(&self) -> Rules {
        self.rules.apply_to(&Rules::default(), |_| false)
    }

    pub fn details(&self) -> Details {
        Details {
            time_zone: self.time_zone.clone(),
            address: self.address.clone(),
            ends_at: self.ends_at.clone(),
            sale_opens_at: self.sale_opens_at.clone(),
            sale_closes_at: self.sale_closes_at.clone(),
            season: None,
        }
    }

    /// Gives every time the venue's offset, if the file has a time zone.
    fn localise(&mut self) -> Result<()> {
        // The time zone may also be given as `listing.zone`. It is moved from there to `time_zone`.
        let listing_zone = self.listing.as_mut().map(|it| std::mem::take(&mut it.zone));
        let listing_zone = listing_zone.filter(|zone| !zone.is_empty());
        let Some(name) = self.time_zone.as_ref().or(listing_zone.as_ref()) else {
            return Ok(());
        };
        let zone = named_zone(name)?;
        if listing_zone.is_some_and(|listing_zone| !listing_zone.trim().eq_ignore_ascii_case(zone.name())) {
            bail!("listing.zone differs from time_zone, but an event has one time zone. Remove one of them");
        }
        self.time_zone = Some(zone.name().to_owned());
        let times = [&mut self.starts_at, &mut self.ends_at, &mut self.sale_opens_at, &mut self.sale_closes_at];
        let queue = self.queue.iter_mut().flat_map(|queue| [&mut queue.lobby_at, &mut queue.opens_at]);
        for text in times.into_iter().flatten().chain(queue) {
            if let Some(at_ms) = zone.parse_time(text) {
                *text = zone.local(at_ms).to_string();
            }
        }
        Ok(())
    }
}

/// The `[queue]` table. Unlike the API's request, it has one name for each key.
#[derive(Deserialize)]
#[serde(remote = "EnableQueue", deny_unknown_fields)]
struct QueueTable {
    lobby_at: String,
    opens_at: String,
    #[serde(default)]
    beacon: bool,
    #[serde(default = "EnableQueue::default_pass_ttl_s")]
    pass_ttl_s: u32,
    pass_tickets: Option<u16>,
    per_minute: Option<u32>,
    max_active: Option<u32>,
    #[serde(default = "EnableQueue::default_hold_ms")]
    hold_ms: u32,
    #[serde(default)]
    lanes: Vec<QueueLane>,
    fair: Option<bool>,
    #[serde(default)]
    high_demand: bool,
}

fn queue_table<'de, D: Deserializer<'de>>(table: D) -> Result<Option<EnableQueue>, D::Error> {
    QueueTable::deserialize(table).map(Some)
}

/// The `[rules]` table. Unlike the API's request, it has one name for each key.
#[derive(Deserialize)]
#[serde(remote = "ChangeRules", deny_unknown_fields)]
struct RulesTable {
    hold_ttl_s: Option<u32>,
    hold_lifetime_max_s: Option<u32>,
    buyer_limit: Option<u32>,
    hold_seats_max: Option<u32>,
    shared_buyers: Option<bool>,
    channels: Option<Vec<ChangeChannel>>,
}

/// The desired state of an event: its file, and the content of the files that it refers to.
pub struct DesiredEvent {
    pub source: Source,
    pub spec: EventFile,
    pub plan: PathBuf,
    /// The number of seats and standing places in the plan.
    pub places: u32,
    pub map: SeatMap,
    /// Whether the plan keeps seats off sale.
    pub blocks_seats: bool,
    pub prices: Option<Prices>,
    /// The policy's text. Only the cluster can check it, because it refers to partners and destinations.
    pub policy: Option<String>,
}

pub struct Prices {
    pub text: String,
    pub list: PriceList,
}

pub fn read(file: &Path) -> Result<DesiredEvent> {
    read_with(file, |_| {})
}

/// Reads the file, and lets `change` edit the parsed settings before they are validated.
pub(crate) fn read_with(file: &Path, change: impl FnOnce(&mut EventFile)) -> Result<DesiredEvent> {
    let text = quote_datetimes(&files::read_text(file, BYTES_MAX)?);
    let name = file.display();
    if text.trim().is_empty() {
        bail!("{name} is empty: an event file needs at least `name` and `plan`");
    }
    let mut spec: EventFile =
        toml::from_str(&text).map_err(|error| anyhow!("{name}: {}", onsale_plan::toml_error(&text, &error)))?;
    change(&mut spec);
    let source = Source { path: file.into(), text };
    spec.localise().and_then(|()| check(&spec)).map_err(|error| source.locate(error))?;
    let dir = file.parent().unwrap_or(Path::new("."));
    let plan = dir.join(&spec.plan);
    let options = onsale_plan::Options {
        dedupe: spec.dedupe,
        stage: spec.stage.as_deref().map(onsale_plan::StageChoice::from),
        ..onsale_plan::Options::default()
    };
    let parsed = onsale_plan::read(&plans::read(&plan)?, &options);
    let parsed = parsed.map_err(|error| anyhow!("{}: {error}", plan.display()))?;
    let policy = spec.policy.as_ref().map(|file| files::read_policy(&dir.join(file)));
    let prices = spec.prices.as_ref().map(|file| read_prices(&dir.join(file), &parsed.seat_map));
    let places = parsed.report.seats + parsed.report.standing;
    // A channel's floor is the number of places reserved for it.
    let floors: u64 = spec.first_rules().channels.iter().map(|it| u64::from(it.floor)).sum();
    if floors > places.into() {
        let plan = plan.display();
        bail!("{name}: the channel floors add up to {floors} places, but {plan} has only {places}");
    }
    Ok(DesiredEvent {
        source,
        places,
        blocks_seats: !parsed.blocked.is_empty(),
        map: parsed.seat_map,
        prices: prices.transpose()?,
        policy: policy.transpose()?,
        plan,
        spec,
    })
}

/// Rejects contradictory settings and invalid timestamps.
fn check(spec: &EventFile) -> Result<()> {
    let starts_at = spec.starts_at.as_deref().map(|text| parse_time("starts_at", text)).transpose()?;
    for (key, path) in [("plan", Some(&spec.plan)), ("prices", spec.prices.as_ref()), ("policy", spec.policy.as_ref())]
    {
        if path.is_some_and(|path| path.as_os_str().is_empty()) {
            bail!("`{key}` is empty: it must be the path of a file");
        }
    }
    for (key, time) in
        [("ends_at", &spec.ends_at), ("sale_opens_at", &spec.sale_opens_at), ("sale_closes_at", &spec.sale_closes_at)]
    {
        if let Some(time) = time.as_ref().filter(|time| !time.is_empty()) {
            parse_time(key, time)?;
        }
    }
    // The conversions below run only for their validation.
    if starts_at.is_some() {
        spec.details().create(spec.starts_at.as_deref())?;
    }
    if let Some(listing) = &spec.listing {
        requests::listing(SaleId(0), listing.clone(), None)
            .map_err(|problem| anyhow!("listing: {}", problem.detail))?;
    }
    if spec.another && spec.starts_at.is_none() && spec.season.is_empty() {
        bail!("`another` requires `starts_at`, which distinguishes the performances");
    }
    if spec.queue.is_some() && spec.open {
        bail!("`open` cannot be combined with a waiting room, which opens the sale itself. Remove `open`");
    }
    if let Some(note) = spec.note.clone() {
        Note { note }.into_text()?;
    }
    if let Some(queue) = &spec.queue {
        if let Some(error) = queue.clone().into_domain()?.validation_error() {
            bail!(error);
        }
        parse_time("lobby_at", &queue.lobby_at)?;
        let opens_at = parse_time("opens_at", &queue.opens_at)?;
        if starts_at.is_some_and(|starts_at| opens_at > starts_at) {
            bail!("opens_at is after starts_at: the sale must open before the event starts");
        }
    }
    Ok(())
}

/// Parses a timestamp. It must have a UTC offset, because its time zone would otherwise be ambiguous.
fn parse_time(field: &str, text: &str) -> Result<i64> {
    let time = text.split_once(['T', 't', ' ']).map_or("", |(_, time)| time);
    let has_offset = time.contains(['Z', 'z', '+', '-']);
    let at_ms = timestamp::parse(text).filter(|_| has_offset);
    at_ms.with_context(|| {
        format!(
            "{field}: {text:?} is not a valid timestamp with an offset, such as \
             2027-02-01T19:30:00+01:00. Set `time_zone` to omit offsets"
        )
    })
}

fn read_prices(file: &Path, map: &SeatMap) -> Result<Prices> {
    let text = files::read_text(file, onsale_prices::BYTES_MAX)?;
    let list = price_list::read(&text).and_then(|list| {
        // The start time does not affect validation, so any value will do.
        price_list::for_event(&list, map, 0)?;
        Ok(list)
    });
    let list = list.map_err(|problem| anyhow!("{}: {}", file.display(), problem.detail))?;
    Ok(Prices { text, list })
}

/// Turns TOML's bare date-times into strings. Line numbers are preserved for error messages.
fn quote_datetimes(text: &str) -> String {
    let Ok(table) = DeTable::parse(text) else {
        return text.to_owned();
    };
    let mut ranges = Vec::new();
    let mut tables = vec![table.get_ref()];
    while let Some(table) = tables.pop() {
        for (_, value) in table {
            match value.get_ref() {
                DeValue::Datetime(_) => ranges.push(value.span()),
                DeValue::Table(inner) => tables.push(inner),
                DeValue::Array(list) => tables.extend(list.iter().filter_map(|item| item.get_ref().as_table())),
                _ => {}
            }
        }
    }
    ranges.sort_by_key(|range| range.start);
    let (mut quoted, mut copied) = (String::new(), 0);
    for range in ranges {
        quoted.extend([&text[copied..range.start], "\"", &text[range.clone()], "\""]);
        copied = range.end;
    }
    quoted + &text[copied..]
}
