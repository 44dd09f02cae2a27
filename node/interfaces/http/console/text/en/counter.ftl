console-exchange-departure = Departure
console-exchange-missing_tickets =
    { $count ->
        [one] Choose { $count } more new ticket.
       *[other] Choose { $count } more new tickets.
    }
console-sell-add_on = Add-on for any ticket
console-sell-add_ons = Add-ons
console-sell-add_ons-linked = These orders belong together. Refund an add-on before its ticket. If a manager refunds or voids the ticket, its unused add-ons are refunded too.
console-sell-add_ons-sell = Sell add-ons
console-sell-available = { $count } left
console-sell-comma = ,{ " " }
console-sell-count =
    { $count ->
        [one] { $count } ticket
       *[other] { $count } tickets
    }
console-sell-empty-products = Choose a quantity, or add products one at a time.
console-sell-for_order = Add-ons for order { $number }
console-sell-for_order-hint = Each qualifying ticket allows one of each add-on.
console-sell-for_order-none = There are no more add-ons for these tickets.
console-sell-from = From
console-sell-includes = Includes { $names }
console-sell-map = Choose seats on the map
console-sell-product = Product
console-sell-requires = Add-on for { $names }
console-sell-season = Season ticket
console-sell-to = To
