email-online-place = 线上
email-online-join = 线上参加
email-online-personal = 参加链接仅供您本人使用，在门票有效期间可用。如有说明，请见门票页面。
email-online-at_seller = 如需线上参加，请在购票处打开您的门票。
