//! The settings that the crowd simulation compares. Each builds its waiting room from the request that staff would
//! send. A visitor's *class* selects their lane.

use onsale_api::call::NewRoom;
use onsale_api::requests::EnableQueue;
use onsale_core::waiting_room::options::HIGH_DEMAND_TICKETS;
use serde_json::json;

/// The class that a partner gives to customers who have been to an event before.
pub(crate) const REGULAR: u8 = 1;

#[derive(Clone, Copy, Debug)]
pub struct Setting {
    pub name: &'static str,
    pub has_room: bool,
    /// The request's `fair`, which is omitted by default.
    pub fair: Option<bool>,
    /// Without a mail server, nobody can sign in.
    pub sends_email: bool,
    /// A partner's shop sells too, and knows each person by another visitor ID.
    pub has_second_shop: bool,
    /// Every visitor must solve a CAPTCHA. Otherwise, only suspicious ones are challenged, with proof of work.
    pub needs_captcha: bool,
    /// A party signs in, and registers an identity document for each ticket. Each document can be used once.
    pub is_high_demand: bool,
    pub has_regulars_lane: bool,
}

const DEFAULTS: Setting = Setting {
    name: "defaults",
    has_room: true,
    fair: None,
    sends_email: true,
    has_second_shop: false,
    needs_captcha: false,
    is_high_demand: false,
    has_regulars_lane: false,
};

pub const ALL: [Setting; 8] = [
    Setting { name: "no waiting room", has_room: false, ..DEFAULTS },
    Setting { name: "fairness off", fair: Some(false), ..DEFAULTS },
    DEFAULTS,
    Setting { name: "without a mail server", sends_email: false, ..DEFAULTS },
    Setting { name: "with a second shop", has_second_shop: true, ..DEFAULTS },
    Setting { name: "with a CAPTCHA for all", needs_captcha: true, ..DEFAULTS },
    Setting { name: "with a regulars' lane", has_regulars_lane: true, ..DEFAULTS },
    Setting { name: "high demand", is_high_demand: true, ..DEFAULTS },
];

impl Setting {
    /// Returns the room with the server's defaults for everything that this setting omits.
    pub fn room(&self, lobby_at_ms: u64, open_at_ms: u64) -> anyhow::Result<NewRoom> {
        let [lobby_at, opens_at] = [lobby_at_ms, open_at_ms].map(|at_ms| onsale_api::timestamp::format(at_ms as i64));
        let lanes = json!([{ "class": REGULAR, "weight": 4 }, { "weight": 1 }]);
        let request: EnableQueue = serde_json::from_value(json!({
            "lobby_at": lobby_at,
            "opens_at": opens_at,
            "fair": self.fair,
            "pass_tickets": self.is_high_demand.then_some(HIGH_DEMAND_TICKETS),
            "lanes": if self.has_regulars_lane { lanes } else { json!([]) },
        }))?;
        request.into_domain().map_err(|problem| anyhow::anyhow!("cannot enable the waiting room: {}", problem.detail))
    }
}
