//! Decides which payment account may report on which event, so that one organiser cannot forge another's payments.

use onsale_api::problem::{Problem, Reason};
use onsale_domain::ids::{OrderId, SaleId};
use onsale_domain::ledger::account_query::{GetPaymentAccounts, PaymentAccounts};
use onsale_engine::providers::{Provider, Providers};
use onsale_payments::PaymentId;
use onsale_payments::account::wire::Message;

use crate::{Admin, Checkout};

impl Admin {
    pub fn providers(&self) -> &Providers {
        &self.provider_client.providers
    }

    /// Returns `http.public_url`, which may be empty.
    pub fn public_url(&self) -> &str {
        &self.parts.settings.console_url
    }

    pub(crate) fn admit_account_test(&self, organiser: &str) -> Result<(), Problem> {
        let result = self.account_tests.check(organiser.into(), 1);
        let reason = "there were too many connection tests. Try again in a minute";
        result.map_err(|_| Problem::new(Reason::Busy, reason))?;
        Ok(())
    }

    /// Returns the account that receives a webhook. A Stripe platform's endpoint serves all its connected accounts.
    pub fn webhook_receiver(&self, endpoint: Checkout, webhook: &Message) -> Checkout {
        let connected = self.providers().connected_account(endpoint.provider.name.as_str(), webhook);
        connected.and_then(|name| self.checkout(&name)).unwrap_or(endpoint)
    }

    /// Returns whether to trust an account's report on a payment. A valid signature is not enough, because the
    /// account's organiser knows its secrets.
    pub(crate) async fn may_report(&self, provider: &Provider, id: PaymentId) -> Result<bool, Problem> {
        let (providers, sale, map) = (self.providers(), SaleId(id.event), self.map());
        let may_collect = providers.may_collect(provider, sale);
        // Without organisers' own accounts, every account is from the operator's configuration, and trusted.
        if may_collect && map.payment_accounts.is_empty() {
            return Ok(true);
        }
        if !providers.serves(provider, sale) {
            return Ok(false);
        }
        let mut accounts = self.local_payment(id).await.as_ref().map(PaymentAccounts::of);
        // The answer may depend on which account the payment used. A node without a replica asks the event's leader.
        if accounts.is_none()
            && (!may_collect || providers.is_ambiguous(provider, sale))
            && map.sales.contains_key(&id.event)
            && self.router().sales.get(sale).is_none()
        {
            let read = Box::pin(self.try_event_query(id.event, GetPaymentAccounts { order: OrderId(id.order) })).await;
            let unread = |_| Problem::new(Reason::NotReady, "the event's leader did not answer. Try again");
            accounts = read.map_err(unread)?.ok();
        }
        let Some(PaymentAccounts { own, collectors }) = accounts else {
            return Ok(may_collect);
        };
        let name = provider.name.as_str();
        let is_payments_account = own == name || collectors.iter().any(|it| it == name);
        // Another account may report only if neither it nor the payment's account belongs to an organiser. An organiser
        // can connect one merchant twice. Each charge would then be reported twice, and refunded as a duplicate.
        let involves_organiser_account = [own.as_str(), name].iter().any(|it| map.payment_accounts.contains_key(*it));
        Ok(is_payments_account || may_collect && !involves_organiser_account)
    }
}
