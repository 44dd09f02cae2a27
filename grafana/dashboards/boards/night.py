"""One screen for the night: is it safe, is it selling, is it fair."""

from board import FOLLOWS, NO_ALARM, Why, above, below, board, panel, row

SIZE = 'size=~"$size",instance=~"$node"'
CALLS = 'entry=~"unary|session",instance=~"$node"'
FORESEEN = "sum(onsale_forecast_sold_seats{%s,ahead=\"1m\",bound=\"%%s\"} offset 1m)" % SIZE


def rate(name, labels=SIZE):
    return "sum(rate(%s{%s}[$__rate_interval]))" % (name, labels)


def tile(title, good, targets, steps, runbook):
    return panel(title, good, targets, steps=steps, runbook=runbook, kind="stat", width=4, height=3)


def view(title, good, targets, **more):
    return panel(title, good, targets, width=6, height=6, **more)


def answers(of):
    return "histogram_quantile(%s, sum by (le) (rate(onsale_gateway_answer_seconds_bucket{%s}[$__rate_interval])))" % (of, CALLS)


BOARD = board("onsale-night", "On-sale overview", "Safety, sales and fairness on one screen.", [
    row("Is it safe?"),
    tile("Is any seat oversold?", "Always 0.",
         [("max(onsale_sale_oversold_seats)", "oversold seats")], above(red=1), "seats-oversold"),
    tile("Do all replicas agree?", "0: no replica is stopped or disputed.",
         [("sum(onsale_node_stopped_groups) + sum(onsale_node_disputed_groups)", "replicas that differ")],
         above(red=1), "replicas-differ"),
    tile("Is any sale frozen?", "0.", [("max(onsale_sale_frozen)", "frozen")], above(red=1), "sale-frozen"),
    tile("Does every group have a leader?", "1.",
         [("min(sum by (group) (onsale_raft_leader))", "fewest leaders in a group")], below(red=1),
         "group-without-leader"),
    tile("Is any node missing?", "0 down and 0 not ready.",
         [("count(up{job=\"onsale\"}) - sum(up{job=\"onsale\"})", "down"),
          ("count(up{job=\"onsale\"}) - (sum(onsale_node_ready) or 0 * count(up{job=\"onsale\"}))", "not ready")],
         above(red=1), "node-down"),
    tile("Which alerts are firing?", "None. No data means that alert rules are not being evaluated, not even Watchdog.",
         [("count by (alertname) (ALERTS{alertstate=\"firing\",alertname!=\"Watchdog\"})"
           " or on () label_replace(0 * count(ALERTS{alertname=\"Watchdog\",alertstate=\"firing\"}),"
           " \"alertname\", \"nothing\", \"\", \"\")", "{{alertname}}")],
         above(red=1), "README"),
    row("Is it selling?"),
    view("How fast are seats sold and held?",
         "Sold follows held within a minute or two. Neither drops to 0 while seats are available.",
         [(rate("onsale_sale_seats_sold_total"), "sold"), (rate("onsale_sale_seats_held_total"), "held")],
         unit="ops", steps=FOLLOWS, runbook="nothing-sold"),
    view("How many seats are sold?", "Sold grows, held stays small, and available (free) shrinks.",
         [("sum by (state) (onsale_sale_seats{%s})" % SIZE, "{{state}}")], stacked=True,
         steps=Why("it depends on the venue's size"), runbook="nothing-sold"),
    view("Do sales match the forecast?",
         "Sold stays inside the band forecast a minute earlier. Otherwise something has changed.",
         [("sum(onsale_sale_seats{%s,state=\"sold\"})" % SIZE, "sold"),
          (FORESEEN % "likely", "forecast a minute ago"),
          (FORESEEN % "low", "p10"),
          (FORESEEN % "high", "p90"),
          ("sum(onsale_forecast_sold_seats{%s,ahead=\"10m\",bound=\"likely\"})" % SIZE, "in ten minutes"),
          ("sum(onsale_forecast_sold_by_close_seats{%s,bound=\"likely\"})" % SIZE, "at close")],
         steps=Why("compare with the forecast band"), runbook="nothing-sold"),
    view("When will the last event sell out?", "Counts down in real time.",
         [("max by (bound) (onsale_forecast_sell_out_seconds{%s} >= 0)" % SIZE, "{{bound}}")], unit="s",
         steps=Why("it depends on the event"), runbook=NO_ALARM),
    view("How many holds become orders?", "Paid is far above expired.",
         [(rate("onsale_sale_holds_placed_total"), "held"),
          (rate("onsale_sale_orders_placed_total"), "paid"),
          (rate("onsale_sale_holds_expired_total"), "expired"),
          (rate("onsale_sale_holds_released_total"), "released"),
          (rate("onsale_sale_orders_cancelled_total"), "cancelled")],
         unit="ops", steps=FOLLOWS, runbook="nothing-sold"),
    view("Why are requests rejected?",
         "Seats are taken or not adjacent at the peak, and sold out at the end. The reason bug never appears.",
         [("topk(8, sum by (reason) (rate(onsale_sale_refusals_total{%s}[$__rate_interval])) > 0)" % SIZE, "{{reason}}")],
         unit="ops", stacked=True, steps=FOLLOWS, runbook="nothing-sold"),
    view("How long do partners wait?", "p99 is under 250 ms.",
         [(answers(0.5), "p50"), (answers(0.99), "p99")],
         unit="s", steps=above(yellow=0.1, red=0.25), runbook="slow-answers-burn"),
    view("What is the SLO burn rate?", "Under 1. An alert pages at 14.4.",
         [("onsale:sell_errors:ratio_rate5m / 0.001", "{{command}} errors"),
          ("onsale:slow_answers:ratio_rate5m / 0.01", "{{command}} slow")],
         steps=above(yellow=1, red=14.4), runbook="sell-errors-burn"),
    row("Is it fair?"),
    view("How many visitors are waiting?", "Falls steadily once the sale is open.",
         [("sum by (state) (onsale_queue_visitors{%s})" % SIZE, "{{state}}")], steps=FOLLOWS,
         runbook="queue-stalled"),
    view("Is the admission rate on target?", "Admitted follows the target.",
         [(rate("onsale_queue_visitor_events_total", SIZE + ',event="released"'), "admitted"),
          ("sum(onsale_queue_outflow_target_per_second{%s})" % SIZE, "target")],
         unit="ops", steps=Why("compare with the target"), runbook="outflow-below-target"),
    view("What do admitted visitors do?", "Most take tickets. Few leave or fail to show up.",
         [("sum by (event) (rate(onsale_queue_visitor_events_total{%s,event=~\"served|no_show|left\"}[$__rate_interval]))" % SIZE, "{{event}}")],
         unit="ops", steps=FOLLOWS, runbook="nothing-sold"),
    view("How many seats does each channel have?",
         "In line with each channel's quota and demand. None stalls while others grow.",
         [("sum by (channel) (onsale_sale_channel_seats{channel=~\"$channel\",instance=~\"$node\"})", "channel {{channel}}")],
         stacked=True, steps=Why("it depends on the channel's quota"), runbook="nothing-sold"),
])
