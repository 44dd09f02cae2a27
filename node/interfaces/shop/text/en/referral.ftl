shop-referral-noted = Referral code { $code } is noted for this order.
