//! `onsale ctl agents`: decides who sells an organiser's events. An *agent* is a partner that the organiser invites
//! to sell, optionally with an allotment of tickets and a commission.

use clap::{Args, Subcommand};
use onsale_api::agents::{
    AgentPayment, ExcludePartner, InviteAgent, MarkShop, RestrictSellers, SellerScope, SellerTerms,
};
use onsale_api::profile::OrganiserQuery;
use onsale_core::ids::SaleId;
use serde_json::json;

use crate::client::Client;
use crate::reports::report;
use crate::{Output, api};

#[derive(Args, Debug)]
pub struct Owner {
    /// The organiser, unless your key belongs to one.
    #[arg(long)]
    organiser: Option<String>,
}

#[derive(Args, Debug)]
pub struct Dates {
    /// The event's ID.
    event: SaleId,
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
        event: SaleId,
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
        event: SaleId,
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
    fn query(self) -> OrganiserQuery {
        OrganiserQuery { organiser: self.organiser }
    }
}

impl Dates {
    fn scope(&self) -> SellerScope {
        SellerScope { series: self.series }
    }
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    match verb {
        Verb::List(owner) => {
            let columns = "partner_id name is_own is_excluded series_ids event_ids";
            return Ok(report(client.json(&api::ListAgents { query: owner.query() })?, "", &[("agents", columns)]));
        }
        Verb::Show { event } => {
            let columns = "partner_id name may_sell invited_to allotment used percent per_ticket";
            let sellers = client.json(&api::ListSellers { event_id: event })?;
            return Ok(report(sellers, "invited_only", &[("sellers", columns)]));
        }
        Verb::Invite { name, email, owner } => {
            let body = InviteAgent { name, email, language: String::new(), console_url: String::new() };
            let invited = client.json(&api::InviteToAgent { query: owner.query(), body })?;
            let (partner, sent) = (&invited["partner_id"], &invited["invitation"]);
            let link = sent["link"].as_str().unwrap_or_default();
            let text = format!("partner: {partner}\nemailed: {}\nlink: {link}", sent["emailed"]);
            return Output::new(&invited, text);
        }
        Verb::Assign { dates, partner, mut terms } => {
            // A node that has not been upgraded yet keeps omitted terms only if these flags are set.
            terms.keep_allotment |= terms.allotment.is_none();
            terms.keep_commission |= terms.percent.is_none() && terms.per_ticket.is_none();
            client.execute(&api::InviteSeller {
                event_id: dates.event,
                partner_id: partner,
                query: dates.scope(),
                body: terms,
            })
        }
        Verb::Paid { event, payment } => client.execute(&api::RecordAgentPayment { event_id: event, body: payment }),
        Verb::Withdraw { dates, partner } => {
            client.execute(&api::WithdrawSeller { event_id: dates.event, partner_id: partner, query: dates.scope() })
        }
        Verb::Restrict { dates, undo } => client.execute(&api::RestrictSellers {
            event_id: dates.event,
            query: dates.scope(),
            body: RestrictSellers { invited_only: !undo },
        }),
        Verb::Exclude { partner, undo, owner } => client.execute(&api::SetPartnerExclusion {
            partner_id: partner,
            query: owner.query(),
            body: ExcludePartner { is_excluded: !undo },
        }),
        Verb::Remove { partner, owner } => {
            client.execute(&api::RemoveAgent { partner_id: partner, query: owner.query() })
        }
        Verb::Shop { partner, undo } => {
            client.execute(&api::MarkShopPartner { partner_id: partner, body: MarkShop { is_shop: !undo } })
        }
    }?;
    Output::new(&json!({}), "saved".to_owned())
}
