//! Builds the checklist of what an event needs before it goes on sale, with links to its pages in the shop.

use std::sync::Arc;

use onsale_api::checklist::Checklist;
use onsale_api::operation::Answer;
use onsale_engine::notifier::Notifications as _;
use onsale_engine::profile::Profile;

use crate::Admin;

const PREVIEW_LIFETIME_MS: u64 = 7 * 86_400_000;
/// The link of a private sale is sent to its buyers.
const PRIVATE_LINK_LIFETIME_MS: u64 = 366 * 86_400_000;

/// The settings from which the node builds links to its shop.
pub struct ShopLinks {
    pub url: String,
    pub is_public: bool,
    /// The configured secret, if there is one.
    pub secret: Option<Vec<u8>>,
    /// Returns the path of a preview, given the secret, the event and the expiry.
    pub preview_path: fn(Vec<u8>, u64, u64) -> String,
}

impl Admin {
    pub fn link_to_shop(&self, links: ShopLinks) {
        self.shop_links.get_or_init(|| links);
    }

    pub async fn checklist(&self, event_id: u64) -> Answer<Checklist> {
        let read = self.query(event_id, |sale, _| {
            // The outbox keeps one delivery position for each notification destination.
            let has_destination = !sale.after_sale_header().positions.is_empty();
            let policy = Arc::clone(sale.policy());
            (sale.price_list(), policy, has_destination)
        });
        let (prices, policy, has_destination) = read.await?;
        let (entry, shop) = (self.event_entry(event_id)?, self.shop_links.get());
        let dispatcher = self.dispatcher();
        let mut checklist = Checklist {
            test_mode: entry.test_mode,
            awaits_backup: self.sales_await_backup().await,
            has_refund_rule: onsale_prices::policy::has_key(&policy.source, &["returns"]),
            has_mail_server: self.sends_email(&entry.organiser),
            sends_email: has_destination && dispatcher.sends_email(&entry.organiser, &policy.destinations),
            missing_legal: missing_legal(&Profile::listed(&self.map(), &entry.organiser)),
            shop_url: shop.map(|shop| format!("{}/e/{event_id}", shop.url)),
            shop_is_public: shop.is_some_and(|shop| shop.is_public),
            ..Checklist::default()
        };
        checklist.warnings = self.entry_warnings(event_id).await?;
        let qr_iban = crate::money::bank_transfers::qr_iban_problem(&policy);
        checklist.warnings.extend(qr_iban);
        checklist.preview_url = self.preview_url(event_id).await;
        // A list without a single price counts as no list.
        let prices = prices.filter(|(_, it)| it.list.prices.iter().flatten().any(Option::is_some));
        if let Some((_, prices)) = prices {
            let list = &prices.list;
            let map = self.seat_names(&self.replica(event_id)?).await?;
            checklist.currency = Some(list.currency.clone());
            checklist.is_free = list.prices.iter().flatten().flatten().all(|it| *it == 0);
            let bands = map.categories.iter().zip(&list.prices);
            let in_use = onsale_api::price_list::categories_in_use(&map);
            let unpriced = bands
                .filter(|(band, prices)| in_use.contains(band.name.as_str()) && prices.iter().all(Option::is_none));
            checklist.unpriced_bands = unpriced.map(|(band, _)| band.name.clone()).collect();
        }
        checklist.payment_providers = self.live_providers(event_id, checklist.currency.as_deref());
        if policy.bank_transfer.is_some() {
            checklist.payment_providers.push(onsale_domain::Payment::BANK_TRANSFER.to_owned());
        }
        Ok(checklist)
    }

    /// Names the event's payment providers that take real money and accept the currency.
    fn live_providers(&self, event_id: u64, currency: Option<&str>) -> Vec<String> {
        let mut providers = self.providers().of_event(onsale_domain::ids::SaleId(event_id));
        providers.retain(|provider| {
            provider
                .live_account()
                .is_some_and(|account| currency.is_none_or(|currency| account.kind_for(currency).is_some()))
        });
        Vec::from_iter(providers.iter().map(|it| it.name.as_str().to_owned()))
    }

    async fn preview_url(&self, event_id: u64) -> Option<String> {
        let is_draft = self.performance(event_id).ok()?.listing?.is_draft;
        let shop = self.shop_links.get().filter(|_| is_draft)?;
        Some(format!("{}{}", shop.url, self.preview_path(event_id).await?))
    }

    pub(crate) async fn preview_path(&self, event_id: u64) -> Option<String> {
        let shop = self.shop_links.get()?;
        let secret = match &shop.secret {
            Some(secret) => secret.clone(),
            None => crate::shop::secret(self.shop_master().await.ok()?.as_ref()).into_bytes(),
        };
        let is_private = self.draft_access(event_id) == Some(onsale_api::listing::DraftAccess::PrivateLink);
        let lifetime_ms = if is_private { PRIVATE_LINK_LIFETIME_MS } else { PREVIEW_LIFETIME_MS };
        Some((shop.preview_path)(secret, event_id, self.now_ms() + lifetime_ms))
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
