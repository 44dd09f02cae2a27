### Model-translated; not yet reviewed by a native speaker.

shop-members-title = 会員資格
shop-members-show = 会員証を表示
shop-members-renew = 更新する
shop-members-period = 有効期間は{ $from }から{ $until }までです。
shop-members-months = ご購入日から{ $n }か月間有効です。
shop-members-address = 会員資格は、購入手続きで入力したメールアドレスに登録されます。
shop-members-public_opens = 一般発売は{ $time }からです。
shop-members-opens = お客様は{ $time }からご購入いただけます。
shop-members-code = 先行販売コードをお持ちの方は、先行してご購入いただけます。
shop-members-sign_in = 会員の方は、ログインすると会員チケットをご購入いただけます。
shop-members-left = このイベントでは、会員枠で{ $n }枚ご購入いただけます。それを超える分は一般販売となります。
shop-members-used = このイベントの会員枠は残っていません。カート内のチケットも枚数に含まれます。
shop-members-none = { $email }には、このイベントで有効な会員資格がありません。
shop-members-unknown = 現在、会員資格を確認できません。会員チケットをご希望の場合は、しばらくしてから再読み込みしてください。
shop-members-status-active = 有効
shop-members-status-upcoming = 有効期間前
shop-members-status-expired = 期限切れ
shop-members-status-ended = 終了
shop-members-status-suspended = 停止中
shop-refusal-MEMBER_LIMIT = このイベントの会員枠は残り{ $left }枚です。超える分は、一般料金または別のご注文でお求めください。
