//! The deliberate bugs in sales, payments and after-sale commands, which the domain simulations must detect. Bugs in
//! waiting rooms need a cluster, and are in `layer2`.

use onsale_core::bugs::{Bug, plant};

use crate::bugs::{BugState, Case};
use crate::layer1::run::run;
use crate::{after_sale, money};

/// Commands per seed. Short runs need more seeds to detect a bug, but less time.
const COMMANDS: usize = 1_000;

/// Steps per seed in the payment and after-sale simulations.
const STEPS: usize = 400;

pub fn cases() -> Vec<Case> {
    let run_sale = |seed| run(seed, COMMANDS).err().map(|failure| failure.violation);
    let run_money = |seed| money::run(seed, STEPS).err();
    let sales = (Bug::OF_SALES.iter()).map(|bug| case(*bug, "domain by seed", run_sale));
    let payments = (Bug::OF_MONEY.iter()).map(|bug| case(*bug, "payments by seed", run_money));
    let run_service = |seed| after_sale::run(seed, STEPS).err();
    let services = (Bug::OF_SERVICE.iter()).map(|bug| case(*bug, "after the sale by seed", run_service));
    sales.chain(payments).chain(services).collect()
}

/// Returns the bugs in the protocol between actors, which the product workload must detect.
pub fn protocol_cases() -> Vec<Case> {
    let run_actors = |seed| crate::product::memory::run(seed).err();
    Vec::from_iter(Bug::OF_PROTOCOL.iter().map(|bug| case(*bug, "actors in memory", run_actors)))
}

fn case(bug: Bug, layer: &str, run_seed: fn(u64) -> Option<String>) -> Case {
    Case {
        name: bug.name(),
        layer: layer.to_owned(),
        run: Box::new(move |seed, state| {
            plant((state == BugState::Enabled).then_some(bug));
            let violation = run_seed(seed);
            plant(None);
            violation
        }),
    }
}
