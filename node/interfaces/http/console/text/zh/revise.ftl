console-line-arrives = 到达
console-line-capacity = 载客人数
console-line-class = 席别
console-line-dates-count = 班次数
console-line-dates-matinee = 每天增加第二班
console-line-dates-matinee-days = 第二班的运行日
console-line-dates-matinee-time = 第二班的时间
console-line-dates-needs-end = 请输入班次数或结束日期。
console-line-dates-needs-matinee = 请为第二班填写时间，并至少选择一天。
console-line-dates-total = { $count } 个班次
console-line-dates-weekdays = 运行日
console-line-departs = 出发
console-line-departures = 班次
console-line-departures-add = 添加班次
console-line-edit-route = 修改站点和票价
console-line-edit-vehicles = 更改车辆
console-line-fares = 票价
console-line-fares-hint = 请输入第一个车辆所属席别的单人全价票价。
console-line-from = 出发站
console-line-percent = 票价比例
console-line-prices = 每段行程的票价是本页价格的倍数。请在产品页修改票价。
console-line-seating = 座位编号
console-line-seating-none = 不对号
console-line-seating-rows = 每排 { $count } 座
console-line-share = { $name }票价比例
console-line-standard = 标准席
console-line-start = 首站时刻必须与班次的出发时间（{ $time }）一致。
console-line-start-move = 如需更改出发时间，请在设置中修改日期。
console-line-stop = 第 { $number } 站
console-line-stop-add = 添加站点
console-line-stop-insert = 在第 { $number } 站前插入
console-line-stop-remove = 移除第 { $number } 站
console-line-stops = 站点和时刻
console-line-stops-hint = 请输入一个班次的时刻。其他班次的站间用时相同。
console-line-sum = 各区间之和
console-line-through = 直达票价
console-line-time = 时刻
console-line-times-needed = 请为每个站点填写时刻，或全部留空。
console-line-timetable = 时刻表和票价
console-line-to = 至{ $name }
console-line-vehicle = 车辆 { $number }
console-line-vehicle-add = 添加车辆
console-line-vehicle-example = 1 号车
console-line-vehicle-remove = 移除车辆 { $number }
console-line-vehicles = 车辆
console-line-vehicles-hint = 请列出一个班次的每辆车、每节车厢或每层船舱。乘客下车后，其座位可再次出售。
console-revise-anyway = 仍然继续
console-revise-applied =
    { $count ->
        [1] 活动已更改
       *[other] 已更改 { $count } 个活动
    }
console-revise-apply =
    { $count ->
        [1] 应用更改
       *[other] 应用到 { $count } 个活动
    }
console-revise-back = 返回
console-revise-capacity = 更改容量
console-revise-column-added = 新增
console-revise-column-capacity = 更改后总数
console-revise-column-recategorised = 票档或类型变更
console-revise-column-relabelled = 重新编号
console-revise-column-retired = 移除
console-revise-conflicts = 此更改会移除已售或暂留的座位
console-revise-conflicts-hint = 请保留这些座位，或先为订单换票或退款。
console-revise-edit = 修改座位图
console-revise-edit-hint = 修改期间销售照常进行。已售座位可以移动或重新编号，但不能移除。已保存的场馆不受影响。
console-revise-events = { $name } 及另外 { $count } 场
console-revise-hall = 应用到活动
console-revise-hall-choose = 请至少选择一个活动。
console-revise-hall-hint = 所选活动将改用“{ $name }”当前保存的座位。购票者的座位保持不变。应用前可以先查看更改。
console-revise-hall-none = 没有即将举行的活动。
console-revise-hold = 购票者暂留中
console-revise-more = 另有 { $count } 项。
console-revise-order = 订单 { $id }
console-revise-overfull = { $name } 的容量至少应为 { $count }。
console-revise-partly = { $all } 个活动中有 { $count } 个将被更改，其余保持不变。
console-revise-places = 座位与容量
console-revise-price = 新票档“{ $name }”的价格
console-revise-review = 查看更改
console-revise-row = 在最后加一排
console-revise-series = 同时更改其他未开始的场次
console-revise-total = 座位总数将从 { $before } 变为 { $after }。
console-revise-total-same = 座位总数仍为 { $after }。
console-revise-unchanged = 没有任何更改。
