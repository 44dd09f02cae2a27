# Shop instances, inside nodes or separate: whether a buyer can buy.
groups:
  - name: onsale-shop
    interval: 15s
    rules:
      - alert: ShopCannotSell
        expr: avg_over_time(onsale_shop_can_sell[1m]) < 0.5
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "The shop on {{ $labels.instance }} cannot sell"
          runbook_url: "{{ $externalURL }}/user/shop-cannot-sell.md"
      - alert: ShopDown
        expr: up{job="onsale-shop"} == 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "The shop on {{ $labels.instance }} is down or unreachable"
          runbook_url: "{{ $externalURL }}/user/shop-cannot-sell.md"
      - alert: ShopStepsFailing
        expr: >-
          (sum by (instance, step) (increase(onsale_shop_steps_total{outcome="failed"}[5m])) >= 3)
          > 0.25 * sum by (instance, step) (increase(onsale_shop_steps_total{outcome=~"ok|failed"}[5m]))
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "Purchases on {{ $labels.instance }} fail at the {{ $labels.step }} step"
          runbook_url: "{{ $externalURL }}/user/shop-errors.md"
      - alert: ShopErrors
        expr: >-
          (sum by (instance, method, route) (increase(onsale_shop_requests_total{status="5xx"}[2m])) >= 5)
          > 0.1 * sum by (instance, method, route) (increase(onsale_shop_requests_total[2m]))
        for: 150s
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.method }} {{ $labels.route }} fails in the shop on {{ $labels.instance }}"
          runbook_url: "{{ $externalURL }}/user/shop-errors.md"
      - alert: ShopSlow
        expr: >-
          (sum by (instance, method, route) (increase(onsale_shop_request_seconds_count[2m])) >= 5)
          > sum by (instance, method, route) (increase(onsale_shop_request_seconds_bucket{le="2.5"}[2m])) / 0.9
        for: 150s
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.method }} {{ $labels.route }} is slow in the shop on {{ $labels.instance }}"
          runbook_url: "{{ $externalURL }}/user/shop-errors.md"
