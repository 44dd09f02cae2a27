//! Arguments of `onsale ctl partners` and `keys`.

use clap::Subcommand;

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
    /// List the webhooks that partners have created.
    Webhooks,
    /// Remove a partner's webhook. The partner can create another while its key is valid.
    RemoveWebhook {
        /// Webhook ID, from `partners webhooks`.
        webhook_id: String,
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
        /// For an outside point of sale: handle only the orders of its partner. This is the default.
        #[arg(long, conflicts_with = "all_orders")]
        own_orders: bool,
    },
    /// Revoke a key immediately. A team member's keys, paired phones and unused links end too.
    Revoke {
        /// Key ID, from `keys list`.
        key_id: String,
        /// Also revoke the keys and users that it created, directly or through others.
        #[arg(long)]
        with_created: bool,
        /// Keep the keys and users that it created. If there are any, one of these two options is required.
        #[arg(long, conflicts_with = "with_created")]
        keep_created: bool,
    },
    /// Keep a team member's keys and paired phones working after that member leaves.
    TakeOver {
        /// The member's key ID, from `keys list`.
        key_id: String,
    },
    /// Remove the second factor of a team member who has lost it, and end their sessions.
    ResetSecondFactor {
        /// The member's key ID, from `keys list`.
        key_id: String,
    },
}
