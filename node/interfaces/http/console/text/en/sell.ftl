console-reserve = Reserve
console-reserve-cancel = Cancel reservation
console-reserve-cancel-hint = The seats of { $name } are released immediately.
console-reserve-collect = Collect
console-reserve-confirm =
    { $count ->
        [one] Reserve { $count } ticket
       *[other] Reserve { $count } tickets
    }
console-reserve-count = Reservations ({ $count })
console-reserve-done = Reserved for { $name }
console-reserve-erased = Name erased
console-reserve-find = Find a reservation (F)
console-reserve-hint = The buyer pays on collection, at this price.
console-reserve-kept = Kept until { $time }
console-reserve-leave = Keep for later
console-reserve-more = { $count } more. Search to find them.
console-reserve-name = Name
console-reserve-none = No reservations found
console-reserve-none-hint = To keep tickets for somebody who pays later, fill the cart and choose Reserve.
console-reserve-open = Reservation for { $name }. Changes to the tickets are saved immediately.
console-reserve-phone = Phone
console-reserve-tickets =
    { $count ->
        [one] { $count } ticket
       *[other] { $count } tickets
    }
console-reserve-title = Reservations
console-reserve-until = Collect by
console-reserve-until-hint = The venue’s time. Uncollected seats are then released.
console-sell-change = Change due
console-sell-clear = Clear the cart
console-sell-collectable = Reservations can still be collected.
console-sell-comp = Complimentary
console-sell-comp-confirm =
    { $count ->
        [one] Issue { $count } complimentary ticket
       *[other] Issue { $count } complimentary tickets
    }
console-sell-early = The public sale has not opened. You can already sell house seats, or select Complimentary to give any seat away.
console-sell-keys = Keys: 1–9 for the quantity, then the cash amount or C for card, then Enter. Esc starts again.
console-sell-keys-sold = Keys: P prints the tickets, R prints the receipt, and Enter continues.
console-sell-quantity = Other quantity
console-sell-queue = This event has a waiting room. While people are waiting, you can only sell house seats and reservations, and issue complimentary tickets.
console-sell-short = Still to pay
console-sell-tendered = Cash received
console-sell-tendered-bad = Enter the cash as an amount of at least { $amount }, or leave it empty.
console-sell-types = Type of all tickets
console-sell-voucher = Gift voucher or card
console-sell-voucher-another = Add another gift card
console-sell-voucher-bad = This voucher is used up, reserved or blocked, or is not valid for this performance. Correct or remove its code.
console-sell-voucher-remove = Remove this card
console-sell-voucher-twice = This gift card is already in the list. Remove its code from the field.
