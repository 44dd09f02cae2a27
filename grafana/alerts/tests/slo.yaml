# When the objectives are spent too fast, and when not.
rule_files:
  - ../slo.yaml
evaluation_interval: 15s
tests:
  - name: "SellErrorsBurnFast: one call in twenty finds no leader"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x40'
      - series: 'onsale_gateway_undecided_calls_total{entry="session",command="confirm",ending="no_leader",instance="n1",job="onsale"}'
        values: '0+15x40'
    alert_rule_test:
      - eval_time: 6m
        alertname: SellErrorsBurnFast
        exp_alerts:
          - exp_labels:
              severity: page
              command: "confirm"
            exp_annotations:
              summary: "Calls to confirm are failing at 14 times the rate that the SLO allows"
              runbook_url: /user/sell-errors-burn.md
  - name: "SellErrorsBurnFast: one call in a thousand does"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+3000x40'
      - series: 'onsale_gateway_undecided_calls_total{entry="session",command="confirm",ending="no_leader",instance="n1",job="onsale"}'
        values: '0+3x40'
    alert_rule_test:
      - eval_time: 6m
        alertname: SellErrorsBurnFast
        exp_alerts: []
  - name: "SellErrorsBurnFast: busy is no failure"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x40'
      - series: 'onsale_gateway_undecided_calls_total{entry="session",command="confirm",ending="busy",instance="n1",job="onsale"}'
        values: '0+200x40'
    alert_rule_test:
      - eval_time: 6m
        alertname: SellErrorsBurnFast
        exp_alerts: []
  - name: "SellErrorsBurnFast: it was bad and is over"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x40'
      - series: 'onsale_gateway_undecided_calls_total{entry="session",command="confirm",ending="unknown",instance="n1",job="onsale"}'
        values: '0+150x20 3000+0x20'
    alert_rule_test:
      - eval_time: 8m
        alertname: SellErrorsBurnFast
        exp_alerts: []
  - name: "SellErrorsBurnSlow: one call in a hundred is unknown for half an hour"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x200'
      - series: 'onsale_gateway_undecided_calls_total{entry="session",command="confirm",ending="unknown",instance="n1",job="onsale"}'
        values: '0+3x200'
    alert_rule_test:
      - eval_time: 40m
        alertname: SellErrorsBurnSlow
        exp_alerts:
          - exp_labels:
              severity: ticket
              command: "confirm"
            exp_annotations:
              summary: "Calls to confirm are failing at 6 times the rate that the SLO allows"
              runbook_url: /user/sell-errors-burn.md
  - name: "SellErrorsBurnSlow: one call in five hundred is"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+1000x200'
      - series: 'onsale_gateway_undecided_calls_total{entry="session",command="confirm",ending="unknown",instance="n1",job="onsale"}'
        values: '0+2x200'
    alert_rule_test:
      - eval_time: 40m
        alertname: SellErrorsBurnSlow
        exp_alerts: []
  - name: "SellErrorsBurnSlow: a failure at night, of one call an hour"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+0.01x200'
      - series: 'onsale_gateway_undecided_calls_total{entry="session",command="confirm",ending="no_leader",instance="n1",job="onsale"}'
        values: '0+0.01x200'
    alert_rule_test:
      - eval_time: 40m
        alertname: SellErrorsBurnSlow
        exp_alerts: []
  - name: "SlowAnswersBurnFast: one answer in four is slow"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x200'
      - series: 'onsale_gateway_answer_seconds_bucket{entry="session",command="confirm",le="0.25",instance="n1",job="onsale"}'
        values: '0+225x40'
      - series: 'onsale_gateway_answer_seconds_count{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x40'
    alert_rule_test:
      - eval_time: 6m
        alertname: SlowAnswersBurnFast
        exp_alerts:
          - exp_labels:
              severity: page
              command: "confirm"
            exp_annotations:
              summary: "More than 14% of confirm calls take over 250 ms"
              runbook_url: /user/slow-answers-burn.md
  - name: "SlowAnswersBurnFast: one answer in fifty is slow"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x200'
      - series: 'onsale_gateway_answer_seconds_bucket{entry="session",command="confirm",le="0.25",instance="n1",job="onsale"}'
        values: '0+294x40'
      - series: 'onsale_gateway_answer_seconds_count{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x40'
    alert_rule_test:
      - eval_time: 6m
        alertname: SlowAnswersBurnFast
        exp_alerts: []
  - name: "SlowAnswersBurnSlow: one answer in ten is slow"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x200'
      - series: 'onsale_gateway_answer_seconds_bucket{entry="session",command="confirm",le="0.25",instance="n1",job="onsale"}'
        values: '0+270x200'
      - series: 'onsale_gateway_answer_seconds_count{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x200'
    alert_rule_test:
      - eval_time: 40m
        alertname: SlowAnswersBurnSlow
        exp_alerts:
          - exp_labels:
              severity: ticket
              command: "confirm"
            exp_annotations:
              summary: "More than 6% of confirm calls take over 250 ms"
              runbook_url: /user/slow-answers-burn.md
  - name: "SlowAnswersBurnSlow: one answer in fifty is slow"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x200'
      - series: 'onsale_gateway_answer_seconds_bucket{entry="session",command="confirm",le="0.25",instance="n1",job="onsale"}'
        values: '0+294x200'
      - series: 'onsale_gateway_answer_seconds_count{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+300x200'
    alert_rule_test:
      - eval_time: 40m
        alertname: SlowAnswersBurnSlow
        exp_alerts: []
  - name: "SellErrorsBurnFast: checkouts fail, and holds are so many that all calls together hardly do"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="hold",instance="n1",job="onsale"}'
        values: '0+30000x40'
      - series: 'onsale_gateway_undecided_calls_total{entry="session",command="hold",ending="no_leader",instance="n1",job="onsale"}'
        values: '0x40'
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="confirm",instance="n1",job="onsale"}'
        values: '0+60x40'
      - series: 'onsale_gateway_undecided_calls_total{entry="session",command="confirm",ending="no_leader",instance="n1",job="onsale"}'
        values: '0+60x40'
    alert_rule_test:
      - eval_time: 6m
        alertname: SellErrorsBurnFast
        exp_alerts:
          - exp_labels:
              severity: page
              command: "confirm"
            exp_annotations:
              summary: "Calls to confirm are failing at 14 times the rate that the SLO allows"
              runbook_url: /user/sell-errors-burn.md
  - name: "SellErrorsBurnFast: holds fail and nobody confirms"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="unary",command="hold",instance="n1",job="onsale"}'
        values: '0+300x40'
      - series: 'onsale_gateway_undecided_calls_total{entry="unary",command="hold",ending="deadline_passed",instance="n1",job="onsale"}'
        values: '0+300x40'
      - series: 'onsale_gateway_answered_calls_total{entry="unary",command="confirm",instance="n1",job="onsale"}'
        values: '0x40'
      - series: 'onsale_gateway_undecided_calls_total{entry="unary",command="confirm",ending="deadline_passed",instance="n1",job="onsale"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 6m
        alertname: SellErrorsBurnFast
        exp_alerts:
          - exp_labels:
              severity: page
              command: "hold"
            exp_annotations:
              summary: "Calls to hold are failing at 14 times the rate that the SLO allows"
              runbook_url: /user/sell-errors-burn.md
  - name: "SlowAnswersBurnFast: other calls are slow, holds and checkouts are not"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_answered_calls_total{entry="session",command="other",instance="n1",job="onsale"}'
        values: '0+300x40'
      - series: 'onsale_gateway_answer_seconds_bucket{entry="session",command="other",le="0.25",instance="n1",job="onsale"}'
        values: '0x40'
      - series: 'onsale_gateway_answer_seconds_count{entry="session",command="other",instance="n1",job="onsale"}'
        values: '0+300x40'
    alert_rule_test:
      - eval_time: 6m
        alertname: SlowAnswersBurnFast
        exp_alerts: []
