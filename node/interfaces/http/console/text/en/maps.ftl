console-house-add = Add a seat to the cart: { $reason }
console-house-count =
    { $count ->
        [one] { $count } seat
       *[other] { $count } seats
    }
console-house-hint = Only your own box office can sell these seats.
console-house-import = Import
console-house-none = None yet. Select seats on the map to keep them for guests or the press.
console-house-partly = Some performances were not changed
console-house-partly-hint = The change was made to all performances except these.
console-house-range = Hold Shift to select a range.
console-house-release = Release
console-house-release-hint = The seats that are kept for “{ $reason }” become available in the shop and in every other channel.
console-house-rename = Change the reason
console-house-run =
    { $count ->
        [1] { $section }, Row { $row }, Seat { $first }
       *[other] { $section }, Row { $row }, Seats { $first }–{ $last }
    }
console-house-seat = House seat: { $reason }
console-house-seats = Seats
console-house-sell-hint = Add them here or on the map. If you do not sell them, they stay blocked.
console-house-series = Apply to all performances of the series
console-house-show = Show on the map: { $reason }
console-house-title = House seats
console-map-blocked = Blocked: { $reason }
console-map-mark-accessible = Wheelchair place
console-map-mark-companion = Companion seat
console-map-mark-restricted_view = Restricted view
console-problem-HALL_CHANGED = This hall was changed elsewhere
console-problem-HALL_QUOTA_EXCEEDED = There is no storage left for halls
console-problem-UNKNOWN_HALL = Hall not found
