shop-checkout-title = Checkout
shop-checkout-reserved_for = Reserved for
shop-checkout-reserved_until = Reserved until { $time }
shop-checkout-minutes =
    { $n ->
        [one] { $n } minute
       *[other] { $n } minutes
    }
shop-checkout-extend = More time
shop-checkout-extended = Your reservation has been extended.
shop-checkout-warning = Less than two minutes are left. Choose “More time” to keep your tickets.
shop-checkout-last_warning = Less than two minutes are left, and the time cannot be extended.
shop-checkout-tickets =
    { $n ->
        [one] { $n } ticket
       *[other] { $n } tickets
    }
shop-checkout-season_tickets =
    { $n ->
        [one] { $n } season ticket
       *[other] { $n } season tickets
    }
shop-checkout-type_of = Ticket type for { $seat }
shop-checkout-remove = Remove { $item }
shop-checkout-add = Add tickets
shop-checkout-update = Update total
shop-checkout-changed = Your basket has changed. Please check it before you pay.
shop-checkout-page_updated = This page has been updated. Nothing has been charged. Please check the date, the venue and the refund terms, and confirm again.
shop-checkout-conditions_changed = The date, the venue or the refund terms have changed. Nothing has been charged. Please check them and confirm again.
shop-checkout-companion_first = A companion seat comes with its wheelchair place. Remove the companion seat first.
shop-checkout-not_sent = We could not confirm your change. Check your connection and try again.
shop-checkout-replaced = These tickets replace your earlier choice. To buy more, choose “Add tickets”.
shop-checkout-total_changed = The total has changed from { $was } to { $now }. Nothing has been charged. Please check it and confirm again.
shop-checkout-other_trip = All tickets in a basket are for the same trip. Pay for your basket first, or choose the same stops.
shop-checkout-too_many_tickets =
    { $n ->
        [one] You can buy only { $n } ticket in this order.
       *[other] You can buy at most { $n } tickets in this order.
    }
shop-checkout-too_many_baskets = You have reserved too many unpaid tickets. Pay for or empty another basket, or try again later.
shop-checkout-have_code = Have a promo code, gift card or voucher?
shop-checkout-code = Code
shop-checkout-apply = Apply
shop-checkout-voucher = Voucher
shop-checkout-code_applied = Applied
shop-checkout-code_unlocks = You can now choose the ticket type “{ $type }”.
shop-checkout-code_used_up = Not applied: it is used up.
shop-checkout-code_not_now = Not applied: it is not valid today.
shop-checkout-code_needs_more = Not applied: it needs more or other tickets.
shop-checkout-code_not_better = Not applied: you already have a better price.
shop-checkout-code_not_for_these = Not applied: it is not valid for these tickets.
shop-checkout-code_costs_more = Prices have risen since you reserved, so this code would not save you money. You keep your lower price.
shop-checkout-too_many_codes = An order can have at most { $n } codes. Remove one first.
shop-checkout-your_details = Your details
shop-checkout-name = Full name
shop-checkout-name_missing = Enter your name.
shop-checkout-email = Email address
shop-checkout-email_hint = We send your tickets here. No account needed.
shop-checkout-contact_hint = So that the organiser can reach you. No account needed.
shop-checkout-email_invalid = Enter an email address such as name@example.com.
shop-checkout-too_long = This is too long. Please shorten it.
shop-checkout-kept_days =
    { $n ->
        [one] These details are erased { $n } day after the event.
       *[other] These details are erased { $n } days after the event.
    }
shop-checkout-holders = Who is coming?
shop-checkout-holders_optional = Names on the tickets (optional)
shop-checkout-holders_hint = These tickets are personal. Each person shows this document at the entrance.
shop-checkout-holders_registered = These tickets are only for the people whom you named in the queue. Choose one for each ticket.
shop-checkout-holder = Full name
shop-checkout-holder_missing = Enter the name of the person who will use this ticket.
shop-checkout-document = ID or passport number
shop-checkout-document_missing = Enter the number of this person’s identity document.
shop-checkout-delivery = Delivery
shop-checkout-digital = Mobile tickets
shop-checkout-by_email = By email and on your phone, as soon as your order is paid.
shop-checkout-on_screen = On your order’s page, as soon as your order is paid. Save its link or print the tickets.
shop-checkout-by_email_and_wallet = By email and for your phone’s wallet, as soon as your order is paid.
shop-checkout-paper = Paper tickets
shop-checkout-by_post = By post, in addition to the mobile tickets.
shop-checkout-free = Free
shop-checkout-address = Postal address
shop-checkout-address_hint = Street, postcode, town and country
shop-checkout-address_missing = Enter the address to which we should send the tickets.
shop-checkout-payment = Payment method
shop-checkout-summary = Your order
shop-checkout-season = Season ticket for { $n } dates, from { $date }
shop-checkout-season_terms = Single dates of a season ticket cannot be returned or exchanged, unless they are cancelled or postponed.
shop-checkout-no_withdrawal = Tickets for a fixed date have no statutory right of withdrawal.
shop-checkout-accept = By ordering you accept the seller’s terms.
shop-checkout-terms = Terms
shop-checkout-privacy = Privacy
shop-checkout-tax = Tax
shop-checkout-tax_included = Includes { $tax } tax.
shop-checkout-total = Total
shop-checkout-pay = Pay { $total }
shop-checkout-pay_by_voucher = Pay with voucher
shop-checkout-get_free = Get free tickets
shop-checkout-release = Empty basket
shop-checkout-no_entry = Entry with these tickets is no longer possible. Empty the basket and choose others.
shop-checkout-no_provider = Online payment is not available at the moment. Contact the organiser to find out when or how you can pay.
shop-checkout-unsupported_amount = This payment method does not accept the amount or currency. Cancel the payment and choose another method.
shop-checkout-too_many_attempts = This basket has had too many payment attempts. Empty it, and then reserve the same tickets again.
shop-checkout-other_details = This payment was started with other details. Continue with those, or cancel it to use the new ones.
shop-checkout-paying = Finish your payment
shop-checkout-paying_hint = You have already started to pay for these tickets. You will be charged only once.
shop-checkout-resume = Continue to the payment page
shop-checkout-cancel = Cancel payment
shop-checkout-switch = Pay another way
shop-checkout-cancel_hint = Paying another way keeps your tickets. Cancelling releases them, and any money that still arrives is refunded.
shop-checkout-refused = The payment was declined, and you have not been charged. Your tickets are still reserved. Try another card or payment method, or contact the organiser.
shop-checkout-on_its_way = Your payment is already being processed, so its method cannot be changed. Please do not pay again.
shop-checkout-method_gone = The payment method that you chose is no longer available. Nothing has been charged. Please check the method and confirm again.
shop-checkout-checking = Checking your payment
shop-checkout-checking_hint = Please do not pay again. You can close this page: if you have paid, your tickets will arrive by email.
shop-checkout-settling_hint = Please do not pay again. This page shows the result as soon as the payment provider has answered.
shop-checkout-not_paid_yet = I have not paid yet
shop-checkout-not_paid = The payment was not completed. Your tickets are still reserved, so you can try again.
shop-checkout-expired = Your reservation has expired
shop-checkout-released = These tickets are no longer reserved
shop-checkout-cancelled_hint = You have cancelled the payment, and any money that still arrives is refunded. You can reserve again and pay another way.
shop-checkout-ended_hint = We have not received a payment. If the tickets are still available, you can continue where you left off.
shop-checkout-again =
    { $n ->
        [one] Reserve this ticket again
       *[other] Reserve these tickets again
    }
shop-checkout-choose_others = Choose other tickets
shop-checkout-refunding = Your payment of { $amount } arrived when the tickets were no longer reserved. We are refunding it in full.
shop-checkout-refunded = Your payment of { $amount } arrived when the tickets were no longer reserved. It has been refunded in full.
shop-checkout-unmatched = We received { $amount }, which does not match this order. Please contact the organiser before you pay again.
shop-checkout-provider-stripe = Card and other methods
shop-checkout-provider-paypal = PayPal
shop-checkout-provider-unionpay = UnionPay
shop-checkout-provider-bank_transfer = Bank transfer
shop-checkout-provider-alipay = Alipay
shop-checkout-provider-wechatpay = WeChat Pay
shop-checkout-provider-sandbox = Sandbox (no real money)
shop-checkout-group-condition = This is a group offer. The tickets become valid when { $n } buyers have joined in time. Otherwise you get a full refund. This applies to the whole order, so buy other tickets separately.
shop-checkout-group-missing =
    { $n ->
        [one] Your group needs { $n } more buyer
       *[other] Your group needs { $n } more buyers
    }
shop-checkout-group-deadline = You have paid. Invite your friends with the link below. If the group is not complete by { $time }, you get a full refund.
shop-checkout-group-new = You could not join the group that invited you, so you have started a new one.
shop-checkout-group-copy = Copy invitation link
shop-checkout-group-copied = Copied
shop-checkout-group-order = View your order

## The engine's error reasons. A placeholder is a name from the error's metadata.

shop-refusal-BANK_TRANSFER_NOT_OFFERED = Bank transfer is not available for these tickets. Please choose another payment method.
shop-refusal-DOCUMENT_IN_USE = This identity document is already used for another ticket to this event. Each person can have one ticket. If that ticket has been returned, empty this basket and choose again.

shop-checkout-map = Seating plan with your places marked
shop-checkout-map_together = Your seats are next to each other.
shop-checkout-map_apart = Your seats are not all next to each other.
