//! `HoldSeason` and `ReleaseSeason`: a plain hold in each event, under the caller's key.
//!
//! Nothing is kept here. A repeated call goes on where the first one ended, and holds that are left behind end by themselves.

use bytes::Bytes;
use domain::rejection::Rejection;
use futures::future::join_all;
use onsale_engine::input::Violations;
use onsale_engine::routing::peer::is_rejected_with;
use proto::channel::v1 as pb;
use proto::channel::v1::hold_line::Line;
use proto::channel::v1::sales_service_server::SalesService as _;
use tokio::time::timeout_at;
use tonic::{Request, Status};

use super::view::{at_event, is_rejection};
use super::{Call, Seasons};
use crate::sales::chosen;
use crate::status;

impl Seasons {
    pub(super) async fn hold(
        &self,
        request: Request<pb::HoldSeasonRequest>,
    ) -> Result<pb::HoldSeasonResponse, Status> {
        let asked = request.get_ref();
        let hold = checked(asked.hold.clone())?;
        let until = self.admit(&request, hold.event_id, &asked.other_event_ids)?;
        let call = Call::of(&request);
        let held = self.hold_or_release(&call, hold, &asked.other_event_ids);
        let in_time = timeout_at(until, held).await;
        in_time.unwrap_or_else(|_| Err(status::unknown()))
    }

    async fn hold_or_release(
        &self,
        call: &Call,
        hold: pb::PlaceHoldRequest,
        others: &[u64],
    ) -> Result<pb::HoldSeasonResponse, Status> {
        let first = hold.event_id;
        let placed = self.sales.decide(call.with(hold.clone())).await;
        let (_, _, done) = placed.map_err(|refused| at_event(first, refused))?;
        let hold_id = chosen(hold.hold_id.clone(), hold.idempotency_key.clone());
        let lines = same_seats(&hold.lines, &done.seats);

        let placed = others.iter().map(|event_id| {
            self.sales.decide(call.with(pb::PlaceHoldRequest {
                event_id: *event_id,
                lines: lines.clone(),
                pass_token: String::new(),
                ..hold.clone()
            }))
        });
        let placed = join_all(placed.collect::<Vec<_>>()).await;
        let (mut held, mut troubles) = (vec![first], Vec::new());
        for (event, placed) in others.iter().zip(placed) {
            match placed {
                Ok(_) => held.push(*event),
                Err(told) => troubles.push(at_event(*event, told)),
            }
        }
        let whole = match gravest(troubles) {
            Some(trouble) => Err(trouble),
            None => self.read_holds(call, &held, &hold_id, hold.total_max).await,
        };
        match whole {
            Err(refused) if is_rejection(&refused) => {
                let key = release_key(&hold.idempotency_key);
                // A hold that cannot be released now ends by itself.
                let _troubles = self.release_in(call, &held, &hold_id, &key).await;
                Err(refused)
            }
            // Some events have their hold, so "nothing happened" would not be true.
            Err(_) => Err(status::unknown()),
            Ok(whole) => Ok(whole),
        }
    }

    /// Reads the holds as they are now, for a repeated key is answered as at first even if its hold has ended. Checks that
    /// they can be paid for and that the plans call the seats the same, and adds the prices up.
    pub(super) async fn read_holds(
        &self,
        call: &Call,
        events: &[u64],
        hold_id: &Bytes,
        total_max: Option<i64>,
    ) -> Result<pb::HoldSeasonResponse, Status> {
        let read = events.iter().map(|event_id| {
            self.sales.get_hold(call.with(pb::GetHoldRequest {
                event_id: *event_id,
                hold_id: hold_id.clone(),
                name_seats: true,
            }))
        });
        let read = join_all(read.collect::<Vec<_>>()).await;
        let mut whole = pb::HoldSeasonResponse {
            hold_id: hold_id.clone(),
            deadline_ms: u64::MAX,
            ..Default::default()
        };
        for (at, (event_id, read)) in events.iter().copied().zip(read).enumerate() {
            let hold = read.map_err(|told| at_event(event_id, told))?.into_inner();
            let refuse = |why| Err(at_event(event_id, status::rejected(why, 0)));
            if hold.is_event_cancelled {
                return refuse(Rejection::EventCancelled);
            }
            if hold.has_no_entry {
                return refuse(Rejection::NoEntry);
            }
            if let Some(until_ms) = hold.entry_ended_ms {
                return refuse(Rejection::EntryEnded { until_ms });
            }
            if at == 0 {
                (whole.seats, whole.names) = (hold.seats, hold.names);
            } else if (&whole.seats, &whole.names) != (&hold.seats, &hold.names) {
                return refuse(Rejection::SeasonSeatsDiffer);
            }
            whole.deadline_ms = whole.deadline_ms.min(hold.deadline_ms);
            let Some(price) = hold.price else { continue };
            let mut before = whole.prices.iter().flat_map(|known| &known.price);
            if before.any(|known| known.currency != price.currency) {
                return refuse(Rejection::AnotherCurrency);
            }
            whole.total = whole.total.saturating_add(price.total);
            let price = Some(price);
            whole.prices.push(pb::SeasonPrice { event_id, price });
        }
        if total_max.is_some_and(|most| whole.total > most) {
            let total = whole.total.unsigned_abs();
            return Err(status::rejected(Rejection::PriceAboveMaximum { total }, 0));
        }
        Ok(whole)
    }

    pub(super) async fn release(
        &self,
        request: Request<pb::ReleaseSeasonRequest>,
    ) -> Result<(), Status> {
        let asked = request.get_ref();
        self.admit(&request, asked.event_id, &asked.other_event_ids)?;
        let events = [&[asked.event_id], &asked.other_event_ids[..]].concat();
        let call = Call::of(&request);
        let released = self.release_in(&call, &events, &asked.hold_id, &asked.idempotency_key);
        let mut troubles = released.await;
        let have_all_failed = troubles.len() == events.len();
        let gone = [
            Rejection::HoldExpired,
            Rejection::HoldReleased,
            Rejection::UnknownHold,
        ];
        troubles.retain(|told| !gone.iter().any(|why| is_rejected_with(told, *why)));
        let is_uniform = troubles
            .windows(2)
            .all(|two| two[0].code() == two[1].code());
        match gravest(troubles) {
            None => Ok(()),
            Some(told) if is_rejection(&told) || have_all_failed && is_uniform => Err(told),
            Some(_) => Err(status::unknown()),
        }
    }

    /// Releases a hold in several events at once. Returns what went wrong.
    async fn release_in(
        &self,
        call: &Call,
        events: &[u64],
        hold_id: &Bytes,
        key: &Bytes,
    ) -> Vec<Status> {
        let released = events.iter().map(|event_id| {
            self.sales.release_hold(call.with(pb::ReleaseHoldRequest {
                event_id: *event_id,
                idempotency_key: key.clone(),
                hold_id: hold_id.clone(),
            }))
        });
        let released = join_all(released.collect::<Vec<_>>()).await;
        let answers = events.iter().zip(released);
        let troubles = answers.filter_map(|(event, told)| Some(at_event(*event, told.err()?)));
        troubles.collect()
    }
}

/// Refuses a hold that cannot be repeated in the other events.
fn checked(hold: Option<pb::PlaceHoldRequest>) -> Result<pb::PlaceHoldRequest, Status> {
    let mut check = Violations::default();
    match &hold {
        None => check.add("hold", "is missing"),
        Some(hold) if hold.lines.len() > 1 && hold.lines.iter().any(is_best_available) => {
            check.add("hold.lines", "best available must be the only line");
        }
        Some(_) => {}
    }
    (check.none(hold.unwrap_or_default())).map_err(status::bad_request)
}

fn is_best_available(line: &pb::HoldLine) -> bool {
    matches!(line.line, Some(Line::BestAvailable(_)))
}

/// Returns the lines that ask another event for the seats that the first has given.
fn same_seats(lines: &[pb::HoldLine], given: &domain::outcome::SeatRuns) -> Vec<pb::HoldLine> {
    let seats = given.as_slice().iter().flat_map(|run| {
        let seats = (run.first..).take(run.count.into());
        seats.map(|seat| pb::SeatRef {
            section: run.section.into(),
            seat,
        })
    });
    let mut lines = lines.to_vec();
    if let Some(best) = lines.iter_mut().find(|line| is_best_available(line)) {
        let seats = seats.collect();
        best.line = Some(Line::Seats(pb::ChosenSeats { seats }));
    }
    lines
}

/// Returns the first rejection, which no retry would mend, or else the first trouble.
fn gravest(troubles: Vec<Status>) -> Option<Status> {
    troubles.into_iter().min_by_key(|told| !is_rejection(told))
}

/// Returns another UUIDv7 of the same moment, which is the same for every retry.
fn release_key(key: &[u8]) -> Bytes {
    let tail = xxhash_rust::xxh3::xxh3_64(key).to_be_bytes();
    key.iter().take(9).chain(&tail[1..]).copied().collect()
}
