### Model-translated; not yet reviewed by a native speaker.

shop-seats-title = Elija sus entradas
shop-seats-add_title = Añadir entradas
shop-seats-continue = Continuar
shop-seats-add = Añadir a la cesta
shop-seats-back_to_basket = Volver a su cesta
shop-seats-back_to_event = Volver al evento
shop-seats-views = Formas de elegir asiento
shop-seats-best = Mejores asientos
shop-seats-map = Plano
shop-seats-list = Lista
shop-seats-quantity = Número de entradas
shop-seats-prices = Precio por entrada, gastos incluidos
shop-seats-where = ¿Dónde prefiere estar?
shop-seats-best_hint = Buscamos los mejores asientos contiguos disponibles. Los verá antes de pagar.
shop-seats-add_hint = Estos asientos pueden quedar lejos de los de su cesta. Para sentarse juntos, elíjalos en el plano o en la lista.
shop-seats-split = Aceptar asientos separados si no los hay juntos
shop-seats-types_hint = En el paso siguiente podrá elegir otros tipos de entrada: { $types }.
shop-seats-few =
    { $n ->
        [one] Solo queda { $n }
       *[other] Solo quedan { $n }
    }
shop-seats-sold_out = Agotado
shop-seats-needs_code = Requiere código promocional
shop-seats-standing = Sin numerar
shop-seats-wheelchair = Plaza para silla de ruedas
shop-seats-wheelchair_hint = { $category }. A su lado pueden sentarse hasta tres acompañantes; inclúyalos en el número de entradas.
shop-seats-companion = Asiento de acompañante
shop-seats-companion_alone = { $seat } es para el acompañante de una persona en silla de ruedas. Añada la plaza contigua para silla de ruedas o elija otro asiento.
shop-seats-too_many_companions = Una plaza para silla de ruedas admite hasta tres acompañantes. Si son más, elija los asientos en el plano o en la lista.
shop-seats-no_wheelchair_place = No hay plaza para silla de ruedas para un grupo de este tamaño. El plano y la lista muestran las plazas que quedan.
shop-seats-restricted_view = Visibilidad reducida
shop-seats-have_code = ¿Tiene un código promocional?
shop-seats-code = Código promocional
shop-seats-code_hint = Si hay descuento, lo verá en el paso siguiente.
shop-seats-code_required = Estas entradas se desbloquean con un código promocional. Introdúzcalo abajo o elija otras.
shop-seats-from = desde { $price }
shop-seats-none = Sin selección
shop-seats-empty = Elija al menos una entrada para continuar.
shop-seats-section = Zona
shop-seats-show = Mostrar
shop-seats-row = Fila { $row }
shop-seats-rows = filas { $first }–{ $last }
shop-seats-aisle = Pasillo
shop-seats-stage = Escenario
shop-seats-available_count =
    { $n ->
        [one] { $n } disponible
       *[other] { $n } disponibles
    }
shop-seats-available = Disponible
shop-seats-unavailable = No disponible
shop-seats-selected = Seleccionado
shop-seats-yours = Sus asientos
shop-seats-elsewhere = Sus otros asientos
shop-seats-replaces = Su selección anterior sigue reservada. Si continúa, se sustituirá.
shop-seats-not_held = Sus asientos se reservarán al continuar.
shop-seats-taken = { $seat } ya no está disponible.
shop-seats-nearest = El asiento similar más cercano es { $seat }.
shop-seats-single = Así queda un asiento suelto. ¿Podría desplazarse uno?
shop-seats-price_changed = El total es ahora de { $total } en lugar de { $shown }. Si lo acepta, vuelva a pulsar «Continuar».
shop-seats-no_map = Ahora no se pueden mostrar los asientos uno a uno. Aun así, puede elegir los mejores disponibles.
shop-seats-use_list = El plano necesita JavaScript. Elija sus asientos en la lista.
shop-seats-map_label = Plano de asientos. Las flechas cambian de asiento, Re Pág y Av Pág cambian de zona e Intro selecciona un asiento.
shop-seats-map_hint = Seleccione una zona y después sus asientos.
shop-seats-loading = Cargando el plano…
shop-seats-offline = No se puede actualizar el plano. Reintentando…
shop-seats-zoom_in = Acercar
shop-seats-zoom_out = Alejar
shop-seats-zoom_fit = Ver todo el plano
shop-seats-view = Vista desde su asiento
shop-seats-sketch = Vista aproximada desde { $seat }. Se genera a partir del plano y no muestra obstáculos.
shop-seats-photo = Foto de esta zona facilitada por el organizador. La vista desde { $seat } puede variar.
shop-seats-not_on_sale = Las entradas no están ahora a la venta
shop-seats-none_left = Ahora no hay entradas disponibles
shop-seats-none_left_hint = Las entradas que otros compradores no paguen volverán a la venta.
shop-seats-next_batch = Saldrán más entradas a la venta el { $time }.
shop-seats-waitlist = Apuntarse a la lista de espera
shop-seats-resale = Entradas que revenden otros compradores
shop-seats-tickets =
    { $n ->
        [one] { $n } entrada
       *[other] { $n } entradas
    }
shop-seats-max =
    { $n ->
        [one] Solo puede elegir { $n } entrada.
       *[other] Puede elegir hasta { $n } entradas.
    }
shop-seats-exactly =
    { $n ->
        [one] Elija { $n } asiento.
       *[other] Elija { $n } asientos.
    }
