shop-online-place = En línea
shop-online-mixed = { $venue } y en línea
shop-online-join = Unirse en línea
shop-online-later = El enlace aún no está disponible
shop-online-later_hint = Tu entrada es válida. Vuelve a abrir esta página poco antes del comienzo.
shop-online-gone = Este enlace ya no funciona
shop-online-gone_hint = Su entrada se ha reembolsado, cedido, sustituido o suspendido, o el evento ya no es en línea. Abre tu pedido para ver su estado actual.
