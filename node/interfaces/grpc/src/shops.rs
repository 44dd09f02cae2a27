//! `AnnounceShop`: gives every node the URL and the secrets of a separate shop instance.

use onsale_api::privacy::Person;
use onsale_engine::input::Violations;
use onsale_log::peer::v1::RelayShopRequest;
use onsale_proto::channel::v1::{AnnounceShopRequest, AnnounceShopResponse};
use tonic::{Request, Status};

use crate::{Port, status};

const SECRETS_BYTES_MAX: usize = 16 << 10;

pub(crate) async fn announce(
    port: &Port,
    request: Request<AnnounceShopRequest>,
) -> Result<AnnounceShopResponse, Status> {
    let partners = port.partners()?;
    let (caller, message) = (partners.admit(&request)?, request.get_ref());
    let mut violations = Violations::default();
    // Reuse the validation of a contact's order URL.
    let link = Person { order_url: message.url.clone(), ..Person::default() };
    if message.url.is_empty() || !link.errors().is_empty() {
        violations.add("url", "must be an https:// or http:// URL of up to 1,000 bytes");
    }
    let bytes: usize = message.secrets.iter().map(|secret| secret.len()).sum();
    if !(1..=SECRETS_BYTES_MAX).contains(&bytes) || message.secrets.iter().any(|it| it.is_empty()) {
        violations.add("secrets", "must not be empty, and at most 16 KiB in all");
    }
    violations.finish(()).map_err(status::bad_request)?;
    let shop = RelayShopRequest {
        partner_id: caller.partner.0,
        organiser: caller.organiser.as_deref().map(str::to_owned),
        url: message.url.clone(),
        is_public_url: message.is_public_url,
        secrets: message.secrets.clone(),
    };
    if let Some((shops, cluster)) = partners.router.shops().zip(partners.router.cluster()) {
        shops.insert(shop.clone());
        onsale_engine::shops::relay(cluster, &shop).await;
    }
    Ok(AnnounceShopResponse {})
}
