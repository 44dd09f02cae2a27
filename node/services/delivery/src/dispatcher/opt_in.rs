//! Asks a buyer who has ticked the box for marketing to confirm it, in the email with their tickets.
//!
//! The request is added only on delivery, so staff cannot reach its link through a preview. An address that
//! refuses such an email for good gets no more campaigns.

use onsale_core::ids::SaleId;
use onsale_engine::customers::marketing::{confirmation_token, origin_of};
use onsale_engine::customers::{Customers, address_key};
use onsale_engine::routing::{ClusterRouter, Router as _};
use onsale_post::{EmailSection, Notice};

use crate::messages::Draft;

pub fn section(router: &ClusterRouter, event: SaleId, draft: &Draft, notice: &Notice) -> Option<EmailSection> {
    let (opt_in, order) = (draft.to.opt_in.as_ref()?, draft.confirmed_order()?);
    let url = &draft.to.order_url;
    if url.is_empty() || router.event(event)?.organiser != opt_in.organiser {
        return None;
    }
    let master = router.master_file().open().ok()?;
    let token = confirmation_token(&master, event, order, address_key(&master, &opt_in.organiser, &draft.to.mail)?);
    let tag = notice.details.languages.find(&notice.language).tag();
    let link = format!("{}/subscribe/{token}?lang={tag}", origin_of(url));
    Some(notice.opt_in_section(&opt_in.wording, &link))
}

pub async fn suppress(router: &ClusterRouter, event: SaleId, address: &str) {
    if let Some(organiser) = router.event(event).map(|it| it.organiser)
        && let Some(key) = router.master_file().open().ok().and_then(|it| address_key(&it, &organiser, address))
        && let Some(customers) = Customers::of(router)
    {
        customers.suppress(&organiser, vec![key]).await;
    }
}
