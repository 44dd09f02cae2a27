//! Keeps what a payment account reports to its own organiser's events.

use domain::ids::SaleId;
use onsale_api::problem::{Problem, Reason};
use onsale_engine::providers::{Provider, Providers};
use payments::PaymentId;
use payments::account::wire::Message;

use crate::{Admin, Checkout};

impl Admin {
    pub fn providers(&self) -> &Providers {
        &self.outside.providers
    }

    /// Returns `http.public_url`, which may be empty.
    pub fn public_url(&self) -> &str {
        &self.parts.settings.console_url
    }

    pub fn admit_account_test(&self, organiser: &str) -> Result<(), Problem> {
        let admitted = self.account_tests.check(organiser.into(), 1);
        admitted.map_err(|_| {
            Problem::new(
                Reason::Busy,
                "there were too many connection tests. Try again in a minute",
            )
        })?;
        Ok(())
    }

    /// Returns the account that receives a webhook. A Stripe platform's endpoint serves all its connected accounts.
    pub fn webhook_receiver(&self, at: Checkout, webhook: &Message) -> Checkout {
        let connected = self
            .providers()
            .connected_account(at.provider.name.as_str(), webhook);
        connected
            .and_then(|name| self.checkout(&name))
            .unwrap_or(at)
    }

    /// Returns whether to believe an account about a payment. Its organiser knows its secrets, and can sign anything.
    pub(crate) async fn may_report(
        &self,
        provider: &Provider,
        id: PaymentId,
    ) -> Result<bool, Problem> {
        let (providers, sale, map) = (self.providers(), SaleId(id.event), self.map());
        let may_collect = providers.may_collect(provider, sale);
        if may_collect && map.payment_accounts.is_empty() {
            return Ok(true);
        }
        if !providers.serves(provider, sale) {
            return Ok(false);
        }
        let Some(payment) = self.local_payment(id).await else {
            if (!may_collect || providers.is_ambiguous(provider, sale))
                && map.sales.contains_key(&id.event)
                && self.parts.place.sales.get(sale).is_none()
            {
                return Err(Problem::new(
                    Reason::NotReady,
                    "this node has no replica of the event. Try another node",
                ));
            }
            return Ok(may_collect);
        };
        let is_own = payment.provider == provider.name
            || payment
                .charges
                .iter()
                .any(|it| payment.taker(it) == provider.name);
        // A merchant who is connected twice reports each charge twice, and the second would be refunded.
        let is_stored = [payment.provider, provider.name]
            .iter()
            .any(|it| map.payment_accounts.contains_key(it.as_str()));
        Ok(is_own || may_collect && !is_stored)
    }
}
