### Model-translated; not yet reviewed by a native speaker.

shop-after-back = Volver a su pedido
shop-after-continue = Continuar
shop-after-select_one = Seleccione al menos una entrada.
shop-after-add_on_alone = Cada complemento necesita su entrada. Devuelva también el complemento o conserve una entrada que lo admita.
shop-after-given_away = Ha regalado esta entrada, por lo que ya no puede modificarla.
shop-after-not_possible = Ahora no es posible con estas entradas. En su pedido puede consultar su estado y sus condiciones.
shop-after-incomplete = El formulario estaba incompleto. Revíselo y confirme de nuevo.
shop-after-check_details = Corrija los campos marcados.
shop-after-email_hint = Enviaremos la entrada a esta dirección.
shop-after-refund = Su reembolso
shop-after-refund_hint = El dinero se devuelve por el mismo medio de pago y puede tardar unos días. Si pagó en otro lugar, solicítelo al organizador.
shop-after-refund_changed = El reembolso ya no es de { $was }. Sus entradas no han cambiado. Compruebe el nuevo importe.
shop-after-price_changed = El importe a pagar ya no es de { $was }. No se ha cobrado nada. Compruebe el nuevo importe.
shop-after-unsupported = Este método de pago no admite el importe o la moneda. Elija otro o contacte con el organizador.
shop-after-paid = Ya ha realizado este pago.
shop-after-view = Ver sus entradas
shop-after-not_completed = La compra no se ha completado
shop-after-refused = El pago se ha rechazado y no se le ha cobrado nada. Puede intentarlo con otro método de pago.
shop-after-not_paid = No hemos recibido ningún pago.
shop-after-too_late = Su pago de { $amount } llegó cuando las entradas ya no estaban disponibles a ese precio. Se lo devolveremos íntegramente.
shop-after-return-which = ¿Qué entradas desea devolver?
shop-after-return-quote = Ver su reembolso
shop-after-return-value = Pagado por estas entradas
shop-after-return-kept = No reembolsable
shop-after-return-related = Retenido en devoluciones anteriores
shop-after-return-final = Las entradas dejan de ser válidas de inmediato y no podrá deshacerlo.
shop-after-return-confirm = Devolver y recibir { $amount }
shop-after-return-for_nothing = Devolver sin reembolso
shop-after-return-season = Devolver el abono
shop-after-return-dates =
    { $n ->
        [one] La fecha restante
       *[other] Las { $n } fechas
    }
shop-after-return-season_hint = El abono se devuelve completo, mientras no se haya usado. Cada fecha se reembolsa según sus condiciones.
shop-after-return-season_refused = Alguna fecha se ha usado, se ha regalado o ya no se puede devolver, por lo que el abono sigue siendo válido. El organizador puede reembolsar fechas sueltas.
shop-after-exchange-date = Fecha
shop-after-exchange-held = Las entradas que eligió para otra fecha siguen reservadas. Una nueva selección las sustituirá.
shop-after-exchange-refunded_on_failure = Si el cambio ya no es posible cuando llegue su pago, se lo devolveremos y conservará las entradas anteriores.
shop-after-exchange-other_names = Esta fecha solo se vende a las personas que indicó en la cola, y sus entradas ya deben estar a nombre de ellas. Contacte con el organizador.
shop-after-exchange-which = ¿Qué entradas desea cambiar?
shop-after-exchange-old = Usted devuelve
shop-after-exchange-new = Entradas nuevas
shop-after-exchange-prices = Los precios siguientes son para compras nuevas. A su cambio pueden aplicarse otros descuentos y gastos. Verá su precio en el siguiente paso.
shop-after-exchange-hint = Elija lo que prefiere a cambio. Verá la diferencia de precio antes de confirmar.
shop-after-exchange-from = Origen
shop-after-exchange-to = Destino
shop-after-exchange-day = Día
shop-after-exchange-show = Mostrar
shop-after-exchange-quote = Revisar el cambio
shop-after-exchange-choose = Elija sus nuevas entradas.
shop-after-exchange-exactly =
    { $n ->
        [one] Elija exactamente { $n } asiento.
       *[other] Elija exactamente { $n } asientos.
    }
shop-after-exchange-no_places = Por ahora no hay otras localidades para estas entradas en esta fecha.
shop-after-exchange-no_seats = No hemos encontrado asientos así para todo su grupo. Elija otra opción.
shop-after-exchange-other_date = ¿Prefiere otra fecha?
shop-after-exchange-other_date_hint = Cada fecha se vende por separado. Consulte primero su reembolso; después compre las entradas nuevas y devuelva estas.
shop-after-exchange-check = Confirme el cambio
shop-after-exchange-credit = Valor de sus entradas anteriores
shop-after-exchange-kept = Gastos y deducciones
shop-after-exchange-due = A pagar
shop-after-exchange-final = Las entradas anteriores dejan de ser válidas al completarse el cambio. Sus condiciones de reembolso no varían.
shop-after-exchange-not_reserved = Si las entradas nuevas se venden mientras paga, le devolveremos el pago y conservará las anteriores.
shop-after-exchange-for_refund = Cambiar y recuperar { $amount }
shop-after-exchange-unchanged = Este intento no ha modificado sus entradas.
shop-after-exchange-not_completed = El cambio no se ha completado
shop-after-give-title = Regalar una entrada
shop-after-give-season = Solo regalará esta fecha. Después ya no podrá devolver el abono.
shop-after-give-who = ¿Para quién es?
shop-after-give-no_email = Este evento no envía correos, por lo que no podemos entregar un regalo. Abra la entrada desde su pedido y comparta el enlace.
shop-after-give-check = ¿Es correcta la dirección?
shop-after-give-final = Es gratis y no podrá deshacerlo. Su código dejará de funcionar y solo esta persona recibirá el nuevo.
shop-after-give-confirm = Enviar la entrada
shop-after-give-edit = Modificar los datos
shop-after-resell-title = Revender una entrada
shop-after-resell-price = Su precio en { $currency }
shop-after-resell-at_most = Puede pedir { $amount } como máximo.
shop-after-resell-any_price = La entrada costó { $amount } sin gastos.
shop-after-resell-invalid = Introduzca un importe, por ejemplo { $example }.
shop-after-resell-step = El precio debe ser múltiplo de { $amount }.
shop-after-resell-quote = Ver cuánto recibirá
shop-after-resell-buyer_pays = El comprador paga
shop-after-resell-proceeds = Si se vende, usted recibe
shop-after-resell-profit = Se le devolverá el importe de { $refund } por el mismo medio de pago. El resto, { $profit }, se abona aparte después del evento.
shop-after-resell-hint = La entrada no funciona mientras está a la venta. Puede retirarla hasta que alguien la compre.
shop-after-resell-confirm = Ofrecer por { $amount }
shop-after-resell-edit = Cambiar el precio
shop-after-resell-offered = Esta entrada está a la venta por { $amount }. Retírela para usarla o para cambiar el precio.
shop-after-resell-withdraw = Retirar de la venta
shop-after-offers-title = Entradas de reventa
shop-after-offers-hint = Otros compradores ofrecen estas entradas. Recibirá un código nuevo y exclusivo, sin gastos añadidos.
shop-after-offers-none = Por ahora no hay entradas en reventa
shop-after-offers-event = Volver al evento
shop-after-offers-buy = Comprar por
shop-after-offers-taken = Alguien está pagando
shop-after-offers-reserved = Reservada para alguien en espera
shop-after-offers-yours = Solo usted puede comprar estas entradas hasta el { $time }.
shop-after-offers-queue = Hay cola para este evento. Podrá comprar estas entradas durante su turno.
shop-after-offers-more = Más ofertas
shop-after-offers-all = Todas las entradas de reventa
shop-after-offers-checkout = Comprar una entrada de reventa
shop-after-offers-terms = En caso de devolución se reembolsa, como máximo, el precio original de la entrada.
