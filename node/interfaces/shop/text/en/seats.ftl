shop-seats-title = Choose your tickets
shop-seats-add_title = Add tickets
shop-seats-continue = Continue
shop-seats-add = Add to basket
shop-seats-back_to_basket = Back to your basket
shop-seats-back_to_event = Back to the event
shop-seats-views = Ways to choose seats
shop-seats-best = Best seats
shop-seats-map = Seat map
shop-seats-list = List
shop-seats-quantity = Number of tickets
shop-seats-prices = Price per ticket, including fees
shop-seats-where = Where would you like to be?
shop-seats-best_hint = We find the best available seats next to each other. You see them before you pay.
shop-seats-add_hint = These seats may be away from those in your basket. To sit together, choose on the map or from the list.
shop-seats-split = Accept separate seats if there are none together
shop-seats-types_hint = Other ticket types can be chosen in the next step: { $types }.
shop-seats-few = Only { $n } left
shop-seats-sold_out = Sold out
shop-seats-needs_code = Needs a promo code
shop-seats-standing = No reserved seat
shop-seats-wheelchair = Wheelchair place
shop-seats-wheelchair_hint = { $category }. Up to three companions sit beside you; include them in the number of tickets.
shop-seats-companion = Companion seat
shop-seats-companion_alone = { $seat } is for the companion of a wheelchair user. Add the wheelchair place beside it, or choose another seat.
shop-seats-too_many_companions = A wheelchair place comes with up to three companions. For a larger party, choose your seats on the map or from the list.
shop-seats-no_wheelchair_place = No wheelchair place is available for a party of this size. The map and the list show which places are left.
shop-seats-restricted_view = Restricted view
shop-seats-have_code = Have a promo code?
shop-seats-code = Promo code
shop-seats-code_hint = Any discount appears in the next step.
shop-seats-code_required = These tickets need a promo code that unlocks them. Enter it below, or choose other tickets.
shop-seats-from = from { $price }
shop-seats-none = Nothing selected
shop-seats-empty = Choose at least one ticket to continue.
shop-seats-section = Section
shop-seats-show = Show
shop-seats-row = Row { $row }
shop-seats-rows = rows { $first }–{ $last }
shop-seats-aisle = Aisle
shop-seats-stage = Stage
shop-seats-available_count = { $n } available
shop-seats-available = Available
shop-seats-unavailable = Unavailable
shop-seats-selected = Selected
shop-seats-yours = Your seats
shop-seats-elsewhere = Your other seats
shop-seats-replaces = Your earlier choice is still reserved. Continuing replaces it.
shop-seats-not_held = Your seats are reserved once you continue.
shop-seats-taken = { $seat } is no longer available.
shop-seats-nearest = The nearest similar seat is { $seat }.
shop-seats-single = This leaves a single empty seat. Could you move along by one?
shop-seats-price_changed = The total is now { $total } instead of { $shown }. Continue again if you accept it.
shop-seats-no_map = Individual seats cannot be shown right now. You can still take the best available seats.
shop-seats-use_list = The map needs JavaScript. Choose your seats from the list instead.
shop-seats-map_label = Seat map. Arrow keys move between seats, Page Up and Page Down between sections, and Enter selects a seat.
shop-seats-map_hint = Select an area, then your seats.
shop-seats-loading = Loading the seat map…
shop-seats-offline = The map cannot be updated. Retrying…
shop-seats-zoom_in = Zoom in
shop-seats-zoom_out = Zoom out
shop-seats-zoom_fit = Show the whole map
shop-seats-view = View from your seat
shop-seats-sketch = Approximate view from { $seat }. It is drawn from the plan and does not show obstructions.
shop-seats-photo = The organiser's photo of this section. The view from { $seat } may differ.
shop-seats-not_on_sale = Tickets are not on sale right now
shop-seats-none_left = No tickets are available right now
shop-seats-none_left_hint = Tickets that other buyers do not pay for go back on sale.
shop-seats-next_batch = More tickets go on sale on { $time }.
shop-seats-waitlist = Join the waiting list
shop-seats-resale = Tickets resold by other buyers
shop-seats-tickets =
    { $n ->
        [one] { $n } ticket
       *[other] { $n } tickets
    }
shop-seats-max =
    { $n ->
        [one] You can choose only { $n } ticket.
       *[other] You can choose up to { $n } tickets.
    }
shop-seats-exactly =
    { $n ->
        [one] Choose { $n } seat.
       *[other] Choose { $n } seats.
    }
