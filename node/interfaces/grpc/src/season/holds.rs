//! `HoldSeason` and `ReleaseSeason`: an ordinary hold in each event, all under the caller's idempotency key.
//!
//! No state is kept here. A retry resumes where the first call stopped, and holds that are left behind expire.

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::join_all;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_engine::input::SeasonHold;
use onsale_engine::routing::peer::is_rejected_with;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::hold_line::Line;
use tokio::time::timeout_at;
use tonic::{Request, Status};

use super::view::{is_rejection, with_event_id};
use super::{Call, Seasons};
use crate::sales::{id_or_key, parse_id};
use crate::{references, seat_labels, status};

impl Seasons {
    pub async fn hold_season(
        &self,
        mut request: Request<pb::HoldSeasonRequest>,
    ) -> Result<pb::HoldSeasonResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let labels = seat_labels::accept(&self.port, &mut request).await?;
        self.hold(request).await.map_err(|error| seat_labels::explain(labels.as_deref(), error))
    }

    async fn hold(&self, request: Request<pb::HoldSeasonRequest>) -> Result<pb::HoldSeasonResponse, Status> {
        let message = request.get_ref();
        let hold = validate(message.hold.clone())?;
        let deadline = self.admit(&request, SaleId(hold.event_id), &message.other_event_ids)?;
        let call = Call::new(&request);
        let code = Some(&message.renewal_code).filter(|code| !code.is_empty());
        let renewal_code = code.map(|code| parse_id("renewal_code", code)).transpose()?;
        let hold = self.hold_or_release(&call, hold, renewal_code, &message.other_event_ids);
        timeout_at(deadline, hold).await.unwrap_or_else(|_| Err(status::unknown_outcome()))
    }

    /// Holds seats in the first event, and then the same seats in the others. If any event rejects them, releases them
    /// all.
    async fn hold_or_release(
        &self,
        call: &Call,
        hold: pb::PlaceHoldRequest,
        renewal_code: Option<u128>,
        others: &[u64],
    ) -> Result<pb::HoldSeasonResponse, Status> {
        let first = SaleId(hold.event_id);
        let place = |hold| self.sales.execute(call.new_request(SeasonHold { hold, renewal_code }));
        let result = place(hold.clone()).await;
        let mut done = result.map_err(|error| with_event_id(first, error))?.done;
        let hold_id = id_or_key(hold.hold_id.clone(), hold.idempotency_key.clone());
        let hold_id = references::placed_id(hold_id, &mut done);
        let lines = same_seats(&hold.lines, &done.seats);

        let results = others.iter().map(|event_id| {
            place(pb::PlaceHoldRequest {
                event_id: *event_id,
                hold_id: hold_id.clone(),
                lines: lines.clone(),
                pass_token: String::new(),
                ..hold.clone()
            })
        });
        let results = join_all(results.collect::<Vec<_>>()).await;
        let (mut held_in, mut errors) = (vec![first], Vec::new());
        for (event, result) in others.iter().map(|id| SaleId(*id)).zip(results) {
            match result {
                Ok(_) => held_in.push(event),
                Err(error) => errors.push(with_event_id(event, error)),
            }
        }
        let response = match most_severe(errors) {
            Some(error) => Err(error),
            None => self.read_holds(call, &held_in, &hold_id, hold.total_max).await,
        };
        match response {
            Err(error) if is_rejection(&error) => {
                let key = release_key(&hold.idempotency_key);
                // A hold that cannot be released now will expire.
                self.release_in(call, &held_in, &hold_id, &key).await;
                Err(error)
            }
            // Some events already have their hold, so report an unknown outcome instead of a failure without effect.
            Err(_) => Err(status::unknown_outcome()),
            Ok(response) => Ok(response),
        }
    }

    /// Reads the current holds, because a retry gets its original response even if the hold has since ended. Checks
    /// that they can be paid for and that their seats have the same labels in all events, and sums the prices.
    pub(super) async fn read_holds(
        &self,
        call: &Call,
        events: &[SaleId],
        hold_id: &Bytes,
        total_max: Option<i64>,
    ) -> Result<pb::HoldSeasonResponse, Status> {
        let read = self.get_holds(call, events, hold_id).await;
        let mut response =
            pb::HoldSeasonResponse { hold_id: hold_id.clone(), deadline_ms: u64::MAX, ..Default::default() };
        for (index, (event_id, read)) in events.iter().copied().zip(read).enumerate() {
            let hold = read.map_err(|error| with_event_id(event_id, error))?;
            let refuse = |reason| Err(with_event_id(event_id, status::refused(reason)));
            if hold.is_event_cancelled {
                return refuse(Rejection::EventCancelled);
            }
            if hold.has_no_entry {
                return refuse(Rejection::NoEntry);
            }
            if let Some(until_ms) = hold.entry_ended_ms {
                return refuse(Rejection::EntryEnded { until_ms });
            }
            if index == 0 {
                (response.seats, response.names) = (hold.seats, hold.names);
            } else if (&response.seats, &response.names) != (&hold.seats, &hold.names) {
                return refuse(Rejection::SeasonSeatsDiffer);
            }
            response.deadline_ms = response.deadline_ms.min(hold.deadline_ms);
            let Some(price) = hold.price else { continue };
            let mut earlier = response.prices.iter().flat_map(|it| &it.price);
            if earlier.any(|it| it.currency != price.currency) {
                return refuse(Rejection::AnotherCurrency);
            }
            response.total = response.total.saturating_add(price.total);
            let price = Some(price);
            response.prices.push(pb::SeasonPrice { event_id: event_id.0, price });
        }
        if total_max.is_some_and(|max| response.total > max) {
            let total = response.total.unsigned_abs();
            return Err(status::refused(Rejection::PriceAboveMaximum { total }));
        }
        Ok(response)
    }

    async fn get_holds(
        &self,
        call: &Call,
        events: &[SaleId],
        hold_id: &Bytes,
    ) -> Vec<Result<pb::GetHoldResponse, Status>> {
        let reads = events.iter().map(|event_id| {
            let message = pb::GetHoldRequest { event_id: event_id.0, hold_id: hold_id.clone(), name_seats: true };
            self.sales.get_hold(call.new_request(message)).boxed()
        });
        join_all(reads.collect::<Vec<_>>()).await
    }

    /// Refuses holds in which the same seat index has different labels. The purchase itself checks everything else.
    pub(super) async fn check_same_labels(
        &self,
        call: &Call,
        events: &[SaleId],
        hold_id: &Bytes,
    ) -> Result<(), Status> {
        let read = self.get_holds(call, events, hold_id).await;
        let mut holds = events.iter().zip(read).filter_map(|(id, read)| Some((*id, read.ok()?)));
        let Some((_, first)) = holds.next() else {
            return Ok(());
        };
        match holds.find(|(_, hold)| hold.seats == first.seats && hold.names != first.names) {
            Some((id, _)) => Err(with_event_id(id, status::refused(Rejection::SeasonSeatsDiffer))),
            None => Ok(()),
        }
    }

    pub async fn release_season(
        &self,
        mut request: Request<pb::ReleaseSeasonRequest>,
    ) -> Result<pb::ReleaseSeasonResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let message = request.get_ref();
        let first = SaleId(message.event_id);
        self.admit(&request, first, &message.other_event_ids)?;
        let events = super::events::list(first, &message.other_event_ids);
        let call = Call::new(&request);
        let mut errors = self.release_in(&call, &events, &message.hold_id, &message.idempotency_key).await;
        let have_all_failed = errors.len() == events.len();
        let harmless = [Rejection::HoldExpired, Rejection::HoldReleased, Rejection::UnknownHold];
        errors.retain(|error| !harmless.iter().any(|it| is_rejected_with(error, *it)));
        let is_uniform = errors.windows(2).all(|pair| pair[0].code() == pair[1].code());
        match most_severe(errors) {
            None => Ok(pb::ReleaseSeasonResponse {}),
            // A rejection is final, and so is a failure that all events share. After any other failure, some holds may
            // have been released, so the outcome is unknown.
            Some(error) if is_rejection(&error) || have_all_failed && is_uniform => Err(error),
            Some(_) => Err(status::unknown_outcome()),
        }
    }

    /// Releases a hold in several events concurrently, and returns the errors.
    async fn release_in(&self, call: &Call, events: &[SaleId], hold_id: &Bytes, key: &Bytes) -> Vec<Status> {
        let results = events.iter().map(|event_id| {
            let request = call.new_request(pb::ReleaseHoldRequest {
                event_id: event_id.0,
                idempotency_key: key.clone(),
                hold_id: hold_id.clone(),
                ..Default::default()
            });
            self.sales.release_hold(request).boxed()
        });
        let results = join_all(results.collect::<Vec<_>>()).await;
        events.iter().zip(results).filter_map(|(event, result)| Some(with_event_id(*event, result.err()?))).collect()
    }
}

/// Refuses a hold that cannot be repeated in the other events.
fn validate(hold: Option<pb::PlaceHoldRequest>) -> Result<pb::PlaceHoldRequest, Status> {
    let hold = hold.ok_or_else(|| status::bad_field("hold", "is missing"))?;
    if hold.lines.len() > 1 && hold.lines.iter().any(is_best_available) {
        return Err(status::bad_field("hold.lines", "best available must be the only line"));
    }
    Ok(hold)
}

fn is_best_available(line: &pb::HoldLine) -> bool {
    matches!(line.line, Some(Line::BestAvailable(_)))
}

/// Returns the lines that request from another event the same seats that the first event assigned.
fn same_seats(lines: &[pb::HoldLine], runs: &onsale_core::outcome::SeatRuns) -> Vec<pb::HoldLine> {
    let seats = runs.as_slice().iter().flat_map(|run| {
        let seats = (run.first..).take(run.count.into());
        seats.map(|seat| pb::SeatRef { section: run.section.into(), seat })
    });
    let mut lines = lines.to_vec();
    if let Some(best) = lines.iter_mut().find(|line| is_best_available(line)) {
        let seats = seats.collect();
        best.line = Some(Line::Seats(pb::ChosenSeats { seats, ..Default::default() }));
    }
    lines
}

/// Returns the first rejection, which no retry would fix, or else the first error.
fn most_severe(errors: Vec<Status>) -> Option<Status> {
    errors.into_iter().min_by_key(|error| !is_rejection(error))
}

/// Derives another UUIDv7 with the same timestamp. Every retry gets the same one.
fn release_key(key: &[u8]) -> Bytes {
    let tail = xxhash_rust::xxh3::xxh3_64(key).to_be_bytes();
    // The first nine bytes contain the timestamp, the version and the variant.
    key.iter().take(9).chain(&tail[1..]).copied().collect()
}
