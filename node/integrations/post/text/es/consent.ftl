### Model-translated; not yet reviewed by a native speaker.

email-opt_in-title = Confirme su suscripción
email-opt_in-text = Al comprar, marcó: «{ $wording }» Solo tendrá efecto si lo confirma. Sus entradas son válidas en cualquier caso.
email-opt_in-button = Confirmar la suscripción
