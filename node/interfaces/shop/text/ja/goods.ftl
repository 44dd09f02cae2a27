### Model-translated; not yet reviewed by a native speaker.

shop-goods-about = 商品について
shop-goods-add = 商品を追加
shop-goods-bring_back = 受け取り済みの商品は、撤回から14日以内にお客様のご負担でご返却ください。ご返却後に返金します。
shop-goods-choose = 商品を選ぶ
shop-goods-collected = { $time }に受け取り済み
shop-goods-collection = 受け取り
shop-goods-count = 商品{ $n }点
shop-goods-show_code = 窓口でこの受け取りコードをご提示ください：
shop-goods-terms = 商品は窓口でのお渡しとなり、郵送はいたしません。商品では入場できません。イベントが中止されても商品のご注文は有効です。
shop-goods-waiting = 受け取り可能
shop-goods-withdrawal = 商品の受け取りから{ $days }日後まで、理由を示さずにこの契約を撤回できます。
shop-goods-yours = ご注文の商品
