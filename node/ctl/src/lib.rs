//! `onsale ctl`: the command-line client for the cluster's HTTP API. It prints tables or JSON. Checking seating plans
//! and price lists, and selling from a lease, work without a node.

#[macro_use]
mod terminal;

mod after_sale;
mod agents;
mod answers;
mod api;
mod apply;
mod args;
mod audit;
mod backup;
mod bank_transfers;
mod catalogue;
pub mod check_in;
mod client;
mod clock;
mod customers;
mod errors;
mod event_names;
mod events;
mod feature_flags;
mod files;
mod gift_cards;
mod hall_move;
mod imports;
mod invoices;
mod leases;
mod ledger;
mod listing;
mod mapping;
mod master_key;
mod members;
mod nodes;
mod online;
mod operations;
mod order_details;
mod organisers;
mod payments;
mod performance;
mod plans;
mod prices;
mod privacy;
mod problems;
mod profile;
mod promo_codes;
mod recovery;
mod rehearsal;
mod reinstate;
mod replacement;
mod reports;
mod revision;
mod rollout;
mod safety;
mod section_status;
mod series;
mod shedding;
mod standby;
mod tables;
mod tickets;
mod top;
mod transactions;
mod unchanged;
mod undelivered;
mod upgrade;
mod uploads;
mod venue_time;
pub mod verify_queue;
mod waiting_room;

#[cfg(test)]
mod tests;

use anyhow::Result;
pub use args::Args;
pub use event_names::EventNames;
use onsale_api::responses::Applied;
use onsale_auth::trust::Trust;
use serde::Serialize;

use self::args::Noun;
use self::client::Client;

/// A command's result, as JSON and as text.
struct Output {
    json: serde_json::Value,
    table: String,
    /// The reason, if the command changed nothing.
    unchanged: Option<String>,
}

impl Output {
    fn new<T: Serialize>(value: &T, table: String) -> Result<Output> {
        Ok(Output { json: serde_json::to_value(value)?, table, unchanged: None })
    }

    fn rendered<T: Serialize>(value: &T, render: impl FnOnce(&T) -> String) -> Result<Output> {
        Output::new(value, render(value))
    }

    /// Reports the `outcome` of a sale's command.
    fn applied(applied: &Applied, outcome: &str) -> Result<Output> {
        Output::new(applied, tables::applied(applied, outcome))
    }

    fn done(message: &str) -> Output {
        Output { json: serde_json::json!({ "done": message }), table: message.to_owned(), unchanged: None }
    }

    /// Marks a command that succeeded without effect. A bare acknowledgement would contradict that, so it is dropped.
    fn unchanged(mut self, reason: &str) -> Output {
        self.unchanged = Some(reason.to_owned());
        // A bare acknowledgement is an `Output::done`, or the API's `Applied` response, which has a log index.
        if self.json.get("done").is_some() || self.json.get("log_index").is_some() {
            self.table.clear();
        }
        self
    }

    fn unchanged_if(self, is_unchanged: bool, reason: &str) -> Output {
        if is_unchanged { self.unchanged(reason) } else { self }
    }
}

impl Args {
    /// Looks up the events that the command line names.
    pub fn look_up(&self, names: &EventNames) -> Result<()> {
        names.look_up(|| self.client())?;
        if let Some(event) = names.only_event().filter(|_| !self.json) {
            venue_time::use_event(&self.client()?, event);
        }
        Ok(())
    }

    fn client(&self) -> Result<Client> {
        let trust = Trust { ca_cert: self.ca_cert.as_deref(), client_dir: self.certificate.as_deref() };
        Client::new(&self.url, &self.key, trust, self.idempotency_key.as_deref())
    }
}

pub fn run(args: Args) -> Result<()> {
    let client = args.client()?;
    let Args { json, noun, .. } = args;
    let no_op = unchanged::reason(&client, &noun);
    let output = match noun {
        Noun::Events { verb } => events::run(&client, verb, json)?,
        Noun::Series(verb) => series::run(&client, verb, json)?,
        Noun::Plan { verb } => plans::run(verb)?,
        Noun::Prices { verb } => prices::run(&client, verb)?,
        Noun::Tickets { verb } => tickets::run(&client, verb, json)?,
        Noun::Payments { verb } => payments::run(&client, verb)?,
        Noun::AfterSaleCommand(noun) => after_sale::run(&client, noun)?,
        Noun::Money(verb) => ledger::run(&client, verb, json)?,
        Noun::BankTransfers { verb } => bank_transfers::run(&client, verb, json)?,
        Noun::Audit(verb) => audit::run(&client, verb)?,
        Noun::Codes(verb) => promo_codes::run(&client, verb)?,
        Noun::Leases(verb) => leases::run(&client, verb)?,
        Noun::Orders { verb } => operations::orders(&client, verb, json)?,
        Noun::Holds { verb } => operations::holds(&client, verb, json)?,
        Noun::Safety { verb } => safety::run(&client, verb)?,
        Noun::Backup(verb) => backup::run(&client, verb)?,
        Noun::MasterKey(verb) => master_key::run(&client, verb)?,
        Noun::Invoices(command) => invoices::run(&client, command)?,
        Noun::Customers(verb) => customers::run(&client, verb)?,
        Noun::Imports(verb) => imports::run(&client, verb)?,
        Noun::Agents(verb) => agents::run(&client, verb)?,
        Noun::GiftCards(args) => gift_cards::run(&client, args)?,
        Noun::Members(verb) => members::run(&client, verb)?,
        Noun::Privacy(verb) => privacy::run(&client, verb)?,
        Noun::Queue { verb } => waiting_room::run(&client, verb)?,
        Noun::Profile(verb) => profile::run(&client, verb)?,
        Noun::Uploads(verb) => uploads::run(&client, verb)?,
        Noun::Partners { verb } => operations::partners(&client, verb)?,
        Noun::Keys { verb } => operations::keys(&client, verb)?,
        Noun::Nodes { verb } => operations::nodes(&client, verb)?,
        Noun::Standby(verb) => standby::run(&client, verb)?,
        Noun::Recovery(verb) => recovery::run(&client, verb)?,
        Noun::Transactions(verb) => transactions::run(&client, verb)?,
        Noun::Upgrade { verb } => upgrade::run(&client, verb)?,
        Noun::Rollout(options) => rollout::run(&client, options)?,
        Noun::Flags(verb) => feature_flags::run(&client, verb)?,
        Noun::Clock { verb } => clock::run(&client, verb)?,
        Noun::Rehearse(options) => return rehearsal::run(&client, options, json),
        Noun::Shed(options) => shedding::shed(&client, options)?,
        Noun::Breakers(verb) => shedding::breakers(&client, verb)?,
        Noun::Organisers(verb) => organisers::run(&client, verb)?,
        Noun::Groups { verb } => operations::groups(&client, verb)?,
        Noun::Top(top) => match top::run(&client, top, json)? {
            Some(output) => output,
            None => return Ok(()),
        },
        Noun::Observe { sale } => operations::observe(&client, sale)?,
    };
    let output = output.unchanged_if(no_op.is_some(), no_op.unwrap_or_default());
    print(output, json)
}

fn print(output: Output, json: bool) -> Result<()> {
    let notice = output.unchanged.map(|reason| format!("Nothing was changed: {reason}."));
    if json {
        if let Some(notice) = notice {
            eprintln!("{notice}");
        }
        return terminal::print(&serde_json::to_string_pretty(&output.json)?, json);
    }
    let text = match notice {
        Some(notice) if output.table.is_empty() => notice,
        Some(notice) => format!("{}\n{notice}", output.table.trim_end()),
        None => output.table,
    };
    terminal::print(&text, json)
}
