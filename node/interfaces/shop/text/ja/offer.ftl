### Model-translated; not yet reviewed by a native speaker.

shop-offer-free = 無料
shop-offer-from = { $price }から
shop-offer-sold_out = 完売
shop-offer-none_now = 現在購入できません
shop-offer-left = 残り{ $n }枚
shop-offer-only_accessible = 車いす席のみ
shop-offer-add_on = オプション
shop-offer-all_in = 料金は1枚あたりで、手数料・税込みです。
shop-offer-order_fee = うち{ $fee }は、1回のご注文につき一度だけかかります。
shop-offer-more_categories = その他の席種は、チケットの選択画面に表示されます。
shop-offer-until = { $name }：{ $time }まで
shop-offer-tier_time = { $name }：{ $time }まで（以降は{ $price }）
shop-offer-tier_count = { $name }：この料金は残り{ $n }枚（以降は{ $price }）
shop-offer-tier_both = { $name }：この料金は{ $time }まで、残り{ $n }枚（以降は{ $price }）
