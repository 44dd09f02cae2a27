sample-title = Tickets
sample-hello = Hello { $name }
sample-seats =
    { $n ->
        [0] No seats
        [one] One seat
       *[other] { $n } seats
    }
