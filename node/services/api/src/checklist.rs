//! The checklist of settings that an event needs before it goes on sale.

use onsale_units::Message;
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct Checklist {
    pub test_mode: bool,
    /// Whether real sales cannot open until an operator has set up the backup. See `blocks_sales` of `/v1/backup`.
    pub awaits_backup: bool,
    /// Null until a ticket has a price.
    pub currency: Option<String>,
    /// Whether all ticket prices are zero.
    pub is_free: bool,
    /// The price bands in which no ticket type has a price.
    pub unpriced_bands: Vec<String>,
    pub has_refund_rule: bool,
    /// The providers that take real money in the event's currency.
    pub payment_providers: Vec<String>,
    pub has_mail_server: bool,
    /// False without a mail server, or if the event's policy turns email off.
    pub sends_email: bool,
    /// What the organiser's profile lacks, of `address`, `email`, `terms` and `privacy`.
    pub missing_legal: Vec<&'static str>,
    /// Tickets that cannot be sold because of the entry rules.
    pub warnings: Vec<Message>,
    /// The event's page in the shop. Null if the node knows no shop.
    pub shop_url: Option<String>,
    /// Whether other machines can open the shop's URL.
    pub shop_is_public: bool,
    /// A link that shows a draft's page for a week. Null for a published event.
    pub preview_url: Option<String>,
}

#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct LeftTestMode {
    /// False if the event was not in test mode. Then nothing was deleted.
    pub changed: bool,
    pub warnings: Vec<Message>,
}
