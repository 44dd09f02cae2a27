### Model-translated; not yet reviewed by a native speaker.

shop-consent-wording = Deseo recibir novedades y ofertas de { $organiser } por correo electrónico. Puedo darme de baja en cualquier momento.
shop-consent-hint = Opcional. Podrá confirmarlo al final del correo con sus entradas.
shop-consent-confirm-title = Confirme su suscripción
shop-consent-confirm-text = { $organiser } solo le enviará novedades y ofertas si usted lo confirma. Su nombre y su correo se conservarán mientras dure la suscripción.
shop-consent-confirm-button = Confirmar la suscripción
shop-consent-active-title = Suscripción confirmada
shop-consent-active-text = Recibirá novedades y ofertas de { $organiser }. Cada correo incluye un enlace para darse de baja.
shop-consent-withdraw-title = Darse de baja
shop-consent-withdraw-text = ¿Desea dejar de recibir novedades y ofertas de { $organiser }?
shop-consent-ended-title = Se ha dado de baja
shop-consent-ended-text = { $organiser } ya no le envía novedades ni ofertas. Seguirá recibiendo los correos sobre sus pedidos. Para volver a suscribirse, marque la casilla en su próximo pedido.
shop-consent-list-title = Suscripciones por correo
shop-consent-list-none = No recibe novedades ni ofertas de ningún organizador.
