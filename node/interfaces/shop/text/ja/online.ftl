shop-online-place = オンライン
shop-online-mixed = { $venue }およびオンライン
shop-online-join = オンラインで参加
shop-online-later = リンクはまだ公開されていません
shop-online-later_hint = チケットは有効です。開始の少し前にこのページをもう一度開いてください。
shop-online-gone = このリンクは使用できなくなりました
shop-online-gone_hint = チケットが払い戻し、譲渡、再発行、または一時停止されたか、イベントがオンライン開催ではなくなりました。現在の状況は注文ページでご確認ください。
