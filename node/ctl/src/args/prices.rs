//! Arguments of `onsale ctl prices`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};
use onsale_core::ids::SaleId;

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
    Set {
        /// Event ID or unique name.
        event: SaleId,
        /// Price list (TOML), such as `config/prices/theatre.toml`.
        file: PathBuf,
    },
    /// Show an event's revenue by category, ticket type and channel.
    Earned {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Print an event's price list as it was uploaded.
    Show {
        /// Event ID or unique name.
        event: SaleId,
        /// Print this version instead of the current one. Versions start at 1.
        #[arg(long)]
        version: Option<u32>,
    },
}

#[derive(ClapArgs, Debug)]
pub struct Explain {
    /// Price list (TOML), such as `config/prices/theatre.toml`.
    pub file: PathBuf,
    /// Event ID or unique name. Uses its seating plan, start time, add-ons, promo codes and remaining budgets, as a hold
    /// would. Without it, only the file is read.
    #[arg(long)]
    pub event: Option<SaleId>,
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
