//! The global options and top-level commands (nouns) of `onsale ctl`. Submodules define their subcommands (verbs).

mod access;
mod events;
mod nodes;
mod orders;
mod plans;
mod prices;
mod waiting_room;

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};
use onsale_core::ids::SaleId;

pub use self::access::{Keys, Partners};
pub use self::events::{
    Apply, Change, Create, EditListing, Events, Online, Relocate, Revise, RuleChanges, Seats, Sections, SetRules,
};
pub use self::nodes::{Groups, Nodes, Upgrade};
pub use self::orders::{Holds, OrderOrHold, Orders, Payments, Search, Tickets};
pub use self::plans::Plan;
pub use self::prices::{Explain, Prices};
pub use self::waiting_room::{Enable, Queue, SetQueue};

const GLOBAL: &str = "Global options";

/// Manage a cluster through any of its nodes.
#[derive(ClapArgs, Debug)]
pub struct Args {
    /// URL of any node's HTTP API.
    #[arg(long, global = true, help_heading = GLOBAL, env = "ONSALE_URL", default_value = "http://127.0.0.1:7200")]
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
    #[arg(long, env = "ONSALE_CA_CERT", global = true, help_heading = GLOBAL, value_name = "FILE")]
    pub ca_cert: Option<PathBuf>,
    /// Authenticate with a client certificate: the directory created by `onsale certs caller`.
    #[arg(long, global = true, help_heading = GLOBAL, env = "ONSALE_CERTIFICATE", value_name = "DIR")]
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
    /// Generate, import, list, share and remove promo codes.
    #[command(subcommand)]
    Codes(super::promo_codes::Codes),
    /// Lease seats to an offline box office, and sell them.
    #[command(subcommand)]
    Leases(super::leases::Leases),
    /// Manage personal data: purposes, retention, export and erasure.
    #[command(subcommand)]
    Privacy(super::privacy::Privacy),
    /// List, export and download invoices and credit notes.
    #[command(subcommand)]
    Invoices(super::invoices::Verb),
    /// Find, merge, correct, export and erase customers.
    #[command(subcommand)]
    Customers(super::customers::Verb),
    /// Import spreadsheets, and undo imports.
    #[command(subcommand)]
    Imports(super::imports::Verb),
    /// List, import and change memberships.
    #[command(subcommand)]
    Members(super::members::Verb),
    /// Decide who sells: invite agents, set allotments and commissions, and exclude partners.
    #[command(subcommand)]
    Agents(super::agents::Verb),
    /// List, find and block gift cards.
    #[command(subcommand)]
    GiftCards(super::gift_cards::Verb),
    /// Set up, test and watch the backup, and save its recovery file.
    #[command(subcommand)]
    Backup(super::backup::Verb),
    /// Check and rotate the master key, and revoke links after a leak.
    #[command(subcommand)]
    MasterKey(super::master_key::Verb),
    /// Find, cancel and reinstate orders.
    Orders {
        #[command(subcommand)]
        verb: Orders,
    },
    /// Find and release holds.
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
    /// Show the progress and the report of the last restore, recovery or forced takeover.
    #[command(subcommand)]
    Recovery(super::recovery::Verb),
    /// Show and resolve the work that is pending between events and organisers.
    #[command(subcommand)]
    Transactions(super::transactions::Verb),
    /// Show the progress of an upgrade, or finish it.
    Upgrade {
        #[command(subcommand)]
        verb: Option<Upgrade>,
    },
    /// Restart or upgrade nodes one at a time, and stop at the first problem.
    Rollout(super::rollout::Rollout),
    /// Roll out feature flags to a percentage of buyers, with automatic rollback.
    #[command(subcommand)]
    Flags(crate::feature_flags::Flags),
    /// Shed load by temporarily rejecting classes of partner calls, or show what is being shed.
    Shed(crate::shedding::Shed),
    /// Manage the circuit breakers of payment providers, CAPTCHA services and notification destinations.
    #[command(subcommand)]
    Breakers(crate::shedding::Breakers),
    /// Test an event's public URLs, payment accounts, email and backup. Exits with 1 if a step fails.
    Rehearse(crate::rehearsal::Rehearse),
    /// Show the nodes' clocks, or confirm a provisional time.
    Clock {
        #[command(subcommand)]
        verb: Option<crate::clock::Clock>,
    },
    /// List the settings that can lose money or disclose something, and fix them.
    Safety {
        #[command(subcommand)]
        verb: Option<crate::safety::Safety>,
    },
    /// Manage the actors that hold organisers' series, shared codes, cash sessions and halls.
    #[command(subcommand)]
    Organisers(crate::organisers::Verb),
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
        sale: SaleId,
    },
}
