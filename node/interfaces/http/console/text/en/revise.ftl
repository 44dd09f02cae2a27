console-line-arrives = Arrives
console-line-capacity = Passengers
console-line-class = Class
console-line-dates-count = Number of departures
console-line-dates-matinee = Add a second departure each day
console-line-dates-matinee-days = Days of the second departure
console-line-dates-matinee-time = Time of the second departure
console-line-dates-needs-end = Enter the number of departures or the last day.
console-line-dates-needs-matinee = The second departure needs a time and at least one day.
console-line-dates-total =
    { $count ->
        [one] { $count } departure
       *[other] { $count } departures
    }
console-line-dates-weekdays = Runs on
console-line-departs = Departs
console-line-departures = Departures
console-line-departures-add = Add departures
console-line-edit-route = Edit stops and fares
console-line-edit-vehicles = Change vehicles
console-line-fares = Fares
console-line-fares-hint = Enter the full fare for one person, in the class of the first vehicle.
console-line-from = From
console-line-percent = Share of the fare
console-line-prices = Each trip costs a multiple of the prices on this page. Change the fares on the Products page.
console-line-seating = Seat numbers
console-line-seating-none = None
console-line-seating-rows = { $count } per row
console-line-share = { $name } pays
console-line-standard = Standard
console-line-start = The first stop's time must be that of the departure, { $time }.
console-line-start-move = To move the departure, change the date in Settings.
console-line-stop = Stop { $number }
console-line-stop-add = Add stop
console-line-stop-insert = Insert before stop { $number }
console-line-stop-remove = Remove stop { $number }
console-line-stops = Stops and times
console-line-stops-hint = Enter the local times of one departure. On a departure at another time, they all move with it. They stay the same when the clocks change.
console-line-sum = Sum of the legs
console-line-through = Through fares
console-line-time = Time
console-line-times-needed = Enter a time for every stop, or for none.
console-line-timetable = Timetable and fares
console-line-to = To { $name }
console-line-vehicle = Vehicle { $number }
console-line-vehicle-add = Add vehicle
console-line-vehicle-example = Coach 1
console-line-vehicle-remove = Remove vehicle { $number }
console-line-vehicles = Vehicles
console-line-vehicles-hint = List each coach, carriage or deck of one departure. A place is sold again after its passenger gets off.
console-line-zone = Time zone of { $name }
console-line-zone-event = Same as the event
console-line-zones = Stops in other time zones
console-revise-anyway = Continue anyway
console-revise-applied =
    { $count ->
        [1] The event was changed
       *[other] { $count } events were changed
    }
console-revise-apply =
    { $count ->
        [1] Apply changes
       *[other] Apply to { $count } events
    }
console-revise-back = Back
console-revise-capacity = Change capacity
console-revise-column-added = Added
console-revise-column-capacity = New total
console-revise-column-recategorised = Other band or type
console-revise-column-relabelled = Relabelled
console-revise-column-retired = Removed
console-revise-conflicts = This would take away places that are sold or held
console-revise-conflicts-hint = Keep these places, or exchange or refund the orders first.
console-revise-edit = Edit seating plan
console-revise-edit-hint = The sale continues while you edit. Sold seats can be moved and relabelled, but not removed. The saved hall does not change.
console-revise-events = { $name } and { $count } more
console-revise-hall = Apply to events
console-revise-hall-choose = Choose at least one event.
console-revise-hall-hint = These events get the seats of { $name } as it is saved now. Buyers keep their seats. You see the changes before they apply.
console-revise-hall-none = There are no upcoming events.
console-revise-hold = Held for a buyer
console-revise-more = And { $count } more.
console-revise-order = Order { $id }
console-revise-overfull = { $name } needs a capacity of at least { $count }.
console-revise-partly = { $count } of { $all } events will change. The others stay as they are.
console-revise-places = Seats and capacity
console-revise-price = Prices for the new band { $name }
console-revise-review = Review changes
console-revise-row = Add a row at the back
console-revise-series = Also change the other upcoming dates
console-revise-total = The number of places would change from { $before } to { $after }.
console-revise-total-same = The number of places stays at { $after }.
console-revise-unchanged = Nothing changes.
