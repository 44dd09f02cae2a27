### Model-translated; not yet reviewed by a native speaker.

shop-checkout-title = Finalizar compra
shop-checkout-reserved_for = Caduca en
shop-checkout-reserved_until = Fin de la reserva: { $time }
shop-checkout-minutes =
    { $n ->
        [one] { $n } minuto
       *[other] { $n } minutos
    }
shop-checkout-extend = Más tiempo
shop-checkout-extended = Se ha ampliado el plazo de su reserva.
shop-checkout-warning = Quedan menos de dos minutos. Pulse «Más tiempo» para conservar sus entradas.
shop-checkout-last_warning = Quedan menos de dos minutos y el plazo no se puede ampliar.
shop-checkout-tickets =
    { $n ->
        [one] { $n } entrada
       *[other] { $n } entradas
    }
shop-checkout-season_tickets =
    { $n ->
        [one] { $n } abono
       *[other] { $n } abonos
    }
shop-checkout-type_of = Tipo de entrada para { $seat }
shop-checkout-remove = Quitar { $item }
shop-checkout-add = Añadir entradas
shop-checkout-update = Actualizar el total
shop-checkout-changed = Su cesta ha cambiado. Revísela antes de pagar.
shop-checkout-page_updated = Esta página se ha actualizado. No se ha cobrado nada. Revise la fecha, el recinto y las condiciones de reembolso, y confirme de nuevo.
shop-checkout-conditions_changed = Han cambiado la fecha, el recinto o las condiciones de reembolso. No se ha cobrado nada. Revise los datos y confirme de nuevo.
shop-checkout-companion_first = El asiento de acompañante va unido a la plaza para silla de ruedas. Quite primero el de acompañante.
shop-checkout-not_sent = No hemos podido confirmar el cambio. Compruebe su conexión e inténtelo de nuevo.
shop-checkout-replaced = Estas entradas sustituyen a su selección anterior. Para comprar más, pulse «Añadir entradas».
shop-checkout-total_changed = El total ha pasado de { $was } a { $now }. No se ha cobrado nada. Revíselo y confirme de nuevo.
shop-checkout-other_trip = Todos los billetes de una cesta son para el mismo trayecto. Pague primero su cesta o elija las mismas paradas.
shop-checkout-too_many_tickets =
    { $n ->
        [one] Solo puede comprar { $n } entrada en este pedido.
       *[other] Puede comprar como máximo { $n } entradas en este pedido.
    }
shop-checkout-too_many_baskets = Tiene demasiadas entradas reservadas sin pagar. Pague o vacíe otra cesta, o inténtelo más tarde.
shop-checkout-have_code = ¿Tiene un código promocional, una tarjeta regalo o un vale?
shop-checkout-code = Código
shop-checkout-apply = Aplicar
shop-checkout-voucher = Vale
shop-checkout-code_applied = Aplicado
shop-checkout-code_unlocks = Ya puede elegir el tipo de entrada «{ $type }».
shop-checkout-code_used_up = No aplicado: se ha agotado.
shop-checkout-code_not_now = No aplicado: hoy no es válido.
shop-checkout-code_needs_more = No aplicado: requiere más entradas u otras distintas.
shop-checkout-code_not_better = No aplicado: ya tiene un precio mejor.
shop-checkout-code_not_for_these = No aplicado: no es válido para estas entradas.
shop-checkout-code_costs_more = Los precios han subido desde que reservó, así que no ahorraría con este código. Conserva su precio, que es más bajo.
shop-checkout-too_many_codes = Un pedido admite { $n } códigos como máximo. Quite uno primero.
shop-checkout-your_details = Sus datos
shop-checkout-name = Nombre y apellidos
shop-checkout-name_missing = Introduzca su nombre.
shop-checkout-email = Correo electrónico
shop-checkout-email_hint = Aquí le enviaremos sus entradas. No necesita registrarse.
shop-checkout-contact_hint = Para que el organizador pueda contactar con usted. No necesita registrarse.
shop-checkout-email_invalid = Introduzca una dirección de correo, por ejemplo nombre@example.com.
shop-checkout-too_long = El texto es demasiado largo. Acórtelo.
shop-checkout-kept_days =
    { $n ->
        [one] Estos datos se borran { $n } día después del evento.
       *[other] Estos datos se borran { $n } días después del evento.
    }
shop-checkout-holders = ¿Quién asistirá?
shop-checkout-holders_optional = Nombres en las entradas (opcional)
shop-checkout-holders_hint = Estas entradas son nominativas. Cada persona deberá mostrar este documento en el acceso.
shop-checkout-holders_registered = Estas entradas son solo para las personas que indicó en la cola. Elija una para cada entrada.
shop-checkout-holder = Nombre y apellidos
shop-checkout-holder_missing = Introduzca el nombre de quien usará esta entrada.
shop-checkout-document = Número de documento de identidad o pasaporte
shop-checkout-document_missing = Introduzca el número del documento de identidad de esta persona.
shop-checkout-delivery = Entrega
shop-checkout-digital = Entradas en el móvil
shop-checkout-by_email = Por correo electrónico y en su móvil, en cuanto se pague el pedido.
shop-checkout-on_screen = En la página de su pedido, en cuanto se pague. Guarde el enlace o imprima las entradas.
shop-checkout-by_email_and_wallet = Por correo electrónico y para la cartera de su móvil, en cuanto se pague el pedido.
shop-checkout-paper = Entradas en papel
shop-checkout-by_post = Por correo postal, además de las entradas en el móvil.
shop-checkout-free = Gratis
shop-checkout-address = Dirección postal
shop-checkout-address_hint = Calle, código postal, población y país
shop-checkout-address_missing = Introduzca la dirección a la que debemos enviar las entradas.
shop-checkout-payment = Método de pago
shop-checkout-summary = Su pedido
shop-checkout-season =
    { $n ->
        [one] Abono para { $n } fecha, a partir del { $date }
       *[other] Abono para { $n } fechas, a partir del { $date }
    }
shop-checkout-season_terms = Las fechas de un abono no se pueden devolver ni cambiar por separado, salvo cancelación o aplazamiento.
shop-checkout-no_withdrawal = El derecho legal de desistimiento no se aplica a las entradas para una fecha concreta.
shop-checkout-accept = Al realizar el pedido, acepta las condiciones del vendedor.
shop-checkout-terms = Condiciones
shop-checkout-privacy = Privacidad
shop-checkout-tax = Impuestos
shop-checkout-tax_included = Incluye { $tax } de impuestos.
shop-checkout-total = Total
shop-checkout-pay = Pagar { $total }
shop-checkout-pay_by_voucher = Pagar con el vale
shop-checkout-get_free = Obtener entradas gratis
shop-checkout-release = Vaciar la cesta
shop-checkout-no_entry = Ya no es posible acceder con estas entradas. Vacíe la cesta y elija otras.
shop-checkout-no_provider = El pago en línea no está disponible por ahora. Pregunte al organizador cuándo o cómo puede pagar.
shop-checkout-unsupported_amount = Este método de pago no admite el importe o la moneda. Cancele el pago y elija otro método.
shop-checkout-too_many_attempts = Esta cesta ha tenido demasiados intentos de pago. Vacíela y vuelva a reservar las mismas entradas.
shop-checkout-other_details = Este pago se inició con otros datos. Continúe con ellos o cancélelo para usar los nuevos.
shop-checkout-paying = Complete su pago
shop-checkout-paying_hint = Ya ha empezado a pagar estas entradas. Solo se le cobrará una vez.
shop-checkout-resume = Ir a la página de pago
shop-checkout-cancel = Cancelar el pago
shop-checkout-switch = Pagar de otra forma
shop-checkout-cancel_hint = Si paga de otra forma, conserva sus entradas. Si cancela, quedan liberadas y se reembolsa cualquier importe que llegue después.
shop-checkout-refused = El pago se ha rechazado y no se le ha cobrado nada. Sus entradas siguen reservadas. Pruebe con otra tarjeta u otro método de pago, o contacte con el organizador.
shop-checkout-on_its_way = Su pago ya se está procesando y no se puede cambiar de método. No vuelva a pagar.
shop-checkout-method_gone = El método de pago que eligió ya no está disponible. No se ha cobrado nada. Revise el método y confirme de nuevo.
shop-checkout-checking = Comprobando su pago
shop-checkout-checking_hint = No vuelva a pagar. Puede cerrar esta página: si ha pagado, recibirá las entradas por correo electrónico.
shop-checkout-settling_hint = No vuelva a pagar. Esta página mostrará el resultado en cuanto responda el proveedor de pagos.
shop-checkout-not_paid_yet = Aún no he pagado
shop-checkout-not_paid = El pago no se ha completado. Sus entradas siguen reservadas y puede intentarlo de nuevo.
shop-checkout-expired = Su reserva ha caducado
shop-checkout-released = Estas entradas ya no están reservadas
shop-checkout-cancelled_hint = Ha cancelado el pago; se reembolsará cualquier importe que llegue después. Puede volver a reservar y pagar de otra forma.
shop-checkout-ended_hint = No hemos recibido ningún pago. Si las entradas siguen disponibles, puede continuar donde lo dejó.
shop-checkout-again =
    { $n ->
        [one] Volver a reservar esta entrada
       *[other] Volver a reservar estas entradas
    }
shop-checkout-choose_others = Elegir otras entradas
shop-checkout-refunding = Su pago de { $amount } llegó cuando las entradas ya no estaban reservadas. Se lo estamos reembolsando íntegramente.
shop-checkout-refunded = Su pago de { $amount } llegó cuando las entradas ya no estaban reservadas. Se ha reembolsado íntegramente.
shop-checkout-unmatched = Hemos recibido { $amount }, un importe que no coincide con este pedido. Contacte con el organizador antes de volver a pagar.
shop-checkout-provider-stripe = Tarjeta y otros métodos
shop-checkout-provider-paypal = PayPal
shop-checkout-provider-unionpay = UnionPay
shop-checkout-provider-bank_transfer = Transferencia bancaria
shop-checkout-provider-alipay = Alipay
shop-checkout-provider-wechatpay = WeChat Pay
shop-checkout-provider-sandbox = Simulación (sin dinero real)
shop-checkout-group-condition = Es una oferta de grupo. Las entradas serán válidas si se unen a tiempo { $n } compradores. Si no, recibirá el reembolso íntegro. Esto se aplica a todo el pedido, así que compre las demás entradas por separado.
shop-checkout-group-missing =
    { $n ->
        [one] A su grupo le falta { $n } comprador
       *[other] A su grupo le faltan { $n } compradores
    }
shop-checkout-group-deadline = Ya ha pagado. Invite a sus amigos con el enlace de abajo. Si el grupo no se completa antes del { $time }, recibirá el reembolso íntegro.
shop-checkout-group-new = No ha podido unirse al grupo de la invitación, así que ha creado uno nuevo.
shop-checkout-group-copy = Copiar el enlace de invitación
shop-checkout-group-copied = Copiado
shop-checkout-group-order = Ver su pedido
shop-refusal-BANK_TRANSFER_NOT_OFFERED = Estas entradas no se pueden pagar por transferencia. Elija otro método de pago.
shop-refusal-DOCUMENT_IN_USE = Este documento de identidad ya figura en otra entrada de este evento. Solo se admite una por persona. Si esa entrada se ha devuelto, vacíe esta cesta y vuelva a elegir.
shop-checkout-map = Plano con sus localidades marcadas
shop-checkout-map_together = Sus asientos son contiguos.
shop-checkout-map_apart = No todos sus asientos son contiguos.
