shop-online-place = 线上
shop-online-mixed = { $venue }及线上
shop-online-join = 线上参加
shop-online-later = 链接尚未发布
shop-online-later_hint = 您的门票有效。请在开始前不久再次打开此页面。
shop-online-gone = 此链接已失效
shop-online-gone_hint = 对应的门票已退款、转让、换发或暂停使用，或者活动不再在线上举行。请打开订单查看当前状态。
