"""Orders: what was paid for, what was given back, through whom, and money that is not at rest."""

from board import FOLLOWS, NO_ALARM, Why, above, below, board, panel, slowest, text

HERE = 'instance=~"$node"'
SIZE = 'size=~"$size",' + HERE


def rate(name):
    return "sum(rate(onsale_sale_%s_total{%s}[$__rate_interval]))" % (name, SIZE)


# Why a confirmation is refused; the other reasons are those of holds.
LATE = "hold_expired|hold_released|hold_confirmed|unknown_hold|hold_of_another_partner"
OF_ORDERS = "order_cancelled|unknown_order|order_of_another_partner"

BOARD = board("onsale-orders", "Orders and payments", "Orders, payments, refunds, check-ins and notifications.", [
    text("**Which payments are shown.** These panels cover payments taken through a provider configured on the nodes. "
         "If a partner takes the payment itself and confirms the hold, only the order is shown. "
         "For revenue, run `onsale ctl prices earned EVENT`.", height=3),
    panel("How many orders are there?", "Paid grows during the sale, and cancelled stays far below it.",
          [("sum by (state) (onsale_sale_orders{%s})" % SIZE, "{{state}}")], steps=FOLLOWS, runbook="nothing-sold"),
    panel("Does every payment match an order?",
          "Open payments follow demand, refunds due drop to 0 within a minute, and none is unmatched.",
          [("sum by (state) (onsale_sale_payments{%s})" % SIZE, "{{state}}")], steps=FOLLOWS, runbook="money-unmatched"),
    panel("How fast are orders placed?",
          "Follows holds within a minute or two, and is above 0 while seats are available.",
          [(rate("orders_placed"), "orders"), (rate("holds_placed"), "holds")],
          unit="ops", runbook="sell-errors-burn", steps=FOLLOWS),
    panel("How many seats will be sold in the end?", "All of them, with a forecast band that narrows.",
          [("sum by (bound) (onsale_forecast_sold_by_close_seats{%s})" % SIZE, "{{bound}}"),
           ("sum(onsale_sale_seats{%s,state=\"sold\"})" % SIZE, "sold so far"),
           ("sum(onsale_sale_seats{%s})" % SIZE, "all seats")],
          steps=Why("it depends on the venue's size"), runbook=NO_ALARM),
    panel("How many orders are cancelled?", "Far fewer than are placed. A spike usually means a bulk cancellation.",
          [(rate("orders_cancelled"), "cancelled")], unit="ops",
          steps=Why("cancellations are deliberate"), runbook=NO_ALARM),
    panel("What share of finished holds is paid?", "Most. It falls when buyers cannot pay.",
          [("%s / (%s + %s + %s)" % (rate("orders_placed"), rate("orders_placed"), rate("holds_expired"),
                                     rate("holds_released")), "paid")],
          unit="percentunit", steps=below(yellow=0.5), runbook="nothing-sold"),
    panel("How many seats does an order have?", "Steady, between 1 and the limit per buyer.",
          [("%s / %s" % (rate("seats_sold"), rate("orders_placed")), "seats per order")],
          steps=Why("each event sets its own limit"), runbook=NO_ALARM),
    panel("Are parties seated together?", "Few holds are split, and few single seats are left over before the end.",
          [("sum(rate(onsale_sale_holds_split_total{%s}[$__rate_interval]))" % SIZE, "split holds per second"),
           ("sum(onsale_sale_orphan_seats{%s})" % SIZE, "isolated seats")], steps=FOLLOWS, runbook=NO_ALARM),
    panel("How are orders split by event size?", "As planned for the on-sale.",
          [("sum by (size) (onsale_sale_orders{%s,state=\"paid\"})" % SIZE, "{{size}}")], stacked=True,
          steps=FOLLOWS, runbook=NO_ALARM),
    panel("How many seats does each channel have?", "In line with each channel's quota and demand.",
          [("sum by (channel) (onsale_sale_channel_seats{%s,channel=~\"$channel\"})" % HERE, "channel {{channel}}")],
          stacked=True, steps=Why("it depends on the channel's quota"), runbook="nothing-sold"),
    panel("Why are confirmations rejected?",
          "Rarely, and because the hold expired. Other reasons suggest a bug in the shop.",
          [("sum by (reason) (rate(onsale_sale_refusals_total{%s,reason=~\"%s|%s\"}[$__rate_interval]))"
            % (SIZE, LATE, OF_ORDERS), "{{reason}}")], unit="ops", steps=FOLLOWS, runbook="nothing-sold"),
    panel("How long does a confirmation take?", "p99 is under 250 ms. Calls in sessions are on the Partners dashboard.",
          [(slowest("method=~\"confirm_hold|start_payment|cancel_order\"," + HERE), "{{method}}")],
          unit="s", steps=above(yellow=0.1, red=0.25), runbook="slow-answers-burn"),
    panel("Can orders be searched?", "The index lag is 0 or falling.",
          [("onsale_index_lag_changes{%s}" % HERE, "{{instance}} changes behind"),
           ("onsale_index_sales_missing{%s}" % HERE, "{{instance}} sales missing")],
          steps=above(red=100000), runbook="index-lag", width=12),
    panel("Is any seat in two orders?", "Always 0.",
          [("max(onsale_sale_oversold_seats)", "oversold seats")],
          steps=above(red=1), runbook="seats-oversold", kind="stat", width=4),
    panel("How fast are tickets checked in?", "Few scans are refused. Offline gates are not included.",
          [("sum by (outcome) (rate(onsale_gate_scans_total{%s}[$__rate_interval]))" % HERE, "{{outcome}}")],
          unit="ops", steps=Why("it depends on the venue's entrances"), runbook=NO_ALARM),
    panel("What happened to sold tickets?", "Most are checked in. A jump in returns means a cancelled event.",
          [("sum by (state) (onsale_office_tickets{%s})" % HERE, "{{state}}")],
          steps=Why("it depends on the venue's size"), runbook=NO_ALARM),
    panel("Does anything need manual action?", "0 for each reason.",
          [("sum by (reason) (onsale_office_waiting{%s})" % HERE, "{{reason}}")], steps=above(red=1), runbook="office-waits"),
    panel("How far behind are webhooks and notifications?", "Seconds, or under an hour after peak load.",
          [("max(onsale_office_post_behind_seconds{%s})" % HERE, "oldest")],
          unit="s", steps=above(red=3600), runbook="office-waits", width=12),
    panel("Is the ledger unbalanced?", "Always 0.",
          [("sum(onsale_office_ledger_imbalance)", "minor units")],
          steps=above(red=1), runbook="books-uneven", kind="stat", width=4),
    panel("Are emails, SMS messages and webhooks delivered?", "Almost all attempts are delivered.",
          [("sum by (kind, outcome) (rate(onsale_notification_attempts_total{%s}[$__rate_interval]))" % HERE,
            "{{kind}} {{outcome}}")],
          unit="ops", steps=Why("it depends on the number of orders"), runbook="email-not-sent", width=24),
    panel("Are payment webhooks accepted?", "Accepted webhooks follow payments, and none is rejected.",
          [("sum by (outcome) (rate(onsale_provider_webhooks_total{%s}[$__rate_interval]))" % HERE, "{{outcome}}")],
          unit="ops", steps=FOLLOWS, runbook="webhooks-rejected", width=12),
    panel("Do requests stay within the providers' limits?", "Polls give way to buyers and refunds, and HTTP 429 is rare.",
          [("sum by (priority) (rate(onsale_provider_requests_total{%s}[$__rate_interval]))" % HERE, "{{priority}}"),
           ("sum(rate(onsale_provider_rate_limited_total{%s}[$__rate_interval]))" % HERE, "HTTP 429")],
          unit="ops", steps=FOLLOWS, runbook="money-unmatched", width=12),
])
