### Model-translated; not yet reviewed by a native speaker.

shop-gift-review = この方に、お客様のお名前で招待メールをお送りします。お相手が受け取るまではお客様のチケットのままで、譲渡を取り消せます。
shop-gift-pending = { $email }の受け取り待ちです。お相手が受け取るまでは、お客様のコードが有効です。
shop-gift-accepted = { $email }に譲渡しました。お相手はチケットを返却したり、同じ条件で払い戻したりできます。返金先はお客様です。
shop-gift-unreachable = イベントの変更をお相手にお知らせできません。払い戻しを受けるには、先に譲渡を取り消してください。お相手のコードは無効になります。
shop-gift-recall = 譲渡を取り消す
shop-gift-too_late = このチケットはすでに受け取られたか、変更されています。現在の所有者は注文ページでご確認ください。
shop-gift-from = { $name }様からのプレゼント
shop-gift-invitation = 料金はかかりません。受け取ると入場用のコードが発行されます。
shop-gift-accept = チケットを受け取る
shop-gift-decline = 辞退する
shop-gift-options = 返却・払い戻し
shop-gift-keep = チケットを手元に残す
shop-gift-sign_in = 返却や払い戻しをするには、チケットを受け取ったメールアドレスでログインしてください。
shop-gift-give_back = 送り主に返却する
shop-gift-give_back_hint = チケットは送り主に戻り、お客様のコードは無効になります。
shop-gift-refund = 払い戻す
shop-gift-refund_hint = 払い戻すとチケットは無効になります。{ $amount }は、購入された方にお支払い時と同じ方法で返金します。
shop-gift-done = ありがとうございました
shop-gift-given_back = チケットを送り主に返却しました。
shop-gift-refunded = 払い戻しを受け付けました。返金がある場合は、購入された方にお支払いします。
