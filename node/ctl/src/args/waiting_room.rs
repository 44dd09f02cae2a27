//! Arguments of `onsale ctl queue`, which manages waiting rooms.
//!
//! Visitors who arrive before the sale opens wait in the *lobby*, and are shuffled at the opening. An admitted visitor
//! gets a *pass* to buy tickets. A *lane* is a separate queue with its own share of admissions.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};
use onsale_api::requests::{Ceiling, QueueLane, TrustPurpose};
use onsale_core::ids::SaleId;

#[derive(Subcommand, Debug)]
pub enum Queue {
    /// Enable a waiting room for an announced event. The waiting room then opens the sale.
    Enable(Enable),
    /// Show a waiting room's visitor counts, admission rate and lanes.
    Show {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Stop admitting visitors. They keep their positions.
    Pause {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Resume admitting visitors.
    Resume {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Change admission limits and lane weights. Omitted values are kept.
    Set(SetQueue),
    /// Make a waiting room fair, as a new one is: a slow lane for bots and for visitors who do not sign in, and one
    /// ticket limit for each inbox.
    Fair {
        /// Event ID or unique name.
        event: SaleId,
        /// Treat every visitor alike, however many places one person takes.
        #[arg(long)]
        off: bool,
    },
    /// Turn on the strictest defences against touts: sign-in and names before the draw, four tickets per person, no
    /// transfers.
    HighDemand {
        /// Event ID or unique name.
        event: SaleId,
        /// Stop asking for a sign-in and names, and allow transfers. Ticket limits and real-name tickets stay.
        #[arg(long)]
        off: bool,
    },
    /// Show a message to the visitors who are waiting.
    Message {
        /// Event ID or unique name.
        event: SaleId,
        /// The message, up to 600 bytes. An empty text removes it.
        text: String,
        /// Set only the translation into this language, such as zh. Without it, all translations are replaced.
        #[arg(long)]
        language: Option<String>,
    },
    /// Turn new visitors away, and continue admitting those who are waiting.
    Drain {
        /// Event ID or unique name.
        event: SaleId,
        /// Accept new visitors again.
        #[arg(long)]
        undo: bool,
    },
    /// Reschedule the lobby and the sale. Possible until the lobby closes.
    Move {
        /// Event ID or unique name.
        event: SaleId,
        /// Time at which the lobby opens, such as 2026-09-01T19:30:00Z.
        #[arg(long)]
        lobby_at: String,
        /// Time at which the lobby closes and the sale starts.
        #[arg(long)]
        opens_at: String,
    },
    /// Set the public random value (beacon) that the shuffle is waiting for.
    Beacon {
        /// Event ID or unique name.
        event: SaleId,
        /// 32 bytes in hexadecimal, such as the hash of a block mined after the lobby closed.
        beacon: String,
    },
    /// Remove a visitor who broke one of your rules.
    Remove {
        /// Event ID or unique name.
        event: SaleId,
        /// The partner's key for the visitor.
        visitor: String,
        /// Partner ID. Required if several partners use the same visitor key.
        #[arg(long)]
        partner: Option<u32>,
        /// Number of the rule, which is shown to the visitor and in the evidence.
        #[arg(long)]
        reason: u32,
    },
    /// List the parties that wait for tickets of an event without a waiting room.
    WaitingList {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Write the evidence of the shuffle to a file, for `onsale verify-queue`.
    Evidence {
        /// Event ID or unique name.
        event: SaleId,
        /// Output file.
        file: PathBuf,
    },
    /// Accept tokens that a partner signs for the event. Omit --public-key to stop accepting them.
    Trust {
        /// Event ID or unique name.
        event: SaleId,
        /// Partner ID, from `partners list`.
        #[arg(long)]
        partner: u32,
        /// The partner's Ed25519 public key: 32 bytes in hexadecimal.
        #[arg(long)]
        public_key: Option<String>,
        /// What the partner's tokens grant. Required with --public-key.
        #[arg(long, value_enum)]
        purpose: Option<TrustPurpose>,
    },
    /// List the keys that sign passes.
    Keys,
    /// Rotate the key that signs passes. Existing passes stay valid until the next rotation.
    RotateKey,
}

#[derive(ClapArgs, Debug)]
pub struct Enable {
    /// Event ID or unique name.
    pub event: SaleId,
    /// Time at which the lobby opens, such as 2026-09-01T19:30:00Z.
    #[arg(long)]
    pub lobby_at: String,
    /// Time at which the lobby closes and the sale starts.
    #[arg(long)]
    pub opens_at: String,
    /// Delay the shuffle until a public random value is set with `queue beacon`.
    #[arg(long)]
    pub beacon: bool,
    /// Time that an admitted visitor has to buy tickets.
    #[arg(long, value_name = "SECONDS", default_value_t = 600)]
    pub pass_ttl_s: u32,
    /// Maximum number of tickets per admitted visitor. The default is 8, or 4 once tickets are scarce.
    #[arg(long)]
    pub pass_tickets: Option<u16>,
    /// Maximum number of visitors admitted per minute.
    #[arg(long)]
    pub per_minute: Option<u32>,
    /// Maximum number of admitted visitors with an unused pass.
    #[arg(long, value_name = "VISITORS")]
    pub max_active: Option<u32>,
    /// Slow admissions while the p99 latency of holds exceeds this many milliseconds.
    #[arg(long, default_value_t = 250)]
    pub hold_ms: u32,
    /// Lane as CHANNEL:CLASS:WEIGHT, such as `*:1:3`, where `*` matches anything. Can be repeated. A visitor joins the
    /// first matching lane.
    #[arg(long = "lane", value_parser = lane)]
    pub lanes: Vec<QueueLane>,
    /// Treat every visitor alike, as `queue fair --off` does. Touts then get most tickets.
    #[arg(long)]
    pub no_fairness: bool,
    /// Turn on the strictest defences against touts, as `queue high-demand` does.
    #[arg(long)]
    pub high_demand: bool,
}

#[derive(ClapArgs, Debug)]
pub struct SetQueue {
    /// Event ID or unique name.
    pub event: SaleId,
    /// Maximum number of visitors admitted per minute. Use `none` for no limit.
    #[arg(long)]
    pub per_minute: Option<Ceiling>,
    /// Maximum number of admitted visitors with an unused pass. Use `none` for no limit.
    #[arg(long, value_name = "VISITORS")]
    pub max_active: Option<Ceiling>,
    /// Slow admissions while the p99 latency of holds exceeds this many milliseconds.
    #[arg(long)]
    pub hold_ms: Option<u32>,
    /// Lane weights in the order of `queue show`, such as 3,1.
    #[arg(long, value_delimiter = ',')]
    pub weights: Vec<u16>,
}

fn lane(text: &str) -> Result<QueueLane, String> {
    let invalid = || format!("{text:?} is not CHANNEL:CLASS:WEIGHT, such as *:1:3");
    let parts: Vec<&str> = text.split(':').collect();
    let [channel, class, weight] = parts.as_slice() else {
        return Err(invalid());
    };
    let channel = (*channel != "*").then(|| channel.parse());
    let class = (*class != "*").then(|| class.parse());
    Ok(QueueLane {
        channel: channel.transpose().map_err(|_| invalid())?,
        class: class.transpose().map_err(|_| invalid())?,
        weight: weight.parse().map_err(|_| invalid())?,
    })
}
