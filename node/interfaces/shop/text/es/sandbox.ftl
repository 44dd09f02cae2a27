### Model-translated; not yet reviewed by a native speaker.

shop-sandbox-name = Pago de prueba
shop-sandbox-about = Este evento está en modo de prueba. No necesita tarjeta y no se le cobrará nada.
shop-sandbox-pay = Pagar { $total }
shop-sandbox-abandon = Cancelar y volver
shop-sandbox-banner = Pago simulado: no se cobra dinero real
shop-sandbox-nothing = No hay nada que pagar
shop-sandbox-ended = Este pago ya se ha realizado, se ha cancelado o ha caducado.
shop-sandbox-order = Pedido
shop-sandbox-time_left = Tiempo restante
shop-sandbox-confirm = Pagar
shop-sandbox-cancel = Cancelar
shop-sandbox-uncharged = No se le ha cobrado nada.
shop-sandbox-paid = Pagado
shop-sandbox-summary = { $total } por el pedido { $order }.
