//! Screens visitors who join the lobby: first the shop's sign-in, then a node's risk score and challenge.
//!
//! Emails and solutions to challenges are not computed. The model decides which visitors have them.

use std::collections::HashMap;
use std::time::Duration;

use onsale_auth::risk::{JoinAttempt, RiskScorer as _, Rules, Verdict};
use onsale_core::ids::{SaleId, VisitorId};
use onsale_core::waiting_room::options::SLOW_CLASS;
use onsale_shop::Screening;
use tokio::time::Instant;

use super::people::Entrant;
use super::setting::{REGULAR, Setting};

/// Beyond this many sign-ins from one network, the shop asks for a proof of work.
const SIGN_INS_PER_NETWORK: u32 = 60;

pub struct Entrance {
    setting: Setting,
    prefers_sign_in: bool,
    sign_ins: HashMap<u128, u32>,
    /// Each node counts only the joins that it sees.
    nodes: [Rules; 3],
    joins: usize,
    lobby_opened: Instant,
}

/// The key under which a visitor joins, and the class that selects their lane.
pub struct Admission {
    pub visitor: VisitorId,
    pub class: u8,
}

impl Entrance {
    /// Simulates the shop and three nodes with the default configuration.
    pub fn new(setting: &Setting, is_fair: bool) -> Entrance {
        let limits = onsale_grpc::Config::default().risk;
        Entrance {
            setting: *setting,
            prefers_sign_in: is_fair && setting.sends_email,
            sign_ins: HashMap::new(),
            nodes: std::array::from_fn(|_| Rules::new(limits)),
            joins: 0,
            lobby_opened: Instant::now(),
        }
    }

    /// Returns `None` if the visitor cannot join.
    pub fn screen(&mut self, entrant: &Entrant) -> Option<Admission> {
        let is_signed_in = self.prefers_sign_in && self.sign_in(entrant);
        if self.setting.is_high_demand && !is_signed_in {
            return None;
        }
        let screening = Screening::of(self.prefers_sign_in, is_signed_in);
        let visitor = VisitorId(if is_signed_in { entrant.email } else { entrant.browser });
        self.joins += 1;
        let node = &self.nodes[self.joins % self.nodes.len()];
        let arrival = JoinAttempt {
            event: SaleId(1),
            partner: entrant.shop,
            visitor,
            address: Some(screening.source(visitor.0, entrant.address)),
            device: Some(entrant.browser),
            now: self.lobby_opened + Duration::from_millis(entrant.arrival_ms),
        };
        // Score the join. Any verdict but `Allow` is suspicious, and leads to a challenge.
        let mut verdict = node.judge(&arrival);
        if self.setting.needs_captcha || verdict != Verdict::Allow {
            let is_solved = if self.setting.needs_captcha { entrant.solves_captcha } else { entrant.solves_pow };
            if !is_solved {
                return None;
            }
            // The second join, which carries the solution, is counted and scored too.
            let now = arrival.now + Duration::from_millis(100);
            verdict = node.judge(&JoinAttempt { now, ..arrival });
        }
        let class = match verdict {
            Verdict::Demote { .. } => SLOW_CLASS,
            _ if is_signed_in && entrant.is_regular => REGULAR,
            _ => screening.priority_class(),
        };
        Some(Admission { visitor, class })
    }

    fn sign_in(&mut self, entrant: &Entrant) -> bool {
        if !entrant.has_account {
            return false;
        }
        let sign_ins = self.sign_ins.entry(entrant.address).or_default();
        *sign_ins += 1;
        *sign_ins <= SIGN_INS_PER_NETWORK || entrant.solves_pow
    }
}
