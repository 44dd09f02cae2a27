email-invitation-title = 团队邀请
email-invitation-text = 您已受邀加入 { $team } 的票务团队。请打开下方链接设置账号。
email-invitation-button = 接受邀请
email-invitation-more = 链接仅可使用一次，最长 7 天内有效。如果您不清楚此邀请的来由，请忽略本邮件。

email-password_changed-title = 您的密码已更改
email-password_changed-text = 您在 { $team } 的账号密码已更改。如果您对此不知情，请立即重置密码并联系管理员。

email-second_factor_set-title = 已设置双重验证
email-second_factor_set-text = 您在 { $team } 的账号已绑定身份验证器应用，之前的应用和恢复码已失效。如果您对此不知情，请立即重置密码并联系管理员。

email-second_factor_removed-title = 已关闭双重验证
email-second_factor_removed-text = 您或运营管理员已关闭您在 { $team } 的账号的双重验证。如果您对此不知情，请立即重置密码并联系管理员。

email-second_factor_locked-title = 您的账号多次输入了错误的验证码
email-second_factor_locked-text = 有人通过了您在 { $team } 的账号的第一步登录验证，随后五次输入了错误的验证码。如果您对此不知情，请立即重置密码并联系管理员。

email-recovery_code_used-title = 已使用一个恢复码
email-recovery_code_used-text = 您在 { $team } 的账号有一个恢复码已被使用，该恢复码不再有效。如果您对此不知情，请立即重置密码并联系管理员。

email-password_reset-title = 重置密码
email-password_reset-text = 请打开下方链接，为您在 { $team } 的账号设置新密码。
email-password_reset-button = 设置新密码
email-password_reset-more = 链接仅可使用一次，1 小时内有效。如非本人申请，请忽略本邮件，您的密码不会改变。

email-destination-title = 请核实更改：{ $what }
email-destination-text = 用户或 API 密钥 { $person } 更改了{ $what }。{ $values }
email-destination-more = 如果这是您预期的更改，则无需处理。否则，请立即在控制台中移除该用户或密钥，并恢复原来的设置。
email-destination-button = 打开审计日志
email-destination-event = { $name }的收款或邮件设置
email-destination-payment_account = { $organiser }的收款账户 { $name }
email-destination-mail_server = { $organiser }的邮件服务器
email-destination-reply_address = { $organiser }的回复地址
email-destination-backup = 备份
email-destination-platform = 平台
email-destination-added = { $name }：设为“{ $new }”。
email-destination-removed = { $name }：已移除“{ $old }”。
email-destination-replaced = { $name }：由“{ $old }”改为“{ $new }”。
email-destination-hidden = { $name }：已更改。
email-destination-recovery_file = 恢复文件

email-recovery_download-title = 恢复文件已被下载
email-recovery_download-text = 用户或 API 密钥 { $person } 下载了{ $what }。该文件可以打开备份中的全部数据，包括购票人信息以及收款账户和邮件服务器的凭据。
email-recovery_download-more = 如果这在您的预料之中，则无需处理。否则，请立即在控制台移除该用户或密钥。该文件无法撤销，因此请将备份移到新位置，禁止访问旧位置，轮换主密钥，并更换上述凭据。
email-recovery_download-button = 打开审计日志

email-destination_value-endpoint = 端点
email-destination_value-region = 区域
email-destination_value-access_key_id = 访问密钥 ID
email-destination_value-secret_access_key = 私有访问密钥
email-destination_value-virtual_hosted = 主机名包含存储桶
email-destination_value-keep_days = 保留天数
email-destination_value-recovery_file = 恢复文件
email-destination_value-iban = IBAN
email-destination_value-account_holder = 账户持有人
email-destination_value-bic = BIC
email-destination_value-bank_name = 银行
email-destination_value-partner_shares = 合作方分成
email-destination_value-referral_code = 推荐码
email-destination_value-supplier_sections = 供应商的区域
email-destination_value-notifications = 通知
email-destination_value-payment_accounts = 收款账户
email-destination_value-organiser = 主办方
email-destination_value-reply_address = 回复地址
email-destination_value-provider = 支付服务商
email-destination_value-is_active = 接受付款
email-destination_value-public_url = 公开网址
email-destination_value-server = 服务器
email-destination_value-username = 用户名
email-destination_value-sender = 发件人
email-destination_value-password = 密码
email-destination_value-location = 位置

email-test-title = 测试消息
email-test-text = 这是来自 Onsale 的测试消息，此地址可以正常接收。

email-problem-title = Onsale 出现问题：{ $title }
email-problem-text = { $cause }
email-problem-more = 处理方法：{ $remedy }
email-problem-button = 打开控制台
email-problem-node = 节点 { $ids }
email-problem-nodes = 节点 { $ids }

email-problem_reminder-title = Onsale 问题仍未解决：{ $title }
email-problem_reminder-text = { $cause }
email-problem_reminder-more = 处理方法：{ $remedy }问题解决前，本提醒每天发送一次。
email-problem_reminder-button = 打开控制台

email-problem_resolved-title = Onsale 问题已解决：{ $title }
email-problem_resolved-text = Onsale 已不再检测到此问题。您可以在控制台查看是否还有其他问题。
email-problem_resolved-button = 打开控制台

email-problem_disk_full-title = 磁盘已满
email-problem_disk_full-cause = { $nodes } 无法记录销售和其他更改。已有订单不受影响。
email-problem_disk_full-remedy = 请扩容磁盘，或删除其他程序的文件。切勿删除 `log` 和 `snapshots` 目录中的任何内容。销售会自动恢复。

email-problem_master_key-title = 主密钥不匹配
email-problem_master_key-cause = { $nodes } 的主密钥缺失，或无法解密购票人信息和已保存的密码，商店、支付和邮件可能因此无法使用。
email-problem_master_key-remedy = 请运行 `onsale ctl master-key show` 查看所需的密钥，并将其副本写入 `privacy.master_key` 指定的文件。请勿生成新密钥。

email-problem_node_down-title = 有节点无法连接
email-problem_node_down-cause = { $nodes } 发往{ $subjects } 的请求失败。如果存储某场活动的节点有半数或以上无法连接，该活动将停止销售。
email-problem_node_down-remedy = 请确认该节点上的 Onsale 正使用原数据目录运行，且防火墙未拦截节点间通信端口。如服务器已无法恢复，请替换该节点。

email-problem_sales_stopped-title = 销售已停止
email-problem_sales_stopped-cause = { $nodes } 无法连接以下组的过半数节点：{ $subjects }。这些组的活动无法销售，其他组的活动不受影响。
email-problem_sales_stopped-remedy = 请恢复无法连接的节点，销售随后会自动恢复。控制台首页列出了已停止销售的活动。
email-problem_clock_provisional-title = 时间有待确认
email-problem_clock_provisional-cause = { $nodes } 的时钟跳变了 { $subjects }，或服务器曾停机这么久。按新时间已结束的场次停止销售，但开售时间和票价仍以原来的时间为准。
email-problem_clock_provisional-remedy = 如服务器时间有误，请校正并开启时间同步（NTP）。如时间正确，请在控制台确认，或运行 `onsale ctl clock confirm`。

email-problem_transactions_stuck-title = 跨活动的操作停滞
email-problem_transactions_stuck-cause = { $nodes } 上的换票、套票、导入或共享设置的更改已等待超过五分钟。在其结束之前，相关座位保持预留。
email-problem_transactions_stuck-remedy = 请运行 `onsale ctl transactions list` 查看它在等待哪个活动。该活动恢复可用后，操作会自动继续。

email-problem_recovery_waiting-title = 恢复或接管后售票仍未开放
email-problem_recovery_waiting-cause = 恢复无法自行继续。在此之前，任何人都无法购票或入场。
email-problem_recovery_waiting-remedy = 请运行 `onsale ctl recovery show`，查看它在等待什么。
email-problem_recovery_decisions-title = 恢复后有事项需要您决定
email-problem_recovery_decisions-cause = 恢复或接管后，部分更改或付款没有唯一正确的处理方式，部分活动可能已暂停。
email-problem_recovery_decisions-remedy = 请在控制台的“备份”页面或通过 `onsale ctl recovery show` 查看报告，逐项处理后确认。
email-problem_discrepancies-title = 活动之间的订单不一致
email-problem_discrepancies-cause = 数据丢失后，{ $nodes } 上的部分跨活动操作无法完成。购票人的门票可能多出或缺少。
email-problem_discrepancies-remedy = 请运行 `onsale ctl transactions list`，更正其中列出的订单，然后逐条清除不一致记录。

email-problem_event_clock_ahead-title = 活动的时间超前
email-problem_event_clock_ahead-cause = 错误的时钟使以下活动的时间超前：{ $subjects }。这些活动会提前开售和停售。
email-problem_event_clock_ahead-remedy = 请将备份恢复到时钟出错之前的时间点。较小的偏差会自行消失，每天约缩小 14 分钟。

email-problem_fenced-title = 此服务器已被另一台取代
email-problem_fenced-cause = 备份显示 { $nodes } 已被恢复或接管后的集群取代。为避免座位重复售出，其销售和检票已永久停止。
email-problem_fenced-remedy = 请将购票者、合作方和检票设备转到新服务器。在确认新服务器拥有全部订单之前，请保留此服务器的数据。
email-problem_lease_expired-title = 销售正在等待备份存储或备用站点
email-problem_lease_expired-cause = { $nodes } 无法连接备份存储，也无法连接备用站点。备用站点可能已经接管，因此销售和检票已停止。
email-problem_lease_expired-remedy = 请恢复与其中任意一方的连接。只要备用站点尚未接管，销售就会自动继续。
email-problem_clock_wrong-title = 时钟不准
email-problem_clock_wrong-cause = { $nodes } 的时钟与集群中的其他节点不一致。销售按集群时间继续进行。
email-problem_clock_wrong-remedy = 请校正该服务器的时钟并开启时间同步（NTP），无需重启。

email-problem_certificate_failing-title = 无法获取 HTTPS 证书
email-problem_certificate_failing-cause = { $subjects } 的证书无法签发或续期。没有有效证书时，浏览器会拒绝打开网站。
email-problem_certificate_failing-remedy = 请确认域名指向本服务器，且 80 端口已开放。然后在服务器上运行 `onsale setup`，它会重试并显示失败原因。

email-problem_certificate_expiring-title = 证书即将过期
email-problem_certificate_expiring-cause = { $nodes } 上的以下证书将在两周内过期或已经过期：{ $subjects }。TLS 证书过期后节点将无法连接，Apple 证书过期后将无法签发钱包卡券。
email-problem_certificate_expiring-remedy = 请用 `onsale certs node` 续期 TLS 证书，并把文件复制到节点，节点会自动重新加载。Apple 证书请在开发者账户中续期，然后重启节点。

email-problem_shop_cannot_sell-title = 商店无法售票
email-problem_shop_cannot_sell-cause = 购票人无法在{ $nodes } 的商店中订票：{ $subjects }。
email-problem_shop_cannot_sell-remedy = 请先解决磁盘、节点、时钟或主密钥的问题。如您吊销了商店的 API 密钥，请重启 Onsale 以更换密钥。具体错误见节点日志。
email-problem_shop_cannot_sell-starting = 商店仍在启动
email-problem_shop_cannot_sell-cannot_start = 商店无法启动
email-problem_shop_cannot_sell-api_key = 其 API 密钥被拒绝
email-problem_shop_cannot_sell-clock = 其时钟与集群不一致
email-problem_shop_cannot_sell-no_leader = 可连接的节点太少
email-problem_shop_cannot_sell-unreachable = 商店无法连接集群
email-problem_shop_cannot_sell-disk_full = 磁盘已满
email-problem_shop_cannot_sell-other = 其测试请求失败

email-problem_test_account-title = 在售活动只有测试收款账户
email-problem_test_account-cause = 测试款项不能购买正式门票，因此以下活动的购票人无法在线支付：{ $subjects }。
email-problem_test_account-remedy = 请在控制台的“收款账户”中填写正式凭据。如需练习，请使用测试模式的活动。

email-problem_payments_failing-title = 支付持续失败
email-problem_payments_failing-cause = 购票人可能无法付款，因为{ $nodes } 对以下收款账户的请求失败：{ $subjects }。
email-problem_payments_failing-remedy = 请查看支付服务商的状态页，并在控制台的“收款账户”中测试该账户。如密钥已过期，请更换后试购一次。

email-problem_payments_unconfirmed-title = 无法确认付款
email-problem_payments_unconfirmed-cause = 购票人可能已付款却未收到门票，因为{ $nodes } 无法读取以下收款账户的付款：{ $subjects }。
email-problem_payments_unconfirmed-remedy = 请在控制台的“收款账户”中测试该账户，并按测试结果更正。之后购票人会收到门票；如座位已售出，则会收到退款。

email-problem_payment_webhooks-title = 无法处理支付服务商的 Webhook
email-problem_payment_webhooks-cause = 付款、退款或争议可能有遗漏，因为{ $nodes } 无法处理以下收款账户已通过验证的 Webhook：{ $subjects }。
email-problem_payment_webhooks-remedy = 请在控制台的“收款账户”中测试该账户，并按测试结果更正，然后在服务商后台重新发送失败的 Webhook。此问题在最后一次失败两小时后解除。

email-problem_refunds_failing-title = 退款持续失败
email-problem_refunds_failing-cause = 购票人仍在等待退款，因为以下收款账户的退款失败：{ $subjects }。
email-problem_refunds_failing-remedy = 请在支付服务商处排除障碍。带有活动编号的退款已停止：请打开该活动的“收款”页面重试，或登记已用其他方式退款。

email-problem_money_unmatched-title = 有付款无法匹配订单
email-problem_money_unmatched-cause = 支付服务商已收款但未出票，因为金额、币种或订单不匹配。相关活动：{ $subjects }。
email-problem_money_unmatched-remedy = Onsale 会自动退款，默认在一天之后。如需立即退款，请打开该活动的“收款”页面。如活动已不存在，请用 onsale ctl payments list 查找这笔付款并自行退款。

email-problem_provider_differences-title = 支付服务商的记录与 Onsale 不一致
email-problem_provider_differences-cause = 与支付服务商对账时，发现了 Onsale 无法自动处理的款项。相关账户：{ $subjects }。
email-problem_provider_differences-remedy = 请在控制台打开“收款账户”。每项差异都注明了处理方法，处理完毕后请将其移除。

email-problem_provider_unread-title = 收款账户无法与支付服务商对账
email-problem_provider_unread-cause = 以下账户中，Webhook 丢失的付款、退款和争议将无法被发现：{ $subjects }。
email-problem_provider_unread-remedy = 请在“收款账户”中测试该账户，并为其密钥补上缺少的权限。Onsale 每小时重试一次，成功后会补齐对账。

email-problem_webhook_disabled-title = Webhook 已停用
email-problem_webhook_disabled-cause = 以下目的地收不到消息，因为其接收方返回了 HTTP 410：{ $subjects }。
email-problem_webhook_disabled-remedy = 请修复接收方，然后运行 `onsale ctl breakers close post:NAME`（NAME 为目的地名称）。之后，待发消息会按顺序发出。

email-problem_email_failing-title = 邮件无法发出
email-problem_email_failing-cause = 购票人收不到门票邮件，因为{ $nodes } 无法通过以下邮件服务器发信：{ $subjects }。
email-problem_email_failing-remedy = 请在控制台的“设置”中发送测试邮件以查看错误，并更正服务器或密码。之后，待发邮件会自动发出。

email-problem_sign_in_off-title = 购票人无法登录
email-problem_sign_in_off-cause = { $subjects } 的购票人收不到登录链接，因而无法查看自己的门票、管理个人数据或参加热门活动排队。登录链接能打开他们在所有主办方的订单，因此不会通过主办方自己的邮件服务器发送。门票邮件不受影响。
email-problem_sign_in_off-remedy = 管理员须在控制台的“设置”中添加一个不属于任何主办方的共用邮件服务器。

email-problem_backup_behind-title = 备份失败
email-problem_backup_behind-cause = 最新的更改尚未写入备份，一旦丢失将无法恢复。
email-problem_backup_behind-remedy = 请确认备份存储可以访问、空间充足且凭据有效。具体错误请查看控制台的“备份”，或在{ $nodes } 的日志中搜索 `the backup failed`。

email-problem_disk_low-title = 磁盘即将写满
email-problem_disk_low-cause = { $nodes } 的磁盘可用空间不足 10%。磁盘写满后，节点将无法售票。
email-problem_disk_low-remedy = 请扩容磁盘，或删除其他程序的文件。切勿删除 `log` 和 `snapshots` 目录中的任何内容。

email-problem_no_backup-title = 尚未设置备份
email-problem_no_backup-cause = { $nodes } 未设置备份，订单和门票一旦丢失将无法恢复。
email-problem_no_backup-remedy = 请在控制台的“备份”中选择 S3 存储桶或另一块磁盘上的目录。

email-problem_no_recovery_file-title = 尚未下载恢复文件
email-problem_no_recovery_file-cause = 还没有包含当前备份位置和密钥的恢复文件，服务器一旦丢失将无法恢复。
email-problem_no_recovery_file-remedy = 请在控制台的“备份”中下载恢复文件，并存放在服务器之外的安全位置。
email-problem_plain_backup-title = 备份未加密
email-problem_plain_backup-cause = 任何能读取备份的人都可以伪造门票。在您保存密钥之前，备份不会加密。
email-problem_plain_backup-remedy = 请在控制台的“备份”中下载恢复文件，并存放在服务器之外。随后备份会在原位置加密。

email-problem_backup_untested-title = 备份未经验证
email-problem_backup_untested-cause = 已有两天没有成功的恢复演练，备份可能无法使用。
email-problem_backup_untested-remedy = 请使用节点的配置文件运行 `onsale backup-drill --config FILE`，解决其报告的问题，并安排每晚自动运行。

email-problem_rehearsal_failed-title = 开售演练未通过
email-problem_rehearsal_failed-cause = 以下活动的购票人可能无法付款或收不到门票：{ $subjects }。
email-problem_rehearsal_failed-remedy = 请在活动清单中打开演练，或运行 `onsale ctl rehearse EVENT`。按提示处理后重新演练。

email-rehearsal_test-title = 测试消息：{ $title } 的开售演练
email-rehearsal_test-text = Onsale 正在为 { $title } 进行开售演练。演练可手动发起，也会在定时开售前一小时内自动进行。收到此邮件说明邮件可以正常送达。其他结果请查看活动清单。

email-rehearsal_failed-title = { $title } 的开售演练未通过
email-rehearsal_failed-text = 活动将在一小时内开售。以下步骤未通过：{ $steps }。如果届时所有收款账户都无法使用，销售将暂停，直到您手动恢复；否则，如不推迟，活动仍会按时开售。
email-rehearsal_failed-button = 查看原因和处理方法

email-rehearsal_step-event = 活动的票价和日期
email-rehearsal_step-payment_methods = 支付方式
email-rehearsal_step-nodes = 服务器状况
email-rehearsal_step-shop = 商店地址
email-rehearsal_step-shop_https = 商店的 HTTPS
email-rehearsal_step-clock = 各服务器时钟是否一致
email-rehearsal_step-selling = 商店与售票服务的连接
email-rehearsal_step-event_page = 活动页面、脚本和样式
email-rehearsal_step-forms = 购票表单
email-rehearsal_step-cookies = 购票人的 Cookie
email-rehearsal_step-client_address = 商店获得的购票人 IP 地址
email-rehearsal_step-private_pages = 个人页面的缓存
email-rehearsal_step-live_pages = 排队页面和座位图的缓存
email-rehearsal_step-console = 控制台地址
email-rehearsal_step-console_https = 控制台的 HTTPS
email-rehearsal_step-console_pages = 控制台和检票页面
email-rehearsal_step-console_requests = 员工的会话和修改操作
email-rehearsal_step-console_address = 控制台主机获得的购票人 IP 地址
email-rehearsal_step-metrics = 监控指标是否保密
email-rehearsal_step-uploads = 上传 2 MiB 文件
email-rehearsal_step-streams = 实时更新
email-rehearsal_step-email = 测试邮件是否被接收
email-rehearsal_step-sign_in = 购票人登录
email-rehearsal_step-spf = 发件域名的 SPF 记录
email-rehearsal_step-dkim = 发件域名的 DKIM 公钥
email-rehearsal_step-dmarc = 发件域名的 DMARC 记录
email-rehearsal_step-backup = 备份
email-rehearsal_step-credentials = 账户凭据
email-rehearsal_step-sale = 收款权限
email-rehearsal_step-refund = 退款权限
email-rehearsal_step-dispute = 争议权限
email-rehearsal_step-statement = 对账单权限
email-rehearsal_step-mode = 正式模式
email-rehearsal_step-payee = 收款方
email-rehearsal_step-webhook = Webhook 的注册
email-rehearsal_step-currency = 活动的币种
email-rehearsal_step-webhook_secret = Webhook 的签名
email-rehearsal_step-webhook_path = Webhook 到达 Onsale 的路径
email-rehearsal_step-payment_pages = 支付页面和返回页面

email-rehearsal_cause-reported = { $value }
email-rehearsal_cause-private = 原因在于平台设置，只有平台运营者可以查看。
email-rehearsal_cause-not_run = 此步骤依赖的步骤未通过，或已超时。
email-rehearsal_cause-no_prices = 活动尚未设置票价。
email-rehearsal_cause-unpriced = 以下票档没有价格，无法销售：{ $value }。
email-rehearsal_cause-over = 活动或售票时段已结束。
email-rehearsal_cause-draft = 已安排开售时间，但活动尚未发布。
email-rehearsal_cause-warnings = 清单中有警告：{ $value }。
email-rehearsal_cause-test_mode = 活动处于测试模式，门票并非正式门票。
email-rehearsal_cause-account_missing = 活动使用的收款账户 { $value } 不存在、已停用或无法解密。
email-rehearsal_cause-no_payment = 没有收款账户能以活动币种收取真实款项。
email-rehearsal_cause-no_shop = 此节点未配置商店。
email-rehearsal_cause-no_console = 控制台没有公开地址，员工邮件中的链接可能无法打开。
email-rehearsal_cause-master_key = 此节点没有集群的主密钥。
email-rehearsal_cause-placeholder = { $url } 使用了示例和测试专用的保留域名，未尝试连接。
email-rehearsal_cause-local = { $url } 只能在服务器本机打开。
email-rehearsal_cause-not_public = 账户的公开地址 { $url } 不是公网 HTTPS 地址，未尝试连接。
email-rehearsal_cause-dns = 未找到 { $url } 的可用地址：{ $value }。
email-rehearsal_cause-unreachable = 无法连接 { $url }：{ $value }。
email-rehearsal_cause-timeout = { $url } 在六秒内没有响应。
email-rehearsal_cause-certificate = { $url } 的证书不受信任：{ $value }。
email-rehearsal_cause-handshake = 与 { $url } 的 TLS 握手失败：{ $value }。
email-rehearsal_cause-expiring = { $url } 的证书将在 { $value } 小时后过期。
email-rehearsal_cause-plain_http = { $url } 未加密。
email-rehearsal_cause-no_upgrade = { $url } 不会跳转到 HTTPS。
email-rehearsal_cause-redirect = { $url } 重定向到了 { $value }，表单和 Webhook 会因此丢失。
email-rehearsal_cause-blocked = { $url } 被拒绝，状态码为 { $value }。
email-rehearsal_cause-too_large = { $url } 因请求过大而被拒绝。
email-rehearsal_cause-rate_limited = { $url } 在少量请求后即被限流。
email-rehearsal_cause-upstream = { $url } 返回了状态码 { $value }。
email-rehearsal_cause-misrouted = { $url } 返回了状态码 { $value }，但并非 Onsale 的预期响应。
email-rehearsal_cause-other_cluster = { $url } 指向了另一套 Onsale，或密钥不同的实例。
email-rehearsal_cause-other_origin = { $url } 上的商店将 { $value } 当作自己的地址。
email-rehearsal_cause-clock = { $url } 的时钟与此节点相差 { $value } 秒。
email-rehearsal_cause-clock_unconfirmed = 此节点的时钟发生了跳变，或与其他节点不一致。
email-rehearsal_cause-cannot_sell = 商店报告无法售票：{ $value }
email-rehearsal_cause-event_unknown = 商店在 { $url } 找不到此活动。
email-rehearsal_cause-content_type = { $url } 的类型为 { $value }，浏览器会拒绝加载。
email-rehearsal_cause-policy = 代理为 { $url } 添加了 Content-Security-Policy，可能阻止脚本或支付跳转：{ $value }
email-rehearsal_cause-camera = Permissions-Policy 响应头禁止 { $url } 使用摄像头。
email-rehearsal_cause-body = { $url } 的请求正文丢失或被修改。
email-rehearsal_cause-header = { $url } 的请求头 { $value } 丢失或被修改。
email-rehearsal_cause-query = { $url } 的查询参数被丢弃或忽略。
email-rehearsal_cause-cookies = { $url } 的 Cookie 丢失或被修改。
email-rehearsal_cause-address_lost = 在 { $url }，Onsale 获得的是代理地址而非购票人地址。限流和微信支付都需要购票人地址。
email-rehearsal_cause-untrusted_proxy = 商店忽略了来自 { $value } 的 X-Forwarded-For，所有购票人将共用一个限额。
email-rehearsal_cause-address_unknown = 在 { $url }，此节点的请求显示来自 { $value }。
email-rehearsal_cause-address_forged = 购票人可以通过请求头冒用任意地址，从而绕过限流。
email-rehearsal_cause-node_is_proxy = 商店将此节点视为可信代理，因此无法测试购票人能否冒用其他地址。
email-rehearsal_cause-cache_header = 代理或 CDN 将 { $url } 的 Cache-Control 改成了“{ $value }”，浏览器会显示过期页面。
email-rehearsal_cause-private_cached = 缓存保存了 { $url } 下的个人页面，用户可能看到他人的内容。
email-rehearsal_cause-live_cached = { $url } 下的实时页面被缓存过久，排队页面和座位图将停止更新。
email-rehearsal_cause-buffered = 代理缓冲或压缩了 { $url } 的事件流，实时更新会被延迟。
email-rehearsal_cause-metrics = { $url } 无需密钥即可查看监控指标，其中包含所有主办方的销量。
email-rehearsal_cause-no_mail_server = 尚未设置邮件服务器，购票人收不到门票邮件。
email-rehearsal_cause-email_off = 活动规则关闭了邮件。
email-rehearsal_cause-no_recipient = 没有可接收测试邮件的地址。
email-rehearsal_cause-no_spf = { $value } 没有 SPF 记录。Gmail 和 Outlook 会拒收此类大量发件人的邮件。
email-rehearsal_cause-no_dkim = { $value } 下没有 DKIM 公钥。Gmail 和 Outlook 会拒收此类大量发件人的邮件。
email-rehearsal_cause-no_dmarc = { $value } 没有 DMARC 记录。每日发信达到 5,000 封后，Gmail 和 Outlook 会拒收此类邮件。
email-rehearsal_cause-several_records = { $value } 有多条此类记录，收件方会全部忽略。
email-rehearsal_cause-invalid_dkim = { $value } 处的 DKIM 密钥不完整、已损坏或过短。
email-rehearsal_cause-invalid_record = 此记录没有有效的策略，或允许任何人以您的域名发信：{ $value }
email-rehearsal_cause-spf_lookups = SPF 记录需要十次以上的 DNS 查询，收件方会视为错误。
email-rehearsal_cause-dkim_selector = 常见的选择器下没有找到 DKIM 公钥。
email-rehearsal_cause-no_dns_answer = DNS 查询失败：{ $value }
email-rehearsal_cause-sender_unknown = 邮件通过 Webhook 或目录发出，Onsale 无法得知发件人。
email-rehearsal_cause-sender_reserved = 发件域名 { $value } 是本地名称或示例与测试的保留名称，因此未查询。
email-rehearsal_cause-local_relay = 邮件服务器运行在本机，因此未查询 { $value }。
email-rehearsal_cause-test_copy = 这是测试副本，没有备份。
email-rehearsal_cause-no_backup = 尚未设置备份。
email-rehearsal_cause-no_recovery_file = 尚未下载最新的恢复文件。没有它，服务器丢失后将无法恢复。
email-rehearsal_cause-backup = 备份无法使用：{ $value }
email-rehearsal_cause-currency = 此账户无法以 { $value } 收取活动票款。
email-rehearsal_cause-trial_payment = 未付款的试验支付失败：{ $value }
email-rehearsal_cause-webhook_rejected = Webhook 已到达，但被拒绝。
email-rehearsal_cause-no_webhook = 八秒内没有试验支付的 Webhook 到达此节点。
email-rehearsal_cause-no_webhook_yet = 此服务商只为真实支付发送 Webhook，此节点尚未收到过。

email-rehearsal_remedy-reported = { $remedy }
email-rehearsal_remedy-private = 请平台运营者查看此活动的演练结果。
email-rehearsal_remedy-not_run = 请先处理其他步骤，再重新演练。
email-rehearsal_remedy-no_prices = 请在清单中设置票价。
email-rehearsal_remedy-unpriced = 如非有意，请为其设置价格。
email-rehearsal_remedy-over = 请更正日期。
email-rehearsal_remedy-draft = 除非只想让持有链接的人找到活动，否则请在开售前通过清单发布。
email-rehearsal_remedy-warnings = 请更正活动规则。
email-rehearsal_remedy-test_mode = 请在清单中退出测试模式，再重新演练。
email-rehearsal_remedy-account_missing = 请启用该账户或重新输入密钥，或在清单中选择其他账户。
email-rehearsal_remedy-no_payment = 请连接正式收款账户，或允许银行转账。
email-rehearsal_remedy-no_shop = 除非仅由合作方售票，否则请设置 `shop.public_url`。
email-rehearsal_remedy-no_console = 请设置 `http.public_url`。
email-rehearsal_remedy-master_key = 请让所有节点使用同一个 `privacy.master_key` 文件。
email-rehearsal_remedy-placeholder = 请改用您自己的域名。
email-rehearsal_remedy-local = 售票前，请将公开地址设为您的 HTTPS 域名。
email-rehearsal_remedy-not_public = 请在收款账户中填写控制台地址（`http.public_url`）。
email-rehearsal_remedy-dns = 请检查拼写和 DNS 记录。
email-rehearsal_remedy-unreachable = 请检查地址和端口、DNS 记录、防火墙，以及代理是否在运行。
email-rehearsal_remedy-timeout = 请检查防火墙、代理的上游地址和服务器负载。
email-rehearsal_remedy-certificate = 请安装公共 CA 为此域名签发的有效证书，并包含完整证书链。
email-rehearsal_remedy-handshake = 请在此端口启用 TLS 1.2 或更高版本，且不要求客户端证书。
email-rehearsal_remedy-expiring = 如果使用内置 HTTPS，请运行 `onsale setup` 查看未能续期的原因。如果使用代理，请续期证书并重新加载代理。
email-rehearsal_remedy-plain_http = 请启用 HTTPS，并让公开地址以 https:// 开头。
email-rehearsal_remedy-no_upgrade = 请开放 80 端口，并将其重定向到商店地址。
email-rehearsal_remedy-redirect = 请将最终地址设为公开地址，或取消重定向。如果出现循环，请让 CDN 通过 HTTPS 回源。
email-rehearsal_remedy-blocked = 请让此路径和请求方法不受代理的密码、IP 限制、人机验证和防火墙规则约束，并转发 Origin 请求头。
email-rehearsal_remedy-too_large = 请提高代理的限制。在 nginx 中设置 `client_max_body_size 64m`。
email-rehearsal_remedy-rate_limited = 许多购票人可能共用一个地址，请提高代理的限额。
email-rehearsal_remedy-upstream = 请检查代理的上游地址和限流设置，并查看其错误日志。
email-rehearsal_remedy-misrouted = 请检查地址。代理须将商店的所有路径原样转发到 `shop.address`，将控制台路径和 /payments/ 转发到 `node.http_address`。
email-rehearsal_remedy-other_cluster = 请检查 DNS 记录和代理的上游。所有实例须使用相同的主密钥和 `shop.secrets`。
email-rehearsal_remedy-other_origin = 请为所有实例设置相同的 `shop.public_url`。
email-rehearsal_remedy-clock = 请用 NTP 同步所有服务器。Webhook 和开售都依赖准确的时间。
email-rehearsal_remedy-clock_unconfirmed = 请用 NTP 同步，并运行 `onsale ctl clock`。
email-rehearsal_remedy-cannot_sell = 详情请查看商店日志。
email-rehearsal_remedy-event_unknown = 请确认商店的 API 密钥属于此集群，且可为此主办方售票。
email-rehearsal_remedy-content_type = 请让代理将脚本和样式请求转发给 Onsale，并保留 Content-Type。
email-rehearsal_remedy-policy = 请将其移除，Onsale 会发送自己的策略。
email-rehearsal_remedy-camera = 请允许 `camera=(self)`，以便用手机扫码检票。
email-rehearsal_remedy-body = 请让代理原样转发请求正文。
email-rehearsal_remedy-header = 请让代理或 CDN 转发所有请求头。
email-rehearsal_remedy-query = 请转发查询参数，并将其纳入缓存键。
email-rehearsal_remedy-cookies = 请让代理或 CDN 原样转发 Cookie 和 Set-Cookie。
email-rehearsal_remedy-address_lost = 请让每个代理设置 X-Forwarded-For，并将代理和 CDN 加入 `shop.trusted_proxies`。
email-rehearsal_remedy-untrusted_proxy = 请将该代理加入 `shop.trusted_proxies`。
email-rehearsal_remedy-address_unknown = 如果这是本服务器的公网地址，则没有问题。如果是代理地址，请让代理设置 X-Forwarded-For，并将其加入 `shop.trusted_proxies`。
email-rehearsal_remedy-address_forged = 请让代理将 X-Forwarded-For 设为其实际看到的地址，且 `shop.trusted_proxies` 中只列出您的代理。
email-rehearsal_remedy-node_is_proxy = 请在 `shop.trusted_proxies` 中只列出您的代理。
email-rehearsal_remedy-cache_header = 请保留 Onsale 的响应头。在 nginx 中移除 `expires`；在 Cloudflare 中将 Browser Cache TTL 设为 Respect Existing Headers。
email-rehearsal_remedy-private_cached = 请让缓存遵守 Cache-Control 并清空缓存。在 nginx 中移除 `proxy_ignore_headers`。
email-rehearsal_remedy-live_cached = 请让缓存遵守 Cache-Control，且不设最短缓存时间。
email-rehearsal_remedy-buffered = 请对 text/event-stream 关闭缓冲和压缩。
email-rehearsal_remedy-metrics = 请设置 `http.metrics_need_key = true`，或在代理中屏蔽 /metrics。
email-rehearsal_remedy-no_mail_server = 请在设置中添加。
email-rehearsal_remedy-email_off = 请在清单中开启。
email-rehearsal_remedy-no_recipient = 请填写收件人后重新演练。
email-rehearsal_remedy-no_spf = 请发布邮件服务商提供的以 v=spf1 开头的 TXT 记录，并移除不再使用的服务商的 include。
email-rehearsal_remedy-no_dkim = 请在邮件服务商处为您的域名开启 DKIM，并发布其给出的记录。如已发布，请填写选择器后重新演练。
email-rehearsal_remedy-no_dmarc = 请在该名称下发布 TXT 记录，内容为 `v=DMARC1; p=none` 即可。
email-rehearsal_remedy-several_records = 请合并为一条。
email-rehearsal_remedy-invalid_dkim = 请从邮件服务商处重新复制完整的记录。RSA 密钥至少需要 1024 位。
email-rehearsal_remedy-invalid_record = SPF 记录请以 ~all 或 -all 结尾；DMARC 记录请设置 p=none、p=quarantine 或 p=reject。
email-rehearsal_remedy-spf_lookups = 请移除不需要的 include。
email-rehearsal_remedy-dkim_selector = 请填写邮件服务商给出的选择器后重新演练，或在测试邮件的邮件头中查找 dkim=pass。
email-rehearsal_remedy-no_dns_answer = 请重新演练。如果问题持续，请检查域名的 DNS 服务器，或请平台运维设置 `notifications.dns_servers`。
email-rehearsal_remedy-sender_unknown = 请在测试邮件的邮件头中查找 spf=pass、dkim=pass 和 dmarc=pass。
email-rehearsal_remedy-sender_reserved = 请使用您自己的域名发信。
email-rehearsal_remedy-local_relay = 请平台运维设置 `notifications.dns_servers`，或在测试邮件的邮件头中查找 spf=pass、dkim=pass 和 dmarc=pass。
email-rehearsal_remedy-test_copy = 请在正式系统上演练。
email-rehearsal_remedy-no_backup = 请在控制台的备份页面中设置。
email-rehearsal_remedy-no_recovery_file = 请在备份页面下载，并保存在服务器以外的地方。
email-rehearsal_remedy-backup = 请在控制台的备份页面或 `backup` 配置中更正。
email-rehearsal_remedy-currency = 请为活动选择其他账户，或更改币种。
email-rehearsal_remedy-trial_payment = 请在支付服务商处确认账户已激活，且有支持此币种的支付方式。
email-rehearsal_remedy-webhook_rejected = 请重新输入此 Webhook 的签名密钥，并检查服务器时钟。
email-rehearsal_remedy-no_webhook = 请在 Stripe 查看 `checkout.session.expired` 的投递记录。在集群中，它可能已被其他节点接收。
email-rehearsal_remedy-no_webhook_yet = 请购买一张票并退款，再重新演练。
