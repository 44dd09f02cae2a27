//! Binds an event to payment accounts, and counts the payments that depend on an account.

use std::collections::BTreeMap;

use futures::future::BoxFuture;
use futures::{FutureExt as _, TryFutureExt as _};
use onsale_actors::SaleHandle;
use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::money::payment_accounts::{
    AccountRemoval, AccountUsage, BindEventAccounts, EventAccounts, GetEventAccounts,
};
use onsale_api::problem::Problem;
use onsale_api::requests::BindAccounts;
use onsale_core::ids::SaleId;
use onsale_core::orders::ChargeDisposition;
use onsale_domain::Sale;
use onsale_engine::query::{Freshness, Query, Share};
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{BindPaymentAccounts, PutPaymentAccount};
use serde::{Deserialize, Serialize};

use super::is_operator;
use crate::MoneyAdmin;
use crate::till::events::{read, read_share};

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::get_event_accounts);
    routes.add(MoneyAdmin::bind_event_accounts);
    routes.add_query(MoneyAdmin::usage_in_group);
}

/// Returns an account's usage in each event that has used it.
#[derive(Serialize, Deserialize)]
struct ListUsage {
    account: String,
}

impl Query for ListUsage {
    const NAME: &'static str = "money.account_usage";
    type Part = Vec<(u64, AccountUsage)>;

    fn freshness(&self) -> Freshness {
        Freshness::Latest
    }
}

impl MoneyAdmin {
    /// Returns the usage of an event's accounts, after it has recorded who holds them.
    async fn event_usage(&self, replica: &SaleHandle) -> Answer<BTreeMap<String, AccountUsage>> {
        // `|_| false` leaves an archived event unread.
        let usage = read(&self.node, replica, |_| false, |sale, _| usage_by_account(sale)).await?;
        // An account is deleted, or its fee changed, only after this has run for its events.
        if usage.is_empty() {
            self.record_earlier_holders(replica.id()).await?;
        } else {
            self.record_holders(replica.id()).await?;
        }
        Ok(usage)
    }

    async fn usage_in_group(&self, query: &ListUsage, share: &Share) -> Answer<Vec<(u64, AccountUsage)>> {
        let found = read_share(share, move |replica| {
            self.event_usage(replica).map_ok(move |usage| (replica.id().0, usage)).boxed()
        });
        let found = found.await?.into_iter();
        Ok(found.filter_map(|(event_id, mut usage)| Some((event_id, usage.remove(&query.account)?))).collect())
    }

    async fn event_accounts(&self, event_id: SaleId, caller: &Caller) -> Answer<EventAccounts> {
        let usage = self.event_usage(&self.node.fresh_replica(event_id).await?).await?;
        let organiser = self.node.event_entry(event_id)?.organiser;
        let accounts = self.node.providers().of_event(event_id);
        Ok(EventAccounts {
            accounts: accounts.iter().map(|it| it.name.as_str().into()).collect(),
            is_bound: self.node.map().payment_bindings.contains_key(&event_id.0),
            available: available(&self.node, event_id, &organiser, caller),
            organiser,
            usage,
        })
    }

    /// Returns an account's usage in each event that has used it, and the events that could not be asked.
    pub(super) async fn usage_by_event(
        &self,
        account: &PutPaymentAccount,
    ) -> Result<(Vec<AccountUsage>, Vec<u64>), Problem> {
        let map = self.node.map();
        let events: Vec<_> = map
            .sales
            .values()
            .filter(|it| it.state != onsale_map::SaleState::Reserved)
            .filter(|it| it.organiser == account.organiser || account.former_sale_ids.contains(&it.sale_id))
            .map(|it| SaleId(it.sale_id))
            .collect();
        let gathered = self.node.queries().ask(ListUsage { account: account.name.clone() }, events).await?;
        let usages = BTreeMap::from_iter(gathered.parts.into_iter().flatten());
        Ok((usages.into_values().collect(), gathered.missing.events.iter().map(|id| id.0).collect()))
    }

    /// Adds up what still depends on an account, in all events that could have used it.
    pub(super) async fn account_usage(&self, account: &PutPaymentAccount) -> Result<AccountRemoval, Problem> {
        let (usages, unavailable_events) = self.usage_by_event(account).await?;
        let map = self.node.map();
        // The map holds the unmatched payments for events that no longer exist.
        let unmatched = map.unmatched_payments.keys().filter(|id| id.provider == account.name).count() as u64;
        Ok(AccountRemoval {
            is_deleted: false,
            is_last_account: false,
            unfinished_payments: unmatched + usages.iter().map(|it| it.unfinished_payments).sum::<u64>(),
            paid_orders: usages.iter().map(|it| it.paid_orders).sum(),
            unavailable_events,
        })
    }

    async fn get_event_accounts(
        &self,
        call: &Call,
        GetEventAccounts { event_id }: GetEventAccounts,
    ) -> Answer<EventAccounts> {
        self.event_accounts(event_id, &call.caller).await
    }

    async fn bind_event_accounts(
        &self,
        call: &Call,
        BindEventAccounts { event_id, body }: BindEventAccounts,
    ) -> Answer<()> {
        bind(&self.node, event_id, body, &call.caller).await
    }
}

pub fn bind<'a>(
    node: &'a LocalNode,
    event_id: SaleId,
    request: BindAccounts,
    caller: &'a Caller,
) -> BoxFuture<'a, Answer<()>> {
    Box::pin(async move {
        let organiser = node.event_entry(event_id)?.organiser;
        let allowed = available(node, event_id, &organiser, caller);
        let mut names: Vec<String> = Vec::new();
        for input in &request.accounts {
            let name = allowed.iter().find(|name| name.eq_ignore_ascii_case(input.trim())).ok_or_else(|| {
                Problem::bad_request(format!(
                    "accounts: must be active accounts of the event's organiser: [{}]",
                    allowed.join(", ")
                ))
            })?;
            if !names.contains(name) {
                names.push(name.clone());
            }
        }
        let change = Change::BindPaymentAccounts(BindPaymentAccounts { sale_id: event_id.0, names });
        node.change_for_organiser(&organiser, change).await
    })
}

/// Returns the accounts that the caller may bind. If the organiser has accounts of its own, only an operator can add a
/// shared one, because that would avoid the platform's fee.
fn available(node: &LocalNode, event_id: SaleId, organiser: &str, caller: &Caller) -> Vec<String> {
    let map = node.map();
    let defaults = node.providers().defaults(&map, organiser);
    let bound = map.payment_bindings.get(&event_id.0);
    let mut names = Vec::from_iter(node.providers().allowed(&map, organiser, true).into_iter().map(str::to_owned));
    names.retain(|name| {
        is_operator(caller) || defaults.contains(&name.as_str()) || bound.is_some_and(|it| it.contains(name))
    });
    names
}

fn usage_by_account(sale: &Sale) -> BTreeMap<String, AccountUsage> {
    let mut usage = BTreeMap::<String, AccountUsage>::new();
    for payment in (0..sale.payment_slot_count()).filter_map(|index| sale.payment_at(index)) {
        if payment.is_open {
            usage.entry(payment.provider.as_str().to_owned()).or_default().unfinished_payments += 1;
        }
        // A charge counts for the provider that collected it, which may differ from the payment's current one.
        for charge in &payment.charges {
            let usage = usage.entry(payment.provider_of(charge).as_str().to_owned()).or_default();
            if !sale.rules().test_mode {
                usage.latest_charge = Some(String::from_utf8_lossy(charge.reference.as_bytes()).into_owned());
            }
            if charge.owed() > 0 || charge.disposition == ChargeDisposition::Unmatched {
                usage.unfinished_payments += 1;
            } else if charge.disposition == ChargeDisposition::Pays && charge.refunded() < charge.money.amount {
                usage.paid_orders += 1;
            }
        }
    }
    usage
}
