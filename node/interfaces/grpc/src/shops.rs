//! `AnnounceShop`: gives every node the URL and the secrets of a separate shop instance.

use onsale_api::privacy::Person;
use onsale_engine::input::Violations;
use proto::channel::v1::{AnnounceShopRequest, AnnounceShopResponse};
use proto::cluster::v1::RelayShopRequest;
use tonic::{Request, Status};

use crate::{Entrance, privacy, status};

const SECRETS_BYTES_MAX: usize = 16 << 10;

pub(crate) async fn announce(
    entrance: &Entrance,
    request: Request<AnnounceShopRequest>,
) -> Result<AnnounceShopResponse, Status> {
    let partners = privacy::partners(entrance)?;
    let (caller, asked) = (partners.admitted(&request)?, request.get_ref());
    let mut check = Violations::default();
    let link = Person {
        order_url: asked.url.clone(),
        ..Person::default()
    };
    if asked.url.is_empty() || !link.faults().is_empty() {
        check.add(
            "url",
            "must be an https:// or http:// URL of up to 1,000 bytes",
        );
    }
    let bytes: usize = asked.secrets.iter().map(|secret| secret.len()).sum();
    if !(1..=SECRETS_BYTES_MAX).contains(&bytes) || asked.secrets.iter().any(|it| it.is_empty()) {
        check.add("secrets", "must not be empty, and at most 16 KiB in all");
    }
    check.none(()).map_err(status::bad_request)?;
    let shop = RelayShopRequest {
        partner_id: caller.partner.0,
        organiser: caller.organiser.as_deref().map(str::to_owned),
        url: asked.url.clone(),
        is_public_url: asked.is_public_url,
        secrets: asked.secrets.clone(),
    };
    if let Some((shops, cluster)) = partners.router.shops().zip(partners.router.cluster()) {
        shops.insert(shop.clone());
        onsale_engine::shops::relay(cluster, &shop).await;
    }
    Ok(AnnounceShopResponse {})
}
