//! The real-name check at a gate. It compares keyed hashes, so the gate learns match or no match and never the number.

use std::sync::Arc;

use domain::Sale;
use domain::command::Service;
use domain::ids::IdempotencyKey;
use domain::rejection::Rejection;
use domain::vault::Envelope;
use onsale_api::operation::{Answer, Refusal};
use onsale_api::privacy::Field;
use onsale_api::problem::Problem;
use onsale_api::requests::Redeem;
use onsale_engine::routing::Router as _;
use tickets::{DocumentFault, TicketId, Verdict};

use crate::Admin;

/// What a sale knows about the holder of a ticket that was judged.
pub(crate) struct Named {
    /// The envelope with its number.
    holder: Option<(u32, Arc<Envelope>)>,
    real_names: bool,
}

impl Named {
    pub fn of(sale: &Sale, verdict: &Verdict) -> Named {
        let holder = || {
            let ticket = verdict.ticket.parse::<TicketId>().ok()?.number;
            Some((sale.stub(ticket)?.holder?, Arc::clone(sale.holder(ticket)?)))
        };
        Named {
            holder: (sale.vault().held() > 0).then(holder).flatten(),
            real_names: sale.vault().terms().real_names,
        }
    }
}

impl Admin {
    /// Adds the holder's name to a verdict, and refuses an entry whose document is missing or wrong.
    pub(crate) async fn check_holder(
        &self,
        event_id: u64,
        ask: &Redeem,
        named: Named,
        mut verdict: Verdict,
    ) -> Answer<Verdict> {
        let envelope = named.holder.as_ref().map(|(_, envelope)| envelope);
        verdict.holder = self
            .sight(event_id)
            .open(envelope)
            .map_err(Problem::rejected)?
            .name;
        if !verdict.passes || ask.exit || !(named.real_names || ask.document.is_some()) {
            return Ok(verdict);
        }
        let Some((number, known)) = named.holder.filter(|(_, known)| known.tags.document != 0)
        else {
            return Ok(verdict.but(DocumentFault::Unknown));
        };
        let Some(shown) = &ask.document else {
            return Ok(verdict.but(DocumentFault::Needed));
        };
        let master = self
            .parts
            .place
            .master_file()
            .open()
            .map_err(Problem::rejected)?;
        let on_file = master
            .open(event_id, &known)
            .map_err(Problem::rejected)?
            .document;
        let is_match = master.tag(event_id, Field::Document, shown) == known.tags.document
            || units::text::fold(shown) == units::text::fold(&on_file);
        let check = Service::RecordCheck {
            envelope: number,
            is_match,
        };
        let locked = Problem::rejected(Rejection::TooManyGuesses { until_ms: 0 }).reason;
        match self.serve(event_id, IdempotencyKey(0), check).await {
            Ok(_) if is_match => Ok(verdict),
            Ok(_) => Ok(verdict.but(DocumentFault::Differs)),
            Err(Refusal::Problem(problem)) if problem.reason == locked => {
                let wait = self.report(event_id, move |sale, now_ms| {
                    let until_ms = sale
                        .vault()
                        .get(number)
                        .map_or(0, |kept| kept.locked_until_ms());
                    until_ms.saturating_sub(now_ms).div_ceil(1_000)
                });
                Ok(verdict.but(DocumentFault::Locked {
                    wait_s: wait.await?,
                }))
            }
            Err(failed) => Err(failed),
        }
    }
}
