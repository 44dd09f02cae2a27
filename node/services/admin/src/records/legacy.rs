//! Converts cash sessions and halls between the cluster map's messages and the organiser's types.

use std::sync::Arc;

use bytes::Bytes;
use onsale_api::problem::Problem;
use onsale_api::requests;
use onsale_api::text::id_text;
use onsale_core::ids::PartnerId;
use onsale_domain::administration::halls::{GetHall, Hall, ListHalls};
use onsale_domain::box_office::tills::{Action, CurrentSession, GetSession, ListSessions, Session, Step};
use onsale_domain::sale::organiser::{NumberedQuery, Organiser};
use onsale_log::v1::{PutHall, Till, TillAction, TillStep};
use onsale_map::Map;
use prost::Message as _;

use crate::refusals::internal;

/// A query that also works before the migration.
pub trait RecordQuery: NumberedQuery<Output: Send> + Sync {
    /// Gives an empty organiser those of its records in the map that the query needs.
    fn load(&self, map: &Map, organiser: &mut Organiser);
}

impl RecordQuery for CurrentSession {
    fn load(&self, map: &Map, organiser: &mut Organiser) {
        organiser.adopt(&sessions(&organiser.name, map.tills.open_sessions()), &[]);
    }
}

impl RecordQuery for GetSession {
    fn load(&self, map: &Map, organiser: &mut Organiser) {
        let till = map.tills.get(&id_text(self.id));
        organiser.adopt(&sessions(&organiser.name, till), &[]);
    }
}

impl RecordQuery for ListSessions {
    fn load(&self, map: &Map, organiser: &mut Organiser) {
        organiser.adopt(&sessions(&organiser.name, map.tills.iter()), &[]);
    }
}

impl RecordQuery for GetHall {
    fn load(&self, map: &Map, organiser: &mut Organiser) {
        let hall = map.halls.get(&self.id).map(Arc::as_ref);
        organiser.adopt(&[], &halls(&organiser.name, hall));
    }
}

impl RecordQuery for ListHalls {
    fn load(&self, map: &Map, organiser: &mut Organiser) {
        organiser.adopt(&[], &halls(&organiser.name, map.halls.of(None)));
    }
}

pub(crate) fn sessions<'a>(owner: &str, tills: impl IntoIterator<Item = &'a Till>) -> Vec<Arc<Session>> {
    // Nodes write both kinds of ID with `id_text`.
    let id = |text: &str| requests::id("id", text).unwrap_or_else(|_| onsale_core::digest::hash_key(text));
    let step = |step: &TillStep| Step {
        action: match step.action() {
            TillAction::Open | TillAction::Unspecified => Action::Open,
            TillAction::Join => Action::Join,
            TillAction::MoveCash => Action::MoveCash,
            TillAction::Close => Action::Close,
        },
        call: id(&step.call),
        clerk: step.clerk.clone(),
        at_ms: step.at_ms,
        amount: step.amount,
        expected: step.expected,
        counted: None,
        note: step.note.clone(),
    };
    let session = |till: &Till| Session {
        id: id(&till.id),
        name: till.name.clone(),
        partner: PartnerId(till.partner_id),
        currency: till.currency.clone(),
        test_mode: till.test_mode,
        steps: till.steps.iter().map(step).collect(),
    };
    let own = tills.into_iter().filter(|till| till.organiser == owner);
    own.map(session).map(Arc::new).collect()
}

pub(crate) fn halls<'a>(owner: &str, halls: impl IntoIterator<Item = &'a PutHall>) -> Vec<Hall> {
    let own = halls.into_iter().filter(|hall| hall.organiser == owner);
    own.map(|put| Hall { is_adopted: true, ..hall_from_proto(put) }).collect()
}

/// Splits a hall into a small summary and its large content. Merging the two protobuf messages restores it.
pub fn hall_from_proto(put: &PutHall) -> Hall {
    let summary = PutHall { plan: Bytes::new(), document: Bytes::new(), ..put.clone() };
    let content = PutHall { plan: put.plan.clone(), document: put.document.clone(), ..PutHall::default() };
    Hall {
        id: put.id.clone(),
        name: put.name.clone(),
        version: put.version,
        is_adopted: false,
        summary: summary.encode_to_vec().into(),
        content: content.encode_to_vec().into(),
    }
}

pub fn hall_to_proto(hall: &Hall) -> Result<PutHall, Problem> {
    let mut put = PutHall::decode(&hall.summary[..]).map_err(internal)?;
    put.merge(&hall.content[..]).map_err(internal)?;
    Ok(put)
}
