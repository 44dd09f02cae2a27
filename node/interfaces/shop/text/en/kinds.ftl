shop-kinds-title = Choose your tickets
shop-kinds-comma = ,{ " " }
shop-kinds-continue = Continue
shop-kinds-all_in = Prices include all fees and taxes.
shop-kinds-has_code = Have a promo code?
shop-kinds-code = Promo code
shop-kinds-map_link = Choose seats on the map
shop-kinds-wheelchair = We need a wheelchair place
shop-kinds-add_on = Add-on
shop-kinds-buy_add_ons = Buy add-ons
shop-kinds-later_hint = These add-ons are for the tickets of order { $number }. You get them in a separate order.
shop-kinds-later_none = There are no more add-ons for these tickets.
shop-kinds-later_too_many = Each ticket allows one of each add-on, including those in unpaid baskets. Choose fewer.
shop-kinds-later_linked = Add-ons that you bought later are in a separate order from their tickets. To return a ticket, return its add-ons first.
shop-kinds-includes = Includes { $names }.
shop-kinds-with = Only with { $names }, one per ticket.
shop-kinds-with_any = One for each ticket in this order.
shop-kinds-tables = Sold as whole tables of { $sizes } seats. Prices are per seat.
shop-kinds-best_seats = Best available seats, together if possible.
shop-kinds-left = { $n } left
shop-kinds-sold_out = Sold out
shop-kinds-unavailable = Not available
shop-kinds-not_on_sale = Not on sale
shop-kinds-on_sale_from = On sale { $time }
shop-kinds-bad_number = Enter the number of tickets as a whole number, such as 2.
shop-kinds-none_chosen = Choose at least one ticket.
shop-kinds-withdrawn = Some of the tickets that you chose are no longer on sale. Check your choice and continue.
shop-kinds-days = Choose a day
shop-kinds-earlier = Previous month
shop-kinds-later = Next month
shop-kinds-times_on = Choose a time on { $day }
shop-kinds-no_slots = All time slots have passed.
shop-kinds-from = From
shop-kinds-to = To
shop-kinds-show_fares = Show fares
shop-kinds-duration = { $hours } h { $minutes } min
shop-kinds-timetable = Timetable
shop-kinds-local_times = All times are local to the stop.
shop-kinds-departed = The departure time at this stop has passed. Choose a later stop or departure, or ask the staff.
shop-kinds-shortage = { $names }: { $problem }
shop-kinds-bad_trip = Choose a destination that comes after your departure stop in the timetable.
shop-kinds-hours =
    { $n ->
        [one] { $n } hour
       *[other] { $n } hours
    }
shop-kinds-minutes =
    { $n ->
        [one] { $n } minute
       *[other] { $n } minutes
    }
shop-kinds-group_offer = Group offer: buy a “{ $types }” ticket and invite your friends. The tickets become valid if { $buyers } people buy within { $within }. Otherwise everyone gets a full refund. This applies to the whole order, so buy other tickets separately.
shop-kinds-invited = You are invited to a group: { $joined } of { $buyers } have joined. Choose a “{ $types }” ticket to join. If the group is not complete by { $time }, everyone gets a full refund.
shop-kinds-group_prices = Some prices are a group offer, and need several buyers.
shop-kinds-group_closed = This group is no longer open.
shop-kinds-new_group = Start a new group
shop-kinds-season_link = Buy a season ticket
shop-kinds-season_map = Choose seats on the map
shop-kinds-season_mixed = The next page shows the total for your ticket types.
shop-kinds-renewal_link = Renew your season ticket
shop-kinds-renewal_title = Renew for { $name }
shop-kinds-renewal_until = You can renew until { $time }. After that, seats that were not renewed go on general sale.
shop-kinds-renewal_skip = Do not renew
shop-kinds-renewal_done = This season ticket has already been renewed.
shop-kinds-renewal_over = The deadline for renewals has passed.
shop-kinds-renewal_none = No seats are kept for this link. Please contact the box office.
shop-kinds-season_title = Season ticket: { $name }
shop-kinds-season_dates = The same seats on { $n } dates
shop-kinds-party = How many season tickets?
shop-kinds-party_size = Choose between 1 and { $n } tickets.
shop-kinds-show_seats = Show seats
shop-kinds-season_seats =
    { $n ->
        [one] Price for { $n } person on all dates
       *[other] Price for { $n } people on all dates
    }
shop-kinds-no_season_seats = There are not enough seats together on all dates. Try fewer tickets, or buy single dates.
shop-kinds-standing_link = All ticket types
shop-kinds-price_later = The price is shown in the next step.
shop-kinds-apply = Apply
shop-kinds-code_accepted = Your promo code is valid. Any discount is shown in the next step.
shop-kinds-code_required = Tickets are on sale only with a promo code at the moment.
shop-kinds-whole_tables = Sold as whole tables. Prices are per seat.
