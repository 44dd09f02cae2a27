//! A series, which is a set of events that are performances of one production, and copies of an event.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::series::details::{self, SeriesDescription};
use crate::series::{self, CopiedEvent, Repetition, Series, SeriesResult, edits};

operations! {
    /// Lists the performances of the event's series.
    GetSeries: GET "/v1/events/{event_id}/series" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: Series,
    }

    /// Copies the event to each date of a repetition rule that its series lacks. Repeat it until `complete`.
    AddSeriesDates: POST "/v1/events/{event_id}/series" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        query: AddDatesQuery,
        body: Repetition,
        response: SeriesResult,
    }

    /// Sets prices, policy or state for all or some performances. Repeat it until `complete`.
    ChangeSeries: PATCH "/v1/events/{event_id}/series" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: series::ChangeSeries,
        response: SeriesResult,
    }

    /// Returns the name, place and listing of the event's series, and which performances override them.
    GetSeriesDetails: GET "/v1/events/{event_id}/series/details" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: SeriesDescription,
    }

    /// Changes the name, place or listing of a series, or removes overrides.
    DescribeSeries: PATCH "/v1/events/{event_id}/series/details" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: details::DescribeSeries,
        response: SeriesResult,
    }

    /// Edits the terms, blocked seats, payment accounts or waiting rooms of several performances.
    EditSeries: POST "/v1/events/{event_id}/series/edits" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: edits::EditSeries,
        response: SeriesResult,
    }

    /// Copies the event as a draft, and moves all its dates to a new start.
    CopyEvent: POST "/v1/events/{event_id}/copy" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: series::CopyEvent,
        response: CopiedEvent,
    }
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub struct AddDatesQuery {
    /// Gives the new dates the details of the series, even where the copied event overrides them. A date in another
    /// hall passes on its venue together with its plan. Defaults to true.
    pub inherit: Option<bool>,
}
