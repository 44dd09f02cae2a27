//! Requests and responses for promo codes whose limits span several events.

use onsale_core::promo_codes::TargetKind;
use onsale_core::promo_codes::shared::Terms;
use onsale_prices::Currency;
use onsale_units::{Message, message};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::problem::{Problem, invalid};

const USES_MAX: u32 = 10_000_000;

/// The events over which limits are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum CodeScope {
    #[value(help = "This event alone")]
    Event,
    #[value(help = "All dates of its series")]
    Series,
    #[value(help = "All events of its organiser")]
    Organiser,
}

/// A number, or `unlimited`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum UseLimit {
    Count(u32),
    Text(String),
}

impl From<String> for UseLimit {
    fn from(text: String) -> UseLimit {
        UseLimit::Text(text)
    }
}

/// An omitted limit stays as it is. When codes are first shared, it comes from this event's price list.
#[derive(Debug, Serialize, Deserialize, JsonSchema, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct ShareCodes {
    /// The ID of the rule that the codes unlock.
    #[arg(long, value_name = "ID", required_unless_present = "ticket_type")]
    pub rule: Option<String>,
    /// The ID of the ticket type that the codes unlock, instead of a rule.
    #[arg(long, value_name = "ID", conflicts_with = "rule")]
    pub ticket_type: Option<String>,
    /// The events that count together. `event` ends the sharing for all of them.
    #[arg(long)]
    pub scope: CodeScope,
    /// The most orders in all these events, or `unlimited`.
    #[arg(long, value_name = "COUNT")]
    pub uses: Option<UseLimit>,
    /// The most orders with one code in all these events, or `unlimited`.
    #[arg(long, value_name = "COUNT")]
    pub uses_per_code: Option<UseLimit>,
    /// The most discount in all these events, such as `500.00` in this event's currency, or `unlimited`.
    #[arg(long, value_name = "AMOUNT")]
    pub budget: Option<String>,
    /// End or narrow the sharing even though used codes may then work again.
    #[arg(long)]
    #[serde(default)]
    pub allow_reuse: bool,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SharedOffers {
    pub offers: Vec<SharedOffer>,
    pub warnings: Vec<Message>,
}

/// A rule or ticket type whose limits span events. A null limit is unlimited, and amounts are in minor units.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SharedOffer {
    pub rule: Option<String>,
    pub ticket_type: Option<String>,
    pub scope: CodeScope,
    pub uses: Option<u32>,
    pub uses_per_code: Option<u32>,
    pub budget: Option<i64>,
    pub currency: String,
    pub decimals: u8,
    /// The number of generated and imported codes.
    pub codes: u32,
    /// Whether the totals are those of the events in test mode, which count apart from live ones.
    pub test_mode: bool,
    /// The holds and orders that count against the limits.
    pub used: i64,
    /// The sum of their discounts in `currency`.
    pub discount: i64,
    /// The events whose price lists have the offer, or that have used it.
    pub events: Vec<SharedOfferUse>,
    /// The events that have not confirmed the latest change. The codes may be refused until they do.
    pub waiting_for: Vec<u64>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct SharedOfferUse {
    pub event_id: u64,
    pub used: i64,
    pub discount: i64,
}

impl ShareCodes {
    /// Sets the limits that the request names. `currency` is the code and the decimals of the event's currency.
    pub fn set_limits(&self, terms: &mut Terms, currency: (String, u8)) -> Result<(), Problem> {
        if let Some(limit) = &self.uses {
            terms.uses = limit.parse()?;
        }
        if let Some(limit) = &self.uses_per_code {
            terms.uses_per_code = limit.parse()?;
        }
        if let Some(text) = &self.budget {
            let (code, decimals) = currency.clone();
            let unit = Currency { code, exponent: decimals.into(), step: 1 };
            let budget = (!is_unlimited(text)).then(|| onsale_prices::amount(text, &unit));
            (terms.budget, terms.currency) = (budget.transpose().map_err(Problem::bad_request)?, currency);
        }
        if terms.target.kind == TargetKind::TicketType && (terms.uses.is_some() || terms.budget.is_some()) {
            return invalid("a ticket type has no `uses` or `budget`. Limit it with `uses_per_code`");
        }
        Ok(())
    }
}

impl UseLimit {
    fn parse(&self) -> Result<Option<u32>, Problem> {
        let text = match self {
            UseLimit::Text(text) if is_unlimited(text) => return Ok(None),
            UseLimit::Text(text) => text.trim().to_owned(),
            UseLimit::Count(count) => count.to_string(),
        };
        match text.parse::<u32>() {
            Ok(count @ 1..=USES_MAX) => Ok(Some(count)),
            _ => invalid(message!("terms.count", text, 1, USES_MAX)),
        }
    }
}

fn is_unlimited(text: &str) -> bool {
    text.trim().eq_ignore_ascii_case("unlimited")
}
