//! Keeps the seats of an order that was lost in a restore off sale until the order can be reinstated.
//!
//! The seats are blocked for a purpose that names the order, which distinguishes them from an operator's blocks. To
//! transfer them to the order, three consecutive commands unblock, hold and block them again. The last one takes effect
//! only if the hold was refused.

use std::collections::{BTreeMap, BTreeSet};

use onsale_actors::codec::record;
use onsale_admin::commands::{NO_CHANNEL, OPERATOR, step, to_result, too_long};
use onsale_api::call::Answer;
use onsale_api::problem::Problem;
use onsale_api::requests::{Acknowledged, LostOperation};
use onsale_api::responses::Reinstated;
use onsale_api::text::id_text;
use onsale_api::timestamp;
use onsale_backup::reapply::LOST_ORDER_PURPOSE;
use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId, SeatRef};
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Phase;
use onsale_core::seating::SectionPlanes;
use onsale_core::venue::SectionPlan;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_events::seats::seats_in;

use crate::PlatformAdmin;

/// Seats that are blocked for one lost order.
pub(super) struct Block {
    purpose: String,
    seats: Vec<SeatRef>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum SeatState {
    Free,
    InOwnBlock,
    InOwnHold { until_ms: u64 },
    Held,
    Sold,
    Blocked,
    Unknown,
}

/// A lost order's seats and standing places.
struct Snapshot {
    seats: BTreeMap<SeatRef, SeatState>,
    standing: Vec<SeatRun>,
    /// The deadline of the order's hold, if that is still active.
    held_until_ms: Option<u64>,
    /// Whether the hold is active and a block can safely replace it.
    may_end_hold: bool,
}

impl PlatformAdmin {
    /// Blocks those seats of an order that nobody else has, and reports on all its places.
    pub(super) async fn block_lost_seats(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        lost: &LostOperation,
    ) -> Answer<Reinstated> {
        let Some(snapshot) = self.seat_snapshot(event_id, lost).await? else { return Ok(Reinstated::default()) };
        let should_block = |seat: SeatState| match seat {
            SeatState::InOwnHold { .. } => snapshot.may_end_hold,
            _ => seat == SeatState::Free,
        };
        let targets = snapshot.seats.iter().filter(|(_, seat)| should_block(**seat));
        let seats: Vec<SeatRef> = targets.map(|(place, _)| *place).collect();
        if seats.is_empty() {
            return Ok(snapshot.report());
        }
        let (key, purpose) = (step(key, 9), purpose(lost.order));
        let mut records = Vec::new();
        if snapshot.may_end_hold {
            let release = Command::ReleaseHold { hold: lost.hold };
            records.push(encode(lost.seller, key, release)?.into());
        }
        records.push(Block { purpose, seats }.encode(extra_key(key, 0))?.into());
        let mut changed = false;
        for outcome in self.node.submit_all(event_id, records).await? {
            match to_result(event_id, key, outcome) {
                Ok(_) => changed = true,
                Err(problem) if problem.is_transient() || problem.status >= 500 => return Err(problem.into()),
                // Another buyer took a seat after the snapshot. The next snapshot shows what is left.
                Err(_) => {}
            }
        }
        let snapshot = self.seat_snapshot(event_id, lost).await?;
        Ok(snapshot.map_or_else(Reinstated::default, |it| Reinstated { changed, ..it.report() }))
    }

    /// Returns `None` if the order already exists.
    async fn seat_snapshot(&self, event_id: SaleId, lost: &LostOperation) -> Answer<Option<Snapshot>> {
        let lost = lost.clone();
        let read = self.node.query(event_id, move |sale, now_ms| {
            let exists = sale.order(lost.order).is_some_and(|it| it.hold == lost.hold);
            (!exists).then(|| Snapshot::new(sale, &lost, now_ms))
        });
        read.await
    }

    /// Returns the blocked seats that an order may take. Those are its own, but an order that was later cancelled may
    /// also borrow the blocks of other lost orders.
    pub(super) async fn usable_blocks(&self, event_id: SaleId, lost: &LostOperation) -> Answer<Vec<Block>> {
        // Only `Confirmed` and `ConfirmedAndCancelled` create an order and so need seats.
        if lost.acknowledged < Acknowledged::Confirmed {
            return Ok(Vec::new());
        }
        let (lost, own) = (lost.clone(), purpose(lost.order));
        let read = self.node.query(event_id, move |sale, _| {
            let (wanted, may_borrow) = (seats(sale, &lost), lost.acknowledged != Acknowledged::Confirmed);
            let purposes = sale.purposes().iter();
            let purposes =
                purposes.filter(|it| it.name == own || may_borrow && it.name.starts_with(LOST_ORDER_PURPOSE));
            let blocks = purposes.map(|it| Block {
                purpose: it.name.clone(),
                seats: seats_in(&it.seats).filter(|seat| wanted.contains(seat)).collect(),
            });
            blocks.filter(|block| !block.seats.is_empty()).collect()
        });
        read.await
    }

    /// Places a hold as if its partner were admitted and the blocked seats available. They stay blocked if it is refused.
    pub(super) async fn hold_blocked(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        hold: Vec<u8>,
        blocks: &[Block],
    ) -> Result<(), Problem> {
        let seats: Vec<SeatRef> = blocks.iter().flat_map(|it| &it.seats).copied().collect();
        let mut records = Vec::new();
        if !seats.is_empty() {
            let unblock = Command::UnblockSeats { seats: &seats };
            records.push(encode((OPERATOR, NO_CHANNEL), extra_key(key, 0), unblock)?);
        }
        let admit = Service::AdmitLostHold { hold_key: key.0 };
        let admit_key = extra_key(key, blocks.len() as u32 + 1);
        records.push(encode((OPERATOR, NO_CHANNEL), admit_key, admit.into())?);
        records.push(hold);
        self.submit_and_block(event_id, key, records, blocks).await
    }

    pub(super) async fn release_and_reblock(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        seller: (PartnerId, ChannelId),
        command: Command<'_>,
        blocks: &[Block],
    ) -> Result<(), Problem> {
        let records = vec![encode(seller, key, command)?];
        self.submit_and_block(event_id, key, records, blocks).await
    }

    /// Submits `records`, followed by the blocks. Returns the outcome of the last of `records`.
    async fn submit_and_block(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        mut records: Vec<Vec<u8>>,
        blocks: &[Block],
    ) -> Result<(), Problem> {
        let last = records.len() - 1;
        for (number, block) in (1..).zip(blocks) {
            records.push(block.encode(extra_key(key, number))?);
        }
        let records = records.into_iter().map(Into::into).collect();
        let mut outcomes = self.node.submit_all(event_id, records).await?;
        to_result(event_id, key, outcomes.swap_remove(last)).map(drop)
    }

    /// Unblocks the seats that a reinstated order has left over, for example because it was given other seats.
    pub(super) async fn unblock_unused(&self, event_id: SaleId, key: IdempotencyKey, order: OrderId) -> Answer<()> {
        let has_block = self.node.query(event_id, move |sale, _| {
            let own = purpose(order);
            sale.purposes().iter().any(|it| it.name == own)
        });
        if has_block.await? {
            let purpose = &purpose(order);
            self.node.command(event_id, step(key, 10), Command::UnblockPurpose { purpose }).await?;
        }
        Ok(())
    }
}

impl Block {
    fn encode(&self, key: IdempotencyKey) -> Result<Vec<u8>, Problem> {
        let Block { purpose, seats } = self;
        let block = Command::BlockSeatsFor { purpose, seats };
        encode((OPERATOR, NO_CHANNEL), key, block)
    }
}

impl Snapshot {
    fn new(sale: &Sale, lost: &LostOperation, now_ms: u64) -> Snapshot {
        let own = purpose(lost.order);
        let blocked = sale.purposes().iter().filter(|it| it.name == own);
        let blocked: BTreeSet<SeatRef> = blocked.flat_map(|it| seats_in(&it.seats)).collect();
        let hold = sale.hold(lost.hold);
        let hold = hold.filter(|hold| hold.partner == lost.seller.0 && hold.deadline_ms > now_ms);
        let held: BTreeSet<SeatRef> = hold.iter().flat_map(|hold| seats_in(hold.seats.as_slice())).collect();
        let mut planes = BTreeMap::new();
        let seats = seats(sale, lost).into_iter().map(|place| {
            let planes = (planes.entry(place.section)).or_insert_with(|| sale.planes(place.section));
            let seat = match hold {
                Some(hold) if held.contains(&place) => SeatState::InOwnHold { until_ms: hold.deadline_ms },
                _ if blocked.contains(&place) => SeatState::InOwnBlock,
                _ => SeatState::from_planes(planes.as_ref(), place.seat),
            };
            (place, seat)
        });
        let mut standing = lost.seats.clone();
        standing.retain(|run| is_standing(sale, run.section));
        // A block cannot replace the hold if it has standing places (which cannot be blocked), if a payment depends on
        // it, or if the sale is closed (where no new hold can be placed).
        let needs_hold =
            !standing.is_empty() || sale.payment(lost.order).is_some() || sale.phase_at(now_ms) == Phase::Closed;
        Snapshot {
            seats: seats.collect(),
            standing,
            held_until_ms: hold.map(|hold| hold.deadline_ms),
            may_end_hold: hold.is_some() && !needs_hold,
        }
    }

    fn report(&self) -> Reinstated {
        let mut report = Reinstated::default();
        let seats: Vec<_> = self.seats.iter().collect();
        let runs = seats.chunk_by(|(previous, state), (next, next_state)| {
            state == next_state && previous.section == next.section && previous.seat + 1 == next.seat
        });
        let held = |until_ms: u64| {
            let until = timestamp::format(until_ms as i64);
            format!("in its hold only until {until}")
        };
        for run in runs {
            let ((first, state), (last, _)) = (run[0], run[run.len() - 1]);
            let name = format!("{}:{}-{}", first.section, first.seat, last.seat);
            let reason = match state {
                SeatState::InOwnBlock => {
                    report.kept.push(name);
                    continue;
                }
                SeatState::InOwnHold { until_ms } => &held(*until_ms),
                SeatState::Free => "on sale",
                SeatState::Held => "held by another buyer",
                SeatState::Sold => "sold",
                SeatState::Blocked => "blocked for something else",
                SeatState::Unknown => "not in the plan",
            };
            report.not_kept.push(format!("{name} {reason}"));
        }
        for SeatRun { section, count, .. } in &self.standing {
            let reason = self.held_until_ms.map_or("cannot be blocked".into(), held);
            let standing = format!("{count} standing places of section {section} {reason}");
            report.not_kept.push(standing);
        }
        report
    }
}

impl SeatState {
    fn from_planes(planes: Option<&SectionPlanes>, seat: u32) -> SeatState {
        let Some(SectionPlanes::Seated { seats, held, sold, blocked }) = planes else { return SeatState::Unknown };
        if seat >= *seats {
            return SeatState::Unknown;
        }
        // Each bitmap has one bit for each seat: seat 70 is bit 6 of word 1.
        let has = |plane: &[u64]| plane[seat as usize / 64] >> (seat % 64) & 1 == 1;
        let states = [(held, SeatState::Held), (sold, SeatState::Sold), (blocked, SeatState::Blocked)];
        states.into_iter().find(|(plane, _)| has(plane)).map_or(SeatState::Free, |(_, state)| state)
    }
}

/// Returns the seats of an order, without standing places. A trip has its seats in each of its legs.
fn seats(sale: &Sale, lost: &LostOperation) -> BTreeSet<SeatRef> {
    let trip = lost.options.as_ref().and_then(|it| sale.trip(it).ok()?);
    // On a transport line, each coach has one section for each leg between two stops.
    let legs = |section: u16| {
        let (trip, line) = trip.zip(sale.inventory().line.as_ref())?;
        let coach = line.coaches.iter().find(|legs| legs.contains(&section))?;
        // A trip from stop 1 to stop 3 occupies legs 1 and 2.
        coach.get(usize::from(trip.from)..usize::from(trip.to))
    };
    let mut seats = BTreeSet::new();
    for head in seats_in(&lost.seats).filter(|head| !is_standing(sale, head.section)) {
        let single = [head.section];
        for &section in legs(head.section).unwrap_or(&single) {
            seats.insert(SeatRef { section, ..head });
        }
    }
    seats
}

fn is_standing(sale: &Sale, section: u16) -> bool {
    let plan = sale.venue().sections.get(usize::from(section));
    matches!(plan, Some(SectionPlan::General { .. }))
}

fn purpose(order: OrderId) -> String {
    format!("{LOST_ORDER_PURPOSE}{}", id_text(order.0))
}

/// Derives the idempotency key of an extra command that is sent together with the one that has `key`.
fn extra_key(key: IdempotencyKey, number: u32) -> IdempotencyKey {
    IdempotencyKey(key.0 ^ u128::from(number + 1))
}

pub(super) fn encode(
    (partner, channel): (PartnerId, ChannelId),
    key: IdempotencyKey,
    command: Command<'_>,
) -> Result<Vec<u8>, Problem> {
    let request = Request { partner, channel, key, hash: 0, command };
    let mut record = Vec::new();
    record::encode(&request, &mut record).map_err(|_| too_long())?;
    Ok(record)
}
