email-layout-subject = { $title }：{ $event }
email-layout-greeting = { $name }，您好！
email-layout-greeting_without_name = 您好！
email-layout-sms_event = 场次：{ $details }。
email-layout-time_zone = 所有时间均为场馆当地时间（{ $zone }）。

email-gift_card_replaced-title = 新的礼品卡卡号
email-gift_card_replaced-text = 您的礼品卡已更换卡号，旧卡号已失效。
email-gift_card_replaced-more = 剩余余额已转至新卡号，可能与原始面值不同。
email-gift_card_received-title = 送您一张礼品卡
email-gift_card_received-text = 您收到了一张礼品卡。
email-gift_card_received-giver = 赠送人：{ $giver }。
email-gift_card_received-message = 留言：“{ $text }”

email-remark-season_code = 同一个二维码适用于套票的所有场次，已退票或转赠的场次除外。
email-remark-season_part = 套票的每个场次使用各自的二维码。以下门票及价格仅对应本场次。
email-remark-moved_to = 活动已改至 { $to }。
email-remark-unpaid_refund = 如无法到场，请取消预订，或在 { $time } 前申请全额退款。
email-remark-already_paid = 如您已付款，请勿重复支付。
email-remark-rotating_only = 本邮件不能作为入场凭证。请用手机在购票网站打开门票，并在入口出示动态二维码。
email-remark-test_mode = 本活动处于测试模式。
email-remark-group_waiting = 门票将在拼团成功后生效。如未能按时成团，我们将为您退款。截止时间和邀请链接见订单页面。
email-remark-group_failed = 您的拼团未能按时成团。
email-remark-giver_refund = 如受赠人无法到场，请提醒对方在 { $time } 前退票，退款归您所有。
email-remark-recipient_refund = 如无法到场，请在 { $time } 前退票，购票人将获得全额退款。
email-remark-not_shown = 已转赠或正在转售的门票未在此列出。
email-remark-previous_date = 原定时间：{ $time }。
email-remark-new_seats = 我们已为您重新安排位置，票价不变。已打印或保存的门票仍可入场。
email-remark-previous_venue = 原定场馆：{ $venue }。
email-remark-calendar = 打开附件中的日历文件即可更新日程。
email-remark-refund_follows = 退款详情将另行通知。
email-remark-returned_one = 所退门票已失效。
email-remark-returned = 所退的 { $count } 张门票已失效。
email-remark-removed = 已从本订单移除：{ $tickets }。
email-remark-remaining = 本订单剩余门票：{ $tickets }。
email-remark-basket = 本次购买还包括：{ $event }。

email-order-title = 订单通知
email-order-text = 感谢您订购“{ $event }”的门票，合计 { $amount }。

email-transfer-title = 请通过银行转账付款
email-transfer-text = 您的“{ $event }”门票已保留。请转账 { $amount }，并确保在 { $time } 前到账。
email-transfer-more = 请务必填写下方的转账附言。款项到账后我们会发送门票。本邮件不是门票。

email-transfer_reminder-title = 付款提醒
email-transfer_reminder-text = 我们尚未收到您购买“{ $event }”门票的 { $amount }。如需保留门票，请确保在 { $time } 前到账。
email-transfer_reminder-more = 如果您最近几天已经转账，请忽略本提醒。

email-transfer_underpaid-title = 转账金额不足
email-transfer_underpaid-text = 我们只收到了“{ $event }”的部分票款。请转入余款 { $amount }，并确保在 { $time } 前到账。
email-transfer_underpaid-more = 请使用相同的转账附言。全部到账后我们会发送门票。

email-transfer_lapsed-title = 预订已失效
email-transfer_lapsed-text = 您的“{ $event }”预订未付清票款，现已失效，门票已释放。请勿再为此预订转账。
email-transfer_lapsed-more = 如已转账，我们会退还款项；若款项按时到账且您的门票尚未售出，我们会通过邮件发送门票。如仍有余票，您可以重新下单。

email-debit-title = 付款处理中
email-debit-text = 您为“{ $event }”支付的 { $amount } 正在处理中。门票将保留至 { $time }。
email-debit-more = 这可能需要几个工作日，请勿重复支付。付款确认后我们会发送门票。本邮件不是门票。

email-debit_failed-title = 付款失败
email-debit_failed-text = 您为“{ $event }”支付的 { $amount } 扣款失败。如需保留门票，请在 { $time } 前改用其他方式支付。
email-debit_failed-button = 改用其他方式支付

email-basket_failed-title = 订单未完成
email-basket_failed-text = 您的{ $event }订单未能完成，已支付的 { $amount } 将全额退还。
email-basket_failed-more = 购物车中的部分门票已无法购买，因此所有门票均未订购。

email-exchange_failed-title = 换票未完成
email-exchange_failed-text = 未能为您换成{ $event }的门票，已支付的 { $amount } 将全额退还。
email-exchange_failed-more = 本次操作未改变您原有的门票。

email-debit_failed_late-title = 付款失败
email-debit_failed_late-text = 您为“{ $event }”支付的 { $amount } 扣款失败，门票已不再保留。
email-debit_failed_late-more = 如仍有余票，您可以重新下单。

email-debit_lapsed-title = 预订已失效
email-debit_lapsed-text = 您的“{ $event }”预订已失效，{ $amount } 的付款尚未确认。
email-debit_lapsed-more = 如果付款最终成功且门票仍可购买，您将获得门票，否则款项将全额退回。

email-unpaid_new_date-title = 活动改期
email-unpaid_new_date-text = “{ $event }”已改期。您的门票仍为您保留，{ $amount } 须在 { $time } 前到账。

email-unpaid_update-title = 活动信息更新
email-unpaid_update-text = “{ $event }”的日期或场馆已变更。您的门票仍为您保留，{ $amount } 须在 { $time } 前到账。

email-unpaid_part_update-title = 活动信息更新
email-unpaid_part_update-text = “{ $event }”的日期或场馆已变更。您的门票将保留至订单的付款期限。

email-cancelled_unpaid-title = 活动已取消
email-cancelled_unpaid-text = 很抱歉，“{ $event }”已取消。请勿再为您的预订付款。
email-cancelled_unpaid-more = 如已付款，款项将退还给您。

email-tickets-title = 出票通知
email-tickets-text = 您的“{ $event }”门票已出票。

email-season-title = 套票出票通知
email-season-text = 您的套票中“{ $event }”的门票已出票。
email-season-more = 请在整个赛季或演出季期间保留本邮件。

email-season_renewal-title = 套票续订通知
email-season_renewal-text = 您可在 { $time } 前续订“{ $name }”套票。
email-season_renewal-more = 在此之前，我们将为您保留原有的对号座位。您可在线或到售票处续订。持有此链接的人均可续订，请勿转发。
email-season_renewal-button = 续订套票

email-membership_ending-title = 会员资格即将到期
email-membership_ending-text = 您的“{ $event }”会员资格有效期至 { $date }。
email-membership_ending-more = 您可在线或到售票处续费。使用此邮箱续费，已付费的天数不会损失。会员资格不会自动续期。
email-membership_ending-button = 续费会员

email-donation-title = 感谢您的捐款
email-donation-text = 我们已收到您为{ $event }捐赠的 { $amount }。
email-donation-more = 请保留此收据。我们未就此提供任何商品或服务。
email-donation-button = 查看收据
email-donation-declaration = { $name }（{ $address }）已声明：“{ $wording }”

email-goods-title = 您的订单可以领取了
email-goods-text = 感谢您在“{ $event }”订购：{ $items }。您的领取码是 { $code }。
email-goods-more = 请在售票处出示领取码。领取码不是门票。
email-goods-button = 查看订单

email-exchange-title = 换票成功
email-exchange-text = 您的“{ $event }”门票已更换，换出的门票已失效。
email-exchange-more = 原票款在扣除换票费（如有）后，已用于抵扣以下新门票。

email-resale_bought-title = 转售票购买成功
email-resale_bought-text = 您已购得“{ $event }”的转售门票，合计 { $amount }。
email-resale_bought-more = 门票已生成新的二维码，卖家的二维码已失效。

email-changed-title = 门票信息有变
email-changed-text = 您的“{ $event }”门票的时间或座位名称已变更，请核对。二维码仍然有效。

email-group_complete-title = 拼团成功
email-group_complete-text = 您的“{ $event }”已成团，门票现已生效。

email-named-title = 门票信息已更新
email-named-text = 您的“{ $event }”门票已登记持票人姓名，二维码不受影响。

email-replaced-title = 二维码已更新
email-replaced-text = 您的“{ $event }”门票已生成新的二维码，原二维码已失效。
email-replaced-more = 订单中如有其他门票，其二维码不变。

email-resale_withdrawn-title = 转售已撤回
email-resale_withdrawn-text = 您的“{ $event }”门票已撤回转售，并已生成新的二维码，此前的二维码均已失效。

email-resale_offered-title = 转售已发布
email-resale_offered-text = 您已将“{ $event }”门票（{ $ticket }）以 { $amount } 发布转售，原二维码已失效。
email-resale_offered-more = 售出后我们会通知您。如撤回转售，您将收到新的二维码。

email-resale_sold-title = 转售成功
email-resale_sold-text = 您的“{ $event }”门票已转售。
email-resale_sold-profit = 如转售未被撤销，收益 { $amount } 将另行支付。

email-gift_given-title = 转赠成功
email-gift_given-text = “{ $event }”门票（{ $ticket }）已转赠给新的持票人，您持有的该票二维码已失效。
email-gift_given-more = 您如有其他门票，其二维码不变。

email-gift_offered-title = { $giver } 送您一张门票
email-gift_offered-text = { $giver } 想送您一张“{ $event }”门票（{ $ticket }）。
email-gift_offered-more = 接受后门票即归您所有，无需付费。如不认识赠送人，请忽略本邮件。
email-gift_offered-button = 接受或谢绝
email-gift_offered-unknown_giver = 一位购票人

email-gift_came_back-title = 转赠的门票已退回
email-gift_came_back-text = 受赠人已谢绝或退回您的“{ $event }”门票（{ $ticket }）。
email-gift_came_back-more = 门票归您所有，请在订单中查看当前的二维码。
email-gift_came_back-button = 查看订单

email-gift_received-title = 您收到一张门票
email-gift_received-text = 您获赠一张“{ $event }”门票。
email-gift_received-more = 请使用下方的二维码，该票此前的二维码均已失效。

email-refund-title = 退款通知
email-refund-text = 您的“{ $event }”订单退款 { $amount } 已获批准。
email-refund-provider = 您的“{ $event }”订单退款 { $amount } 正在原路退回。
email-refund-bank_transfer = “{ $event }”的退款 { $amount } 将通过银行转账退还，可能需要几个工作日。
email-refund-after_dispute = 您的“{ $event }”订单退款 { $amount } 因付款存在争议而暂缓，争议结束后将由您的银行或我们退回。
email-refund-seller = 您的“{ $event }”订单退款 { $amount } 由您付款的售票处或商家办理，如尚未收到，请与其联系。
email-refund-voucher = 您的“{ $event }”订单退款 { $amount } 已退回您的代金券。
email-refund-gift_card = 您的“{ $event }”订单退款 { $amount } 已退回您的礼品卡。
email-refund-voucher_payout = 您的“{ $event }”订单退款 { $amount } 已退回您的代金券。因活动已取消，请凭券码联系平台客服领取余额。
email-refund-goodwill = 本次退款不会取消任何门票。
email-refund-exchange = 此款项为换票差价。

email-voided_one-title = 门票作废
email-voided_one-text = 您的“{ $event }”订单中有 1 张门票已作废，不予退款。

email-voided-title = 门票作废
email-voided-text = 您的“{ $event }”订单中有 { $count } 张门票已作废，不予退款。

email-chargeback-title = 订单取消
email-chargeback-text = 因付款被拒付，您的“{ $event }”订单已取消。
email-chargeback-more = 您的银行或支付机构已撤销这笔付款，门票因此失效。

email-reminder-title = 即将开售
email-reminder-text = “{ $event }”将于 { $time } 开售。
email-reminder-more = 这是您预约的开售提醒。

email-your_turn-title = 轮到您购票了
email-your_turn-text = 轮到您购买“{ $event }”的门票了，请在 { $time } 前选票。
email-your_turn-more = 选票之前，我们不会为您预留门票。

email-waiting_list-title = 候补有票通知
email-waiting_list-text = “{ $event }”现有余票，请在 { $time } 前选票。
email-waiting_list-more = 您此前登记了候补。门票未作预留，可能再次售罄。

email-waiting_list_joined-title = 候补登记成功
email-waiting_list_joined-text = 您已加入“{ $event }”的候补名单。
email-waiting_list_joined-more = 轮到您时，我们会为您预留门票并发送邮件。您可以修改票数或退出候补。
email-waiting_list_joined-button = 查看候补

email-waiting_list_reserved-title = 已为您预留门票
email-waiting_list_reserved-text = 已为您预留“{ $event }”门票，保留至 { $time }。
email-waiting_list_reserved-more = 逾期未购买，门票将顺延给他人，您的候补随之结束。持有此链接的人均可购买或放弃这些门票。
email-waiting_list_reserved-button = 购买或放弃

email-resale_reserved-title = 已为您预留一张转售票
email-resale_reserved-text = “{ $event }”有一张门票正在转售。{ $time } 之前仅限您购买。
email-resale_reserved-more = 如不购买，该票将顺延给他人，您的排位不变。
email-resale_reserved-button = 查看转售票

email-new_date-title = 活动改期
email-new_date-text = “{ $event }”已改至 { $to }，您的门票仍然有效。

email-new_venue-title = 场馆变更
email-new_venue-text = “{ $event }”改在{ $to }举行，您的门票仍然有效。

email-new_date_and_venue-title = 时间及场馆变更
email-new_date_and_venue-text = “{ $event }”已改至 { $to }，您的门票仍然有效。

email-date_removed-title = 活动延期
email-date_removed-text = “{ $event }”已延期，新的时间待定。您的门票仍然有效。

email-update-title = 活动信息更新
email-update-text = “{ $event }”的活动信息已更新，您的门票仍然有效。
email-update-refund = 如无法到场，请在 { $time } 前申请退款。

email-section_cancelled-title = 门票已取消
email-section_cancelled-text = 很抱歉，主办方取消了“{ $event }”的部分场次或区域。以下门票已失效：{ $tickets }。

email-section_cancelled_gift-title = 门票已取消
email-section_cancelled_gift-text = 很抱歉，主办方取消了“{ $event }”的部分场次或区域。您获赠的一张门票已失效。
email-section_cancelled_gift-more = 如有退款，将退还给购票人。

email-section_cancelled_pass-title = 通票变更
email-section_cancelled_pass-text = 很抱歉，主办方取消了“{ $event }”中您的通票所包含的部分场次：{ $name }。
email-section_cancelled_pass-more = 通票在其余场次仍然有效，入场码不变。如有疑问，请联系主办方。

email-section_cancelled_unpaid-title = 预订已取消
email-section_cancelled_unpaid-text = 很抱歉，主办方取消了“{ $event }”中您预订的场次或区域。您的整笔预订已结束，请勿再付款。
email-section_cancelled_unpaid-more = 如已付款，款项将退还给您。

email-cancelled-title = 活动取消
email-cancelled-text = 很抱歉，“{ $event }”已取消。
email-cancelled-more = 本场活动的门票已失效。

email-sign_in-title = 您的登录链接
email-sign_in-text = 请打开下方链接登录购票网站。
email-sign_in-with_code = 请打开下方链接登录购票网站，或输入验证码：{ $code }
email-sign_in-expiry = { $count } 分钟内有效，请勿转发。如非本人操作，请忽略本邮件。
