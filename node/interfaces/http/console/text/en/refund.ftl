console-exchange-best = Best available
console-exchange-code = Promo code
console-exchange-code-hint = Another date has its own prices and discounts. A shared code’s discount carries over without the code.
console-exchange-confirm =
    { $count ->
        [one] Exchange { $count } ticket
       *[other] Exchange { $count } tickets
    }
console-exchange-currency = This performance is not sold in the order's currency. Choose another, or refund the tickets and sell new ones.
console-exchange-done = Tickets exchanged
console-exchange-done-hint = The old tickets no longer work. Print the new ones from the new order.
console-exchange-done-open = Open the new order
console-exchange-method = Payment method
console-exchange-missing =
    { $count ->
        [one] Select { $count } more seat.
       *[other] Select { $count } more seats.
    }
console-exchange-new = New seats
console-exchange-open = Exchange
console-exchange-override = Override the policy: no deadline and no fee
console-exchange-performance = Performance
console-exchange-same = Same date, other seats
console-exchange-title = Exchange tickets
console-problem-EXCHANGE_UNEVEN = Select as many new seats as old tickets
console-problem-NOT_RETURNABLE = The terms do not allow this
console-problem-ORDER_DISPUTED = The payment is disputed
console-problem-PAYMENT_OPEN = A payment or exchange is in progress
console-problem-TICKET_GIVEN_AWAY = A ticket was given to someone else
console-refund-all = All tickets
console-refund-back = return { $amount }
console-refund-cancel =
    { $count ->
        [one] Cancel { $count } ticket without a refund
       *[other] Cancel { $count } tickets without a refund
    }
console-refund-confirm =
    { $count ->
        [one] Refund { $count } ticket
       *[other] Refund { $count } tickets
    }
console-refund-done-back = Pay { $amount } back to the buyer ({ $method }).
console-refund-done-take = Take { $amount } from the buyer ({ $method }).
console-refund-later = Collect later
console-refund-line-counter = To pay back at the counter
console-refund-line-due = The buyer pays
console-refund-line-kept = Retained under the policy
console-refund-line-new = New tickets
console-refund-line-nothing = Nothing to pay or refund
console-refund-line-online = Back to the online payment or voucher
console-refund-line-paid = Value of the selected tickets
console-refund-method = Pay back by
console-refund-reason-hint = Only staff see this. It is erased with the buyer's personal data.
console-refund-select = Select at least one ticket.
console-refund-take = take { $amount }
console-refund-terms = Refund terms
console-refund-terms-full = In full
console-refund-terms-full-hint = Overrides the policy and refunds fees too. A reason is required.
console-refund-terms-none = No refund
console-refund-terms-none-hint = The tickets stop working, and the buyer gets no money back. A reason is required.
console-refund-terms-policy = By the policy
console-refund-terms-policy-hint = The terms of the purchase apply. If the remaining tickets lose a group discount, the refund is smaller.
console-refund-title = Refund tickets
console-refund-used = Checked in
console-refund-void = Void sale
console-refund-void-hint = Undoes the whole sale, including its fees. The tickets stop working immediately.
