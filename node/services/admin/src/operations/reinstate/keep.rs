//! Keeps the seats of a lost order from sale until the order can come in.
//!
//! They are blocked for a purpose that names the order, which tells them from all that an operator has blocked. To hand them
//! over, unblocking, the hold and blocking again go into the log in a row: the last has effect only if the hold was refused.

use std::collections::{BTreeMap, BTreeSet};

use actors::codec::record;
use domain::command::{Command, Request};
use domain::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use domain::outcome::SeatRun;
use domain::rejection::Phase;
use domain::venue::SectionPlan;
use domain::{Feature, Sale, SectionPlanes};
use onsale_api::operation::Answer;
use onsale_api::problem::Problem;
use onsale_api::requests::{Acknowledged, Lost};
use onsale_api::responses::Reinstated;
use onsale_api::text::id_text;
use onsale_api::timestamp;
use onsale_backup::reapply::KEPT_FOR;

use crate::Admin;
use crate::commands::{NO_CHANNEL, OPERATOR, carried, step, too_long};

/// Seats that are blocked for one lost order.
pub(super) struct Kept {
    purpose: String,
    seats: Vec<SeatRef>,
}

/// The state of a seat, as a lost order sees it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Seat {
    Free,
    Kept,
    InItsHold { until_ms: u64 },
    Held,
    Sold,
    Blocked,
    Unknown,
}

/// The places of a lost order at one moment.
struct Survey {
    seats: BTreeMap<SeatRef, Seat>,
    standing: Vec<SeatRun>,
    /// The end of its hold, if that stands.
    held_until_ms: Option<u64>,
    /// Its hold stands, and nothing is lost if a block takes its place.
    may_end_hold: bool,
}

impl Admin {
    /// Blocks those seats of an order that nobody else has, and reports on all its places.
    pub(super) async fn keep_seats(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        lost: &Lost,
    ) -> Answer<Reinstated> {
        let Some(survey) = self.survey(event_id, lost).await? else {
            return Ok(Reinstated::default());
        };
        let is_due = |seat: Seat| match seat {
            Seat::InItsHold { .. } => survey.may_end_hold,
            _ => seat == Seat::Free,
        };
        let due = survey.seats.iter().filter(|(_, seat)| is_due(**seat));
        let seats: Vec<SeatRef> = due.map(|(place, _)| *place).collect();
        if seats.is_empty() {
            return Ok(survey.report(false));
        }
        self.require_feature(Feature::BlockPurposes)?;
        let (key, purpose) = (step(key, 9), purpose(lost.order));
        let mut records = Vec::new();
        if survey.may_end_hold {
            let release = Command::ReleaseHold { hold: lost.hold };
            records.push(record_of(lost.seller, key, release)?.into());
        }
        records.push(Kept { purpose, seats }.block(beside(key, 0))?.into());
        let mut changed = false;
        for decided in self.decide_in_a_row(event_id, records).await? {
            match carried(event_id, key, decided) {
                Ok(_) => changed = true,
                Err(problem) if problem.is_passing() || problem.status >= 500 => {
                    return Err(problem.into());
                }
                // Somebody has taken a seat since the survey. The next one shows what is left.
                Err(_) => {}
            }
        }
        let survey = self.survey(event_id, lost).await?;
        Ok(survey.map_or_else(Reinstated::default, |survey| survey.report(changed)))
    }

    /// Returns `None` if the order is there.
    async fn survey(&self, event_id: u64, lost: &Lost) -> Answer<Option<Survey>> {
        let lost = lost.clone();
        self.report(event_id, move |sale, now_ms| {
            let is_there = sale
                .order(lost.order)
                .is_some_and(|it| it.hold == lost.hold);
            (!is_there).then(|| Survey::of(sale, &lost, now_ms))
        })
        .await
    }

    /// Returns the blocked seats that an order may take: its own. One that was cancelled may borrow those of later orders.
    pub(super) async fn kept_seats(&self, event_id: u64, lost: &Lost) -> Answer<Vec<Kept>> {
        if lost.told < Acknowledged::Confirmed {
            return Ok(Vec::new());
        }
        let (lost, own) = (lost.clone(), purpose(lost.order));
        self.report(event_id, move |sale, _| {
            let (wanted, may_borrow) = (seats(sale, &lost), lost.told != Acknowledged::Confirmed);
            let purposes = sale.purposes().iter();
            let purposes =
                purposes.filter(|it| it.name == own || may_borrow && it.name.starts_with(KEPT_FOR));
            let kept = purposes.map(|it| Kept {
                purpose: it.name.clone(),
                seats: each(&it.seats)
                    .filter(|seat| wanted.contains(seat))
                    .collect(),
            });
            kept.filter(|kept| !kept.seats.is_empty()).collect()
        })
        .await
    }

    /// Has a hold decided as if the kept seats were free. They stay blocked if it is refused.
    pub(super) async fn take_over(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        hold: Vec<u8>,
        kept: &[Kept],
    ) -> Result<(), Problem> {
        let seats: Vec<SeatRef> = kept.iter().flat_map(|it| &it.seats).copied().collect();
        let mut records = Vec::new();
        if !seats.is_empty() {
            let unblock = Command::UnblockSeats { seats: &seats };
            records.push(record_of((OPERATOR, NO_CHANNEL), beside(key, 0), unblock)?);
        }
        records.push(hold);
        self.decide_and_block(event_id, key, records, kept).await
    }

    /// Has a command decided that frees seats, and blocks again those that were kept.
    pub(super) async fn give_back(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        seller: (PartnerId, ChannelId),
        command: Command<'_>,
        kept: &[Kept],
    ) -> Result<(), Problem> {
        let records = vec![record_of(seller, key, command)?];
        self.decide_and_block(event_id, key, records, kept).await
    }

    /// Returns the outcome of the last of `records`.
    async fn decide_and_block(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        mut records: Vec<Vec<u8>>,
        kept: &[Kept],
    ) -> Result<(), Problem> {
        let last = records.len() - 1;
        for (number, kept) in (1..).zip(kept) {
            records.push(kept.block(beside(key, number))?);
        }
        let records = records.into_iter().map(Into::into).collect();
        let mut decided = self.decide_in_a_row(event_id, records).await?;
        carried(event_id, key, decided.swap_remove(last)).map(drop)
    }

    /// Unblocks what is still kept for an order that has come in, as after its line was given other seats.
    pub(super) async fn free_the_rest(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        order: OrderId,
    ) -> Answer<()> {
        let has_rest = self.report(event_id, move |sale, _| {
            let own = purpose(order);
            sale.purposes().iter().any(|it| it.name == own)
        });
        if has_rest.await? {
            let purpose = &purpose(order);
            self.command(event_id, step(key, 10), Command::UnblockPurpose { purpose })
                .await?;
        }
        Ok(())
    }
}

impl Kept {
    fn block(&self, key: IdempotencyKey) -> Result<Vec<u8>, Problem> {
        let Kept { purpose, seats } = self;
        let block = Command::BlockSeatsFor { purpose, seats };
        record_of((OPERATOR, NO_CHANNEL), key, block)
    }
}

impl Survey {
    fn of(sale: &Sale, lost: &Lost, now_ms: u64) -> Survey {
        let own = purpose(lost.order);
        let kept = sale.purposes().iter().filter(|it| it.name == own);
        let kept: BTreeSet<SeatRef> = kept.flat_map(|it| each(&it.seats)).collect();
        let hold = sale.hold(lost.hold);
        let hold = hold.filter(|hold| hold.partner == lost.seller.0 && hold.deadline_ms > now_ms);
        let held = hold.iter().flat_map(|hold| each(hold.seats.as_slice()));
        let held: BTreeSet<SeatRef> = held.collect();
        let mut planes = BTreeMap::new();
        let seats = seats(sale, lost).into_iter().map(|place| {
            let planes =
                (planes.entry(place.section)).or_insert_with(|| sale.planes(place.section));
            let seat = match hold {
                Some(hold) if held.contains(&place) => Seat::InItsHold {
                    until_ms: hold.deadline_ms,
                },
                _ if kept.contains(&place) => Seat::Kept,
                _ => Seat::of(planes.as_ref(), place.seat),
            };
            (place, seat)
        });
        let mut standing = lost.seats.clone();
        standing.retain(|run| is_standing(sale, run.section));
        // Only a hold keeps standing places, takes a provider's money, and can be confirmed in a closed sale.
        let is_needed = !standing.is_empty()
            || sale.payment(lost.order).is_some()
            || sale.phase_at(now_ms) == Phase::Closed;
        Survey {
            seats: seats.collect(),
            standing,
            held_until_ms: hold.map(|hold| hold.deadline_ms),
            may_end_hold: hold.is_some() && !is_needed,
        }
    }

    fn report(&self, changed: bool) -> Reinstated {
        let mut report = Reinstated {
            changed,
            ..Reinstated::default()
        };
        let seats: Vec<_> = self.seats.iter().collect();
        let runs = seats.chunk_by(|(one, state), (next, same)| {
            state == same && one.section == next.section && one.seat + 1 == next.seat
        });
        let held = |until_ms: u64| {
            format!(
                "in its hold only until {}",
                timestamp::show(until_ms as i64)
            )
        };
        for run in runs {
            let ((first, state), (last, _)) = (run[0], run[run.len() - 1]);
            let name = format!("{}:{}-{}", first.section, first.seat, last.seat);
            let why = match state {
                Seat::Kept => {
                    report.kept.push(name);
                    continue;
                }
                Seat::InItsHold { until_ms } => &held(*until_ms),
                Seat::Free => "on sale",
                Seat::Held => "held by another buyer",
                Seat::Sold => "sold",
                Seat::Blocked => "blocked for something else",
                Seat::Unknown => "not in the plan",
            };
            report.not_kept.push(format!("{name} {why}"));
        }
        for SeatRun { section, count, .. } in &self.standing {
            let why = self.held_until_ms.map_or("cannot be blocked".into(), held);
            let standing = format!("{count} standing places of section {section} {why}");
            report.not_kept.push(standing);
        }
        report
    }
}

impl Seat {
    fn of(planes: Option<&SectionPlanes>, seat: u32) -> Seat {
        let Some(SectionPlanes::Seated {
            seats,
            held,
            sold,
            blocked,
        }) = planes
        else {
            return Seat::Unknown;
        };
        if seat >= *seats {
            return Seat::Unknown;
        }
        let has = |plane: &[u64]| plane[seat as usize / 64] >> (seat % 64) & 1 == 1;
        let states = [
            (held, Seat::Held),
            (sold, Seat::Sold),
            (blocked, Seat::Blocked),
        ];
        let found = states.into_iter().find(|(plane, _)| has(plane));
        found.map_or(Seat::Free, |(_, state)| state)
    }
}

/// Returns the seats of an order, without standing places. A trip has its seats in each of its legs.
fn seats(sale: &Sale, lost: &Lost) -> BTreeSet<SeatRef> {
    let trip = lost.wishes.as_ref().and_then(|it| sale.trip(it).ok()?);
    let legs = |section: u16| {
        let (trip, line) = trip.zip(sale.inventory().line.as_ref())?;
        let coach = line.coaches.iter().find(|legs| legs.contains(&section))?;
        coach.get(usize::from(trip.from)..usize::from(trip.to))
    };
    let mut seats = BTreeSet::new();
    for head in each(&lost.seats).filter(|head| !is_standing(sale, head.section)) {
        let alone = [head.section];
        for &section in legs(head.section).unwrap_or(&alone) {
            seats.insert(SeatRef { section, ..head });
        }
    }
    seats
}

fn is_standing(sale: &Sale, section: u16) -> bool {
    let plan = sale.venue().sections.get(usize::from(section));
    matches!(plan, Some(SectionPlan::General { .. }))
}

fn each(runs: &[SeatRun]) -> impl Iterator<Item = SeatRef> {
    runs.iter().flat_map(|run| {
        let section = run.section;
        (run.first..run.first + u32::from(run.count)).map(move |seat| SeatRef { section, seat })
    })
}

fn purpose(order: OrderId) -> String {
    format!("{KEPT_FOR}{}", id_text(order.0))
}

/// Returns the key of a command that goes along with the one that has `key`.
fn beside(key: IdempotencyKey, number: u32) -> IdempotencyKey {
    IdempotencyKey(key.0 ^ u128::from(number + 1))
}

pub(super) fn record_of(
    (partner, channel): (PartnerId, ChannelId),
    key: IdempotencyKey,
    command: Command<'_>,
) -> Result<Vec<u8>, Problem> {
    let request = Request {
        partner,
        channel,
        key,
        hash: 0,
        command,
    };
    let mut record = Vec::new();
    record::encode(&request, &mut record).map_err(|_| too_long())?;
    Ok(record)
}
