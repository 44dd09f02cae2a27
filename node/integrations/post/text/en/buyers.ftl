### Emails and SMS to buyers. An occasion has a title, a text that is also the SMS, and optionally more text that only
### the email has.

email-layout-subject = { $title }: { $event }
email-layout-greeting = Hello { $name },
email-layout-greeting_without_name = Hello,
email-layout-sms_event = Event: { $details }.
email-layout-time_zone = All times are local to the venue ({ $zone }).

email-gift_card_replaced-title = New gift card code
email-gift_card_replaced-text = Your gift card has a new code. The old code no longer works.
email-gift_card_replaced-more = The new code has the card's remaining balance, which may differ from its original value.
email-gift_card_received-title = A gift card for you
email-gift_card_received-text = You have been given a gift card.
email-gift_card_received-giver = It is from { $giver }.
email-gift_card_received-message = Message: “{ $text }”

email-remark-season_code = The same code admits you on every date of your season ticket, except dates that you return or give away.
email-remark-season_part = Each event of the season has its own codes. The tickets and any price below are for this event only.
email-remark-moved_to = The event has moved to { $to }.
email-remark-unpaid_refund = If you cannot come, cancel your reservation, or ask for a full refund by { $time }.
email-remark-already_paid = If you have already paid, please do not pay again.
email-remark-rotating_only = This email is not a ticket. Open your ticket in the shop on your phone, and show its changing code at the entrance.
email-remark-test_mode = This event is in test mode.
email-remark-group_waiting = These tickets become valid when your group is complete. If it is not complete in time, you will get a refund. Your order's page has the deadline and the link to invite others.
email-remark-group_failed = Your group was not complete in time.
email-remark-giver_refund = If the recipient of your gift cannot come, ask them to return it by { $time }. The refund goes to you.
email-remark-recipient_refund = If you cannot come, return the ticket by { $time }. Its buyer then gets a full refund.
email-remark-not_shown = Tickets that you have given away or offered for resale are not shown.
email-remark-previous_date = The previous date was { $time }.
email-remark-new_seats = You have new places at the same price. Tickets that you have already printed or saved still admit you.
email-remark-previous_venue = The previous venue was { $venue }.
email-remark-calendar = Open the attached calendar file to update your calendar.
email-remark-refund_follows = The details of your refund are in a separate message.
email-remark-returned_one = The returned ticket is no longer valid.
email-remark-returned = The { $count } returned tickets are no longer valid.
email-remark-removed = No longer in this order: { $tickets }.
email-remark-remaining = Still in this order: { $tickets }.
email-remark-basket = This purchase also includes: { $event }.

email-order-title = Your order
email-order-text = Thank you for your order for { $event }. The total is { $amount }.

email-transfer-title = Please pay by bank transfer
email-transfer-text = Your tickets for { $event } are reserved. Please transfer { $amount } so that it arrives by { $time }.
email-transfer-more = Include the payment reference below. We will send your tickets when the money has arrived. This email is not a ticket.

email-transfer_reminder-title = Payment reminder
email-transfer_reminder-text = We are still waiting for { $amount } for your tickets for { $event }. To keep them, make sure that it arrives by { $time }.
email-transfer_reminder-more = If you have sent the money in the last few days, you do not need to do anything.

email-transfer_underpaid-title = Part of your payment is missing
email-transfer_underpaid-text = We have received only part of your payment for { $event }. Please transfer the remaining { $amount } so that it arrives by { $time }.
email-transfer_underpaid-more = Use the same payment reference. We will send your tickets when the full amount has arrived.

email-transfer_lapsed-title = Reservation ended
email-transfer_lapsed-text = Your reservation for { $event } has ended without full payment, and the tickets have been released. Please do not transfer any money for it.
email-transfer_lapsed-more = If you have already sent money, we will pay it back, unless it arrived in time and your tickets are still available. You then get them by email. You can order again while tickets are available.

email-debit-title = Payment in progress
email-debit-text = Your payment of { $amount } for { $event } is being processed. Your tickets are reserved until { $time }.
email-debit-more = This can take several working days. Please do not pay again. We will send your tickets when the payment is confirmed. This email is not a ticket.

email-debit_failed-title = Payment failed
email-debit_failed-text = Your payment of { $amount } for { $event } has failed. To keep your tickets, pay another way by { $time }.
email-debit_failed-button = Pay another way

email-basket_failed-title = Order not completed
email-basket_failed-text = We could not complete your order for { $event }, so we are refunding your payment of { $amount } in full.
email-basket_failed-more = Some of the tickets in your basket were no longer available, so none were booked.

email-exchange_failed-title = Exchange not completed
email-exchange_failed-text = We could not exchange your tickets for { $event }, so we are refunding your payment of { $amount } in full.
email-exchange_failed-more = This attempt has not changed your original tickets.

email-debit_failed_late-title = Payment failed
email-debit_failed_late-text = Your payment of { $amount } for { $event } has failed, and the tickets are no longer reserved.
email-debit_failed_late-more = You can order again while tickets are available.

email-debit_lapsed-title = Reservation ended
email-debit_lapsed-text = Your reservation for { $event } has ended before your payment of { $amount } was confirmed.
email-debit_lapsed-more = If the payment still succeeds, you will get the tickets if they can still be sold, and otherwise all of your money back.

email-unpaid_new_date-title = New date
email-unpaid_new_date-text = { $event } has a new date. Your tickets stay reserved, and your payment of { $amount } must arrive by { $time }.

email-unpaid_update-title = Event update
email-unpaid_update-text = The date or venue of { $event } has changed. Your tickets stay reserved, and your payment of { $amount } must arrive by { $time }.

email-unpaid_part_update-title = Event update
email-unpaid_part_update-text = The date or venue of { $event } has changed. Your tickets stay reserved until the payment for your order is due.

email-cancelled_unpaid-title = Event cancelled
email-cancelled_unpaid-text = We are sorry: { $event } has been cancelled. Please do not pay for your reservation.
email-cancelled_unpaid-more = If you have already paid, you will get the money back.

email-tickets-title = Your tickets
email-tickets-text = Your tickets for { $event } are ready.

email-season-title = Your season ticket
email-season-text = Your season ticket for { $event } is ready.
email-season-more = Keep this email for the whole season.

email-season_renewal-title = Renew your season ticket
email-season_renewal-text = You can renew your season ticket for { $name } until { $time }.
email-season_renewal-more = Until then, we keep any numbered seats for you. Renew online or at the box office. Anybody with this link can renew your ticket, so keep it private.
email-season_renewal-button = Renew your season ticket

email-membership_ending-title = Your membership ends soon
email-membership_ending-text = Your membership of { $event } is valid until { $date }.
email-membership_ending-more = You can renew it online or at the box office. Use this email address, and you lose none of the days that you have paid for. It does not renew by itself.
email-membership_ending-button = Renew your membership

email-donation-title = Thank you for your donation
email-donation-text = We have received your donation of { $amount } for { $event }.
email-donation-more = Please keep this receipt. No goods or services were given in return.
email-donation-button = View your receipt
email-donation-declaration = As { $name }, { $address }, you declared: “{ $wording }”

email-goods-title = Your order is ready to collect
email-goods-text = Thank you for your order from { $event }: { $items }. Your collection code is { $code }.
email-goods-more = Show the code at the counter. It is not a ticket.
email-goods-button = View your order

email-exchange-title = Tickets exchanged
email-exchange-text = Your exchange for { $event } is complete. The tickets that you gave back are no longer valid.
email-exchange-more = Their value, less any exchange fee, was counted towards the new tickets below.

email-resale_bought-title = Your resale ticket
email-resale_bought-text = You have bought a resale ticket for { $event }. The total is { $amount }.
email-resale_bought-more = It has a new code, and the seller's code no longer works.

email-changed-title = Your tickets have changed
email-changed-text = A time or a seat name on your tickets for { $event } has changed. Please check them. Their codes stay valid.

email-group_complete-title = Your group is complete
email-group_complete-text = Your group for { $event } is complete, and your tickets are now valid.

email-named-title = Your updated ticket
email-named-text = Your ticket for { $event } now has a name on it. This does not change its code.

email-replaced-title = New ticket code
email-replaced-text = Your ticket for { $event } has a new code. The old code no longer works.
email-replaced-more = Any other tickets in your order keep their codes.

email-resale_withdrawn-title = Resale offer withdrawn
email-resale_withdrawn-text = Your ticket for { $event } is no longer for sale. It has a new code, and earlier codes do not work.

email-resale_offered-title = Ticket offered for resale
email-resale_offered-text = You have offered your ticket for { $event } ({ $ticket }) at { $amount }. Its code no longer works.
email-resale_offered-more = We will let you know if it sells. If you withdraw the offer, you will get a new code.

email-resale_sold-title = Ticket resold
email-resale_sold-text = Your ticket for { $event } has been resold.
email-resale_sold-profit = Your profit of { $amount } will be paid separately, unless the resale is reversed.

email-gift_given-title = Ticket transferred
email-gift_given-text = The ticket for { $event } ({ $ticket }) has been transferred to a new holder. Your code for it no longer works.
email-gift_given-more = Any other tickets that you have keep their codes.

email-gift_offered-title = A ticket from { $giver }
email-gift_offered-text = { $giver } would like to give you a ticket for { $event } ({ $ticket }).
email-gift_offered-more = It is free, and becomes yours when you accept it. If you do not know the sender, you can ignore this email.
email-gift_offered-button = Accept or decline
email-gift_offered-unknown_giver = A ticket buyer

email-gift_came_back-title = Your gift has come back
email-gift_came_back-text = The recipient of your ticket for { $event } ({ $ticket }) has declined it or given it back.
email-gift_came_back-more = The ticket is yours, and your order shows its current code.
email-gift_came_back-button = View your order

email-gift_received-title = A ticket for you
email-gift_received-text = You have been given a ticket for { $event }.
email-gift_received-more = The code below replaces any earlier code for this ticket.

email-refund-title = Your refund
email-refund-text = A refund of { $amount } for { $event } has been approved.
email-refund-provider = Your refund of { $amount } for { $event } is on its way.
email-refund-bank_transfer = We will pay your refund of { $amount } for { $event } by bank transfer. This can take several working days.
email-refund-after_dispute = Your refund of { $amount } for { $event } is on hold because the payment is disputed. When the dispute ends, you will get the money either from your bank or from us.
email-refund-seller = Your refund of { $amount } for { $event } is handled by the box office or shop where you paid. Please contact them if you have not received it.
email-refund-voucher = Your refund of { $amount } for { $event } has been credited to your voucher.
email-refund-gift_card = Your refund of { $amount } for { $event } has been credited to your gift card.
email-refund-voucher_payout = Your refund of { $amount } for { $event } has been credited to your voucher. As the event is cancelled, please contact our customer service with your voucher code to have the balance paid out.
email-refund-goodwill = This refund does not cancel any tickets.
email-refund-exchange = This is the difference from your exchange.

email-voided_one-title = Ticket cancelled
email-voided_one-text = One ticket in your order for { $event } has been cancelled without a refund.

email-voided-title = Tickets cancelled
email-voided-text = { $count } tickets in your order for { $event } have been cancelled without a refund.

email-chargeback-title = Order cancelled
email-chargeback-text = Your order for { $event } has been cancelled after a chargeback.
email-chargeback-more = The payment was reversed by your bank or payment provider, so the tickets are no longer valid.

email-reminder-title = On sale soon
email-reminder-text = Tickets for { $event } go on sale on { $time }.
email-reminder-more = You asked us for this reminder.

email-your_turn-title = It is your turn
email-your_turn-text = It is your turn to buy tickets for { $event }. You have until { $time }.
email-your_turn-more = No tickets are reserved for you until you choose them.

email-waiting_list-title = Tickets available again
email-waiting_list-text = Tickets for { $event } are available again. Your turn lasts until { $time }.
email-waiting_list-more = You were on the waiting list. No tickets are reserved for you, so they may sell out again.

email-waiting_list_joined-title = You are on the waiting list
email-waiting_list_joined-text = You are on the waiting list for { $event }.
email-waiting_list_joined-more = When it is your turn, we will reserve tickets for you and email you. You can change the number of tickets, or leave the list.
email-waiting_list_joined-button = View your place

email-waiting_list_reserved-title = Tickets reserved for you
email-waiting_list_reserved-text = Tickets for { $event } are reserved for you until { $time }.
email-waiting_list_reserved-more = If you do not buy them by then, they pass on and you leave the waiting list. Anybody with this link can buy or decline them.
email-waiting_list_reserved-button = Buy or decline

email-resale_reserved-title = A resale ticket is reserved for you
email-resale_reserved-text = A ticket for { $event } is offered for resale. Until { $time }, only you can buy it.
email-resale_reserved-more = If you do not buy it, it passes on, and you keep your place in line.
email-resale_reserved-button = View the offer

email-new_date-title = New date
email-new_date-text = { $event } has moved to { $to }. Your tickets remain valid.

email-new_venue-title = New venue
email-new_venue-text = { $event } has moved to { $to }. Your tickets remain valid.

email-new_date_and_venue-title = New date and venue
email-new_date_and_venue-text = { $event } has moved to { $to }. Your tickets remain valid.

email-date_removed-title = Event postponed
email-date_removed-text = { $event } has been postponed, and has no new date yet. Your tickets remain valid.

email-update-title = Event update
email-update-text = The details of { $event } have been updated. Your tickets remain valid.
email-update-refund = If you cannot come, ask for a refund by { $time }.

email-section_cancelled-title = Tickets cancelled
email-section_cancelled-text = We are sorry: the organiser has cancelled a part of { $event }. These tickets are no longer valid: { $tickets }.

email-section_cancelled_gift-title = Ticket cancelled
email-section_cancelled_gift-text = We are sorry: the organiser has cancelled a part of { $event }. A ticket that you were given is no longer valid.
email-section_cancelled_gift-more = The person who bought it gets any refund.

email-section_cancelled_pass-title = Change to your pass
email-section_cancelled_pass-text = We are sorry: the organiser has cancelled a part of { $event } that your pass includes: { $name }.
email-section_cancelled_pass-more = Your pass stays valid for the rest, with the same code. Please contact the organiser with any questions.

email-section_cancelled_unpaid-title = Reservation cancelled
email-section_cancelled_unpaid-text = We are sorry: the organiser has cancelled a part of { $event } that you had reserved. Your whole reservation has ended. Please do not pay for it.
email-section_cancelled_unpaid-more = If you have already paid, you will get the money back.

email-cancelled-title = Event cancelled
email-cancelled-text = We are sorry: { $event } has been cancelled.
email-cancelled-more = Tickets for this event are no longer valid.

email-sign_in-title = Your sign-in link
email-sign_in-text = Open the link below to sign in to the ticket shop.
email-sign_in-with_code = To sign in to the ticket shop, open the link below or enter this code: { $code }
email-sign_in-expiry = This works for { $count } minutes. Do not share this email. If you did not ask for it, you can ignore it.
