console-import-another = 选择其他文件，或修改后重新选择此文件
console-import-blocked = 此文件暂时无法导入。
console-import-cell = 第 { $row } 行 { $column } 列
console-import-checking = 正在检查文件…
console-import-choose = 选择文件，或拖放到此处
console-import-day-first = 日在前（31/12）
console-import-done = 已导入 { $what }
console-import-errors = { $count } 行有错误
console-import-errors-hint = 请调整下方选项，或修改文件后重新选择。
console-import-errors-more = …另有 { $count } 行
console-import-example = 下载示例
console-import-existing = 已存在
console-import-field-attendee = 观演人
console-import-field-balance = 余额
console-import-field-barcode = 条码
console-import-field-category = 票档
console-import-field-code = 编码
console-import-field-companions = 随行人数
console-import-field-currency = 币种
console-import-field-email = 邮箱
console-import-field-event_date = 演出日期
console-import-field-event_time = 演出时间
console-import-field-expires = 有效期
console-import-field-first_name = 名
console-import-field-for_rule = 所属优惠
console-import-field-for_ticket_type = 所属票种
console-import-field-id = 座位 ID
console-import-field-kind = 座位类型
console-import-field-last_name = 姓
console-import-field-last_seat = 末座号
console-import-field-name = 姓名或姓
console-import-field-order = 订单号
console-import-field-phone = 电话
console-import-field-places = 站席容量
console-import-field-price = 每张票价
console-import-field-quantity = 门票数量
console-import-field-reason = 原因
console-import-field-row = 排
console-import-field-row_fees = 总额中的手续费
console-import-field-row_total = 整行总额
console-import-field-rsvp = 是否出席
console-import-field-seat = 座位
console-import-field-section = 区域
console-import-field-skip_if_set = 有内容则跳过该行
console-import-field-status = 状态
console-import-field-ticket_type = 票种
console-import-field-uses_left = 剩余次数
console-import-field-x = X 坐标
console-import-field-y = Y 坐标
console-import-finish = 完成
console-import-formats = XLSX、XLS、ODS 或 CSV，最多 100,000 行、16 MB
console-import-go = 导入
console-import-go-count = 导入 { $what }
console-import-guests = 嘉宾名单
console-import-guests-about = 每位嘉宾获得赠票。可指定座位（包括预留座位），不指定则自动分配最佳可售座位。
console-import-guests-added = 新增赠票
console-import-guests-count = { $count } 张赠票
console-import-guests-done = 验票时可按姓名查找嘉宾，门票可在“订单”中查看。
console-import-guests-example =
    姓名,邮箱,数量,区域,排,座位
    王芳,fang@example.org,2,,,
    李波,,1,池座,3,7
console-import-guests-hint = 为媒体、赞助商和亲友发放赠票。
console-import-guests-title = 导入嘉宾名单
console-import-history = 导入记录
console-import-history-at = 时间
console-import-history-dates = 本场次 { $here }，另涉及 { $count } 个场次
console-import-history-hint = 只要导入的内容尚未使用，就可以撤销。
console-import-history-what = 内容
console-import-house-seats = 预留座位
console-import-house-seats-about = 每行填写一个座位、一个范围（如 1~4）或一整排。工作人员仍可出售这些座位。
console-import-house-seats-added = 新增预留座位
console-import-house-seats-count = { $count } 个预留座位
console-import-house-seats-done = 座位图会显示这些座位及其原因。
console-import-house-seats-example =
    区域,排,座位,原因
    池座,3,5~8,媒体
    楼座,1,,赞助商
console-import-house-seats-hint = 不对外销售的座位及其原因。
console-import-house-seats-title = 导入预留座位
console-import-lists = 您的名单
console-import-lists-hint = 导入您用表格管理的内容。
console-import-meaning-skip = 跳过这些行
console-import-meaning-type = 导入为 { $name }
console-import-meaning-valid = 有效：导入
console-import-migration = 来自其他票务系统
console-import-migration-hint = 迁入已售出的内容，观众手中的门票和代金券继续有效。
console-import-month-first = 月在前（12/31）
console-import-no_header = 无标题行
console-import-nothing = 文件中没有新增内容。
console-import-option-date_order = 日期顺序
console-import-option-gift_cards = 导入为礼品卡，可用于您的所有活动
console-import-option-header_row = 标题行
console-import-option-send_tickets = 向有邮箱的人发送门票
console-import-option-sheet = 工作表
console-import-option-skip_other_dates = 跳过其他日期
console-import-option-target = 优惠码适用于
console-import-orders = 订单
console-import-orders-about = 每行一张门票。如有日期列，一个文件可涵盖整个系列。款项仍记在原系统的账上，因此退款需人工支付。
console-import-orders-added = 新增门票
console-import-orders-count = { $count } 张门票
console-import-orders-done = 原条码可验票入场，观众可在商店凭邮箱查找订单。
console-import-orders-example =
    订单号,条码,区域,排,座位,票价,姓名,邮箱
    A-1001,TK48213907,池座,4,5,280,王芳,fang@example.org
    A-1001,TK77120458,池座,4,6,280,王芳,fang@example.org
console-import-orders-hint = 已售门票，原条码可直接验票入场。
console-import-orders-title = 导入订单
console-import-overtaken = 预览之后活动有变动，因此未导入任何内容。
console-import-performances = 场次
console-import-performances-all = 全部场次
console-import-promise = 导入前可先预览。文件要么全部导入，要么完全不导入；再次导入只会添加新增内容。
console-import-promo-codes = 优惠码
console-import-promo-codes-about = 每行一个优惠码。优惠码仅适用于本场次。
console-import-promo-codes-added = 新增优惠码
console-import-promo-codes-count = { $count } 个优惠码
console-import-promo-codes-done = 观众可在商店输入这些优惠码。
console-import-promo-codes-example =
    优惠码
    FRIEND-7KQM
    FRIEND-X3TD
console-import-promo-codes-hint = 用于折扣或票种的自有优惠码。
console-import-promo-codes-title = 导入优惠码
console-import-ready = 尚未导入任何内容。
console-import-row = 第 { $row } 行
console-import-rows = 行数
console-import-running = 正在导入…关闭对话框不会中断。
console-import-season-tickets = 套票
console-import-season-tickets-about = 每行一个座位。价格会平均分摊到所选场次。
console-import-season-tickets-added = 新增套票
console-import-season-tickets-count = { $count } 张套票
console-import-season-tickets-done = 每个条码可用于所选的每个场次。
console-import-season-tickets-example =
    订单号,条码,区域,排,座位,票价,姓名,邮箱
    S-17,ST90315527,池座,5,9,1800,王芳,fang@example.org
console-import-season-tickets-hint = 多个场次使用同一座位和条码。
console-import-season-tickets-title = 导入套票
console-import-seats-about = 每行填写一个座位或一个范围（如 1-20）。之后可在编辑器中调整布局。
console-import-seats-added = 新增座位
console-import-seats-count = { $count } 个座位
console-import-seats-example =
    区域,排,座位,票档
    池座,1,1,甲票
    池座,1,2,甲票
    池座,2,1,乙票
    池座,2,2,乙票
console-import-seats-title = 导入座位表
console-import-skipped = 跳过的行
console-import-test_mode = 此活动处于测试模式。退出测试模式会清除现在导入的内容，届时请重新导入。
console-import-too_large = 文件超过 16 MB。请删除不需要的列和工作表，或拆分文件。
console-import-undo = 撤销
console-import-undo-done = 已撤销导入，现在可以导入更正后的文件。
console-import-undo-done-members = 新导入的会员卡已失效。原有会员卡的日期修改仍保留，如需恢复，请导入原来的日期。
console-import-undo-house-seats = 工作人员尚未售出的座位将恢复销售。
console-import-undo-members = 新导入的会员卡将失效，姓名和联系方式将被删除。不会发送邮件。
console-import-undo-orders = 门票将失效，座位恢复销售，姓名和联系方式将被删除。不会退款，也不会发送邮件。如果还需要这些座位，请先暂停销售。
console-import-undo-title = 撤销导入
console-import-undo-vouchers = 这些代码的余额将被清零。
console-import-undone = 已撤销
console-import-unset = 请选择…
console-import-value = 金额
console-import-vouchers = 代金券
console-import-vouchers-about = 未导入为礼品卡的代金券仅可用于本场次。已过期的会被跳过，其余的不再设有效期。
console-import-vouchers-added = 新增代金券
console-import-vouchers-count = { $count } 张代金券
console-import-vouchers-done = 观众可在商店用代金券付款。
console-import-vouchers-example =
    券码,余额
    GIFT-7KQM-X3TD,200
    GIFT-9WHC-2PRV,100
console-import-vouchers-hint = 仍有余额的代金券。
console-import-vouchers-title = 导入代金券
console-import-waiting = 正在等待进行中的导入…
console-page-imports = 导入
console-problem-IMPORT_ABORTED = 导入已中止
console-problem-IMPORT_UNDER_WAY = 正在导入
