### Model-translated; not yet reviewed by a native speaker.

shop-sandbox-name = Paiement test
shop-sandbox-about = Cet événement est en mode test. Aucune carte n’est nécessaire et rien ne sera débité.
shop-sandbox-pay = Payer { $total }
shop-sandbox-abandon = Annuler et revenir
shop-sandbox-banner = Paiement test : aucun montant réel n’est débité
shop-sandbox-nothing = Rien à payer
shop-sandbox-ended = Ce paiement a été effectué, a été annulé ou a expiré.
shop-sandbox-order = Commande
shop-sandbox-time_left = Temps restant
shop-sandbox-confirm = Payer
shop-sandbox-cancel = Annuler
shop-sandbox-uncharged = Rien n’a été débité.
shop-sandbox-paid = Payé
shop-sandbox-summary = { $total } pour la commande { $order }.
