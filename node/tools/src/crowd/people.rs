//! Models the visitors: fans, and four kinds of touts (scalpers), who know the settings and exploit them.
//!
//! The constants are assumptions. None was measured at a real sale.

use std::ops::Range;

use clap::value_parser;
use onsale_core::ids::PartnerId;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::setting::Setting;

/// How long the lobby is open.
pub(crate) const LOBBY_MS: u64 = 1_800_000;
/// Half of the fans arrive within this time before the opening.
const LAST_MINUTES_MS: u64 = 180_000;
/// A sample of party sizes, with a mean of 2.5.
const PARTIES: [u8; 20] = [1, 1, 1, 1, 2, 2, 2, 2, 2, 2, 2, 2, 2, 3, 3, 4, 4, 4, 4, 5];
/// A quarter of the fans use mobile carriers, which put this many behind one IP address.
const FANS_PER_ADDRESS: u32 = 200;
const KEYS_PER_SCRIPT_ADDRESS: u32 = 1_000;
/// The time from admission to the hold. A fan takes this minimum plus an exponentially distributed extra time.
const FAN_DELAY_MIN_MS: u64 = 20_000;
const FAN_DELAY_EXTRA_MS: f64 = 60_000.0;
const RESELLER_DELAY_MS: Range<u64> = 5_000..20_000;
const BOT_DELAY_MS: Range<u64> = 50..500;
// These bits keep further addresses and browsers distinct from the usual ones, which equal the visitor's key.
const CARRIER_ADDRESS: u128 = 1 << 64;
const SCRIPT_ADDRESS: u128 = 2 << 64;
const SECOND_BROWSER: u128 = 3 << 64;
const SHOPS: [PartnerId; 2] = [PartnerId(1), PartnerId(2)];

/// The event and the numbers of its visitors.
#[derive(clap::Args, Clone, Copy, Debug)]
pub struct Crowd {
    /// Number of tickets on sale.
    #[arg(long, default_value_t = 20_000, value_parser = value_parser!(u32).range(1..=200_000))]
    pub seats: u32,
    /// Number of genuine fans. Each buys one to five tickets.
    #[arg(long, default_value_t = 40_000, value_parser = value_parser!(u32).range(1..=1_000_000))]
    pub fans: u32,
    /// Number of fake visitors run by scripts. They share a few IP addresses and solve proof of work, but not
    /// CAPTCHAs.
    #[arg(long, default_value_t = 50_000, value_parser = value_parser!(u32).range(..=1_000_000))]
    pub scripted: u32,
    /// Number of fake visitors run by CAPTCHA farms. Each has its own IP address and device.
    #[arg(long, default_value_t = 20_000, value_parser = value_parser!(u32).range(..=1_000_000))]
    pub farmed: u32,
    /// Number of bots that use identities bought from real people. They pass every check before check-in.
    #[arg(long, default_value_t = 10_000, value_parser = value_parser!(u32).range(..=1_000_000))]
    pub identities: u32,
    /// Number of resellers who buy manually under their own names, up to the ticket limit.
    #[arg(long, default_value_t = 1_000, value_parser = value_parser!(u32).range(..=1_000_000))]
    pub resellers: u32,
    /// Percentage of fans and resellers who are returning customers.
    #[arg(long, default_value_t = 60, value_parser = value_parser!(u32).range(..=100))]
    pub regulars_percent: u32,
    /// Percentage of bought identities that are returning customers.
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u32).range(..=100))]
    pub bought_regulars_percent: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Fan,
    Script,
    Farm,
    /// A bot with an identity bought from a real person.
    Bought,
    Reseller,
}

/// One visitor in one browser.
#[derive(Clone, Copy, Debug)]
pub struct Entrant {
    pub kind: Kind,
    pub email: u128,
    pub browser: u128,
    pub shop: PartnerId,
    /// The time since the lobby opened.
    pub arrival_ms: u64,
    pub address: u128,
    /// Tickets wanted. A fan takes all or none; a tout takes what is left.
    pub tickets: u8,
    /// Whether the visitor can and does sign in.
    pub has_account: bool,
    pub is_regular: bool,
    /// Whether the visitor completes a proof-of-work challenge.
    pub solves_pow: bool,
    pub solves_captcha: bool,
    /// The time from admission to the hold, or `None` for a no-show.
    pub delay_ms: Option<u64>,
}

impl Crowd {
    /// Generates the visitors of one run, in order of arrival. None wants more than `limit` tickets.
    pub fn generate(&self, setting: &Setting, limit: u8, fakes_sign_in: bool, seed: u64) -> Vec<Entrant> {
        let mut builder = CrowdBuilder {
            rng: StdRng::seed_from_u64(seed),
            limit,
            shops: if setting.has_second_shop { SHOPS } else { [SHOPS[0]; 2] },
            keys: 0,
            entrants: Vec::new(),
        };
        builder.add_fans(self);
        builder.add_fake_visitors(self, fakes_sign_in);
        builder.add_resellers(self, setting);
        builder.add_bought_identities(self, setting);
        builder.entrants.sort_by_key(|entrant| entrant.arrival_ms);
        builder.entrants
    }

    /// Returns the touts' share of all real persons: fans with their parties, resellers and bought identities.
    pub(crate) fn touts_share_of_persons(&self) -> f64 {
        let party = f64::from(PARTIES.iter().sum::<u8>()) / PARTIES.len() as f64;
        let touts = f64::from(self.identities + self.resellers);
        touts / (touts + f64::from(self.fans) * party)
    }
}

struct CrowdBuilder {
    rng: StdRng,
    limit: u8,
    shops: [PartnerId; 2],
    keys: u128,
    entrants: Vec<Entrant>,
}

impl CrowdBuilder {
    fn chance_percent(&mut self, chance_percent: u32) -> bool {
        self.rng.random_ratio(chance_percent, 100)
    }

    /// Returns a bot with a fresh key and an address of its own, which passes every challenge.
    fn entrant(&mut self, kind: Kind) -> Entrant {
        self.keys += 1;
        Entrant {
            kind,
            email: self.keys,
            browser: self.keys,
            shop: self.shops[self.rng.random_range(0..SHOPS.len())],
            arrival_ms: self.rng.random_range(0..LOBBY_MS),
            address: self.keys,
            tickets: self.limit,
            has_account: true,
            is_regular: false,
            solves_pow: true,
            solves_captcha: true,
            delay_ms: Some(self.rng.random_range(BOT_DELAY_MS)),
        }
    }

    fn add_fans(&mut self, crowd: &Crowd) {
        for number in 0..crowd.fans {
            let mut fan = self.entrant(Kind::Fan);
            if self.chance_percent(50) {
                fan.arrival_ms = LOBBY_MS - 1 - fan.arrival_ms % LAST_MINUTES_MS;
            }
            if number % 4 == 0 {
                fan.address = CARRIER_ADDRESS | u128::from(number / 4 / FANS_PER_ADDRESS);
            }
            fan.tickets = PARTIES[self.rng.random_range(0..PARTIES.len())].min(self.limit);
            fan.is_regular = self.chance_percent(crowd.regulars_percent);
            fan.has_account = self.chance_percent(90) || fan.is_regular;
            fan.solves_pow = self.chance_percent(99);
            fan.solves_captcha = self.chance_percent(95);
            let extra_ms = -FAN_DELAY_EXTRA_MS * (1.0 - self.rng.random::<f64>()).ln();
            let delay_ms = FAN_DELAY_MIN_MS + extra_ms as u64;
            fan.delay_ms = self.chance_percent(90).then_some(delay_ms);
            self.entrants.push(fan);
        }
    }

    fn add_fake_visitors(&mut self, crowd: &Crowd, has_account: bool) {
        for number in 0..crowd.scripted {
            let mut bot = self.entrant(Kind::Script);
            bot.arrival_ms %= 60_000;
            bot.address = SCRIPT_ADDRESS | u128::from(number / KEYS_PER_SCRIPT_ADDRESS);
            (bot.has_account, bot.solves_captcha) = (has_account, false);
            self.entrants.push(bot);
        }
        for _ in 0..crowd.farmed {
            let mut bot = self.entrant(Kind::Farm);
            bot.has_account = has_account;
            self.entrants.push(bot);
        }
    }

    fn add_resellers(&mut self, crowd: &Crowd, setting: &Setting) {
        for _ in 0..crowd.resellers {
            let mut reseller = self.entrant(Kind::Reseller);
            reseller.is_regular = self.chance_percent(crowd.regulars_percent);
            reseller.delay_ms = Some(self.rng.random_range(RESELLER_DELAY_MS));
            if setting.is_high_demand {
                reseller.tickets = 1;
            }
            self.add_twice(reseller);
        }
    }

    /// If names must be registered, the identities form parties, led by returning customers where possible.
    fn add_bought_identities(&mut self, crowd: &Crowd, setting: &Setting) {
        let mut regulars = crowd.identities * crowd.bought_regulars_percent / 100;
        let mut identities = crowd.identities;
        while identities > 0 {
            let mut bot = self.entrant(Kind::Bought);
            bot.is_regular = regulars > 0;
            regulars = regulars.saturating_sub(1);
            if setting.is_high_demand {
                bot.tickets = identities.min(self.limit.into()) as u8;
                identities -= u32::from(bot.tickets);
            } else {
                identities -= 1;
            }
            self.add_twice(bot);
        }
    }

    /// Adds a tout who tries again in a second browser, and at the second shop if there is one.
    fn add_twice(&mut self, entrant: Entrant) {
        let again = Entrant { shop: self.shops[1], browser: SECOND_BROWSER | entrant.browser, ..entrant };
        self.entrants.extend([Entrant { shop: self.shops[0], ..entrant }, again]);
    }
}
