### Model-translated; not yet reviewed by a native speaker.

shop-browse-see_all = Ver todo
shop-browse-all_events = Ver todos los eventos
shop-browse-return-title = Vuelta de { $from } a { $to }
shop-browse-return-day = A partir del día
shop-browse-return-show = Mostrar salidas
shop-browse-return-none = No hay ninguna vuelta a la venta para estas paradas y fechas.
shop-browse-return-other = Elegir otro viaje
shop-browse-more_dates =
    { $n ->
        [one] { $n } fecha más
       *[other] { $n } fechas más
    }
shop-browse-home-title = Encuentre su próximo evento
shop-browse-home-lead = El precio que ve incluye todos los gastos. Sin necesidad de registrarse.
shop-browse-home-today = Hoy
shop-browse-home-weekend = Este fin de semana
shop-browse-home-shortcuts = Búsquedas rápidas
shop-browse-home-hot = Lo más popular
shop-browse-home-soon = Pronto a la venta
shop-browse-home-next = En cartel
shop-browse-home-others = Membresías, regalos y más
shop-browse-home-empty = Por ahora no hay eventos
shop-browse-home-empty_hint = Los nuevos eventos aparecerán aquí en cuanto se anuncien.
shop-browse-search-title = Buscar eventos
shop-browse-search-words = Evento, recinto o ciudad
shop-browse-search-submit = Buscar
shop-browse-search-filters = Filtrar por tipo, lugar, fecha o precio
shop-browse-search-kind = Tipo de evento
shop-browse-search-any_kind = Todos los tipos
shop-browse-search-place = Ciudad o recinto
shop-browse-search-cities = Ciudades
shop-browse-search-from = Desde
shop-browse-search-to = Hasta
shop-browse-search-price = Precio máximo
shop-browse-search-price_in = Precio máximo ({ $currency })
shop-browse-search-currency = Moneda
shop-browse-search-apply = Aplicar filtros
shop-browse-search-clear = Borrar filtros
shop-browse-search-from_day = Desde el { $day }
shop-browse-search-to_day = Hasta el { $day }
shop-browse-search-up_to = Hasta { $price }
shop-browse-search-one_series = Fechas de un evento
shop-browse-search-remove = Quitar filtro:
shop-browse-search-sort = Orden
shop-browse-search-by_date = Fecha
shop-browse-search-by_popularity = Populares
shop-browse-search-by_price = Precio
shop-browse-search-found =
    { $n ->
        [one] { $n } evento
       *[other] { $n } eventos
    }
shop-browse-search-nothing = Ningún evento coincide con su búsqueda
shop-browse-search-nothing_hint = Revise la ortografía o pruebe con menos palabras y filtros.
shop-browse-search-pages = Páginas
shop-browse-search-previous = Anterior
shop-browse-search-next = Siguiente
shop-browse-search-too_long = La búsqueda es demasiado larga. Use 60 caracteres como máximo.
shop-browse-search-bad_date = Introduzca la fecha como año, mes y día, por ejemplo 2030-12-31.
shop-browse-search-bad_period = El último día es anterior al primero. Elija un día posterior.
shop-browse-search-bad_price = Introduzca el precio en cifras, por ejemplo 50.
shop-browse-status-cancelled = Cancelado
shop-browse-status-ended = Venta finalizada
shop-browse-status-opens = A la venta el { $date }
shop-browse-status-soon = Pronto a la venta
shop-browse-status-paused = Venta en pausa
shop-browse-status-few = Últimas entradas
shop-browse-status-test = Evento de prueba
shop-browse-action-buy = Comprar entradas
shop-browse-action-queue = Entrar en la cola
shop-browse-action-room = Ir a la sala de espera
shop-browse-action-waitlist = Apuntarse a la lista de espera
shop-browse-action-remind = Avisarme
shop-browse-action-calendar = Crear un aviso en el calendario
shop-browse-action-details = Detalles
shop-browse-notice-cancelled = Este evento se ha cancelado. Si tiene entradas, consulte el estado del reembolso en su pedido.
shop-browse-notice-ended = Las entradas para este evento ya no están a la venta.
shop-browse-notice-opens = Las entradas salen a la venta el { $time }.
shop-browse-notice-lobby = La sala de espera abre el { $time }.
shop-browse-notice-preview = Esto es una vista previa. Los compradores no verán esta página hasta que se publique el evento.
shop-browse-notice-announced = Las entradas aún no están a la venta. Vuelva más adelante.
shop-browse-notice-paused = El organizador ha pausado la venta. Vuelva en breve.
shop-browse-notice-not_online = Por ahora no hay venta en línea para este evento.
shop-browse-notice-batch = Las próximas entradas salen a la venta el { $time }.
shop-browse-notice-in_baskets = Las últimas entradas están reservadas en otras cestas. Las que no se paguen volverán a la venta.
shop-browse-notice-moved = Este evento ha cambiado de fecha. Estaba previsto para el { $time }.
shop-browse-event-all_in = gastos e impuestos incluidos
shop-browse-event-concession = { $name }: desde { $price }
shop-browse-event-about = Acerca del evento
shop-browse-event-prices = Precios
shop-browse-event-resale = Entradas de reventa
shop-browse-event-refunds = Devoluciones y cambios
shop-browse-event-good_to_know = Información útil
shop-browse-event-test = Este es un evento de prueba. Sus entradas no son válidas para ningún evento real.
shop-browse-event-delivery = Tendrá las entradas en su móvil en cuanto pague.
shop-browse-event-limit =
    { $n ->
        [one] Cada persona puede comprar { $n } entrada.
       *[other] Cada persona puede comprar hasta { $n } entradas.
    }
shop-browse-event-real_names = Las entradas son nominativas. Necesitará el nombre y el número de documento de cada asistente, que deberá llevar ese documento.
shop-browse-event-wheelchair = Hay plazas para silla de ruedas, con asientos para un máximo de tres acompañantes.
shop-browse-event-wheelchair_link = Reservar una plaza para silla de ruedas
shop-browse-event-wheelchair_gone = El recinto tiene plazas para silla de ruedas, pero ahora no queda ninguna.
shop-browse-event-zone = Todos los horarios se indican en la hora local del recinto ({ $zone }).
shop-browse-event-calendar = Añadir al calendario
shop-browse-event-share = Compartir
shop-browse-event-copied = Enlace copiado
shop-browse-event-link = Enlace para compartir
shop-browse-event-video = Ver el vídeo
shop-browse-event-picture = Ver la imagen
shop-browse-event-external = (en otro sitio web)
shop-browse-event-dates = Otras fechas
shop-browse-event-all_dates = Ver las { $n } fechas
shop-browse-event-also_bought = Otros también compraron
shop-browse-event-more = Más eventos
shop-browse-reminder-title = Reciba un aviso
shop-browse-reminder-lead = Antes le enviaremos un único correo.
shop-browse-reminder-email = Correo electrónico
shop-browse-reminder-invalid = Introduzca una dirección de correo, por ejemplo nombre@example.com.
shop-browse-reminder-privacy =
    { $n ->
        [one] Su dirección se guarda para este aviso y se borra { $n } día después del evento.
       *[other] Su dirección se guarda para este aviso y se borra { $n } días después del evento.
    }
shop-browse-reminder-done = Aviso activado. Le escribiremos antes de que empiece la venta.
shop-browse-reminder-closed = Este evento no ofrece avisos por correo.
shop-browse-reminder-back = Volver al evento
shop-browse-reminder-entry = Salen a la venta las entradas: { $title }
shop-browse-kinds-ballet = Ballet
shop-browse-kinds-cinema = Cine
shop-browse-kinds-comedy = Humor
shop-browse-kinds-concert = Concierto
shop-browse-kinds-conference = Congreso
shop-browse-kinds-dance = Danza
shop-browse-kinds-exhibition = Exposición
shop-browse-kinds-family = Familiar
shop-browse-kinds-festival = Festival
shop-browse-kinds-football = Fútbol
shop-browse-kinds-museum = Museo
shop-browse-kinds-music = Música
shop-browse-kinds-musical = Musical
shop-browse-kinds-opera = Ópera
shop-browse-kinds-sport = Deporte
shop-browse-kinds-sports = Deportes
shop-browse-kinds-talk = Charla
shop-browse-kinds-theater = Teatro
shop-browse-kinds-theatre = Teatro
shop-browse-kinds-train = Tren
shop-browse-kinds-travel = Viajes
