//! Decides an import before log level 4. The *home* event, which has the lowest ID, records the decision, and an event
//! that misses the announcement asks it.

use onsale_actors::relay::SaleClient;
use onsale_api::problem::Problem;
use onsale_domain::command::Service;
use onsale_domain::import::Step;
use onsale_domain::season::StepReply;

use super::Importer;
use crate::changes::Changes;

impl Changes {
    /// Returns each event with the command that starts the import there. Send them in this order, before `commit`.
    pub fn start_commands(&self, id: u128) -> Vec<(u64, Service)> {
        self.begin_with_home(id, self.first_event())
    }

    /// Aborts an import that could not be started in all its events.
    pub async fn abort(self, events: &dyn SaleClient, id: u128) {
        let importer = Importer::new(&self, events, id, self.first_event());
        importer.broadcast(&decide(id, false)).await;
    }

    /// Stages all items and records the commit decision. The sales' leaders then apply the import.
    pub async fn commit(self, events: &dyn SaleClient, id: u128) -> Result<(), Problem> {
        let home = self.first_event();
        let importer = Importer::new(&self, events, id, home);
        let decision = match importer.stage_all(self).await {
            Ok(_) => importer.send(home, &decide(id, true)).await,
            Err(rejection) => StepReply::Refused(rejection),
        };
        let result = match decision {
            StepReply::Done => Ok(()),
            StepReply::Refused(rejection) => Err(Problem::rejected(rejection)),
            // The home event may have committed, so neither decision can be announced.
            StepReply::Gone | StepReply::Nothing => return Err(Problem::unknown_outcome()),
        };
        importer.broadcast(&decide(id, result.is_ok())).await;
        result
    }
}

fn decide(id: u128, is_committed: bool) -> Service {
    let step = Step::Decide { is_committed };
    Service::Import { id, step }
}
