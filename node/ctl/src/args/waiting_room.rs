//! Arguments of `onsale ctl queue`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};
use onsale_api::requests::{QueueLane, TrustPurpose};

#[derive(Subcommand, Debug)]
pub enum Queue {
    /// Give an announced event a waiting room, which then starts its sale.
    Arm(Arm),
    /// Show a waiting room: who waits, how fast visitors are admitted, its lanes.
    Show {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Stop admitting visitors. They keep their places.
    Pause {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Admit visitors again after a pause.
    Resume {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Change limits and weights while visitors wait. What is not given stays.
    Set(SetQueue),
    /// Turn new visitors away and admit those who wait. --undo accepts new ones again.
    Drain {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// Accept new visitors again.
        #[arg(long)]
        undo: bool,
    },
    /// Change the opening times, as long as the lobby has not closed.
    Move {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// When visitors may come, like 2026-09-01T19:30:00Z.
        #[arg(long)]
        lobby_at: String,
        /// When the lobby closes and the sale starts.
        #[arg(long)]
        opens_at: String,
    },
    /// Set the outside value that the shuffle waits for: 32 bytes in hexadecimal.
    Beacon {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// The value, like the hash of a block that was mined after the lobby closed.
        beacon: String,
    },
    /// Remove a visitor under one of your rules.
    Remove {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// The key that the partner uses for the visitor.
        visitor: String,
        /// The partner through whom the visitor came. Needed when visitors of several partners have the key.
        #[arg(long)]
        partner: Option<u32>,
        /// The rule's number, shown to the visitor and in the evidence.
        #[arg(long)]
        reason: u32,
    },
    /// Write the evidence of the shuffle to a file, for `onsale verify-queue`.
    Evidence {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// Where to write it.
        file: PathBuf,
    },
    /// Accept tokens that a partner signs for the event. Leave out --public-key to refuse them.
    Trust {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// The partner's number, as `partners list` shows it.
        #[arg(long)]
        partner: u32,
        /// The partner's Ed25519 key, 32 bytes in hexadecimal.
        #[arg(long)]
        public_key: Option<String>,
        /// What the tokens are: passes of the partner's own waiting room, or tickets to join the one here.
        #[arg(long, value_enum, default_value_t)]
        purpose: TrustPurpose,
    },
    /// List the keys that sign passes.
    Keys,
    /// Sign passes with a new key. Passes signed before stay valid.
    RotateKey,
}

#[derive(ClapArgs, Debug)]
pub struct Arm {
    /// The event's number, as `events list` shows it.
    pub event: u64,
    /// When visitors may come, like 2026-09-01T19:30:00Z.
    #[arg(long)]
    pub lobby_at: String,
    /// When the lobby closes and the sale starts.
    #[arg(long)]
    pub opens_at: String,
    /// Shuffle the lobby only when an outside value was set with `queue beacon`.
    #[arg(long)]
    pub beacon: bool,
    /// How long an admitted visitor may buy, in seconds.
    #[arg(long, default_value_t = 600)]
    pub pass_life_s: u32,
    /// How many tickets an admitted visitor may buy.
    #[arg(long, default_value_t = 8)]
    pub pass_tickets: u16,
    /// Admit at most this many visitors a minute.
    #[arg(long)]
    pub per_minute: Option<u32>,
    /// Admit nobody while this many visitors have an unused pass.
    #[arg(long)]
    pub at_the_desk: Option<u32>,
    /// Admit fewer visitors while one hold in a hundred takes longer than this, in milliseconds.
    #[arg(long, default_value_t = 250)]
    pub hold_ms: u32,
    /// A lane as CHANNEL:CLASS:WEIGHT, with * for any, like *:1:3. A visitor joins the first that fits.
    #[arg(long = "lane", value_parser = lane)]
    pub lanes: Vec<QueueLane>,
}

#[derive(ClapArgs, Debug)]
pub struct SetQueue {
    /// The event's number, as `events list` shows it.
    pub event: u64,
    /// Admit at most this many visitors a minute; "none" removes the limit.
    #[arg(long, value_parser = ceiling)]
    pub per_minute: Option<Ceiling>,
    /// Admit nobody while this many visitors have an unused pass; "none" removes the limit.
    #[arg(long, value_parser = ceiling)]
    pub at_the_desk: Option<Ceiling>,
    /// Admit fewer visitors while one hold in a hundred takes longer than this, in milliseconds.
    #[arg(long)]
    pub hold_ms: Option<u32>,
    /// The weight of each lane, in the sequence of `queue show`, like 3,1.
    #[arg(long, value_delimiter = ',')]
    pub weights: Vec<u16>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ceiling(pub Option<u32>);

fn ceiling(text: &str) -> Result<Ceiling, String> {
    match text {
        "none" => Ok(Ceiling(None)),
        number => number
            .parse()
            .map(|number| Ceiling(Some(number)))
            .map_err(|_| format!("{text:?} is neither a number nor none")),
    }
}

fn lane(text: &str) -> Result<QueueLane, String> {
    let wrong = || format!("{text:?} is not CHANNEL:CLASS:WEIGHT, like *:1:3");
    let parts: Vec<&str> = text.split(':').collect();
    let [channel, class, weight] = parts.as_slice() else {
        return Err(wrong());
    };
    let any = |part: &str| part == "*";
    Ok(QueueLane {
        channel: match any(channel) {
            true => None,
            false => Some(channel.parse().map_err(|_| wrong())?),
        },
        class: match any(class) {
            true => None,
            false => Some(class.parse().map_err(|_| wrong())?),
        },
        weight: weight.parse().map_err(|_| wrong())?,
    })
}
