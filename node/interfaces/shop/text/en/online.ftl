shop-online-place = Online
shop-online-mixed = { $venue } and online
shop-online-join = Join online
shop-online-later = The link is not available yet
shop-online-later_hint = Your ticket is valid. Open this page again shortly before the start.
shop-online-gone = This link no longer works
shop-online-gone_hint = Its ticket was refunded, passed on, replaced or suspended, or the event is no longer online. Open your order for its current state.
