### Model-translated; not yet reviewed by a native speaker.

shop-amount-hint = Usted elige el precio, desde el indicado hasta { $most }.
shop-amount-label = Su importe ({ $currency })
shop-donation-about = Para qué sirve su donación
shop-donation-address = Domicilio con código postal
shop-donation-address_missing = Introduzca su domicilio o desmarque la declaración.
shop-donation-closed = En este momento no se aceptan donaciones.
shop-donation-declaration = Su declaración fiscal
shop-donation-declaration_optional = Declaración fiscal (opcional)
shop-donation-give = Donar
shop-donation-item = Donación
shop-donation-name = Nombre y apellidos del donante
shop-donation-offer = ¿Desea añadir una donación? No tiene gastos de gestión.
shop-donation-other = Otro importe ({ $currency })
shop-donation-range = Introduzca un importe entre { $least } y { $most }.
shop-donation-received = Hemos recibido su donación de { $amount }. No se han entregado bienes ni servicios a cambio.
shop-donation-terms = Una donación no da derecho a entrada. No se reembolsa si se cancela un evento.
shop-donation-thanks = Gracias por su donación
shop-donation-wording_changed = El texto ha cambiado. Léalo y vuelva a marcar la casilla si está de acuerdo.
