### Model-translated; not yet reviewed by a native speaker.

shop-sandbox-name = テスト決済
shop-sandbox-about = このイベントはテストモードです。カードは不要で、請求も発生しません。
shop-sandbox-pay = { $total }を支払う
shop-sandbox-abandon = 中止して戻る
shop-sandbox-banner = テスト決済：実際の請求は発生しません
shop-sandbox-nothing = お支払いはありません
shop-sandbox-ended = このお支払いは完了済み、中止済み、または期限切れです。
shop-sandbox-order = 注文番号
shop-sandbox-time_left = 残り時間
shop-sandbox-confirm = 支払う
shop-sandbox-cancel = キャンセル
shop-sandbox-uncharged = 請求は発生していません。
shop-sandbox-paid = お支払い済み
shop-sandbox-summary = 注文{ $order }のお支払い額は{ $total }です。
