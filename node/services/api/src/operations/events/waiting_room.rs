//! An event's waiting room, which the API calls a *queue*, and the keys that sign the passes of admitted visitors.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::queue_evidence::Evidence;
use crate::requests::{self, Beacon, MoveQueue, QueueOptions, QueueSettings, Trust};
use crate::responses::{self, Applied};
use crate::waitlist::WaitingList;

operations! {
    /// Returns the waiting room's status and statistics.
    GetQueue: GET "/v1/events/{event_id}/queue" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: responses::Queue,
    }

    /// Enables the waiting room of an announced event. The event goes on sale when the waiting room opens.
    EnableQueue: POST "/v1/events/{event_id}/queue" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: requests::EnableQueue,
        response: Applied,
    }

    /// Sets the admission limits, and pauses or closes the waiting room.
    SetQueue: PUT "/v1/events/{event_id}/queue" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: QueueSettings,
        response: Applied,
    }

    /// Changes the lobby time and the opening time.
    RescheduleQueue: PUT "/v1/events/{event_id}/queue/times" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: MoveQueue,
        response: Applied,
    }

    /// Switches fairness or high demand on or off, or sets the message to visitors.
    SetQueueOptions: PUT "/v1/events/{event_id}/queue/options" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: QueueOptions,
        response: Applied,
    }

    /// Submits the public random value (beacon) that the shuffle is waiting for.
    SetBeacon: PUT "/v1/events/{event_id}/queue/beacon" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: Beacon,
        response: Applied,
    }

    /// Removes a visitor from the waiting room. The reason appears in the evidence.
    RemoveVisitor: POST "/v1/events/{event_id}/queue/removals" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: requests::RemoveVisitor,
        response: Applied,
    }

    /// Starts or stops trusting a partner's signing key for this event.
    SetTrust: PUT "/v1/events/{event_id}/queue/trust" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: Trust,
    }

    /// Returns the signed evidence of the shuffle.
    GetQueueEvidence: GET "/v1/events/{event_id}/queue/evidence" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: Evidence,
        output: Reply,
    }

    /// Lists the parties that wait for tickets of an event without a waiting room.
    GetWaitingList: GET "/v1/events/{event_id}/waiting-list" {
        policy: needs(ReadPersonal),
        path: { event_id: SaleId },
        response: WaitingList,
    }

    /// Lists the public keys that verify passes.
    ListPassKeys: GET "/v1/pass-keys" {
        policy: needs(ReadKeys),
        response: responses::PassKeyList,
    }

    /// Rotates the signing key for passes and tokens.
    RotatePassKey: POST "/v1/pass-keys" {
        policy: needs(ManageNodes),
        response: responses::PassKeyList,
    }
}
