//! Arguments of `onsale ctl events`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};
use onsale_api::requests::{PricedCategory, Span};

#[derive(Subcommand, Debug)]
pub enum Events {
    /// List events.
    List {
        /// Only events in trouble: frozen, silent, without a leader, or with a closed waiting room although
        /// visitors wait and seats are free.
        #[arg(long)]
        trouble: bool,
    },
    /// Create an event from a seating plan; `events open` starts its sale.
    Create(Create),
    /// Create or change a whole event from one file: plan, prices, rules, waiting room. Says first what it would
    /// change, and may be repeated.
    Apply(Apply),
    /// Show an event: seats by state, rules, channels, note.
    Show {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Rename an event, move it to another time, or change its venue or organiser. What is not given stays.
    Change(Change),
    /// Delete an event that nobody bought from, for good.
    Delete {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Start the sale of an announced event.
    Open {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Stop new holds. Buyers can still pay for the holds they have.
    Pause {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Sell again after a pause.
    Resume {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// End the sale. Buyers can still pay for the holds they have.
    Close {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Continue a sale that was frozen by a fault, without the command that caused it.
    Release {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Move an event to another group while it sells. Its calls wait for a moment.
    Move {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// The group's number, as `groups list` shows it.
        #[arg(long, value_name = "GROUP")]
        to: u32,
    },
    /// Free everything sold and forget its orders. Only for events in test mode.
    Reopen {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// List rows with the names of their seats, and the numbers by which programs know them.
    Seats {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Take free seats off sale: `events block 7 Stalls/A/5-8 --for "camera platform"`.
    Block {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// Seats as the plan names them: SECTION/ROW/SEAT, SECTION/ROW/FIRST-LAST or SECTION/ROW. Or by number,
        /// counted from 0: SECTION:SEAT or SECTION:FIRST-LAST. `events seats` lists both.
        #[arg(required = true, value_parser = seats)]
        seats: Vec<Seats>,
        /// What the seats are kept for. Seats that are blocked already get the purpose too.
        #[arg(long = "for", value_name = "PURPOSE")]
        purpose: Option<String>,
    },
    /// Put blocked seats back on sale.
    Unblock {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// Seats as `events block` takes them.
        #[arg(required_unless_present = "purpose", value_parser = seats)]
        seats: Vec<Seats>,
        /// All seats kept for this purpose.
        #[arg(long = "for", value_name = "PURPOSE", conflicts_with = "seats")]
        purpose: Option<String>,
    },
    /// List blocked seats by purpose.
    Blocked {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Set a note for the box office, shown by `events show`. An empty one removes it.
    Note {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// The text. "" removes it.
        note: String,
    },
    /// Change hold times, limits and quotas. What is not given stays.
    Rules(SetRules),
    /// Estimate when the sale will sell out, and how many places it will have sold by then.
    Forecast {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// List other events that the same buyers bought, from the index of the node at --url.
    Recommendations {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Propose prices from the forecast. Changes nothing.
    ProposePrices {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// A category as NAME:PRICE:FLOOR:CAP:STEP in minor units, like stalls:6500:4000:12000:500.
        #[arg(long = "category", required = true, value_parser = priced)]
        categories: Vec<PricedCategory>,
    },
    /// Decide on a proposal. An approved one makes the event's next price list, if it is sold by one.
    DecidePrices {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// The proposal's id, as `events propose-prices` gave it.
        proposal: String,
        /// It is approved.
        #[arg(long, required_unless_present = "refuse")]
        approve: bool,
        /// It is refused.
        #[arg(long, conflicts_with = "approve")]
        refuse: bool,
    },
}

#[derive(ClapArgs, Debug)]
pub struct Apply {
    /// The event, in TOML like `config/events/theatre.toml`.
    pub file: PathBuf,
    /// Do it without asking.
    #[arg(long)]
    pub yes: bool,
}

#[derive(ClapArgs, Debug)]
pub struct Create {
    /// What the event is called.
    #[arg(long)]
    pub name: String,
    /// A seating plan in the JSON format of seats.pretix.eu.
    #[arg(long)]
    pub plan: PathBuf,
    /// Where it takes place.
    #[arg(long, default_value = "")]
    pub venue: String,
    /// Who organises it.
    #[arg(long, default_value = "")]
    pub organiser: String,
    /// When it starts, like 2026-09-01T19:30:00+02:00.
    #[arg(long)]
    pub starts_at: Option<String>,
    /// Create it for trials: `events reopen` can then free everything sold.
    #[arg(long)]
    pub test_mode: bool,
    /// Give new ids to seats that share one, instead of refusing the plan.
    #[arg(long)]
    pub dedupe: bool,
    /// What best seats are close to, where it is not what the plan calls a stage: a name in the plan, or X,Y.
    #[arg(long, value_name = "NAME|X,Y")]
    pub stage: Option<String>,
    #[command(flatten)]
    pub rules: RuleChanges,
}

#[derive(ClapArgs, Debug)]
pub struct Change {
    /// The event's number, as `events list` shows it.
    pub event: u64,
    /// Its new name.
    #[arg(long)]
    pub name: Option<String>,
    /// Where it takes place now. "" takes the venue away.
    #[arg(long)]
    pub venue: Option<String>,
    /// Who organises it now. "" takes the organiser away.
    #[arg(long)]
    pub organiser: Option<String>,
    /// When it starts now, like 2026-09-01T19:30:00+02:00. "" takes the time away.
    #[arg(long)]
    pub starts_at: Option<String>,
}

#[derive(ClapArgs, Debug)]
pub struct SetRules {
    /// The event's number, as `events list` shows it.
    pub event: u64,
    #[command(flatten)]
    pub rules: RuleChanges,
}

#[derive(ClapArgs, Debug, Default, PartialEq)]
pub struct RuleChanges {
    /// How long a hold lasts unless the caller asks for another time.
    #[arg(long, value_name = "SECONDS")]
    pub hold_ttl_s: Option<u32>,
    /// How long a hold can last with all its extensions.
    #[arg(long, value_name = "SECONDS")]
    pub hold_life_max_s: Option<u32>,
    /// How many seats one buyer may have; 0 or none is no limit.
    #[arg(long, value_parser = limit)]
    pub buyer_limit: Option<u32>,
    /// Whether a buyer's key means the same person with all partners, as when they agree on a keyed hash of the person.
    /// Otherwise each partner's keys are its own.
    #[arg(long, value_name = "true|false")]
    pub shared_buyers: Option<bool>,
    /// How many seats one hold may have.
    #[arg(long)]
    pub hold_seats_max: Option<u32>,
    /// A channel's quota as CHANNEL:FLOOR[:CAP[:TTL_S]], like 2:100:500. FLOOR seats are guaranteed, CAP is the most it
    /// may sell, TTL_S its hold time (0: the event's). The channels given replace all there were.
    #[arg(long = "channel", value_parser = channel)]
    pub channels: Vec<ChannelChange>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChannelChange {
    pub channel: u16,
    pub floor: u32,
    pub cap: Option<u32>,
    pub hold_ttl_s: Option<u32>,
}

/// Seats as people say which: by name, or by number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Seats {
    Named(String),
    Numbered(Span),
}

/// `Stalls/A/5`, `2:15` or `2:15-29`.
fn seats(text: &str) -> Result<Seats, String> {
    match (Span::read(text), text.contains('/')) {
        (Ok(span), _) => Ok(Seats::Numbered(span)),
        (Err(_), true) => Ok(Seats::Named(text.into())),
        (Err(why), false) => Err(why),
    }
}

/// A number, or the word that tables show for 0.
fn limit(text: &str) -> Result<u32, String> {
    match text.trim() {
        none if none.eq_ignore_ascii_case("none") => Ok(0),
        number => number
            .parse()
            .map_err(|_| format!("{text:?} is neither a number nor none")),
    }
}

/// `stalls:6500:4000:12000:500`.
fn priced(text: &str) -> Result<PricedCategory, String> {
    let wrong = || format!("{text:?} is not NAME:PRICE:FLOOR:CAP:STEP");
    let mut parts = text.rsplitn(5, ':');
    let mut amount = || parts.next().and_then(|part| part.parse().ok());
    let (step, cap, floor, price) = (amount(), amount(), amount(), amount());
    let name = parts.next().filter(|name| !name.is_empty());
    Ok(PricedCategory {
        name: name.ok_or_else(wrong)?.to_owned(),
        price: price.ok_or_else(wrong)?,
        floor: floor.ok_or_else(wrong)?,
        cap: cap.ok_or_else(wrong)?,
        step: step.ok_or_else(wrong)?,
    })
}

/// `2:100`, `2:100:500`, `2:100:500:60` or `2:100::60`.
fn channel(text: &str) -> Result<ChannelChange, String> {
    let wrong = || format!("{text:?} is not CHANNEL:FLOOR[:CAP[:TTL_S]]");
    let mut parts = text.split(':');
    let channel = parts.next().and_then(|part| part.parse().ok());
    let floor = parts.next().and_then(|part| part.parse().ok());
    let (cap, ttl_s) = (parts.next(), parts.next());
    let number = |part: &str| part.parse::<u32>().map_err(|_| wrong());
    let cap = match cap {
        Some("") if ttl_s.is_some() => None,
        cap => cap.map(number).transpose()?,
    };
    if parts.next().is_some() {
        return Err(wrong());
    }
    Ok(ChannelChange {
        channel: channel.ok_or_else(wrong)?,
        floor: floor.ok_or_else(wrong)?,
        cap,
        hold_ttl_s: ttl_s.map(number).transpose()?,
    })
}
