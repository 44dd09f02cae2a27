### Model-translated; not yet reviewed by a native speaker.

shop-offer-free = Gratis
shop-offer-from = desde { $price }
shop-offer-sold_out = Agotado
shop-offer-none_now = No disponible ahora
shop-offer-left =
    { $n ->
        [one] Queda { $n }
       *[other] Quedan { $n }
    }
shop-offer-only_accessible = Solo plazas para silla de ruedas
shop-offer-add_on = Complemento
shop-offer-all_in = Los precios son por entrada e incluyen todos los gastos e impuestos.
shop-offer-order_fee = De ese precio, el importe de { $fee } se cobra una sola vez por pedido.
shop-offer-more_categories = Verá más categorías al elegir sus entradas.
shop-offer-until = { $name } hasta el { $time }
shop-offer-tier_time = { $name } hasta el { $time }; después, { $price }
shop-offer-tier_count =
    { $n ->
        [one] { $name }: queda { $n } a este precio; después, { $price }
       *[other] { $name }: quedan { $n } a este precio; después, { $price }
    }
shop-offer-tier_both =
    { $n ->
        [one] { $name }: queda { $n } a este precio hasta el { $time }; después, { $price }
       *[other] { $name }: quedan { $n } a este precio hasta el { $time }; después, { $price }
    }
