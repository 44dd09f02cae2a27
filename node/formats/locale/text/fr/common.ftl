### Model-translated; not yet reviewed by a native speaker.

common-layout-labelled = { $label } : { $value }
common-layout-comma = ,{ " " }
common-layout-space = { " " }

common-seat-row = Rang { $label }
common-seat-table = Table { $label }
common-seat-seat = Place { $label }

common-price-tax = Taxes
common-price-tax_included = Dont taxes
common-price-before_tax = { $amount } hors taxes
common-price-premium = Supplément de revente
common-price-total = Total
common-price-voucher = Payé par bon d’achat
common-price-exchange = Payé pour cet échange, frais éventuels compris

common-terms-none = Aucun remboursement, sauf si l’événement est annulé ou déplacé.
common-terms-any_time = Remboursement intégral des billets non utilisés à tout moment.
common-terms-full = Jusqu’au { $time } : remboursement intégral du prix du billet.
common-terms-share = Jusqu’au { $time } : remboursement de { $percent } % du prix du billet.
common-terms-fee = Nous retenons { $amount } par billet.
common-terms-later = Aucun remboursement au-delà, ni après utilisation du billet.
common-terms-fees_kept = Les frais de réservation ne sont pas remboursés.
common-terms-premium_kept = La part payée au-delà du prix d’origine n’est pas remboursée.
common-terms-moved = L’événement ayant été modifié, vous pouvez obtenir un remboursement intégral jusqu’au { $time }. Les autres conditions ne s’appliquent qu’ensuite.
common-terms-season = Un abonnement ne peut être restitué qu’en totalité, tant que les conditions de tous ses événements permettent un remboursement intégral, frais compris.
