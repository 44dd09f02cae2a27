shop-terms-until = until { $time }
shop-terms-until_unused = until { $time }, if unused
shop-terms-any_time = at any time, if unused
shop-terms-until_end = until the event ends, if unused
shop-terms-until_slot_end = until your time slot ends, if unused
shop-terms-until_start = until your time slot starts
shop-terms-days =
    { $n ->
        [one] until { $n } day before your time slot
       *[other] until { $n } days before your time slot
    }
shop-terms-hours =
    { $n ->
        [one] until { $n } hour before your time slot
       *[other] until { $n } hours before your time slot
    }
shop-terms-minutes =
    { $n ->
        [one] until { $n } minute before your time slot
       *[other] until { $n } minutes before your time slot
    }
shop-terms-refund_amount = Refund of { $amount } { $until }.
shop-terms-refund_whole = Refund of the ticket price { $until }.
shop-terms-refund_share = Refund of { $percent }% { $until }.
shop-terms-refund_less_fee = Refund of { $percent }%, less { $fee } per ticket, { $until }.
shop-terms-refund_nothing = Return without a refund { $until }.
shop-terms-exchange_free = Exchange for the price difference { $until }.
shop-terms-exchange_fee = Exchange for { $fee } per ticket and the price difference { $until }.
shop-terms-exchange_share = The old tickets count for { $percent }% of their price.
shop-terms-return_unpaid = You can return tickets { $until }.
shop-terms-exchange_unpaid = You can exchange tickets { $until }.
shop-terms-pass_on = You can pass tickets on.
shop-terms-no_exchange = No exchanges.
shop-terms-final = No refunds or exchanges for: { $types }.
shop-terms-cancelled = The event has been cancelled. All tickets are refunded in full.
shop-terms-unavailable = The refund terms cannot be shown at the moment. Please reload the page.
shop-terms-personal = Tickets cannot be passed on.
shop-terms-gift = You can give tickets away, but not resell them.
shop-terms-face_value = You can give tickets away, or resell them here for up to face value.
shop-terms-free = You can give tickets away or resell them here.
shop-terms-ticket = Ticket { $places }
shop-terms-tickets = Tickets { $places }
shop-terms-comma = ,{ " " }
