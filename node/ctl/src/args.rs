//! The nouns and verbs of `onsale ctl` and their arguments.

mod events;
mod waiting_room;

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};

pub use self::waiting_room::{Arm, Ceiling, Queue, SetQueue};
pub use events::{Apply, Change, ChannelChange, Create, Events, RuleChanges, Seats, SetRules};

/// Manage a cluster through any of its nodes.
#[derive(ClapArgs, Debug)]
pub struct Args {
    /// HTTP address of any node.
    #[arg(
        long,
        global = true,
        env = "ONSALE_URL",
        default_value = "http://127.0.0.1:7200"
    )]
    pub url: String,
    /// An operator's key.
    #[arg(
        long,
        global = true,
        env = "ONSALE_KEY",
        hide_env_values = true,
        default_value = ""
    )]
    pub key: String,
    /// Who signed the node's certificate, a PEM file like certs/nodes.pem; without it whom this machine trusts.
    #[arg(long, global = true, env = "ONSALE_AUTHORITY", value_name = "FILE")]
    pub authority: Option<PathBuf>,
    /// Show this certificate instead of a key: the folder that `onsale certs caller` made.
    #[arg(long, global = true, env = "ONSALE_CERTIFICATE", value_name = "DIR")]
    pub certificate: Option<PathBuf>,
    /// Print JSON instead of tables.
    #[arg(long, global = true)]
    pub json: bool,
    /// Repeat a command whose outcome is unknown: the key it printed, a UUIDv7.
    #[arg(long, global = true, value_name = "UUID")]
    pub idempotency_key: Option<String>,
    #[command(subcommand)]
    pub noun: Noun,
}

#[derive(Subcommand, Debug)]
pub enum Noun {
    /// Events and their sales.
    Events {
        #[command(subcommand)]
        verb: Events,
    },
    /// Seating plans. Needs no node.
    Plan {
        #[command(subcommand)]
        verb: Plan,
    },
    /// Price lists: check them, and sell events by them.
    Prices {
        #[command(subcommand)]
        verb: Prices,
    },
    /// Tickets at the door.
    Tickets {
        #[command(subcommand)]
        verb: Tickets,
    },
    /// Money from payment providers that is not at rest.
    Payments {
        #[command(subcommand)]
        verb: Payments,
    },
    #[command(flatten)]
    AfterSaleCommand(crate::after_sale::AfterSaleCommand),
    /// Books, settlement and reconciliation.
    #[command(subcommand)]
    Money(crate::ledger::Money),
    /// Who changed what, and signed checkpoints over it.
    #[command(subcommand)]
    Audit(super::audit::Audit),
    /// Seats that a box office sells without a network.
    #[command(subcommand)]
    Leases(super::leases::Leases),
    /// Personal data: purposes, retention, export and erasure.
    #[command(subcommand)]
    Privacy(super::privacy::Privacy),
    /// Orders, from the index of the node at --url.
    Orders {
        #[command(subcommand)]
        verb: Orders,
    },
    /// Holds, from the index of the node at --url.
    Holds {
        #[command(subcommand)]
        verb: Holds,
    },
    /// Waiting rooms, and the keys that sign their passes.
    Queue {
        #[command(subcommand)]
        verb: Queue,
    },
    /// Channel partners.
    Partners {
        #[command(subcommand)]
        verb: Partners,
    },
    /// API keys of partners and operators.
    Keys {
        #[command(subcommand)]
        verb: Keys,
    },
    /// Nodes of the cluster.
    Nodes {
        #[command(subcommand)]
        verb: Nodes,
    },
    /// A second site that follows every group and can take over.
    #[command(subcommand)]
    Standby(super::standby::Verb),
    /// Show how far an upgrade to a new version has come, or finish it.
    Upgrade {
        #[command(subcommand)]
        verb: Option<Upgrade>,
    },
    /// Restart or upgrade one node after the other by a command of yours, and stop at the first trouble.
    Rollout(super::rollout::Rollout),
    /// Behaviours for a share of the buyers, from 1 %, with automatic return.
    #[command(subcommand)]
    Release(crate::feature_flags::Release),
    /// Have all nodes refuse classes of partners' calls for a time, or show what is shed.
    Shed(crate::shedding::Shed),
    /// Breakers of payment providers, CAPTCHA services and the destinations of letters.
    #[command(subcommand)]
    Breakers(crate::shedding::Breakers),
    /// Raft groups: the root group (0) and the sale groups.
    Groups {
        #[command(subcommand)]
        verb: Groups,
    },
    /// Watch the cluster live: what needs attention, the load of each node, and how events sell.
    Top(super::top::Top),
    /// Show the state of a sale's actor, for debugging.
    Observe {
        /// The event's number, as `events list` shows it.
        sale: u64,
    },
}

#[derive(Subcommand, Debug)]
pub enum Plan {
    /// Check a plan file: its seats and categories, or the place of its first fault.
    Check {
        /// The plan, in the JSON format of seats.pretix.eu.
        file: PathBuf,
        /// Give new ids to seats that share one, and list them.
        #[arg(long)]
        dedupe: bool,
        /// What best seats are close to: a name in the plan, or X,Y.
        #[arg(long, value_name = "NAME|X,Y")]
        stage: Option<String>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Prices {
    /// Check a price list: what it says, or every fault with its line and column.
    Check {
        /// The list, in TOML like `config/prices/theatre.toml`.
        file: PathBuf,
        /// Also compare its categories and sections with those of this seating plan.
        #[arg(long)]
        plan: Option<PathBuf>,
    },
    /// Tell what tickets cost together, and why.
    Explain(Explain),
    /// Sell an event by a price list from now on. Holds and orders keep the price they have.
    Put {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// The list, in TOML like `config/prices/theatre.toml`.
        file: PathBuf,
    },
    /// Show what an event's paid orders have brought in, by category, type of ticket and channel.
    Earned {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
    /// Print the price list by which an event is sold, as it was put.
    Show {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// An earlier list, counted from 1 on.
        #[arg(long)]
        version: Option<u32>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Payments {
    /// List what is awaited, what goes back, and money that fits no order.
    List {
        /// The event's number, as `events list` shows it. Without it: money for events that there are not.
        event: Option<u64>,
    },
    /// Send money back that fits no order.
    Refund {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// The order's id, as `payments list` shows it.
        order: String,
        /// The provider's name for the money, as `payments list` shows it.
        charge: String,
    },
}

#[derive(Subcommand, Debug)]
pub enum Tickets {
    /// Check a code as a scanner read it. Notes nothing: it may be checked again.
    Check {
        /// The event's number, as `events list` shows it.
        event: u64,
        /// The text in the ticket's QR code.
        code: String,
    },
    /// Print the key by which scanners know the event's codes.
    Key {
        /// The event's number, as `events list` shows it.
        event: u64,
    },
}

#[derive(ClapArgs, Debug)]
pub struct Explain {
    /// The list, in TOML like `config/prices/theatre.toml`.
    pub file: PathBuf,
    /// Tickets as CATEGORY[:TYPE[:COUNT[:SECTION]]], like Stalls:child:2. Without a type they are of the list's first, without
    /// a section in one that no rule names.
    #[arg(long = "ticket", required = true, value_name = "TICKETS")]
    pub tickets: Vec<String>,
    /// When they are bought, like 2026-09-01T19:30:00+02:00; without it now.
    #[arg(long)]
    pub at: Option<String>,
    /// When the event starts, like 2026-09-06T14:30:00+02:00: some rules are for certain days and hours.
    #[arg(long)]
    pub starts_at: Option<String>,
    /// The sales channel.
    #[arg(long)]
    pub channel: Option<u16>,
    /// The buyer's class of membership.
    #[arg(long)]
    pub member: Option<String>,
    /// A code that the buyer gives.
    #[arg(long = "code")]
    pub codes: Vec<String>,
    /// How many tickets of each tier were sold before.
    #[arg(long, default_value_t = 0)]
    pub sold: u32,
    /// How many orders with each discount the buyer has had before.
    #[arg(long, default_value_t = 0)]
    pub used: u32,
}

#[derive(ClapArgs, Debug, Default)]
pub struct Search {
    /// Of this event.
    #[arg(long)]
    pub event: Option<u64>,
    /// Of this partner.
    #[arg(long)]
    pub partner: Option<u32>,
    /// Find a buyer's: by the key that the partner uses, or by a UUID.
    #[arg(long)]
    pub buyer: Option<String>,
    /// In this state.
    #[arg(long)]
    pub state: Option<String>,
    /// Placed at this time or later, like 2026-09-01T19:30.
    #[arg(long)]
    pub from: Option<String>,
    /// Placed before this time.
    #[arg(long)]
    pub to: Option<String>,
    /// Continue after an answer: its `next_page`.
    #[arg(long)]
    pub page: Option<String>,
    /// How many to list.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub page_size: Option<u32>,
}

#[derive(Subcommand, Debug)]
pub enum Orders {
    /// Search orders.
    List(Search),
    /// Show an order by its UUID.
    Show {
        /// The order's UUID.
        order: String,
    },
    /// Cancel an order for the partner that sold it. Its seats are free at once; the partner refunds the money.
    Cancel(InItsPartnersName),
    /// Bring back the orders, refunds and scans from after a restore point. Can be repeated; lists what no longer fits, and blocks its seats.
    Reinstate(super::reinstate::Args),
}

#[derive(ClapArgs, Debug)]
pub struct InItsPartnersName {
    /// Its UUID.
    pub id: String,
    /// Its event, if the index of the node at --url does not know it.
    #[arg(long)]
    pub event: Option<u64>,
}

#[derive(Subcommand, Debug)]
pub enum Holds {
    /// Search holds.
    List(Search),
    /// Show a hold by its UUID.
    Show {
        /// The hold's UUID.
        hold: String,
    },
    /// Release a hold for the partner that placed it. Its seats are free at once.
    Release(InItsPartnersName),
}

#[derive(Subcommand, Debug)]
pub enum Partners {
    /// List partners.
    List,
    /// Add a partner; `keys add --partner ID` then makes its key.
    Add {
        /// What the partner is called.
        name: String,
        /// Its number; without it the next free one.
        #[arg(long)]
        id: Option<u32>,
        /// The sales channel that its quotas count by; without it the partner's number.
        #[arg(long)]
        channel: Option<u16>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Keys {
    /// List keys, without their secrets.
    List,
    /// Make a key. It is shown only this once.
    Add {
        /// A key for this partner.
        #[arg(long, required_unless_present_any = ["operator", "role"])]
        partner: Option<u32>,
        /// A key for an operator.
        #[arg(long, conflicts_with_all = ["partner", "role"])]
        operator: bool,
        /// What it may do: scanner, box-office, organiser, operator, sre, auditor, or partner.
        #[arg(long)]
        role: Option<String>,
        /// Only for events of this organiser.
        #[arg(long, value_name = "NAME")]
        organiser: Option<String>,
        /// From when on it is good, like 2026-09-01T08:00+02:00.
        #[arg(long, value_name = "TIME")]
        from: Option<String>,
        /// Until when it is good.
        #[arg(long, value_name = "TIME")]
        until: Option<String>,
        /// Who has it, for whoever reads `keys list`.
        #[arg(long, value_name = "NAME")]
        holder: Option<String>,
        /// For a person who logs in by this name. The password is read from ONSALE_PASSWORD, or made and shown once.
        #[arg(long, value_name = "NAME")]
        log_in: Option<String>,
    },
    /// Revoke a key at once.
    Revoke {
        /// The key's id, as `keys list` shows it.
        key_id: String,
    },
}

#[derive(Subcommand, Debug)]
pub enum Nodes {
    /// List nodes with their state and addresses.
    List,
    /// Add a node. It carries nothing until `nodes promote`.
    Join {
        /// The new node's number, as its own configuration has it.
        node: u64,
        /// HOST:PORT where it answers other nodes.
        #[arg(long)]
        peer_address: String,
        /// HOST:PORT where it answers partners.
        #[arg(long)]
        partner_address: String,
        /// HOST:PORT where it answers operators.
        #[arg(long)]
        http_address: String,
    },
    /// Invite a node: print what `onsale certs accept` takes on its machine, once and within an hour.
    Invite {
        /// The new node's number.
        node: u64,
        /// The folder of the authorities, as `onsale certs init` made it.
        #[arg(long, value_name = "DIR", default_value = "certs")]
        certs: PathBuf,
        /// By what partners and people will find the node; may be repeated.
        #[arg(long = "host", value_name = "NAME")]
        hosts: Vec<String>,
    },
    /// Let a node carry sales and vote, once it answers and has caught up.
    Promote {
        /// The node's number, as `nodes list` shows it.
        node: u64,
    },
    /// Move a node's leaderships and replicas to others, before it is patched or removed. It keeps the votes that the cluster needs.
    Drain {
        /// The node's number, as `nodes list` shows it.
        node: u64,
    },
    /// Take back a node that lost its data folder and runs on an empty one. Repeat the command to see its progress.
    Replace {
        /// The node's number, as `nodes list` shows it.
        node: u64,
        /// HOST:PORT where it answers other nodes, if that has changed.
        #[arg(long, value_name = "HOST:PORT")]
        at: Option<String>,
    },
    /// Record a node's new addresses, after it was restarted with them. Change one node at a time.
    SetAddress {
        /// The node's number, as `nodes list` shows it.
        node: u64,
        /// Where it answers other nodes.
        #[arg(long, value_name = "HOST:PORT")]
        peer_address: String,
        /// Where it answers partners [default: as the node is configured]
        #[arg(long, value_name = "HOST:PORT")]
        partner_address: Option<String>,
        /// Where it answers operators [default: as the node is configured]
        #[arg(long, value_name = "HOST:PORT")]
        http_address: Option<String>,
    },
    /// Continue from the surviving nodes after a majority is lost for good. Name a survivor with --url.
    Recover {
        /// The nodes whose data is gone, like 2,3.
        #[arg(long, required = true, value_name = "NODES", value_delimiter = ',')]
        lost: Vec<u64>,
        /// Accept that orders which only the lost nodes had are gone, and that their seats go on sale again.
        #[arg(long)]
        accept_data_loss: bool,
        /// Accept the loss of an event that the command has named; may be repeated.
        #[arg(long, value_name = "EVENT")]
        lose_event: Vec<u64>,
    },
    /// Remove a drained node for good.
    Remove {
        /// The node's number, as `nodes list` shows it.
        node: u64,
        /// Remove it even if the cluster then tolerates fewer failures, as when three nodes become two.
        #[arg(long)]
        accept_reduced_redundancy: bool,
    },
    /// Show what a node logs, or change it until the next start.
    LogFilter {
        /// The node's number, as `nodes list` shows it.
        node: u64,
        /// A level, then TARGET=LEVEL, like info,onsale::grpc=debug.
        filter: Option<String>,
    },
    /// Show the share of calls that a node traces at random, or change it until the next start.
    Sampling {
        /// The node's number, as `nodes list` shows it.
        node: u64,
        /// From 0 to 1: 0.01 is one in a hundred.
        ratio: Option<f64>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Upgrade {
    /// Turn on what came with the new version. Every node must run it, and none can go back afterwards.
    Finish,
}

#[derive(Subcommand, Debug)]
pub enum Groups {
    /// List groups with their leaders and replicas.
    List,
    /// Make another of a group's nodes its leader.
    Transfer {
        /// The group's number, as `groups list` shows it.
        group: u32,
        /// The node that is to lead.
        to: u64,
    },
    /// Take a snapshot of a group on the node at --url.
    Snapshot {
        /// The group's number, as `groups list` shows it.
        group: u32,
    },
    /// Rebuild the replica on the node at --url from the others, after it differed from them and was stopped.
    Rebuild {
        /// The group's number, as `groups list` shows it.
        group: u32,
    },
}
