### Model-translated; not yet reviewed by a native speaker.

shop-waitlist-note = Si se liberan entradas, las reservamos para el primer grupo al que le basten y le avisamos por correo. Apuntarse es gratis.
shop-waitlist-done = Le hemos enviado un enlace a su puesto. Cuando sea su turno, volveremos a escribirle y le guardaremos las entradas durante un máximo de { $time }. Si ya se había apuntado, conserva su puesto. Si no recibe el correo, inicie sesión y apúntese de nuevo.
shop-waitlist-minutes = { $n } min
shop-waitlist-hours = { $n } h
shop-waitlist-section = Entradas para
shop-waitlist-any = Lo primero que se libere
shop-waitlist-available = Estas entradas están disponibles y puede comprarlas ya.
shop-waitlist-position = Ocupa el puesto { $n } de la lista. Un grupo más pequeño puede pasar antes si no se liberan entradas suficientes para el suyo.
shop-waitlist-change = Cambiar el número de entradas
shop-waitlist-changed = El cambio se ha guardado y conserva su puesto.
shop-waitlist-leave = Salir de la lista de espera
shop-waitlist-reserved = Tiene entradas reservadas
shop-waitlist-until = Se las guardamos hasta el { $time }. Podrá elegir los tipos de entrada al pagar.
shop-waitlist-buy = Comprar por { $amount }
shop-waitlist-decline = Rechazar y salir de la lista
shop-waitlist-ordered = Estas entradas ya se han pedido y están pendientes de pago. Encontrará el enlace en el correo sobre ese pago.
shop-waitlist-ended = Ya no está en la lista de espera
shop-waitlist-ended_hint = Ha comprado las entradas o ha salido de la lista, o bien la reserva o la venta han finalizado.
