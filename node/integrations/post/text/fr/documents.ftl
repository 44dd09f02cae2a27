### Model-translated; not yet reviewed by a native speaker.

email-label-order = Commande
email-label-order_id = Identifiant de commande
email-label-number = Numéro de billet
email-label-type = Tarif
email-label-holder = Nom
email-label-date = Date
email-label-entry = Accès
email-label-price = Prix
email-label-price_before_fees = Prix hors frais
email-label-refunds = Conditions de remboursement

email-bank-amount = Montant à virer
email-bank-reference = Référence du paiement
email-bank-holder = Titulaire du compte
email-bank-iban = IBAN
email-bank-number = Numéro de compte
email-bank-bic = BIC
email-bank-name = Banque

email-invoice-invoice = Facture
email-invoice-credit_note = Avoir
email-invoice-receipt = Reçu
email-invoice-refund_receipt = Reçu de remboursement
email-invoice-seller = Vendeur
email-invoice-customer = Client
email-invoice-vat_number = Numéro de TVA
email-invoice-number = Numéro
email-invoice-issued = Date d’émission
email-invoice-credits = Se rapporte à
email-invoice-replaces = Remplace
email-invoice-service = Objet
email-invoice-service_date = Date de l’événement
email-invoice-item = Désignation
email-invoice-quantity = Quantité
email-invoice-unit_price = Prix unitaire HT
email-invoice-net = HT
email-invoice-tax = TVA
email-invoice-gross = TTC
email-invoice-total = Total
email-invoice-credited = Total de l’avoir
email-invoice-ticket = Billet ({ $name })
email-invoice-gift_card = Carte cadeau
email-invoice-retained = Frais d’annulation ou ajustement
email-invoice-resale_premium = Supplément de revente
email-invoice-other = Billets et frais
email-invoice-test = Cet événement est un test : ce document n’a donc aucune valeur.
email-invoice-not_an_invoice = Ce document n’est pas une facture avec TVA.
email-invoice-gift_card_tax = Une carte cadeau est un bon à usages multiples. La TVA s’applique lors de son utilisation.
email-invoice-void = Ce document annule celui auquel il se rapporte.
email-invoice-paid = Montant acquitté. Veuillez ne pas le régler à nouveau.
email-invoice-pay_with_basket = Un seul virement règle tous les événements de cette commande. Ses coordonnées figurent sur la facture du premier événement.
email-invoice-pay_by = Veuillez payer d’ici le { $date } en indiquant la référence du paiement. Vous recevrez les billets à réception des fonds.
email-invoice-other_amount = Le montant à virer couvre toute la commande, déduction faite des bons d’achat et cartes cadeaux.

email-button-sign_in = Se connecter
email-button-order = Voir votre commande
email-button-ticket = Voir votre billet
email-button-shop = Accéder à la billetterie

email-ticket-season = Abonnement
email-ticket-caption = Billet { $number } sur { $count }
email-ticket-code = Code QR du billet { $number }
email-ticket-attached = Présentez le code à l’entrée, sur votre téléphone ou imprimé depuis le PDF joint. Ne le partagez pas.
email-ticket-more = Autres billets dans le PDF joint : { $count }.
email-ticket-from = à partir du { $time }
email-ticket-until = jusqu’au { $time }

email-gift_card-value = Carte cadeau d’une valeur initiale de { $amount }
email-gift_card-code = Code
email-gift_card-paid = Payé par carte cadeau
email-gift_card-caption = Carte cadeau { $number } sur { $count }
email-gift_card-use = Une carte cadeau est valable pour tous nos événements, en une ou plusieurs fois. Saisissez son code lors du paiement ou présentez-la au guichet.
email-gift_card-attached = Vous pouvez imprimer le PDF joint. Toute personne qui a le code peut dépenser le solde.
email-gift_card-refund = Le code de votre nouvelle carte cadeau est { $code }.
