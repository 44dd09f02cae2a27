//! `onsale ctl agents`: decides who sells an organiser's events.

use clap::{Args, Subcommand};
use onsale_api::agents::{AgentPayment, SellerTerms};
use onsale_units::url::percent_encode;
use serde_json::{Value, json};

use crate::Output;
use crate::client::Client;
use crate::reports::report;

#[derive(Args, Debug)]
pub struct Owner {
    /// The organiser, unless your key belongs to one.
    #[arg(long)]
    organiser: Option<String>,
}

#[derive(Args, Debug)]
pub struct Dates {
    /// The event's ID.
    event: u64,
    /// Apply to all dates of the event's series, including later ones.
    #[arg(long)]
    series: bool,
}

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// List the organiser's agents and the platform's partners.
    List(Owner),
    /// Invite a person to sell for an agent, and print the link with which they set a password.
    Invite {
        /// The agent's business name. People who are invited under one name share its orders.
        name: String,
        /// The person's email address.
        email: String,
        #[command(flatten)]
        owner: Owner,
    },
    /// Show who may sell an event, with allotments and commissions.
    Show {
        /// The event's ID.
        event: u64,
    },
    /// Let a partner sell an event, and set its allotment and commission. What you omit stays as it is.
    Assign {
        #[command(flatten)]
        dates: Dates,
        /// The partner's ID.
        #[arg(long)]
        partner: u32,
        #[command(flatten)]
        terms: SellerTerms,
    },
    /// Record that an agent has paid its organiser.
    Paid {
        /// The event's ID.
        event: u64,
        #[command(flatten)]
        payment: AgentPayment,
    },
    /// Withdraw a partner's invitation to an event.
    Withdraw {
        #[command(flatten)]
        dates: Dates,
        /// The partner's ID.
        #[arg(long)]
        partner: u32,
    },
    /// Admit only the shop, the counter and invited partners to an event.
    Restrict {
        #[command(flatten)]
        dates: Dates,
        /// Admit all partners that are not excluded.
        #[arg(long)]
        undo: bool,
    },
    /// Exclude a partner from the organiser's present and future events.
    Exclude {
        /// The partner's ID.
        partner: u32,
        /// End the exclusion.
        #[arg(long)]
        undo: bool,
        #[command(flatten)]
        owner: Owner,
    },
    /// Withdraw all of a partner's invitations, and end an agent's access. Orders and accounts stay.
    Remove {
        /// The partner's ID.
        partner: u32,
        #[command(flatten)]
        owner: Owner,
    },
    /// Declare that a separately hosted shop sells as this partner, which then needs no invitations.
    Shop {
        /// The partner's ID.
        partner: u32,
        /// Make it an ordinary partner again.
        #[arg(long)]
        undo: bool,
    },
}

impl Owner {
    fn path(&self, tail: &str) -> String {
        match &self.organiser {
            Some(name) => format!("/v1/agents{tail}?organiser={}", percent_encode(name)),
            None => format!("/v1/agents{tail}"),
        }
    }
}

impl Dates {
    fn path(&self, tail: &str) -> String {
        format!("/v1/events/{}/sellers{tail}?series={}", self.event, self.series)
    }
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    let (method, path, body) = match verb {
        Verb::List(owner) => {
            let columns = "partner_id name is_own is_excluded series_ids event_ids";
            return Ok(report(client.get(&owner.path(""))?, "", &[("agents", columns)]));
        }
        Verb::Show { event } => {
            let columns = "partner_id name may_sell invited_to allotment used percent per_ticket";
            let sellers = client.get(&format!("/v1/events/{event}/sellers"))?;
            return Ok(report(sellers, "invited_only", &[("sellers", columns)]));
        }
        Verb::Invite { name, email, owner } => {
            let invited: Value = client.post(&owner.path(""), &json!({ "name": name, "email": email }))?;
            let (partner, sent) = (&invited["partner_id"], &invited["invitation"]);
            let link = sent["link"].as_str().unwrap_or_default();
            let text = format!("partner: {partner}\nemailed: {}\nlink: {link}", sent["emailed"]);
            return Output::new(&invited, text);
        }
        Verb::Assign { dates, partner, mut terms } => {
            // A node that has not been upgraded yet keeps them only with these flags.
            terms.keep_allotment |= terms.allotment.is_none();
            terms.keep_commission |= terms.percent.is_none() && terms.per_ticket.is_none();
            ("PUT", dates.path(&format!("/{partner}")), json!(terms))
        }
        Verb::Paid { event, payment } => ("POST", format!("/v1/events/{event}/agent-payments"), json!(payment)),
        Verb::Withdraw { dates, partner } => ("DELETE", dates.path(&format!("/{partner}")), Value::Null),
        Verb::Restrict { dates, undo } => ("PUT", dates.path(""), json!({ "invited_only": !undo })),
        Verb::Exclude { partner, undo, owner } => {
            ("PUT", owner.path(&format!("/{partner}/exclusion")), json!({ "is_excluded": !undo }))
        }
        Verb::Remove { partner, owner } => ("DELETE", owner.path(&format!("/{partner}")), Value::Null),
        Verb::Shop { partner, undo } => ("PUT", format!("/v1/partners/{partner}/shop"), json!({ "is_shop": !undo })),
    };
    client.call(method, &path, &body)?;
    Output::new(&json!({}), "saved".to_owned())
}
