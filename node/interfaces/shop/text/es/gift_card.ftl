### Model-translated; not yet reviewed by a native speaker.

shop-gift_card-name = Tarjeta regalo
shop-gift_card-title = Saldo de la tarjeta regalo
shop-gift_card-buy = Comprar una tarjeta regalo
shop-gift_card-choose = Elija sus tarjetas regalo
shop-gift_card-terms = La tarjeta regalo no caduca y cualquiera que tenga su código puede gastarla. Para devolver una tarjeta sin usar, contacte con el organizador.
shop-gift_card-unused = No se aplica a estas entradas
shop-gift_card-new_code = Al cambiar la dirección de correo, estas tarjetas regalo reciben códigos nuevos y conservan su saldo. Los códigos impresos o reenviados dejan de funcionar.
shop-gift_card-yours = Sus tarjetas regalo
shop-gift_card-value = Tarjeta regalo de { $amount }
shop-gift_card-code = Código de la tarjeta regalo
shop-gift_card-check = Consultar el saldo
shop-gift_card-balance = Saldo: { $amount }
shop-gift_card-applied = Tarjeta regalo con un saldo de { $amount }
shop-gift_card-reserved = Un importe de { $amount } está retenido para un pedido sin pagar. Volverá a estar disponible si ese pedido no se paga.
shop-gift_card-use = La tarjeta regalo sirve para cualquier evento de este organizador, en una o varias compras. Introduzca su código al pagar o muéstrela en taquilla.
shop-gift_card-test = Tarjeta de prueba: válida solo para eventos de prueba
shop-gift_card-unknown = No encontramos ninguna tarjeta regalo de este organizador con ese código. Compruébelo e inténtelo de nuevo.
shop-gift_card-blocked = Esta tarjeta regalo está bloqueada. Contacte con el organizador.
shop-gift_card-empty = Esta tarjeta regalo no tiene saldo.
shop-gift_card-in_use = El saldo de esta tarjeta regalo está retenido para otro pedido. Pague ese pedido o cancélelo.
shop-gift_card-not_here = Una tarjeta regalo no sirve para pagar en otra moneda ni para comprar otras tarjetas regalo.
shop-refusal-GIFT_CARD_SPENT = Esta tarjeta regalo se ha usado y no se puede reembolsar.
shop-refusal-NOT_FOR_GIFT_CARDS = No es posible con una tarjeta regalo. Contacte con el organizador.
