console-column-email = Email
console-column-phone = Phone
console-customer-at = Date
console-customer-contact = Contact
console-customer-correct = Correct email address
console-customer-correct-hint = All orders and awaited payments move to this address. Their tickets get new codes and are sent again. The old links and codes stop working, except those of gift cards from the counter. The old address is unsubscribed from campaigns.
console-customer-correct-keep = Keep the ticket codes: the old address is this customer's too
console-customer-correct-unchanged = Saved. Reported orders, gifts, reservations and places in lists keep the old address ({ $count }).
console-customer-disowned = Reported as not theirs
console-customer-erase-hint = This erases the personal data of { $addresses } in all of this organiser's events. The orders stay valid, but real-name tickets no longer pass the ID check. This cannot be undone.
console-customer-history = History
console-customer-history-more = Older items are not shown. Find them under Orders.
console-customer-kind-awaited_payment = Awaiting payment
console-customer-kind-basket = Unpaid basket
console-customer-kind-cancelled_order = Refunded or exchanged
console-customer-kind-gift = Gift
console-customer-kind-order = Paid
console-customer-kind-queue = Waiting room
console-customer-kind-reminder = On-sale reminder
console-customer-kind-reservation = Reservation
console-customer-kind-waiting_list = Waiting list
console-customer-merge = Merge a duplicate
console-customer-merge-access = The owner of { $email } will be able to use the tickets of both, and to export or erase their data. Merge only if you are sure that they are one person.
console-customer-merge-choose = Choose
console-customer-merge-confirm = Merge
console-customer-merge-hint = { $duplicate } becomes part of { $kept }. The duplicate keeps access to its own orders, and gains none.
console-customer-merge-none = No other customer matches.
console-customer-merged = Merged with { $addresses }
console-customer-open = Customer history
console-customer-organiser = Organiser
console-customer-separate = Undo merges
console-customer-separate-hint = Each merged address becomes a separate customer again, with its own orders. Order links that were already opened keep working.
console-customer-test = Test
console-customers-incomplete = Some customers or orders may be missing, because some data is unavailable or is still being read. Reload the page shortly.
console-customers-more = There are more matches. Add a word to narrow the search.
console-customers-none = No customers found
console-customers-none-hint = A buyer appears here after giving an email address or a phone number.
console-customers-none-search = Enter whole words of a name, an email address or a phone number.
console-customers-search = Name, email or phone
console-customers-total =
    { $count ->
        [one] { $count } customer
       *[other] { $count } customers
    }
console-page-customers = Customers
console-problem-UNKNOWN_CUSTOMER = Customer not found
