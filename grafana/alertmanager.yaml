# Example Alertmanager configuration: `alertmanager --config.file=grafana/alertmanager.yaml`.
# Replace the three URLs with those of your pager, your ticket system and your dead man's switch.
route:
  receiver: tickets
  group_by: [alertname]
  group_wait: 10s
  routes:
    - matchers: [alertname="Watchdog"]
      receiver: dead-man
      group_wait: 0s
      group_interval: 1m
      repeat_interval: 1m
    - matchers: [severity="page"]
      receiver: pager
      repeat_interval: 30m
inhibit_rules:
  # A frozen sale is also unresponsive.
  - source_matchers: [alertname="SaleFrozen"]
    target_matchers: [alertname="SaleSilent"]
    equal: [instance]
  # A shop that cannot sell also fails its buyers.
  - source_matchers: [alertname="ShopCannotSell"]
    target_matchers: [alertname=~"ShopStepsFailing|ShopErrors|ShopSlow"]
    equal: [instance]
  # An alert that pages suppresses the ticket for the same problem.
  - source_matchers: [alertname=~"DiskNearlyFull|DiskFull"]
    target_matchers: [alertname="DiskFilling"]
    equal: [instance]
  - source_matchers: [alertname="SellErrorsBurnFast"]
    target_matchers: [alertname="SellErrorsBurnSlow"]
  - source_matchers: [alertname="SlowAnswersBurnFast"]
    target_matchers: [alertname="SlowAnswersBurnSlow"]
receivers:
  - name: pager
    webhook_configs:
      - url: http://127.0.0.1:9095/pager
  - name: tickets
    webhook_configs:
      - url: http://127.0.0.1:9095/tickets
  # This service must page you when it has received nothing for five minutes.
  - name: dead-man
    webhook_configs:
      - url: http://127.0.0.1:9095/dead-man
