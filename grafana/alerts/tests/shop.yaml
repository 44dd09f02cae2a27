# When the shop's alerts fire, and when they do not.
rule_files:
  - ../shop.yaml
evaluation_interval: 15s
tests:
  - name: "ShopCannotSell: probes fail after ten minutes"
    interval: 15s
    input_series:
      - series: 'onsale_shop_can_sell{instance="n1"}'
        values: '1x40 0x40'
    alert_rule_test:
      - eval_time: 12m
        alertname: ShopCannotSell
        exp_alerts:
          - exp_labels: {severity: page, instance: "n1"}
            exp_annotations:
              summary: "The shop on n1 cannot sell"
              runbook_url: /user/shop-cannot-sell.md
  - name: "ShopCannotSell: an occasional probe succeeds"
    interval: 15s
    input_series:
      - series: 'onsale_shop_can_sell{instance="n1"}'
        values: '0 0 0 1 0 0 0 1 0 0'
    alert_rule_test:
      - eval_time: 2m
        alertname: ShopCannotSell
        exp_alerts:
          - exp_labels: {severity: page, instance: "n1"}
            exp_annotations:
              summary: "The shop on n1 cannot sell"
              runbook_url: /user/shop-cannot-sell.md
  - name: "ShopCannotSell: the instance starts"
    interval: 15s
    input_series:
      - series: 'onsale_shop_can_sell{instance="n1"}'
        values: '0 0 1x20'
    alert_rule_test:
      - eval_time: 1m
        alertname: ShopCannotSell
        exp_alerts: []
  - name: "ShopDown: the instance has stopped"
    interval: 15s
    input_series:
      - series: 'up{instance="n1",job="onsale-shop"}'
        values: '1 0x20'
    alert_rule_test:
      - eval_time: 2m
        alertname: ShopDown
        exp_alerts:
          - exp_labels: {severity: page, instance: "n1", job: "onsale-shop"}
            exp_annotations:
              summary: "The shop on n1 is down or unreachable"
              runbook_url: /user/shop-cannot-sell.md
  - name: "ShopDown: the instance restarts"
    interval: 15s
    input_series:
      - series: 'up{instance="n1",job="onsale-shop"}'
        values: '1 0 0 1x20'
    alert_rule_test:
      - eval_time: 30s
        alertname: ShopDown
        exp_alerts: []
  - name: "ShopStepsFailing: every basket fails after ten busy minutes"
    interval: 15s
    input_series:
      - series: 'onsale_shop_steps_total{instance="n1",step="basket",outcome="ok"}'
        values: '0+100x40 4000x40'
      - series: 'onsale_shop_steps_total{instance="n1",step="basket",outcome="failed"}'
        values: '0x40 100+100x40'
    alert_rule_test:
      - eval_time: 13m
        alertname: ShopStepsFailing
        exp_alerts:
          - exp_labels: {severity: page, instance: "n1", step: "basket"}
            exp_annotations:
              summary: "Purchases on n1 fail at the basket step"
              runbook_url: /user/shop-errors.md
  - name: "ShopStepsFailing: the event is sold out and overloaded"
    interval: 15s
    input_series:
      - series: 'onsale_shop_steps_total{instance="n1",step="basket",outcome="refused"}'
        values: '0+100x40'
      - series: 'onsale_shop_steps_total{instance="n1",step="basket",outcome="busy"}'
        values: '0+100x40'
      - series: 'onsale_shop_steps_total{instance="n1",step="basket",outcome="failed"}'
        values: '0x10 1x30'
    alert_rule_test:
      - eval_time: 5m
        alertname: ShopStepsFailing
        exp_alerts: []
  - name: "ShopStepsFailing: a few fail in a rush"
    interval: 15s
    input_series:
      - series: 'onsale_shop_steps_total{instance="n1",step="basket",outcome="ok"}'
        values: '0+100x40'
      - series: 'onsale_shop_steps_total{instance="n1",step="basket",outcome="failed"}'
        values: '0+2x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: ShopStepsFailing
        exp_alerts: []
  - name: "ShopErrors: one route fails beside many cached pages"
    interval: 15s
    input_series:
      - series: 'onsale_shop_requests_total{instance="n1",method="GET",route="/orders",status="5xx"}'
        values: '0+2x40'
      - series: 'onsale_shop_requests_total{instance="n1",method="GET",route="/",status="2xx"}'
        values: '0+9000x40'
    alert_rule_test:
      - eval_time: 4m
        alertname: ShopErrors
        exp_alerts:
          - exp_labels: {severity: page, instance: "n1", method: "GET", route: "/orders"}
            exp_annotations:
              summary: "GET /orders fails in the shop on n1"
              runbook_url: /user/shop-errors.md
  - name: "ShopErrors: one burst during an election"
    interval: 15s
    input_series:
      - series: 'onsale_shop_requests_total{instance="n1",method="GET",route="/orders",status="5xx"}'
        values: '0 0 500x40'
      - series: 'onsale_shop_requests_total{instance="n1",method="GET",route="/orders",status="2xx"}'
        values: '0+10x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: ShopErrors
        exp_alerts: []
  - name: "ShopSlow: half of the requests are slow"
    interval: 15s
    input_series:
      - series: 'onsale_shop_request_seconds_count{instance="n1",method="GET",route="/orders"}'
        values: '0+10x40'
      - series: 'onsale_shop_request_seconds_bucket{instance="n1",method="GET",route="/orders",le="2.5"}'
        values: '0+5x40'
    alert_rule_test:
      - eval_time: 4m
        alertname: ShopSlow
        exp_alerts:
          - exp_labels: {severity: ticket, instance: "n1", method: "GET", route: "/orders"}
            exp_annotations:
              summary: "GET /orders is slow in the shop on n1"
              runbook_url: /user/shop-errors.md
  - name: "ShopSlow: one in a hundred is slow"
    interval: 15s
    input_series:
      - series: 'onsale_shop_request_seconds_count{instance="n1",method="GET",route="/orders"}'
        values: '0+100x40'
      - series: 'onsale_shop_request_seconds_bucket{instance="n1",method="GET",route="/orders",le="2.5"}'
        values: '0+99x40'
    alert_rule_test:
      - eval_time: 4m
        alertname: ShopSlow
        exp_alerts: []
