//! Stands in for the tasks of each actor's leader. Nothing stops a job from starting while the same one is still
//! running, as after a change of leader.

use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::outcome::Outcome;
use onsale_domain::administration::import::NO_HOME;
use onsale_domain::command::Service;
use onsale_domain::exchanges::RebookStep;
use onsale_domain::packages::seasons::StepReply;
use onsale_domain::protocol::DIRECTORY;

use super::Simulation;
use crate::product::draw::{Script, encode};

impl Simulation {
    pub(super) fn due_jobs(&mut self, actor: SaleId) -> Vec<Script> {
        let mut own = self.take_legacy_steps(actor);
        let (sale, now_ms) = (&self.actors[&actor], self.now_ms);
        let mut resolution = sale.due_resolution(self.takeover_term, now_ms);
        if let Some(Service::ResolveTakeover { events, .. }) = &mut resolution {
            events.extend(self.actors.keys().filter(|it| !it.is_organiser()));
        }
        let overdue = sale.protocol().overdue(now_ms).next();
        own.extend(resolution.or(overdue.map(|_| Service::ExpireTransactions)));
        own.extend(sale.import_command_due(now_ms));
        own.extend(sale.can_advance_seasons().then_some(Service::AdvanceSeasons));
        own.extend(sale.is_sweep_due(now_ms).then_some(Service::SweepOrders));

        let call = |to, command: Service| (to, encode(0, command.into()));
        let is_resolved = sale.protocol().takeover_term >= self.takeover_term;
        let batches = sale.protocol().deliveries(actor).filter(|it| is_resolved || !it.grants_gift_card());
        let deliveries = batches.map(|batch| {
            let delivery = (batch.to != DIRECTORY).then(|| call(batch.to, batch.delivery()));
            Script::from_iter(delivery.into_iter().chain([call(actor, batch.acknowledgement(false))]))
        });
        own.into_iter().map(|it| Script::from([call(actor, it)])).chain(deliveries).collect()
    }

    /// Asks the other events as release 0.3 does, and returns the commands that record their answers.
    fn take_legacy_steps(&mut self, actor: SaleId) -> Vec<Service> {
        let (sale, now_ms) = (&self.actors[&actor], self.now_ms);
        let header = sale.after_sale_header();
        let import = header.imports.current.iter().filter(|it| it.home != NO_HOME);
        let mut own =
            Vec::from_iter(import.filter_map(|it| Some(Service::Import { id: it.id, step: it.step_due(now_ms)? })));
        let seasons = sale.seasons_due(OrderId(0)).filter(|_| !sale.has(Feature::Protocol));
        let steps = Vec::from_iter(seasons.filter_map(|order| sale.next_season_step(order)));
        for rebooking in header.rebookings.clone() {
            let (order, trade_in) = (rebooking.trade_in.new_order, Box::new(rebooking.trade_in));
            let step = Box::new(RebookStep::Decide { trade_in });
            if let Some(Outcome::Done(done)) = self.ask(rebooking.old_event, Service::Rebook { step }) {
                let is_agreed = done.seats.seats() > 0;
                let step = Box::new(RebookStep::Finish { order, is_agreed });
                own.push(Service::Rebook { step });
            }
        }
        for step in steps {
            let replies = step.commands.iter().map(|(event, command)| match self.ask(*event, command.clone()) {
                Some(Outcome::Done(_)) => StepReply::Done,
                Some(Outcome::Rejected(rejection)) => StepReply::Refused(rejection),
                None => StepReply::Nothing,
            });
            own.extend(step.conclude(&Vec::from_iter(replies), now_ms));
        }
        own
    }

    fn ask(&mut self, event: SaleId, command: Service) -> Option<Outcome> {
        self.is_reachable(event).then(|| self.apply(event, &encode(0, command.into())))
    }
}
