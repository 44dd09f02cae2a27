# Sales: invariants, payments, load shedding and notifications.
groups:
  - name: onsale-sales
    interval: 15s
    rules:
      - alert: SeatsOversold
        expr: max_over_time(onsale_sale_oversold_seats[5m]) > 0
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} leads a sale that is oversold"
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
          summary: "{{ $labels.instance }} leads sales that have not responded for a minute"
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
          summary: "No orders for five minutes, although visitors are admitted and seats are available ({{ $labels.size }} events)"
          runbook_url: "{{ $externalURL }}/user/nothing-sold.md"
      - alert: MoneyUnmatched
        expr: sum(onsale_sale_payments{state="unmatched"}) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value }} orders have unmatched payments that need review"
          runbook_url: "{{ $externalURL }}/user/money-unmatched.md"
      - alert: RefundsStuck
        # The refunds of a cancelled event can take longer at the provider's rate limit. They are not stuck while they fall.
        expr: >-
          sum(onsale_sale_payments{state="refund_due"}) > 0
          unless sum(onsale_sale_payments{state="refund_due"} offset 2m) - sum(onsale_sale_payments{state="refund_due"}) >= 100
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "Refunds have been pending for ten minutes ({{ $value }} orders)"
          runbook_url: "{{ $externalURL }}/user/money-unmatched.md"
      - alert: PaymentsUnconfirmed
        expr: max(onsale_provider_failing_accounts{work="payment"}) > 0
        for: 2m
        labels:
          severity: page
        annotations:
          summary: "Payments cannot be read at their provider, so buyers may have paid without getting tickets"
          runbook_url: "{{ $externalURL }}/user/payments-unconfirmed.md"
      - alert: ProviderDifferences
        expr: max(onsale_provider_differences) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "The records of the payment providers differ from Onsale's in {{ $value }} cases"
          runbook_url: "{{ $externalURL }}/user/provider-differences.md"
      - alert: ProviderUnread
        expr: max(onsale_provider_unread_accounts) > 0
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value }} payment accounts cannot be compared with their providers"
          runbook_url: "{{ $externalURL }}/user/provider-differences.md"
      - alert: PaymentWebhooksRejected
        expr: sum(increase(onsale_provider_webhooks_total{outcome="rejected"}[1h])) > 0
        labels:
          severity: ticket
        annotations:
          summary: "Payment webhooks were rejected in the last hour, so disputes and refunds may go unnoticed"
          runbook_url: "{{ $externalURL }}/user/webhooks-rejected.md"
      - alert: ActorFailed
        expr: increase(onsale_sale_actors_failed_total[15m]) > 0
        labels:
          severity: page
        annotations:
          summary: "An actor on {{ $labels.instance }} has crashed"
          runbook_url: "{{ $externalURL }}/user/actor-failed.md"
      - alert: CallsShed
        expr: >-
          sum(rate(onsale_gateway_busy_calls_total[1m]))
          / (sum(rate(onsale_gateway_calls_total[1m])) + sum(rate(onsale_gateway_busy_calls_total[1m]))) > 0.05
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "More than 5% of calls return BUSY"
          runbook_url: "{{ $externalURL }}/user/calls-shed.md"
      - alert: ShedByPressure
        expr: max_over_time(onsale_shed_classes{by="pressure"}[30s]) > 0
        for: 1m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} is shedding load because calls wait too long for CPU time"
          runbook_url: "{{ $externalURL }}/user/shedding.md"
      - alert: ShedByHand
        expr: max(onsale_shed_classes{by="hand"}) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "An operator has turned on load shedding"
          runbook_url: "{{ $externalURL }}/user/shedding.md"
      - alert: BreakerOpen
        expr: max by (kind) (onsale_breakers_open) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "A circuit breaker of kind {{ $labels.kind }} is open, so calls are deferred"
          runbook_url: "{{ $externalURL }}/user/breaker-open.md"
      - alert: ReleaseReturned
        expr: max(onsale_releases{state="returned"}) > 0
        labels:
          severity: ticket
        annotations:
          summary: "A feature flag was rolled back because its buyers had more failed or slow calls"
          runbook_url: "{{ $externalURL }}/user/release-returned.md"
      - alert: BooksUneven
        expr: sum(onsale_office_ledger_imbalance) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "The ledger is unbalanced by {{ $value }} minor units"
          runbook_url: "{{ $externalURL }}/user/books-uneven.md"
      - alert: TransactionsStuck
        expr: max(onsale_protocol_oldest_pending_seconds) > 300
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "Work between events has been waiting for {{ $value }} seconds"
          runbook_url: "{{ $externalURL }}/user/transactions-stuck.md"
      - alert: TransactionDiscrepancies
        expr: sum(onsale_protocol_discrepancies) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value }} discrepancies between events need manual correction"
          runbook_url: "{{ $externalURL }}/user/transaction-discrepancies.md"
      - alert: UnusualOrders
        expr: sum(onsale_office_waiting{reason="unusual_order"}) > 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $value }} unusual orders need review"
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
          summary: "{{ $value }} webhooks or notifications were rejected by their destination"
          runbook_url: "{{ $externalURL }}/user/office-waits.md"
      - alert: PostBehind
        expr: max(onsale_office_post_behind_seconds) > 3600
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "A webhook or notification has been undelivered for {{ $value }} seconds"
          runbook_url: "{{ $externalURL }}/user/office-waits.md"
      - alert: UploadQuotaNearlyUsed
        expr: >-
          max(onsale_uploads_stored_bytes / (onsale_uploads_quota_bytes > 0)) > 0.9
          or max(onsale_uploads_fullest_organiser_ratio) > 0.9
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "Uploads use over 90% of a quota"
          runbook_url: "{{ $externalURL }}/user/uploads.md"
      - alert: UploadFilesMissing
        expr: max by (instance) (onsale_uploads_missing_files) > 0
        for: 30m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} lacks {{ $value }} uploaded files"
          runbook_url: "{{ $externalURL }}/user/uploads.md"
      - alert: EmailNotSent
        expr: >-
          sum by (instance) (rate(onsale_notification_attempts_total{kind="email",outcome="unavailable"}[10m])) > 0
          and sum by (instance) (rate(onsale_notification_attempts_total{kind="email",outcome="delivered"}[10m])) == 0
        for: 15m
        labels:
          severity: page
        annotations:
          summary: "{{ $labels.instance }} cannot send email, so buyers do not get their tickets"
          runbook_url: "{{ $externalURL }}/user/email-not-sent.md"
