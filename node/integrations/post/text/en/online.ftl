email-online-place = Online
email-online-join = Join online
email-online-personal = The link for joining is personal, and works while your ticket is valid. Your ticket’s page has any instructions.
email-online-at_seller = To join online, open your ticket where you bought it.
