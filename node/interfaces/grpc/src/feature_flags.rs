//! `GetFlags`: the feature flags that are enabled for a buyer, from this node's copy of the cluster map.

use onsale_core::ids::SaleId;
use onsale_engine::feature_flags::Buyer;
use onsale_engine::input::Violations;
use onsale_proto::channel::v1::{Flag, GetFlagsRequest, GetFlagsResponse};
use tonic::{Request, Status};

use crate::{Port, status};

pub fn get(port: &Port, request: &Request<GetFlagsRequest>) -> Result<GetFlagsResponse, Status> {
    let partners = port.partners()?;
    let (caller, message) = (partners.admit(request)?, request.get_ref());
    let mut violations = Violations::default();
    let key = violations.visitor("buyer", &message.buyer).0;
    violations.finish(()).map_err(status::bad_request)?;
    let event = SaleId(message.event_id);
    partners.check_visible(&caller, event)?;
    if partners.router.event(event).is_none() {
        return Err(status::unknown_event());
    }
    let buyer = Buyer { event, partner: caller.partner, channel: caller.channel, key };
    // A flag's `put` holds the settings that the operator gave it.
    let all_flags = partners.gateway.feature_flags().all();
    let enabled = all_flags.iter().filter(|it| it.is_on(&buyer) == Some(true));
    let flags = enabled.map(|flag| Flag { name: flag.put.name.clone(), value: flag.put.value });
    Ok(GetFlagsResponse { flags: flags.collect() })
}
