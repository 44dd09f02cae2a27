//! Events, from their creation to their deletion.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::operation::{needs, operations};
use crate::problem::Problem;
use crate::requests::{self, ChangeRules, CreateEventQuery, Note};
use crate::responses::{self, Applied};
use crate::revision::EventLayout;

operations! {
    /// Lists all events by ID, or one page of them. Memberships and gift cards are among them: see `sale_kind`.
    ListEvents: GET "/v1/events" {
        policy: needs(ReadEvents).organiser_scoped().or_agent(),
        query: ListQuery,
        response: responses::EventList,
    }

    /// Creates an event. If the query string has a name, the whole body is the seating plan.
    CreateEvent: POST "/v1/events" {
        policy: needs(ManageEvents).large_body().organiser_scoped().hashed(),
        query: CreateEventQuery,
        file: [],
        response: responses::EventSummary,
        output: Reply,
        docs: |docs| docs.created().body::<requests::CreateEvent<'_>>().file_body("application/octet-stream"),
    }

    /// Returns an event with its phase, counts and rules.
    GetEvent: GET "/v1/events/{event_id}" {
        policy: needs(ReadEvents).or_agent(),
        path: { event_id: SaleId },
        query: ShowQuery,
        response: responses::EventSummary,
    }

    /// Changes an event's details. A new date or venue notifies its buyers and offers them a refund.
    ChangeEvent: PATCH "/v1/events/{event_id}" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: requests::ChangeEvent,
        response: responses::ChangedEvent,
    }

    /// Deletes an event that has no orders.
    DeleteEvent: DELETE "/v1/events/{event_id}" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
    }

    /// Returns the sections, rows and seats. Supports If-None-Match.
    GetLayout: GET "/v1/events/{event_id}/layout" {
        policy: needs(ReadEvents).or_agent(),
        path: { event_id: SaleId },
        query: LayoutQuery,
        response: EventLayout,
    }

    /// Returns the seating plan in the format from which events are created.
    GetPlan: GET "/v1/events/{event_id}/plan" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: responses::PlanFile,
    }

    /// Streams the seat changes after a revision.
    WatchSeats: GET "/v1/events/{event_id}/changes" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        query: ChangesQuery,
        output: Reply,
        docs: |docs| docs.streams::<responses::Changes>("changes"),
    }

    /// Returns diagnostic information about this node's replica of the event.
    InspectReplica: GET "/v1/events/{event_id}/observe" {
        policy: needs(ReadNodes),
        path: { event_id: SaleId },
        response: responses::Belief,
    }

    /// Returns the whole state of this node's replica, for audits.
    DumpReplica: POST "/v1/events/{event_id}/dump" {
        policy: needs(DumpSales),
        path: { event_id: SaleId },
        output: Reply,
        docs: |docs| docs.file_response("application/x-protobuf"),
    }

    /// Puts the event on sale.
    OpenSale: POST "/v1/events/{event_id}/open" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        query: OpenQuery,
        response: Applied,
    }

    /// Pauses the sale.
    PauseSale: POST "/v1/events/{event_id}/pause" {
        policy: needs(PauseSales),
        path: { event_id: SaleId },
        response: Applied,
    }

    /// Resumes a paused sale.
    ResumeSale: POST "/v1/events/{event_id}/resume" {
        policy: needs(PauseSales),
        path: { event_id: SaleId },
        response: Applied,
    }

    /// Closes the sale.
    CloseSale: POST "/v1/events/{event_id}/close" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        response: Applied,
    }

    /// Resets the sales of an event in test mode and puts it on sale again.
    ReopenSale: POST "/v1/events/{event_id}/reopen" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        response: Applied,
    }

    /// Unfreezes a sale, skipping the command that caused the error.
    UnfreezeSale: POST "/v1/events/{event_id}/release" {
        policy: needs(ManageNodes),
        path: { event_id: SaleId },
    }

    /// Sets the note for the box office.
    SetNote: PUT "/v1/events/{event_id}/note" {
        policy: needs(ManageEvents),
        path: { event_id: SaleId },
        body: Note,
        response: Applied,
    }

    /// Changes hold times, limits and quotas. Omitted ones stay as they are.
    SetRules: PUT "/v1/events/{event_id}/rules" {
        policy: needs(ManageEvents).hashed(),
        path: { event_id: SaleId },
        body: ChangeRules,
        response: Applied,
    }
}

/// Other parameters are ignored.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct ListQuery {
    pub page: Option<String>,
    /// From 1 to 1,000. Without this and `page`, all events are returned.
    pub page_size: Option<usize>,
    /// Returns only this many of each organiser's newest real events, and as many test events, without pages.
    pub newest: Option<usize>,
}

/// Other parameters are ignored.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub struct ShowQuery {
    /// If true, the leader confirms that the response is up to date.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schemars(!skip_serializing_if)]
    pub linearizable: bool,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LayoutQuery {
    /// `positions` returns only what is needed to draw the plan, at about a tenth of the size.
    pub form: Option<String>,
}

impl LayoutQuery {
    pub fn wants_positions_only(&self) -> Result<bool, Problem> {
        match self.form.as_deref() {
            None | Some("full") => Ok(false),
            Some("positions") => Ok(true),
            Some(other) => Err(Problem::bad_request(format!("form: must be full or positions, not {other:?}"))),
        }
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct OpenQuery {
    /// Opens an organiser's real event beside a public shop although it has no prices, because partners set their own.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schemars(!skip_serializing_if)]
    pub without_prices: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangesQuery {
    /// The last revision that the caller received.
    pub from: u64,
}
