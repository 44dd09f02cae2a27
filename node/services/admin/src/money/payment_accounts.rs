//! Lists, stores, tests and removes organisers' payment accounts.

pub mod events;
mod form;

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Right;
use onsale_engine::privacy::MasterKeys;
use onsale_engine::providers::{LiveAccount, stored};
use onsale_payments::PaymentId;
use onsale_payments::account::{Failure, PaymentTerms};
use onsale_proto::log::v1::PutPaymentAccount;
use onsale_proto::log::v1::map_change::Change;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Admin;
use crate::money::till::events::Caller;

pub use self::form::PaymentAccountForm;

#[derive(Serialize, JsonSchema)]
pub struct PaymentAccounts {
    pub accounts: Vec<PaymentAccount>,
    /// The accounts of the node's configuration that the organiser can use.
    pub configured: Vec<String>,
    /// The Stripe Connect platforms. Null unless the caller is an operator.
    pub platforms: Option<Vec<String>>,
    /// The value of `http.public_url`, which may be empty.
    pub public_url: String,
}

/// A stored account, without its secrets.
#[derive(Serialize, JsonSchema)]
pub struct PaymentAccount {
    pub name: String,
    pub organiser: String,
    pub kind: String,
    pub label: String,
    pub settings: BTreeMap<String, String>,
    pub public_url: String,
    /// The address to register with the provider. A connected account has that of its platform.
    pub webhook_url: String,
    pub requests_per_s: Option<u32>,
    /// Whether it takes new payments.
    pub is_active: bool,
    /// False if this node's master key cannot decrypt the secrets.
    pub is_usable: bool,
    /// Counted by this node since it started or the account changed.
    pub webhooks_accepted: u64,
    pub webhooks_rejected: u64,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct AccountTestQuery {
    /// Also opens and closes an unpaid payment in this currency. Stripe then sends a webhook.
    pub payment_in: Option<String>,
}

#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RemovalQuery {
    /// Deletes the account even if paid orders could need a refund later, or an event is unavailable.
    pub force: bool,
    /// Deletes the organiser's last account, although its buyers then pay into the operator's shared accounts.
    pub use_shared_accounts: bool,
}

/// An account that is not deleted takes no new payments, and continues to refund and to receive webhooks.
#[derive(Serialize, JsonSchema)]
pub struct AccountRemoval {
    pub is_deleted: bool,
    /// It is kept only because the organiser has no other, and `use_shared_accounts` was not set.
    pub is_last_account: bool,
    /// Payments that are open, unmatched or due to be refunded. These always keep the account.
    pub unfinished_payments: u64,
    /// Paid orders of events that are not archived.
    pub paid_orders: u64,
    pub unavailable_events: Vec<u64>,
}

/// Lists the accounts of one organiser, or else all that the caller may see.
pub fn list(admin: &Admin, filter: Option<String>, caller: &Operator) -> Answer<PaymentAccounts> {
    let (organiser, map) = (crate::organiser(filter, caller)?, admin.map());
    let all = || map.payment_accounts.values();
    let own = all().filter(|it| organiser.as_ref().is_none_or(|name| it.organiser == *name));
    let allowed = admin.providers().allowed(&map, organiser.as_deref().unwrap_or_default(), true);
    Ok(PaymentAccounts {
        accounts: own.map(|it| show(admin, it)).collect(),
        configured: allowed
            .into_iter()
            .filter(|name| !map.payment_accounts.contains_key(*name))
            .map(str::to_owned)
            .collect(),
        platforms: is_operator(caller).then(|| {
            let platforms = all().filter(|it| it.kind == stored::PLATFORM);
            platforms.map(|it| it.name.clone()).collect()
        }),
        public_url: admin.public_url().to_owned(),
    })
}

/// Creates or changes an account. Earlier payments keep their fee.
pub async fn save(caller: &Caller, name: &str, form: PaymentAccountForm) -> Answer<PaymentAccount> {
    let admin = &*caller.admin;
    let mut account = validate(admin, name, form, &caller.by).await?;
    let old = admin.map().payment_accounts.get(&account.name).cloned();
    if old.as_ref().is_some_and(|old| merchant(old) != merchant(&account)) {
        let usage = events::usage(caller, &account).await?;
        if usage.paid_orders > 0 || usage.unfinished_payments > 0 || !usage.unavailable_events.is_empty() {
            return Err(Problem::new(Reason::Conflict, onsale_units::message!("accounts.merchant")).into());
        }
    }
    if let Some(old) = old.as_ref().filter(|it| it.kind == "stripe") {
        Box::pin(check_stripe_key(caller, old, &account)).await?;
    }
    let changes_fee = old.is_some_and(|old| fee(&old) != fee(&account));
    if changes_fee {
        // Only the events remember former fees. Each records the current one when it reports its usage.
        let usage = events::usage(caller, &account).await?;
        if let Some(event_id) = usage.unavailable_events.first() {
            let reason =
                format!("the fee cannot change while event {event_id} is unavailable. Try again when it is back");
            return Err(Problem::new(Reason::Conflict, reason).into());
        }
        account.changed_at_ms = admin.now_ms();
    }
    store(admin, &account).await?;
    if changes_fee {
        // An event that misses this records the new fee within a second of its next payment, and corrects its ledger.
        let _usage = events::usage(caller, &account).await;
    }
    Ok(show(admin, &account))
}

/// Returns the account with the form's changes, if its settings are valid.
async fn validate(
    admin: &Admin,
    name: &str,
    form: PaymentAccountForm,
    caller: &Operator,
) -> Result<PutPaymentAccount, Problem> {
    let master = master_key(admin).await?;
    let account = form.into_stored(admin, name, caller, &master)?;
    let provider = admin.providers().open_stored(&account, &master);
    let provider = provider.map_err(Problem::bad_request)?;
    let has_public_shop = admin.providers().has_any_public_shop();
    let lacks_key = |provider: &onsale_engine::providers::Provider| {
        provider.live_account().is_some_and(|it| it.misses_refund_notices() && (has_public_shop || it.is_public()))
    };
    // An account that has never had the key can still be edited.
    if lacks_key(&provider) && !admin.providers().get(&account.name).is_some_and(|it| lacks_key(&it)) {
        return Err(Problem::bad_request(onsale_units::message!("accounts.v2_key").prefixed("api_v2_key")));
    }
    Ok(account)
}

/// Returns the settings that say who is paid. Only that merchant can refund the account's payments.
fn merchant(account: &PutPaymentAccount) -> [Option<String>; 2] {
    let mut settings = stored::settings(account);
    let name = if account.kind == "alipay" { "app_id" } else { "merchant_id" };
    [name, "account_id"].map(|name| settings.remove(name))
}

/// Refuses a new key with which Stripe knows none of the account's charges. The key alone says who is paid.
async fn check_stripe_key(caller: &Caller, old: &PutPaymentAccount, new: &PutPaymentAccount) -> Answer<()> {
    /// One charge may be unknown because it was made with an earlier key in Stripe's test mode.
    const CHARGES_MAX: usize = 5;

    let admin = &*caller.admin;
    let master = master_key(admin).await?;
    let [old_key, new_key] = [old, new].map(|it| stored::decrypt(it, &master)?.remove("secret_key"));
    // Test money needs no refund, and a live key never finds it.
    if old_key == new_key || old_key.is_some_and(|it| it.contains("_test_")) {
        return Ok(());
    }
    let refusal = |message: onsale_units::Message| Problem::new(Reason::Conflict, message);
    let (usages, unavailable) = events::usage_by_event(caller, new).await?;
    let charges = Vec::from_iter(usages.into_iter().filter_map(|it| it.latest_charge).take(CHARGES_MAX));
    if charges.is_empty() {
        return match unavailable.first() {
            Some(&event) => Err(refusal(onsale_units::message!("accounts.key_waits", event)).into()),
            None => Ok(()),
        };
    }
    let provider = admin.providers().open_stored(new, &master).map_err(Problem::bad_request)?;
    let Some(client) = provider.live_account() else {
        return Ok(());
    };
    admin.admit_account_test(&new.organiser)?;
    for charge in charges {
        match client.has_charge(charge).await {
            Ok(true) => return Ok(()),
            Ok(false) => {}
            Err(error) => {
                let why = error.to_string();
                return Err(refusal(onsale_units::message!("accounts.key_untested", why)).into());
            }
        }
    }
    Err(refusal(onsale_units::message!("accounts.key_foreign")).into())
}

/// Returns the settings of the platform's fee as they were typed.
fn fee(account: &PutPaymentAccount) -> [Option<String>; 2] {
    let mut settings = stored::settings(account);
    ["fee_percent", "fee_fixed"].map(|name| settings.remove(name))
}

/// Tests an account's credentials at its provider, with the form's changes applied. Stores nothing.
pub async fn test(
    admin: &Admin,
    name: &str,
    query: AccountTestQuery,
    form: PaymentAccountForm,
    caller: &Operator,
) -> Answer<()> {
    let master = master_key(admin).await?;
    // An empty form tests the account as it is stored.
    let account = if form == PaymentAccountForm::default() {
        find(admin, name, caller)?
    } else {
        form.into_stored(admin, name, caller, &master)?
    };
    let provider = admin.providers().open_stored(&account, &master);
    let provider = provider.map_err(Problem::bad_request)?;
    admin.admit_account_test(&account.organiser)?;
    let Some(client) = provider.live_account() else {
        return Ok(());
    };
    let failed = |error| {
        let reason = format!("the connection test failed: {error}");
        Problem::new(Reason::Conflict, reason)
    };
    client.test().await.map_err(failed)?;
    if let Some(currency) = query.payment_in {
        let terms = trial_terms(admin, &currency, 0);
        if !client.accepts(&terms) {
            let reason = "payment_in: must be a currency that the provider supports";
            return Err(Problem::bad_request(reason).into());
        }
        open_and_close(client, terms).await.map_err(failed)?;
    }
    Ok(())
}

/// Returns the terms of a payment that nobody will make, for at least `amount`.
pub(crate) fn trial_terms(admin: &Admin, currency: &str, amount: i64) -> PaymentTerms {
    let now_ms = admin.now_ms();
    PaymentTerms {
        // No cluster has an event 0, so this payment cannot be mistaken for a real one.
        id: PaymentId { event: 0, order: now_ms.into() },
        amount: amount.max(10_000),
        currency: currency.to_ascii_uppercase(),
        started_s: now_ms / 1_000,
    }
}

pub(crate) async fn open_and_close(account: &LiveAccount, terms: PaymentTerms) -> Result<(), Failure> {
    account.begin(terms.clone(), terms.started_s + 600, Default::default(), None).await?;
    account.close(terms).await.map(drop)
}

/// Stops new payments, and deletes the account unless its payments still need it.
pub async fn remove(caller: &Caller, name: &str, query: RemovalQuery) -> Answer<AccountRemoval> {
    let admin = &*caller.admin;
    let mut account = find(admin, name, &caller.by)?;
    check_can_manage(admin, &account.kind, &caller.by)?;
    // Deactivate the account before counting its payments, so that it takes no new ones in the meantime.
    if account.is_active && account.kind != stored::PLATFORM {
        (account.is_active, account.revision) = (false, account.revision + 1);
        store(admin, &account).await?;
    }
    let mut removal = events::usage(caller, &account).await?;
    let is_unused = removal.paid_orders == 0 && removal.unavailable_events.is_empty();
    let is_needed = removal.unfinished_payments > 0 || !(is_unused || query.force);
    removal.is_last_account =
        !is_needed && !query.use_shared_accounts && admin.providers().is_replaced_by_shared(&account);
    removal.is_deleted = !is_needed && !removal.is_last_account;
    if removal.is_deleted {
        // An account without a kind is deleted from the map.
        let tombstone = PutPaymentAccount {
            name: account.name,
            organiser: account.organiser,
            revision: account.revision + 1,
            ..Default::default()
        };
        store(admin, &tombstone).await?;
    }
    Ok(removal)
}

async fn store(admin: &Admin, account: &PutPaymentAccount) -> Answer<()> {
    let put = Change::PutPaymentAccount(account.clone());
    admin.change_for_organiser(&account.organiser, put).await
}

async fn master_key(admin: &Admin) -> Result<Arc<MasterKeys>, Problem> {
    admin.shop_master().await.map_err(|error| {
        let reason = format!("cannot encrypt or decrypt secrets: {error}");
        Problem::new(Reason::Conflict, reason)
    })
}

fn find(admin: &Admin, name: &str, caller: &Operator) -> Result<PutPaymentAccount, Problem> {
    let map = admin.map();
    map.payment_accounts
        .get(&name.to_ascii_lowercase())
        .filter(|it| caller.can_access(&it.organiser))
        .map(|it| (**it).clone())
        .ok_or_else(|| Problem::new(Reason::UnknownPath, "there is no such payment account"))
}

fn is_operator(caller: &Operator) -> bool {
    caller.organiser.is_none() && caller.role.may(Right::ManageNodes)
}

fn check_can_manage(admin: &Admin, kind: &str, caller: &Operator) -> Result<(), Problem> {
    // The platform's key has access to every connected account.
    let reason = if [stored::PLATFORM, stored::CONNECTED].contains(&kind) && !is_operator(caller) {
        "only an operator can change Stripe Connect accounts and their fees. Ask the operator"
    } else if admin.must_not_outlive(caller, 0).is_err() {
        // An account never expires (0), so it would outlive this caller's access.
        "a user or key that expires cannot change payment accounts. Ask a colleague whose access does not expire"
    } else {
        return Ok(());
    };
    Err(Problem::new(Reason::Forbidden, reason))
}

fn show(admin: &Admin, account: &PutPaymentAccount) -> PaymentAccount {
    let map = admin.map();
    // The webhooks of a Stripe Connect account arrive at its platform's address.
    let platform = map.payment_accounts.get(&account.platform);
    let receiver = platform.map_or(account, |it| &**it);
    let webhooks = admin.providers().get(&account.name).map(|it| it.webhooks());
    PaymentAccount {
        name: account.name.clone(),
        organiser: account.organiser.clone(),
        kind: account.kind.clone(),
        label: account.label.clone(),
        settings: stored::settings(account),
        public_url: account.public_url.clone(),
        webhook_url: format!("{}/payments/{}/webhook", receiver.public_url, receiver.name),
        requests_per_s: account.requests_per_s,
        is_active: account.is_active,
        is_usable: webhooks.is_some(),
        webhooks_accepted: webhooks.as_ref().map_or(0, |it| it.accepted),
        webhooks_rejected: webhooks.as_ref().map_or(0, |it| it.rejected),
    }
}
