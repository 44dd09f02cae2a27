//! What can be different on another night: read from `--set`, and then fitted to the event.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, anyhow, bail, ensure};
use domain::PriceList;
use domain::ids::ChannelId;
use domain::rules::{ChannelRules, SaleRules};
use onsale_api::price_list;

use super::real::Real;
use super::source::Source;
use super::words::{count, duration, grouped, listed, printable};

/// Nights beside the real one at most.
pub const NIGHTS_MAX: usize = 5;
const PATIENCE_MS: u64 = 900_000;
const TIME_MAX_S: u64 = 30 * 86_400;

const KEYS: [(&str, &str); 6] = [
    ("hold_ttl=TIME", "hold time, such as 600, 600s, 10m or 1h"),
    ("pace=N", "maximum visitors admitted per minute"),
    ("cap.CHANNEL=N", "maximum seats for a channel, or none"),
    ("floor.CHANNEL=N", "seats reserved for a channel"),
    ("prices=FILE", "a different price list"),
    (
        "patience=TIME",
        "how long buyers keep trying without a waiting room",
    ),
];

pub fn help() -> String {
    let keys = KEYS.map(|(key, what)| format!("  {key:<17}{what}\n"));
    keys.concat() + "\nCHANNEL is a channel's number or its partner's name."
}

/// One `--set` that is well formed.
#[derive(Debug)]
pub struct Wish {
    pub typed: String,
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

impl Wish {
    pub fn read(typed: &str) -> anyhow::Result<Wish> {
        // A comma that no `key=` follows belongs to a value.
        let mut pairs: Vec<String> = Vec::new();
        for piece in typed.split(',') {
            match pairs.last_mut() {
                Some(last) if !piece.contains('=') => *last = format!("{last},{piece}"),
                _ => pairs.push(piece.to_owned()),
            }
        }
        let typed = printable(typed);
        let changes = pairs.iter().map(|pair| Change::read(pair));
        let changes = changes.collect::<anyhow::Result<_>>().map_err(|why| {
            let keys = KEYS.map(|(key, what)| format!("{key} ({what})")).join("; ");
            anyhow!("--set {typed}: {why:#}. Available settings: {keys}")
        })?;
        Ok(Wish { typed, changes })
    }

    /// Returns the settings for this event, and a title that says them.
    pub fn fit(&self, source: &Source, real: &Real) -> anyhow::Result<(Settings, String)> {
        let mut settings = Settings::default();
        let mut said = Vec::new();
        for change in &self.changes {
            let (before, words) = change.put(&mut settings, source, real)?;
            ensure!(
                !before,
                "a setting is given twice: use a separate --set for each scenario"
            );
            said.push(words);
        }
        Ok((settings, format!("With {}", said.join(" and "))))
    }
}

impl Change {
    fn read(pair: &str) -> anyhow::Result<Change> {
        let (key, value) = pair.split_once('=').context("expected KEY=VALUE")?;
        let (key, value) = (key.trim(), value.trim());
        let (key, channel) = key.split_once('.').unwrap_or((key, ""));
        let number = |least: u32| {
            let number = value.parse().ok().filter(|number| *number >= least);
            number.with_context(|| format!("{value:?} is not a whole number of at least {least}"))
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

    /// Returns whether it was set before, and the change in words.
    fn put(
        &self,
        settings: &mut Settings,
        source: &Source,
        real: &Real,
    ) -> anyhow::Result<(bool, String)> {
        let has_room = real.night.figures.visitors > 0;
        Ok(match self {
            Change::HoldTtl(ms) => (
                settings.hold_ttl_ms.replace(*ms).is_some(),
                format!("holds of {}", duration((*ms).into())),
            ),
            Change::Pace(per_minute) => {
                ensure!(
                    has_room,
                    "pace does not apply, because no visitors came through a waiting room"
                );
                (
                    settings.per_minute.replace(*per_minute).is_some(),
                    format!(
                        "up to {} admitted per minute",
                        grouped((*per_minute).into())
                    ),
                )
            }
            Change::Cap(named, most) => {
                let (channel, name) = channel(source, named)?;
                let words = match *most {
                    u32::MAX => format!("no cap for {name}"),
                    most => format!("at most {} for {name}", count(most.into(), "seat")),
                };
                (settings.caps.insert(channel, *most).is_some(), words)
            }
            Change::Floor(named, kept) => {
                let (channel, name) = channel(source, named)?;
                let words = format!("{} reserved for {name}", count((*kept).into(), "seat"));
                (settings.floors.insert(channel, *kept).is_some(), words)
            }
            Change::Prices(file, text) => {
                let list = fit_prices(text, source, real)?;
                let name = file.file_name().unwrap_or_default().to_string_lossy();
                let words = format!("the prices of {}", printable(&name));
                (settings.prices.replace(list).is_some(), words)
            }
            Change::Patience(ms) => {
                ensure!(
                    !has_room,
                    "patience does not apply to an event with a waiting room"
                );
                (
                    settings.patience_ms.replace(*ms).is_some(),
                    format!("buyers who keep trying for {}", duration((*ms).into())),
                )
            }
        })
    }
}

impl Settings {
    pub fn patience_ms(&self) -> u64 {
        self.patience_ms.map_or(PATIENCE_MS, u64::from)
    }

    pub fn changes_rules(&self) -> bool {
        self.hold_ttl_ms.is_some() || !self.caps.is_empty() || !self.floors.is_empty()
    }

    pub fn put_into(&self, rules: &mut SaleRules) {
        if let Some(ttl_ms) = self.hold_ttl_ms {
            rules.hold_ttl_ms = ttl_ms;
            rules.hold_life_max_ms = rules.hold_life_max_ms.max(ttl_ms);
            rules.channels.iter_mut().for_each(|of| of.hold_ttl_ms = 0);
        }
        for (channel, cap) in &self.caps {
            rules_of(rules, *channel).cap = *cap;
        }
        for (channel, floor) in &self.floors {
            rules_of(rules, *channel).floor = *floor;
        }
    }
}

fn rules_of(rules: &mut SaleRules, channel: u16) -> &mut ChannelRules {
    let (channel, all) = (ChannelId(channel), &mut rules.channels);
    let at = all.partition_point(|of| of.channel < channel);
    if all.get(at).is_none_or(|of| of.channel != channel) {
        let unlisted = ChannelRules {
            channel,
            floor: 0,
            cap: u32::MAX,
            hold_ttl_ms: 0,
        };
        all.insert(at, unlisted);
    }
    &mut all[at]
}

fn time_ms(value: &str, least_s: u64) -> anyhow::Result<u32> {
    // In a replay setting, a number without a unit means seconds.
    let seconds = units::duration::seconds(value).or_else(|| value.trim().parse().ok());
    let seconds = seconds.filter(|seconds| (least_s..=TIME_MAX_S).contains(seconds));
    let seconds = seconds
        .with_context(|| format!("{value:?} is not a duration between {least_s} s and 30 days"))?;
    Ok(seconds as u32 * 1000)
}

/// Finds a channel by its number or by the name of one of its partners.
fn channel(source: &Source, named: &str) -> anyhow::Result<(u16, String)> {
    let is_meant = |(number, names): &(&u16, &Vec<String>)| {
        let is_named = |name: &String| name.to_lowercase() == named.to_lowercase();
        named.parse() == Ok(**number) || names.iter().any(is_named)
    };
    let meant: Vec<_> = source.channels.iter().filter(is_meant).collect();
    if let [(number, names)] = meant[..] {
        return Ok((*number, names.join(", ")));
    }
    let all = source.channels.iter();
    let all = listed(all.map(|(number, names)| format!("{number} ({})", names.join(", "))));
    bail!("{named:?} does not match exactly one channel. Choose from {all}")
}

fn read_prices(file: &Path) -> anyhow::Result<String> {
    let cannot = || format!("cannot read {}", file.display());
    let found = std::fs::metadata(file).with_context(cannot)?;
    ensure!(
        found.is_file() && found.len() <= prices::BYTES_MAX as u64,
        "the price list must be a file of at most 1 MiB"
    );
    let bytes = std::fs::read(file).with_context(cannot)?;
    let text = price_list::text(&bytes).map_err(|problem| anyhow!(problem.detail))?;
    price_list::read(&text).map_err(|problem| anyhow!(problem.detail))?;
    Ok(text)
}

fn fit_prices(text: &str, source: &Source, real: &Real) -> anyhow::Result<Arc<PriceList>> {
    let (_, map) = plan::layout_from_bytes(&source.log.layout)?;
    let list = price_list::read(text)
        .and_then(|written| price_list::for_event(&written, &map, source.event.starts_at_ms))
        .map_err(|problem| anyhow!(problem.detail))?;
    if let Some(currency) = &real.night.currency {
        let other = &list.currency;
        ensure!(
            other == currency,
            "the event was sold in {currency}, not {other}"
        );
    }
    let source = text.to_owned();
    Ok(Arc::new(PriceList { list, source }))
}
