console-accounting-basis = Dates refer to
console-accounting-basis-performance = Performances
console-accounting-basis-transaction = Transactions
console-accounting-breakdown = Breakdown
console-accounting-by-day = By day
console-accounting-by-event = By performance
console-accounting-by-month = By month
console-accounting-commission = Partners' commission
console-accounting-day = Day
console-accounting-discounts = Discounts, already deducted
console-accounting-empty = No transactions
console-accounting-empty-all = Show all time
console-accounting-empty-hint = Sales and refunds appear here with their tax, fees and discounts.
console-accounting-event = Performance
console-accounting-events =
    { $count ->
        [one] { $count } event
       *[other] { $count } events
    }
console-accounting-events-all = All events
console-accounting-fee_income = Fee income
console-accounting-gross = Gross
console-accounting-method = Amounts come from the ledger. A refund counts on the day it was made, in the venue's time zone, and includes lost chargebacks. A voucher counts when it is spent. Imported orders are not counted as sales, but their refunds are deducted.
console-accounting-mode = Money
console-accounting-mode-real = Real
console-accounting-mode-test = Test mode
console-accounting-month = Month
console-accounting-net = Net
console-accounting-of-event = Accounting for this event
console-accounting-of-series = Accounting for the series
console-accounting-organiser = Organiser
console-accounting-organiser-all = All
console-accounting-part-net = What the net consists of
console-accounting-part-notes = For information
console-accounting-part-revenue = From sales to net
console-accounting-performances = Performances: { $days }
console-accounting-period = Period
console-accounting-period-all = All time
console-accounting-period-last-month = Last month
console-accounting-period-last-quarter = Last quarter
console-accounting-period-last-year = Last year
console-accounting-period-month = This month
console-accounting-period-quarter = This quarter
console-accounting-period-year = This year
console-accounting-pick = Choose events
console-accounting-pick-hint = If you select none, the report covers all events.
console-accounting-pick-many = Select at most { $count } events. For more, select none and limit the report by the dates of the performances.
console-accounting-platform_discounts = Platform-funded discounts
console-accounting-empty-test = Show test sales
console-accounting-provider_fees = Provider fees, not deducted
console-accounting-refunds = Refunds
console-accounting-reversed = The period ends before it starts. Check the two dates.
console-accounting-sales = Sales
console-accounting-series = { $name }, all { $count } performances
console-accounting-show = Show report
console-accounting-summary = Summary
console-accounting-summary-in = Summary in { $currency }
console-accounting-tax = Tax
console-accounting-test = These events are in test mode. Their amounts are never added to real ones.
console-accounting-ticket_income = Ticket income
console-accounting-transactions = Transactions: { $days }
console-accounting-voucher_change = Change in unspent vouchers
console-column-discount = Discount
console-column-fees = Fees
console-column-tax = Tax
console-report-until = Period
console-report-until-closed = Period ending { $time }
console-report-until-usual = Open period
console-revenue = Revenue
console-revenue-chart = Revenue by day
console-revenue-days = Last { $count } days
console-revenue-down = Down { $percent } on the week before
console-revenue-hint = With tax and fees, less refunds.
console-revenue-none = Nothing was sold in the last { $count } days.
console-revenue-pace = Sales pace
console-revenue-pace-full = { $count } sold in 7 days · on course to sell out
console-revenue-pace-hint = The next performances, if they keep selling as they do.
console-revenue-pace-none = No net sales in 7 days
console-revenue-pace-share = { $count } sold in 7 days · on course for { $percent }
console-revenue-rate = Tickets per day
console-revenue-sold = { $percent } sold
console-revenue-tickets =
    { $count ->
        [one] { $count } ticket
       *[other] { $count } tickets
    }
console-revenue-today = Today
console-revenue-up = Up { $percent } on the week before
