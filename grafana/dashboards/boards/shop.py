"""What buyers get from the shop. Nothing is filtered by node, so that instances of `onsale shop` count too."""

from board import FOLLOWS, NO_ALARM, above, below, board, panel

ROUTE = "{{method}} {{route}}"


def rate(selector: str, labels: str) -> str:
    return f"sum by ({labels}) (rate({selector}[$__rate_interval]))"


BOARD = board("onsale-shop", "Shop", "Whether buyers can buy, where they stop, and how the shop responds.", [
    panel("Can each instance sell?", "1 on every instance.",
          [('onsale_shop_can_sell or up{job="onsale-shop"} == 0', "{{instance}}")],
          kind="stat", width=12, steps=below(red=1), runbook="shop-cannot-sell"),
    panel("Why can an instance not sell?", "Empty, except for a few seconds after a start.",
          [("onsale_shop_problem == 1", "{{instance}}: {{reason}}")],
          width=12, steps=above(red=1), runbook="shop-cannot-sell"),
    panel("How far do buyers get?", "Payments and confirmations follow baskets. A reloaded page counts again.",
          [(rate('onsale_shop_steps_total{outcome="ok"}', "step"), "{{step}}")],
          unit="ops", width=12, steps=FOLLOWS, runbook="nothing-sold"),
    panel("Which steps do not succeed?", "None fails. Busy means overload, and refused means sold out or bad input.",
          [(rate('onsale_shop_steps_total{outcome!="ok"}', "step, outcome") + " > 0", "{{step}} {{outcome}}")],
          unit="ops", width=12, steps=FOLLOWS, runbook="shop-errors"),
    panel("Which routes do buyers request?", "Mostly cached pages and the waiting room.",
          [(rate("onsale_shop_requests_total", "method, route") + " > 0", ROUTE)],
          unit="reqps", stacked=True, steps=FOLLOWS, runbook=NO_ALARM),
    panel("Which routes fail?", "No route returns 5xx.",
          [(rate('onsale_shop_requests_total{status="5xx"}', "method, route") + " / "
            + rate("onsale_shop_requests_total", "method, route"), ROUTE)],
          unit="percentunit", steps=above(red=0.1), runbook="shop-errors"),
    panel("Which routes are slowest?", "p90 of uncached responses is under 1 s.",
          [(f"topk(5, histogram_quantile(0.9, {rate('onsale_shop_request_seconds_bucket', 'le, method, route')}))",
            ROUTE)],
          unit="s", steps=above(yellow=1, red=2.5), runbook="shop-errors"),
    panel("How does the shop respond?", "Mostly 2xx and 3xx. 5xx means that buyers see an error or are asked to wait.",
          [(rate("onsale_shop_responses_total", "status"), "{{status}}")],
          unit="reqps", width=12, stacked=True, steps=FOLLOWS, runbook="shop-errors"),
    panel("Which calls does the shop make?", "Follows joins and checkouts, not page views or the length of a queue.",
          [(rate("onsale_shop_engine_calls_total", "method"), "{{method}}")],
          unit="reqps", width=12, stacked=True, steps=FOLLOWS, runbook=NO_ALARM),
])
