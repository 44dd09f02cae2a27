### Model-translated; not yet reviewed by a native speaker.

shop-gift_card-name = ギフトカード
shop-gift_card-title = ギフトカードの残高
shop-gift_card-buy = ギフトカードを購入
shop-gift_card-choose = ギフトカードの選択
shop-gift_card-terms = ギフトカードに有効期限はなく、コードがあればどなたでも利用できます。未使用のカードの払い戻しは、主催者にお問い合わせください。
shop-gift_card-unused = このチケットには充当されません
shop-gift_card-new_code = メールアドレスを変更すると、残高はそのままでギフトカードのコードが再発行されます。印刷・転送済みのコードは無効になります。
shop-gift_card-yours = お客様のギフトカード
shop-gift_card-value = ギフトカード{ $amount }分
shop-gift_card-code = ギフトカードのコード
shop-gift_card-check = 残高を確認
shop-gift_card-balance = 残高：{ $amount }
shop-gift_card-applied = ギフトカード（残高{ $amount }）
shop-gift_card-reserved = うち{ $amount }は、お支払い前のご注文に割り当てられています。そのご注文が支払われなければ、再び利用できます。
shop-gift_card-use = ギフトカードはこの主催者のすべてのイベントで、一括でも数回に分けてもご利用いただけます。購入手続きでコードを入力するか、チケット窓口でご提示ください。
shop-gift_card-test = テスト用カード：テストイベントでのみ有効
shop-gift_card-unknown = この主催者のギフトカードに、該当するコードがありません。ご確認のうえ、もう一度お試しください。
shop-gift_card-blocked = このギフトカードは利用停止中です。主催者にお問い合わせください。
shop-gift_card-empty = このギフトカードには残高がありません。
shop-gift_card-in_use = このギフトカードの残高は、別のご注文に割り当てられています。そのご注文のお支払い、またはキャンセルを行ってください。
shop-gift_card-not_here = ギフトカードは、異なる通貨でのお支払いやギフトカードの購入には使えません。
shop-refusal-GIFT_CARD_SPENT = このギフトカードは使用済みのため、払い戻しできません。
shop-refusal-NOT_FOR_GIFT_CARDS = ギフトカードではこのお手続きはできません。主催者にお問い合わせください。
