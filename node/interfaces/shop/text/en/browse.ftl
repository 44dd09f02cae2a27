shop-browse-see_all = See all
shop-browse-all_events = Show all events
shop-browse-return-title = Return from { $from } to { $to }
shop-browse-return-day = Earliest day
shop-browse-return-show = Show departures
shop-browse-return-none = No return trip is on sale for these stops and dates.
shop-browse-return-other = Choose another trip
shop-browse-more_dates =
    { $n ->
        [one] { $n } more date
       *[other] { $n } more dates
    }
shop-browse-home-title = Find your next event
shop-browse-home-lead = The price you see includes all fees. No account needed.
shop-browse-home-today = Today
shop-browse-home-weekend = This weekend
shop-browse-home-shortcuts = Quick searches
shop-browse-home-hot = Popular now
shop-browse-home-soon = On sale soon
shop-browse-home-next = What’s on
shop-browse-home-others = Memberships, gifts and more
shop-browse-home-empty = There are no events at the moment
shop-browse-home-empty_hint = New events appear here as soon as they are announced.
shop-browse-search-title = Find events
shop-browse-search-words = Event, venue or city
shop-browse-search-submit = Search
shop-browse-search-filters = Filter by kind, place, date or price
shop-browse-search-kind = Kind of event
shop-browse-search-any_kind = All kinds
shop-browse-search-place = City or venue
shop-browse-search-cities = Cities
shop-browse-search-from = From
shop-browse-search-to = To
shop-browse-search-price = Price up to
shop-browse-search-price_in = Price up to ({ $currency })
shop-browse-search-currency = Currency
shop-browse-search-apply = Apply filters
shop-browse-search-clear = Clear filters
shop-browse-search-from_day = From { $day }
shop-browse-search-to_day = Until { $day }
shop-browse-search-up_to = Up to { $price }
shop-browse-search-one_series = Dates of one event
shop-browse-search-remove = Remove filter:
shop-browse-search-sort = Sort order
shop-browse-search-by_date = Date
shop-browse-search-by_popularity = Popular
shop-browse-search-by_price = Price
shop-browse-search-found =
    { $n ->
        [one] { $n } event
       *[other] { $n } events
    }
shop-browse-search-nothing = No events match your search
shop-browse-search-nothing_hint = Check the spelling, or try fewer words and filters.
shop-browse-search-pages = Pages
shop-browse-search-previous = Previous
shop-browse-search-next = Next
shop-browse-search-too_long = This search is too long. Use at most 60 characters.
shop-browse-search-bad_date = Enter a date as year, month and day, such as 2030-12-31.
shop-browse-search-bad_period = The last day is before the first. Choose a later day.
shop-browse-search-bad_price = Enter the price as a number, such as 50.
shop-browse-status-cancelled = Cancelled
shop-browse-status-ended = Sale ended
shop-browse-status-opens = On sale { $date }
shop-browse-status-soon = On sale soon
shop-browse-status-paused = Sale paused
shop-browse-status-few = Few tickets left
shop-browse-status-test = Test event
shop-browse-action-buy = Get tickets
shop-browse-action-queue = Join the queue
shop-browse-action-room = Go to the waiting room
shop-browse-action-waitlist = Join the waiting list
shop-browse-action-remind = Remind me
shop-browse-action-calendar = Set a calendar reminder
shop-browse-action-details = Details
shop-browse-notice-cancelled = This event has been cancelled. If you have tickets, your order shows the status of your refund.
shop-browse-notice-ended = Tickets for this event are no longer on sale.
shop-browse-notice-opens = Tickets go on sale on { $time }.
shop-browse-notice-lobby = The waiting room opens on { $time }.
shop-browse-notice-preview = This is a preview. Buyers cannot see this page until the event is published.
shop-browse-notice-announced = Tickets are not on sale yet. Please check back later.
shop-browse-notice-paused = The organiser has paused the sale. Please check back shortly.
shop-browse-notice-not_online = Tickets for this event are not available online at the moment.
shop-browse-notice-batch = The next tickets go on sale on { $time }.
shop-browse-notice-in_baskets = The last tickets are reserved in baskets. Any that are not paid for go back on sale.
shop-browse-notice-moved = This event has a new date. It was planned for { $time }.
shop-browse-event-all_in = including fees and taxes
shop-browse-event-concession = { $name }: from { $price }
shop-browse-event-about = About this event
shop-browse-event-prices = Prices
shop-browse-event-resale = Resale tickets
shop-browse-event-refunds = Returns and changes
shop-browse-event-good_to_know = Good to know
shop-browse-event-test = This is a test event. Its tickets are not valid for any real event.
shop-browse-event-delivery = Your tickets are on your phone as soon as you have paid.
shop-browse-event-limit =
    { $n ->
        [one] Each person can buy { $n } ticket.
       *[other] Each person can buy up to { $n } tickets.
    }
shop-browse-event-real_names = Tickets are personal. You need each visitor’s name and ID number, and they must bring that ID.
shop-browse-event-wheelchair = Wheelchair places are available, with seats for up to three companions.
shop-browse-event-wheelchair_link = Book a wheelchair place
shop-browse-event-wheelchair_gone = The venue has wheelchair places, but none is available now.
shop-browse-event-zone = All times are local to the venue ({ $zone }).
shop-browse-event-calendar = Add to calendar
shop-browse-event-share = Share
shop-browse-event-copied = Link copied
shop-browse-event-link = Link to share
shop-browse-event-video = Watch the video
shop-browse-event-picture = View the picture
shop-browse-event-external = (on another site)
shop-browse-event-dates = Other dates
shop-browse-event-all_dates = Show all { $n } dates
shop-browse-event-also_bought = Others also bought
shop-browse-event-more = More events
shop-browse-reminder-title = Get a reminder
shop-browse-reminder-lead = We will send you one email before then.
shop-browse-reminder-email = Email address
shop-browse-reminder-invalid = Enter an email address, such as name@example.com.
shop-browse-reminder-privacy =
    { $n ->
        [one] Your address is kept for this reminder, and deleted { $n } day after the event.
       *[other] Your address is kept for this reminder, and deleted { $n } days after the event.
    }
shop-browse-reminder-done = Your reminder is set. We will email you before the sale opens.
shop-browse-reminder-closed = Email reminders are not available for this event.
shop-browse-reminder-back = Back to the event
shop-browse-reminder-entry = Tickets go on sale: { $title }
shop-browse-kinds-ballet = Ballet
shop-browse-kinds-cinema = Cinema
shop-browse-kinds-comedy = Comedy
shop-browse-kinds-concert = Concert
shop-browse-kinds-conference = Conference
shop-browse-kinds-dance = Dance
shop-browse-kinds-exhibition = Exhibition
shop-browse-kinds-family = Family
shop-browse-kinds-festival = Festival
shop-browse-kinds-football = Football
shop-browse-kinds-museum = Museum
shop-browse-kinds-music = Music
shop-browse-kinds-musical = Musical
shop-browse-kinds-opera = Opera
shop-browse-kinds-sport = Sport
shop-browse-kinds-sports = Sports
shop-browse-kinds-talk = Talk
shop-browse-kinds-theater = Theater
shop-browse-kinds-theatre = Theatre
shop-browse-kinds-train = Train
shop-browse-kinds-travel = Travel
