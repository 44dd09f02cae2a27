### The wording that the shop, emails, PDFs and wallet passes share.

common-layout-labelled = { $label }: { $value }
common-layout-comma = ,{ " " }
# Between two sentences.
common-layout-space = { " " }

common-seat-row = Row { $label }
common-seat-table = Table { $label }
common-seat-seat = Seat { $label }

common-price-tax = Tax
common-price-tax_included = Tax included
common-price-before_tax = { $amount } plus tax
common-price-premium = Resale premium
common-price-total = Total
common-price-voucher = Paid by voucher
common-price-exchange = Paid for this exchange, including any fee

common-terms-none = No refund, unless the event is cancelled or moved.
common-terms-any_time = Full refund for unused tickets at any time.
common-terms-full = Until { $time }: full refund of the ticket price.
common-terms-share = Until { $time }: refund of { $percent }% of the ticket price.
common-terms-fee = We keep { $amount } per ticket.
common-terms-later = No refund after that, or once a ticket has been used.
common-terms-fees_kept = Booking fees are not refunded.
common-terms-premium_kept = An amount paid above the original price is not refunded.
common-terms-moved = Because the event has changed, you can get a full refund until { $time }. Any other terms apply only after that.
common-terms-season = A season ticket can be returned only as a whole, while the terms of all its events allow a full refund, including any fees.
