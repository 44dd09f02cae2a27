//! Places a session's holds that name seats by label. Each waits for its event's seating plan in a task of its own.

use bytes::Bytes;
use onsale_actors::codec::answer::{Answer, DecidedAt};
use onsale_actors::codec::record;
use onsale_core::ids::{Revision, SaleId};
use onsale_core::rejection::Rejection;
use onsale_engine::input::{self, InputError};
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_proto::channel::v1::PlaceHoldRequest;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use tonic::Status;

use super::{Session, failure, replies};
use crate::metrics::CallEncoding;
use crate::references::{Reference, placed_id};
use crate::seat_labels::{self, Labelled as _};
use crate::{Port, status, unary};

impl Session {
    /// `id` is returned with a success.
    pub(super) fn spawn_labelled_hold(
        &self,
        call_id: u32,
        mut hold: PlaceHoldRequest,
        reference: Option<Reference>,
        id: Option<Bytes>,
    ) {
        self.partners.metrics.observe_session_calls(CallEncoding::Nested, 1);
        let (port, gateway) = (Port::Partners(self.partners.clone()), self.gateway.clone());
        let (identity, reader) = (self.identity, ReaderIdentity::of(&self.caller));
        let (deadline, wait_ms) = (self.deadline(), self.partners.config.busy_retry_ms);
        let placement = async move {
            let sale = SaleId(hold.event_id);
            let plan = seat_labels::read(&port, reader, sale, deadline).await?;
            hold.resolve(&plan)?;
            let mut record = Vec::new();
            match input::encode(&hold, identity, port.partners()?.pass_keys.as_ref(), &mut record) {
                Err(InputError::PassInvalid(fault)) => {
                    let at = DecidedAt { revision: Revision(0), log_index: 0 };
                    let rejection = Rejection::PassInvalid { fault };
                    return Ok(replies::result(Answer::Rejected { at, rejection }, None, None));
                }
                result => result.map_err(status::invalid_input)?,
            }
            if let Some(reference) = reference {
                record = reference.attach(&record).map_err(status::bad_request)?;
            }
            let level = record::split(&record).map_or(0, |(header, _)| header.level());
            if level > port.router().log_level() {
                return Err(status::upgrade_unfinished(level));
            }
            let (mut answer, detail) = unary::submit_detailed(&gateway, sale, record, deadline, None).await;
            let (id, labels) = match &mut answer {
                Answer::Done { done, .. } => {
                    (id.map(|id| placed_id(id, done)), seat_labels::of(Some(&*plan), &done.seats))
                }
                _ => (None, Vec::new()),
            };
            let mut outcome = replies::result(answer, detail, None);
            if let Outcome::Done(done) = &mut outcome {
                (done.id, done.labels) = (id.unwrap_or_default(), labels);
            } else if let Outcome::Rejected(rejected) = &mut outcome
                && let Some(message) = seat_labels::add_label(&plan, &rejected.message, &mut rejected.metadata)
            {
                rejected.message = message;
            }
            Ok::<_, Status>(outcome)
        };
        let failed = move |error: Status| failure(&error, wait_ms);
        let responder = self.replies.responder(call_id, 1);
        tokio::spawn(async move { responder.answer(placement.await.unwrap_or_else(failed)) });
    }
}
