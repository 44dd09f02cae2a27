//! Passes the shop's URL and secrets to the nodes, which need them to put links to the shop into emails.

use std::time::Duration;

use onsale_delivery::links::LinkTarget;
use onsale_delivery::links::OwnShop;
use onsale_engine::shops::ANNOUNCE_EVERY;
use onsale_proto::channel::v1::AnnounceShopRequest;
use onsale_proto::channel::v1::after_sale_service_client::AfterSaleServiceClient;
use onsale_shop::email_link::{self, Target};
use tokio::time::{sleep, timeout};
use tonic::metadata::AsciiMetadataValue;

use crate::config::ShopConfig;
use crate::task::spawn;

const CALL_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_AFTER: Duration = Duration::from_millis(500);

pub(crate) fn own_shop(config: &ShopConfig) -> OwnShop {
    let settings = config.settings().unwrap_or_default();
    OwnShop {
        url: settings.public_url,
        api_key: settings.api_key,
        secrets: settings.secrets,
        is_enabled: config.enabled,
        renew,
        join: email_link::join,
    }
}

fn renew(path: &str, secrets: &[Vec<u8>], target: Option<LinkTarget>) -> Option<String> {
    let target = target.map(|it| Target {
        event_id: it.event_id.0,
        order_id: it.order_id,
        email_changes: it.email_changes,
        gift_place: it.gift_place,
    });
    email_link::renew(path, secrets, target)
}

/// Spawns a task that periodically announces a standalone shop to each node in turn.
pub(crate) fn keep_announcing(settings: &onsale_shop::Config, is_public_url: bool) -> anyhow::Result<()> {
    let key: AsciiMetadataValue = format!("Bearer {}", settings.api_key).parse()?;
    let message = AnnounceShopRequest {
        url: settings.public_url.clone(),
        is_public_url,
        secrets: settings.secrets.iter().cloned().map(Into::into).collect(),
    };
    let nodes = settings.nodes.clone();
    spawn(async move {
        for node in nodes.into_iter().cycle() {
            let mut request = tonic::Request::new(message.clone());
            request.metadata_mut().insert("authorization", key.clone());
            let mut client = AfterSaleServiceClient::new(node);
            let pause = match timeout(CALL_TIMEOUT, client.announce_shop(request)).await {
                Ok(Err(status)) if status.code() == tonic::Code::Unavailable => RETRY_AFTER,
                Ok(_) => ANNOUNCE_EVERY,
                Err(_) => RETRY_AFTER,
            };
            sleep(pause).await;
        }
    });
    Ok(())
}
