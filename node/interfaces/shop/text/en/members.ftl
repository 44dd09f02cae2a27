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
shop-members-menu = Join
shop-members-none_on_sale = No membership is on sale at the moment.
shop-members-join = Join or renew
shop-members-choose = Choose your membership
shop-members-count =
    { $n ->
        [one] { $n } membership
       *[other] { $n } memberships
    }
shop-members-add = Add a membership
shop-members-about = About this membership
shop-members-yours = Your membership
shop-members-member = Member
shop-members-number = Card number
shop-members-not_valid = This card is not valid.
shop-members-benefits = Your benefits
shop-members-enters_all = Free entry to all our events
shop-members-enters_some = Free entry to selected events
shop-members-enters = Free entry: { $name }
shop-members-tickets = Member prices and presales wherever an event offers them. Member tickets per event: { $n }.
shop-members-delivery = Your card arrives by email. Show it on your phone, or print it.
shop-members-no_auto_renewal = The membership does not renew by itself.
shop-members-renewal = If that address has a card already, the new one starts when it ends, so you lose no days.
shop-members-own = You are a member until { $date }.
shop-members-renews_from = Your new card starts on { $date }.
shop-members-same_period = Another card would be for the same period.
shop-members-over = This membership ended on { $date }. The next period is not on sale yet.
shop-members-upcoming = Your membership starts on { $date }. Member tickets are available to you from that day.
shop-members-sign_in_to_renew = Already a member? Sign in to see your card.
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
