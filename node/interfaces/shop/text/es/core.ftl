### Model-translated; not yet reviewed by a native speaker.

shop-core-language = Idioma
shop-core-translation_note = Traducido por un modelo de lenguaje. Puede contener errores.
shop-core-shop = Entradas
shop-core-skip = Saltar al contenido
shop-core-menu = Menú principal
shop-core-outdated = Este navegador está desactualizado y puede que parte de la página no funcione. Actualícelo o use otro dispositivo.
shop-core-test_copy = Esta es una copia de prueba de la tienda. Nada de lo que haga aquí es real.
shop-core-search = Buscar
shop-core-my_tickets = Mis entradas
shop-core-all_events = Ver eventos
shop-core-back = Volver
shop-core-fewer = Menos
shop-core-more = Más
shop-core-comma = ,{ " " }
shop-core-steps-label = Progreso
shop-core-steps-tickets = Entradas
shop-core-steps-checkout = Pago
shop-core-steps-done = Listo
shop-core-legal-label = Información legal
shop-core-legal-imprint = Contacto
shop-core-legal-terms = Condiciones de venta
shop-core-legal-privacy = Privacidad
shop-core-legal-accessibility = Accesibilidad
shop-core-legal-this_shop = Cómo funciona esta tienda
shop-core-legal-seller = Vendedor
shop-core-legal-no_seller = El vendedor no ha publicado aquí su nombre. La página de cada evento enlaza a los datos de su organizador.
shop-core-legal-vat_number = NIF-IVA: { $number }
shop-core-legal-facts-terms =
    Los precios incluyen los gastos obligatorios y los impuestos. Verá el total antes de pagar.

    Cada evento tiene sus propias normas de reembolso, cambio y cesión. Se muestran en la página del evento y al finalizar la compra.
shop-core-legal-facts-privacy =
    Esta tienda no usa rastreadores publicitarios ni de análisis. Cuenta las visitas a las páginas sin identificarle. Solo instala cookies cuando sigue un enlace de recomendación, elige entradas, entra en una cola o abre sus pedidos, y únicamente con esos fines. Su dirección de red se usa para limitar los abusos. Una cola muy concurrida puede pedir un CAPTCHA de otro proveedor.

    Los datos que introduce se comunican al organizador para emitir y entregar sus entradas. Los datos de pago solo se introducen en la página del proveedor de pagos.

    Para descargar o borrar sus datos, inicie sesión en «Mis entradas».
shop-core-legal-facts-accessibility =
    Esta tienda está diseñada para cumplir el nivel AA de las WCAG 2.2. Puede usarla con el teclado y elegir los asientos en una lista en lugar del plano. Al finalizar la compra puede pedir más tiempo.

    Si el recinto tiene plazas para silla de ruedas, puede reservar una con un máximo de tres acompañantes, sin acreditación.

    Si algo no le funciona, contacte con el vendedor.
shop-core-error-not_found-title = Página no encontrada
shop-core-error-not_found-text = Esta página no existe o el evento ya no está publicado.
shop-core-error-bad_link-title = Este enlace no funciona
shop-core-error-bad_link-text = Compruebe que ha copiado el enlace completo. También encontrará sus pedidos en «Mis entradas».
shop-core-error-expired_link-title = Este enlace ha caducado
shop-core-error-expired_link-text = Las entradas que haya comprado siguen en «Mis entradas».
shop-core-error-forbidden-title = No hemos podido aceptar esta solicitud
shop-core-error-forbidden-text = No se ha modificado nada. Vuelva a abrir la página en esta tienda e inténtelo desde allí.
shop-core-error-internal-title = Algo ha fallado
shop-core-error-internal-text = El problema es nuestro. Si estaba pagando, consulte «Mis entradas» antes de intentarlo de nuevo.
shop-core-error-refused-title = No ha sido posible
shop-core-error-wait_title = Un momento, por favor
shop-core-error-try_again = Reintentar
shop-core-error-busy = La tienda está saturada. Inténtelo de nuevo en un momento.
shop-core-error-undecided = Está tardando más de lo habitual. Hemos conservado sus datos. Puede reintentarlo sin riesgo: nada se reservará ni se cobrará dos veces.
shop-core-error-too_many =
    { $n ->
        [one] Ha habido demasiados intentos. Pruebe de nuevo en un minuto.
       *[other] Ha habido demasiados intentos. Pruebe de nuevo en { $n } minutos.
    }
shop-core-error-too_large = El formulario es demasiado grande. Vuelva atrás y acorte lo que ha escrito.
shop-core-error-incomplete = El formulario no ha llegado completo. Compruebe su conexión, vuelva atrás y envíelo de nuevo.
shop-core-error-other = La tienda no puede hacerlo en este momento. Si se repite, contacte con el organizador e indique { $reason }.
shop-refusal-ADDITION_ALONE = Cada complemento necesita su entrada. Añada la entrada o quite el complemento.
shop-refusal-ALREADY_NAMED = Esta entrada ya tiene titular y su nombre no se puede cambiar aquí.
shop-refusal-AMOUNT_NOT_ALLOWED = No se admite este importe. Introduzca uno dentro del intervalo indicado.
shop-refusal-BAD_REQUEST = Algunos datos no son válidos. Revíselos e inténtelo de nuevo.
shop-refusal-CHANNEL_QUOTA = No quedan tantas entradas en línea. Elija menos o pregunte en taquilla.
shop-refusal-CODE_UNCONFIRMED = Ahora no podemos comprobar este código. Inténtelo en un momento o quítelo para continuar.
shop-refusal-CODE_USED_UP = Este código promocional se ha agotado o está en otra cesta. Quítelo para continuar.
shop-refusal-DOCUMENT_NEEDED = Las entradas de este evento son nominativas. Introduzca un nombre y un número de documento para cada una.
shop-refusal-DUPLICATE_SEAT = Ha elegido dos veces el mismo asiento. Elija otro.
shop-refusal-EMPTY_HOLD = Elija al menos una entrada.
shop-refusal-ENTRY_ENDED = El acceso con estas entradas ha finalizado. Elija una fecha u hora posterior.
shop-refusal-EVENT_CANCELLED = Este evento se ha cancelado.
shop-refusal-EXCHANGE_UNEVEN = Elija tantas entradas nuevas como las que va a cambiar.
shop-refusal-EXTENSION_TOO_LONG = Estas entradas no se pueden reservar por más tiempo. Pague antes de que venza el plazo.
shop-refusal-GROUP_CLOSED = Este grupo está completo o ha finalizado. Puede crear uno nuevo.
shop-refusal-GROUP_OPEN = Estas entradas están a la espera de su grupo. Inténtelo cuando esté completo.
shop-refusal-HANDOVER_FORBIDDEN = El organizador no permite ceder esta entrada de esta forma.
shop-refusal-HOLD_CONFIRMED = Ya ha comprado estas entradas. Están en «Mis entradas».
shop-refusal-HOLD_EXPIRED = Su reserva ha caducado. Vuelva a elegir sus entradas.
shop-refusal-UNKNOWN_HOLD = Su reserva ha caducado. Vuelva a elegir sus entradas.
shop-refusal-HOLD_RELEASED = Estas entradas ya no están reservadas. Vuelva a elegir.
shop-refusal-HOLD_ID_IN_USE = Este formulario ya se ha enviado. Recargue la página para ver el resultado.
shop-refusal-ORDER_ID_IN_USE = Este formulario ya se ha enviado. Recargue la página para ver el resultado.
shop-refusal-KEY_REUSED = Este formulario ya se ha enviado. Recargue la página para ver el resultado.
shop-refusal-IN_GROUP_ALREADY = Ya se ha unido a un grupo.
shop-refusal-KEY_EXPIRED = Esta página llevaba demasiado tiempo abierta. Revise su selección y envíela de nuevo.
shop-refusal-LIMIT_PER_BUYER = El límite de entradas es de { $limit } por persona y ya tiene { $already } en pedidos o cestas. También cuentan las variantes de su dirección de correo. Si ha recibido un pedido que no es suyo, pida al organizador que lo anule.
shop-refusal-LOBBY_NOT_OPEN = La sala de espera aún no está abierta. Vuelva más tarde.
shop-refusal-NOT_ENOUGH_ADJACENT = No hay tantos asientos contiguos. Elija menos, otro precio o asientos separados.
shop-refusal-NOT_FOR_GROUPS = Solo es posible unirse a un grupo con entradas de grupo.
shop-refusal-NOT_ON_OFFER = Esta entrada de reventa ya no se ofrece a este precio. Elija otra.
shop-refusal-NOT_ON_SALE = Las entradas de este evento no están a la venta.
shop-refusal-NO_PRICES = Las entradas de este evento no están a la venta.
shop-refusal-NOT_ON_SALE_announced = Las entradas aún no están a la venta.
shop-refusal-NOT_ON_SALE_closed = La venta de entradas ha finalizado.
shop-refusal-NOT_ON_SALE_paused = La venta de entradas está en pausa. Inténtelo de nuevo en breve.
shop-refusal-NOT_RETURNABLE = Estas entradas no se pueden devolver ni cambiar ahora. Si necesita ayuda, contacte con el organizador.
shop-refusal-NOT_WHOLE = Las mesas, los pases y los trayectos solo se venden completos. Elija todas sus plazas.
shop-refusal-NO_ENTRY = Estas entradas no le darían acceso al evento. Elija otro tipo u otra zona.
shop-refusal-NO_REMINDERS = Este evento no ofrece avisos. Puede que la venta ya haya empezado.
shop-refusal-NO_ROOM = Este evento no tiene cola. Puede ir directamente a las entradas.
shop-refusal-NO_SEAT_THROUGHOUT = No hay asiento disponible para todo el trayecto. Pruebe con otra clase o un trayecto más corto.
shop-refusal-NO_SUCH_SEATS = No hay asientos de este tipo. Elija otro precio u otra zona.
shop-refusal-OFFER_TAKEN = Alguien está pagando esta entrada, o está reservada para la lista de espera. Vuelva a mirar más tarde.
shop-refusal-ORDER_CANCELLED = Este pedido ya se ha reembolsado, cambiado o anulado.
shop-refusal-ORDER_DISPUTED = El pago de este pedido está en disputa. Contacte con el organizador.
shop-refusal-PART_OF_SEASON = Esta entrada forma parte de un abono y no se puede modificar por separado.
shop-refusal-PASS_EXPIRED = Su turno ha terminado. Puede volver a entrar en la cola.
shop-refusal-PASS_INVALID = Para comprar entradas, entre en la cola desde la página del evento.
shop-refusal-QUEUE_REQUIRED = Para comprar entradas, entre en la cola desde la página del evento.
shop-refusal-UNKNOWN_VISITOR = Para comprar entradas, entre en la cola desde la página del evento.
shop-refusal-PASS_SPENT = Su turno no permite tantas entradas. Puede añadir { $left } más.
shop-refusal-PAYMENT_OPEN = Hay un pago en curso para estas entradas. Complételo o cancélelo primero.
shop-refusal-PRICE_ABOVE_MAXIMUM = El precio ha cambiado. Compruébelo antes de continuar.
shop-refusal-SEASON_PRICE_DIFFERS = El precio ha cambiado. Compruébelo antes de continuar.
shop-refusal-REFUND_TOO_SMALL = El reembolso ha cambiado. Compruebe el nuevo importe antes de continuar.
shop-refusal-ROOM_CLOSED = La cola no admite a más personas.
shop-refusal-ROOM_FULL = La cola está llena.
shop-refusal-SEASON_SEATS_DIFFER = Estos asientos no están disponibles en todas las fechas. Elija otros.
shop-refusal-SEASON_TIMED_OUT = No hemos podido reservar todas las fechas a tiempo, así que no se ha reservado ninguna. Inténtelo de nuevo.
shop-refusal-SEASON_UNDER_WAY = Estamos tramitando su abono. Vuelva a mirar en un momento.
shop-refusal-SEAT_BLOCKED = Algunos de estos asientos no están a la venta. Elija otros.
shop-refusal-SEAT_NOT_FREE = Otra persona acaba de reservar uno de los asientos que eligió. Elija otro.
shop-refusal-SEAT_TAKEN = Otra persona acaba de reservar uno de los asientos que eligió. Elija otro.
shop-refusal-SEAT_NOT_HELD = Este asiento ya no está en su cesta.
shop-refusal-SECTION_NOT_ON_SALE = Estas entradas no están ahora a la venta. Elija otra zona u otra hora.
shop-refusal-SOLD_OUT = Estas entradas están agotadas. Pruebe con otro precio u otra fecha.
shop-refusal-SOLD_OUT_few =
    { $free ->
        [one] Solo queda { $free }. Elija menos entradas u otro precio.
       *[other] Solo quedan { $free }. Elija menos entradas u otro precio.
    }
shop-refusal-SOLD_OUT_held = Las últimas entradas están en las cestas de otras personas. Puede que se libere alguna: inténtelo en unos minutos.
shop-refusal-TICKET_GIVEN_AWAY = Esta entrada se ha regalado a otra persona.
shop-refusal-TICKET_ON_OFFER = Esta entrada está en reventa. Retírela de la venta para usarla.
shop-refusal-TICKET_RETURNED = Esta entrada ya se ha devuelto, cambiado o revendido.
shop-refusal-TICKET_TYPES_UNEVEN = Elija uno de los tipos indicados para cada entrada.
shop-refusal-UNKNOWN_TICKET_TYPE = Elija uno de los tipos indicados para cada entrada.
shop-refusal-TICKET_TYPE_FOR_OTHERS = Este tipo de entrada requiere un código promocional o ser socio. Introduzca el código o elija otro tipo.
shop-refusal-TICKET_TYPE_NOT_ON_SALE = Este tipo de entrada no está ahora a la venta. Elija otro.
shop-refusal-TICKET_TYPE_NOT_SOLD_HERE = Este tipo de entrada no se vende para estos asientos. Elija otro tipo u otros asientos.
shop-refusal-TICKET_USED = Esta entrada ya se ha usado para acceder.
shop-refusal-TOO_MANY_GUESSES = Se han introducido demasiados números de documento incorrectos. Inténtelo más tarde.
shop-refusal-TOO_MANY_OF_TICKET_TYPE = El límite de este tipo de entrada es de { $most } por pedido.
shop-refusal-TOO_MANY_PAYMENTS = Hay muchas personas pagando ahora. Inténtelo de nuevo en un momento.
shop-refusal-TOO_MANY_SEATS = El límite de entradas es de { $max } por pedido. Elija menos.
shop-refusal-TOO_MUCH_TO_KEEP = No podemos guardar estos datos. Acórtelos o contacte con el organizador.
shop-refusal-TRIP_INVALID = Elija dos paradas distintas en el sentido de la marcha.
shop-refusal-UNKNOWN_CODE = Este código promocional no es válido para este evento. Compruebe que está bien escrito o quítelo.
shop-refusal-UNKNOWN_GROUP = Este grupo no existe. Compruebe su enlace de invitación.
shop-refusal-UNKNOWN_ORDER = No encontramos este pedido. Consulte «Mis entradas».
shop-refusal-UNKNOWN_PAYMENT = No encontramos este pedido. Consulte «Mis entradas».
shop-refusal-UNKNOWN_REFERRAL = Este código de recomendación no es válido. Compruebe que está bien escrito o quítelo.
shop-refusal-UNKNOWN_SEAT = Estos asientos no figuran en el plano. Vuelva a elegir.
shop-refusal-UNKNOWN_SECTION = Estos asientos no figuran en el plano. Vuelva a elegir.
shop-refusal-WRONG_SECTION_KIND = Estos asientos no figuran en el plano. Vuelva a elegir.
shop-refusal-UNKNOWN_TICKET = No encontramos esta entrada. Vuelva a abrir su pedido.
shop-refusal-UNKNOWN_VOUCHER = Este vale no es válido aquí o se ha agotado. Compruebe el código o pague de otra forma.
shop-refusal-VISITOR_REMOVED = Se le ha retirado de la cola. Si cree que es un error, contacte con el organizador.
