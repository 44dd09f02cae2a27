### Model-translated; not yet reviewed by a native speaker.

shop-referral-noted = このご注文に紹介コード{ $code }を登録しました。
