//! Recreates an order that was acknowledged to a partner and then lost in a restore, by replaying the partner's
//! commands.
//!
//! Each step first checks the current state, so a request can be repeated under any idempotency key. The event's rules
//! apply as usual, except that the buyer needs no waiting-room pass. If an order cannot be reinstated yet, `blocks`
//! protects its seats until it can. `step(key, n)` derives a separate idempotency key for each command of a request.

mod blocks;

use onsale_actors::codec::record;
use onsale_admin::commands::step;
use onsale_admin::places::with_seat_name;
use onsale_admin::refusals::conflict;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Refusal};
use onsale_api::operations::platform::reinstate::ReinstateOrder;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{Acknowledged, LostOperation};
use onsale_api::responses::Reinstated;
use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::order::{Order, OrderState};
use onsale_core::orders::{ChargeName, Money};
use onsale_core::rejection::{PassFault, Rejection};
use onsale_core::venue::SectionPlan;
use onsale_core::waiting_room::Token;
use onsale_domain::command::Command;
use onsale_events::seats::seats_in;

use self::blocks::{Block, encode};
use crate::PlatformAdmin;

/// The lifetime of the token with which a buyer bypasses the waiting room.
const TOKEN_TTL_MS: u64 = 60_000;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    routes.add(PlatformAdmin::reinstate);
}

impl PlatformAdmin {
    /// Brings an order to the last state that was acknowledged to its partner.
    async fn reinstate(&self, call: &Call, ReinstateOrder { event_id, body }: ReinstateOrder) -> Answer<Reinstated> {
        let (key, lost) = (call.key, body.checked()?);
        if lost.only_keeps_seats {
            return self.block_lost_seats(event_id, key, &lost).await;
        }
        let ((partner, _), order) = (lost.seller, lost.order);
        let existing = self.node.query(event_id, move |sale, _| sale.order(order)).await?;
        // Partner 0 is the operator, which is not in the map.
        if partner.0 != 0 && !self.node.map().partners.contains_key(&partner.0) {
            return Err(Problem::new(Reason::UnknownPartner, "there is no such partner").into());
        }
        let mut result = Reinstated::default();
        if lost.acknowledged == Acknowledged::Released {
            result.changed = self.is_held(event_id, &lost).await?;
            if result.changed {
                let release = Command::ReleaseHold { hold: lost.hold };
                self.node.command_as(lost.seller, event_id, step(key, 2), release).await?;
            }
            return Ok(result);
        }
        let is_different = |existing: &Order| existing.hold != lost.hold || existing.partner != partner;
        if existing.as_ref().is_some_and(is_different) {
            return Err(Problem::new(Reason::AlreadyExists, "another order has the same ID").into());
        }
        let blocks = self.usable_blocks(event_id, &lost).await?;
        // Recreate a missing order. Then either restore its tickets or repeat its cancellation.
        if existing.is_none() && lost.acknowledged != Acknowledged::Cancelled {
            self.check_number(event_id, &lost).await?;
            self.sell_lost(event_id, key, &lost, &blocks).await?;
            result.changed = true;
        }
        if lost.acknowledged == Acknowledged::Confirmed {
            self.unblock_unused(event_id, key, order).await?;
            let tickets = self.node.query(event_id, move |sale, _| sale.tickets(order)).await?.unwrap_or_default();
            // Repeat the reissues, so that a replaced barcode does not become valid again.
            for ticket in &tickets {
                let place = ticket.number.place;
                let wanted = lost.reissues.get(usize::from(place)).copied().unwrap_or(0);
                for generation in ticket.generation..wanted {
                    // Mix in the ticket's index and generation, so that each reissue has its own idempotency key and is
                    // not mistaken for a retry.
                    let key = step(key, 8).0 ^ (u128::from(place) << 16 | u128::from(generation));
                    let reissue = Command::ReissueTicket { order, place };
                    self.node.command_as(lost.seller, event_id, IdempotencyKey(key), reissue).await?;
                    result.changed = true;
                }
            }
            let number = tickets.first().map(|ticket| ticket.number.order + 1);
            result.has_new_codes = number.zip(lost.number).is_some_and(|(new, old)| new != old);
        } else if existing.is_none_or(|existing| existing.state == OrderState::Paid) {
            let cancel = Command::CancelOrder { order };
            self.release_and_reblock(event_id, step(key, 1), lost.seller, cancel, &blocks).await?;
            result.changed = true;
        }
        Ok(result)
    }

    /// Refuses to give the order another number if its barcodes, which contain that number, must stay valid.
    async fn check_number(&self, event_id: SaleId, lost: &LostOperation) -> Answer<()> {
        let Some(number) = lost.number.filter(|_| lost.keeps_codes) else { return Ok(()) };
        let next = self.node.query(event_id, |sale, _| sale.counts().orders + 1).await?;
        if next == number as usize {
            return Ok(());
        }
        let reason = format!(
            "the order would get number {next} instead of {number}, which changes its \
             ticket codes. To accept that, pass --allow-new-codes"
        );
        Err(Problem::new(Reason::Conflict, reason).permanent().into())
    }

    async fn is_held(&self, event_id: SaleId, lost: &LostOperation) -> Answer<bool> {
        let id = lost.hold;
        self.node.query(event_id, move |sale, now_ms| sale.hold(id).is_some_and(|hold| hold.deadline_ms > now_ms)).await
    }

    /// Recreates the hold if necessary, and then confirms it or replays its payment at the provider.
    async fn sell_lost(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        lost: &LostOperation,
        blocks: &[Block],
    ) -> Answer<()> {
        let (hold, order) = (lost.hold, lost.order);
        let payment_exists = self.node.query(event_id, move |sale, _| sale.payment(order).is_some());
        let has_pending_payment = payment_exists.await? && lost.provider.is_some();
        // A pending payment still has its hold, which the restore has extended. Any other order needs a matching hold.
        if !has_pending_payment {
            let was_held = self.is_held(event_id, lost).await?;
            if !was_held {
                self.recreate_hold(event_id, key, lost, blocks).await?;
            }
            if let Some(reason) = self.hold_mismatch(event_id, lost).await? {
                if !was_held {
                    let release = Command::ReleaseHold { hold };
                    self.release_and_reblock(event_id, step(key, 2), lost.seller, release, blocks).await?;
                }
                return Err(conflict(reason));
            }
        }
        // Without a provider, the partner collected the money, and confirming the hold is enough.
        let Some((provider, (total, currency))) = lost.provider.zip(lost.price.as_ref()) else {
            let payment = lost.payment.clone();
            let confirm = Command::ConfirmHold { hold, order, payment };
            self.node.command_as(lost.seller, event_id, step(key, 3), confirm).await?;
            return Ok(());
        };
        if !has_pending_payment {
            let start = Command::StartPayment { hold, order, provider };
            self.node.command_as(lost.seller, event_id, step(key, 4), start).await?;
        }
        let reference = lost.payment.clone();
        let charge = Command::RecordCharge {
            order,
            charge: Box::new(ChargeName { provider, reference }),
            money: Money::new(currency, *total),
            is_open: false,
        };
        self.node.command(event_id, step(key, 5), charge).await?;
        let sold = self.node.query(event_id, move |sale, _| sale.order(order).is_some());
        if sold.await? {
            return Ok(());
        }
        Err(conflict("the payment was recorded, but no order was created. See `onsale ctl payments list`"))
    }

    /// Describes how the hold differs from the acknowledged order, if it does.
    async fn hold_mismatch(&self, event_id: SaleId, lost: &LostOperation) -> Answer<Option<String>> {
        let lost = lost.clone();
        let read = self.node.query(event_id, move |sale, _| {
            // `primary_places` gives one place for each ticket, even if the ticket occupies several.
            if sale.primary_places(&sale.hold(lost.hold)?.seats).as_slice() != lost.seats {
                return Some("the order's hold has different seats".to_owned());
            }
            let priced = sale.price_of_hold(lost.hold);
            let new = priced.map(|priced| (priced.price.total, priced.price_list.list.currency.clone()));
            // There is no mismatch if the original price is unknown, or equals the current one.
            let (total, currency) = lost.price.filter(|old| Some(old) != new.as_ref())?;
            let new = new.map_or("nothing".into(), |(total, code)| format!("{total} {code}"));
            Some(format!("it cost {total} {currency} in minor units, and would cost {new} now"))
        });
        read.await
    }

    async fn recreate_hold(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        lost: &LostOperation,
        blocks: &[Block],
    ) -> Answer<()> {
        let runs = lost.seats.clone();
        let read = self.node.query(event_id, move |sale, now_ms| {
            // Each run of standing places becomes one line of the hold. Consecutive runs of seats share a line, which
            // only counts its entries in `seats`.
            let (mut lines, mut seats) = (Vec::new(), Vec::new());
            for run in runs {
                let (section, quantity) = (run.section, run.count);
                if let Some(SectionPlan::General { .. }) = sale.venue().sections.get(usize::from(section)) {
                    lines.push(HoldLine::General { section, quantity });
                    continue;
                }
                seats.extend(seats_in(std::slice::from_ref(&run)));
                match lines.last_mut() {
                    Some(HoldLine::Seats { count }) => *count += quantity,
                    _ => lines.push(HoldLine::Seats { count: quantity }),
                }
            }
            let token = sale.room().map(|_| Token { ends_ms: now_ms + TOKEN_TTL_MS, tickets: u16::MAX });
            (lines, seats, token)
        });
        let (lines, seats, token) = read.await?;
        let hold = PlaceHold {
            hold: lost.hold,
            buyer: lost.buyer,
            ttl_ms: 0,
            lines: &lines,
            seats: &seats,
            sections: &[],
            token,
            options: lost.options.as_ref(),
        };
        let fault = PassFault::AnotherPassUsed;
        let own_pass_reason = Problem::rejected(Rejection::PassInvalid { fault }).reason;
        let result = self.submit_hold(event_id, step(key, 6), lost, hold, blocks);
        match result.await {
            // A buyer whose own pass is still valid has to use it instead of the token.
            Err(Refusal::Problem(problem)) if problem.reason == own_pass_reason => {
                let on_pass = PlaceHold { token: None, ..hold };
                self.submit_hold(event_id, step(key, 7), lost, on_pass, blocks).await
            }
            result => result,
        }
    }

    async fn submit_hold(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        lost: &LostOperation,
        hold: PlaceHold<'_>,
        blocks: &[Block],
    ) -> Answer<()> {
        let mut record = encode(lost.seller, key, Command::PlaceHold(hold))
            .map_err(|_| Problem::bad_request("seats and price: exceed the limits of a single hold"))?;
        record::mark_pass_verified(&mut record);
        let names = self.node.seat_names(&self.node.leading_replica(event_id)?).await?;
        Ok(self.hold_blocked(event_id, key, record, blocks).await.map_err(|problem| with_seat_name(problem, &names))?)
    }
}
