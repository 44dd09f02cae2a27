//! `GetFlags`: the releases that are on for a buyer, from this node's copy of the cluster map.

use domain::ids::SaleId;
use onsale_engine::feature_flags::Buyer;
use onsale_engine::input::Violations;
use proto::channel::v1::{FailureReason, Flag, GetFlagsRequest, GetFlagsResponse};
use tonic::{Request, Status};

use crate::{Entrance, status};

pub fn get(
    entrance: &Entrance,
    request: &Request<GetFlagsRequest>,
) -> Result<GetFlagsResponse, Status> {
    let Entrance::Partners(partners) = entrance else {
        return Err(Status::unimplemented(
            "this method is not available on the peer port",
        ));
    };
    let (caller, asked) = (partners.admitted(request)?, request.get_ref());
    let mut violations = Violations::default();
    let key = violations.visitor("buyer", &asked.buyer).0;
    violations.none(()).map_err(status::bad_request)?;
    let event = SaleId(asked.event_id);
    partners.must_know(&caller, event)?;
    if partners.router.event(event).is_none() {
        return Err(status::failed(FailureReason::UnknownEvent, 0));
    }
    let buyer = Buyer {
        event,
        partner: caller.partner,
        channel: caller.channel,
        key,
    };
    let all = partners.gateway.releases().all();
    let on = all.iter().filter(|it| it.is_on(&buyer) == Some(true));
    let flags = on.map(|release| Flag {
        name: release.put.name.clone(),
        value: release.put.value,
    });
    Ok(GetFlagsResponse {
        flags: flags.collect(),
    })
}
