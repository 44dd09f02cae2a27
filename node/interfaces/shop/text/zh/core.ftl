shop-core-language = 语言
shop-core-translation_note = { "" }
shop-core-shop = 票务
shop-core-skip = 跳到正文
shop-core-menu = 主菜单
shop-core-outdated = 此浏览器版本过旧，页面的部分功能可能无法使用。请更新浏览器或换用其他设备。
shop-core-test_copy = 这是商店的测试副本，此处的任何操作都不会真实生效。
shop-core-search = 搜索
shop-core-my_tickets = 我的门票
shop-core-all_events = 浏览活动
shop-core-back = 返回
shop-core-fewer = 减少
shop-core-more = 增加
shop-core-comma = ，
shop-core-steps-label = 购票进度
shop-core-steps-tickets = 选票
shop-core-steps-checkout = 结算
shop-core-steps-done = 完成
shop-core-legal-label = 法律信息
shop-core-legal-imprint = 联系我们
shop-core-legal-terms = 购票条款
shop-core-legal-privacy = 隐私说明
shop-core-legal-accessibility = 无障碍声明
shop-core-legal-this_shop = 关于本站
shop-core-legal-seller = 销售方
shop-core-legal-no_seller = 销售方尚未在此公布名称。各活动页面提供其主办方信息的链接。
shop-core-legal-vat_number = 税号：{ $number }
shop-core-legal-facts-terms =
    票价已包含必须支付的费用和税费，付款前会显示总价。

    每场活动有各自的退票、换票和转赠规则，详见活动页面和结算页面。
shop-core-legal-facts-privacy =
    本站不使用广告或统计跟踪工具。本站统计页面浏览量，但不识别您的身份。仅在您打开推荐链接、选票、排队或查看订单时设置 Cookie，且只用于这些目的。您的网络地址用于防止滥用。排队繁忙时，可能需要完成第三方提供的人机验证。

    您填写的信息将提供给主办方，用于出票和送票。支付信息仅在支付机构的页面填写。

    如需下载或删除个人数据，请在“我的门票”登录。
shop-core-legal-facts-accessibility =
    本站按照 WCAG 2.2 AA 级标准设计。您可以使用键盘操作，也可以通过列表代替座位图选座。结算时可以延长保留时间。

    场馆设有轮椅席位时，可同时为最多三位陪同人员购票，无需提供证明。

    如遇使用障碍，请联系销售方。
shop-core-error-not_found-title = 找不到页面
shop-core-error-not_found-text = 该页面不存在，或活动已下架。
shop-core-error-bad_link-title = 链接无效
shop-core-error-bad_link-text = 请检查链接是否完整。您也可以在“我的门票”中查找订单。
shop-core-error-expired_link-title = 链接已过期
shop-core-error-expired_link-text = 已购买的门票仍可在“我的门票”中找到。
shop-core-error-forbidden-title = 无法接受此请求
shop-core-error-forbidden-text = 未作任何更改。请在本站重新打开页面后再试。
shop-core-error-internal-title = 出了点问题
shop-core-error-internal-text = 本站出现故障。如果您正在付款，请先查看“我的门票”再重试。
shop-core-error-refused-title = 操作未完成
shop-core-error-wait_title = 请稍候
shop-core-error-try_again = 重试
shop-core-error-busy = 系统繁忙，请稍后重试。
shop-core-error-undecided = 处理时间比平时长。您填写的内容已保留，请放心重试，不会重复下单或扣款。
shop-core-error-too_many =
    { $n ->
        [1] 操作过于频繁，请 1 分钟后再试。
       *[other] 操作过于频繁，请 { $n } 分钟后再试。
    }
shop-core-error-too_large = 提交的内容过多，请返回并删减。
shop-core-error-incomplete = 表单未完整送达。请检查网络，返回后重新提交。
shop-core-error-other = 暂时无法完成此操作。如再次出现，请联系主办方并提供代码 { $reason }。

shop-refusal-ADDITION_ALONE = 附加项目须与对应门票一起购买。请添加门票或移除附加项目。
shop-refusal-ALREADY_NAMED = 此票已登记持票人，无法在此更改。
shop-refusal-AMOUNT_NOT_ALLOWED = 金额不符合要求，请在所示范围内填写。
shop-refusal-BAD_REQUEST = 部分信息无效，请检查后重试。
shop-refusal-CHANNEL_QUOTA = 线上余票不足。请减少数量或咨询售票处。
shop-refusal-CODE_UNCONFIRMED = 暂时无法核验此优惠码，请稍后重试，或移除后继续。
shop-refusal-CODE_USED_UP = 此优惠码已用完或正用于其他订单，请移除后继续。
shop-refusal-DOCUMENT_NEEDED = 本活动实行实名制，请为每张票填写姓名和证件号码。
shop-refusal-DUPLICATE_SEAT = 同一座位被重复选择，请改选其他座位。
shop-refusal-EMPTY_HOLD = 请至少选择一张票。
shop-refusal-ENTRY_ENDED = 这些门票的入场时间已过，请选择之后的场次。
shop-refusal-EVENT_CANCELLED = 本活动已取消。
shop-refusal-EXCHANGE_UNEVEN = 新票数量须与换出的门票数量相同。
shop-refusal-EXTENSION_TOO_LONG = 保留时间无法再延长，请在到期前付款。
shop-refusal-GROUP_CLOSED = 该团已满或已结束，您可以发起新的拼团。
shop-refusal-GROUP_OPEN = 这些门票正在拼团中，请成团后再试。
shop-refusal-HANDOVER_FORBIDDEN = 主办方不允许以此方式转让该门票。
shop-refusal-HOLD_CONFIRMED = 您已购买这些门票，请在“我的门票”中查看。
shop-refusal-HOLD_EXPIRED = 保留时间已到，请重新选票。
shop-refusal-UNKNOWN_HOLD = 保留时间已到，请重新选票。
shop-refusal-HOLD_RELEASED = 这些门票已不再保留，请重新选票。
shop-refusal-HOLD_ID_IN_USE = 此表单已提交，请刷新页面查看结果。
shop-refusal-ORDER_ID_IN_USE = 此表单已提交，请刷新页面查看结果。
shop-refusal-KEY_REUSED = 此表单已提交，请刷新页面查看结果。
shop-refusal-IN_GROUP_ALREADY = 您已参加拼团。
shop-refusal-KEY_EXPIRED = 页面停留时间过长，请确认后重新提交。
shop-refusal-LIMIT_PER_BUYER = 每人限购 { $limit } 张，您已购买或保留 { $already } 张。同一邮箱的其他写法也计算在内。如果收件箱中有不属于您的订单，请联系主办方取消。
shop-refusal-LOBBY_NOT_OPEN = 等候室尚未开放，请稍后再来。
shop-refusal-NOT_ENOUGH_ADJACENT = 没有足够的连座。请减少数量、更换票档或分开就座。
shop-refusal-NOT_FOR_GROUPS = 只有拼团票可以参加拼团。
shop-refusal-NOT_ON_OFFER = 该转售票已下架或价格有变，请另选一张。
shop-refusal-NOT_ON_SALE = 本活动当前未开放售票。
shop-refusal-NO_PRICES = 本活动当前未开放售票。
shop-refusal-NOT_ON_SALE_announced = 尚未开售。
shop-refusal-NOT_ON_SALE_closed = 售票已结束。
shop-refusal-NOT_ON_SALE_paused = 售票已暂停，请稍后再试。
shop-refusal-NOT_RETURNABLE = 这些门票目前不可退换。如需帮助，请联系主办方。
shop-refusal-NOT_WHOLE = 整桌、通票或行程须整体购买，请选择全部席位。
shop-refusal-NO_ENTRY = 这些门票无法入场，请选择其他票种或区域。
shop-refusal-NO_REMINDERS = 本活动无法设置提醒，可能已经开售。
shop-refusal-NO_ROOM = 本活动无需排队，可直接选票。
shop-refusal-NO_SEAT_THROUGHOUT = 没有全程可用的座位，请更换席别或缩短行程。
shop-refusal-NO_SUCH_SEATS = 没有此类座位，请选择其他票档或区域。
shop-refusal-OFFER_TAKEN = 有人正在支付此票，或此票已为候补者预留，请稍后再查看。
shop-refusal-ORDER_CANCELLED = 该订单已退票、换票或取消。
shop-refusal-ORDER_DISPUTED = 该订单的付款存在争议，请联系主办方。
shop-refusal-PART_OF_SEASON = 此票属于套票，不能单独变更。
shop-refusal-PASS_EXPIRED = 您的购票时间已结束，可以重新排队。
shop-refusal-PASS_INVALID = 请先在活动页面排队，再购票。
shop-refusal-QUEUE_REQUIRED = 请先在活动页面排队，再购票。
shop-refusal-UNKNOWN_VISITOR = 请先在活动页面排队，再购票。
shop-refusal-PASS_SPENT = 超出本轮可购数量，您还可购买 { $left } 张。
shop-refusal-PAYMENT_OPEN = 这些门票正在支付中，请先完成或取消支付。
shop-refusal-PRICE_ABOVE_MAXIMUM = 价格已变动，请确认新价格后继续。
shop-refusal-SEASON_PRICE_DIFFERS = 价格已变动，请确认新价格后继续。
shop-refusal-REFUND_TOO_SMALL = 退款金额已变动，请确认后继续。
shop-refusal-ROOM_CLOSED = 排队已截止。
shop-refusal-ROOM_FULL = 排队人数已满。
shop-refusal-SEASON_SEATS_DIFFER = 这些座位并非每场都可用，请改选其他座位。
shop-refusal-SEASON_TIMED_OUT = 未能及时预订全部场次，本次预订未生效，请重试。
shop-refusal-SEASON_UNDER_WAY = 您的套票正在处理中，请稍后查看。
shop-refusal-SEAT_BLOCKED = 部分座位不可售，请改选其他座位。
shop-refusal-SEAT_NOT_FREE = 您选的座位刚被他人选走，请改选其他座位。
shop-refusal-SEAT_TAKEN = 您选的座位刚被他人选走，请改选其他座位。
shop-refusal-SEAT_NOT_HELD = 该座位已不在您的购物车中。
shop-refusal-SECTION_NOT_ON_SALE = 这些门票当前不可售，请选择其他区域或时段。
shop-refusal-SOLD_OUT = 这些门票已售罄，请尝试其他票档或场次。
shop-refusal-SOLD_OUT_few = 仅剩 { $free } 张，请减少数量或更换票档。
shop-refusal-SOLD_OUT_held = 余票正被他人保留，可能会重新放出，请几分钟后再试。
shop-refusal-TICKET_GIVEN_AWAY = 此票已转赠他人。
shop-refusal-TICKET_ON_OFFER = 此票正在转售，撤回后才能使用。
shop-refusal-TICKET_RETURNED = 此票已退票、换票或转售。
shop-refusal-TICKET_TYPES_UNEVEN = 请为每张票选择一个所列票种。
shop-refusal-UNKNOWN_TICKET_TYPE = 请为每张票选择一个所列票种。
shop-refusal-TICKET_TYPE_FOR_OTHERS = 此票种需要优惠码或会员资格。请输入优惠码或更换票种。
shop-refusal-TICKET_TYPE_NOT_ON_SALE = 此票种当前不可售，请更换票种。
shop-refusal-TICKET_TYPE_NOT_SOLD_HERE = 这些座位不提供此票种，请更换票种或座位。
shop-refusal-TICKET_USED = 此票已检票入场。
shop-refusal-TOO_MANY_GUESSES = 证件号码错误次数过多，请稍后再试。
shop-refusal-TOO_MANY_OF_TICKET_TYPE = 此票种每单限购 { $most } 张。
shop-refusal-TOO_MANY_PAYMENTS = 当前支付人数较多，请稍后重试。
shop-refusal-TOO_MANY_SEATS = 每单限购 { $max } 张，请减少数量。
shop-refusal-TOO_MUCH_TO_KEEP = 无法保存这些内容。请删减内容或联系主办方。
shop-refusal-TRIP_INVALID = 请按行驶方向选择两个不同的车站。
shop-refusal-UNKNOWN_CODE = 此优惠码不适用于本活动，请检查或移除。
shop-refusal-UNKNOWN_GROUP = 该团不存在，请检查邀请链接。
shop-refusal-UNKNOWN_ORDER = 找不到该订单，请查看“我的门票”。
shop-refusal-UNKNOWN_PAYMENT = 找不到该订单，请查看“我的门票”。
shop-refusal-UNKNOWN_REFERRAL = 推荐码无效，请检查或移除。
shop-refusal-UNKNOWN_SEAT = 座位图中没有这些座位，请重新选择。
shop-refusal-UNKNOWN_SECTION = 座位图中没有这些座位，请重新选择。
shop-refusal-WRONG_SECTION_KIND = 座位图中没有这些座位，请重新选择。
shop-refusal-UNKNOWN_TICKET = 找不到此票，请重新打开订单。
shop-refusal-UNKNOWN_VOUCHER = 代金券无效或已用完。请检查券码或更换支付方式。
shop-refusal-VISITOR_REMOVED = 您已被移出队列。如有疑问，请联系主办方。
