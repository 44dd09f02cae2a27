### Model-translated; not yet reviewed by a native speaker.

shop-core-language = 言語
shop-core-translation_note = このショップの日本語は、言語モデルによる翻訳です。
shop-core-shop = チケット
shop-core-skip = 本文へ移動
shop-core-menu = メインメニュー
shop-core-outdated = ブラウザが古いため、一部の機能が動作しない場合があります。更新するか、別の端末をご利用ください。
shop-core-search = 検索
shop-core-my_tickets = マイチケット
shop-core-all_events = イベントを探す
shop-core-back = 戻る
shop-core-fewer = 減らす
shop-core-more = 増やす
shop-core-comma = 、
shop-core-steps-label = お手続きの流れ
shop-core-steps-tickets = チケット
shop-core-steps-checkout = 購入手続き
shop-core-steps-done = 完了
shop-core-legal-label = 法的情報
shop-core-legal-imprint = お問い合わせ
shop-core-legal-terms = 販売規約
shop-core-legal-privacy = プライバシー
shop-core-legal-accessibility = アクセシビリティ
shop-core-legal-this_shop = このショップについて
shop-core-legal-seller = 販売者
shop-core-legal-no_seller = 販売者名はここには掲載されていません。主催者の情報は、各イベントのページのリンクからご覧ください。
shop-core-legal-vat_number = VAT登録番号：{ $number }
shop-core-legal-facts-terms =
    料金には必須の手数料と税が含まれます。合計金額はお支払いの前に表示されます。

    払い戻し・交換・譲渡の条件はイベントごとに異なり、イベントのページと購入手続きの画面に表示されます。
shop-core-legal-facts-privacy =
    このショップは、広告やアクセス解析のトラッカーを使用していません。ページの閲覧数は、お客様を特定せずに集計します。Cookieは、紹介リンクの利用、チケットの選択、順番待ちへの参加、注文の表示の際に、その目的に限って使用します。IPアドレスは不正利用の防止に使用します。混雑時の順番待ちでは、外部事業者のCAPTCHAを求める場合があります。

    入力された情報は、チケットの発行とお届けのために主催者に提供されます。決済情報は、決済事業者の画面でのみ入力していただきます。

    データのダウンロードや消去は、「マイチケット」からログインして行えます。
shop-core-legal-facts-accessibility =
    このショップは、WCAG 2.2のレベルAAを満たすよう設計されています。キーボードで操作でき、座席は座席図の代わりに一覧からも選べます。購入手続きの時間は延長できます。

    車いす席のある会場では、証明書なしで、同伴者3名様までと一緒にご予約いただけます。

    ご利用になれない機能がありましたら、販売者にお問い合わせください。
shop-core-error-not_found-title = ページが見つかりません
shop-core-error-not_found-text = このページは存在しないか、イベントの掲載が終了しています。
shop-core-error-bad_link-title = このリンクは無効です
shop-core-error-bad_link-text = リンク全体をコピーしたかご確認ください。ご注文は「マイチケット」からもご覧いただけます。
shop-core-error-expired_link-title = このリンクは有効期限が切れています
shop-core-error-expired_link-text = ご購入済みのチケットは、引き続き「マイチケット」でご覧いただけます。
shop-core-error-forbidden-title = リクエストを受け付けられませんでした
shop-core-error-forbidden-text = 変更は行われていません。ショップのページを開き直して、もう一度お試しください。
shop-core-error-internal-title = エラーが発生しました
shop-core-error-internal-text = システム側で問題が発生しました。お支払い中だった場合は、やり直す前に「マイチケット」をご確認ください。
shop-core-error-refused-title = お手続きできませんでした
shop-core-error-wait_title = 少々お待ちください
shop-core-error-try_again = もう一度試す
shop-core-error-busy = ただいま混み合っています。しばらくしてからお試しください。
shop-core-error-undecided = 通常より時間がかかっています。入力内容は保持されています。もう一度お試しいただいても、予約や請求が重複することはありません。
shop-core-error-too_many = 試行回数が上限に達しました。{ $n }分後にもう一度お試しください。
shop-core-error-too_large = 入力内容が多すぎます。前の画面に戻り、短くしてください。
shop-core-error-incomplete = 入力内容の一部が届きませんでした。通信状況をご確認のうえ、前の画面から再送信してください。
shop-core-error-other = 現在、このお手続きはできません。繰り返し発生する場合は、「{ $reason }」を添えて主催者にお問い合わせください。
shop-refusal-ADDITION_ALONE = オプションには対象のチケットが必要です。チケットを追加するか、オプションを削除してください。
shop-refusal-ALREADY_NAMED = このチケットには名義が登録済みで、ここでは変更できません。
shop-refusal-AMOUNT_NOT_ALLOWED = この金額は指定できません。表示された範囲内で入力してください。
shop-refusal-BAD_REQUEST = 入力内容に誤りがあります。ご確認のうえ、もう一度お試しください。
shop-refusal-CHANNEL_QUOTA = オンライン販売分の残りが足りません。枚数を減らすか、チケット窓口にお問い合わせください。
shop-refusal-CODE_UNCONFIRMED = 現在、このコードを確認できません。しばらくしてから試すか、コードを削除してお進みください。
shop-refusal-CODE_USED_UP = このクーポンコードは利用上限に達したか、別のカートで使用中です。削除してお進みください。
shop-refusal-DOCUMENT_NEEDED = このイベントのチケットは記名式です。1枚ごとに氏名と本人確認書類の番号を入力してください。
shop-refusal-DUPLICATE_SEAT = 同じ座席が重複して選択されています。別の座席をお選びください。
shop-refusal-EMPTY_HOLD = チケットを1枚以上お選びください。
shop-refusal-ENTRY_ENDED = このチケットの入場受付は終了しました。後の日時をお選びください。
shop-refusal-EVENT_CANCELLED = このイベントは中止になりました。
shop-refusal-EXCHANGE_UNEVEN = 交換するチケットと同じ枚数をお選びください。
shop-refusal-EXTENSION_TOO_LONG = これ以上は確保時間を延長できません。時間内にお支払いください。
shop-refusal-GROUP_CLOSED = このグループは満員か、募集を終了しています。新しいグループを作成できます。
shop-refusal-GROUP_OPEN = このチケットはグループの成立待ちです。成立後にもう一度お試しください。
shop-refusal-HANDOVER_FORBIDDEN = 主催者は、この方法でのチケットの譲渡を認めていません。
shop-refusal-HOLD_CONFIRMED = このチケットはご購入済みです。「マイチケット」をご覧ください。
shop-refusal-HOLD_EXPIRED = 確保期限が過ぎました。もう一度チケットをお選びください。
shop-refusal-UNKNOWN_HOLD = 確保期限が過ぎました。もう一度チケットをお選びください。
shop-refusal-HOLD_RELEASED = このチケットの確保は解除されました。もう一度お選びください。
shop-refusal-HOLD_ID_IN_USE = この内容は送信済みです。ページを再読み込みして結果をご確認ください。
shop-refusal-ORDER_ID_IN_USE = この内容は送信済みです。ページを再読み込みして結果をご確認ください。
shop-refusal-KEY_REUSED = この内容は送信済みです。ページを再読み込みして結果をご確認ください。
shop-refusal-IN_GROUP_ALREADY = すでにグループに参加されています。
shop-refusal-KEY_EXPIRED = ページを開いてから時間が経過しました。内容をご確認のうえ、再送信してください。
shop-refusal-LIMIT_PER_BUYER = チケットはお一人様{ $limit }枚までで、すでにご注文またはカートに{ $already }枚あります。表記が異なる同一のメールアドレスの分も含まれます。お心当たりのない注文メールが届いている場合は、主催者に取り消しをご依頼ください。
shop-refusal-LOBBY_NOT_OPEN = 待合室はまだ開いていません。後ほどアクセスしてください。
shop-refusal-NOT_ENOUGH_ADJACENT = ご希望の枚数の連席がありません。枚数を減らすか、別の席種または離れた席をお選びください。
shop-refusal-NOT_FOR_GROUPS = グループに参加できるのは、グループ用のチケットのみです。
shop-refusal-NOT_ON_OFFER = このリセールチケットは、この価格での出品を終了しました。別のチケットをお選びください。
shop-refusal-NOT_ON_SALE = このイベントのチケットは販売しておりません。
shop-refusal-NO_PRICES = このイベントのチケットは販売しておりません。
shop-refusal-NOT_ON_SALE_announced = チケットは発売前です。
shop-refusal-NOT_ON_SALE_closed = チケットの販売は終了しました。
shop-refusal-NOT_ON_SALE_paused = チケットの販売を一時停止しています。しばらくしてからお試しください。
shop-refusal-NOT_RETURNABLE = 現在、このチケットは払い戻しや交換ができません。お困りの場合は主催者にお問い合わせください。
shop-refusal-NOT_WHOLE = テーブル席、通し券、乗車区間は一括でのみ販売しています。含まれる席をすべてお選びください。
shop-refusal-NO_ENTRY = このチケットではイベントにご入場いただけません。別の券種またはエリアをお選びください。
shop-refusal-NO_REMINDERS = このイベントでは発売通知をご利用いただけません。すでに発売されている可能性があります。
shop-refusal-NO_ROOM = このイベントに順番待ちはありません。そのままチケットをお選びいただけます。
shop-refusal-NO_SEAT_THROUGHOUT = 全区間を通して空いている座席がありません。別のクラスか、短い区間でお試しください。
shop-refusal-NO_SUCH_SEATS = 該当する座席はありません。別の席種またはエリアをお選びください。
shop-refusal-OFFER_TAKEN = このチケットは他のお客様がお支払い中です。数分後にご確認ください。
shop-refusal-ORDER_CANCELLED = このご注文は、すでに払い戻し、交換またはキャンセルされています。
shop-refusal-ORDER_DISPUTED = このご注文のお支払いには異議申し立てがあります。主催者にお問い合わせください。
shop-refusal-PART_OF_SEASON = このチケットはシーズンチケットの一部のため、単独では変更できません。
shop-refusal-PASS_EXPIRED = ご購入いただける時間が終了しました。もう一度順番待ちに参加できます。
shop-refusal-PASS_INVALID = チケットを購入するには、イベントのページから順番待ちに参加してください。
shop-refusal-QUEUE_REQUIRED = チケットを購入するには、イベントのページから順番待ちに参加してください。
shop-refusal-UNKNOWN_VISITOR = チケットを購入するには、イベントのページから順番待ちに参加してください。
shop-refusal-PASS_SPENT = 今回の順番で購入できる枚数を超えています。あと{ $left }枚までお選びいただけます。
shop-refusal-PAYMENT_OPEN = このチケットはお支払い手続き中です。先に完了または中止してください。
shop-refusal-PRICE_ABOVE_MAXIMUM = 料金が変わりました。新しい料金をご確認のうえ、お進みください。
shop-refusal-SEASON_PRICE_DIFFERS = 料金が変わりました。新しい料金をご確認のうえ、お進みください。
shop-refusal-REFUND_TOO_SMALL = 返金額が変わりました。新しい金額をご確認のうえ、お進みください。
shop-refusal-ROOM_CLOSED = 順番待ちの新規受付は終了しました。
shop-refusal-ROOM_FULL = 順番待ちは定員に達しています。
shop-refusal-SEASON_SEATS_DIFFER = この座席は、一部の日程でご用意できません。別の座席をお選びください。
shop-refusal-SEASON_TIMED_OUT = 時間内に全日程を確保できなかったため、どの日程も予約されていません。もう一度お試しください。
shop-refusal-SEASON_UNDER_WAY = シーズンチケットを処理しています。しばらくしてからご確認ください。
shop-refusal-SEAT_BLOCKED = 販売対象外の座席が含まれています。別の座席をお選びください。
shop-refusal-SEAT_NOT_FREE = お選びの座席は、他のお客様が先に確保されました。別の座席をお選びください。
shop-refusal-SEAT_TAKEN = お選びの座席は、他のお客様が先に確保されました。別の座席をお選びください。
shop-refusal-SEAT_NOT_HELD = この座席はすでにカートにありません。
shop-refusal-SECTION_NOT_ON_SALE = このチケットは現在販売しておりません。別のエリアまたは時間をお選びください。
shop-refusal-SOLD_OUT = このチケットは完売しました。別の席種または日程をお試しください。
shop-refusal-SOLD_OUT_few = 残りは{ $free }枚です。枚数を減らすか、別の席種をお選びください。
shop-refusal-SOLD_OUT_held = 残りのチケットは、他のお客様がお手続き中です。空きが出る場合がありますので、数分後にお試しください。
shop-refusal-TICKET_GIVEN_AWAY = このチケットは他の方に譲渡されています。
shop-refusal-TICKET_ON_OFFER = このチケットはリセール出品中です。ご利用になるには出品を取り下げてください。
shop-refusal-TICKET_RETURNED = このチケットは、すでに払い戻し、交換またはリセールされています。
shop-refusal-TICKET_TYPES_UNEVEN = 1枚ごとに、一覧から券種をお選びください。
shop-refusal-UNKNOWN_TICKET_TYPE = 1枚ごとに、一覧から券種をお選びください。
shop-refusal-TICKET_TYPE_FOR_OTHERS = この券種にはクーポンコードまたは会員資格が必要です。コードを入力するか、別の券種をお選びください。
shop-refusal-TICKET_TYPE_NOT_ON_SALE = この券種は現在販売しておりません。別の券種をお選びください。
shop-refusal-TICKET_TYPE_NOT_SOLD_HERE = この座席では、この券種を販売しておりません。別の券種または座席をお選びください。
shop-refusal-TICKET_USED = このチケットは入場済みです。
shop-refusal-TOO_MANY_GUESSES = 本人確認書類の番号の誤入力が続きました。後ほどお試しください。
shop-refusal-TOO_MANY_OF_TICKET_TYPE = この券種は1回のご注文につき{ $most }枚までです。
shop-refusal-TOO_MANY_PAYMENTS = ただいま決済が混み合っています。しばらくしてからお試しください。
shop-refusal-TOO_MANY_SEATS = チケットは1回のご注文につき{ $max }枚までです。枚数を減らしてください。
shop-refusal-TOO_MUCH_TO_KEEP = 保存できませんでした。入力内容を短くするか、主催者にお問い合わせください。
shop-refusal-TRIP_INVALID = 進行方向に沿って、異なる出発地と到着地をお選びください。
shop-refusal-UNKNOWN_CODE = このクーポンコードは、このイベントでは使えません。入力内容を確認するか、削除してください。
shop-refusal-UNKNOWN_GROUP = このグループは存在しません。招待リンクをご確認ください。
shop-refusal-UNKNOWN_ORDER = ご注文が見つかりません。「マイチケット」をご確認ください。
shop-refusal-UNKNOWN_PAYMENT = ご注文が見つかりません。「マイチケット」をご確認ください。
shop-refusal-UNKNOWN_REFERRAL = この紹介コードは無効です。入力内容を確認するか、削除してください。
shop-refusal-UNKNOWN_SEAT = この座席は座席図にありません。もう一度お選びください。
shop-refusal-UNKNOWN_SECTION = この座席は座席図にありません。もう一度お選びください。
shop-refusal-WRONG_SECTION_KIND = この座席は座席図にありません。もう一度お選びください。
shop-refusal-UNKNOWN_TICKET = チケットが見つかりません。注文ページを開き直してください。
shop-refusal-UNKNOWN_VOUCHER = このバウチャーは対象外か、残高がありません。コードを確認するか、別の方法でお支払いください。
shop-refusal-VISITOR_REMOVED = お客様の順番は取り消されました。お心当たりがない場合は、主催者にお問い合わせください。
