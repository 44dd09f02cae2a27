shop-referral-noted = 此订单已记录推荐码 { $code }。
