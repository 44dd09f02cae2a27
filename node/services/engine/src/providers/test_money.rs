//! Keeps test money from buying real tickets. An account in test mode is *barred* from a real event as soon as a shop
//! with a public URL, or a partner on another machine, could sell it, unless the operator allows test payments.
//! Conversely, a test event offers no account that takes real money.

use std::sync::Arc;

use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::command::{Command, Service};
use onsale_payments::PaymentId;
use onsale_payments::sandbox::PaymentStatus;

use super::{Provider, Providers, WebhookError};
use crate::routing::Router as _;
use crate::shops::is_public;

impl Provider {
    /// Returns whether this is a sandbox, or an account in a real provider's test system. It makes no request.
    pub fn is_test_mode(&self) -> bool {
        self.live_account().is_none_or(|it| it.is_test_mode())
    }
}

impl Providers {
    pub const BARRED: &'static str = "the payment account is in test mode, and test money buys no real ticket";

    /// Sets the URL of this node's shop, which may be empty, and whether test money may buy real tickets there.
    pub fn for_shop(mut self, url: &str, allows_test_payments: bool) -> Providers {
        self.has_public_shop = is_public(url);
        self.allows_test_payments = allows_test_payments;
        self
    }

    /// Sets whether other machines can reach this node's partner API.
    pub fn for_partners(mut self, are_remote: bool) -> Providers {
        self.has_remote_partners = are_remote;
        self
    }

    /// Returns whether the partner API listens beyond loopback.
    pub fn has_remote_partners(&self) -> bool {
        self.has_remote_partners
    }

    /// Returns whether this node serves a test copy, which offers only sandboxes.
    pub fn is_on_copy(&self) -> bool {
        self.map().is_copy()
    }

    /// Returns the accounts that buyers can choose now. An event in test mode keeps its live accounts for later.
    pub fn offered_by(&self, sale: SaleId) -> Vec<Arc<Provider>> {
        let mut providers = self.of_event(sale);
        providers.retain(|it| it.live_account().is_none() || !self.is_on_copy());
        if providers.iter().any(|it| !it.is_test_mode()) && self.map().sales.get(&sale.0).is_some_and(|it| it.test_mode)
        {
            providers.retain(|it| it.is_test_mode());
        }
        providers
    }

    /// Returns whether this node's shop or a separate one has a public URL.
    pub fn has_any_public_shop(&self) -> bool {
        self.has_public_shop || self.router().is_some_and(|it| it.shops().is_some_and(|it| it.has_any_public()))
    }

    pub fn is_barred(&self, provider: &Provider, sale: SaleId) -> bool {
        if self.allows_test_payments || !provider.is_test_mode() {
            return false;
        }
        let (map, router) = (self.map(), self.router());
        let shops = router.as_ref().and_then(|it| it.shops());
        map.sales.get(&sale.0).is_some_and(|event| {
            let has_public_shop = self.has_public_shop || shops.is_some_and(|it| it.has_public(&event.organiser));
            !event.test_mode && (has_public_shop || self.has_remote_partners)
        })
    }

    /// Like [`Provider::commands`], but first closes a barred account's payment, so that the sale refunds its money.
    /// That changes nothing for an order that is already paid.
    pub fn commands(
        &self,
        provider: &Provider,
        status: &PaymentStatus,
    ) -> Result<(PaymentId, Vec<Command<'static>>), WebhookError> {
        let (id, mut commands) = provider.commands(status)?;
        if !status.charges.is_empty() && self.is_barred(provider, SaleId(id.event)) {
            let (order, provider) = (OrderId(id.order), provider.name);
            let note = onsale_domain::payments::PaymentNote::refused(Self::BARRED);
            commands.insert(0, Service::NotePayment { order, provider, note }.into());
            commands.insert(1, Command::ClosePayment { order, provider });
        }
        Ok((id, commands))
    }
}
