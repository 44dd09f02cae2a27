//! The anti-scalping settings that the crowd simulation compares, each one step stricter than the one before.
//!
//! A *lane* is a separate queue of the waiting room, which a visitor's *class* selects. A *pass* lets an admitted
//! visitor buy.

use onsale_domain::waiting_room::LaneRules;

/// The class that a node assigns to visitors whose address or device joins far too often.
pub const SLOW: u8 = 255;
/// The class that shops give to customers who have been to an event before.
pub(crate) const REGULAR: u8 = 1;

#[derive(Clone, Copy, Debug)]
pub struct Setting {
    pub name: &'static str,
    pub has_room: bool,
    pub has_slow_lane: bool,
    /// Every visitor must solve a CAPTCHA. Otherwise, only suspicious ones are challenged, with proof of work.
    pub needs_captcha: bool,
    /// Shops issue join tokens only to accounts with a verified identity.
    pub needs_account: bool,
    /// A buyer's ticket limit applies across all shops.
    pub shares_buyers: bool,
    pub pass_tickets: u8,
    /// A party registers an identity document for each ticket before the draw. Each document can be used once.
    pub registers_names: bool,
    pub has_regulars_lane: bool,
}

pub fn all() -> Vec<Setting> {
    type Step = (&'static str, fn(&mut Setting));
    let steps: [Step; 9] = [
        ("no waiting room", |_| {}),
        ("waiting room, defaults", |next| next.has_room = true),
        ("+ slow lane", |next| next.has_slow_lane = true),
        ("+ CAPTCHA for all", |next| next.needs_captcha = true),
        ("+ verified accounts", |next| next.needs_account = true),
        ("+ shared buyers", |next| next.shares_buyers = true),
        ("+ 4 tickets per pass", |next| next.pass_tickets = 4),
        ("+ names before the draw", |next| next.registers_names = true),
        ("+ lane for regulars", |next| next.has_regulars_lane = true),
    ];
    let mut setting = Setting {
        name: "",
        has_room: false,
        has_slow_lane: false,
        needs_captcha: false,
        needs_account: false,
        shares_buyers: false,
        pass_tickets: 8,
        registers_names: false,
        has_regulars_lane: false,
    };
    let apply = |(name, step): Step| {
        setting.name = name;
        step(&mut setting);
        setting
    };
    steps.map(apply).to_vec()
}

impl Setting {
    pub fn lanes(&self) -> Vec<LaneRules> {
        // Whether the lane exists, its class (`None` for everyone else), and its relative share of admissions.
        let lanes =
            [(self.has_slow_lane, Some(SLOW), 1), (self.has_regulars_lane, Some(REGULAR), 4_000), (true, None, 1_000)];
        let open = lanes.into_iter().filter(|(is_open, ..)| *is_open);
        open.map(|(_, class, weight)| LaneRules { channel: None, class, weight }).collect()
    }
}
