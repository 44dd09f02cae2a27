//! Checks that each organiser's count of shared promo codes matches the holds and orders of its events.

use std::collections::BTreeMap;

use onsale_core::ids::SaleId;
use onsale_core::promo_codes::shared::{add, amount_of};

use crate::protocol::Finding;
use crate::sale::Sale;

/// Returns the violations among actors that have no messages under way.
pub fn check(actors: &BTreeMap<SaleId, &Sale>) -> Vec<String> {
    let mut violations = Vec::new();
    let mut findings = actors.values().flat_map(|it| &it.protocol().discrepancies);
    let is_reported = findings.any(|it| matches!(it.finding, Finding::Overspent { .. }));
    for (owner, organiser) in actors.iter().filter_map(|(id, it)| Some((*id, it.organiser()?))) {
        for (id, offer) in &organiser.offers.all {
            let terms = &offer.current.terms;
            let mut fail = |problem: String| violations.push(format!("offer {:?}: {problem}", terms.target.id));
            let mut totals = BTreeMap::new();
            for (event, account) in &offer.accounts {
                for (counter, amount) in account.claims() {
                    add(&mut totals, (account.participation.is_test, counter.normalized()), *amount);
                }
                let Some(sale) = actors.get(event).filter(|_| !account.has_left) else { continue };
                let Some(share) = sale.extensions.shares.share((owner, *id)).filter(|it| it.current == offer.current)
                else {
                    fail(format!("{event:?} lacks its terms"));
                    continue;
                };
                let used = sale.orders.prices().map(|it| share.usage(it)).unwrap_or_default();
                if used != account.used {
                    fail(format!("{event:?} has used {used:?}, not {:?}", account.used));
                }
                if account.reserved.keys().any(|hold| !share.reservations.contains_key(hold)) {
                    fail(format!("a reservation is stranded in {event:?}"));
                }
            }
            if totals != offer.totals {
                fail(format!("the accounts add up to {totals:?}, not {:?}", offer.totals));
            }
            if !offer.awaited.is_empty() {
                fail(format!("it still waits for {:?}", offer.awaited));
            }
            for key in totals.keys().filter(|_| !is_reported) {
                if offer.excess(key) > amount_of(&offer.inherited_excess, key) {
                    fail(format!("{key:?} is overspent by {}", offer.excess(key)));
                }
            }
        }
    }
    violations
}
