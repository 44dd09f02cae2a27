### Model-translated; not yet reviewed by a native speaker.

shop-goods-about = Sobre estos artículos
shop-goods-add = Añadir un artículo
shop-goods-bring_back = Si ya ha recogido los artículos, devuélvalos a su cargo en los 14 días siguientes al desistimiento. Recibirá el reembolso cuando los haya devuelto.
shop-goods-choose = Elegir artículos
shop-goods-collected = Recogido el { $time }
shop-goods-collection = Recogida
shop-goods-count =
    { $n ->
        [one] { $n } artículo
       *[other] { $n } artículos
    }
shop-goods-show_code = Muestre este código de recogida en taquilla:
shop-goods-terms = Los artículos se recogen en taquilla y no se envían por correo. No dan derecho a entrada y siguen siendo suyos si se cancela un evento.
shop-goods-waiting = Listo para recoger
shop-goods-withdrawal = Tiene derecho a desistir de este contrato hasta { $days } días después de recoger los artículos, sin necesidad de justificación.
shop-goods-yours = Sus artículos
