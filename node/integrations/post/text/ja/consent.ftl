### Model-translated; not yet reviewed by a native speaker.

email-opt_in-title = メール配信登録の確認
email-opt_in-text = ご購入時に「{ $wording }」にチェックを入れていただきました。登録は確定後に有効になります。確定されなくてもチケットは有効です。
email-opt_in-button = 登録を確定する
