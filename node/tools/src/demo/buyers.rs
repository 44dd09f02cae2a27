//! Decides what the waiting room's admitted visitors do. Each looks at the seat map, places a hold through its partner,
//! pauses, and then pays or leaves. Near the end, buyers take any single seats that are left over.
//!
//! A *party* is a group that wants to sit together.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use onsale_proto::channel::v1::{Payment, RejectionReason as Reason, Trip};
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::kinds::TicketKinds;
use super::layout::{Layout, Leftover, View};
use super::ledger::BuyerRecord;
use super::party::{End, Offer, Party, Preference};
use super::queue::PASS_TICKETS;
use crate::audit::ConfirmedOrder;
use crate::buyer::{Buyer, DEFAULT_TTL, Failure, Held, LibraryShop, Outcome, Submits};
use crate::load::Line;
use crate::local::{api, provider};

/// When less than this share of places is available, the rest is sold seat by seat instead of to parties.
const LEFTOVERS_BELOW_PERCENT: u64 = 2;
/// The share of admitted visitors who never use their pass.
const NO_SHOWS_PER_MILLE: u32 = 100;

/// State that all buyers share.
pub struct Sale {
    pub event: u64,
    pub layout: Layout,
    pub offer: Offer,
    /// The special ticket kinds of an example event, or `None` if only single places are sold.
    pub kinds: Option<Arc<TicketKinds>>,
    /// The buyers' own record of confirmed orders and statistics.
    pub record: BuyerRecord,
    /// Seat availability, which is refreshed several times a second.
    pub view: watch::Receiver<Arc<View>>,
    /// Places for sale.
    pub for_sale: u64,
    /// Buyers pause once this many seats are sold, until the next planned node kill has happened.
    pub pause_at: AtomicU64,
    /// Set when the event has sold out.
    pub over: AtomicBool,
    /// The number of isolated seats at the time when only leftovers remained.
    pub orphans: AtomicU64,
    pub only_leftovers: AtomicBool,
}

/// An admitted visitor.
pub struct Fan {
    pub sale: Arc<Sale>,
    pub buyer: Buyer<LibraryShop>,
    pub party: Party,
    pub rng: StdRng,
}

impl Fan {
    pub async fn run(mut self) {
        if self.rng.random_range(0..1000) < NO_SHOWS_PER_MILLE {
            self.sale.record.stats().no_shows += 1;
            return;
        }
        self.think(0.0..1.0).await;
        self.wait_while_paused().await;
        if self.sale.is_down_to_leftovers() {
            for _ in 0..PASS_TICKETS {
                if self.sale.over.load(Ordering::Relaxed) || !self.buy_leftover().await {
                    return;
                }
            }
        } else {
            let party = self.party.clone();
            self.buy_for(&party).await;
        }
    }

    async fn think(&mut self, seconds: Range<f64>) {
        sleep(Duration::from_secs_f64(self.rng.random_range(seconds))).await;
    }

    async fn wait_while_paused(&self) {
        while self.sale.seats_sold() >= self.sale.pause_at.load(Ordering::Relaxed)
            && !self.sale.over.load(Ordering::Relaxed)
        {
            sleep(Duration::from_millis(50)).await;
        }
    }

    async fn buy_for(&mut self, party: &Party) {
        self.sale.record.stats().parties += 1;
        let Some(held) = self.find_seats(party).await else {
            self.sale.record.stats().found_no_seats += 1;
            return;
        };
        // Count the parties that the node's best-available search seated apart.
        let best = matches!(party.preference, Preference::Best | Preference::Category(_));
        if best && self.sale.kinds.is_none() && party.size > 1 && !self.sale.layout.are_adjacent(&held.seats) {
            self.sale.record.stats().split_groups += 1;
        }
        self.think(0.4..1.4).await;
        match party.end {
            End::Pays => {
                self.pay(held, party.submits).await;
            }
            End::Abandons => self.sale.record.stats().expired += 1,
            End::Releases => {
                let released = self.buyer.release(&held).await;
                if self.record(released).is_ok() {
                    let mut stats = self.sale.record.stats();
                    stats.released += 1;
                    stats.acknowledged(Instant::now());
                }
            }
        }
    }

    /// Places a hold for the party, and relaxes its preferences after each rejection.
    async fn find_seats(&mut self, party: &Party) -> Option<Held> {
        if let Some(kinds) = self.sale.kinds.clone() {
            return self.find_tickets(&kinds, party).await;
        }
        let mut preference = party.preference;
        let mut split = false;
        for _ in 0..8 {
            let line = self.line(preference, party.size, split)?;
            let reason = match self.hold(vec![line], None).await {
                Err(Failure::Rejected(reason)) => reason,
                outcome => return outcome.ok(),
            };
            match (reason, preference) {
                // Another buyer was faster, so pick again.
                (Reason::SeatTaken, Preference::Chosen) => {}
                (
                    _,
                    Preference::Chosen | Preference::Category(_) | Preference::Standing(_) | Preference::Accessible,
                ) => {
                    preference = Preference::Best;
                }
                (Reason::NotEnoughAdjacent, _) if party.would_split && !split => split = true,
                _ => return None,
            }
        }
        None
    }

    /// Tries a few of an example event's ticket kinds, and then falls back to any available place.
    async fn find_tickets(&mut self, kinds: &TicketKinds, party: &Party) -> Option<Held> {
        for _ in 0..4 {
            let (lines, trip) = kinds.request(party.size, party.would_split, &mut self.rng);
            match self.hold(lines, trip).await {
                Err(Failure::Rejected(_)) => {}
                outcome => return outcome.ok(),
            }
        }
        let view = Arc::clone(&self.sale.view.borrow());
        let line = match self.sale.layout.leftover(&view, &mut self.rng)? {
            Leftover::Standing { section, free } => {
                Line::General { section, quantity: free.min(party.size.into()) as u16 }
            }
            Leftover::Seat { section, seat, .. } => Line::Seats(kinds.seats_sold_with(section, seat)),
        };
        self.hold(vec![line], None).await.ok()
    }

    fn line(&mut self, preference: Preference, size: u16, split: bool) -> Option<Line> {
        let best = |category: Option<u16>| Line::Best {
            quantity: size,
            category,
            or_cheaper: category.is_some(),
            accessible: preference == Preference::Accessible,
            split,
            sections: Vec::new(),
        };
        Some(match preference {
            Preference::Best | Preference::Accessible => best(None),
            Preference::Category(category) => best(Some(category)),
            Preference::Standing(section) => Line::General { section, quantity: size },
            Preference::Chosen => {
                let view = Arc::clone(&self.sale.view.borrow());
                self.sale.layout.pick(&view, size.into(), &mut self.rng).map_or_else(|| best(None), Line::Seats)
            }
        })
    }

    /// Tries to buy a leftover place without pausing. Returns whether the pass is still usable.
    async fn buy_leftover(&mut self) -> bool {
        let view = Arc::clone(&self.sale.view.borrow());
        let Some(leftover) = self.sale.layout.leftover(&view, &mut self.rng) else {
            // All remaining places are held. Wait for the holds to be paid or to expire.
            sleep(Duration::from_millis(100)).await;
            return true;
        };
        let line = match leftover {
            Leftover::Standing { section, free } => Line::General { section, quantity: free.min(2) as u16 },
            // Wheelchair spaces must be requested as such. A lone companion seat must be picked like any other seat, so
            // both ways are tried at random.
            Leftover::Seat { accessible: true, .. } if self.rng.random() => Line::Best {
                quantity: 1,
                category: None,
                or_cheaper: false,
                accessible: true,
                split: false,
                sections: Vec::new(),
            },
            Leftover::Seat { section, seat, .. } => Line::Seats(match &self.sale.kinds {
                Some(kinds) => kinds.seats_sold_with(section, seat),
                None => vec![(section, seat)],
            }),
        };
        match self.hold(vec![line], None).await {
            Ok(held) => {
                if self.pay(held, Submits::Once).await {
                    self.sale.record.stats().leftover_orders += 1;
                }
                true
            }
            Err(Failure::Rejected(Reason::PassSpent | Reason::PassExpired)) => false,
            // Another buyer was faster. Wait for the seat map to be refreshed.
            _ => {
                self.think(0.2..1.5).await;
                true
            }
        }
    }

    async fn hold(&mut self, lines: Vec<Line>, trip: Option<Trip>) -> Outcome<Held> {
        self.buyer.shop.trip = trip;
        let start = Instant::now();
        let outcome = self.buyer.hold(self.sale.event, lines, DEFAULT_TTL).await;
        let held = self.record(outcome)?;
        self.sale.record.stats().record_hold(start.elapsed(), Instant::now());
        Ok(held)
    }

    /// Pays for a hold on the provider's page, and returns whether the seats were bought.
    async fn pay(&mut self, held: Held, submits: Submits) -> bool {
        let order = self.buyer.new_id();
        let started = self.buyer.start_payment(&held, order, submits).await;
        let is_answered = !matches!(started, Err(Failure::NotApplied(_) | Failure::Unknown(_)));
        self.sale.record.stats().duplicates += u64::from(submits == Submits::Twice && is_answered);
        let page = match self.record(started) {
            Ok(payment) => payment.url,
            Err(failure) => {
                self.sale.record.stats().expired += u64::from(failure == Failure::Rejected(Reason::HoldExpired));
                return false;
            }
        };
        if let Err(error) = api::run_blocking(move || provider::pay_on_page(&page)).await {
            self.sale.record.stats().last_error = Some(error.to_string());
        }
        let outcome = self.buyer.shop.await_payment(held.event, order, has_bought_nothing).await;
        let Ok(is_paid) = self.record(outcome) else {
            return false;
        };
        let mut stats = self.sale.record.stats();
        if is_paid {
            stats.record_order(ConfirmedOrder { order, seats: held.seats }, Instant::now());
        } else {
            stats.expired += 1;
        }
        is_paid
    }

    /// Counts the outcome if it is a failure.
    fn record<T>(&self, outcome: Outcome<T>) -> Outcome<T> {
        outcome.inspect_err(|failure| self.sale.record.stats().record_failure(failure))
    }
}

impl Sale {
    pub fn seats_sold(&self) -> u64 {
        self.record.stats().seats_sold
    }

    /// Returns whether the sale has ever run low on places. When that first happens, counts the isolated seats.
    fn is_down_to_leftovers(&self) -> bool {
        if self.only_leftovers.load(Ordering::Relaxed) {
            return true;
        }
        let view = Arc::clone(&self.view.borrow());
        let threshold = (self.for_sale * LEFTOVERS_BELOW_PERCENT / 100).max(8);
        // The second condition ignores a view that does not account for all places yet.
        if view.free > threshold || view.sold + view.free + view.held < self.for_sale {
            return false;
        }
        if !self.only_leftovers.swap(true, Ordering::Relaxed) {
            self.orphans.store(self.layout.orphans(&view), Ordering::Relaxed);
        }
        true
    }
}

/// Returns whether the money has arrived but bought no order, which is counted as an expired hold.
fn has_bought_nothing(payment: &Payment) -> bool {
    payment.refund_due + payment.refunded + payment.unmatched > 0
}
