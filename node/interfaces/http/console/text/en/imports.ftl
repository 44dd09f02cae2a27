console-import-another = Choose another file, or this one again after correcting it
console-import-blocked = The file cannot be imported yet.
console-import-cell = Row { $row }, column { $column }
console-import-checking = Checking the file…
console-import-choose = Choose a file, or drop it here
console-import-day-first = Day first (31/12)
console-import-done = Imported { $what }
console-import-errors =
    { $count ->
        [one] { $count } row has an error
       *[other] { $count } rows have errors
    }
console-import-errors-hint = Change the choices below, or correct the file and choose it again.
console-import-errors-more = … and { $count } more
console-import-example = Download an example
console-import-existing = Already there
console-import-field-attendee = Attendee
console-import-field-balance = Balance
console-import-field-barcode = Barcode
console-import-field-category = Price band
console-import-field-code = Code
console-import-field-companions = Companions (+1)
console-import-field-currency = Currency
console-import-field-email = Email
console-import-field-event_date = Performance date
console-import-field-event_time = Performance time
console-import-field-expires = Expiry date
console-import-field-first_name = First name
console-import-field-for_rule = Discount of the code
console-import-field-for_ticket_type = Ticket type of the code
console-import-field-id = Seat ID
console-import-field-kind = Seat type
console-import-field-last_name = Surname
console-import-field-last_seat = Last seat
console-import-field-name = Name or surname
console-import-field-order = Order number
console-import-field-phone = Phone
console-import-field-places = Standing places
console-import-field-price = Price per ticket
console-import-field-quantity = Number of tickets
console-import-field-reason = Reason
console-import-field-row = Row
console-import-field-row_fees = Fees within the total
console-import-field-row_total = Total of the row
console-import-field-rsvp = RSVP
console-import-field-seat = Seat
console-import-field-section = Section
console-import-field-skip_if_set = Skip the row if filled in
console-import-field-status = Status
console-import-field-ticket_type = Ticket type
console-import-field-uses_left = Uses left
console-import-field-x = X position
console-import-field-y = Y position
console-import-finish = Done
console-import-formats = XLSX, XLS, ODS or CSV, up to 100,000 rows and 16 MB
console-import-go = Import
console-import-go-count = Import { $what }
console-import-guests = Guest list
console-import-guests-about = Each guest gets free tickets. Name the seats, which may be house seats, or leave them out to get the best available ones.
console-import-guests-added = New guest tickets
console-import-guests-count =
    { $count ->
        [one] { $count } guest ticket
       *[other] { $count } guest tickets
    }
console-import-guests-done = Check-in finds the guests by name, and their tickets are under Orders.
console-import-guests-example =
    Name,Email,Tickets,Section,Row,Seat
    Ada Byron,ada@example.org,2,,,
    Bo Lee,,1,Stalls,C,7
console-import-guests-hint = Free tickets for press, sponsors and friends.
console-import-guests-title = Import a guest list
console-import-history = Earlier imports
console-import-history-at = Time
console-import-history-dates =
    { $count ->
        [one] { $here } here, and more on { $count } other date
       *[other] { $here } here, and more on { $count } other dates
    }
console-import-history-hint = You can undo an import until something from it is used.
console-import-history-what = Contents
console-import-house-seats = House seats
console-import-house-seats-about = List one seat, a range such as 1 to 4, or a whole row in each line. Staff can still sell these seats.
console-import-house-seats-added = New house seats
console-import-house-seats-count =
    { $count ->
        [one] { $count } house seat
       *[other] { $count } house seats
    }
console-import-house-seats-done = The seat map shows them with their reasons.
console-import-house-seats-example =
    Section,Row,Seat,Reason
    Stalls,C,5 to 8,Press
    Balcony,A,,Sponsor
console-import-house-seats-hint = Seats to keep off sale, each with its reason.
console-import-house-seats-title = Import house seats
console-import-lists = Your lists
console-import-lists-hint = Add what you keep in a spreadsheet.
console-import-meaning-skip = Skip these rows
console-import-meaning-type = Import as { $name }
console-import-meaning-valid = Valid: import
console-import-migration = From another ticketing system
console-import-migration-hint = Bring over what you have already sold. Buyers keep the tickets and vouchers that they have.
console-import-month-first = Month first (12/31)
console-import-no_header = No headings
console-import-nothing = The file has nothing new.
console-import-option-date_order = Order in dates
console-import-option-gift_cards = Make them gift cards, which pay for any of your events
console-import-option-header_row = Headings
console-import-option-send_tickets = Email the tickets to everyone who has an address
console-import-option-sheet = Sheet
console-import-option-skip_other_dates = Skip other dates
console-import-option-target = The codes unlock
console-import-orders = Orders
console-import-orders-about = List one ticket in each row. With a date column, one file can cover a whole series. The money stays in the other system’s accounts, so refunds are paid by hand.
console-import-orders-added = New tickets
console-import-orders-count =
    { $count ->
        [one] { $count } ticket
       *[other] { $count } tickets
    }
console-import-orders-done = The old barcodes admit at the door, and buyers find their orders in the shop by email address.
console-import-orders-example =
    Order,Barcode,Section,Row,Seat,Price,Name,Email
    A-1001,TK48213907,Stalls,D,5,35,Ada Byron,ada@example.org
    A-1001,TK77120458,Stalls,D,6,35,Ada Byron,ada@example.org
console-import-orders-hint = Sold tickets, whose barcodes admit at the door.
console-import-orders-title = Import orders
console-import-overtaken = The event has changed since the preview, so nothing was imported.
console-import-performances = Performances
console-import-performances-all = All performances
console-import-promise = You see a preview first. A file is imported completely or not at all, and importing it again adds only what is new.
console-import-promo-codes = Promo codes
console-import-promo-codes-about = List one code in each row. The codes work for this performance only.
console-import-promo-codes-added = New promo codes
console-import-promo-codes-count =
    { $count ->
        [one] { $count } promo code
       *[other] { $count } promo codes
    }
console-import-promo-codes-done = Buyers can enter them in the shop.
console-import-promo-codes-example =
    Code
    FRIEND-7KQM
    FRIEND-X3TD
console-import-promo-codes-hint = Your own codes for a discount or ticket type.
console-import-promo-codes-title = Import promo codes
console-import-ready = Nothing has been imported yet.
console-import-row = Row { $row }
console-import-rows = Rows
console-import-running = Importing… This continues if you close the dialog.
console-import-season-tickets = Season tickets
console-import-season-tickets-about = List one seat in each row. Its price is divided evenly among the performances that you choose.
console-import-season-tickets-added = New season tickets
console-import-season-tickets-count =
    { $count ->
        [one] { $count } season ticket
       *[other] { $count } season tickets
    }
console-import-season-tickets-done = Each barcode admits to every one of the chosen performances.
console-import-season-tickets-example =
    Order,Barcode,Section,Row,Seat,Price,Name,Email
    S-17,ST90315527,Stalls,E,9,240,Ada Byron,ada@example.org
console-import-season-tickets-hint = The same seat and barcode on several dates.
console-import-season-tickets-title = Import season tickets
console-import-seats-about = List one seat, or a range such as 1-20, in each row. You can rearrange the hall in the editor afterwards.
console-import-seats-added = New seats
console-import-seats-count =
    { $count ->
        [one] { $count } seat
       *[other] { $count } seats
    }
console-import-seats-example =
    Section,Row,Seat,Price band,Seat type
    Stalls,A,1,Premium,wheelchair
    Stalls,A,2,Premium,companion
    Stalls,B,1,Standard,
    Stalls,B,2,Standard,
console-import-seats-title = Import a seat list
console-import-skipped = Skipped rows
console-import-test_mode = This event is in test mode. Leaving test mode erases what you import now, so import it again afterwards.
console-import-too_large = The file is larger than 16 MB. Remove unneeded columns and sheets, or split it.
console-import-undo = Undo
console-import-undo-done = The import is undone. You can now import the corrected file.
console-import-undo-done-members = The new cards are cancelled. Dates changed on older cards stay: import the earlier dates to restore them.
console-import-undo-house-seats = The seats that staff have not sold go back on sale.
console-import-undo-members = The new cards stop working, and their names and addresses are erased. Nobody gets an email.
console-import-undo-orders = The tickets stop working, their seats go back on sale, and the names and addresses are erased. Nobody gets a refund or an email. Pause the sale first if you need the same seats again.
console-import-undo-title = Undo the import
console-import-undo-vouchers = The codes lose their balances.
console-import-undone = Undone
console-import-unset = Choose…
console-import-value = Value
console-import-vouchers = Vouchers
console-import-vouchers-about = Unless it becomes a gift card, a voucher pays for this performance only. Expired vouchers are skipped, and the others no longer expire.
console-import-vouchers-added = New vouchers
console-import-vouchers-count =
    { $count ->
        [one] { $count } voucher
       *[other] { $count } vouchers
    }
console-import-vouchers-done = Buyers can pay with them in the shop.
console-import-vouchers-example =
    Code,Balance
    GIFT-7KQM-X3TD,50
    GIFT-9WHC-2PRV,20
console-import-vouchers-hint = Gift vouchers with an open balance.
console-import-vouchers-title = Import vouchers
console-import-waiting = Waiting for the import in progress…
console-page-imports = Import
console-problem-IMPORT_ABORTED = The import was stopped
console-problem-IMPORT_UNDER_WAY = An import is in progress
