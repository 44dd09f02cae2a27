//! An organiser's agents, and the partners that may sell an event.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::requests::Ceiling;
use crate::team::{MemberLink, TeamMember};

#[derive(Serialize, JsonSchema)]
pub struct AgentList {
    /// The organiser's own agents, and the platform's partners.
    pub agents: Vec<AgentView>,
}

#[derive(Serialize, JsonSchema)]
pub struct AgentView {
    pub partner_id: u32,
    pub name: String,
    /// Whether the organiser created it. Such an agent sells only what it is invited to.
    pub is_own: bool,
    /// The shop needs no invitation.
    pub is_shop: bool,
    pub is_excluded: bool,
    /// The people who sign in for it.
    pub people: Vec<TeamMember>,
    /// The series to which it is invited. An event that is in none yet stands for its future series.
    pub series_ids: Vec<u64>,
    /// The single events to which it is invited.
    pub event_ids: Vec<u64>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InviteAgent {
    /// The agent's business name. People who are invited under one name share its orders and statement.
    pub name: String,
    pub email: String,
    /// The language of the email, such as `zh`.
    #[serde(default)]
    pub language: String,
    /// The console's URL, for the link. `http.public_url` takes precedence.
    #[serde(default)]
    pub console_url: String,
}

#[derive(Serialize, JsonSchema)]
pub struct InvitedAgent {
    pub partner_id: u32,
    pub invitation: MemberLink,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExcludePartner {
    pub is_excluded: bool,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MarkShop {
    pub is_shop: bool,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RestrictSellers {
    /// Whether only the shop, the organiser's counter and invited partners may sell.
    pub invited_only: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SellerScope {
    /// Applies to all dates of the event's series, including later ones.
    #[serde(default)]
    pub series: bool,
}

/// A partner's allotment and commission. What is omitted stays as it is on each date.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct SellerTerms {
    /// The most places that the partner can hold and sell on each date. `none`, or null in JSON, lifts the limit.
    #[arg(long)]
    #[serde(default, deserialize_with = "crate::requests::stated", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<u32>")]
    pub allotment: Option<Ceiling>,
    /// The commission as a percentage of the tickets' price without tax, such as 7.5. 0 removes it.
    #[arg(long)]
    pub percent: Option<String>,
    /// A fixed commission for each ticket, such as 0.50. 0 removes it.
    #[arg(long)]
    pub per_ticket: Option<String>,
    /// Leave each date's allotment as it is. This is the default.
    #[arg(long)]
    #[serde(default)]
    pub keep_allotment: bool,
    /// Leave each date's commission as it is. This is the default.
    #[arg(long)]
    #[serde(default)]
    pub keep_commission: bool,
}

/// Money that an organiser has received from its own agent.
#[derive(Debug, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct AgentPayment {
    /// The agent's partner ID.
    #[arg(long = "partner")]
    pub partner_id: u32,
    /// A decimal amount, such as 12.50. A negative amount is a payment to the agent, or a correction.
    #[arg(long, allow_hyphen_values = true)]
    pub amount: String,
    /// The payment's reference. Each is posted only once for an agent and an event.
    #[arg(long)]
    pub reference: String,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SellerEdit {
    pub partner_id: u32,
    pub terms: SellerTerms,
}

#[derive(Serialize, JsonSchema)]
pub struct EventSellers {
    pub invited_only: bool,
    /// All partners that the organiser knows, except the shop and the counter.
    pub sellers: Vec<EventSeller>,
}

#[derive(Serialize, JsonSchema)]
pub struct EventSeller {
    pub partner_id: u32,
    pub name: String,
    pub may_sell: bool,
    /// `series`, `event` or null.
    pub invited_to: Option<&'static str>,
    /// The sales channel whose cap is the allotment.
    pub channel: u16,
    pub allotment: Option<u32>,
    /// The places that are held or sold in its channel.
    pub used: u32,
    pub percent: Option<String>,
    pub per_ticket: Option<String>,
}
