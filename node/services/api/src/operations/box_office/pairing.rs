//! Pairs phones as ticket scanners.

use onsale_auth::role::Right::*;

use crate::operation::{PUBLIC, needs, operations};
use crate::pairing::{self, DoorDevice, NewPairing, PairPhone, PairedKey, PairingList};

operations! {
    /// Lists paired phones and unused pairing codes.
    ListPairings: GET "/v1/gate/pairings" {
        policy: needs(ReadKeys).organiser_scoped(),
        response: PairingList,
    }

    /// Creates a code that pairs one phone for some events and doors. To end the pairing, revoke its key.
    CreatePairing: POST "/v1/gate/pairings" {
        policy: needs(ManageKeys).organiser_scoped(),
        body: pairing::CreatePairing,
        response: NewPairing,
    }

    /// Exchanges a pairing code for the phone's API key.
    RedeemPairingCode: POST "/v1/gate/pair" {
        policy: PUBLIC,
        body: PairPhone,
        response: PairedKey,
    }

    /// Returns the events and doors at which the caller may check tickets.
    GetDoorDevice: GET "/v1/gate/device" {
        policy: needs(CheckTickets).organiser_scoped(),
        response: DoorDevice,
    }
}
