shop-goods-about = About these articles
shop-goods-add = Add an item
shop-goods-bring_back = If you have collected goods, bring them back within 14 days of withdrawing, at your own cost. You are refunded when they are back.
shop-goods-choose = Choose articles
shop-goods-collected = Collected on { $time }
shop-goods-collection = Collection
shop-goods-count =
    { $n ->
        [one] { $n } item
       *[other] { $n } items
    }
shop-goods-show_code = Show this collection code at the counter:
shop-goods-terms = Goods are collected at the counter, and are not sent by post. They admit nobody, and stay yours if an event is cancelled.
shop-goods-waiting = Ready to collect
shop-goods-withdrawal = You have the right to withdraw from this contract until { $days } days after you collect the goods, without giving a reason.
shop-goods-yours = Your articles
