"""Waiting rooms: who comes, who is let in, who goes."""

from board import FOLLOWS, NO_ALARM, Why, above, below, board, panel

EVENTS = "onsale_queue_visitor_events_total"
HERE = 'instance=~"$node"'
SIZE = 'size=~"$size",' + HERE


def rate(event):
    return f'sum(rate({EVENTS}{{{SIZE},event="{event}"}}[$__rate_interval]))'


def share(part, of):
    """Of those of whom it is known by now."""
    return (f'sum(rate({EVENTS}{{{SIZE},event="{part}"}}[2m]))'
            f' / sum(rate({EVENTS}{{{SIZE},event=~"{of}"}}[2m]))')


RATIO = "onsale_queue_wait_ratio"
FOLLOWED = "onsale_queue_waits_followed_total"


def waits_up_to(ratio):
    """The share of waits that were at most so many times what was told."""
    return f'sum(rate({RATIO}_bucket{{le="{ratio}"}}[5m])) / sum(rate({RATIO}_count[5m]))'


def quantile(of, histogram):
    return f"histogram_quantile({of}, sum by (le) (rate({histogram}_bucket[5m])))"


BOARD = board("onsale-waiting-room", "Waiting room", "Arrivals, admissions and wait estimates.", [
    panel("Is any waiting room stalled?", "0.",
          [("sum(onsale_queue_stalled_rooms)", "stalled")],
          steps=above(red=1), runbook="queue-stalled", kind="stat", width=6, height=5),
    panel("Is any room closed after its opening time?",
          "0: no room awaits its beacon, is paused, or has a sale that is not open.",
          [("sum by (why) (onsale_queue_held_up_rooms)", "{{why}}")],
          steps=above(red=1), runbook="room-held-up", kind="stat", width=6, height=5),
    panel("What state are the rooms in?",
          "Gathering before the opening time and open after it. Paused only on purpose.",
          [("sum by (state) (onsale_queue_rooms{%s})" % SIZE, "{{state}}")], kind="stat", width=6, height=5,
          steps=Why("every state can be normal"), runbook="queue-stalled"),
    panel("What is a new visitor's estimated wait?",
          "Counts down once arrivals stop. No data means that visitors are waiting and none is admitted.",
          [("max(onsale_queue_expected_wait_seconds{%s} >= 0) or on () sum(onsale_queue_visitors{%s,state=\"waiting\"}) == 0" % (SIZE, SIZE),
            "longest of all rooms")],
          unit="s", kind="stat", width=6, height=5, runbook="outflow-below-target",
          steps=Why("it depends on the event")),
    panel("How many visitors are waiting or active?", "Waiting falls, and active (at_the_desk) stays steady.",
          [("sum by (state) (onsale_queue_visitors{%s})" % SIZE, "{{state}}")], width=12, runbook="queue-stalled",
          steps=FOLLOWS),
    panel("Is the admission rate on target?", "Admitted follows the target, and the target is below capacity.",
          [(rate("released"), "admitted"),
           ("sum(onsale_queue_outflow_target_per_second{%s})" % SIZE, "target"),
           ("sum(onsale_queue_capacity_per_second{%s})" % SIZE, "capacity")],
          unit="ops", width=12, runbook="outflow-below-target", steps=Why("compare with the target")),
    panel("How fast do visitors join?", "Peaks before the opening time, then declines.",
          [(rate("joined"), "joined"),
           (rate("left"), "left"),
           (rate("removed"), "removed")],
          unit="ops", steps=FOLLOWS, runbook=NO_ALARM),
    panel("What share of admitted visitors takes tickets?", "Most. Admission control adapts to this share.",
          [(share("served", "served|no_show"), "took tickets")],
          unit="percentunit", steps=below(yellow=0.5, red=0.2), runbook="nothing-sold"),
    panel("What share leaves before being admitted?", "Under 10%.",
          [(share("left", "left|released"), "left")], unit="percentunit",
          steps=above(yellow=0.1), runbook=NO_ALARM),
    panel("Are wait estimates accurate?", "Most waits are between 80% and 125% of the estimate.",
          [(f"{waits_up_to(1.25)} - {waits_up_to(0.8)}", "as estimated"),
           (waits_up_to(0.8), "shorter"),
           (f"1 - {waits_up_to(1.25)}", "longer")],
          unit="percentunit", steps=Why("see the next two panels"), runbook="outflow-below-target"),
    panel("How far off are wait estimates?", "The median is under a minute, or more when waits last hours.",
          [(quantile(0.5, "onsale_queue_wait_error_seconds"), "p50"),
           (quantile(0.9, "onsale_queue_wait_error_seconds"), "p90")],
          unit="s", steps=above(yellow=300, red=900), runbook="outflow-below-target"),
    panel("How many waits exceed the p90 estimate?", "About 10%.",
          [(f'sum(rate(onsale_queue_waits_beyond_p90_total[5m])) / sum(rate({FOLLOWED}{{fate="let_in"}}[5m]))', "share of admitted visitors")],
          unit="percentunit", steps=above(yellow=0.2, red=0.4), runbook="outflow-below-target"),
    panel("What happens to visitors who got an estimate?",
          "Nearly all are admitted. Only their waits are compared with the estimate.",
          [(f"sum by (fate) (rate({FOLLOWED}[5m]))", "{{fate}}")], unit="ops", steps=FOLLOWS,
          runbook="outflow-below-target"),
    panel("How long does an admission round take?", "Under 250 ms, which is the interval between rounds.",
          [(quantile(0.5, "onsale_queue_look_seconds"), "p50"),
           (quantile(0.99, "onsale_queue_look_seconds"), "p99")],
          unit="s", steps=above(yellow=0.25, red=1), runbook="queue-stalled"),
    panel("Are admission rounds overdue?", "0. Otherwise the log or the sale is too slow.",
          [("sum(onsale_queue_looks_due)", "due")], steps=above(yellow=4, red=16), runbook="queue-stalled"),
    panel("How busy is the waiting room API?",
          "Joins in the lobby, claims after the opening time, and status reads throughout.",
          [("sum by (method) (rate(onsale_rpc_requests_total{%s,method=~\"join|join_many|status|status_many|claim|leave|proof\"}[$__rate_interval]))" % HERE, "{{method}}")],
          unit="reqps", width=12, steps=FOLLOWS, runbook="calls-shed"),
    panel("What is the waiting room API's latency?", "p99 is under 100 ms.",
          [("histogram_quantile(0.99, sum by (le, method) (rate(onsale_rpc_seconds_bucket{%s,method=~\"join|join_many|status|status_many|claim\"}[$__rate_interval])))" % HERE, "{{method}}, p99")],
          unit="s", steps=above(yellow=0.1, red=0.25), width=12, runbook="slow-answers-burn"),
])
