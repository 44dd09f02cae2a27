//! Passes each service to the file that carries it out.

use super::Service;
use crate::change::Change;
use crate::command::Request;
use crate::outcome::Done;
use crate::rejection::Rejection;
use crate::sale::Sale;

impl Sale {
    #[cold]
    pub(in crate::command) fn serve(
        &mut self,
        request: &Request<'_>,
        service: &Service,
        changes: &mut Vec<Change>,
    ) -> Result<Done, Rejection> {
        use Service::*;
        let partner = request.partner;
        let seats = match service {
            ReturnTickets {
                order,
                places,
                refund_least,
            } => self.return_tickets(partner, (*order, places), *refund_least, changes),
            MakeDeal { ask } => self.make_deal(request, ask, changes),
            GiveTicket {
                order,
                place,
                holder,
            } => self.give_ticket(partner, (*order, *place), holder.as_ref()),
            SendTicket {
                order,
                place,
                holder,
                recipient,
            } => self.send_ticket(partner, (*order, *place), holder.as_ref(), recipient),
            DescribeCheckout {
                order,
                hold,
                contact,
                holders,
                group,
            } => {
                self.describe_checkout(partner, (*order, *hold), contact.as_ref(), holders, *group)
            }
            DescribeVisitor { visitor, contact } => {
                self.describe_visitor(partner, *visitor, contact)
            }
            SetRoomOptions {
                high_demand,
                message,
                alias_secret,
            } => self.set_room_options(*high_demand, message.as_deref(), *alias_secret, changes),
            EndTurn { visitor } => self.end_turn(request, *visitor),
            JoinWithNames {
                visitor,
                class,
                holders,
            } => self.join_with_names(request, (*visitor, *class), holders),
            JoinWaitlist { contact, party } => self.join_waitlist(request, contact, *party),
            Import { id, step } => self.import(request, *id, step, changes),
            NotePayment {
                order,
                provider,
                note,
            } => self.note_payment((*order, *provider), note, changes),
            DropCheckouts { orders } => self.drop_checkouts(orders),
            OfferTicket {
                order,
                place,
                price,
            } => self.offer_ticket(partner, (*order, *place), *price),
            DescribeTicket {
                order,
                place,
                holder,
                medium,
                by_staff,
            } => self.describe_sent_ticket(
                (partner, *by_staff),
                (*order, *place),
                holder.as_ref(),
                medium.as_ref(),
            ),
            DescribeOrder {
                order,
                contact,
                referral,
            } => self.describe_order(partner, *order, contact.as_ref(), referral),
            AskReminder { contact } => self.ask_reminder(partner, contact),
            JoinGroup { order, name } => self.join_group(partner, *order, name),
            SetPolicy { policy } => self.set_policy(policy),
            TakeBack { order, places } => self.take_back_tickets(*order, places, changes),
            SetSchedule { schedule } => self.set_schedule(*schedule, changes),
            VoidTickets { order, places } => self.void_tickets(*order, places, changes),
            RefundAmount { order, amount } => self.refund_amount(*order, *amount),
            NoteReversal { order, index, note } => {
                self.note_reversal(*order, *index, note.as_ref())
            }
            RefundAtCounter { ask } => self.refund_at_counter(ask, changes),
            ExchangeAtCounter { ask } => self.exchange_at_counter(ask, changes),
            Rebook { step } => self.rebook(partner, step, changes),
            SettleDebts { debts } => self.settle_debts(debts),
            PayOut {
                order,
                amount,
                tender,
            } => self.pay_out(*order, *amount, tender),
            LeaveTestMode { secret } => self.leave_test_mode(request, *secret, changes),
            CancelEvent => self.cancel_event(changes),
            PostponeEvent {
                starts_at_ms,
                answer_until_ms,
            } => self.postpone_event(*starts_at_ms, *answer_until_ms),
            LeaseSeats {
                order,
                seats,
                until_ms,
            } => self.lease_seats(request, (*order, seats), *until_ms, changes),
            ReportLease {
                order,
                sold,
                is_last,
            } => self.report_lease(*order, sold, *is_last, changes),
            HoldAtCounter { hold, cart } => self.hold_at_counter(request, *hold, cart, changes),
            ReserveHold {
                hold,
                until_ms,
                contact,
            } => self.reserve_hold(partner, (*hold, *until_ms), contact, changes),
            SellAtCounter {
                hold,
                order,
                payment,
                contact,
                tender,
                voucher,
            } => self.sell_at_counter(
                request,
                (*hold, *order),
                (payment, tender),
                *voucher,
                contact.as_ref(),
                changes,
            ),
            EndLease { order, unreported } => self.end_lease(*order, *unreported, changes),
            RecordTransfer {
                reference,
                transfer,
                amount,
            } => self.record_transfer(reference, *transfer, *amount),
            ClosePeriod { until_ms } => self.close_period(*until_ms),
            ReviewUnusual { up_to } => self.review_unusual(*up_to),
            RewindPost { destination, next } => self.rewind_post(destination, *next),
            RecordReceipt {
                order,
                destination,
                text,
            } => self.record_receipt(*order, destination, text),
            RecordScan {
                ticket,
                generation,
                scan,
            } => self.record_scan(*ticket, *generation, scan),
            UndoScan { ticket, scan } => self.undo_scan(*ticket, scan.as_ref()),
            CheckOut { tickets } => self.check_out(tickets),
            RecordDispute {
                order,
                charge,
                dispute,
            } => self.record_dispute(*order, charge, *dispute, changes),
            RecordOutsideRefund {
                order,
                charge,
                refund,
            } => self.record_outside_refund(*order, charge, refund, changes),
            StopRefund {
                order,
                charge,
                number,
                reason,
                request_id,
            } => self.stop_refund((*order, charge, *number), [reason, request_id], false),
            DelayRefund {
                order,
                charge,
                number,
                reason,
                request_id,
            } => self.delay_refund((*order, charge, *number), [reason, request_id]),
            RetryRefund { order, charge } => self.retry_refund(*order, charge),
            RecordManualRefund {
                order,
                charge,
                amount,
                reference,
                at_provider,
                force,
            } => self.record_manual_refund(
                (*order, charge),
                (*amount, reference),
                (*at_provider, *force),
                changes,
            ),
            RecordDelivery { delivery } => self.record_delivery(delivery),
            SetDefaultEmail { destination } => self.set_default_email(destination),
            RecordAttempts { attempts } => self.record_attempts(attempts),
            ResolveMessages { resolution } => self.resolve_messages(resolution),
            ResendOrder { order } => self.resend_order(partner, *order),
            SweepOrders => self.sweep_orders(changes),
            BuySeason {
                hold,
                order,
                events,
                payment,
            } => self.buy_season(partner, (*hold, *order), events, payment, changes),
            CancelSeason { order } => self.cancel_season(partner, *order),
            PinSeason {
                order,
                round,
                terms,
                seats,
                paid,
            } => self.pin_season((*order, *round), terms, (seats, *paid), changes),
            DecideSeason {
                order,
                round,
                refusal,
            } => self.decide_season((*order, *round), *refusal, changes),
            SettleSeason {
                order,
                round,
                terms,
                is_agreed,
            } => self.settle_season((*order, *round), terms, *is_agreed, changes),
            FinishSeason { order, round } => self.finish_season(*order, *round, changes),
            PaySeason {
                hold,
                order,
                parts,
                provider,
            } => self.pay_season(partner, (*hold, *order), parts, *provider),
            RefundShare { order, event, left } => self.refund_share(*order, *event, *left),
            NoteDispute {
                order,
                first,
                status,
            } => self.note_dispute(*order, *first, *status),
            NoteShare { order, left } => self.note_share(*order, *left),
            AddCodes { target, codes } => self.add_codes(target, codes),
            RemoveCodes { target, keys } => self.remove_codes(target, keys.as_deref()),
            SetPrivacy { terms } => self.set_privacy(terms),
            EraseEnvelopes { numbers } => self.erase_envelopes(numbers),
            ExpireEnvelopes { starts_at_ms } => self.expire_envelopes(*starts_at_ms),
            NoteReading { numbers, .. } => self.note_reading(numbers),
            RecordCheck { envelope, is_match } => self.record_check(*envelope, *is_match),
        }?;
        self.is_served = true;
        Ok(self.done(0, seats))
    }
}
