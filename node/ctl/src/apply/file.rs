//! The file of `events apply`, and the files that it names: read as a whole, and checked before anything is done.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, bail};
use onsale_api::listing::Listing;
use onsale_api::performance::{Details, named_zone};
use onsale_api::requests::{self, ArmQueue, Channel, Note, Rules};
use onsale_api::{price_list, timestamp};
use prices::PriceList;
use proto::channel::v1::SeatMap;
use serde::Deserialize;
use toml::de::{DeTable, DeValue};

use super::source::Source;
use crate::{files, plans};

const BYTES_MAX: usize = 1 << 20;

/// An event as its organiser writes it. What is left out stays as it is, or has its default.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EventFile {
    /// Finds the event again, with the time at which it starts.
    pub name: String,
    /// Finds it by its number instead.
    pub event: Option<u64>,
    /// Beside others of its name.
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
    #[serde(default)]
    pub test_mode: bool,
    /// Files are named from where this one is.
    pub plan: PathBuf,
    /// Gives new ids to seats that share one.
    #[serde(default)]
    pub dedupe: bool,
    /// What best seats are close to, if it is not the plan's stage.
    pub stage: Option<String>,
    pub prices: Option<PathBuf>,
    pub policy: Option<PathBuf>,
    pub note: Option<String>,
    #[serde(default)]
    pub rules: SomeRules,
    pub queue: Option<ArmQueue>,
    #[serde(default)]
    pub open: bool,
    /// Makes several events of the file.
    #[serde(default)]
    pub season: Vec<super::season::Fixture>,
    /// The name in a season file, which all its events share.
    #[serde(skip)]
    pub season_name: Option<String>,
}

impl EventFile {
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
    fn localise(&mut self) -> anyhow::Result<()> {
        let listed = self
            .listing
            .as_mut()
            .map(|listing| std::mem::take(&mut listing.zone));
        let listed = listed.filter(|zone| !zone.is_empty());
        let Some(name) = self.time_zone.as_ref().or(listed.as_ref()) else {
            return Ok(());
        };
        let zone = named_zone(name)?;
        if listed.is_some_and(|listed| !listed.trim().eq_ignore_ascii_case(zone.name())) {
            bail!(
                "listing.zone differs from time_zone, but an event has one time zone. Remove one of them"
            );
        }
        self.time_zone = Some(zone.name().to_owned());
        let own = [
            &mut self.starts_at,
            &mut self.ends_at,
            &mut self.sale_opens_at,
            &mut self.sale_closes_at,
        ];
        let queue = self
            .queue
            .iter_mut()
            .flat_map(|queue| [&mut queue.lobby_at, &mut queue.opens_at]);
        for text in own.into_iter().flatten().chain(queue) {
            if let Some(at_ms) = zone.read(text) {
                *text = zone.local(at_ms).to_string();
            }
        }
        Ok(())
    }
}

/// The rules that the file names.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SomeRules {
    hold_ttl_s: Option<u32>,
    #[serde(rename = "hold_lifetime_max_s", alias = "hold_life_max_s")]
    hold_life_max_s: Option<u32>,
    buyer_limit: Option<u32>,
    hold_seats_max: Option<u32>,
    shared_buyers: Option<bool>,
    channels: Option<Vec<Channel>>,
}

impl SomeRules {
    pub fn over(&self, known: &Rules) -> Rules {
        let SomeRules {
            hold_ttl_s,
            hold_life_max_s,
            buyer_limit,
            hold_seats_max,
            shared_buyers,
            channels,
        } = self.clone();
        let mut rules = Rules {
            hold_ttl_s: hold_ttl_s.unwrap_or(known.hold_ttl_s),
            hold_life_max_s: hold_life_max_s.unwrap_or(known.hold_life_max_s),
            buyer_limit: buyer_limit.unwrap_or(known.buyer_limit),
            hold_seats_max: hold_seats_max.unwrap_or(known.hold_seats_max),
            shared_buyers: shared_buyers.unwrap_or(known.shared_buyers),
            channels: channels.unwrap_or_else(|| known.channels.clone()),
        };
        rules.channels.sort_by_key(|channel| channel.channel);
        rules
    }
}

/// The file with what the files that it names say.
pub struct Wanted {
    pub source: Source,
    pub said: EventFile,
    pub plan: PathBuf,
    /// Seats and standing places of the plan.
    pub places: u32,
    pub map: SeatMap,
    pub prices: Option<Prices>,
    /// Its text. Only the cluster can check it, because it names partners and destinations.
    pub policy: Option<String>,
}

pub struct Prices {
    pub text: String,
    pub list: PriceList,
}

pub fn read(file: &Path) -> anyhow::Result<Wanted> {
    read_as(file, |_| {})
}

/// Reads the file as if it said what `change` makes of it.
pub fn read_as(file: &Path, change: impl FnOnce(&mut EventFile)) -> anyhow::Result<Wanted> {
    let text = quoted(&files::text(file, BYTES_MAX)?);
    let mut said: EventFile = {
        if text.trim().is_empty() {
            bail!(
                "{} is empty: an event file needs at least `name` and `plan`",
                file.display()
            );
        }
        toml::from_str(&text).map_err(|error| {
            anyhow!(
                "{}: {}",
                file.display(),
                plan::encoding::toml_error(&text, &error)
            )
        })?
    };
    change(&mut said);
    let source = Source {
        path: file.into(),
        text,
    };
    said.localise()
        .and_then(|()| check(&said))
        .map_err(|error| source.locate(error))?;
    let folder = file.parent().unwrap_or(Path::new("."));
    let plan = folder.join(&said.plan);
    let options = plan::Options {
        dedupe: said.dedupe,
        stage: said.stage.as_deref().map(plan::StageChoice::from),
        ..plan::Options::default()
    };
    let read = plan::read(&plans::read(&plan)?, &options);
    let read = read.map_err(|fault| anyhow!("{}: {fault}", plan.display()))?;
    let policy = said
        .policy
        .as_ref()
        .map(|file| files::policy(&folder.join(file)));
    let prices = said.prices.as_ref();
    let prices = prices.map(|prices| read_prices(&folder.join(prices), &read.seat_map));
    let places = read.report.seats + read.report.standing;
    let channels = said.rules.over(&Rules::default()).channels;
    let floors: u64 = channels
        .iter()
        .map(|channel| u64::from(channel.floor))
        .sum();
    if floors > places.into() {
        bail!(
            "{}: the channel floors add up to {floors} places, but {} has only {places}",
            file.display(),
            plan.display()
        );
    }
    Ok(Wanted {
        source,
        places,
        map: read.seat_map,
        prices: prices.transpose()?,
        policy: policy.transpose()?,
        plan,
        said,
    })
}

/// Finds what contradicts itself, or is no time.
fn check(said: &EventFile) -> anyhow::Result<()> {
    let starts_at = said.starts_at.as_deref();
    let starts_at = starts_at
        .map(|text| moment("starts_at", text))
        .transpose()?;
    for (key, path) in [
        ("plan", Some(&said.plan)),
        ("prices", said.prices.as_ref()),
        ("policy", said.policy.as_ref()),
    ] {
        if path.is_some_and(|path| path.as_os_str().is_empty()) {
            bail!("`{key}` is empty: it must be the path of a file");
        }
    }
    for (key, time) in [
        ("ends_at", &said.ends_at),
        ("sale_opens_at", &said.sale_opens_at),
        ("sale_closes_at", &said.sale_closes_at),
    ] {
        if let Some(time) = time.as_ref().filter(|time| !time.is_empty()) {
            moment(key, time)?;
        }
    }
    if starts_at.is_some() {
        said.details().create(said.starts_at.as_deref())?;
    }
    if let Some(listing) = &said.listing {
        requests::listing(0, listing.clone())
            .map_err(|problem| anyhow!("listing: {}", problem.detail))?;
    }
    if said.another && said.starts_at.is_none() {
        bail!("`another` requires `starts_at`, which distinguishes the performances");
    }
    if said.queue.is_some() && said.open {
        bail!(
            "`open` cannot be combined with a waiting room, which opens the sale itself. Remove \
             `open`"
        );
    }
    if let Some(note) = said.note.clone() {
        Note { note }.into_text()?;
    }
    if let Some(queue) = &said.queue {
        if let Some(fault) = queue.clone().into_domain()?.fault() {
            bail!(fault);
        }
        moment("lobby_at", &queue.lobby_at)?;
        let opens_at = moment("opens_at", &queue.opens_at)?;
        if starts_at.is_some_and(|starts_at| opens_at > starts_at) {
            bail!("opens_at is after starts_at: the sale must open before the event starts");
        }
    }
    Ok(())
}

/// Without its offset nobody could tell by whose clock a moment was meant.
fn moment(field: &str, text: &str) -> anyhow::Result<i64> {
    let time = text
        .split_once(['T', 't', ' '])
        .map_or("", |(_, time)| time);
    let has_offset = time.contains(['Z', 'z', '+', '-']);
    let moment = timestamp::read(text).filter(|_| has_offset);
    moment.with_context(|| {
        format!(
            "{field}: {text:?} is not a valid timestamp with an offset, such as \
             2027-02-01T19:30:00+01:00. Set `time_zone` to omit offsets"
        )
    })
}

fn read_prices(file: &Path, map: &SeatMap) -> anyhow::Result<Prices> {
    let text = files::text(file, prices::BYTES_MAX)?;
    let list = price_list::read(&text).and_then(|list| {
        // When it starts is nothing that could be wrong.
        price_list::for_event(&list, map, 0)?;
        Ok(list)
    });
    let list = list.map_err(|problem| anyhow!("{}: {}", file.display(), problem.detail))?;
    Ok(Prices { text, list })
}

/// Puts quotes around moments, which TOML has without them. Every fault stays in its line.
fn quoted(text: &str) -> String {
    let Ok(table) = DeTable::parse(text) else {
        return text.to_owned();
    };
    let mut moments = Vec::new();
    let mut tables = vec![table.get_ref()];
    while let Some(table) = tables.pop() {
        for (_, value) in table {
            match value.get_ref() {
                DeValue::Datetime(_) => moments.push(value.span()),
                DeValue::Table(inner) => tables.push(inner),
                DeValue::Array(list) => {
                    tables.extend(list.iter().filter_map(|item| item.get_ref().as_table()))
                }
                _ => {}
            }
        }
    }
    moments.sort_by_key(|at| at.start);
    let (mut quoted, mut copied) = (String::new(), 0);
    for at in moments {
        quoted.extend([&text[copied..at.start], "\"", &text[at.clone()], "\""]);
        copied = at.end;
    }
    quoted + &text[copied..]
}
