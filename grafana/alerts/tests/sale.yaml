# When alarms about sales fire, and when they do not.
rule_files:
  - ../sale.yaml
evaluation_interval: 15s
tests:
  - name: "SeatsOversold: one seat too many, seen once"
    interval: 15s
    input_series:
      - series: 'onsale_sale_oversold_seats{instance="n1",job="onsale"}'
        values: '0 0 1 0 0 0 0 0 0'
    alert_rule_test:
      - eval_time: 2m
        alertname: SeatsOversold
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 leads a sale that is oversold"
              runbook_url: /user/seats-oversold.md
  - name: "SeatsOversold: none"
    interval: 15s
    input_series:
      - series: 'onsale_sale_oversold_seats{instance="n1",job="onsale"}'
        values: '0x40'
    alert_rule_test:
      - eval_time: 2m
        alertname: SeatsOversold
        exp_alerts: []
  - name: "SaleFrozen: one is frozen"
    interval: 15s
    input_series:
      - series: 'onsale_sale_frozen{instance="n1",job="onsale"}'
        values: '0 0 1 1 1'
    alert_rule_test:
      - eval_time: 1m
        alertname: SaleFrozen
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 has a frozen sale: it sells nothing until it is released"
              runbook_url: /user/sale-frozen.md
  - name: "SaleFrozen: it was released"
    interval: 15s
    input_series:
      - series: 'onsale_sale_frozen{instance="n1",job="onsale"}'
        values: '0 1 1 0 0 0 0 0 0'
    alert_rule_test:
      - eval_time: 2m
        alertname: SaleFrozen
        exp_alerts: []
  - name: "SaleSilent: two give no figures for two minutes"
    interval: 15s
    input_series:
      - series: 'onsale_sale_silent{instance="n1",job="onsale"}'
        values: '2x40'
    alert_rule_test:
      - eval_time: 3m
        alertname: SaleSilent
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "n1 leads sales that have not responded for a minute"
              runbook_url: /user/sale-silent.md
  - name: "SaleSilent: for a moment only"
    interval: 15s
    input_series:
      - series: 'onsale_sale_silent{instance="n1",job="onsale"}'
        values: '0 0 2 2 0 0 0 0 0 0 0 0 0'
    alert_rule_test:
      - eval_time: 3m
        alertname: SaleSilent
        exp_alerts: []
  - name: "NothingSold: partners stop calling seven minutes before"
    interval: 15s
    input_series:
      - series: 'onsale_sale_orders_placed_total{size="middle",instance="n1",job="onsale"}'
        values: '0+40x32 1280x60'
      - series: 'onsale_queue_visitors{state="at_the_desk",size="middle",instance="n1",job="onsale"}'
        values: '40x100'
      - series: 'onsale_queue_visitor_events_total{event="released",size="middle",instance="n1",job="onsale"}'
        values: '0+30x100'
      - series: 'onsale_queue_outflow_target_per_second{size="middle",instance="n1",job="onsale"}'
        values: '2x100'
    alert_rule_test:
      - eval_time: 15m
        alertname: NothingSold
        exp_alerts:
          - exp_labels:
              severity: page
              size: "middle"
            exp_annotations:
              summary: "No orders for five minutes, although visitors are admitted and seats are available (middle events)"
              runbook_url: /user/nothing-sold.md
  - name: "NothingSold: a sale that sells"
    interval: 15s
    input_series:
      - series: 'onsale_sale_orders_placed_total{size="middle",instance="n1",job="onsale"}'
        values: '0+1x100'
      - series: 'onsale_queue_visitors{state="at_the_desk",size="middle",instance="n1",job="onsale"}'
        values: '40x100'
      - series: 'onsale_queue_visitor_events_total{event="released",size="middle",instance="n1",job="onsale"}'
        values: '0+30x100'
      - series: 'onsale_queue_outflow_target_per_second{size="middle",instance="n1",job="onsale"}'
        values: '2x100'
    alert_rule_test:
      - eval_time: 15m
        alertname: NothingSold
        exp_alerts: []
  - name: "NothingSold: four minutes after the doors have opened"
    interval: 15s
    input_series:
      - series: 'onsale_sale_orders_placed_total{size="middle",instance="n1",job="onsale"}'
        values: '0x100'
      - series: 'onsale_queue_visitors{state="at_the_desk",size="middle",instance="n1",job="onsale"}'
        values: '0x44 40x60'
      - series: 'onsale_queue_visitor_events_total{event="released",size="middle",instance="n1",job="onsale"}'
        values: '0x44 0+30x60'
      - series: 'onsale_queue_outflow_target_per_second{size="middle",instance="n1",job="onsale"}'
        values: '0x44 2x60'
    alert_rule_test:
      - eval_time: 15m
        alertname: NothingSold
        exp_alerts: []
  - name: "NothingSold: sold out, and many wait for what comes back"
    interval: 15s
    input_series:
      - series: 'onsale_sale_orders_placed_total{size="middle",instance="n1",job="onsale"}'
        values: '0+40x32 1280x60'
      - series: 'onsale_queue_visitors{state="at_the_desk",size="middle",instance="n1",job="onsale"}'
        values: '40x100'
      - series: 'onsale_queue_visitor_events_total{event="released",size="middle",instance="n1",job="onsale"}'
        values: '0+30x32 960x60'
      - series: 'onsale_queue_outflow_target_per_second{size="middle",instance="n1",job="onsale"}'
        values: '2x12 0x90'
    alert_rule_test:
      - eval_time: 15m
        alertname: NothingSold
        exp_alerts: []
  - name: "NothingSold: few visitors, who think for long"
    interval: 15s
    input_series:
      - series: 'onsale_sale_orders_placed_total{size="middle",instance="n1",job="onsale"}'
        values: '0x100'
      - series: 'onsale_queue_visitors{state="at_the_desk",size="middle",instance="n1",job="onsale"}'
        values: '12x100'
      - series: 'onsale_queue_visitor_events_total{event="released",size="middle",instance="n1",job="onsale"}'
        values: '0+1x100'
      - series: 'onsale_queue_outflow_target_per_second{size="middle",instance="n1",job="onsale"}'
        values: '1x100'
    alert_rule_test:
      - eval_time: 15m
        alertname: NothingSold
        exp_alerts: []
  - name: "ActorFailed: one fails"
    interval: 15s
    input_series:
      - series: 'onsale_sale_actors_failed_total{instance="n1",job="onsale"}'
        values: '0 0 0 1 1 1 1 1 1 1 1 1 1'
    alert_rule_test:
      - eval_time: 3m
        alertname: ActorFailed
        exp_alerts:
          - exp_labels:
              severity: page
              instance: "n1"
              job: "onsale"
            exp_annotations:
              summary: "An actor on n1 has crashed"
              runbook_url: /user/actor-failed.md
  - name: "ActorFailed: one failed an hour ago"
    interval: 15s
    input_series:
      - series: 'onsale_sale_actors_failed_total{instance="n1",job="onsale"}'
        values: '0 1 1x240'
    alert_rule_test:
      - eval_time: 60m
        alertname: ActorFailed
        exp_alerts: []
  - name: "CallsShed: one call in ten is told to come again"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_busy_calls_total{instance="n1",job="onsale"}'
        values: '0+100x40'
      - series: 'onsale_gateway_calls_total{to="here",instance="n1",job="onsale"}'
        values: '0+900x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: CallsShed
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "More than 5% of calls return BUSY"
              runbook_url: /user/calls-shed.md
  - name: "CallsShed: one call in a hundred is"
    interval: 15s
    input_series:
      - series: 'onsale_gateway_busy_calls_total{instance="n1",job="onsale"}'
        values: '0+10x40'
      - series: 'onsale_gateway_calls_total{to="here",instance="n1",job="onsale"}'
        values: '0+990x40'
    alert_rule_test:
      - eval_time: 5m
        alertname: CallsShed
        exp_alerts: []
  - name: "ShedByPressure: one moment of it, then shedding that comes and goes"
    interval: 15s
    input_series:
      - series: 'onsale_shed_classes{by="pressure",instance="n1",job="onsale"}'
        values: '0x13 3 0x12 1 0 1 0 1 0 1 0 1 0 1 0'
    alert_rule_test:
      - eval_time: 4m
        alertname: ShedByPressure
        exp_alerts: []
      - eval_time: 9m
        alertname: ShedByPressure
        exp_alerts:
          - exp_labels:
              severity: page
              by: pressure
              instance: n1
              job: onsale
            exp_annotations:
              summary: "n1 is shedding load because calls wait too long for CPU time"
              runbook_url: /user/shedding.md
  - name: "ShedByHand: for half a minute, then for good"
    interval: 15s
    input_series:
      - series: 'onsale_shed_classes{by="hand",instance="n1",job="onsale"}'
        values: '0x14 2 2 0x10 2x20'
    alert_rule_test:
      - eval_time: 4m
        alertname: ShedByHand
        exp_alerts: []
      - eval_time: 9m
        alertname: ShedByHand
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "An operator has turned on load shedding"
              runbook_url: /user/shedding.md
  - name: "BreakerOpen: a hiccup, then an outage"
    interval: 15s
    input_series:
      - series: 'onsale_breakers_open{kind="payment",instance="n1",job="onsale"}'
        values: '0x14 1 1 0x10 1x20'
    alert_rule_test:
      - eval_time: 4m
        alertname: BreakerOpen
        exp_alerts: []
      - eval_time: 9m
        alertname: BreakerOpen
        exp_alerts:
          - exp_labels:
              severity: ticket
              kind: payment
            exp_annotations:
              summary: "A circuit breaker of kind payment is open, so calls are deferred"
              runbook_url: /user/breaker-open.md
  - name: "ReleaseReturned: none, then one"
    interval: 15s
    input_series:
      - series: 'onsale_releases{state="returned",instance="n1",job="onsale"}'
        values: '0x30 1x20'
    alert_rule_test:
      - eval_time: 4m
        alertname: ReleaseReturned
        exp_alerts: []
      - eval_time: 9m
        alertname: ReleaseReturned
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "A feature flag was rolled back because its buyers had more failed or slow calls"
              runbook_url: /user/release-returned.md
  - name: "MoneyUnmatched: a cent was missing"
    interval: 15s
    input_series:
      - series: 'onsale_sale_payments{instance="n1",job="onsale",size="small",state="unmatched"}'
        values: '0 1x20'
    alert_rule_test:
      - eval_time: 2m
        alertname: MoneyUnmatched
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "1 orders have unmatched payments that need review"
              runbook_url: /user/money-unmatched.md
  - name: "RefundsStuck: a provider that does not answer"
    interval: 15s
    input_series:
      - series: 'onsale_sale_payments{instance="n1",job="onsale",size="small",state="refund_due"}'
        values: '3x60'
    alert_rule_test:
      - eval_time: 9m
        alertname: RefundsStuck
        exp_alerts: []
      - eval_time: 11m
        alertname: RefundsStuck
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "Refunds have been pending for ten minutes (3 orders)"
              runbook_url: /user/money-unmatched.md
  - name: "RefundsStuck: silent while a cancelled event is refunded, and fires for what remains"
    interval: 1m
    input_series:
      - series: 'onsale_sale_payments{instance="n1",job="onsale",size="large",state="refund_due"}'
        values: '28002-1400x20 2x15'
    alert_rule_test:
      - eval_time: 19m
        alertname: RefundsStuck
        exp_alerts: []
      - eval_time: 34m
        alertname: RefundsStuck
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "Refunds have been pending for ten minutes (2 orders)"
              runbook_url: /user/money-unmatched.md
  - name: "ProviderDifferences, ProviderUnread: every node reports the same ones"
    interval: 15s
    input_series:
      - series: 'onsale_provider_differences{instance="n1",job="onsale"}'
        values: '0 2x40'
      - series: 'onsale_provider_differences{instance="n2",job="onsale"}'
        values: '0 2x40'
      - series: 'onsale_provider_unread_accounts{instance="n1",job="onsale"}'
        values: '0 1x40'
    alert_rule_test:
      - eval_time: 30s
        alertname: ProviderDifferences
        exp_alerts: []
      - eval_time: 2m
        alertname: ProviderDifferences
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "The records of the payment providers differ from Onsale's in 2 cases"
              runbook_url: /user/provider-differences.md
      - eval_time: 2m
        alertname: ProviderUnread
        exp_alerts: []
      - eval_time: 6m
        alertname: ProviderUnread
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "1 payment accounts cannot be compared with their providers"
              runbook_url: /user/provider-differences.md
  - name: "PaymentsUnconfirmed: a key loses a permission and gets it back"
    interval: 1m
    input_series:
      - series: 'onsale_provider_failing_accounts{instance="n1",job="onsale",work="payment"}'
        values: '0x4 1x4 0x4'
      - series: 'onsale_provider_failing_accounts{instance="n1",job="onsale",work="refund"}'
        values: '1x14'
    alert_rule_test:
      - eval_time: 6m
        alertname: PaymentsUnconfirmed
        exp_alerts: []
      - eval_time: 8m
        alertname: PaymentsUnconfirmed
        exp_alerts:
          - exp_labels:
              severity: page
            exp_annotations:
              summary: "Payments cannot be read at their provider, so buyers may have paid without getting tickets"
              runbook_url: /user/payments-unconfirmed.md
      - eval_time: 11m
        alertname: PaymentsUnconfirmed
        exp_alerts: []
  - name: "PaymentWebhooksRejected: one account fails while others work"
    interval: 1m
    input_series:
      - series: 'onsale_provider_webhooks_total{instance="n1",job="onsale",outcome="accepted"}'
        values: '0+500x70'
      - series: 'onsale_provider_webhooks_total{instance="n1",job="onsale",outcome="rejected"}'
        values: '0x4 1x65'
    alert_rule_test:
      - eval_time: 4m
        alertname: PaymentWebhooksRejected
        exp_alerts: []
      - eval_time: 6m
        alertname: PaymentWebhooksRejected
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "Payment webhooks were rejected in the last hour, so disputes and refunds may go unnoticed"
              runbook_url: /user/webhooks-rejected.md
      - eval_time: 67m
        alertname: PaymentWebhooksRejected
        exp_alerts: []
  - name: "MoneyUnmatched: refunds are no such money"
    interval: 15s
    input_series:
      - series: 'onsale_sale_payments{instance="n1",job="onsale",size="small",state="unmatched"}'
        values: '0x20'
      - series: 'onsale_sale_payments{instance="n1",job="onsale",size="small",state="refund_due"}'
        values: '2x20'
    alert_rule_test:
      - eval_time: 3m
        alertname: MoneyUnmatched
        exp_alerts: []
  - name: "BooksUneven: fires while it lasts"
    interval: 15s
    input_series:
      - series: 'onsale_office_ledger_imbalance{instance="n1",job="onsale"}'
        values: '0 3x50 0x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: BooksUneven
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "The ledger is unbalanced by 3 minor units"
              runbook_url: /user/books-uneven.md
      - eval_time: 15m
        alertname: BooksUneven
        exp_alerts: []
  - name: "UnusualOrders: fires while it lasts"
    interval: 15s
    input_series:
      - series: 'onsale_office_waiting{instance="n1",job="onsale",reason="unusual_order"}'
        values: '0 3x50 0x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: UnusualOrders
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "3 unusual orders need review"
              runbook_url: /user/office-waits.md
      - eval_time: 15m
        alertname: UnusualOrders
        exp_alerts: []
  - name: "LeaseOverdue: fires while it lasts"
    interval: 15s
    input_series:
      - series: 'onsale_office_waiting{instance="n1",job="onsale",reason="overdue_lease"}'
        values: '0 3x50 0x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: LeaseOverdue
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "3 box offices have not reported since their lease ended"
              runbook_url: /user/office-waits.md
      - eval_time: 15m
        alertname: LeaseOverdue
        exp_alerts: []
  - name: "LettersRefused: fires while it lasts"
    interval: 15s
    input_series:
      - series: 'onsale_office_waiting{instance="n1",job="onsale",reason="refused_letter"}'
        values: '0 3x50 0x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: LettersRefused
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "3 webhooks or notifications were rejected by their destination"
              runbook_url: /user/office-waits.md
      - eval_time: 15m
        alertname: LettersRefused
        exp_alerts: []
  - name: "TransactionsStuck: fires while it lasts"
    interval: 15s
    input_series:
      - series: 'onsale_protocol_oldest_pending_seconds{instance="n1",job="onsale"}'
        values: '0 400x20 200x20'
      - series: 'onsale_protocol_oldest_pending_seconds{instance="n2",job="onsale"}'
        values: '200x42'
    alert_rule_test:
      - eval_time: 3m
        alertname: TransactionsStuck
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "Work between events has been waiting for 400 seconds"
              runbook_url: /user/transactions-stuck.md
      - eval_time: 8m
        alertname: TransactionsStuck
        exp_alerts: []
  - name: "TransactionDiscrepancies: fires while it lasts"
    interval: 15s
    input_series:
      - series: 'onsale_protocol_discrepancies{instance="n1",job="onsale"}'
        values: '0 2x20 0x20'
      - series: 'onsale_protocol_discrepancies{instance="n2",job="onsale"}'
        values: '0x42'
    alert_rule_test:
      - eval_time: 3m
        alertname: TransactionDiscrepancies
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "2 discrepancies between events need manual correction"
              runbook_url: /user/transaction-discrepancies.md
      - eval_time: 8m
        alertname: TransactionDiscrepancies
        exp_alerts: []
  - name: "PostBehind: fires while it lasts"
    interval: 15s
    input_series:
      - series: 'onsale_office_post_behind_seconds{instance="n1",job="onsale"}'
        values: '0 4000x50 0x20'
    alert_rule_test:
      - eval_time: 12m
        alertname: PostBehind
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "A webhook or notification has been undelivered for 4000 seconds"
              runbook_url: /user/office-waits.md
      - eval_time: 15m
        alertname: PostBehind
        exp_alerts: []
  - name: "Uploads: either quota fires, and a repair has half an hour"
    interval: 1m
    input_series:
      - series: 'onsale_uploads_stored_bytes{instance="n1",job="onsale"}'
        values: '95x15 50x30'
      - series: 'onsale_uploads_quota_bytes{instance="n1",job="onsale"}'
        values: '100x46'
      - series: 'onsale_uploads_fullest_organiser_ratio{instance="n1",job="onsale"}'
        values: '0.5x20 0.95x25'
      - series: 'onsale_uploads_missing_files{instance="n1",job="onsale"}'
        values: '3x46'
    alert_rule_test:
      - eval_time: 12m
        alertname: UploadQuotaNearlyUsed
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "Uploads use over 90% of a quota"
              runbook_url: /user/uploads.md
      - eval_time: 18m
        alertname: UploadQuotaNearlyUsed
        exp_alerts: []
      - eval_time: 35m
        alertname: UploadQuotaNearlyUsed
        exp_alerts:
          - exp_labels:
              severity: ticket
            exp_annotations:
              summary: "Uploads use over 90% of a quota"
              runbook_url: /user/uploads.md
      - eval_time: 20m
        alertname: UploadFilesMissing
        exp_alerts: []
      - eval_time: 35m
        alertname: UploadFilesMissing
        exp_alerts:
          - exp_labels:
              severity: ticket
              instance: n1
            exp_annotations:
              summary: "n1 lacks 3 uploaded files"
              runbook_url: /user/uploads.md
  - name: "EmailNotSent: fires until an email is accepted"
    interval: 15s
    input_series:
      - series: 'onsale_notification_attempts_total{instance="n1",job="onsale",kind="email",outcome="unavailable"}'
        values: '0+1x100'
      - series: 'onsale_notification_attempts_total{instance="n1",job="onsale",kind="email",outcome="delivered"}'
        values: '0x80 1x20'
    alert_rule_test:
      - eval_time: 18m
        alertname: EmailNotSent
        exp_alerts:
          - exp_labels:
              severity: page
              instance: n1
            exp_annotations:
              summary: "n1 cannot send email, so buyers do not get their tickets"
              runbook_url: /user/email-not-sent.md
      - eval_time: 23m
        alertname: EmailNotSent
        exp_alerts: []
