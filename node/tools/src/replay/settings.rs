//! A scenario's settings: parses them from `--set`, and resolves them against the event.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, anyhow, bail, ensure};
use onsale_api::price_list;
use onsale_core::ids::ChannelId;
use onsale_core::orders::PriceList;
use onsale_core::rules::{ChannelRules, SaleRules};

use super::formatting::{count, duration, format_count, printable, short_list};
use super::real::RealSale;
use super::source::Source;

/// The maximum number of scenarios, not counting the real sale.
pub(crate) const SCENARIOS_MAX: usize = 5;
const PATIENCE_MS: u64 = 900_000;
const TIME_MAX_S: u64 = 30 * 86_400;

const KEYS: [(&str, &str); 6] = [
    ("hold_ttl=TIME", "hold time, such as 600, 600s, 10m or 1h"),
    ("pace=N", "maximum visitors admitted per minute"),
    ("cap.CHANNEL=N", "maximum seats for a channel, or none"),
    ("floor.CHANNEL=N", "seats reserved for a channel"),
    ("prices=FILE", "a different price list"),
    ("patience=TIME", "how long buyers keep trying without a waiting room"),
];

pub fn help() -> String {
    let keys = KEYS.map(|(key, help)| format!("  {key:<17}{help}\n"));
    keys.concat() + "\nCHANNEL is a channel's number or its partner's name."
}

/// One parsed `--set` argument.
#[derive(Debug)]
pub struct ScenarioSpec {
    pub text: String,
    changes: Vec<Change>,
}

#[derive(Debug)]
enum Change {
    HoldTtl(u32),
    Pace(u32),
    Cap(String, u32),
    Floor(String, u32),
    Prices(PathBuf, String),
    Patience(u32),
}

/// The default changes nothing.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    pub hold_ttl_ms: Option<u32>,
    pub per_minute: Option<u32>,
    pub caps: BTreeMap<u16, u32>,
    pub floors: BTreeMap<u16, u32>,
    pub prices: Option<Arc<PriceList>>,
    pub patience_ms: Option<u32>,
}

impl ScenarioSpec {
    pub fn parse(text: &str) -> anyhow::Result<ScenarioSpec> {
        // A comma is part of a value unless `key=` follows it.
        let mut pairs: Vec<String> = Vec::new();
        for piece in text.split(',') {
            match pairs.last_mut() {
                Some(last) if !piece.contains('=') => *last = format!("{last},{piece}"),
                _ => pairs.push(piece.to_owned()),
            }
        }
        let text = printable(text);
        let changes = pairs.iter().map(|pair| Change::parse(pair));
        let changes = changes.collect::<anyhow::Result<_>>().map_err(|error| {
            let keys = KEYS.map(|(key, help)| format!("{key} ({help})")).join("; ");
            anyhow!("--set {text}: {error:#}. Available settings: {keys}")
        })?;
        Ok(ScenarioSpec { text, changes })
    }

    /// Returns the settings for this event, and a title that describes them.
    pub fn resolve(&self, source: &Source, real: &RealSale) -> anyhow::Result<(Settings, String)> {
        let mut settings = Settings::default();
        let mut phrases = Vec::new();
        for change in &self.changes {
            let (was_set, phrase) = change.apply(&mut settings, source, real)?;
            ensure!(!was_set, "a setting is given twice: use a separate --set for each scenario");
            phrases.push(phrase);
        }
        Ok((settings, format!("With {}", phrases.join(" and "))))
    }
}

impl Change {
    fn parse(pair: &str) -> anyhow::Result<Change> {
        let (key, value) = pair.split_once('=').context("expected KEY=VALUE")?;
        let (key, value) = (key.trim(), value.trim());
        let (key, channel) = key.split_once('.').unwrap_or((key, ""));
        let number = |min: u32| {
            let number = value.parse().ok().filter(|number| *number >= min);
            number.with_context(|| format!("{value:?} is not a whole number of at least {min}"))
        };
        Ok(match (key, channel) {
            ("hold_ttl" | "hold_ttl_s", "") => Change::HoldTtl(time_ms(value, 1)?),
            ("pace" | "per_minute", "") => Change::Pace(number(1)?),
            ("patience", "") => Change::Patience(time_ms(value, 0)?),
            ("prices", "") => Change::Prices(value.into(), read_prices(value.as_ref())?),
            ("cap" | "floor", "") => bail!("{key} needs a channel"),
            ("cap", _) if value == "none" => Change::Cap(channel.into(), u32::MAX),
            ("cap", _) => Change::Cap(channel.into(), number(0)?),
            ("floor", _) => Change::Floor(channel.into(), number(0)?),
            _ => bail!("unknown setting"),
        })
    }

    /// Applies the change. Returns whether the setting was already set, and a phrase for the title.
    fn apply(&self, settings: &mut Settings, source: &Source, real: &RealSale) -> anyhow::Result<(bool, String)> {
        let has_room = real.result.metrics.visitors > 0;
        Ok(match self {
            Change::HoldTtl(ms) => {
                (settings.hold_ttl_ms.replace(*ms).is_some(), format!("holds of {}", duration((*ms).into())))
            }
            Change::Pace(per_minute) => {
                ensure!(has_room, "pace does not apply, because no visitors came through a waiting room");
                let rate = format_count((*per_minute).into());
                let phrase = format!("up to {rate} admitted per minute");
                (settings.per_minute.replace(*per_minute).is_some(), phrase)
            }
            Change::Cap(query, max) => {
                let (channel, name) = channel(source, query)?;
                let phrase = match *max {
                    u32::MAX => format!("no cap for {name}"),
                    max => format!("at most {} for {name}", count(max.into(), "seat")),
                };
                (settings.caps.insert(channel, *max).is_some(), phrase)
            }
            Change::Floor(query, floor) => {
                let (channel, name) = channel(source, query)?;
                let phrase = format!("{} reserved for {name}", count((*floor).into(), "seat"));
                (settings.floors.insert(channel, *floor).is_some(), phrase)
            }
            Change::Prices(file, text) => {
                let list = resolve_prices(text, source, real)?;
                let name = file.file_name().unwrap_or_default().to_string_lossy();
                let phrase = format!("the prices of {}", printable(&name));
                (settings.prices.replace(list).is_some(), phrase)
            }
            Change::Patience(ms) => {
                ensure!(!has_room, "patience does not apply to an event with a waiting room");
                let phrase = format!("buyers who keep trying for {}", duration((*ms).into()));
                (settings.patience_ms.replace(*ms).is_some(), phrase)
            }
        })
    }
}

impl Settings {
    pub fn patience_ms(&self) -> u64 {
        self.patience_ms.map_or(PATIENCE_MS, u64::from)
    }

    pub(crate) fn changes_rules(&self) -> bool {
        self.hold_ttl_ms.is_some() || !self.caps.is_empty() || !self.floors.is_empty()
    }

    pub fn apply_to(&self, rules: &mut SaleRules) {
        if let Some(ttl_ms) = self.hold_ttl_ms {
            rules.hold_ttl_ms = ttl_ms;
            rules.hold_lifetime_max_ms = rules.hold_lifetime_max_ms.max(ttl_ms);
            // A TTL of 0 makes each channel use the event's.
            rules.channels.iter_mut().for_each(|it| it.hold_ttl_ms = 0);
        }
        for (channel, cap) in &self.caps {
            channel_rules(rules, *channel).cap = *cap;
        }
        for (channel, floor) in &self.floors {
            channel_rules(rules, *channel).floor = *floor;
        }
    }
}

fn channel_rules(rules: &mut SaleRules, channel: u16) -> &mut ChannelRules {
    let (channel, all) = (ChannelId(channel), &mut rules.channels);
    let at = all.partition_point(|it| it.channel < channel);
    if all.get(at).is_none_or(|it| it.channel != channel) {
        let unlisted = ChannelRules { channel, floor: 0, cap: u32::MAX, hold_ttl_ms: 0 };
        all.insert(at, unlisted);
    }
    &mut all[at]
}

fn time_ms(value: &str, min_s: u64) -> anyhow::Result<u32> {
    // In a replay setting, a number without a unit means seconds.
    let seconds = onsale_units::duration::seconds(value).or_else(|| value.trim().parse().ok());
    let seconds = seconds.filter(|seconds| (min_s..=TIME_MAX_S).contains(seconds));
    let seconds = seconds.with_context(|| format!("{value:?} is not a duration between {min_s} s and 30 days"))?;
    Ok(seconds as u32 * 1000)
}

/// Finds a channel by its number or by the name of one of its partners.
fn channel(source: &Source, query: &str) -> anyhow::Result<(u16, String)> {
    let is_match = |(number, names): &(&u16, &Vec<String>)| {
        let is_named = |name: &String| name.to_lowercase() == query.to_lowercase();
        query.parse() == Ok(**number) || names.iter().any(is_named)
    };
    let matches: Vec<_> = source.channels.iter().filter(is_match).collect();
    if let [(number, names)] = matches[..] {
        return Ok((*number, names.join(", ")));
    }
    let all = source.channels.iter();
    let all = short_list(all.map(|(number, names)| format!("{number} ({})", names.join(", "))));
    bail!("{query:?} does not match exactly one channel. Choose from {all}")
}

fn read_prices(file: &Path) -> anyhow::Result<String> {
    let context = || format!("cannot read {}", file.display());
    let metadata = std::fs::metadata(file).with_context(context)?;
    ensure!(
        metadata.is_file() && metadata.len() <= onsale_prices::BYTES_MAX as u64,
        "the price list must be a file of at most 1 MiB"
    );
    let bytes = std::fs::read(file).with_context(context)?;
    let text = price_list::decode_text(&bytes).map_err(|problem| anyhow!(problem.detail))?;
    price_list::read(&text).map_err(|problem| anyhow!(problem.detail))?;
    Ok(text)
}

fn resolve_prices(text: &str, source: &Source, real: &RealSale) -> anyhow::Result<Arc<PriceList>> {
    let (_, map) = onsale_plan::layout_from_bytes(&source.log.last_plan().layout)?;
    let list = price_list::read(text)
        .and_then(|parsed| price_list::for_event(&parsed, &map, source.event.starts_at_ms))
        .map_err(|problem| anyhow!(problem.detail))?;
    if let Some(currency) = &real.result.currency {
        let other = &list.currency;
        ensure!(other == currency, "the event was sold in {currency}, not {other}");
    }
    let source = text.to_owned();
    Ok(Arc::new(PriceList { list, source }))
}
