common-seat-range = { $label }座

common-type-adult = 成人
common-type-child = 儿童
common-type-student = 学生
common-type-senior = 长者
common-type-youth = 青少年
common-type-reduced = 优惠票
common-type-standard = 标准票
common-type-concession = 优惠票

common-wallet-event = 活动
common-wallet-section = 区域
common-wallet-row = 排
common-wallet-table = 桌
common-wallet-seat = 座位
common-wallet-places = 座位
common-wallet-ticket = 门票
common-wallet-arrival = 到达
common-wallet-city = 城市
common-wallet-address = 地址
common-wallet-venue = 场馆
common-wallet-type = 票种
common-wallet-name = 姓名
common-wallet-description = { $event }门票
