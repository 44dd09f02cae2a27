email-online-place = オンライン
email-online-join = オンラインで参加
email-online-personal = 参加用リンクはご本人専用で、チケットが有効な間ご利用いただけます。案内がある場合は、チケットのページに表示されます。
email-online-at_seller = オンラインで参加するには、購入したサイトでチケットを開いてください。
