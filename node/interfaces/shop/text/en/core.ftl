shop-core-language = Language
# The footer shows this. A translation by a language model says so here.
shop-core-translation_note = { "" }
shop-core-shop = Tickets
shop-core-skip = Skip to content
shop-core-menu = Main menu
shop-core-outdated = This browser is out of date, so parts of this page may not work. Update it, or use another device.
shop-core-test_copy = This is a test copy of the shop. Nothing that you do here is real.
shop-core-search = Search
shop-core-my_tickets = My tickets
shop-core-all_events = Browse events
shop-core-back = Go back
shop-core-fewer = Fewer
shop-core-more = More
shop-core-comma = ,{ " " }
shop-core-steps-label = Progress
shop-core-steps-tickets = Tickets
shop-core-steps-checkout = Checkout
shop-core-steps-done = Done
shop-core-legal-label = Legal information
shop-core-legal-imprint = Contact
shop-core-legal-terms = Terms of sale
shop-core-legal-privacy = Privacy
shop-core-legal-accessibility = Accessibility
shop-core-legal-this_shop = How this shop works
shop-core-legal-seller = Seller
shop-core-legal-no_seller = The seller has not published a name here. Each event's page links to the details of its organiser.
shop-core-legal-vat_number = VAT number: { $number }
shop-core-legal-facts-terms =
    Prices include mandatory fees and taxes. You see the total before you pay.

    Each event has its own rules for refunds, exchanges and transfers. They are shown on the event's page and at checkout.
shop-core-legal-facts-privacy =
    This shop has no advertising or analytics trackers. It counts page views without identifying you. It sets cookies only when you follow a referral link, choose tickets, join a queue or open your orders, and only for those purposes. Your network address is used to limit abuse. A busy queue may ask for a CAPTCHA from another provider.

    The details that you enter go to the organiser, to issue and deliver your tickets. You enter payment details only at the payment provider.

    To download or erase your data, sign in under My tickets.
shop-core-legal-facts-accessibility =
    This shop is designed to meet WCAG 2.2 at level AA. You can use it with a keyboard, and choose seats from a list instead of the map. You can ask for more time at checkout.

    Where a venue has wheelchair places, you can book one with up to three companions, without proof.

    If something does not work for you, please contact the seller.
shop-core-error-not_found-title = Page not found
shop-core-error-not_found-text = This page does not exist, or the event is no longer listed.
shop-core-error-bad_link-title = This link does not work
shop-core-error-bad_link-text = Check that you have copied the whole link. You can also find your orders under My tickets.
shop-core-error-expired_link-title = This link has expired
shop-core-error-expired_link-text = Any tickets that you have bought are still under My tickets.
shop-core-error-forbidden-title = We could not accept this request
shop-core-error-forbidden-text = Nothing was changed. Open the page in this shop again, and retry from there.
shop-core-error-internal-title = Something went wrong
shop-core-error-internal-text = The problem is on our side. If you were paying, look under My tickets before you try again.
shop-core-error-refused-title = That did not work
shop-core-error-wait_title = One moment, please
shop-core-error-try_again = Try again
shop-core-error-busy = The shop is busy right now. Please try again in a moment.
shop-core-error-undecided = This is taking longer than usual. We have kept what you entered. It is safe to try again: nothing will be booked or charged twice.
shop-core-error-too_many =
    { $n ->
        [one] There have been too many attempts. Please try again in a minute.
       *[other] There have been too many attempts. Please try again in { $n } minutes.
    }
shop-core-error-too_large = The form is too large. Go back and shorten what you entered.
shop-core-error-incomplete = The form did not arrive in full. Check your connection, then go back and send it again.
shop-core-error-other = The shop cannot do this at the moment. If it happens again, contact the organiser and mention { $reason }.

## The engine's error reasons. A placeholder is a name from the error's metadata.

shop-refusal-ADDITION_ALONE = Each add-on needs a matching ticket. Add the ticket, or remove the add-on.
shop-refusal-ALREADY_NAMED = This ticket already has a holder, whose name cannot be changed here.
shop-refusal-AMOUNT_NOT_ALLOWED = This amount is not allowed. Enter one within the range shown.
shop-refusal-BAD_REQUEST = Some of the details are not valid. Check what you entered and try again.
shop-refusal-CHANNEL_QUOTA = There are not that many tickets left online. Choose fewer, or ask the box office.
shop-refusal-CODE_UNCONFIRMED = We cannot check this code right now. Try again in a moment, or remove it to continue.
shop-refusal-CODE_USED_UP = This promo code is used up, or is in another basket. Remove it to continue.
shop-refusal-DOCUMENT_NEEDED = Tickets for this event are personal. Enter a name and an ID number for each one.
shop-refusal-DUPLICATE_SEAT = You have chosen the same seat twice. Choose another one.
shop-refusal-EMPTY_HOLD = Choose at least one ticket.
shop-refusal-ENTRY_ENDED = Entry for these tickets has ended. Choose a later date or time.
shop-refusal-EVENT_CANCELLED = This event has been cancelled.
shop-refusal-EXCHANGE_UNEVEN = Choose as many new tickets as you are exchanging.
shop-refusal-EXTENSION_TOO_LONG = These tickets cannot be reserved any longer. Please pay before the time runs out.
shop-refusal-GROUP_CLOSED = This group is full or has ended. You can start a new one.
shop-refusal-GROUP_OPEN = These tickets are waiting for their group. Try again when it is complete.
shop-refusal-HANDOVER_FORBIDDEN = The organiser does not allow this ticket to be passed on in this way.
shop-refusal-HOLD_CONFIRMED = You have already bought these tickets. They are under My tickets.
shop-refusal-HOLD_EXPIRED = Your reservation has run out. Please choose your tickets again.
shop-refusal-UNKNOWN_HOLD = Your reservation has run out. Please choose your tickets again.
shop-refusal-HOLD_RELEASED = These tickets are no longer reserved. Please choose again.
shop-refusal-HOLD_ID_IN_USE = This form has already been sent. Reload the page to see the result.
shop-refusal-ORDER_ID_IN_USE = This form has already been sent. Reload the page to see the result.
shop-refusal-KEY_REUSED = This form has already been sent. Reload the page to see the result.
shop-refusal-IN_GROUP_ALREADY = You have already joined a group.
shop-refusal-KEY_EXPIRED = This page was open for too long. Check your choice and send it again.
shop-refusal-LIMIT_PER_BUYER = The ticket limit is { $limit } per person, and you already have { $already } in orders or baskets. Other spellings of your email address count too. If your inbox has an order that is not yours, ask the organiser to cancel it.
shop-refusal-LOBBY_NOT_OPEN = The waiting room is not open yet. Please come back later.
shop-refusal-NOT_ENOUGH_ADJACENT = There are not that many seats side by side. Choose fewer, another price, or separate seats.
shop-refusal-NOT_FOR_GROUPS = Only group tickets can join a group.
shop-refusal-NOT_ON_OFFER = This resale ticket is no longer offered at this price. Choose another one.
shop-refusal-NOT_ON_SALE = Tickets for this event are not on sale.
shop-refusal-NO_PRICES = Tickets for this event are not on sale.
shop-refusal-NOT_ON_SALE_announced = Tickets are not on sale yet.
shop-refusal-NOT_ON_SALE_closed = Ticket sales have ended.
shop-refusal-NOT_ON_SALE_paused = Ticket sales are paused. Please try again shortly.
shop-refusal-NOT_RETURNABLE = These tickets cannot be returned or exchanged now. Contact the organiser if you need help.
shop-refusal-NOT_WHOLE = A table, pass or trip is sold only as a whole. Choose all of its places.
shop-refusal-NO_ENTRY = These tickets would not admit you to the event. Choose another type or section.
shop-refusal-NO_REMINDERS = Reminders are not available for this event. Its sale may have started.
shop-refusal-NO_ROOM = This event has no queue. You can go straight to its tickets.
shop-refusal-NO_SEAT_THROUGHOUT = No seat is available for the whole trip. Try another class or a shorter trip.
shop-refusal-NO_SUCH_SEATS = There are no seats of this kind. Choose another price or section.
shop-refusal-OFFER_TAKEN = Someone is paying for this ticket, or it is reserved for someone on the waiting list. Check again later.
shop-refusal-ORDER_CANCELLED = This order has already been refunded, exchanged or cancelled.
shop-refusal-ORDER_DISPUTED = The payment for this order is disputed. Please contact the organiser.
shop-refusal-PART_OF_SEASON = This ticket is part of a season ticket, and cannot be changed on its own.
shop-refusal-PASS_EXPIRED = Your turn has ended. You can join the queue again.
shop-refusal-PASS_INVALID = Join the queue on the event's page to buy tickets.
shop-refusal-QUEUE_REQUIRED = Join the queue on the event's page to buy tickets.
shop-refusal-UNKNOWN_VISITOR = Join the queue on the event's page to buy tickets.
shop-refusal-PASS_SPENT = Your turn does not cover that many tickets. You can take { $left } more.
shop-refusal-PAYMENT_OPEN = A payment for these tickets is in progress. Finish or cancel it first.
shop-refusal-PRICE_ABOVE_MAXIMUM = The price has changed. Check the new price before you continue.
shop-refusal-SEASON_PRICE_DIFFERS = The price has changed. Check the new price before you continue.
shop-refusal-REFUND_TOO_SMALL = The refund has changed. Check the new amount before you continue.
shop-refusal-ROOM_CLOSED = The queue is closed to new visitors.
shop-refusal-ROOM_FULL = The queue is full.
shop-refusal-SEASON_SEATS_DIFFER = These seats are not available on every date. Choose other seats.
shop-refusal-SEASON_TIMED_OUT = We could not book all the dates in time, so none was booked. Please try again.
shop-refusal-SEASON_UNDER_WAY = Your season ticket is being processed. Check again in a moment.
shop-refusal-SEAT_BLOCKED = Some of these seats are not for sale. Choose other seats.
shop-refusal-SEAT_NOT_FREE = Someone else has just taken a seat that you chose. Please choose another.
shop-refusal-SEAT_TAKEN = Someone else has just taken a seat that you chose. Please choose another.
shop-refusal-SEAT_NOT_HELD = This seat is no longer in your basket.
shop-refusal-SECTION_NOT_ON_SALE = These tickets are not on sale now. Choose another section or time.
shop-refusal-SOLD_OUT = These tickets are sold out. Try another price or date.
shop-refusal-SOLD_OUT_few = Only { $free } left. Choose fewer tickets or another price.
shop-refusal-SOLD_OUT_held = The last of these tickets are in other people's baskets. Some may come back, so try again in a few minutes.
shop-refusal-TICKET_GIVEN_AWAY = This ticket has been given to someone else.
shop-refusal-TICKET_ON_OFFER = This ticket is offered for resale. Withdraw the offer to use it.
shop-refusal-TICKET_RETURNED = This ticket has already been returned, exchanged or resold.
shop-refusal-TICKET_TYPES_UNEVEN = Choose one of the listed ticket types for each ticket.
shop-refusal-UNKNOWN_TICKET_TYPE = Choose one of the listed ticket types for each ticket.
shop-refusal-TICKET_TYPE_FOR_OTHERS = This ticket type needs a promo code or a membership. Enter the code, or choose another type.
shop-refusal-TICKET_TYPE_NOT_ON_SALE = This ticket type is not on sale now. Choose another type.
shop-refusal-TICKET_TYPE_NOT_SOLD_HERE = This ticket type is not sold for these seats. Choose another type or other seats.
shop-refusal-TICKET_USED = This ticket has already been used for entry.
shop-refusal-TOO_MANY_GUESSES = Too many wrong ID numbers were tried. Please try again later.
shop-refusal-TOO_MANY_OF_TICKET_TYPE = The limit for this ticket type is { $most } per order.
shop-refusal-TOO_MANY_PAYMENTS = Many people are paying right now. Please try again in a moment.
shop-refusal-TOO_MANY_SEATS = The ticket limit is { $max } per order. Choose fewer.
shop-refusal-TOO_MUCH_TO_KEEP = We cannot store this. Shorten what you entered, or contact the organiser.
shop-refusal-TRIP_INVALID = Choose two different stops, in the direction of travel.
shop-refusal-UNKNOWN_CODE = This promo code is not valid for this event. Check its spelling, or remove it.
shop-refusal-UNKNOWN_GROUP = This group does not exist. Check your invitation link.
shop-refusal-UNKNOWN_ORDER = We cannot find this order. Look under My tickets.
shop-refusal-UNKNOWN_PAYMENT = We cannot find this order. Look under My tickets.
shop-refusal-UNKNOWN_REFERRAL = This referral code is not valid. Check its spelling, or remove it.
shop-refusal-UNKNOWN_SEAT = These seats are not on the seating plan. Please choose again.
shop-refusal-UNKNOWN_SECTION = These seats are not on the seating plan. Please choose again.
shop-refusal-WRONG_SECTION_KIND = These seats are not on the seating plan. Please choose again.
shop-refusal-UNKNOWN_TICKET = We cannot find this ticket. Open your order again.
shop-refusal-UNKNOWN_VOUCHER = This voucher is not valid here, or is used up. Check its code, or pay another way.
shop-refusal-VISITOR_REMOVED = You have been removed from the queue. Contact the organiser if you think that this is a mistake.
