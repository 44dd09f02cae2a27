# Waiting rooms: stalls and the admission rate.
groups:
  - name: onsale-queues
    interval: 15s
    rules:
      - alert: QueueStalled
        expr: onsale_queue_stalled_rooms > 0
        for: 15s
        labels:
          severity: page
        annotations:
          summary: "A waiting room on {{ $labels.instance }} admits nobody, although visitors are waiting and seats are available"
          runbook_url: "{{ $externalURL }}/user/queue-stalled.md"
      - alert: RoomAwaitsBeacon
        expr: onsale_queue_held_up_rooms{why="awaits_beacon"} > 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "A waiting room on {{ $labels.instance }} is past its opening time and still needs its beacon value"
          runbook_url: "{{ $externalURL }}/user/room-held-up.md"
      - alert: RoomLeftShut
        expr: sum by (instance) (onsale_queue_held_up_rooms{why=~"paused|sale_not_open"}) > 0
        for: 10m
        labels:
          severity: page
        annotations:
          summary: "A waiting room on {{ $labels.instance }} or its sale has been paused or unopened for ten minutes while visitors wait"
          runbook_url: "{{ $externalURL }}/user/room-held-up.md"
      - alert: OutflowBelowTarget
        expr: >-
          sum by (size) (rate(onsale_queue_visitor_events_total{event="released"}[2m]))
          < 0.5 * sum by (size) (avg_over_time(onsale_queue_outflow_target_per_second[2m]))
          and sum by (size) (onsale_queue_visitors{state="waiting"}) > 0
        for: 3m
        labels:
          severity: ticket
        annotations:
          summary: "Waiting rooms admit visitors at less than half of the target rate ({{ $labels.size }} events)"
          runbook_url: "{{ $externalURL }}/user/outflow-below-target.md"
