console-house-add = 将一个座位加入购物车：{ $reason }
console-house-count = { $count } 个座位
console-house-hint = 这些座位只有自己的售票处可以出售。
console-house-import = 导入
console-house-none = 暂无。在座位图上点选座位，即可为嘉宾或媒体预留。
console-house-partly = 部分场次未更改
console-house-partly-hint = 除以下场次外，其余场次均已更改。
console-house-range = 按住 Shift 可连续选择。
console-house-release = 释放
console-house-release-hint = 为“{ $reason }”预留的座位将在商店及所有其他渠道开放销售。
console-house-rename = 更改原因
console-house-run =
    { $count ->
        [1] { $section } { $row } 排 { $first } 座
       *[other] { $section } { $row } 排 { $first }–{ $last } 座
    }
console-house-seat = 预留座位：{ $reason }
console-house-seats = 座位
console-house-sell-hint = 可在此处或座位图上添加。未售出的座位仍保持锁定。
console-house-series = 应用于本系列的所有场次
console-house-show = 在座位图上显示：{ $reason }
console-house-title = 预留座位
console-map-blocked = 已锁定：{ $reason }
console-map-mark-accessible = 轮椅位
console-map-mark-companion = 陪同座位
console-map-mark-restricted_view = 视线受限
console-problem-HALL_CHANGED = 该演出厅已在别处被更改
console-problem-HALL_QUOTA_EXCEEDED = 演出厅的存储空间已满
console-problem-UNKNOWN_HALL = 找不到该演出厅
