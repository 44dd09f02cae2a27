### Model-translated; not yet reviewed by a native speaker.

shop-amount-hint = 表示価格から{ $most }までの範囲で金額をお選びいただけます。
shop-amount-label = 金額（{ $currency }）
shop-donation-about = ご寄付の使い道
shop-donation-address = ご自宅の住所（郵便番号を含む）
shop-donation-address_missing = ご自宅の住所を入力するか、申告のチェックを外してください。
shop-donation-closed = 現在、寄付は受け付けておりません。
shop-donation-declaration = 税務上の申告
shop-donation-declaration_optional = 税務上の申告（任意）
shop-donation-give = 寄付する
shop-donation-item = 寄付
shop-donation-name = 寄付者の氏名
shop-donation-offer = 寄付を追加しますか？手数料はかかりません。
shop-donation-other = ご希望の金額（{ $currency }）
shop-donation-range = { $least }から{ $most }までの金額を入力してください。
shop-donation-received = { $amount }のご寄付を受領しました。対価となる物品やサービスの提供はありません。
shop-donation-terms = 寄付にチケットは含まれません。イベントが中止されても返金されません。
shop-donation-thanks = ご寄付ありがとうございます
shop-donation-wording_changed = 文面が変更されました。ご確認のうえ、同意される場合は再度チェックしてください。
