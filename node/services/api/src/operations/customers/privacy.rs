//! An event's privacy settings, and finding, exporting and erasing a person's data.

use onsale_auth::role::Right::*;
use onsale_core::ids::SaleId;

use crate::operation::{needs, operations};
use crate::requests::{ChangePrivacy, ErasureQuery, SubjectQuery};
use crate::responses::{Erased, Erasure, PersonalEntries, Privacy};

operations! {
    /// Returns an event's personal data purposes, retention periods and entry counts.
    GetPrivacy: GET "/v1/events/{event_id}/privacy" {
        policy: needs(ReadEvents),
        path: { event_id: SaleId },
        response: Privacy,
    }

    /// Changes purposes, retention periods and real-name entry. A shorter period also applies to existing data.
    ChangePrivacyTerms: PATCH "/v1/events/{event_id}/privacy" {
        policy: needs(ManagePersonal),
        path: { event_id: SaleId },
        body: ChangePrivacy,
        response: Privacy,
    }

    /// Lists a person's data in all events, masked.
    FindSubject: POST "/v1/subjects/search" {
        policy: needs(ManagePersonal).organiser_scoped(),
        body: SubjectQuery,
        response: PersonalEntries,
    }

    /// Exports a person's data from all events, unmasked.
    ExportSubject: POST "/v1/subjects/export" {
        policy: needs(ManagePersonal).organiser_scoped(),
        body: SubjectQuery,
        response: PersonalEntries,
    }

    /// Erases a person's data in all events. Orders and tickets remain valid. Safe to retry.
    EraseSubject: POST "/v1/subjects/erase" {
        policy: needs(ManagePersonal).organiser_scoped(),
        body: SubjectQuery,
        response: Erased,
    }

    /// Returns which nodes have removed erased data from their files.
    GetErasure: GET "/v1/erasures" {
        policy: needs(ReadEvents).organiser_scoped(),
        query: ErasureQuery,
        response: Erasure,
    }
}
