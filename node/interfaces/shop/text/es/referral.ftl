### Model-translated; not yet reviewed by a native speaker.

shop-referral-noted = El código de referido { $code } se ha asociado a este pedido.
