//! An event's forecast, price proposals and recommendations.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{Recording, needs, operations};
use crate::requests;
use crate::responses;

operations! {
    /// Forecasts when the event will sell out, with a prediction interval.
    GetForecast: GET "/v1/events/{event_id}/forecast" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: responses::Forecast,
    }

    /// Lists other events that this event's buyers bought tickets for.
    ListRecommendations: GET "/v1/events/{event_id}/recommendations" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: responses::RecommendationList,
    }

    /// Proposes prices based on the forecast.
    ProposePrices: POST "/v1/events/{event_id}/price-proposals" {
        policy: needs(ManageEvents).recorded(Recording::Quiet),
        path: { event_id: SaleId },
        body: requests::ProposePrices,
        response: responses::PriceProposal,
    }

    /// Approves or declines a price proposal.
    DecidePrices: POST "/v1/events/{event_id}/price-decisions" {
        policy: needs(ManageEvents).recorded(Recording::IfPossible),
        path: { event_id: SaleId },
        body: requests::DecidePrices,
        response: responses::PriceDecision,
    }
}
