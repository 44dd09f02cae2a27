### Model-translated; not yet reviewed by a native speaker.

common-layout-labelled = { $label }: { $value }
common-layout-comma = ,{ " " }
common-layout-space = { " " }
common-seat-row = Fila { $label }
common-seat-table = Mesa { $label }
common-seat-seat = Asiento { $label }
common-price-tax = Impuestos
common-price-tax_included = Impuestos incluidos
common-price-before_tax = { $amount } más impuestos
common-price-premium = Sobreprecio de reventa
common-price-total = Total
common-price-voucher = Pagado con vale
common-price-exchange = Pagado por este cambio, gastos incluidos
common-terms-none = Sin reembolso, salvo que el evento se cancele o cambie de fecha o de recinto.
common-terms-any_time = Reembolso íntegro de las entradas sin usar en cualquier momento.
common-terms-full = Hasta el { $time }: reembolso íntegro del precio de la entrada.
common-terms-share = Hasta el { $time }: reembolso del { $percent } % del precio de la entrada.
common-terms-fee = Retenemos { $amount } por entrada.
common-terms-later = No hay reembolso después de ese plazo ni una vez usada la entrada.
common-terms-fees_kept = Los gastos de gestión no se reembolsan.
common-terms-premium_kept = No se reembolsa lo pagado por encima del precio original.
common-terms-moved = Como el evento ha cambiado, puede obtener el reembolso íntegro hasta el { $time }. Las demás condiciones solo se aplican después.
common-terms-season = El abono solo se puede devolver completo y mientras las condiciones de todos sus eventos admitan el reembolso íntegro, gastos incluidos.
