common-layout-labelled = { $label }：{ $value }
common-layout-comma = ，
common-layout-space = { "" }

common-seat-row = { $label }排
common-seat-table = { $label }号桌
common-seat-seat = { $label }座

common-price-tax = 税费
common-price-tax_included = 其中含税
common-price-before_tax = { $amount }（不含税）
common-price-premium = 转售溢价
common-price-total = 合计
common-price-voucher = 代金券支付
common-price-exchange = 本次换票实付（含手续费，如有）

common-terms-none = 除活动取消或变更外，不支持退票。
common-terms-any_time = 未使用的门票可随时全额退票。
common-terms-full = { $time } 前：退还全部票款。
common-terms-share = { $time } 前：退还票款的 { $percent }%。
common-terms-fee = 每张门票收取退票费 { $amount }。
common-terms-later = 逾期或已使用的门票不可退。
common-terms-fees_kept = 服务费不予退还。
common-terms-premium_kept = 高于原价的部分不予退还。
common-terms-moved = 因活动变更，您可在 { $time } 前申请全额退款，其他退票规则仅在此后适用。
common-terms-season = 套票只能整套退票，且须每一场都可全额退款（含服务费）。
