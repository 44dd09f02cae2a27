//! What follows a hold: paying, giving up, returning tickets. Each step comes as long after the hold as it did.

use actors::codec::command::Scratch;
use domain::command::{Command, Payer, PaymentReference, Request, Service};
use domain::ids::{HoldId, OrderId};
use domain::outcome::{Outcome, SeatRun, SeatRuns};
use domain::rejection::Rejection;
use domain::venue::SectionPlan;
use domain::{ChargeName, Stage};

use super::World;
use super::agenda::{Due, UNRECORDED};
use crate::replay::ids::{order_of, unsigned};
use crate::replay::intentions::Step;

impl World<'_> {
    /// Plans the steps of a hold that was placed now. A want that never got one takes those of a double.
    pub(super) fn plan_checkout(&mut self, errand: usize, want: usize) {
        let (meant, of) = (self.script.meant, &self.errands[errand]);
        let mut like = Some(want);
        if meant.wants[want].got.is_none() {
            self.guesses.holds_never_granted += 1;
            self.tally.assume(of.hold);
            like = (self.script.doubles).holder(of.person, &meant.people[of.person]);
        }
        let Some((like, Some(got))) = like.map(|like| (like, &meant.wants[like].got)) else {
            return;
        };
        for (number, (cue, _)) in got.steps.iter().enumerate() {
            let due = Due::Step {
                errand,
                like,
                number,
            };
            let at_ms = self.now_ms + (cue.at_ms - got.at_ms);
            self.agenda.add(at_ms, cue.line, due);
        }
    }

    pub(super) fn take_step(
        &mut self,
        errand: usize,
        like: usize,
        number: usize,
        scratch: &mut Scratch,
    ) {
        let (script, of) = (self.script, &self.errands[errand]);
        let Some(got) = &script.meant.wants[like].got else {
            return;
        };
        let ((cue, step), hold) = (got.steps[number], of.hold);
        let Some(mut request) = script.log.lines[cue.line].request(scratch) else {
            return;
        };
        if like != errand {
            let person = &script.meant.people[of.person];
            (request.partner, request.channel) = (person.partner, person.channel);
            if !lend(&mut request.command, hold) {
                return;
            }
        }
        agree_to_any_price(&mut request.command);
        let order = order_of(&request.command).unwrap_or_default();
        match step {
            Step::Other => return self.take_other_step(request),
            // The leader closes a payment at its provider when the hold lapses.
            Step::Charge { was_in_time: true } if self.tally.has_lapsed(hold) => {}
            Step::Charge { .. } => self.charge(order, request),
            Step::Confirm | Step::StartPayment { was_awaited: true } => {
                self.apply(request);
            }
            Step::StartPayment { was_awaited: false } => {
                let is_begun = matches!(self.apply(request), Outcome::Done(_));
                if is_begun && self.sale.payment(order).is_some() {
                    self.guesses.payments_never_begun += 1;
                    self.tally.assume(hold);
                    let at_ms = self.now_ms + script.meant.paying_ms;
                    self.agenda.add(at_ms, UNRECORDED, Due::Pay { order });
                }
            }
        }
        self.tally.pay(hold);
        if self.tally.is_lost(hold) && got.late_ms.is_none() {
            self.come_back(errand);
        }
    }

    /// Records a charge of what the order costs on this night.
    fn charge(&mut self, order: OrderId, mut request: Request<'_>) {
        if let Command::RecordCharge { money, .. } = &mut request.command
            && let Some(payment) = self.sale.payment(order)
        {
            *money = payment.money;
            self.apply(request);
        }
    }

    pub(super) fn pay_unrecorded(&mut self, order: OrderId) {
        let Some(payment) = self.sale.payment(order) else {
            return;
        };
        let hold = payment.hold;
        if payment.stage == Stage::Awaiting {
            let charge = Box::new(ChargeName {
                provider: payment.provider,
                reference: PaymentReference::new(b"assumed").unwrap_or_default(),
            });
            self.apply(unsigned(Command::RecordCharge {
                order,
                charge,
                money: payment.money,
                is_open: false,
            }));
        }
        self.tally.pay(hold);
    }

    /// A buyer who gave some seats back gives as many back of those held on this night.
    fn take_other_step(&mut self, mut request: Request<'_>) {
        let outcome = self.apply(request.clone());
        if let Command::ReleaseSeats { hold, seats } = &mut request.command
            && matches!(outcome, Outcome::Rejected(Rejection::SeatNotHeld { .. }))
        {
            *seats = self.last_seats(*hold, seats.seats());
            self.apply(request);
        }
    }

    fn last_seats(&self, hold: HoldId, mut wanted: u32) -> SeatRuns {
        let held = self
            .sale
            .hold(hold)
            .map_or(&[][..], |it| it.seats.as_slice());
        let mut last = Vec::new();
        for run in held.iter().rev() {
            let count = wanted.min(run.count.into()) as u16;
            let first = match self.sale.venue().sections[usize::from(run.section)] {
                SectionPlan::Seated { .. } => run.first + u32::from(run.count - count),
                SectionPlan::General { .. } => 0,
            };
            wanted -= u32::from(count);
            let section = run.section;
            last.extend((count > 0).then_some(SeatRun {
                section,
                count,
                first,
            }));
        }
        SeatRuns::from_slice(&last)
    }
}

/// Makes a double's step one about another hold, with an order of its own. Returns whether such a step can be copied.
fn lend(command: &mut Command<'_>, to: HoldId) -> bool {
    let (hold, order) = match command {
        Command::ExtendHold { hold, .. }
        | Command::ReleaseHold { hold }
        | Command::ReleaseSeats { hold, .. } => (Some(hold), None),
        Command::ConfirmHold { hold, order, .. } | Command::StartPayment { hold, order, .. } => {
            (Some(hold), Some(order))
        }
        Command::CancelOrder { order }
        | Command::RecordCharge { order, .. }
        | Command::RecordRefund { order, .. }
        | Command::ClosePayment { order, .. } => (None, Some(order)),
        Command::Service(service) => match &mut **service {
            Service::ReturnTickets { order, .. }
            | Service::JoinGroup { order, .. }
            | Service::NotePayment { order, .. } => (None, Some(order)),
            _ => return false,
        },
        _ => return false,
    };
    if let Some(hold) = hold {
        *hold = to;
    }
    if let Some(order) = order {
        order.0 ^= to.0.wrapping_mul(0x9E37_79B9_7F4A_7C15_F39C_C060_5CED_C835);
    }
    true
}

/// Lifts the amounts that a buyer had agreed to, which were quotes by the real prices.
fn agree_to_any_price(command: &mut Command<'_>) {
    let Command::Service(service) = command else {
        return;
    };
    match &mut **service {
        Service::ReturnTickets { refund_least, .. } => *refund_least = 0,
        Service::MakeDeal { ask } => match &mut ask.payer {
            Payer::Partner { most, .. } => *most = i64::MAX,
            &mut Payer::Quoted { provider, .. } => ask.payer = Payer::Provider { provider },
            Payer::Provider { .. } => {}
        },
        _ => {}
    }
}
