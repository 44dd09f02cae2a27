### Model-translated; not yet reviewed by a native speaker.

shop-waitlist-note = 空きが出た場合は、枚数の合う最初のお客様にチケットを確保し、メールでお知らせします。登録は無料です。
shop-waitlist-done = 順番を確認できるリンクをメールでお送りしました。順番になりましたら改めてお知らせし、チケットを最長{ $time }確保します。登録済みの場合、順番は変わりません。メールが届かない場合は、ログインして再度ご登録ください。
shop-waitlist-minutes = { $n }分
shop-waitlist-hours = { $n }時間
shop-waitlist-section = ご希望のチケット
shop-waitlist-any = 最初に空きが出たもの
shop-waitlist-available = このチケットは空きがあり、すぐにご購入いただけます。
shop-waitlist-position = お客様は{ $n }番目です。空きがご希望の枚数に満たない場合は、枚数の少ない方を先にご案内することがあります。
shop-waitlist-change = 枚数を変更
shop-waitlist-changed = 変更を保存しました。順番は変わりません。
shop-waitlist-leave = キャンセル待ちをやめる
shop-waitlist-reserved = チケットを確保しました
shop-waitlist-until = { $time }まで確保しております。券種は購入手続きでお選びいただけます。
shop-waitlist-buy = { $amount }で購入する
shop-waitlist-decline = 辞退してキャンセル待ちをやめる
shop-waitlist-ordered = このチケットはご注文済みで、お支払い待ちです。お支払いのご案内メールのリンクをご利用ください。
shop-waitlist-ended = キャンセル待ちの登録は終了しました
shop-waitlist-ended_hint = チケットをご購入済みか、登録を取り消されたか、確保期限または販売が終了しています。
