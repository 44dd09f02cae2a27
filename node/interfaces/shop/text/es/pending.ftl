### Model-translated; not yet reviewed by a native speaker.

shop-pending-listed = Pendiente de pago
shop-pending-by_email = Le enviaremos las entradas cuando llegue el pago. Puede cerrar esta página: nuestro correo sobre este pago incluye el enlace.
shop-pending-on_screen = Guarde este enlace, que mostrará sus entradas cuando llegue el pago:
shop-pending-other_browser = Estas entradas son para las personas que indicó en la cola. Para pagar, abra el enlace de nuestro correo en el navegador con el que hizo cola, o contacte con el organizador.
shop-pending-voucher = Su vale se canjeará cuando llegue el resto del pago. Mientras tanto, no lo use en otro pedido.
shop-pending-replaced = Ha pagado de otra forma
shop-pending-replaced_hint = No queda nada por pagar. Abra su pedido desde el correo de confirmación o en «Mis entradas».
shop-pending-copy = Copiar
shop-pending-copied = Copiado
shop-pending-hours =
    { $n ->
        [one] { $n } hora
       *[other] { $n } horas
    }
shop-pending-days =
    { $n ->
        [one] { $n } día
       *[other] { $n } días
    }
shop-pending-changed-date = { $event } tiene nueva fecha: { $date }. La anterior era el { $previous }.
shop-pending-changed-other = La fecha o el recinto de { $event } han cambiado desde que hizo el pedido. Datos actuales: { $date }.
shop-pending-changed-refund = Si no puede asistir, cancele abajo o devuelva las entradas antes del { $time } para recibir el reembolso íntegro.
shop-pending-changed-cancel_hint = Al cancelar se liberan las entradas. El dinero que ya haya enviado se le devolverá íntegramente.
shop-pending-debit-title = Su pago se está procesando
shop-pending-debit-lead = La confirmación puede tardar varios días hábiles. Sus entradas están reservadas hasta el { $time }. No vuelva a pagar.
shop-pending-debit-overdue = El pago aún no se ha confirmado y las entradas ya no están reservadas. Si se confirma, recibirá las entradas si todavía se pueden vender y, si no, el reembolso íntegro.
shop-pending-debit-ended = Este pago ha fallado. Si después pagó de otra forma, encontrará ese pedido en «Mis entradas».
shop-pending-debit-failed = Su banco o proveedor de pagos no ha podido completar el pago. Sus entradas siguen reservadas y puede pagar de otra forma.
shop-pending-transfer-choice = Pague en un plazo de { $period }. Recibirá sus entradas cuando llegue el dinero.
shop-pending-transfer-title = Pago por transferencia
shop-pending-transfer-lead = Sus entradas están reservadas. La transferencia debe llegar antes del { $time }.
shop-pending-transfer-overdue = El plazo de su transferencia venció el { $time }. Si ya la ha enviado, no tiene que hacer nada. Si no, sus entradas se liberarán pronto.
shop-pending-transfer-test = Este evento está en modo de prueba. No transfiera dinero real.
shop-pending-transfer-received = Hasta ahora hemos recibido { $amount }. Transfiera el resto con el mismo concepto.
shop-pending-transfer-amount = Importe a transferir
shop-pending-transfer-reference = Concepto
shop-pending-transfer-holder = Titular de la cuenta
shop-pending-transfer-iban = IBAN
shop-pending-transfer-number = Número de cuenta
shop-pending-transfer-bic = BIC
shop-pending-transfer-bank = Banco
shop-pending-transfer-reference_hint = Indique este concepto para que podamos asociar el dinero a su pedido. La transferencia puede tardar unos días hábiles en aparecer aquí.
shop-pending-transfer-scan = Código QR para la aplicación de su banco
shop-pending-transfer-other_way = Cancelar o pagar de otra forma
shop-pending-transfer-switch_hint = Si aún no ha enviado el dinero, puede conservar sus entradas y pagar ahora de otra forma.
shop-pending-transfer-cancel_hint = No cancele si ya ha enviado el dinero. Al cancelar se liberan las entradas.
shop-pending-transfer-cancel = Cancelar la reserva
shop-pending-transfer-ended = No transfiera dinero para esta reserva. Si ya lo ha hecho, el organizador se lo devolverá.
shop-pending-transfer-late = Hemos recibido su transferencia, pero no completó este pedido a tiempo. El organizador se la devolverá. Si no la ha recibido, contacte con él.
shop-pending-transfer-returned = Su transferencia de { $amount } no completó este pedido a tiempo. El organizador se la devolverá. Si no la ha recibido, contacte con él.
