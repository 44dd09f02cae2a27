//! `onsale ctl`: the cluster API from a shell, as tables or as JSON. Knows only the HTTP API; the
//! things it does without a node are to check seating plans and price lists, and to sell from a lease.

#[macro_use]
mod terminal;

mod after_sale;
mod apply;
mod args;
mod audit;
mod bank_transfers;
mod catalogue;
pub mod check_in;
mod client;
mod clock;
mod compat;
mod errors;
mod event_names;
mod events;
mod feature_flags;
mod files;
mod leases;
mod ledger;
mod listing;
mod master_key;
mod nodes;
mod operations;
mod order_details;
mod payments;
mod performance;
mod plans;
mod prices;
mod privacy;
mod problems;
mod profile;
mod promo_codes;
mod reinstate;
mod replacement;
mod reports;
mod rollout;
mod series;
mod shedding;
mod standby;
mod tables;
mod tickets;
mod top;
mod unchanged;
mod undelivered;
mod upgrade;
mod uploads;
mod venue_time;
pub mod verify_queue;
mod waiting_room;

#[cfg(test)]
mod tests;

#[doc(hidden)]
pub use compat::*;

use onsale_auth::trust::Trust;
use serde::Serialize;

use self::client::Client;

pub use args::Args;
pub use event_names::EventNames;

/// What a command has to show, in both forms.
struct Shown {
    json: serde_json::Value,
    table: String,
    /// Why the command changed nothing, if that is so.
    unchanged: Option<String>,
}

impl Shown {
    fn new<T: Serialize>(value: &T, table: String) -> anyhow::Result<Shown> {
        Ok(Shown {
            json: serde_json::to_value(value)?,
            table,
            unchanged: None,
        })
    }

    /// A command that has nothing to say but that it worked.
    fn done(said: &str) -> Shown {
        Shown {
            json: serde_json::json!({ "done": said }),
            table: said.to_owned(),
            unchanged: None,
        }
    }

    /// Marks a command that succeeded without effect. A bare acknowledgement would contradict that, so it is dropped.
    fn unchanged_if(mut self, is_unchanged: bool, why: &str) -> Shown {
        if is_unchanged {
            self.unchanged = Some(why.to_owned());
            if self
                .json
                .get("done")
                .or(self.json.get("log_index"))
                .is_some()
            {
                self.table.clear();
            }
        }
        self
    }
}

impl Args {
    /// Looks up the events that the command line names.
    pub fn look_up(&self, names: &EventNames) -> anyhow::Result<()> {
        names.look_up(|| self.client())?;
        if let Some(event) = names.only_event().filter(|_| !self.json) {
            venue_time::use_event(&self.client()?, event);
        }
        Ok(())
    }

    fn client(&self) -> anyhow::Result<Client> {
        let ca_cert = client::ca_cert(self.authority.as_deref());
        let trust = Trust {
            authority: ca_cert.as_deref(),
            shows: self.certificate.as_deref(),
        };
        Client::new(&self.url, &self.key, trust, self.idempotency_key.as_deref())
    }
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let client = args.client()?;
    let Args { json, noun, .. } = args;
    let already = unchanged::reason(&client, &noun);
    let shown = match noun {
        args::Noun::Events { verb } => events::run(&client, verb, json)?,
        args::Noun::Series(verb) => series::run(&client, verb, json)?,
        args::Noun::Plan { verb } => plans::run(verb)?,
        args::Noun::Prices { verb } => prices::run(&client, verb)?,
        args::Noun::Tickets { verb } => tickets::run(&client, verb, json)?,
        args::Noun::Payments { verb } => payments::run(&client, verb)?,
        args::Noun::AfterSaleCommand(noun) => after_sale::run(&client, noun)?,
        args::Noun::Money(verb) => ledger::run(&client, verb, json)?,
        args::Noun::BankTransfers { verb } => bank_transfers::run(&client, verb, json)?,
        args::Noun::Audit(verb) => audit::run(&client, verb)?,
        args::Noun::Codes(verb) => promo_codes::run(&client, verb)?,
        args::Noun::Leases(verb) => leases::run(&client, verb)?,
        args::Noun::Orders { verb } => operations::orders(&client, verb, json)?,
        args::Noun::Holds { verb } => operations::holds(&client, verb, json)?,
        args::Noun::MasterKey(verb) => master_key::run(&client, verb)?,
        args::Noun::Privacy(verb) => privacy::run(&client, verb)?,
        args::Noun::Queue { verb } => waiting_room::run(&client, verb)?,
        args::Noun::Profile(verb) => profile::run(&client, verb)?,
        args::Noun::Uploads(verb) => uploads::run(&client, verb)?,
        args::Noun::Partners { verb } => operations::partners(&client, verb)?,
        args::Noun::Keys { verb } => operations::keys(&client, verb)?,
        args::Noun::Nodes { verb } => operations::nodes(&client, verb)?,
        args::Noun::Standby(verb) => standby::run(&client, verb)?,
        args::Noun::Upgrade { verb } => upgrade::run(&client, verb)?,
        args::Noun::Rollout(asked) => rollout::run(&client, asked)?,
        args::Noun::Release(verb) => feature_flags::run(&client, verb)?,
        args::Noun::Clock { verb } => clock::run(&client, verb)?,
        args::Noun::Shed(asked) => shedding::shed(&client, asked)?,
        args::Noun::Breakers(verb) => shedding::breakers(&client, verb)?,
        args::Noun::Groups { verb } => operations::groups(&client, verb)?,
        args::Noun::Top(top) => match top::run(&client, top, json)? {
            Some(shown) => shown,
            None => return Ok(()),
        },
        args::Noun::Observe { sale } => operations::observe(&client, sale)?,
    };
    let shown = shown.unchanged_if(already.is_some(), already.unwrap_or_default());
    print(shown, json)
}

fn print(shown: Shown, json: bool) -> anyhow::Result<()> {
    let notice = shown
        .unchanged
        .map(|why| format!("Nothing was changed: {why}."));
    let text = match notice {
        notice if json => {
            if let Some(notice) = notice {
                eprintln!("{notice}");
            }
            serde_json::to_string_pretty(&shown.json)?
        }
        Some(notice) if shown.table.is_empty() => notice,
        Some(notice) => format!("{}\n{notice}", shown.table.trim_end()),
        None => shown.table,
    };
    terminal::print(&text, json)
}
