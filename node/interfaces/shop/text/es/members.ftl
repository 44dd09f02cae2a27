### Model-translated; not yet reviewed by a native speaker.

shop-members-title = Carnés de socio
shop-members-show = Ver el carné
shop-members-renew = Renovar
shop-members-period = Válido del { $from } al { $until }.
shop-members-months =
    { $n ->
        [one] Válido durante { $n } mes desde el día de la compra.
       *[other] Válido durante { $n } meses desde el día de la compra.
    }
shop-members-address = El carné de socio queda vinculado a la dirección de correo que indique al pagar.
shop-members-public_opens = La venta general empieza el { $time }.
shop-members-opens = Para usted, la venta empieza el { $time }.
shop-members-code = Con un código de preventa puede comprar antes.
shop-members-sign_in = ¿Es socio? Inicie sesión para ver las entradas de socio.
shop-members-left =
    { $n ->
        [one] Su carné le da derecho a { $n } entrada para este evento. Las demás corresponden a la venta general.
       *[other] Su carné le da derecho a { $n } entradas para este evento. Las demás corresponden a la venta general.
    }
shop-members-used = No le quedan entradas de socio para este evento. También cuentan las que tenga en una cesta.
shop-members-none = { $email } no tiene un carné de socio válido para este evento.
shop-members-unknown = Ahora no podemos comprobar su carné. Para ver las entradas de socio, recargue la página en breve.
shop-members-status-active = Activo
shop-members-status-upcoming = Aún no válido
shop-members-status-expired = Caducado
shop-members-status-ended = Dado de baja
shop-members-status-suspended = Suspendido
shop-refusal-MEMBER_LIMIT = Entradas de socio restantes para este evento: { $left }. No elija más, y compre las demás al precio general o en otro pedido.
