### Model-translated; not yet reviewed by a native speaker.

common-seat-range = { $label }番
common-type-adult = 大人
common-type-child = 子ども
common-type-student = 学生
common-type-senior = シニア
common-type-youth = ユース
common-type-reduced = 割引
common-type-standard = 一般
common-type-concession = 優待
common-wallet-event = イベント
common-wallet-section = エリア
common-wallet-row = 列
common-wallet-table = テーブル
common-wallet-seat = 座席
common-wallet-places = 席
common-wallet-ticket = チケット
common-wallet-arrival = 到着
common-wallet-city = 都市
common-wallet-address = 住所
common-wallet-venue = 会場
common-wallet-type = 券種
common-wallet-name = お名前
common-wallet-description = 「{ $event }」のチケット
