shop-pending-listed = Awaiting payment
shop-pending-by_email = We will email your tickets when the payment has arrived. You can close this page: our email about this payment links back to it.
shop-pending-on_screen = Save this link, which shows your tickets when the payment has arrived:
shop-pending-other_browser = These tickets are for the people whom you named in the queue. To pay, open the link from our email in the browser that you queued with, or contact the organiser.
shop-pending-voucher = Your voucher is redeemed when the rest of the payment arrives. Do not use it for another order in the meantime.
shop-pending-replaced = You have paid another way
shop-pending-replaced_hint = There is nothing more to pay. Open your order from its confirmation email, or under My tickets.
shop-pending-copy = Copy
shop-pending-copied = Copied
shop-pending-hours =
    { $n ->
        [one] { $n } hour
       *[other] { $n } hours
    }
shop-pending-days =
    { $n ->
        [one] { $n } day
       *[other] { $n } days
    }
shop-pending-changed-date = { $event } has a new date: { $date }. The previous date was { $previous }.
shop-pending-changed-other = The date or venue of { $event } has changed since you ordered. It is now: { $date }.
shop-pending-changed-refund = If you cannot come, cancel below, or return the tickets for a full refund by { $time }.
shop-pending-changed-cancel_hint = Cancelling releases the tickets. Any money that you have already sent is paid back in full.
shop-pending-debit-title = Your payment is being processed
shop-pending-debit-lead = It can take several working days to be confirmed. Your tickets are reserved until { $time }. Please do not pay again.
shop-pending-debit-overdue = The payment has not been confirmed yet, and the tickets are no longer reserved. If it succeeds, you get the tickets if they can still be sold, and otherwise a full refund.
shop-pending-debit-ended = This payment has failed. If you have paid another way since then, you will find that order under My tickets.
shop-pending-debit-failed = Your bank or payment provider could not complete the payment. Your tickets are still reserved, so you can pay another way.
shop-pending-transfer-choice = Pay within { $period }. You get your tickets when the money has arrived.
shop-pending-transfer-title = Pay by bank transfer
shop-pending-transfer-lead = Your tickets are reserved. Your transfer must arrive by { $time }.
shop-pending-transfer-overdue = Your transfer was due by { $time }. If you have sent it, you do not need to do anything. Otherwise your tickets will be released soon.
shop-pending-transfer-test = This event is in test mode. Do not transfer real money.
shop-pending-transfer-received = We have received { $amount } so far. Please transfer the rest with the same reference.
shop-pending-transfer-amount = Amount to transfer
shop-pending-transfer-reference = Payment reference
shop-pending-transfer-holder = Account holder
shop-pending-transfer-iban = IBAN
shop-pending-transfer-number = Account number
shop-pending-transfer-bic = BIC
shop-pending-transfer-bank = Bank
shop-pending-transfer-reference_hint = Include the payment reference, so that we can match the money to your order. A transfer can take a few working days to show here.
shop-pending-transfer-scan = QR code for your banking app
shop-pending-transfer-other_way = Cancel or pay another way
shop-pending-transfer-switch_hint = If you have not sent the money yet, you can keep your tickets and pay in another way now.
shop-pending-transfer-cancel_hint = Do not cancel if you have already sent the money. Cancelling releases the tickets.
shop-pending-transfer-cancel = Cancel reservation
shop-pending-transfer-ended = Please do not transfer any money for this reservation. If you already have, the organiser will pay it back.
shop-pending-transfer-late = We have received your transfer, but it did not complete this order in time. The organiser pays it back. Please contact them if you have not received it.
shop-pending-transfer-returned = Your transfer of { $amount } did not complete this order in time. The organiser pays it back. Please contact them if you have not received it.
