common-seat-range = Seats { $label }

common-type-adult = Adult
common-type-child = Child
common-type-student = Student
common-type-senior = Senior
common-type-youth = Youth
common-type-reduced = Reduced
common-type-standard = Standard
common-type-concession = Concession

common-wallet-event = Event
common-wallet-section = Section
common-wallet-row = Row
common-wallet-table = Table
common-wallet-seat = Seat
common-wallet-places = Places
common-wallet-ticket = Ticket
common-wallet-arrival = Arrival
common-wallet-city = City
common-wallet-address = Address
common-wallet-venue = Venue
common-wallet-type = Type
common-wallet-name = Name
common-wallet-description = Ticket for { $event }
