### Model-translated; not yet reviewed by a native speaker.

shop-referral-noted = Le code de parrainage { $code } est associé à cette commande.
