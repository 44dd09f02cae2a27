shop-gift_card-name = Gift card
shop-gift_card-title = Gift card balance
shop-gift_card-buy = Buy a gift card
shop-gift_card-choose = Choose your gift cards
shop-gift_card-terms = A gift card does not expire, and anyone who has its code can spend it. To return an unused card, contact the organiser.
shop-gift_card-unused = Pays nothing for these tickets
shop-gift_card-refunded = Refunded to gift card
shop-gift_card-paid = Paid by gift card
shop-gift_card-any_code = Promo code or gift card
shop-gift_card-have_code = Have a promo code or a gift card?
shop-gift_card-too_many = An order takes up to { $max } gift cards. Remove one to add another.
shop-gift_card-voucher_alone = A voucher cannot be combined with another voucher or a gift card. Remove the other code first.
shop-gift_card-accepted = Your gift card or voucher is valid. Its balance is deducted at checkout.
shop-gift_card-or_voucher = Gift card or voucher
shop-gift_card-pay = Pay with gift card
shop-gift_card-new_code = With a new email address, these gift cards get new codes and keep their balances. Printed or forwarded codes stop working.
shop-gift_card-yours = Your gift cards
shop-gift_card-value = Gift card for { $amount }
shop-gift_card-code = Gift card code
shop-gift_card-check = Check balance
shop-gift_card-balance = Balance: { $amount }
shop-gift_card-applied = Gift card with a balance of { $amount }
shop-gift_card-reserved = { $amount } of it is reserved for an unpaid order. It becomes available again if that order is not paid.
shop-gift_card-use = A gift card pays for any of this organiser's events, at once or in parts. Enter its code at checkout, or show it at the box office.
shop-gift_card-test = Test card: valid only for test events
shop-gift_card-unknown = We cannot find a gift card of this organiser with that code. Check the code and try again.
shop-gift_card-blocked = This gift card is blocked. Please contact the organiser.
shop-gift_card-empty = This gift card is used up.
shop-gift_card-in_use = This gift card's balance is reserved for another order. Pay for that order, or cancel it.
shop-gift_card-not_here = A gift card cannot pay in another currency, or for other gift cards.

## The engine's error reasons. A placeholder is a name from the error's metadata.

shop-refusal-GIFT_CARD_SPENT = This gift card has been used, so it cannot be refunded.
shop-refusal-NOT_FOR_GIFT_CARDS = This is not possible with a gift card. Please contact the organiser.
