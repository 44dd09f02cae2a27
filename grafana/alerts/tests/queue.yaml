# When alarms about waiting rooms fire, and when they do not.
rule_files:
  - ../queue.yaml
evaluation_interval: 15s
tests:
  - name: "QueueStalled: one room lets nobody in"
    interval: 15s
    input_series:
      - series: 'onsale_queue_stalled_rooms{instance="n1",job="onsale"}'
        values: '1x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: QueueStalled
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "A waiting room on n1 admits nobody, although visitors are waiting and seats are available"
              runbook_url: /user/queue-stalled.md
  - name: "QueueStalled: for one look only"
    interval: 15s
    input_series:
      - series: 'onsale_queue_stalled_rooms{instance="n1",job="onsale"}'
        values: '0 1 0 0 1 0 1 0 0 1 0 1 0'
    alert_rule_test:
      - eval_time: 3m
        alertname: QueueStalled
        exp_alerts: []
  - name: "RoomAwaitsBeacon: the opening has passed"
    interval: 15s
    input_series:
      - series: 'onsale_queue_held_up_rooms{why="awaits_beacon",instance="n1",job="onsale"}'
        values: '0 0 1x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: RoomAwaitsBeacon
        exp_alerts:
          - exp_labels:
              severity: page
              why: "awaits_beacon"
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "A waiting room on n1 is past its opening time and still needs its beacon value"
              runbook_url: /user/room-held-up.md
  - name: "RoomAwaitsBeacon: the beacon came within the minute"
    interval: 15s
    input_series:
      - series: 'onsale_queue_held_up_rooms{why="awaits_beacon",instance="n1",job="onsale"}'
        values: '0 1 1 1 0x40'
      - series: 'onsale_queue_held_up_rooms{why="paused",instance="n1",job="onsale"}'
        values: '1x40'
    alert_rule_test:
      - eval_time: 1m
        alertname: RoomAwaitsBeacon
        exp_alerts: []
      - eval_time: 3m
        alertname: RoomAwaitsBeacon
        exp_alerts: []
  - name: "RoomLeftShut: a pause is forgotten"
    interval: 15s
    input_series:
      - series: 'onsale_queue_held_up_rooms{why="paused",instance="n1",job="onsale"}'
        values: '1x60'
      - series: 'onsale_queue_held_up_rooms{why="sale_not_open",instance="n1",job="onsale"}'
        values: '0x60'
    alert_rule_test:
      - eval_time: 9m
        alertname: RoomLeftShut
        exp_alerts: []
      - eval_time: 11m
        alertname: RoomLeftShut
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
            exp_annotations:
              summary: "A waiting room on n1 or its sale has been paused or unopened for ten minutes while visitors wait"
              runbook_url: /user/room-held-up.md
  - name: "RoomLeftShut: a pause of five minutes"
    interval: 15s
    input_series:
      - series: 'onsale_queue_held_up_rooms{why="paused",instance="n1",job="onsale"}'
        values: '1x20 0x60'
      - series: 'onsale_queue_held_up_rooms{why="awaits_beacon",instance="n1",job="onsale"}'
        values: '1x80'
    alert_rule_test:
      - eval_time: 12m
        alertname: RoomLeftShut
        exp_alerts: []
  - name: "OutflowBelowTarget: three a second are let in of ten, and large events are on target"
    interval: 15s
    input_series:
      - series: 'onsale_queue_visitor_events_total{event="released",size="small",instance="n1",job="onsale"}'
        values: '0+45x40'
      - series: 'onsale_queue_visitor_events_total{event="released",size="large",instance="n1",job="onsale"}'
        values: '0+1500x40'
      - series: 'onsale_queue_outflow_target_per_second{size="large",instance="n1",job="onsale"}'
        values: '100x40'
      - series: 'onsale_queue_visitors{state="waiting",size="large",instance="n1",job="onsale"}'
        values: '50000x40'
      - series: 'onsale_queue_outflow_target_per_second{size="small",instance="n1",job="onsale"}'
        values: '10x40'
      - series: 'onsale_queue_visitors{state="waiting",size="small",instance="n1",job="onsale"}'
        values: '500x40'
    alert_rule_test:
      - eval_time: 8m
        alertname: OutflowBelowTarget
        exp_alerts:
          - exp_labels:
              severity: ticket
              size: "small"
            exp_annotations:
              summary: "Waiting rooms admit visitors at less than half of the target rate (small events)"
              runbook_url: /user/outflow-below-target.md
  - name: "OutflowBelowTarget: nine a second of ten"
    interval: 15s
    input_series:
      - series: 'onsale_queue_visitor_events_total{event="released",size="small",instance="n1",job="onsale"}'
        values: '0+135x40'
      - series: 'onsale_queue_outflow_target_per_second{size="small",instance="n1",job="onsale"}'
        values: '10x40'
      - series: 'onsale_queue_visitors{state="waiting",size="small",instance="n1",job="onsale"}'
        values: '500x40'
    alert_rule_test:
      - eval_time: 8m
        alertname: OutflowBelowTarget
        exp_alerts: []
  - name: "OutflowBelowTarget: nobody waits any more"
    interval: 15s
    input_series:
      - series: 'onsale_queue_visitor_events_total{event="released",size="small",instance="n1",job="onsale"}'
        values: '100x40'
      - series: 'onsale_queue_outflow_target_per_second{size="small",instance="n1",job="onsale"}'
        values: '10x40'
      - series: 'onsale_queue_visitors{state="waiting",size="small",instance="n1",job="onsale"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 8m
        alertname: OutflowBelowTarget
        exp_alerts: []
