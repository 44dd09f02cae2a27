//! What somebody should look at, over all events of which this node has a replica.

use actors::sale::ReadFailure;
use domain::Sale;
use domain::rejection::Phase;

use super::Admin;
use crate::access::role::Right::{self, ReadEvents, ReadMoney, ReadOrders};
use crate::http::api::Operator;
use crate::http::views::{Attention, Matter};
use crate::resting::Noted;

const MATTERS_MAX: usize = 100;

/// Each kind of matter with the right that its reader needs, the most urgent first.
const KINDS: [(&str, Right); 8] = [
    ("frozen", ReadEvents),
    ("unmatched_money", ReadMoney),
    ("refunds_owed", ReadMoney),
    ("post_set_aside", ReadEvents),
    ("overdue_leases", ReadOrders),
    ("unusual_orders", ReadOrders),
    ("room_shut", ReadEvents),
    ("paused", ReadEvents),
];

/// The matters of a sale, in the sequence of `KINDS`.
pub type Counts = [u64; KINDS.len()];

/// Counts the matters of a sale that is not frozen.
pub fn counts(sale: &Sale, now_ms: u64) -> Counts {
    let (payments, office) = (sale.payment_counts(), sale.office_counts(now_ms));
    let shut = sale
        .room()
        .filter(|room| room.is_paused() && sale.phase() != Phase::Closed);
    [
        0,
        payments.unmatched.into(),
        payments.owing.into(),
        office.set_aside.into(),
        office.overdue_leases.into(),
        office.unusual.into(),
        shut.map_or(0, |room| room.census().waiting),
        (sale.phase() == Phase::Paused).into(),
    ]
}

impl Admin {
    pub async fn attention(&self, by: &Operator) -> Attention {
        let (mut matters, mut events_elsewhere) = (Vec::new(), 0);
        for event in self.events_known_to(by) {
            let counted = match self.replica(event.sale_id) {
                Ok(replica) => {
                    replica
                        .read_or_note(counts, |noted: &Noted| Some(noted.attention))
                        .await
                }
                Err(_) => Err(ReadFailure::Stopped),
            };
            let counted = match counted {
                Ok(counted) => counted,
                Err(ReadFailure::Frozen) => std::array::from_fn(|kind| u64::from(kind == 0)),
                Err(_) => {
                    events_elsewhere += 1;
                    continue;
                }
            };
            for (urgency, ((what, right), count)) in KINDS.into_iter().zip(counted).enumerate() {
                if count > 0 && by.role.may(right) {
                    matters.push((
                        urgency,
                        Matter {
                            what,
                            count,
                            event_id: event.sale_id,
                            name: event.name.clone(),
                        },
                    ));
                }
            }
        }
        matters.sort_by_key(|(urgency, _)| *urgency);
        Attention {
            matters_in_all: matters.len(),
            matters: matters
                .into_iter()
                .take(MATTERS_MAX)
                .map(|(_, matter)| matter)
                .collect(),
            events_elsewhere,
        }
    }
}
