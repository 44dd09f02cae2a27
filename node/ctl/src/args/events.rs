//! Arguments of `onsale ctl events`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};
use onsale_api::performance::Details;
use onsale_api::requests::{ChangeChannel, PricedCategory, Span};
use onsale_core::ids::SaleId;

#[derive(Subcommand, Debug)]
pub enum Events {
    /// List events by date, with the state of each sale. States can be up to two seconds old.
    List {
        /// List only events that are frozen, unresponsive or leaderless, or whose waiting room is stalled.
        #[arg(long)]
        problems: bool,
    },
    /// Create an event from a seating plan. Then put it on sale with `events open`.
    Create(Create),
    /// Copy an event as a draft, and move all its dates to a new start.
    Copy {
        /// Event ID or unique name.
        event: SaleId,
        #[command(flatten)]
        copy: onsale_api::series::CopyEvent,
    },
    /// Create or update an event from a file. Shows the changes and asks for confirmation. Safe to repeat.
    Apply(Apply),
    /// Show an event's seat counts, rules, quotas and note.
    Show {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Change an event's details. A new date or venue notifies its buyers and offers them a refund.
    Change(Change),
    /// Show or change what shops display of an event. Omitted values are kept.
    Listing(EditListing),
    /// Permanently delete an event that has no orders.
    Delete {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Put an announced event on sale.
    Open {
        /// Event ID or unique name.
        event: SaleId,
        /// Open it although it has no prices, because partners set their own.
        #[arg(long)]
        without_prices: bool,
    },
    /// Pause sales. Buyers can still pay for existing holds.
    Pause {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Resume paused sales.
    Resume {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// End the sale. Buyers can still pay for existing holds.
    Close {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Unfreeze a sale that an internal error froze, skipping the command that caused the error.
    Release {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Move an event to another Raft group while it is on sale. Calls pause briefly.
    Move {
        /// Event ID or unique name.
        event: SaleId,
        /// Group ID, from `groups list`.
        #[arg(long, value_name = "GROUP")]
        to: u32,
    },
    /// Reset an event in test mode: release all sold seats and delete its orders.
    Reopen {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// List the rows of the seating plan, with seat names and the numbers that the API uses.
    Seats {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Take available seats off sale, for example `events block Hamlet Stalls/A/5-8 --for camera`.
    Block {
        /// Event ID or unique name.
        event: SaleId,
        /// Seats by name (SECTION/ROW/SEAT, SECTION/ROW/FIRST-LAST or SECTION/ROW), or by number from 0 (SECTION:SEAT
        /// or SECTION:FIRST-LAST). `events seats` lists both.
        #[arg(required = true, value_parser = seats)]
        seats: Vec<Seats>,
        /// Reason for blocking the seats. Also applies to those that are already blocked.
        #[arg(long = "for", value_name = "REASON")]
        purpose: Option<String>,
    },
    /// Put blocked seats back on sale.
    Unblock {
        /// Event ID or unique name.
        event: SaleId,
        /// Seats, in the same format as for `events block`.
        #[arg(required_unless_present = "purpose", value_parser = seats)]
        seats: Vec<Seats>,
        /// Unblock all seats that were blocked for this reason.
        #[arg(long = "for", value_name = "REASON", conflicts_with = "seats")]
        purpose: Option<String>,
    },
    /// List blocked seats by reason.
    Blocked {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Set the box office note that `events show` displays.
    Note {
        /// Event ID or unique name.
        event: SaleId,
        /// Text of the note. An empty string removes it.
        note: String,
    },
    /// Change hold times, limits and quotas. Omitted values are kept.
    Rules(SetRules),
    /// Forecast ticket sales and the time until the event sells out.
    Forecast {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// List other events that this event's buyers booked.
    Recommendations {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Propose prices from the forecast. Changes nothing.
    ProposePrices {
        /// Event ID or unique name.
        event: SaleId,
        /// Category as NAME:PRICE:FLOOR:CAP:STEP in minor units, such as stalls:6500:4000:12000:500. Can be repeated.
        #[arg(long = "category", required = true, value_parser = priced)]
        categories: Vec<PricedCategory>,
    },
    /// Approve or reject a price proposal. Approval updates the event's price list, if it has one.
    DecidePrices {
        /// Event ID or unique name.
        event: SaleId,
        /// Proposal ID, from `events propose-prices`.
        proposal: String,
        /// Approve the proposal.
        #[arg(long, required_unless_present = "refuse")]
        approve: bool,
        /// Reject the proposal.
        #[arg(long, conflicts_with = "approve")]
        refuse: bool,
    },
    /// Change an event's seating plan, also during its sale. Sold and held places cannot be removed.
    Revise(Revise),
    /// Move an event to another hall, and give its buyers new seats. Without --confirm, only show the proposal.
    Relocate(Box<Relocate>),
    /// Set the capacity of a standing section, also during the sale.
    Capacity {
        /// Event ID or unique name.
        event: SaleId,
        /// Name of the section.
        section: String,
        /// New number of places.
        places: u32,
        /// Show the effects without changing anything.
        #[arg(long)]
        dry_run: bool,
    },
    /// Show or set the link that only the holders of valid tickets get.
    Online(Online),
    /// Stop selling sections or days. Their tickets stay valid.
    CloseSections(Sections),
    /// Put closed sections or days on sale again.
    ReopenSections(Sections),
    /// Cancel sections or days, and refund and notify their buyers. This cannot be undone.
    CancelSections {
        #[command(flatten)]
        selection: Sections,
        /// Keep passes valid for their other days. If passes are sold, this or --refund-passes is required.
        #[arg(long)]
        keep_passes: bool,
        /// Cancel the passes too, and refund them in full even if they were used.
        #[arg(long, conflicts_with = "keep_passes")]
        refund_passes: bool,
        /// Confirm the cancellation.
        #[arg(long, required_unless_present = "dry_run")]
        yes: bool,
    },
}

#[derive(ClapArgs, Debug)]
pub struct Sections {
    /// Event ID or unique name.
    pub event: SaleId,
    /// Names of sections.
    #[arg(required_unless_present = "day")]
    pub sections: Vec<String>,
    /// Select all time slots of a local date, such as 2027-03-02. Can be repeated.
    #[arg(long, value_name = "DATE")]
    pub day: Vec<String>,
    /// Show the effects without changing anything.
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(clap::Args, Debug)]
pub struct Revise {
    /// Event ID or unique name.
    pub event: SaleId,
    /// The whole new plan: a pretix plan, a sketch or a seat list.
    #[arg(long, value_name = "FILE", required_unless_present = "hall")]
    pub plan: Option<PathBuf>,
    /// ID or unique name of a saved hall to use as the plan.
    #[arg(long, conflicts_with = "plan")]
    pub hall: Option<String>,
    /// Price of a new category, for all ticket types. Can be repeated.
    #[arg(long, value_name = "CATEGORY=AMOUNT", value_parser = parse_pair)]
    pub price: Vec<(String, String)>,
    /// A section that has another name in the new plan. Can be repeated.
    #[arg(long, value_name = "OLD=NEW", value_parser = parse_pair)]
    pub rename: Vec<(String, String)>,
    /// Treat seats with the same ID as the same seat, whatever their labels. UUIDs always are.
    #[arg(long)]
    pub match_ids: bool,
    /// Show the effects without changing anything.
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(clap::Args, Debug)]
pub struct Relocate {
    /// Event ID or unique name.
    pub event: SaleId,
    /// The new hall: a pretix plan, a sketch or a seat list.
    #[arg(long, value_name = "FILE", required_unless_present = "hall")]
    pub plan: Option<PathBuf>,
    /// ID or unique name of a saved hall.
    #[arg(long, conflicts_with = "plan")]
    pub hall: Option<String>,
    /// Name of the new venue.
    #[arg(long)]
    pub venue: String,
    /// Postal address of the new venue. Without it, the event has none.
    #[arg(long)]
    pub address: Option<String>,
    /// Deadline for full refunds. The default is the start of the event.
    #[arg(long, value_name = "TIME")]
    pub refund_until: Option<String>,
    /// Sell a category of the new hall as one that the event has. Can be repeated.
    #[arg(long, value_name = "NEW=CURRENT", value_parser = parse_pair)]
    pub category: Vec<(String, String)>,
    /// The new section that takes over the buyers and rules of a current one. Can be repeated.
    #[arg(long, value_name = "CURRENT=NEW", value_parser = parse_pair)]
    pub section: Vec<(String, String)>,
    /// Propose worse places when the equal and better ones run out.
    #[arg(long)]
    pub allow_worse_places: bool,
    /// Move although the event has house seats and the new hall blocks no seat.
    #[arg(long)]
    pub without_house_seats: bool,
    /// Keep the places of a proposal that was saved with --json, and perhaps edited.
    #[arg(long, value_name = "FILE")]
    pub assign: Option<PathBuf>,
    /// Move, and notify the buyers. The proposal shows the version to give.
    #[arg(long, value_name = "PLAN_VERSION")]
    pub confirm: Option<u32>,
}

fn parse_pair(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.rsplit_once('=').ok_or("an equals sign is missing")?;
    Ok((name.trim().into(), value.trim().into()))
}

#[derive(ClapArgs, Debug)]
pub struct Apply {
    /// Event file (TOML), such as `config/events/theatre.toml`.
    pub file: PathBuf,
    /// Apply the changes without asking. In a script, nothing is changed without this option.
    #[arg(long)]
    pub yes: bool,
}

#[derive(ClapArgs, Debug)]
pub struct Create {
    /// Event name.
    #[arg(long)]
    pub name: String,
    /// Seating plan: a TOML sketch, a seat list (CSV or XLSX), or JSON in the format of seats.pretix.eu.
    #[arg(long)]
    pub plan: PathBuf,
    /// Venue name.
    #[arg(long, default_value = "", hide_default_value = true)]
    pub venue: String,
    /// Organiser name.
    #[arg(long, default_value = "", hide_default_value = true)]
    pub organiser: String,
    /// Start time, such as 2026-09-01T19:30:00+02:00.
    #[arg(long)]
    pub starts_at: Option<String>,
    #[command(flatten)]
    pub details: Details,
    /// Create the event in test mode, so that `events reopen` can reset it.
    #[arg(long)]
    pub test_mode: bool,
    /// Assign new IDs to seats with duplicate IDs instead of rejecting the plan.
    #[arg(long)]
    pub dedupe: bool,
    /// Focal point for best-available seats: a name in the plan, or X,Y. Defaults to the plan's stage.
    #[arg(long, value_name = "NAME|X,Y")]
    pub stage: Option<String>,
    #[command(flatten)]
    pub rules: RuleChanges,
}

#[derive(ClapArgs, Debug)]
pub struct Change {
    /// Event ID or unique name.
    pub event: SaleId,
    /// New name.
    #[arg(long)]
    pub name: Option<String>,
    /// New venue. An empty string removes it.
    #[arg(long)]
    pub venue: Option<String>,
    /// New organiser. An empty string removes it.
    #[arg(long)]
    pub organiser: Option<String>,
    /// New start time, such as 2026-09-01T19:30:00+02:00. An empty string removes it.
    #[arg(long)]
    pub starts_at: Option<String>,
    #[command(flatten)]
    pub details: Details,
    /// Deadline for full refunds after a change of date or venue. Defaults to the new start.
    #[arg(long)]
    pub refund_until: Option<String>,
    /// The new venue and address describe the same place, so do not notify buyers of them.
    #[arg(long)]
    pub correction: bool,
    /// Join the season of --season even if its events have another series or venue.
    #[arg(long)]
    pub join_season: bool,
    /// Move the event to --organiser although it has paid orders, whose refunds the new organiser then pays.
    #[arg(long)]
    pub take_over_orders: bool,
}

#[derive(ClapArgs, Debug)]
pub struct EditListing {
    /// Event ID or unique name.
    pub event: SaleId,
    /// Category, such as concert or theatre.
    #[arg(long)]
    pub kind: Option<String>,
    /// The venue's city.
    #[arg(long)]
    pub city: Option<String>,
    /// Language of the title and description.
    #[arg(long, default_value = "en")]
    pub language: String,
    /// Title for buyers. An empty string removes it.
    #[arg(long)]
    pub title: Option<String>,
    /// Description in plain text. An empty string removes it.
    #[arg(long)]
    pub description: Option<String>,
    /// Picture: a file to upload, an upload ID or a link. Can be repeated. Replaces all images, and an empty string
    /// removes them.
    #[arg(long, value_name = "FILE|ID|URL")]
    pub image: Vec<String>,
    /// Link to a video. Can be repeated. Replaces all videos, and an empty string removes them.
    #[arg(long, value_name = "URL")]
    pub video: Vec<String>,
    /// Whether the event is hidden from the public, also after its sale opens. It then opens through its private link.
    #[arg(long, value_name = "true|false")]
    pub draft: Option<bool>,
}

#[derive(ClapArgs, Debug)]
pub struct SetRules {
    /// Event ID or unique name.
    pub event: SaleId,
    #[command(flatten)]
    pub rules: RuleChanges,
}

#[derive(ClapArgs, Clone, Debug, Default, PartialEq)]
pub struct RuleChanges {
    /// Default duration of a hold.
    #[arg(long, value_name = "SECONDS")]
    pub hold_ttl_s: Option<u32>,
    /// Maximum lifetime of a hold, including extensions.
    #[arg(long, value_name = "SECONDS")]
    pub hold_lifetime_max_s: Option<u32>,
    /// Maximum number of seats per buyer. Use 0 or `none` for no limit.
    #[arg(long, value_parser = limit)]
    pub buyer_limit: Option<u32>,
    /// Whether a buyer key identifies the same person across all partners. Otherwise, each partner has its own buyer
    /// keys.
    #[arg(long, value_name = "true|false")]
    pub shared_buyers: Option<bool>,
    /// Maximum number of seats per hold.
    #[arg(long)]
    pub hold_seats_max: Option<u32>,
    /// Channel quota as `CHANNEL:FLOOR[:CAP[:TTL_S]]`, such as 2:100:500. FLOOR seats are reserved, CAP is the maximum,
    /// or `none`, and TTL_S is the hold time (0 uses the event's). Can be repeated. What you omit stays as it is, as do
    /// other channels.
    #[arg(long = "channel", value_parser = channel)]
    pub channels: Vec<ChangeChannel>,
}

/// A selection of seats, by name or by number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Seats {
    Named(String),
    Numbered(Span),
}

/// Parses `Stalls/A/5`, `2:15` or `2:15-29`.
fn seats(text: &str) -> Result<Seats, String> {
    match (Span::read(text), text.contains('/')) {
        (Ok(span), _) => Ok(Seats::Numbered(span)),
        (Err(_), true) => Ok(Seats::Named(text.into())),
        (Err(error), false) => Err(error),
    }
}

/// Parses a number, or `none`, which tables show for 0.
fn limit(text: &str) -> Result<u32, String> {
    match text.trim() {
        none if none.eq_ignore_ascii_case("none") => Ok(0),
        number => number.parse().map_err(|_| format!("{text:?} is not a valid limit: use a number or `none`")),
    }
}

/// Parses `stalls:6500:4000:12000:500`.
fn priced(text: &str) -> Result<PricedCategory, String> {
    let invalid = || format!("{text:?} is not NAME:PRICE:FLOOR:CAP:STEP");
    let mut parts = text.rsplitn(5, ':');
    let mut amount = || parts.next().and_then(|part| part.parse().ok());
    let (step, cap, floor, price) = (amount(), amount(), amount(), amount());
    let name = parts.next().filter(|name| !name.is_empty());
    Ok(PricedCategory {
        name: name.ok_or_else(invalid)?.to_owned(),
        price: price.ok_or_else(invalid)?,
        floor: floor.ok_or_else(invalid)?,
        cap: cap.ok_or_else(invalid)?,
        step: step.ok_or_else(invalid)?,
    })
}

/// Parses `2:100`, `2:100:500`, `2:100:500:60` or `2:100::60`.
fn channel(text: &str) -> Result<ChangeChannel, String> {
    let invalid = || format!("{text:?} is not CHANNEL:FLOOR[:CAP[:TTL_S]]");
    let mut parts = text.split(':');
    let channel = parts.next().and_then(|part| part.parse().ok());
    let floor = parts.next().and_then(|part| part.parse().ok());
    let (cap, ttl_s) = (parts.next(), parts.next());
    let number = |part: &str| part.parse::<u32>().map_err(|_| invalid());
    let cap = match cap {
        Some("") if ttl_s.is_some() => None,
        cap => cap.map(str::parse).transpose().map_err(|_| invalid())?,
    };
    if parts.next().is_some() {
        return Err(invalid());
    }
    Ok(ChangeChannel {
        channel: channel.ok_or_else(invalid)?,
        floor: Some(floor.ok_or_else(invalid)?),
        cap,
        hold_ttl_s: ttl_s.map(number).transpose()?,
    })
}

#[derive(ClapArgs, Debug)]
pub struct Online {
    /// Event ID or unique name.
    pub event: SaleId,
    /// The https link, or "" if it follows later.
    #[arg(long, value_name = "URL")]
    pub link: Option<String>,
    /// A note for the holders, such as a passcode.
    #[arg(long)]
    pub note: Option<String>,
    /// Give the link only to the tickets of this section. Can be repeated.
    #[arg(long, value_name = "NAME")]
    pub section: Vec<String>,
    /// Give the link to the tickets of all sections again.
    #[arg(long, conflicts_with = "section")]
    pub all_sections: bool,
    /// Whether the tickets with the link also admit to the venue.
    #[arg(long, value_name = "BOOL")]
    pub admits_at_venue: Option<bool>,
    /// Delete the link, so that the event is attended only in person.
    #[arg(long, conflicts_with_all = ["link", "note", "section", "all_sections", "admits_at_venue"])]
    pub remove: bool,
}
