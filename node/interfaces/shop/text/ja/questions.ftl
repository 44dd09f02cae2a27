### Model-translated; not yet reviewed by a native speaker.

shop-questions-title = 主催者からの質問
shop-questions-yours = ご回答
shop-questions-ticket = チケット { $number }
shop-questions-optional = （任意）
shop-questions-choose = 選択してください
shop-questions-yes = はい
shop-questions-no = いいえ
shop-questions-missing = この質問にお答えください。
shop-questions-check = 下記のご回答をご確認ください。
shop-questions-shortened = 一部のご回答が保存されていない可能性があります。お支払いの前にご確認ください。
shop-questions-bad_date = 日付は1990-12-31のように入力してください。
