//! Lists, stores, tests and removes organisers' payment accounts.

pub mod events;
mod form;

use std::sync::Arc;

use onsale_admin::LocalNode;
use onsale_admin::refusals::conflict;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::money::payment_accounts::{
    AccountRemoval, ListPaymentAccounts, PaymentAccount, PaymentAccountForm, PaymentAccounts, RemovePaymentAccount,
    SavePaymentAccount, TestPaymentAccount,
};
use onsale_api::problem::{Problem, Reason};
use onsale_auth::role::Right;
use onsale_engine::privacy::MasterKeys;
use onsale_engine::providers::{LiveAccount, Provider, stored};
use onsale_log::v1::PutPaymentAccount;
use onsale_log::v1::map_change::Change;
use onsale_payments::PaymentId;
use onsale_payments::account::{Failure, PaymentTerms};
use onsale_units::message;

use self::form::to_stored;
use crate::MoneyAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_payment_accounts);
    routes.add(MoneyAdmin::save_payment_account);
    routes.add(MoneyAdmin::remove_payment_account);
    routes.add(MoneyAdmin::test_payment_account);
}

impl MoneyAdmin {
    /// Lists the accounts of one organiser, or else all that the caller may see.
    async fn list_payment_accounts(
        &self,
        call: &Call,
        ListPaymentAccounts { query }: ListPaymentAccounts,
    ) -> Answer<PaymentAccounts> {
        let node = &*self.node;
        let (organiser, map) = (onsale_admin::caller::organiser(query.organiser, &call.caller)?, node.map());
        let all = || map.payment_accounts.values();
        let own = all().filter(|it| organiser.as_ref().is_none_or(|name| it.organiser == *name));
        let allowed = node.providers().allowed(&map, organiser.as_deref().unwrap_or_default(), true);
        let configured = allowed.into_iter().filter(|name| !map.payment_accounts.contains_key(*name));
        Ok(PaymentAccounts {
            accounts: own.map(|it| show(node, it)).collect(),
            configured: configured.map(str::to_owned).collect(),
            platforms: is_operator(&call.caller)
                .then(|| all().filter(|it| it.kind == stored::PLATFORM).map(|it| it.name.clone()).collect()),
            public_url: node.public_url().to_owned(),
        })
    }

    /// Creates or changes an account. Earlier payments keep their fee.
    async fn save_payment_account(
        &self,
        call: &Call,
        SavePaymentAccount { account: name, body: form }: SavePaymentAccount,
    ) -> Answer<PaymentAccount> {
        let node = &*self.node;
        let mut account = validate(node, &name, form, &call.caller).await?;
        let old = node.map().payment_accounts.get(&account.name).cloned();
        if old.as_ref().is_some_and(|old| merchant(old) != merchant(&account)) {
            let usage = self.account_usage(&account).await?;
            if usage.paid_orders > 0 || usage.unfinished_payments > 0 || !usage.unavailable_events.is_empty() {
                return Err(conflict(message!("accounts.merchant")));
            }
        }
        if let Some(old) = old.as_ref().filter(|it| it.kind == "stripe") {
            Box::pin(self.check_stripe_key(old, &account)).await?;
        }
        let changes_fee = old.is_some_and(|old| fee(&old) != fee(&account));
        if changes_fee {
            // Only the events remember former fees. Each records the current one when it reports its usage.
            let usage = self.account_usage(&account).await?;
            if let Some(event_id) = usage.unavailable_events.first() {
                let reason =
                    format!("the fee cannot change while event {event_id} is unavailable. Try again when it is back");
                return Err(conflict(reason));
            }
            account.changed_at_ms = node.now_ms();
        }
        store(node, &account).await?;
        if changes_fee {
            // An event that misses this records the new fee within a second of its next payment, and corrects its ledger.
            let _usage = self.account_usage(&account).await;
        }
        Ok(show(node, &account))
    }

    /// Refuses a new key with which Stripe knows none of the account's charges. The key alone says who is paid.
    async fn check_stripe_key(&self, old: &PutPaymentAccount, new: &PutPaymentAccount) -> Answer<()> {
        /// One charge may be unknown because it was made with an earlier key in Stripe's test mode.
        const CHARGES_MAX: usize = 5;

        let node = &*self.node;
        let master = master_key(node).await?;
        let [old_key, new_key] = [old, new].map(|it| stored::decrypt(it, &master)?.remove("secret_key"));
        // Test money needs no refund, and a live key never finds it.
        if old_key == new_key || old_key.is_some_and(|it| it.contains("_test_")) {
            return Ok(());
        }
        let (usages, unavailable) = self.usage_by_event(new).await?;
        let charges = Vec::from_iter(usages.into_iter().filter_map(|it| it.latest_charge).take(CHARGES_MAX));
        if charges.is_empty() {
            return match unavailable.first() {
                Some(&event) => Err(conflict(message!("accounts.key_waits", event))),
                None => Ok(()),
            };
        }
        let provider = node.providers().open_stored(new, &master).map_err(Problem::bad_request)?;
        let Some(client) = provider.live_account() else { return Ok(()) };
        node.admit_account_test(&new.organiser)?;
        for charge in charges {
            match client.has_charge(charge).await {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                Err(error) => {
                    let why = error.to_string();
                    return Err(conflict(message!("accounts.key_untested", why)));
                }
            }
        }
        Err(conflict(message!("accounts.key_foreign")))
    }

    /// Tests an account's credentials at its provider, with the form's changes applied. Stores nothing.
    async fn test_payment_account(
        &self,
        call: &Call,
        TestPaymentAccount { account: name, query, body: form }: TestPaymentAccount,
    ) -> Answer<()> {
        let node = &*self.node;
        let master = master_key(node).await?;
        // An empty form tests the account as it is stored.
        let account = if form == PaymentAccountForm::default() {
            find(node, &name, &call.caller)?
        } else {
            to_stored(form, node, &name, &call.caller, &master)?
        };
        let provider = node.providers().open_stored(&account, &master).map_err(Problem::bad_request)?;
        node.admit_account_test(&account.organiser)?;
        let Some(client) = provider.live_account() else { return Ok(()) };
        let failed = |error| Problem::new(Reason::Conflict, format!("the connection test failed: {error}"));
        client.test().await.map_err(failed)?;
        if let Some(currency) = query.payment_in {
            let terms = trial_terms(node, &currency, 0);
            if !client.accepts(&terms) {
                return Err(Problem::bad_request("payment_in: must be a currency that the provider supports").into());
            }
            open_and_close(client, terms).await.map_err(failed)?;
        }
        Ok(())
    }

    /// Stops new payments, and deletes the account unless its payments still need it.
    async fn remove_payment_account(
        &self,
        call: &Call,
        RemovePaymentAccount { account: name, query }: RemovePaymentAccount,
    ) -> Answer<AccountRemoval> {
        let node = &*self.node;
        let mut account = find(node, &name, &call.caller)?;
        check_can_manage(node, &account.kind, &call.caller)?;
        // Deactivate the account before counting its payments, so that it takes no new ones in the meantime.
        if account.is_active && account.kind != stored::PLATFORM {
            (account.is_active, account.revision) = (false, account.revision + 1);
            store(node, &account).await?;
        }
        let mut removal = self.account_usage(&account).await?;
        let is_unused = removal.paid_orders == 0 && removal.unavailable_events.is_empty();
        let is_needed = removal.unfinished_payments > 0 || !(is_unused || query.force);
        removal.is_last_account =
            !is_needed && !query.use_shared_accounts && node.providers().is_replaced_by_shared(&account);
        removal.is_deleted = !is_needed && !removal.is_last_account;
        if removal.is_deleted {
            // An account without a kind is deleted from the map.
            let tombstone = PutPaymentAccount {
                name: account.name,
                organiser: account.organiser,
                revision: account.revision + 1,
                ..Default::default()
            };
            store(node, &tombstone).await?;
        }
        Ok(removal)
    }
}

/// Returns the account with the form's changes, if its settings are valid.
async fn validate(
    node: &LocalNode,
    name: &str,
    form: PaymentAccountForm,
    caller: &Caller,
) -> Result<PutPaymentAccount, Problem> {
    let master = master_key(node).await?;
    let account = to_stored(form, node, name, caller, &master)?;
    let provider = node.providers().open_stored(&account, &master).map_err(Problem::bad_request)?;
    let has_public_shop = node.providers().has_any_public_shop();
    let lacks_refund_key = |provider: &Provider| {
        provider.live_account().is_some_and(|it| it.misses_refund_notices() && (has_public_shop || it.is_public()))
    };
    // An account that has never had the key for refund notices can still be edited.
    if lacks_refund_key(&provider) && !node.providers().get(&account.name).is_some_and(|it| lacks_refund_key(&it)) {
        return Err(Problem::bad_request(message!("accounts.v2_key").prefixed("api_v2_key")));
    }
    Ok(account)
}

/// Returns the settings that say who is paid. Only that merchant can refund the account's payments.
fn merchant(account: &PutPaymentAccount) -> [Option<String>; 2] {
    let mut settings = stored::settings(account);
    let name = if account.kind == "alipay" { "app_id" } else { "merchant_id" };
    [name, "account_id"].map(|name| settings.remove(name))
}

/// Returns the settings of the platform's fee as they were typed.
fn fee(account: &PutPaymentAccount) -> [Option<String>; 2] {
    let mut settings = stored::settings(account);
    ["fee_percent", "fee_fixed"].map(|name| settings.remove(name))
}

/// Returns the terms of a payment that nobody will make, for at least `amount`.
pub fn trial_terms(node: &LocalNode, currency: &str, amount: i64) -> PaymentTerms {
    let now_ms = node.now_ms();
    PaymentTerms {
        // No cluster has an event 0, so this payment cannot be mistaken for a real one.
        id: PaymentId { event: 0, order: now_ms.into() },
        amount: amount.max(10_000),
        currency: currency.to_ascii_uppercase(),
        started_s: now_ms / 1_000,
    }
}

pub async fn open_and_close(account: &LiveAccount, terms: PaymentTerms) -> Result<(), Failure> {
    account.begin(terms.clone(), terms.started_s + 600, Default::default(), None).await?;
    account.close(terms).await.map(drop)
}

async fn store(node: &LocalNode, account: &PutPaymentAccount) -> Answer<()> {
    node.change_for_organiser(&account.organiser, Change::PutPaymentAccount(account.clone())).await
}

async fn master_key(node: &LocalNode) -> Result<Arc<MasterKeys>, Problem> {
    node.shop_master()
        .await
        .map_err(|error| Problem::new(Reason::Conflict, format!("cannot encrypt or decrypt secrets: {error}")))
}

fn find(node: &LocalNode, name: &str, caller: &Caller) -> Result<PutPaymentAccount, Problem> {
    let map = node.map();
    let found = map.payment_accounts.get(&name.to_ascii_lowercase()).filter(|it| caller.can_access(&it.organiser));
    found.map(|it| (**it).clone()).ok_or_else(|| Problem::new(Reason::UnknownPath, "there is no such payment account"))
}

fn is_operator(caller: &Caller) -> bool {
    caller.organiser.is_none() && caller.role.may(Right::ManageNodes)
}

fn check_can_manage(node: &LocalNode, kind: &str, caller: &Caller) -> Result<(), Problem> {
    // The platform's key has access to every connected account.
    let reason = if [stored::PLATFORM, stored::CONNECTED].contains(&kind) && !is_operator(caller) {
        "only an operator can change Stripe Connect accounts and their fees. Ask the operator"
    } else if node.must_not_outlive(caller, 0).is_err() {
        // An account never expires (0), so it would outlive this caller's access.
        "a user or key that expires cannot change payment accounts. Ask a colleague whose access does not expire"
    } else {
        return Ok(());
    };
    Err(Problem::new(Reason::Forbidden, reason))
}

fn show(node: &LocalNode, account: &PutPaymentAccount) -> PaymentAccount {
    let map = node.map();
    // The webhooks of a Stripe Connect account arrive at its platform's address.
    let receiver = map.payment_accounts.get(&account.platform).map_or(account, |it| &**it);
    let webhooks = node.providers().get(&account.name).map(|it| it.webhooks());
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
