//! Simulates the buyers that the waiting room has admitted. Each looks at the seat map, places a hold through its
//! partner's client, pauses, and then pays or leaves. Near the end, buyers take any single seats that are left over.
//!
//! A *party* is a group that wants to sit together.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use onsale_proto::channel::v1::{Payment, PaymentState, RejectionReason as Reason, Trip};
use rand::RngExt as _;
use rand::rngs::StdRng;
use tokio::sync::watch;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, sleep, timeout};

use super::kinds::TicketKinds;
use super::layout::{Layout, Leftover, View};
use super::ledger::BuyerRecord;
use super::party::{End, Offer, Party, Preference};
use super::queue::PASS_TICKETS;
use crate::audit::ConfirmedOrder;
use crate::load::call::Id;
use crate::load::keys::IdGenerator;
use crate::load::{Answer, Call, Client, GaveUp, Line, Payments, Rejected, Run, TripClient};
use crate::local::{api, provider};

/// How long a buyer waits for a response. It is far longer than any failover.
const CALL_LIMIT: Duration = Duration::from_secs(90);
/// When less than this share of places is available, the rest is sold seat by seat instead of to parties.
const LEFTOVERS_BELOW_PERCENT: u64 = 2;
/// The share of admitted visitors who never use their pass.
const NO_SHOWS_PER_MILLE: u32 = 100;
/// How often a buyer checks the status of a payment.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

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

pub struct PartnerClients {
    pub sales: Client,
    pub payments: Payments,
    pub trips: TripClient,
}

pub struct Buyer {
    pub sale: Arc<Sale>,
    pub partner: Arc<PartnerClients>,
    pub visitor: Id,
    pub pass: String,
    pub keys: IdGenerator,
    pub rng: StdRng,
}

impl Buyer {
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
            let party = Party::for_visitor(&self.sale.offer, &self.visitor);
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
        let Some((hold, seats)) = self.find_seats(party).await else {
            self.sale.record.stats().found_no_seats += 1;
            return;
        };
        // Count the parties that the node's best-available search seated apart.
        let best = matches!(party.preference, Preference::Best | Preference::Category(_));
        if best && self.sale.kinds.is_none() && party.size > 1 && !self.sale.layout.are_adjacent(&seats) {
            self.sale.record.stats().split_groups += 1;
        }
        self.think(0.4..1.4).await;
        match party.end {
            End::Pays => {
                self.pay(hold, seats, party.submits_twice).await;
            }
            End::Abandons => self.sale.record.stats().expired += 1,
            End::Releases => {
                if let Some(Answer::Done { .. }) = self.call(Call::ReleaseHold { hold }).await {
                    let mut stats = self.sale.record.stats();
                    stats.released += 1;
                    stats.acknowledged(Instant::now());
                }
            }
        }
    }

    /// Places a hold for the party, and relaxes its preferences after each rejection.
    async fn find_seats(&mut self, party: &Party) -> Option<(Id, Vec<Run>)> {
        if let Some(kinds) = self.sale.kinds.clone() {
            return self.find_tickets(&kinds, party).await;
        }
        let mut preference = party.preference;
        let mut split = false;
        for _ in 0..8 {
            let line = self.line(preference, party.size, split)?;
            let rejection = match self.hold(vec![line], None).await? {
                Ok(held) => return Some(held),
                Err(rejection) => rejection,
            };
            match (reason(rejection), preference) {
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
    async fn find_tickets(&mut self, kinds: &TicketKinds, party: &Party) -> Option<(Id, Vec<Run>)> {
        for _ in 0..4 {
            let (lines, trip) = kinds.request(party.size, party.would_split, &mut self.rng);
            if let Ok(held) = self.hold(lines, trip).await? {
                return Some(held);
            }
        }
        let view = Arc::clone(&self.sale.view.borrow());
        let line = match self.sale.layout.leftover(&view, &mut self.rng)? {
            Leftover::Standing { section, free } => {
                Line::General { section, quantity: free.min(party.size.into()) as u16 }
            }
            Leftover::Seat { section, seat, .. } => Line::Seats(kinds.seats_sold_with(section, seat)),
        };
        self.hold(vec![line], None).await?.ok()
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
            Some(Ok((hold, seats))) => {
                let submits_twice = false;
                if self.pay(hold, seats, submits_twice).await {
                    self.sale.record.stats().leftover_orders += 1;
                }
                true
            }
            Some(Err(rejection)) if matches!(reason(rejection), Reason::PassSpent | Reason::PassExpired) => false,
            // Another buyer was faster. Wait for the seat map to be refreshed.
            _ => {
                self.think(0.2..1.5).await;
                true
            }
        }
    }

    /// Places a hold. Returns its ID and seats, the sale's rejection, or `None` if there was no response.
    async fn hold(&mut self, lines: Vec<Line>, trip: Option<Trip>) -> Option<Result<(Id, Vec<Run>), Rejected>> {
        let (hold, buyer) = (self.key(), self.visitor);
        let start = Instant::now();
        let answer = match trip {
            Some(trip) => {
                let call = self.partner.trips.hold(self.sale.event, &hold, &buyer, &self.pass, &lines, trip);
                self.ok_or_record(timeout(CALL_LIMIT, call).await)
            }
            None => self.call(Call::PlaceHold { pass: self.pass.clone(), hold, buyer, ttl_s: 0, lines }).await,
        };
        match answer? {
            Answer::Done { seats, .. } => {
                let now = Instant::now();
                let mut stats = self.sale.record.stats();
                stats.record_hold(now.duration_since(start), now);
                Some(Ok((hold, seats)))
            }
            Answer::Rejected { why: rejection, .. } => {
                self.sale.record.stats().refused(rejection.reason);
                Some(Err(rejection))
            }
        }
    }

    /// Pays for a hold on the provider's page, and returns whether the seats were bought. With `twice`, the payment is
    /// started twice, which must lead to the same page.
    async fn pay(&mut self, hold: Id, seats: Vec<Run>, twice: bool) -> bool {
        let (order, key) = (self.key(), self.key());
        let Some(first) = self.start_payment(&key, &hold, &order).await else {
            return false;
        };
        if twice && let Some(second) = self.start_payment(&key, &hold, &order).await {
            let mut stats = self.sale.record.stats();
            stats.duplicates += 1;
            // Count duplicate requests that got a different response.
            stats.inconsistent_responses += u64::from(!is_same_page(&first, &second));
        }
        let page = match first {
            Ok(payment) => payment.url,
            Err(rejection) => {
                let mut stats = self.sale.record.stats();
                stats.refused(rejection.reason);
                stats.expired += u64::from(reason(rejection) == Reason::HoldExpired);
                return false;
            }
        };
        if let Err(error) = api::run_blocking(move || provider::pay_on_page(&page)).await {
            self.sale.record.stats().last_error = Some(error.to_string());
        }
        self.await_payment(order, seats).await
    }

    async fn start_payment(&self, key: &Id, hold: &Id, order: &Id) -> Option<Result<Payment, Rejected>> {
        let start = self.partner.payments.start(self.sale.event, key, hold, order);
        self.ok_or_record(timeout(CALL_LIMIT, start).await)
    }

    /// Polls until the order is paid or its payment is being refunded. Returns whether it is paid.
    async fn await_payment(&self, order: Id, seats: Vec<Run>) -> bool {
        let deadline = Instant::now() + CALL_LIMIT;
        while Instant::now() < deadline {
            let poll = self.partner.payments.status(self.sale.event, &order);
            let Some(Ok(payment)) = self.ok_or_record(timeout(CALL_LIMIT, poll).await) else {
                return false;
            };
            if payment.state() == PaymentState::Paid {
                self.sale.record.stats().record_order(ConfirmedOrder { order, seats }, Instant::now());
                return true;
            }
            // The money arrived but bought no order, which is counted as an expired hold.
            if payment.refund_due + payment.refunded + payment.unmatched > 0 {
                self.sale.record.stats().expired += 1;
                return false;
            }
            sleep(POLL_INTERVAL).await;
        }
        self.sale.record.stats().given_up += 1;
        false
    }

    /// Returns a call's response, or records that the call failed.
    fn ok_or_record<T>(&self, result: Result<Result<T, GaveUp>, Elapsed>) -> Option<T> {
        let message = match result {
            Ok(Ok(response)) => return Some(response),
            Ok(Err(error)) => error.to_string(),
            Err(elapsed) => elapsed.to_string(),
        };
        let mut stats = self.sale.record.stats();
        stats.given_up += 1;
        stats.last_error = Some(message);
        None
    }

    fn key(&mut self) -> Id {
        self.keys.tick(Instant::now());
        self.keys.next_id()
    }

    async fn call(&mut self, call: Call) -> Option<Answer> {
        let key = self.key();
        self.ok_or_record(Ok(self.partner.sales.call(self.sale.event, key, call, CALL_LIMIT).await))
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

fn reason(rejection: Rejected) -> Reason {
    Reason::try_from(i32::from(rejection.reason)).unwrap_or_default()
}

/// Whether two answers send a buyer to the same page.
fn is_same_page(first: &Result<Payment, Rejected>, second: &Result<Payment, Rejected>) -> bool {
    match (first, second) {
        (Ok(a), Ok(b)) => a.order_id == b.order_id && a.amount == b.amount && a.url == b.url,
        (Err(a), Err(b)) => a.reason == b.reason,
        _ => false,
    }
}
