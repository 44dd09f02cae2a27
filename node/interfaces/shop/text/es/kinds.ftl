### Model-translated; not yet reviewed by a native speaker.

shop-kinds-title = Elija sus entradas
shop-kinds-comma = ,{ " " }
shop-kinds-continue = Continuar
shop-kinds-all_in = Los precios incluyen todos los gastos e impuestos.
shop-kinds-has_code = ¿Tiene un código promocional?
shop-kinds-code = Código promocional
shop-kinds-map_link = Elegir asientos en el plano
shop-kinds-wheelchair = Necesitamos una plaza para silla de ruedas
shop-kinds-add_on = Complemento
shop-kinds-buy_add_ons = Comprar complementos
shop-kinds-later_hint = Estos complementos son para las entradas del pedido { $number }. Los recibirá en un pedido aparte.
shop-kinds-later_none = No hay más complementos para estas entradas.
shop-kinds-later_too_many = Cada entrada admite una unidad de cada complemento, contando los de cestas sin pagar. Elija menos.
shop-kinds-later_linked = Los complementos que compró después están en un pedido distinto al de sus entradas. Para devolver una entrada, devuelva antes sus complementos.
shop-kinds-includes = Incluye { $names }.
shop-kinds-with = Solo con { $names }, uno por entrada.
shop-kinds-with_any = Uno por cada entrada de este pedido.
shop-kinds-tables = Se venden mesas completas de { $sizes } plazas. Los precios son por plaza.
shop-kinds-best_seats = Los mejores asientos disponibles, juntos si es posible.
shop-kinds-left =
    { $n ->
        [one] Queda { $n }
       *[other] Quedan { $n }
    }
shop-kinds-sold_out = Agotado
shop-kinds-unavailable = No disponible
shop-kinds-not_on_sale = No está a la venta
shop-kinds-on_sale_from = A la venta el { $time }
shop-kinds-bad_number = Introduzca un número entero de entradas, por ejemplo 2.
shop-kinds-none_chosen = Elija al menos una entrada.
shop-kinds-withdrawn = Algunas de las entradas que eligió ya no están a la venta. Revise su selección y continúe.
shop-kinds-days = Elija un día
shop-kinds-earlier = Mes anterior
shop-kinds-later = Mes siguiente
shop-kinds-times_on = Elija una hora para el { $day }
shop-kinds-no_slots = Ya han pasado todas las franjas horarias.
shop-kinds-from = Origen
shop-kinds-to = Destino
shop-kinds-show_fares = Ver tarifas
shop-kinds-duration = { $hours } h { $minutes } min
shop-kinds-timetable = Horario
shop-kinds-local_times = Las horas son las locales de cada parada.
shop-kinds-departed = La hora de salida de esta parada ya ha pasado. Elija una parada o una salida posterior, o pregunte al personal.
shop-kinds-shortage = { $names }: { $problem }
shop-kinds-bad_trip = Elija un destino posterior a su parada de origen en el horario.
shop-kinds-hours =
    { $n ->
        [one] { $n } hora
       *[other] { $n } horas
    }
shop-kinds-minutes =
    { $n ->
        [one] { $n } minuto
       *[other] { $n } minutos
    }
shop-kinds-group_offer = Oferta de grupo: compre una entrada «{ $types }» e invite a sus amigos. Las entradas serán válidas si compran { $buyers } personas en un plazo de { $within }. Si no, todos recibirán el reembolso íntegro. Esto se aplica a todo el pedido, así que compre las demás entradas por separado.
shop-kinds-invited = Le han invitado a un grupo, que ya cuenta con { $joined } de { $buyers } personas. Elija una entrada «{ $types }» para unirse. Si el grupo no se completa antes del { $time }, todos recibirán el reembolso íntegro.
shop-kinds-group_prices = Algunos precios son ofertas de grupo y requieren varios compradores.
shop-kinds-group_closed = Este grupo ya no está abierto.
shop-kinds-new_group = Crear un grupo nuevo
shop-kinds-season_link = Comprar un abono
shop-kinds-season_map = Elegir asientos en el plano
shop-kinds-season_mixed = En la página siguiente verá el total según sus tipos de entrada.
shop-kinds-renewal_link = Renovar su abono
shop-kinds-renewal_title = Renovación para { $name }
shop-kinds-renewal_until = Puede renovar hasta el { $time }. Después, los asientos no renovados pasarán a la venta general.
shop-kinds-renewal_skip = No renovar
shop-kinds-renewal_done = Este abono ya se ha renovado.
shop-kinds-renewal_over = El plazo de renovación ha terminado.
shop-kinds-renewal_none = No hay asientos guardados para este enlace. Contacte con la taquilla.
shop-kinds-season_title = Abono: { $name }
shop-kinds-season_dates =
    { $n ->
        [one] Los mismos asientos en { $n } fecha
       *[other] Los mismos asientos en { $n } fechas
    }
shop-kinds-party = ¿Cuántos abonos?
shop-kinds-party_size = Elija entre 1 y { $n } entradas.
shop-kinds-show_seats = Ver asientos
shop-kinds-season_seats =
    { $n ->
        [one] Precio para { $n } persona en todas las fechas
       *[other] Precio para { $n } personas en todas las fechas
    }
shop-kinds-no_season_seats = No hay suficientes asientos juntos en todas las fechas. Pruebe con menos entradas o compre fechas sueltas.
shop-kinds-standing_link = Todos los tipos de entrada
shop-kinds-price_later = El precio se muestra en el paso siguiente.
shop-kinds-apply = Aplicar
shop-kinds-code_accepted = Su código promocional es válido. Si hay descuento, lo verá en el paso siguiente.
shop-kinds-code_required = Por ahora solo se venden entradas con código promocional.
shop-kinds-whole_tables = Se venden mesas completas. Los precios son por plaza.
