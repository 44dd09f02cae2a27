//! Makes true again what a partner was told and a restore has lost, by the commands that the partner sent.
//!
//! Each step looks first at what is there, so a call can be repeated under any key. The event's rules hold as for anybody,
//! except that the buyer needs no pass. `keep` blocks the seats of an order that cannot come in yet, and hands them over later.

mod keep;

use actors::codec::record;
use domain::command::{Command, HoldLine, PlaceHold};
use domain::ids::{IdempotencyKey, SeatRef};
use domain::order::{Order, OrderState};
use domain::rejection::Rejection;
use domain::venue::SectionPlan;
use domain::waiting_room::Token;
use domain::{ChargeName, Feature, Money};
use onsale_api::operation::{Answer, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{Acknowledged, Lost};
use onsale_api::responses::Reinstated;

use self::keep::{Kept, record_of};
use crate::Admin;
use crate::commands::step;
use crate::seats::with_name;

/// The life of the token that takes a buyer past the waiting room.
const TOKEN_LIFE_MS: u64 = 60_000;

impl Admin {
    pub async fn reinstate(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        lost: Lost,
    ) -> Answer<Reinstated> {
        if lost.only_keeps_seats {
            return self.keep_seats(event_id, key, &lost).await;
        }
        let (partner, order) = (lost.seller.0, lost.order);
        let known = self
            .report(event_id, move |sale, _| sale.order(order))
            .await?;
        if partner.0 != 0 && !self.parts.cluster.map().partners.contains_key(&partner.0) {
            return Err(Problem::new(Reason::UnknownPartner, "there is no such partner").into());
        }
        let mut done = Reinstated::default();
        if lost.told == Acknowledged::Released {
            done.changed = self.release_lost(event_id, key, &lost).await?;
            return Ok(done);
        }
        let is_another = |known: &Order| known.hold != lost.hold || known.partner != partner;
        if known.as_ref().is_some_and(is_another) {
            return Err(
                Problem::new(Reason::AlreadyExists, "another order has the same ID").into(),
            );
        }
        let kept = self.kept_seats(event_id, &lost).await?;
        if known.is_none() && lost.told != Acknowledged::Cancelled {
            self.check_number(event_id, &lost).await?;
            self.sell_lost(event_id, key, &lost, &kept).await?;
            done.changed = true;
        }
        if lost.told == Acknowledged::Confirmed {
            self.free_the_rest(event_id, key, order).await?;
            let tickets = self.report(event_id, move |sale, _| sale.tickets(order));
            let tickets = tickets.await?.unwrap_or_default();
            // A code that was replaced must not be good again.
            for ticket in &tickets {
                let place = ticket.number.place;
                let wanted = lost.reissues.get(usize::from(place)).copied().unwrap_or(0);
                for generation in ticket.generation..wanted {
                    let key = step(key, 8).0 ^ (u128::from(place) << 16 | u128::from(generation));
                    let reissue = Command::ReissueTicket { order, place };
                    self.command_as(lost.seller, event_id, IdempotencyKey(key), reissue)
                        .await?;
                    done.changed = true;
                }
            }
            let number = tickets.first().map(|ticket| ticket.number.order + 1);
            done.has_new_codes = number
                .zip(lost.number)
                .is_some_and(|(now, then)| now != then);
        } else if known.is_none_or(|known| known.state == OrderState::Paid) {
            let cancel = Command::CancelOrder { order };
            self.give_back(event_id, step(key, 1), lost.seller, cancel, &kept)
                .await?;
            done.changed = true;
        }
        Ok(done)
    }

    async fn check_number(&self, event_id: u64, lost: &Lost) -> Answer<()> {
        let Some(number) = lost.number.filter(|_| lost.keeps_codes) else {
            return Ok(());
        };
        let next = self
            .report(event_id, |sale, _| sale.counts().orders + 1)
            .await?;
        if next == number as usize {
            return Ok(());
        }
        let why = format!(
            "the order would get number {next} instead of {number}, which changes its \
             ticket codes. To accept that, pass --allow-new-codes"
        );
        Err(Problem::new(Reason::Conflict, why).into())
    }

    /// Returns whether the hold was still there.
    async fn release_lost(&self, event_id: u64, key: IdempotencyKey, lost: &Lost) -> Answer<bool> {
        let is_held = self.is_held(event_id, lost).await?;
        if is_held {
            let release = Command::ReleaseHold { hold: lost.hold };
            self.command_as(lost.seller, event_id, step(key, 2), release)
                .await?;
        }
        Ok(is_held)
    }

    async fn is_held(&self, event_id: u64, lost: &Lost) -> Answer<bool> {
        let id = lost.hold;
        self.report(event_id, move |sale, now_ms| {
            sale.hold(id).is_some_and(|hold| hold.deadline_ms > now_ms)
        })
        .await
    }

    async fn sell_lost(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        lost: &Lost,
        kept: &[Kept],
    ) -> Answer<()> {
        let (hold, order) = (lost.hold, lost.order);
        if lost.wishes.is_some() || lost.payment.is_long() {
            self.require_feature(Feature::PurchaseOptions)?;
        }
        let awaited = self.report(event_id, move |sale, _| sale.payment(order).is_some());
        let is_awaited = awaited.await? && lost.provider.is_some();
        // Money that is awaited has its hold, which the restore has prolonged.
        if !is_awaited {
            let was_held = self.is_held(event_id, lost).await?;
            if !was_held {
                self.hold_lost(event_id, key, lost, kept).await?;
            }
            if let Some(why) = self.differs(event_id, lost).await? {
                if !was_held {
                    let release = Command::ReleaseHold { hold };
                    self.give_back(event_id, step(key, 2), lost.seller, release, kept)
                        .await?;
                }
                return Err(Problem::new(Reason::Conflict, why).into());
            }
        }
        let Some((provider, (total, currency))) = lost.provider.zip(lost.price.as_ref()) else {
            let payment = lost.payment.clone();
            let confirm = Command::ConfirmHold {
                hold,
                order,
                payment,
            };
            self.command_as(lost.seller, event_id, step(key, 3), confirm)
                .await?;
            return Ok(());
        };
        if !is_awaited {
            let start = Command::StartPayment {
                hold,
                order,
                provider,
            };
            self.command_as(lost.seller, event_id, step(key, 4), start)
                .await?;
        }
        let reference = lost.payment.clone();
        let charge = Command::RecordCharge {
            order,
            charge: Box::new(ChargeName {
                provider,
                reference,
            }),
            money: Money::new(currency, *total),
            is_open: false,
        };
        self.command(event_id, step(key, 5), charge).await?;
        let sold = self.report(event_id, move |sale, _| sale.order(order).is_some());
        if sold.await? {
            return Ok(());
        }
        let why =
            "the payment was recorded, but no order was created. See `onsale ctl payments list`";
        Err(Problem::new(Reason::Conflict, why).into())
    }

    /// Says how the hold is not what the partner was told.
    async fn differs(&self, event_id: u64, lost: &Lost) -> Answer<Option<String>> {
        let lost = lost.clone();
        self.report(event_id, move |sale, _| {
            if sale.heads(&sale.hold(lost.hold)?.seats).as_slice() != lost.seats {
                return Some("the order's hold has different seats".to_owned());
            }
            let priced = sale.price_of_hold(lost.hold);
            let now = priced.map(|priced| (priced.price.total, priced.by.list.currency.clone()));
            let then = lost.price.filter(|then| Some(then) != now.as_ref())?;
            let now = now.map_or("nothing".into(), |(total, currency)| {
                format!("{total} {currency}")
            });
            Some(format!(
                "it cost {} {} in minor units, and would cost {now} now",
                then.0, then.1
            ))
        })
        .await
    }

    async fn hold_lost(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        lost: &Lost,
        kept: &[Kept],
    ) -> Answer<()> {
        let runs = lost.seats.clone();
        let asked = self.report(event_id, move |sale, now_ms| {
            let (mut lines, mut seats) = (Vec::new(), Vec::new());
            for run in runs {
                let (section, quantity) = (run.section, run.count);
                if let Some(SectionPlan::General { .. }) =
                    sale.venue().sections.get(usize::from(section))
                {
                    lines.push(HoldLine::General { section, quantity });
                    continue;
                }
                let places = run.first..run.first + u32::from(quantity);
                seats.extend(places.map(|seat| SeatRef { section, seat }));
                match lines.last_mut() {
                    Some(HoldLine::Seats { count }) => *count += quantity,
                    _ => lines.push(HoldLine::Seats { count: quantity }),
                }
            }
            let token = sale.room().map(|_| Token {
                ends_ms: now_ms + TOKEN_LIFE_MS,
                tickets: u16::MAX,
            });
            (lines, seats, token)
        });
        let (lines, seats, token) = asked.await?;
        let ask = PlaceHold {
            hold: lost.hold,
            buyer: lost.buyer,
            ttl_ms: 0,
            lines: &lines,
            seats: &seats,
            sections: &[],
            token,
            wishes: lost.wishes.as_ref(),
        };
        let fault = domain::rejection::PassFault::AnotherPassUsed;
        let has_pass = Problem::rejected(Rejection::PassInvalid { fault }).reason;
        match self
            .place_lost(event_id, step(key, 6), lost, ask, kept)
            .await
        {
            // A buyer whose own pass still lives has to take the seats on that.
            Err(Refusal::Problem(problem)) if problem.reason == has_pass => {
                let on_pass = PlaceHold { token: None, ..ask };
                self.place_lost(event_id, step(key, 7), lost, on_pass, kept)
                    .await
            }
            placed => placed,
        }
    }

    async fn place_lost(
        &self,
        event_id: u64,
        key: IdempotencyKey,
        lost: &Lost,
        ask: PlaceHold<'_>,
        kept: &[Kept],
    ) -> Answer<()> {
        let mut record = record_of(lost.seller, key, Command::PlaceHold(ask)).map_err(|_| {
            Problem::bad_request("seats and price: exceed the limits of a single hold")
        })?;
        record::note_pass(&mut record);
        let names = self.seat_names(&self.leading_replica(event_id)?).await?;
        let placed = self.take_over(event_id, key, record, kept).await;
        Ok(placed.map_err(|problem| with_name(problem, &names))?)
    }
}
