### Model-translated; not yet reviewed by a native speaker.

shop-consent-wording = { $organiser }からのお知らせやお得な情報をメールで受け取ります。配信はいつでも停止できます。
shop-consent-hint = 任意です。チケットのメールの末尾から登録を確定してください。
shop-consent-confirm-title = メール配信登録の確認
shop-consent-confirm-text = 登録を確定された場合にのみ、{ $organiser }からお知らせやお得な情報をお送りします。配信登録中は、お名前とメールアドレスを保管します。
shop-consent-confirm-button = 登録を確定する
shop-consent-active-title = 配信登録が完了しました
shop-consent-active-text = { $organiser }からお知らせやお得な情報をお送りします。各メールに配信停止のリンクがあります。
shop-consent-withdraw-title = 配信を停止する
shop-consent-withdraw-text = { $organiser }からのお知らせやお得な情報の配信を停止しますか？
shop-consent-ended-title = 配信を停止しました
shop-consent-ended-text = 今後、{ $organiser }からのお知らせやお得な情報は届きません。ご注文に関するメールは引き続きお送りします。再登録するには、次回のご注文時にチェックを入れてください。
shop-consent-list-title = メール配信の設定
shop-consent-list-none = 配信登録中の主催者はありません。
