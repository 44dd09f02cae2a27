//! Builds the checklist of what an event needs before it goes on sale, with links to its pages in the shop.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_api::call::Answer;
use onsale_api::checklist::Checklist;
use onsale_core::ids::SaleId;
use onsale_engine::notifier::Notifications as _;
use onsale_engine::profile::Profile;

use crate::EventAdmin;

const PREVIEW_LIFETIME_MS: u64 = 7 * 86_400_000;
/// The link of a private sale is sent to its buyers.
const PRIVATE_LINK_LIFETIME_MS: u64 = 366 * 86_400_000;

impl EventAdmin {
    pub fn checklist(&self, event_id: SaleId) -> BoxFuture<'_, Answer<Checklist>> {
        Box::pin(async move {
            let read = self.node.query(event_id, |sale, _| {
                // The outbox keeps one delivery position for each notification destination.
                let has_destination = !sale.after_sale_header().positions.is_empty();
                let policy = Arc::clone(sale.policy());
                (sale.price_list(), policy, has_destination)
            });
            let (prices, policy, has_destination) = read.await?;
            let (entry, shop) = (self.node.event_entry(event_id)?, self.node.shop_links.get());
            let dispatcher = self.node.dispatcher();
            let mut checklist = Checklist {
                test_mode: entry.test_mode,
                awaits_backup: self.node.sales_await_backup().await,
                has_refund_rule: onsale_prices::policy::has_key(&policy.source, &["returns"]),
                has_mail_server: self.node.sends_email(&entry.organiser),
                sends_email: has_destination && dispatcher.sends_email(&entry.organiser, &policy.destinations),
                missing_legal: missing_legal(&Profile::listed(&self.node.map(), &entry.organiser)),
                shop_url: shop.map(|shop| format!("{}/e/{event_id}", shop.url)),
                shop_is_public: shop.is_some_and(|shop| shop.is_public),
                ..Checklist::default()
            };
            checklist.warnings = self.entry_warnings(event_id).await?;
            checklist.warnings.extend(onsale_money::bank_transfers::qr_iban_problem(&policy));
            checklist.preview_url = self.preview_url(event_id).await;
            // A list without a single price counts as no list.
            let prices = prices.filter(|(_, it)| it.list.prices.iter().flatten().any(Option::is_some));
            if let Some((_, prices)) = prices {
                let list = &prices.list;
                let map = self.node.seat_names(&self.node.replica(event_id)?).await?;
                checklist.currency = Some(list.currency.clone());
                checklist.is_free = list.prices.iter().flatten().flatten().all(|it| *it == 0);
                let categories = map.categories.iter().zip(&list.prices);
                let in_use = onsale_api::price_list::categories_in_use(&map);
                for (category, prices) in categories {
                    if in_use.contains(category.name.as_str()) && prices.iter().all(Option::is_none) {
                        checklist.unpriced_bands.push(category.name.clone());
                    }
                }
            }
            checklist.payment_providers = self.live_providers(event_id, checklist.currency.as_deref());
            if policy.bank_transfer.is_some() {
                checklist.payment_providers.push(onsale_core::orders::Payment::BANK_TRANSFER.to_owned());
            }
            Ok(checklist)
        })
    }

    /// Names the event's payment providers that take real money and accept the currency.
    fn live_providers(&self, event_id: SaleId, currency: Option<&str>) -> Vec<String> {
        let mut providers = self.node.providers().of_event(event_id);
        providers.retain(|provider| {
            provider
                .live_account()
                .is_some_and(|account| currency.is_none_or(|currency| account.kind_for(currency).is_some()))
        });
        Vec::from_iter(providers.iter().map(|it| it.name.as_str().to_owned()))
    }

    async fn preview_url(&self, event_id: SaleId) -> Option<String> {
        let is_draft = self.node.performance(event_id).ok()?.listing?.is_draft;
        let shop = self.node.shop_links.get().filter(|_| is_draft)?;
        Some(format!("{}{}", shop.url, self.preview_path(event_id).await?))
    }

    pub fn preview_path(&self, event_id: SaleId) -> BoxFuture<'_, Option<String>> {
        Box::pin(async move {
            let shop = self.node.shop_links.get()?;
            let secret = match &shop.secret {
                Some(secret) => secret.clone(),
                None => onsale_delivery::links::secret(self.node.shop_master().await.ok()?.as_ref()).into_bytes(),
            };
            let is_private = self.node.draft_access(event_id) == Some(onsale_api::listing::DraftAccess::PrivateLink);
            let lifetime_ms = if is_private { PRIVATE_LINK_LIFETIME_MS } else { PREVIEW_LIFETIME_MS };
            Some((shop.preview_path)(secret, event_id, self.node.now_ms() + lifetime_ms))
        })
    }
}

fn missing_legal(profile: &Profile) -> Vec<&'static str> {
    let parts = [
        ("address", profile.address.as_str()),
        ("email", profile.email.as_str()),
        ("terms", profile.text("", |text| &text.terms)),
        ("privacy", profile.text("", |text| &text.privacy)),
    ];
    parts.into_iter().filter(|(_, text)| text.is_empty()).map(|(name, _)| name).collect()
}
