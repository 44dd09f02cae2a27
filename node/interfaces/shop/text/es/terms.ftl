### Model-translated; not yet reviewed by a native speaker.

shop-terms-until = hasta el { $time }
shop-terms-until_unused = hasta el { $time }, si no se han usado
shop-terms-any_time = en cualquier momento, si no se han usado
shop-terms-until_end = hasta el final del evento, si no se han usado
shop-terms-until_slot_end = hasta el final de su franja horaria, si no se han usado
shop-terms-until_start = hasta el inicio de su franja horaria
shop-terms-days =
    { $n ->
        [one] hasta { $n } día antes de su franja horaria
       *[other] hasta { $n } días antes de su franja horaria
    }
shop-terms-hours =
    { $n ->
        [one] hasta { $n } hora antes de su franja horaria
       *[other] hasta { $n } horas antes de su franja horaria
    }
shop-terms-minutes =
    { $n ->
        [one] hasta { $n } minuto antes de su franja horaria
       *[other] hasta { $n } minutos antes de su franja horaria
    }
shop-terms-refund_amount = Reembolso de { $amount } { $until }.
shop-terms-refund_whole = Reembolso del precio de las entradas { $until }.
shop-terms-refund_share = Reembolso del { $percent } % { $until }.
shop-terms-refund_less_fee = Reembolso del { $percent } %, menos { $fee } por entrada, { $until }.
shop-terms-refund_nothing = Devolución sin reembolso { $until }.
shop-terms-exchange_free = Cambio por la diferencia de precio { $until }.
shop-terms-exchange_fee = Cambio por { $fee } por entrada más la diferencia de precio { $until }.
shop-terms-exchange_share = Las entradas anteriores se valoran al { $percent } % de su precio.
shop-terms-return_unpaid = Puede devolver las entradas { $until }.
shop-terms-exchange_unpaid = Puede cambiar las entradas { $until }.
shop-terms-pass_on = Puede ceder las entradas.
shop-terms-no_exchange = No se admiten cambios.
shop-terms-final = Sin reembolsos ni cambios para: { $types }.
shop-terms-cancelled = El evento se ha cancelado. Todas las entradas se reembolsan íntegramente.
shop-terms-unavailable = Ahora no se pueden mostrar las condiciones de reembolso. Recargue la página.
shop-terms-personal = Las entradas son intransferibles.
shop-terms-gift = Puede regalar las entradas, pero no revenderlas.
shop-terms-face_value = Puede regalar las entradas o revenderlas aquí, como máximo a su precio original.
shop-terms-free = Puede regalar las entradas o revenderlas aquí.
shop-terms-ticket = Entrada { $places }
shop-terms-tickets = Entradas { $places }
shop-terms-comma = ,{ " " }
