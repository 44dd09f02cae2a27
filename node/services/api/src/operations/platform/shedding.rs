//! Manual load shedding and circuit breakers, which apply to all nodes.

use onsale_auth::role::Right::*;

use crate::operation::{needs, operations};
use crate::requests::{SetBreaker, SetShedding};
use crate::responses::{BreakerList, Shedding};

operations! {
    /// Returns which classes of partner requests are being shed.
    GetShedding: GET "/v1/shedding" {
        policy: needs(ReadNodes),
        response: Shedding,
    }

    /// Starts or stops manual load shedding on all nodes.
    OverrideShedding: PUT "/v1/shedding" {
        policy: needs(ManageNodes),
        body: SetShedding,
        response: Shedding,
    }

    /// Lists this node's circuit breakers for external services.
    ListBreakers: GET "/v1/breakers" {
        policy: needs(ReadNodes),
        response: BreakerList,
    }

    /// Opens a circuit breaker on all nodes for a set duration, or closes it.
    OverrideBreaker: PUT "/v1/breakers" {
        policy: needs(ManageNodes),
        body: SetBreaker,
        response: BreakerList,
    }
}
