//! The way into the lobby: the shop's account check, then the verdict of one of three nodes and its challenge.
//!
//! Tokens and answers to challenges are not computed: the model says which visitors have them.

use std::time::Duration;

use domain::ids::{SaleId, VisitorId};
use onsale_auth::risk::{Arrival, RiskScorer as _, Rules, Verdict};
use tokio::time::Instant;

use super::people::Entrant;
use super::setting::{REGULAR, SLOW, Setting};

pub struct Door {
    /// Each node counts only the joins that it sees.
    nodes: [Rules; 3],
    joins: usize,
    lobby_opened: Instant,
}

impl Door {
    /// Returns the door of nodes with the default configuration.
    pub fn new() -> Door {
        let limits = onsale_grpc::Config::default().risk;
        Door {
            nodes: std::array::from_fn(|_| Rules::new(limits)),
            joins: 0,
            lobby_opened: Instant::now(),
        }
    }

    /// Returns the class in which the visitor joins, or `None` if the visitor does not get in.
    pub fn class_of(&mut self, entrant: &Entrant, setting: &Setting) -> Option<u8> {
        if setting.asks_account && !entrant.has_account {
            return None;
        }
        self.joins += 1;
        let node = &self.nodes[self.joins % self.nodes.len()];
        let comer = Arrival {
            event: SaleId(1),
            partner: entrant.shop,
            visitor: VisitorId(entrant.key),
            address: Some(entrant.address),
            // A bot invents a device for each key.
            device: Some(entrant.key),
            now: self.lobby_opened + Duration::from_millis(entrant.comes_ms),
        };
        let mut verdict = node.judge(&comer);
        if setting.asks_captcha || verdict != Verdict::Welcome {
            let answers = if setting.asks_captcha {
                entrant.solves_captcha
            } else {
                entrant.does_work
            };
            if !answers {
                return None;
            }
            // The join that brings the answer is counted and judged as well.
            let now = comer.now + Duration::from_millis(100);
            verdict = node.judge(&Arrival { now, ..comer });
        }
        Some(match verdict {
            Verdict::Slow { .. } => SLOW,
            _ if entrant.is_regular => REGULAR,
            _ => 0,
        })
    }
}
