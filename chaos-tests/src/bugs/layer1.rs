//! The bugs of sales in the domain, hunted by layer 1, and those of payments, hunted beside a provider's books. Those of
//! waiting rooms are layer 2's.

use domain::bugs::{Bug, plant};

use crate::bugs::{Case, Planted};
use crate::layer1::run::run;
use crate::{after_sale, money};

/// Commands a seed: short runs find a bug in more seeds and in less time.
const COMMANDS: usize = 1_000;

/// Steps of a seed of payments.
const STEPS: usize = 400;

pub fn cases() -> Vec<Case> {
    let of_sale = |seed| run(seed, COMMANDS).err().map(|failure| failure.wrong);
    let of_money = |seed| money::run(seed, STEPS).err();
    let sales = (Bug::OF_SALES.iter()).map(|bug| case(*bug, "domain by seed", of_sale));
    let payments = (Bug::OF_MONEY.iter()).map(|bug| case(*bug, "payments by seed", of_money));
    let of_service = |seed| after_sale::run(seed, STEPS).err();
    let services =
        (Bug::OF_SERVICE.iter()).map(|bug| case(*bug, "after the sale by seed", of_service));
    sales.chain(payments).chain(services).collect()
}

fn case(bug: Bug, layer: &str, find: fn(u64) -> Option<String>) -> Case {
    Case {
        name: bug.name(),
        layer: layer.to_owned(),
        hunt: Box::new(move |seed, planted| {
            plant((planted == Planted::Yes).then_some(bug));
            let found = find(seed);
            plant(None);
            found
        }),
    }
}
