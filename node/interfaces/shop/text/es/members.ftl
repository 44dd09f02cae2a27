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
shop-members-menu = Hacerse socio
shop-members-none_on_sale = En este momento no hay ningún carné de socio a la venta.
shop-members-join = Hacerse socio o renovar
shop-members-choose = Elija su carné de socio
shop-members-count =
    { $n ->
        [one] { $n } carné de socio
       *[other] { $n } carnés de socio
    }
shop-members-add = Añadir un carné
shop-members-about = Acerca de este carné
shop-members-yours = Su carné de socio
shop-members-member = Socio
shop-members-number = Número de carné
shop-members-not_valid = Este carné no es válido.
shop-members-benefits = Sus ventajas
shop-members-enters_all = Entrada gratuita a todos nuestros eventos
shop-members-enters_some = Entrada gratuita a eventos seleccionados
shop-members-enters = Entrada gratuita: { $name }
shop-members-tickets = Precios de socio y preventas en los eventos que los ofrezcan. Entradas de socio por evento: { $n }.
shop-members-delivery = Recibirá el carné por correo electrónico. Muéstrelo en el móvil o imprímalo.
shop-members-no_auto_renewal = El carné no se renueva automáticamente.
shop-members-renewal = Si esa dirección ya tiene un carné, el nuevo empieza cuando termine, así que no pierde ningún día.
shop-members-own = Es socio hasta el { $date }.
shop-members-renews_from = Su nuevo carné empieza el { $date }.
shop-members-same_period = Otro carné sería para el mismo periodo.
shop-members-over = Este carné terminó el { $date }. El siguiente periodo aún no está a la venta.
shop-members-upcoming = Su carné empieza el { $date }. Desde ese día podrá comprar entradas de socio.
shop-members-sign_in_to_renew = ¿Ya es socio? Inicie sesión para ver su carné.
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
