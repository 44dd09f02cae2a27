shop-members-title = Memberships
shop-members-show = Show card
shop-members-renew = Renew
shop-members-period = Valid from { $from } to { $until }.
shop-members-months =
    { $n ->
        [one] Valid for { $n } month from the day of purchase.
       *[other] Valid for { $n } months from the day of purchase.
    }
shop-members-address = The membership belongs to the email address that you give at checkout.
shop-members-public_opens = The public sale opens on { $time }.
shop-members-opens = Your sale opens on { $time }.
shop-members-code = A presale code lets you buy earlier.
shop-members-sign_in = Are you a member? Sign in for member tickets.
shop-members-left =
    { $n ->
        [one] Your membership covers { $n } ticket for this event. Further tickets are part of the public sale.
       *[other] Your membership covers { $n } tickets for this event. Further tickets are part of the public sale.
    }
shop-members-used = Your membership has no member tickets left for this event. Those in a basket count too.
shop-members-none = { $email } has no valid membership for this event.
shop-members-unknown = We cannot check your membership at the moment. For member tickets, reload this page shortly.
shop-members-status-active = Active
shop-members-status-upcoming = Not yet valid
shop-members-status-expired = Expired
shop-members-status-ended = Ended
shop-members-status-suspended = Suspended

## The engine's error reasons. A placeholder is a name from the error's metadata.

shop-refusal-MEMBER_LIMIT = Member tickets left for this event: { $left }. Choose no more than that, and buy any others at the public price or in a separate order.
