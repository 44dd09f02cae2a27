//! Screens visitors who join the lobby: first the shop's account check, then a node's risk score and challenge.
//!
//! Tokens and solutions to challenges are not computed. The model decides which visitors have them.

use std::time::Duration;

use onsale_auth::risk::{JoinAttempt, RiskScorer as _, Rules, Verdict};
use onsale_domain::ids::{SaleId, VisitorId};
use tokio::time::Instant;

use super::people::Entrant;
use super::setting::{REGULAR, SLOW, Setting};

pub struct Screening {
    /// Each node counts only the joins that it sees.
    nodes: [Rules; 3],
    joins: usize,
    lobby_opened: Instant,
}

impl Screening {
    /// Simulates three nodes with the default configuration.
    pub fn new() -> Screening {
        let limits = onsale_grpc::Config::default().risk;
        Screening { nodes: std::array::from_fn(|_| Rules::new(limits)), joins: 0, lobby_opened: Instant::now() }
    }

    /// Returns the visitor's class, which selects a lane of the queue (0 is the default), or `None` if the visitor
    /// cannot join.
    pub fn class_of(&mut self, entrant: &Entrant, setting: &Setting) -> Option<u8> {
        if setting.needs_account && !entrant.has_account {
            return None;
        }
        self.joins += 1;
        let node = &self.nodes[self.joins % self.nodes.len()];
        let arrival = JoinAttempt {
            event: SaleId(1),
            partner: entrant.shop,
            visitor: VisitorId(entrant.key),
            address: Some(entrant.address),
            // A bot invents a device for each key.
            device: Some(entrant.key),
            now: self.lobby_opened + Duration::from_millis(entrant.arrival_ms),
        };
        // Score the join. Any verdict but `Welcome` is suspicious, and leads to a challenge.
        let mut verdict = node.judge(&arrival);
        if setting.needs_captcha || verdict != Verdict::Welcome {
            let is_solved = if setting.needs_captcha { entrant.solves_captcha } else { entrant.solves_pow };
            if !is_solved {
                return None;
            }
            // The second join, which carries the solution, is counted and scored too.
            let now = arrival.now + Duration::from_millis(100);
            verdict = node.judge(&JoinAttempt { now, ..arrival });
        }
        Some(match verdict {
            Verdict::Slow { .. } => SLOW,
            _ if entrant.is_regular => REGULAR,
            _ => 0,
        })
    }
}
