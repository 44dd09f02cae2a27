//! The relay's jobs for work that began before log level 4, when each feature had a protocol of its own.

use futures::future::join_all;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::administration::import::{Import, NO_HOME, Step};
use onsale_domain::command::Service;
use onsale_domain::exchanges::{RebookStep, TradeIn};
use onsale_domain::packages::seasons::StepReply;
use onsale_domain::replay::seasons::SeasonStep;

use super::SaleClient;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Key {
    Exchange(OrderId),
    Import,
    Season(OrderId),
}

pub(super) enum Job {
    Exchange(SaleId, Box<TradeIn>),
    Import(Import, Step),
    Season { step: Box<SeasonStep>, now_ms: u64 },
}

#[inline]
pub(super) fn is_needed(sale: &Sale) -> bool {
    !sale.after_sale_header().rebookings.is_empty()
}

pub(super) fn keys(sale: &Sale) -> impl Iterator<Item = Key> {
    let rebookings = sale.after_sale_header().rebookings.iter();
    sale.seasons_due(OrderId(0))
        .take_while(|_| !sale.has(onsale_core::features::Feature::Protocol))
        .map(Key::Season)
        .chain(rebookings.map(|it| Key::Exchange(it.trade_in.new_order)))
        .chain([Key::Import])
}

pub(super) fn job(sale: &Sale, key: Key, now_ms: u64) -> Option<Job> {
    Some(match key {
        Key::Exchange(order) => {
            let rebooking = sale.after_sale_header().rebookings.iter().find(|it| it.trade_in.new_order == order)?;
            Job::Exchange(rebooking.old_event, Box::new(rebooking.trade_in.clone()))
        }
        Key::Import => {
            let import = sale.after_sale_header().imports.current.as_ref()?;
            if import.home == NO_HOME || import.is_committed.is_some() {
                return None;
            }
            // Copy the import without its large batches, which the step does not need.
            let batches = Vec::new();
            Job::Import(Import { batches, ..*import }, import.step_due(now_ms)?)
        }
        Key::Season(order) => {
            let step = Box::new(sale.next_season_step(order)?);
            Job::Season { step, now_ms }
        }
    })
}

impl Job {
    pub(super) async fn perform(self, events: &dyn SaleClient) -> bool {
        match self {
            Job::Exchange(old_event, trade_in) => finish_exchange(events, old_event, trade_in).await,
            Job::Import(import, step) => take_import_step(events, &import, step).await,
            Job::Season { step, now_ms } => take_season_step(events, &step, now_ms).await,
        }
    }
}

/// Sends a step's commands to all its events concurrently, and records the conclusion in the coordinating event.
/// Returns whether that succeeded.
pub async fn take_season_step(events: &dyn SaleClient, step: &SeasonStep, now_ms: u64) -> bool {
    let replies = join_all(step.commands.iter().map(|(event, command)| events.ask(*event, command))).await;
    match step.conclude(&replies, now_ms) {
        Some(conclusion) => events.ask(step.home, &conclusion).await == StepReply::Done,
        None => false,
    }
}

/// Has the old event decide an exchange, and records the decision in the new one. Returns whether that succeeded. The
/// clerk's request may take the same steps at the same time.
async fn finish_exchange(events: &dyn SaleClient, old_event: SaleId, trade_in: Box<TradeIn>) -> bool {
    let (new_event, order) = (trade_in.new_event, trade_in.new_order);
    let step = Box::new(RebookStep::Decide { trade_in });
    let is_agreed = match events.ask_for_seats(old_event, &Service::Rebook { step }).await {
        (StepReply::Done, Some(seats)) => seats > 0,
        // The tickets of a deleted event are gone, so the buyer keeps the new ones.
        (StepReply::Gone, _) => true,
        _ => return false,
    };
    let step = Box::new(RebookStep::Finish { order, is_agreed });
    events.ask(new_event, &Service::Rebook { step }).await == StepReply::Done
}

/// Takes a step that is due, and returns whether the import has advanced.
pub async fn take_import_step(events: &dyn SaleClient, import: &Import, mut step: Step) -> bool {
    let id = import.id;
    // `Check` asks the coordinating event (`home`) for the decision. If that event is `Gone`, the import is aborted.
    // Without a definite reply, the step is retried.
    if step == Step::Check {
        let is_committed = match events.ask(import.home, &Service::Import { id, step }).await {
            StepReply::Done => true,
            StepReply::Refused(Rejection::ImportAborted) | StepReply::Gone => false,
            StepReply::Refused(_) | StepReply::Nothing => return false,
        };
        step = Step::Decide { is_committed };
    }
    events.ask(import.event, &Service::Import { id, step }).await == StepReply::Done
}
