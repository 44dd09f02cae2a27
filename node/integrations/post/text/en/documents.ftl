### Tickets, gift cards and invoices.

email-label-order = Order
email-label-order_id = Order ID
email-label-number = Ticket number
email-label-type = Ticket type
email-label-holder = Name
email-label-date = Date
email-label-entry = Entry
email-label-price = Price
email-label-price_before_fees = Price before fees
email-label-refunds = Refund terms

email-bank-amount = Amount to transfer
email-bank-reference = Payment reference
email-bank-holder = Account holder
email-bank-iban = IBAN
email-bank-number = Account number
email-bank-bic = BIC
email-bank-name = Bank

email-invoice-invoice = Invoice
email-invoice-credit_note = Credit note
email-invoice-receipt = Receipt
email-invoice-refund_receipt = Refund receipt
email-invoice-seller = Seller
email-invoice-customer = Customer
email-invoice-vat_number = VAT number
email-invoice-number = Number
email-invoice-issued = Date of issue
email-invoice-credits = Refers to
email-invoice-replaces = Replaces
email-invoice-service = For
email-invoice-service_date = Date of the event
email-invoice-item = Item
email-invoice-quantity = Quantity
email-invoice-unit_price = Net unit price
email-invoice-net = Net
email-invoice-tax = VAT
email-invoice-gross = With VAT
email-invoice-total = Total
email-invoice-credited = Total credited
email-invoice-ticket = Ticket ({ $name })
email-invoice-gift_card = Gift card
email-invoice-retained = Cancellation fee or adjustment
email-invoice-resale_premium = Resale premium
email-invoice-other = Tickets and fees
email-invoice-test = This event is a test, so this document is not valid.
email-invoice-not_an_invoice = This document is not a VAT invoice.
email-invoice-gift_card_tax = A gift card is a multi-purpose voucher. VAT is charged when it is spent.
email-invoice-void = This cancels the document that it refers to.
email-invoice-paid = Paid. Please do not pay this again.
email-invoice-pay_with_basket = One bank transfer pays for all events of this order. The first event's invoice has its details.
email-invoice-pay_by = Please pay by { $date }, and quote the payment reference. You get the tickets when the money arrives.
email-invoice-other_amount = The amount to transfer is for the whole order, less any voucher or gift card.

email-button-sign_in = Sign in
email-button-order = View your order
email-button-ticket = View your ticket
email-button-shop = Go to the shop

email-ticket-season = Season ticket
email-ticket-caption = Ticket { $number } of { $count }
email-ticket-code = QR code of ticket { $number }
email-ticket-attached = Show the code at the entrance, on your phone or printed from the attached PDF. Do not share it.
email-ticket-more = Further tickets in the attached PDF: { $count }.
email-ticket-from = from { $time }
email-ticket-until = until { $time }

email-gift_card-value = Gift card, original value { $amount }
email-gift_card-code = Code
email-gift_card-paid = Paid by gift card
email-gift_card-caption = Gift card { $number } of { $count }
email-gift_card-use = A gift card pays for any of our events, at once or in parts. Enter its code at checkout, or show it at the box office.
email-gift_card-attached = You can print the attached PDF. Anyone who has the code can spend the balance.
email-gift_card-refund = The code of your new gift card is { $code }.
