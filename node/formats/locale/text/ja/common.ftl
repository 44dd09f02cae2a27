### Model-translated; not yet reviewed by a native speaker.

common-layout-labelled = { $label }：{ $value }
common-layout-comma = 、
common-layout-space = { "" }
common-seat-row = { $label }列
common-seat-table = テーブル{ $label }
common-seat-seat = { $label }番
common-price-tax = 税
common-price-tax_included = 内税
common-price-before_tax = { $amount }（税別）
common-price-premium = リセール上乗せ額
common-price-total = 合計
common-price-voucher = バウチャー利用額
common-price-exchange = 今回の交換のお支払い額（手数料込み）
common-terms-none = イベントの中止・変更の場合を除き、払い戻しはできません。
common-terms-any_time = 未使用のチケットは、いつでも全額払い戻しできます。
common-terms-full = { $time }まで：チケット代金を全額払い戻します。
common-terms-share = { $time }まで：チケット代金の{ $percent }%を払い戻します。
common-terms-fee = 1枚につき{ $amount }の手数料を差し引きます。
common-terms-later = それ以降、またはチケットの使用後は払い戻しできません。
common-terms-fees_kept = 購入手数料は払い戻しの対象外です。
common-terms-premium_kept = 定価を超えてお支払いいただいた分は、払い戻しの対象外です。
common-terms-moved = イベントの変更に伴い、{ $time }まで全額払い戻しを承ります。その他の条件は、それ以降に適用されます。
common-terms-season = シーズンチケットは、全日程で手数料を含む全額払い戻しが可能な間に限り、一括でのみ払い戻しできます。
