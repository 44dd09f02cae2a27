//! What somebody should look at, over all events of which this node has a replica.

use actors::sale::ReadFailure;
use onsale_api::operation::Operator;
use onsale_api::responses::{Attention, Matter};
use onsale_engine::archive::ArchiveNote;
use onsale_engine::attention::{KINDS, counts};

use crate::Admin;

const MATTERS_MAX: usize = 100;

impl Admin {
    pub async fn attention(&self, by: &Operator) -> Attention {
        let (mut matters, mut events_elsewhere) = (Vec::new(), 0);
        for event in self.events_known_to(by) {
            let counted = match self.replica(event.sale_id) {
                Ok(replica) => {
                    replica
                        .read_or_note(counts, |noted: &ArchiveNote| Some(noted.attention))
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
                            starts_at: self.view(&event).starts_at_local,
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
