//! The model of who comes: fans, and four kinds of touts who know the settings and make the most of them.
//!
//! The constants are assumptions. None was measured at a real sale.

use std::ops::Range;

use clap::value_parser;
use domain::ids::PartnerId;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::setting::Setting;

/// How long the lobby is open.
pub const LOBBY_MS: u64 = 1_800_000;
/// Half of the fans come in the lobby's last minutes.
const LAST_MINUTES_MS: u64 = 180_000;
/// Twenty typical parties of fans, 2.5 persons on average.
const PARTIES: [u8; 20] = [1, 1, 1, 1, 2, 2, 2, 2, 2, 2, 2, 2, 2, 3, 3, 4, 4, 4, 4, 5];
/// A quarter of the fans come through mobile carriers, this many behind one address.
const FANS_PER_ADDRESS: u32 = 200;
const KEYS_PER_SCRIPT_ADDRESS: u32 = 1_000;
/// The time from a pass to its hold. A fan needs the least time, and a minute more on average, with a long tail.
const FAN_DELAY_LEAST_MS: u64 = 20_000;
const FAN_DELAY_MORE_MS: f64 = 60_000.0;
const RESELLER_DELAY_MS: Range<u64> = 5_000..20_000;
const BOT_DELAY_MS: Range<u64> = 50..500;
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
    Bought,
    Reseller,
}

/// One visitor at one shop.
#[derive(Clone, Copy, Debug)]
pub struct Entrant {
    pub kind: Kind,
    pub key: u128,
    pub shop: PartnerId,
    /// Since the lobby opened.
    pub comes_ms: u64,
    pub address: u128,
    /// Tickets wanted. A fan takes all or none; a tout takes what is left.
    pub tickets: u8,
    pub has_account: bool,
    pub is_regular: bool,
    pub does_work: bool,
    pub solves_captcha: bool,
    /// From the pass to the hold; `None` for a visitor who has gone away by then.
    pub delay_ms: Option<u64>,
}

impl Crowd {
    /// Draws a night's visitors, in the order of their coming.
    pub fn draw(&self, setting: &Setting, seed: u64) -> Vec<Entrant> {
        let mut night = Drawing {
            chance: StdRng::seed_from_u64(seed),
            limit: setting.pass_tickets,
            keys: 0,
            entrants: Vec::new(),
        };
        night.fans(self);
        night.invented(self);
        night.resellers(self, setting);
        night.bought(self, setting);
        night.entrants.sort_by_key(|entrant| entrant.comes_ms);
        night.entrants
    }

    /// Returns the touts' share of all real persons: fans with their parties, resellers and bought identities.
    pub fn touts_share_of_persons(&self) -> f64 {
        let party = f64::from(PARTIES.iter().sum::<u8>()) / PARTIES.len() as f64;
        let touts = f64::from(self.identities + self.resellers);
        touts / (touts + f64::from(self.fans) * party)
    }
}

struct Drawing {
    chance: StdRng,
    limit: u8,
    keys: u128,
    entrants: Vec<Entrant>,
}

impl Drawing {
    fn percent(&mut self, percent: u32) -> bool {
        self.chance.random_ratio(percent, 100)
    }

    /// Returns a bot with a fresh key and an address of its own, which passes every challenge.
    fn entrant(&mut self, kind: Kind) -> Entrant {
        self.keys += 1;
        Entrant {
            kind,
            key: self.keys,
            shop: SHOPS[self.chance.random_range(0..SHOPS.len())],
            comes_ms: self.chance.random_range(0..LOBBY_MS),
            address: self.keys,
            tickets: self.limit,
            has_account: true,
            is_regular: false,
            does_work: true,
            solves_captcha: true,
            delay_ms: Some(self.chance.random_range(BOT_DELAY_MS)),
        }
    }

    fn fans(&mut self, crowd: &Crowd) {
        for number in 0..crowd.fans {
            let mut fan = self.entrant(Kind::Fan);
            if self.percent(50) {
                fan.comes_ms = LOBBY_MS - 1 - fan.comes_ms % LAST_MINUTES_MS;
            }
            if number % 4 == 0 {
                fan.address = 1 << 64 | u128::from(number / 4 / FANS_PER_ADDRESS);
            }
            fan.tickets = PARTIES[self.chance.random_range(0..PARTIES.len())].min(self.limit);
            fan.is_regular = self.percent(crowd.regulars_percent);
            fan.has_account = self.percent(90) || fan.is_regular;
            fan.does_work = self.percent(99);
            fan.solves_captcha = self.percent(95);
            let more_ms = -FAN_DELAY_MORE_MS * (1.0 - self.chance.random::<f64>()).ln();
            let delay_ms = FAN_DELAY_LEAST_MS + more_ms as u64;
            fan.delay_ms = self.percent(90).then_some(delay_ms);
            self.entrants.push(fan);
        }
    }

    fn invented(&mut self, crowd: &Crowd) {
        for number in 0..crowd.scripted {
            let mut bot = self.entrant(Kind::Script);
            bot.comes_ms %= 60_000;
            bot.address = 2 << 64 | u128::from(number / KEYS_PER_SCRIPT_ADDRESS);
            (bot.has_account, bot.solves_captcha) = (false, false);
            self.entrants.push(bot);
        }
        for _ in 0..crowd.farmed {
            let mut bot = self.entrant(Kind::Farm);
            bot.has_account = false;
            self.entrants.push(bot);
        }
    }

    fn resellers(&mut self, crowd: &Crowd, setting: &Setting) {
        for _ in 0..crowd.resellers {
            let mut reseller = self.entrant(Kind::Reseller);
            reseller.is_regular = self.percent(crowd.regulars_percent);
            reseller.delay_ms = Some(self.chance.random_range(RESELLER_DELAY_MS));
            if setting.registers_names {
                reseller.tickets = 1;
            }
            self.at_every_shop(reseller);
        }
    }

    /// Where names are registered, the identities form parties, and those of regulars lead them.
    fn bought(&mut self, crowd: &Crowd, setting: &Setting) {
        let mut regulars = crowd.identities * crowd.bought_regulars_percent / 100;
        let mut identities = crowd.identities;
        while identities > 0 {
            let mut bot = self.entrant(Kind::Bought);
            bot.is_regular = regulars > 0;
            regulars = regulars.saturating_sub(1);
            if setting.registers_names {
                bot.tickets = identities.min(self.limit.into()) as u8;
                identities -= u32::from(bot.tickets);
            } else {
                identities -= 1;
            }
            self.at_every_shop(bot);
        }
    }

    fn at_every_shop(&mut self, entrant: Entrant) {
        self.entrants
            .extend(SHOPS.map(|shop| Entrant { shop, ..entrant }));
    }
}
