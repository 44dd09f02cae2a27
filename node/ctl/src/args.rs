//! The nouns and verbs of `onsale ctl` and their arguments.

mod events;
mod waiting_room;

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};

pub use self::waiting_room::{Arm, Ceiling, Queue, SetQueue};
pub use events::{
    Apply, Change, ChannelChange, Create, EditListing, Events, RuleChanges, Seats, SetRules,
};

const GLOBAL: &str = "Global options";

/// Manage a cluster through any of its nodes.
#[derive(ClapArgs, Debug)]
pub struct Args {
    /// URL of any node's HTTP API.
    #[arg(
        long,
        global = true,
        help_heading = GLOBAL,
        env = "ONSALE_URL",
        default_value = "http://127.0.0.1:7200"
    )]
    pub url: String,
    /// API key.
    #[arg(
        long,
        global = true,
        help_heading = GLOBAL,
        env = "ONSALE_KEY",
        hide_env_values = true,
        default_value = "",
        hide_default_value = true
    )]
    pub key: String,
    /// CA certificate (PEM) used to verify the node. Defaults to the system trust store.
    #[arg(
        long = "ca-cert",
        alias = "authority",
        env = "ONSALE_CA_CERT",
        global = true,
        help_heading = GLOBAL,
        value_name = "FILE"
    )]
    pub authority: Option<PathBuf>,
    /// Authenticate with a client certificate: the directory created by `onsale certs caller`.
    #[arg(
        long,
        global = true,
        help_heading = GLOBAL,
        env = "ONSALE_CERTIFICATE",
        value_name = "DIR"
    )]
    pub certificate: Option<PathBuf>,
    /// Print JSON instead of tables.
    #[arg(long, global = true, help_heading = GLOBAL)]
    pub json: bool,
    /// Safely retry a command whose outcome is unknown, using the key (a UUIDv7) that it printed.
    #[arg(long, global = true, help_heading = GLOBAL, value_name = "UUID")]
    pub idempotency_key: Option<String>,
    #[command(subcommand)]
    pub noun: Noun,
}

#[derive(Subcommand, Debug)]
pub enum Noun {
    /// Create events and control their sales.
    Events {
        #[command(subcommand)]
        verb: Events,
    },
    /// Repeat an event on further dates, and change the performances together.
    #[command(subcommand)]
    Series(crate::series::Series),
    /// Validate and convert seating plans. Works offline.
    Plan {
        #[command(subcommand)]
        verb: Plan,
    },
    /// Validate, preview and set price lists.
    Prices {
        #[command(subcommand)]
        verb: Prices,
    },
    /// Verify ticket codes.
    Tickets {
        #[command(subcommand)]
        verb: Tickets,
    },
    /// Inspect pending payments, pending refunds and unmatched funds.
    Payments {
        #[command(subcommand)]
        verb: Payments,
    },
    /// List awaited bank transfers, and pay them from a bank statement.
    BankTransfers {
        #[command(subcommand)]
        verb: crate::bank_transfers::BankTransfers,
    },
    #[command(flatten)]
    AfterSaleCommand(crate::after_sale::AfterSaleCommand),
    /// Manage the ledger, settlement and reconciliation.
    #[command(subcommand)]
    Money(crate::ledger::Money),
    /// Search and export the audit log, and create signed checkpoints.
    #[command(subcommand)]
    Audit(super::audit::Audit),
    /// Generate, import, list and remove promo codes.
    #[command(subcommand)]
    Codes(super::promo_codes::Codes),
    /// Lease seats to an offline box office, and sell them.
    #[command(subcommand)]
    Leases(super::leases::Leases),
    /// Manage personal data: purposes, retention, export and erasure.
    #[command(subcommand)]
    Privacy(super::privacy::Privacy),
    /// Check and rotate the master key, and revoke links after a leak.
    #[command(subcommand)]
    MasterKey(super::master_key::Verb),
    /// Find, cancel and reinstate orders. Searches use the index of the node at --url.
    Orders {
        #[command(subcommand)]
        verb: Orders,
    },
    /// Find and release holds. Searches use the index of the node at --url.
    Holds {
        #[command(subcommand)]
        verb: Holds,
    },
    /// Manage waiting rooms and the keys that sign their passes.
    Queue {
        #[command(subcommand)]
        verb: Queue,
    },
    /// Manage the name, logo, contact and texts that buyers see of an organiser.
    #[command(subcommand)]
    Profile(crate::profile::Verb),
    /// Manage the logos and pictures that the cluster stores.
    #[command(subcommand)]
    Uploads(crate::uploads::Verb),
    /// Manage sales partners.
    Partners {
        #[command(subcommand)]
        verb: Partners,
    },
    /// Manage API keys and user accounts.
    Keys {
        #[command(subcommand)]
        verb: Keys,
    },
    /// Add, inspect, replace and remove nodes.
    Nodes {
        #[command(subcommand)]
        verb: Nodes,
    },
    /// Manage a standby site, and fail over to it.
    #[command(subcommand)]
    Standby(super::standby::Verb),
    /// Show the progress of an upgrade, or finish it.
    Upgrade {
        #[command(subcommand)]
        verb: Option<Upgrade>,
    },
    /// Restart or upgrade nodes one at a time, and stop at the first problem.
    Rollout(super::rollout::Rollout),
    /// Roll out feature flags to a percentage of buyers, with automatic rollback.
    #[command(subcommand, name = "flags", alias = "release")]
    Release(crate::feature_flags::Release),
    /// Shed load by temporarily rejecting classes of partner calls, or show what is being shed.
    Shed(crate::shedding::Shed),
    /// Manage the circuit breakers of payment providers, CAPTCHA services and notification destinations.
    #[command(subcommand)]
    Breakers(crate::shedding::Breakers),
    /// Show the nodes' clocks, or confirm a provisional time.
    Clock {
        #[command(subcommand)]
        verb: Option<crate::clock::Clock>,
    },
    /// Manage Raft groups: the root group (0) and the sale groups.
    Groups {
        #[command(subcommand)]
        verb: Groups,
    },
    /// Show a live dashboard of problems, node load and sales. Press q to quit.
    Top(super::top::Top),
    /// Show the internal state of an event's sale, for debugging.
    Observe {
        /// Event ID or unique name.
        #[arg(value_name = "EVENT")]
        sale: u64,
    },
}

#[derive(Subcommand, Debug)]
pub enum Plan {
    /// Validate a seating plan, and show a summary or the location of the first error.
    Check {
        /// Seating plan: a TOML sketch, a seat list (CSV or XLSX), or JSON in the format of seats.pretix.eu.
        file: PathBuf,
        /// Assign new IDs to seats with duplicate IDs, and list them.
        #[arg(long)]
        dedupe: bool,
        /// Focal point for best-available seats: a name in the plan, or X,Y.
        #[arg(long, value_name = "NAME|X,Y")]
        stage: Option<String>,
    },
    /// Print a sketch or a seat list as a seating plan in JSON.
    Convert {
        /// A TOML sketch, a seat list (CSV or XLSX), or JSON in the format of seats.pretix.eu.
        file: PathBuf,
        /// Assign new IDs to seats with duplicate IDs.
        #[arg(long)]
        dedupe: bool,
        /// Leave out the fields that only Onsale reads.
        #[arg(long)]
        pretix: bool,
    },
}

#[derive(Subcommand, Debug)]
pub enum Prices {
    /// Validate a price list, and show a summary or every error with its line and column.
    Check {
        /// Price list (TOML), such as `config/prices/theatre.toml`.
        file: PathBuf,
        /// Also compare its categories and sections with those of this seating plan.
        #[arg(long)]
        plan: Option<PathBuf>,
    },
    /// Preview the price of a cart, with its discounts, fees and tax.
    Explain(Explain),
    /// Set an event's price list. Existing holds and orders keep their prices.
    #[command(name = "set", alias = "put")]
    Put {
        /// Event ID or unique name.
        event: u64,
        /// Price list (TOML), such as `config/prices/theatre.toml`.
        file: PathBuf,
    },
    /// Show an event's revenue by category, ticket type and channel.
    Earned {
        /// Event ID or unique name.
        event: u64,
    },
    /// Print an event's price list as it was uploaded.
    Show {
        /// Event ID or unique name.
        event: u64,
        /// Print this version instead of the current one. Versions start at 1.
        #[arg(long)]
        version: Option<u32>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Payments {
    /// List pending payments, pending refunds and unmatched funds.
    List {
        /// Event ID or unique name. Omit it to list payments received for unknown events.
        event: Option<u64>,
    },
    /// Show an order's charges and the state of their refunds.
    Show {
        /// Event ID or unique name.
        event: u64,
        /// Order ID.
        order: String,
    },
    /// Ask the provider again for refunds that have stopped.
    RetryRefund {
        /// Event ID or unique name.
        event: u64,
        /// Order ID, from `payments list`.
        #[arg(required_unless_present = "all")]
        order: Option<String>,
        /// Retry every stopped refund that `payments list` shows.
        #[arg(long, conflicts_with_all = ["order", "charge"])]
        all: bool,
        /// The provider's charge ID, if the order has several.
        #[arg(long)]
        charge: Option<String>,
    },
    /// Record a refund that was made another way, so that the provider is not asked for it.
    RecordRefund {
        /// Event ID or unique name.
        event: u64,
        /// Order ID, from `payments list`.
        order: String,
        /// How the buyer was paid: from your own funds, or in the provider's dashboard.
        #[arg(long, value_parser = [
            clap::builder::PossibleValue::new("bank").help("You paid from your own funds"),
            clap::builder::PossibleValue::new("provider").help("You refunded in the provider's dashboard"),
        ], ignore_case = true)]
        method: String,
        /// The amount, such as 12.50. The default is all that is due.
        #[arg(long)]
        amount: Option<String>,
        /// The ID of the transfer or refund, without personal data.
        #[arg(long)]
        reference: Option<String>,
        /// The provider's charge ID, if the order has several.
        #[arg(long)]
        charge: Option<String>,
        /// Record it although the provider is still asked for it, or the charge is disputed.
        #[arg(long)]
        force: bool,
    },
    /// Refund an unmatched payment.
    Refund {
        /// Event ID or unique name.
        event: u64,
        /// Order ID, from `payments list`.
        order: String,
        /// The provider's charge ID, from `payments list`.
        charge: String,
    },
}

#[derive(Subcommand, Debug)]
pub enum Tickets {
    /// Verify a ticket code without checking the ticket in. Exits with 1 if it is not valid.
    Check {
        /// Event ID or unique name.
        event: u64,
        /// The text in the ticket's QR code.
        code: String,
        /// Exit with 0 for an invalid ticket too, so that only a failed request stops a script.
        #[arg(long)]
        exit_zero: bool,
    },
    /// Print the public key that scanners use to verify the event's codes.
    Key {
        /// Event ID or unique name.
        event: u64,
    },
}

#[derive(ClapArgs, Debug)]
pub struct Explain {
    /// Price list (TOML), such as `config/prices/theatre.toml`.
    pub file: PathBuf,
    /// Event ID or unique name. Uses its seating plan, start time, add-ons, promo codes and remaining budgets, as a hold
    /// would. Without it, only the file is read.
    #[arg(long)]
    pub event: Option<u64>,
    /// Tickets as `CATEGORY[:TYPE[:COUNT[:SECTION]]]`, such as Stalls:child:2. The type defaults to the first in the
    /// list. Without a section, no section rules apply. Can be repeated.
    #[arg(long = "ticket", required = true, value_name = "TICKETS")]
    pub tickets: Vec<String>,
    /// Time of purchase, such as 2026-09-01T19:30:00+02:00. Defaults to now.
    #[arg(long)]
    pub at: Option<String>,
    /// Start time of the event, for rules that depend on the day or hour.
    #[arg(long)]
    pub starts_at: Option<String>,
    /// Sales channel.
    #[arg(long)]
    pub channel: Option<u16>,
    /// The buyer's membership class.
    #[arg(long)]
    pub member: Option<String>,
    /// Promo code. Can be repeated.
    #[arg(long = "code")]
    pub codes: Vec<String>,
    /// Number of tickets already sold in each tier.
    #[arg(long, default_value_t = 0)]
    pub sold: u32,
    /// Number of earlier orders in which the buyer used each discount.
    #[arg(long, default_value_t = 0)]
    pub used: u32,
}

#[derive(ClapArgs, Debug, Default)]
pub struct Search {
    /// Filter by event ID or unique name.
    #[arg(long)]
    pub event: Option<u64>,
    /// Filter by partner ID.
    #[arg(long)]
    pub partner: Option<u32>,
    /// Filter by buyer: the partner's key for the buyer, or a UUID.
    #[arg(long)]
    pub buyer: Option<String>,
    /// Filter by state. Orders are paid or cancelled. Holds are held, released, expired or confirmed.
    #[arg(long)]
    pub state: Option<String>,
    /// Only those placed at or after this time, such as 2026-09-01T19:30Z.
    #[arg(long)]
    pub from: Option<String>,
    /// Only those placed before this time.
    #[arg(long)]
    pub to: Option<String>,
    /// Page token from the previous result (`next_page`).
    #[arg(long)]
    pub page: Option<String>,
    /// Results per page, from 1 to 1,000.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub page_size: Option<u32>,
}

#[derive(Subcommand, Debug)]
pub enum Orders {
    /// Search orders.
    List(Search),
    /// Show an order.
    Show {
        /// Order ID (a UUID).
        order: String,
    },
    /// Cancel an order on behalf of its partner. The seats are released, and the partner refunds the buyer.
    Cancel(InItsPartnersName),
    /// Reapply orders, refunds and scans from after a restore point. Reports conflicting orders and blocks their seats.
    /// Safe to repeat.
    Reinstate(super::reinstate::Args),
}

#[derive(ClapArgs, Debug)]
pub struct InItsPartnersName {
    /// ID of the order or hold (a UUID).
    pub id: String,
    /// Event ID or unique name. Needed only if the ID is not in the index of the node at --url.
    #[arg(long)]
    pub event: Option<u64>,
}

#[derive(Subcommand, Debug)]
pub enum Holds {
    /// Search holds.
    List(Search),
    /// Show a hold.
    Show {
        /// Hold ID (a UUID).
        hold: String,
    },
    /// Release a hold on behalf of its partner. The seats become available immediately.
    Release(InItsPartnersName),
}

#[derive(Subcommand, Debug)]
pub enum Partners {
    /// List partners.
    List,
    /// Add a partner. Then create its API key with `keys add --partner ID`.
    Add {
        /// Partner name.
        name: String,
        /// Partner ID. Defaults to the next unused ID.
        #[arg(long)]
        id: Option<u32>,
        /// Sales channel whose quotas apply to the partner. Defaults to the partner ID.
        #[arg(long)]
        channel: Option<u16>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Keys {
    /// List keys, without their secrets.
    List,
    /// Create an API key or a user account. The secret is shown only once.
    Add {
        /// Create a key for this partner ID.
        #[arg(long, required_unless_present_any = ["operator", "role"])]
        partner: Option<u32>,
        /// Create a key with the operator role.
        #[arg(long, conflicts_with_all = ["partner", "role"])]
        operator: bool,
        /// Role: scanner, box-office, organiser, operator, sre, auditor or partner.
        #[arg(long)]
        role: Option<String>,
        /// Restrict the key to this organiser's events.
        #[arg(long, value_name = "NAME")]
        organiser: Option<String>,
        /// Time at which the key becomes valid, such as 2026-09-01T08:00+02:00.
        #[arg(long, value_name = "TIME")]
        from: Option<String>,
        /// Time at which the key expires.
        #[arg(long, value_name = "TIME")]
        until: Option<String>,
        /// Label that identifies the key's holder in `keys list`.
        #[arg(long, value_name = "NAME")]
        holder: Option<String>,
        /// Create a user account with this username. The password is read from ONSALE_PASSWORD, or generated and shown
        /// once.
        #[arg(long, value_name = "NAME")]
        log_in: Option<String>,
        /// For a venue's own box office: handle the orders of all partners.
        #[arg(long)]
        all_orders: bool,
        /// For an outside point of sale: handle only the orders of its partner.
        #[arg(long, conflicts_with = "all_orders")]
        own_orders: bool,
    },
    /// Revoke a key immediately.
    Revoke {
        /// Key ID, from `keys list`.
        key_id: String,
        /// Also revoke the keys and users that it created, directly or through others.
        #[arg(long)]
        with_created: bool,
    },
}

#[derive(Subcommand, Debug)]
pub enum Nodes {
    /// List nodes with their state and addresses.
    List,
    /// Add a node to the cluster. It hosts no sales until you run `nodes promote`.
    Join {
        /// ID of the new node (`node.id` in its configuration).
        node: u64,
        /// Address for traffic between nodes, as HOST:PORT.
        #[arg(long)]
        peer_address: String,
        /// Address of its gRPC API, as HOST:PORT.
        #[arg(long)]
        partner_address: String,
        /// Address of its HTTP API, as HOST:PORT.
        #[arg(long)]
        http_address: String,
    },
    /// Create a single-use invitation for `onsale certs accept` on a new node. It expires after one hour.
    Invite {
        /// ID of the new node.
        node: u64,
        /// CA directory created by `onsale certs init`.
        #[arg(long, value_name = "DIR", default_value = "certs")]
        certs: PathBuf,
        /// Host name or IP address that clients use to reach the node. Can be repeated.
        #[arg(long = "host", value_name = "NAME")]
        hosts: Vec<String>,
    },
    /// Allow a node to host sales and vote, once it responds and has caught up.
    Promote {
        /// Node ID, from `nodes list`.
        node: u64,
    },
    /// Move leadership and replicas off a node before maintenance or removal. The node keeps any votes that the cluster
    /// needs.
    Drain {
        /// Node ID, from `nodes list`.
        node: u64,
    },
    /// Readmit a node that lost its data and runs on an empty data directory. Repeat the command to see its progress.
    Replace {
        /// Node ID, from `nodes list`.
        node: u64,
        /// The node's peer address, if it has changed.
        #[arg(long, value_name = "HOST:PORT")]
        at: Option<String>,
    },
    /// Record a node's new addresses after restarting it with them. Change one node at a time.
    SetAddress {
        /// Node ID, from `nodes list`.
        node: u64,
        /// Address for traffic between nodes.
        #[arg(long, value_name = "HOST:PORT")]
        peer_address: String,
        /// Address of its gRPC API. Defaults to the node's configured address.
        #[arg(long, value_name = "HOST:PORT")]
        partner_address: Option<String>,
        /// Address of its HTTP API. Defaults to the node's configured address.
        #[arg(long, value_name = "HOST:PORT")]
        http_address: Option<String>,
    },
    /// Recover from the permanent loss of a majority of nodes. Point --url at a surviving node.
    Recover {
        /// IDs of the nodes whose data is lost, such as 2,3.
        #[arg(long, required = true, value_name = "NODES", value_delimiter = ',')]
        lost: Vec<u64>,
        /// Accept that orders stored only on the lost nodes are gone, and that their seats go on sale again.
        #[arg(long)]
        accept_data_loss: bool,
        /// Accept the loss of an event that the command has reported. Can be repeated.
        #[arg(long, value_name = "EVENT")]
        lose_event: Vec<u64>,
    },
    /// Permanently remove a drained node.
    Remove {
        /// Node ID, from `nodes list`.
        node: u64,
        /// Remove it even if the cluster then tolerates fewer failures, as when three nodes become two.
        #[arg(long)]
        accept_reduced_redundancy: bool,
    },
    /// Show a node's log filter, or change it until the node restarts.
    LogFilter {
        /// Node ID, from `nodes list`.
        node: u64,
        /// Default level followed by TARGET=LEVEL pairs, such as `info,onsale::grpc=debug`.
        filter: Option<String>,
    },
    /// Show a node's trace sampling ratio, or change it until the node restarts.
    Sampling {
        /// Node ID, from `nodes list`.
        node: u64,
        /// Ratio from 0 to 1. For example, 0.01 traces one call in a hundred.
        ratio: Option<f64>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Upgrade {
    /// Enable the new version's features. Every node must run it, and you cannot downgrade afterwards.
    Finish {
        /// List the events whose behaviour would change, and change nothing.
        #[arg(long)]
        dry_run: bool,
    },
}

#[derive(Subcommand, Debug)]
pub enum Groups {
    /// List groups with their leaders and replicas.
    List,
    /// Transfer a group's leadership to another of its nodes.
    Transfer {
        /// Group ID, from `groups list`.
        group: u32,
        /// ID of the new leader.
        to: u64,
    },
    /// Take a snapshot of a group on the node at --url.
    Snapshot {
        /// Group ID, from `groups list`.
        group: u32,
    },
    /// Rebuild a diverged, stopped replica on the node at --url from the other replicas.
    Rebuild {
        /// Group ID, from `groups list`.
        group: u32,
    },
}
