//! Simulates the steps after a hold: paying, giving up and returning tickets. Each step keeps its original delay after
//! the hold. A buyer without recorded steps copies those of a similar buyer, the *stand-in*.
//!
//! A *task* is a purchase in the simulated scenario, and its *template* is the recorded purchase whose steps it
//! follows. A `grant` is the hold that a recorded purchase got. `guesses` counts the assumptions made, for the report.

use onsale_actors::codec::command::Scratch;
use onsale_core::ids::{HoldId, OrderId};
use onsale_core::orders::{ChargeName, Stage};
use onsale_core::outcome::{Outcome, SeatRun, SeatRuns};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rejection::Rejection;
use onsale_core::venue::SectionPlan;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::exchanges::make_deal::Payer;

use super::Simulation;
use super::schedule::{Due, UNRECORDED};
use crate::replay::ids::{internal_request, order_of};
use crate::replay::intentions::Step;

impl Simulation<'_> {
    /// Schedules the steps for a hold that has just been placed.
    pub(super) fn plan_checkout(&mut self, task: usize, purchase: usize) {
        let (intent, current) = (self.inputs.intent, &self.tasks[task]);
        let mut template = Some(purchase);
        // This buyer got no hold in the real sale, so follow a stand-in who did, and mark the result as assumed.
        if intent.purchases[purchase].grant.is_none() {
            self.guesses.holds_never_granted += 1;
            self.tally.assume(current.hold);
            template = (self.inputs.stand_ins).holder(current.person, &intent.people[current.person]);
        }
        let Some(template) = template else { return };
        let Some(grant) = &intent.purchases[template].grant else { return };
        for (number, (recorded, _)) in grant.steps.iter().enumerate() {
            let due = Due::Step { task, template, number };
            let at_ms = self.now_ms + (recorded.at_ms - grant.at_ms);
            self.schedule.add(at_ms, recorded.line, due);
        }
    }

    /// Replays step `number` of the template for the task's hold.
    pub(super) fn take_step(&mut self, task: usize, template: usize, number: usize, scratch: &mut Scratch) {
        let (inputs, state) = (self.inputs, &self.tasks[task]);
        let Some(grant) = &inputs.intent.purchases[template].grant else {
            return;
        };
        let ((recorded, step), hold) = (grant.steps[number], state.hold);
        let Some(mut request) = inputs.log.lines[recorded.line].request(scratch) else {
            return;
        };
        // A task has the same index as its own recorded purchase. Any other template is a stand-in, whose request must
        // be rewritten for this buyer.
        if template != task {
            let person = &inputs.intent.people[state.person];
            (request.partner, request.channel) = (person.partner, person.channel);
            if !retarget(&mut request.command, hold) {
                return;
            }
        }
        agree_to_any_price(&mut request.command);
        let order = order_of(&request.command).unwrap_or_default();
        match step {
            Step::Other => return self.take_other_step(request),
            // The leader closes the payment at the provider when the hold expires, so this charge never happens.
            Step::Charge { was_in_time: true } if self.tally.has_expired(hold) => {}
            Step::Charge { .. } => self.charge(order, request),
            Step::Confirm | Step::StartPayment { was_awaited: true } => {
                self.apply(request);
            }
            // The log has no outcome for this payment. If it starts here, assume success after the median time.
            Step::StartPayment { was_awaited: false } => {
                let is_started = matches!(self.apply(request), Outcome::Done(_));
                if is_started && self.sale.payment(order).is_some() {
                    self.guesses.payments_never_begun += 1;
                    self.tally.assume(hold);
                    let at_ms = self.now_ms + inputs.intent.median_payment_ms;
                    self.schedule.add(at_ms, UNRECORDED, Due::Pay { order });
                }
            }
        }
        self.tally.on_payment(hold);
        // The buyer is too late only in this scenario, so the log does not show how they react.
        if self.tally.is_lost(hold) && grant.late_ms.is_none() {
            self.retry_after_expiry(task);
        }
    }

    /// Records a charge of the order's price in the scenario.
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
            self.apply(internal_request(Command::RecordCharge { order, charge, money: payment.money, is_open: false }));
        }
        self.tally.on_payment(hold);
    }

    /// Applies a step. If it releases seats that this scenario's hold lacks, releases that many held seats instead.
    fn take_other_step(&mut self, mut request: Request<'_>) {
        let outcome = self.apply(request.clone());
        if let Command::ReleaseSeats { hold, seats } = &mut request.command
            && matches!(outcome, Outcome::Rejected(Rejection::SeatNotHeld { .. }))
        {
            *seats = self.last_seats(*hold, seats.seats());
            self.apply(request);
        }
    }

    /// Returns the last `wanted` places of a hold.
    fn last_seats(&self, hold: HoldId, mut wanted: u32) -> SeatRuns {
        let held = self.sale.hold(hold).map_or(&[][..], |it| it.seats.as_slice());
        let mut last = Vec::new();
        for run in held.iter().rev() {
            let count = wanted.min(run.count.into()) as u16;
            let first = match self.sale.venue().sections[usize::from(run.section)] {
                SectionPlan::Seated { .. } => run.first + u32::from(run.count - count),
                SectionPlan::General { .. } => 0,
            };
            wanted -= u32::from(count);
            let section = run.section;
            last.extend((count > 0).then_some(SeatRun { section, count, first }));
        }
        SeatRuns::from_slice(&last)
    }
}

/// Rewrites a stand-in's step for the hold `to`, with a new order ID. Returns false if the step cannot be copied.
fn retarget(command: &mut Command<'_>, to: HoldId) -> bool {
    let (hold, order) = match command {
        Command::ExtendHold { hold, .. } | Command::ReleaseHold { hold } | Command::ReleaseSeats { hold, .. } => {
            (Some(hold), None)
        }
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
        // Mix in the hold's ID, so that each copy gets its own order ID, which is the same in all of its steps.
        order.0 ^= to.0.wrapping_mul(0x9E37_79B9_7F4A_7C15_F39C_C060_5CED_C835);
    }
    true
}

/// Removes the buyer's limits on amounts, because they were quoted at the real prices.
fn agree_to_any_price(command: &mut Command<'_>) {
    let Command::Service(service) = command else {
        return;
    };
    match &mut **service {
        Service::ReturnTickets { refund_least, .. } => *refund_least = 0,
        Service::MakeDeal { params: deal } => match &mut deal.payer {
            Payer::Partner { most, .. } => *most = i64::MAX,
            &mut Payer::Quoted { provider, .. } => deal.payer = Payer::Provider { provider },
            Payer::Provider { .. } => {}
        },
        _ => {}
    }
}
