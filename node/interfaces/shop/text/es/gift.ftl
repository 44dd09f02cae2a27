### Model-translated; not yet reviewed by a native speaker.

shop-gift-review = Enviaremos a esta persona una invitación en nombre de usted. Hasta que la acepte, usted conserva la entrada y puede retirar el regalo.
shop-gift-pending = Ofrecida a { $email }. Su código funciona hasta que la acepte.
shop-gift-accepted = Enviada a { $email }. Puede devolvérsela a usted o pedir el reembolso con las mismas condiciones. El reembolso lo recibiría usted.
shop-gift-unreachable = No podemos avisar al destinatario del cambio en este evento. Para obtener su reembolso, retire primero el regalo. El código del destinatario dejará de funcionar.
shop-gift-recall = Retirar el regalo
shop-gift-too_late = Este regalo ya se ha aceptado o modificado. En su pedido puede ver quién lo tiene.
shop-gift-from = Un regalo de { $name }
shop-gift-invitation = La entrada es gratis. Acéptela para obtener su código de acceso.
shop-gift-accept = Aceptar la entrada
shop-gift-decline = Rechazar
shop-gift-options = Devolver o reembolsar
shop-gift-keep = Conservar la entrada
shop-gift-sign_in = Para devolver esta entrada o pedir su reembolso, inicie sesión con la dirección a la que se envió.
shop-gift-give_back = Devolver a quien la regaló
shop-gift-give_back_hint = Quien se la regaló recupera la entrada y el código de usted deja de funcionar.
shop-gift-refund = Pedir el reembolso
shop-gift-refund_hint = La devolución anula la entrada. Quien la compró recibe el reembolso de { $amount } por el mismo medio de pago.
shop-gift-done = Gracias
shop-gift-given_back = La entrada ha vuelto a quien la regaló.
shop-gift-refunded = La entrada se ha devuelto. Si hay reembolso, lo recibirá quien la compró.
