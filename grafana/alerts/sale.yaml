# What must never be true of a sale, and what stops one.
groups:
  - name: onsale-sales
    interval: 15s
    rules:
      - alert: SeatsOversold
        expr: max_over_time(onsale_sale_oversold_seats[5m]) > 0
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} leads a sale with more seats given out than there are"
          runbook_url: "{{ $externalURL }}/user/seats-oversold.md"
      - alert: SaleFrozen
        expr: onsale_sale_frozen > 0
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} has a frozen sale: it sells nothing until it is released"
          runbook_url: "{{ $externalURL }}/user/sale-frozen.md"
      - alert: SaleSilent
        expr: onsale_sale_silent > 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} leads sales that have answered nothing for a minute"
          runbook_url: "{{ $externalURL }}/user/sale-silent.md"
      - alert: NothingSold
        expr: >-
          sum by (size) (increase(onsale_sale_orders_placed_total[5m])) == 0
          and sum by (size) (min_over_time(onsale_queue_visitors{state="at_the_desk"}[5m])) >= 10
          and sum by (size) (increase(onsale_queue_visitor_events_total{event="released"}[10m])) >= 50
          and sum by (size) (max_over_time(onsale_queue_outflow_target_per_second[10m])) > 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "Seats are free and visitors are at the desk, and nobody has bought for five minutes ({{ $labels.size }} events)"
          runbook_url: "{{ $externalURL }}/user/nothing-sold.md"
      - alert: MoneyUnmatched
        expr: sum(onsale_sale_payments{state="unmatched"}) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value }} orders have money that fits them in no way: somebody has to look"
          runbook_url: "{{ $externalURL }}/user/money-unmatched.md"
      - alert: RefundsStuck
        expr: sum(onsale_sale_payments{state="refund_due"}) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "Money of {{ $value }} orders has not gone back for ten minutes"
          runbook_url: "{{ $externalURL }}/user/money-unmatched.md"
      - alert: ActorFailed
        expr: increase(onsale_sale_actors_failed_total[15m]) > 0
        labels:
          severity: page
        annotations:
          summary: "An actor of {{ $labels.instance }} has ended by a fault of its own"
          runbook_url: "{{ $externalURL }}/user/actor-failed.md"
      - alert: CallsShed
        expr: >-
          sum(rate(onsale_gateway_busy_calls_total[1m]))
          / (sum(rate(onsale_gateway_calls_total[1m])) + sum(rate(onsale_gateway_busy_calls_total[1m]))) > 0.05
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: More than 5 of 100 calls are told that the node is busy
          runbook_url: "{{ $externalURL }}/user/calls-shed.md"
      - alert: ShedByPressure
        expr: max_over_time(onsale_shed_classes{by="pressure"}[30s]) > 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} sheds calls, because its checkouts suffer"
          runbook_url: "{{ $externalURL }}/user/shedding.md"
      - alert: ShedByHand
        expr: max(onsale_shed_classes{by="hand"}) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "An operator has the cluster shed calls"
          runbook_url: "{{ $externalURL }}/user/shedding.md"
      - alert: BreakerOpen
        expr: max by (kind) (onsale_breakers_open) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "Calls to a {{ $labels.kind }} service are put off"
          runbook_url: "{{ $externalURL }}/user/breaker-open.md"
      - alert: ReleaseReturned
        expr: max(onsale_releases{state="returned"}) > 0
        labels:
          severity: ticket
        annotations:
          summary: "A released behaviour was switched off, because its buyers fared worse"
          runbook_url: "{{ $externalURL }}/user/release-returned.md"
      - alert: BooksUneven
        expr: sum(onsale_office_ledger_imbalance) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "The books miss zero by {{ $value }} minor units"
          runbook_url: "{{ $externalURL }}/user/books-uneven.md"
      - alert: UnusualOrders
        expr: sum(onsale_office_waiting{reason="unusual_order"}) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value }} unusual orders wait for somebody to look at them"
          runbook_url: "{{ $externalURL }}/user/office-waits.md"
      - alert: LeaseOverdue
        expr: sum(onsale_office_waiting{reason="overdue_lease"}) > 0
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value }} box offices have not reported since their lease ended"
          runbook_url: "{{ $externalURL }}/user/office-waits.md"
      - alert: LettersRefused
        expr: sum(onsale_office_waiting{reason="refused_letter"}) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value }} webhooks or notices were refused by their receiver"
          runbook_url: "{{ $externalURL }}/user/office-waits.md"
      - alert: PostBehind
        expr: max(onsale_office_post_behind_seconds) > 3600
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "A webhook or notice has waited for {{ $value }} seconds"
          runbook_url: "{{ $externalURL }}/user/office-waits.md"
