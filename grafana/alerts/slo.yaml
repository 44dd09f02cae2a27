# Service level objectives for hold, confirm (checkout) and join, each measured separately: 99.9% of calls get a
# decision, and 99% get a response within 250 ms. Calls are counted, not batches. BUSY has its own alert, CallsShed.
# The windows are short because an on-sale lasts minutes. The fast alerts fire at a rate that would spend a month's
# error budget in two days, and the slow alerts in five.
groups:
  - name: onsale-objectives
    interval: 15s
    rules:
      - record: onsale:answers:rate5m
        expr: sum(rate(onsale_gateway_answered_calls_total{entry=~"unary|session"}[5m]))
      - record: onsale:answers_by_command:rate5m
        expr: sum by (command) (rate(onsale_gateway_answered_calls_total{entry=~"unary|session",command=~"hold|confirm|join"}[5m]))
      - record: onsale:sell_errors:ratio_rate1m
        expr: >-
          sum by (command) (rate(onsale_gateway_undecided_calls_total{entry=~"unary|session",command=~"hold|confirm|join",ending=~"no_leader|deadline_passed|sale_frozen|disk_full|unknown"}[1m]))
          / sum by (command) (rate(onsale_gateway_answered_calls_total{entry=~"unary|session",command=~"hold|confirm|join"}[1m]))
      - record: onsale:sell_errors:ratio_rate5m
        expr: >-
          sum by (command) (rate(onsale_gateway_undecided_calls_total{entry=~"unary|session",command=~"hold|confirm|join",ending=~"no_leader|deadline_passed|sale_frozen|disk_full|unknown"}[5m]))
          / sum by (command) (rate(onsale_gateway_answered_calls_total{entry=~"unary|session",command=~"hold|confirm|join"}[5m]))
      - record: onsale:sell_errors:ratio_rate30m
        expr: >-
          sum by (command) (rate(onsale_gateway_undecided_calls_total{entry=~"unary|session",command=~"hold|confirm|join",ending=~"no_leader|deadline_passed|sale_frozen|disk_full|unknown"}[30m]))
          / sum by (command) (rate(onsale_gateway_answered_calls_total{entry=~"unary|session",command=~"hold|confirm|join"}[30m]))
      - record: onsale:slow_answers:ratio_rate1m
        expr: >-
          1 - sum by (command) (rate(onsale_gateway_answer_seconds_bucket{entry=~"unary|session",command=~"hold|confirm|join",le="0.25"}[1m]))
          / sum by (command) (rate(onsale_gateway_answer_seconds_count{entry=~"unary|session",command=~"hold|confirm|join"}[1m]))
      - record: onsale:slow_answers:ratio_rate5m
        expr: >-
          1 - sum by (command) (rate(onsale_gateway_answer_seconds_bucket{entry=~"unary|session",command=~"hold|confirm|join",le="0.25"}[5m]))
          / sum by (command) (rate(onsale_gateway_answer_seconds_count{entry=~"unary|session",command=~"hold|confirm|join"}[5m]))
      - record: onsale:slow_answers:ratio_rate30m
        expr: >-
          1 - sum by (command) (rate(onsale_gateway_answer_seconds_bucket{entry=~"unary|session",command=~"hold|confirm|join",le="0.25"}[30m]))
          / sum by (command) (rate(onsale_gateway_answer_seconds_count{entry=~"unary|session",command=~"hold|confirm|join"}[30m]))

      - alert: SellErrorsBurnFast
        expr: >-
          onsale:sell_errors:ratio_rate5m > 14.4 * 0.001
          and onsale:sell_errors:ratio_rate1m > 14.4 * 0.001
          and onsale:answers_by_command:rate5m > 0.5
        labels:
          severity: page
        annotations:
          summary: "Calls to {{ $labels.command }} are failing at 14 times the rate that the SLO allows"
          runbook_url: "{{ $externalURL }}/user/sell-errors-burn.md"
      - alert: SellErrorsBurnSlow
        expr: >-
          onsale:sell_errors:ratio_rate30m > 6 * 0.001
          and onsale:sell_errors:ratio_rate5m > 6 * 0.001
          and onsale:answers_by_command:rate5m > 0.5
        labels:
          severity: ticket
        annotations:
          summary: "Calls to {{ $labels.command }} are failing at 6 times the rate that the SLO allows"
          runbook_url: "{{ $externalURL }}/user/sell-errors-burn.md"
      - alert: SlowAnswersBurnFast
        expr: >-
          onsale:slow_answers:ratio_rate5m > 14.4 * 0.01
          and onsale:slow_answers:ratio_rate1m > 14.4 * 0.01
          and onsale:answers_by_command:rate5m > 0.5
        labels:
          severity: page
        annotations:
          summary: "More than 14% of {{ $labels.command }} calls take over 250 ms"
          runbook_url: "{{ $externalURL }}/user/slow-answers-burn.md"
      - alert: SlowAnswersBurnSlow
        expr: >-
          onsale:slow_answers:ratio_rate30m > 6 * 0.01
          and onsale:slow_answers:ratio_rate5m > 6 * 0.01
          and onsale:answers_by_command:rate5m > 0.5
        labels:
          severity: ticket
        annotations:
          summary: "More than 6% of {{ $labels.command }} calls take over 250 ms"
          runbook_url: "{{ $externalURL }}/user/slow-answers-burn.md"
