### Model-translated; not yet reviewed by a native speaker.

shop-offer-free = Gratuit
shop-offer-from = dès { $price }
shop-offer-sold_out = Complet
shop-offer-none_now = Indisponible actuellement
shop-offer-left = Il en reste { $n }
shop-offer-only_accessible = Fauteuils roulants uniquement
shop-offer-add_on = Option
shop-offer-all_in = Les prix s’entendent par billet, tous frais et taxes compris.
shop-offer-order_fee = Sur ce prix, la somme de { $fee } n’est facturée qu’une fois par commande.
shop-offer-more_categories = D’autres catégories apparaissent au moment de choisir vos billets.
shop-offer-until = { $name } jusqu’au { $time }
shop-offer-tier_time = { $name } jusqu’au { $time }, puis { $price }
shop-offer-tier_count = { $name } : encore { $n } à ce prix, puis { $price }
shop-offer-tier_both = { $name } : encore { $n } à ce prix jusqu’au { $time }, puis { $price }
